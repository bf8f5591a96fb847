/* TLS and SASL for outgoing Kafka connections, under the process's identity (identity.h). */
#pragma once

#include "auth/security_settings.h"
#include "transport/stream.h"

struct identity;

/* Installs a broker's identity, which has no SASL other than PLAIN, SCRAM and OAUTHBEARER. The strings of @s
 * must stay valid while the TLS context is reloaded. */
int login_configure(const struct security_settings *s, struct reason *why) must_check;
struct tls_context *login_tls_context(void); /* of login_configure(), for reloads; NULL without TLS */
/* Here and below, @as is the identity of one connection, or NULL for the process's. */
bool login_is_needed(struct identity *as);

/* The handshakes of one connection. They compute, and may wait for a file, a KDC or a token endpoint, so they
 * run on a thread of their own. None of these functions waits for that thread. */
struct login;

struct login_result {
        int error; /* 0 or -EKEYREJECTED */
        struct reason why;
        bool peer_has_expired;  /* see tls_stream_peer_has_expired() */
        bool denied;            /* the broker itself has rejected the credentials */
        struct tls_stream *tls; /* the caller's */
        int64_t lifetime_ms;    /* of the SASL session; 0: unlimited */
};

/* The login uses @fd until it is finished or cancelled, and may put a new connection in its place, so
 * @fd must not be in an event loop meanwhile. *ret_done_fd, which the login owns, becomes readable
 * when it has ended. */
int login_start(int fd, const char *host, const char *client_id, struct identity *as, struct login **ret,
                int *ret_done_fd) must_check;
/* Only after the login has ended. Frees it and returns NULL. */
struct login *login_finish(struct login *l, struct login_result *ret);
/* Shuts the socket down and takes it over: the thread closes it when it exits. Returns NULL. */
struct login *login_cancel(struct login *l);
/* If it now waits for something other than the broker, the message for a timeout; else NULL. */
const char *login_stall(struct login *l);
