/* TLS and SASL for outgoing Kafka connections. A process talks to one listener under one identity, so the
 * settings are process-wide. */
#pragma once

#include "auth/security_settings.h"
#include "transport/stream.h"

/* Before any connection exists. The strings of @s must stay valid until the next call. */
int login_configure(const struct security_settings *s, struct reason *why) must_check;
bool login_is_needed(void);
struct tls_context *login_tls_context(void); /* for reloads; NULL without TLS */

/* The handshakes of one connection, on a thread of their own because they compute and may block. */
struct login;

struct login_result {
        int error; /* 0 or -EKEYREJECTED */
        struct reason why;
        struct tls_stream *tls; /* the caller's */
        int64_t lifetime_ms;    /* of the SASL session; 0: unlimited */
};

/* The arguments are borrowed. *ret_done_fd becomes readable when the login has ended. */
int login_start(int fd, const char *host, const char *client_id, struct login **ret, int *ret_done_fd)
        must_check;
/* Frees the login. With @ret NULL it is cancelled, which shuts the socket down. Accepts and returns NULL. */
struct login *login_finish(struct login *l, struct login_result *ret);
