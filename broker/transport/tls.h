/* Certificates, keys and trusted CAs for TLS connections. Any thread; one thread at a time reloads. */
#pragma once

#include <gnutls/gnutls.h>

#include "base/reason.h"
#include "base/util.h"

/* Kafka's ssl.* settings; NULL or "" is unset. A store's format is detected from its content. */
struct tls_settings {
        char *keystore_location, *keystore_password, *key_password, *truststore_location,
                *truststore_password;
        char *certificate_location, *key_location;
        char *certificate_pem, *key_pem, *truststore_pem;
        char *client_auth, *endpoint_identification;
};

static inline bool is_set(const char *setting)
{
        return setting && *setting;
}

struct tls_context;

/* Each reload reads the strings of @s again. -EINVAL with a reason; -ENOMEM. */
int tls_context_new(const struct tls_settings *s, bool server, struct tls_context **ret, struct reason *why)
        must_check;
struct tls_context *tls_context_free(struct tls_context *c); /* its sessions may live on */

/* What peers require of a context's own certificate, besides valid dates. */
struct tls_demands {
        const char *host;          /* as they know it, or NULL */
        bool shares_trust_store;   /* they verify it with a trust store like its own */
        bool as_server, as_client; /* the roles in which it is presented to them */
};

/* 0, or -EINVAL with a reason if peers would reject its certificate. */
int tls_context_check(struct tls_context *c, const struct tls_demands *d, struct reason *why) must_check;
/* Loads the files again for future connections. 1: reloaded. After an error the previous certificates stay in
 * use. With @d, it loads only changed files that meet the demands no worse. Each call retries rejected files,
 * but only the first returns their error. */
int tls_context_reload(struct tls_context *c, const struct tls_demands *d, struct reason *why) must_check;
/* Like a reload, but @c keeps its certificates. 1: the files have changed, and *ret has the new ones. */
int tls_context_renew(struct tls_context *c, struct tls_context **ret, struct reason *why) must_check;
int64_t tls_context_expiry_s(struct tls_context *c); /* the earliest of its own chain, since 1970 */

/* A session with a reference to the current certificates. @host, which must outlive the handshake, is NULL
 * for a server. */
int tls_session_new(struct tls_context *c, const char *host, gnutls_session_t *ret) must_check;
void tls_session_free(gnutls_session_t s);
/* Checks the peer's certificate, which a client's handshake does automatically. Returns a GnuTLS error code.
 */
int tls_session_verify(gnutls_session_t s) must_check;
/* Why that failed, as in peer_certificate_problem(); NULL if it did not. */
const char *tls_session_problem(gnutls_session_t s);
