#include "transport/tls.h"

#include <arpa/inet.h>
#include <gnutls/x509.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#include "base/portable.h"
#include "transport/own_certificate.h"
#include "transport/peer.h"
#include "transport/stores.h"

/* Appended to the system's policy. It only removes, so that it cannot enable what the policy forbids. */
#define RESTRICTIONS "-VERS-SSL3.0:-VERS-TLS1.0:-VERS-TLS1.1:-RSA:-SHA1"

struct credentials {
        _Atomic int refs;
        gnutls_certificate_credentials_t x509;
};

struct session {
        struct credentials *credentials;
        bool server;
        const char *host; /* NULL: it is not verified */
        const char *problem;
};

struct tls_context {
        struct tls_settings settings;
        bool server, skips_host;
        gnutls_certificate_request_t client_auth;
        gnutls_priority_t priority; /* sessions hold references of their own */
        uint64_t files_stamp;
        bool files_rejected;
        _Atomic int64_t expiry_s;
        pthread_mutex_t lock;
        struct credentials *current; /* lock */
};

static struct credentials *credentials_unref(struct credentials *k)
{
        if (!k || atomic_fetch_sub(&k->refs, 1) > 1)
                return NULL;
        if (k->x509)
                gnutls_certificate_free_credentials(k->x509);
        free(k);
        return NULL;
}
DEFINE_FREEP(struct credentials, credentials_unref)

static int trust_system(gnutls_certificate_credentials_t x509)
{
        const char *file = portable_ca_file();

        return file ? gnutls_certificate_set_x509_trust_file(x509, file, GNUTLS_X509_FMT_PEM)
                    : gnutls_certificate_set_x509_system_trust(x509);
}

static int load(const struct tls_context *c, gnutls_certificate_credentials_t x509, struct reason *why)
{
        int r = stores_load_identity(&c->settings, x509, why);

        if (r == 0 && c->server && is_set(c->settings.keystore_location))
                return reason_set(why, "%.200s holds no private key; check ssl.keystore.location",
                                  c->settings.keystore_location);
        if (r == 0 && c->server)
                return reason_set(
                        why,
                        "TLS needs ssl.keystore.location, or ssl.certificate.location and ssl.key.location");
        if (r >= 0)
                r = stores_load_trust(&c->settings, x509, why);
        /* As in Java, a CA is trusted for as long as it is in the trust store. */
        if (r > 0)
                gnutls_certificate_set_verify_flags(x509, GNUTLS_VERIFY_DISABLE_TRUSTED_TIME_CHECKS);
        /* With the system's CAs, the holder of any public certificate could log in. */
        if (r == 0 && c->client_auth != GNUTLS_CERT_IGNORE)
                return reason_set(why, "ssl.client.auth needs ssl.truststore.location");
        if (r == 0 && !c->server && trust_system(x509) <= 0)
                return reason_set(why, "this system has no CA certificates; set ssl.truststore.location");
        return r;
}

static int64_t earliest_expiry(gnutls_certificate_credentials_t x509)
{
        int64_t earliest = INT64_MAX;
        gnutls_x509_crt_t certificate;
        gnutls_datum_t der;

        for (unsigned i = 0;
             gnutls_certificate_get_crt_raw(x509, 0, i, &der) == 0 && gnutls_x509_crt_init(&certificate) == 0;
             i++) {
                if (gnutls_x509_crt_import(certificate, &der, GNUTLS_X509_FMT_DER) == 0)
                        earliest = MIN(earliest, (int64_t)gnutls_x509_crt_get_expiration_time(certificate));
                gnutls_x509_crt_deinit(certificate);
        }
        return earliest;
}

static unsigned faults_of(const struct tls_context *c, const struct credentials *k,
                          const struct tls_demands *d)
{
        unsigned faults = own_certificate_faults(k->x509, c->skips_host ? NULL : d->host);

        return faults & ~((d->shares_trust_store ? 0U : CERTIFICATE_UNTRUSTED) |
                          (d->as_server ? 0U : CERTIFICATE_NOT_FOR_SERVERS) |
                          (d->as_client ? 0U : CERTIFICATE_NOT_FOR_CLIENTS));
}

static unsigned current_faults(struct tls_context *c, const struct tls_demands *d)
{
        unsigned faults;

        pthread_mutex_lock(&c->lock);
        faults = faults_of(c, c->current, d);
        pthread_mutex_unlock(&c->lock);
        return faults;
}

int tls_context_check(struct tls_context *c, const struct tls_demands *d, struct reason *why)
{
        return own_certificate_explain(current_faults(c, d), d->host, why);
}

static int check_renewal(struct tls_context *c, const struct credentials *fresh, const struct tls_demands *d,
                         struct reason *why)
{
        return own_certificate_check_renewal(current_faults(c, d), faults_of(c, fresh, d), d->host, why);
}

static int replace_credentials(struct tls_context *c, const struct tls_demands *d, struct reason *why)
{
        cleanup_with(credentials_unrefp) struct credentials *fresh = NULL;
        struct credentials *old;

        fresh = calloc(1, sizeof(*fresh));
        if (!fresh || gnutls_certificate_allocate_credentials(&fresh->x509) < 0)
                return reason_set(why, "out of memory");
        fresh->refs = 1;
        if (load(c, fresh->x509, why) < 0 || (d && check_renewal(c, fresh, d, why) < 0))
                return -EINVAL;
        c->expiry_s = earliest_expiry(fresh->x509);
        pthread_mutex_lock(&c->lock);
        old = c->current;
        c->current = TAKE_PTR(fresh);
        pthread_mutex_unlock(&c->lock);
        credentials_unref(old);
        return 1;
}

int tls_context_reload(struct tls_context *c, const struct tls_demands *d, struct reason *why)
{
        uint64_t stamp = stores_stamp(&c->settings);
        bool is_unchanged = d && stamp == c->files_stamp;
        int r;

        /* The same files can become acceptable: their start date arrives, or a descriptor is free again. */
        if (is_unchanged && !c->files_rejected)
                return 0;
        r = replace_credentials(c, d, why);
        c->files_stamp = stamp;
        c->files_rejected = r < 0;
        return is_unchanged ? MAX(r, 0) : r;
}

/* A policy is either named SYSTEM, as every allowlist is, or it sets the library's default. */
static int read_policy(gnutls_priority_t *ret, struct reason *why)
{
        int r = gnutls_priority_init(ret, "@SYSTEM:" RESTRICTIONS, NULL);

        if (r == GNUTLS_E_INVALID_REQUEST)
                r = gnutls_priority_init2(ret, RESTRICTIONS, NULL, GNUTLS_PRIORITY_INIT_DEF_APPEND);
        return r < 0 ? reason_set(why, "the system's GnuTLS policy must allow TLS 1.2 or 1.3: %s",
                                  gnutls_strerror(r))
                     : 0;
}

DEFINE_FREEP(struct tls_context, tls_context_free)

int tls_context_new(const struct tls_settings *s, bool server, struct tls_context **ret, struct reason *why)
{
        const char *auth = server && is_set(s->client_auth) ? s->client_auth : "none";
        cleanup_with(tls_context_freep) struct tls_context *c = malloc(sizeof(*c));

        if (!c)
                return -ENOMEM;
        *c = (struct tls_context){.settings = *s, .server = server, .lock = PTHREAD_MUTEX_INITIALIZER};
        c->skips_host = s->endpoint_identification &&
                        (!*s->endpoint_identification || strcasecmp(s->endpoint_identification, "none") == 0);
        if (strcasecmp(auth, "required") == 0)
                c->client_auth = GNUTLS_CERT_REQUIRE;
        else if (strcasecmp(auth, "requested") == 0)
                c->client_auth = GNUTLS_CERT_REQUEST;
        else if (strcasecmp(auth, "none") != 0)
                return reason_set(why, "ssl.client.auth must be required, requested or none");
        if (read_policy(&c->priority, why) < 0 || tls_context_reload(c, NULL, why) < 0)
                return -EINVAL;
        *ret = TAKE_PTR(c);
        return 0;
}

struct tls_context *tls_context_free(struct tls_context *c)
{
        if (!c)
                return NULL;
        gnutls_priority_deinit(c->priority);
        credentials_unref(c->current);
        free(c);
        return NULL;
}

int tls_context_renew(struct tls_context *c, struct tls_context **ret, struct reason *why)
{
        uint64_t stamp = stores_stamp(&c->settings);

        if (stamp == c->files_stamp)
                return 0;
        c->files_stamp = stamp;
        return tls_context_new(&c->settings, c->server, ret, why) ?: 1;
}

int64_t tls_context_expiry_s(struct tls_context *c)
{
        return c->expiry_s;
}

int tls_session_verify(gnutls_session_t s)
{
        struct session *own = gnutls_session_get_ptr(s);

        own->problem = peer_certificate_problem(s, own->credentials->x509, own->server, own->host);
        return own->problem ? GNUTLS_E_CERTIFICATE_VERIFICATION_ERROR : 0;
}

const char *tls_session_problem(gnutls_session_t s)
{
        return ((const struct session *)gnutls_session_get_ptr(s))->problem;
}

static int verify_server(gnutls_session_t s, const char *host)
{
        struct in6_addr address;

        gnutls_session_set_verify_function(s, tls_session_verify);
        if (inet_pton(AF_INET, host, &address) > 0 || inet_pton(AF_INET6, host, &address) > 0)
                return 0;
        return gnutls_server_name_set(s, GNUTLS_NAME_DNS, host, strlen(host));
}

int tls_session_new(struct tls_context *c, const char *host, gnutls_session_t *ret)
{
        cleanup_with(freep) struct session *own = malloc(sizeof(*own));
        struct credentials *k;
        gnutls_session_t s;

        if (!own || gnutls_init(&s, (host ? GNUTLS_CLIENT | GNUTLS_FORCE_CLIENT_CERT : GNUTLS_SERVER) |
                                            GNUTLS_NONBLOCK | GNUTLS_NO_SIGNAL | GNUTLS_NO_TICKETS) < 0)
                return -ENOMEM;
        pthread_mutex_lock(&c->lock);
        k = c->current;
        k->refs++;
        pthread_mutex_unlock(&c->lock);
        *own = (struct session){.credentials = k, .server = !host, .host = c->skips_host ? NULL : host};
        gnutls_session_set_ptr(s, TAKE_PTR(own));
        gnutls_handshake_set_timeout(s, 0); /* the caller keeps the time */
        gnutls_certificate_server_set_request(s, c->client_auth);
        if (gnutls_priority_set(s, c->priority) < 0 ||
            gnutls_credentials_set(s, GNUTLS_CRD_CERTIFICATE, k->x509) < 0 ||
            (host && verify_server(s, host) < 0)) {
                tls_session_free(s);
                return -ENOMEM;
        }
        *ret = s;
        return 0;
}

void tls_session_free(gnutls_session_t s)
{
        cleanup_with(freep) struct session *own = gnutls_session_get_ptr(s);

        gnutls_deinit(s);
        credentials_unref(own->credentials);
}
