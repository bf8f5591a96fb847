/* Connections, and what each of them may see and change: secrets can be replaced while handshakes are under
 * way. */
#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "http/http_internal.h"

#define OLD_VERSIONS "-VERS-SSL3.0:-VERS-TLS1.0:-VERS-TLS1.1"

struct retired {
        struct list node;
        struct http_secrets *secrets;
        int64_t generation; /* connections of later ones never saw them */
};

/* GnuTLS' callback gets no pointer of ours. A thread of libmicrohttpd's serves one server, a loop sets this
 * before each step. */
static _Thread_local struct http_server *here;

void http_here(struct http_server *s)
{
        here = s;
}

/* --- secrets --- */

static struct http_secrets *current_secrets(struct http_server *s)
{
        struct http_secrets *secrets;

        pthread_mutex_lock(&s->lock);
        secrets = s->secrets;
        pthread_mutex_unlock(&s->lock);
        return secrets; /* it stays as long as the connection that it is asked for */
}

int http_on_certificate(gnutls_session_t session, const gnutls_datum_t *ca, int n_ca,
                        const gnutls_pk_algorithm_t *algorithms, int n_algorithms, gnutls_pcert_st **chain,
                        unsigned *n_chain, gnutls_privkey_t *key)
{
        (void)ca;
        (void)n_ca;
        (void)algorithms;
        (void)n_algorithms;
        return here ? http_secrets_present(current_secrets(here), session, chain, n_chain, key) : -1;
}

/* A handshake keeps pointers into the secrets it began with: they go when no connection of their time is
 * left. */
static void drop_retired(struct http_server *s)
{
        int64_t oldest = INT64_MAX;

        list_for_each (it, &s->peers)
                oldest = MIN(oldest, list_entry(it, struct http_peer, node)->generation);
        pthread_mutex_lock(&s->lock);
        list_for_each_safe (it, tmp, &s->retired) {
                struct retired *old = list_entry(it, struct retired, node);

                if (old->generation >= oldest || s->uncounted)
                        continue;
                list_remove(&old->node);
                (void)http_secrets_free(old->secrets);
                free(old);
        }
        pthread_mutex_unlock(&s->lock);
}

static int reload(struct http_server *s, bool is_forced, const char *host, char **ret_error)
{
        cleanup_with(http_secrets_freep) struct http_secrets *fresh = NULL;
        cleanup_with(freep) struct retired *old = calloc(1, sizeof(*old));
        int r;

        *ret_error = NULL;
        if (!old)
                return -ENOMEM;
        r = http_secrets_load(&s->options.files, &fresh, ret_error);
        if (r < 0)
                return r;
        pthread_mutex_lock(&s->lock);
        r = is_forced ? 0 : http_secrets_check_renewal(s->secrets, fresh, host, ret_error);
        if (r == 0) {
                old->secrets = s->secrets;
                old->generation = s->generation++;
                list_push_back(&s->retired, &old->node);
                s->secrets = TAKE_PTR(fresh);
                old = NULL;
        }
        pthread_mutex_unlock(&s->lock);
        return r;
}

int http_server_reload(struct http_server *s, char **ret_error)
{
        return reload(s, true, NULL, ret_error);
}

int http_server_renew(struct http_server *s, const char *host, char **ret_error)
{
        return reload(s, false, host, ret_error);
}

int64_t http_server_expiry_s(struct http_server *s)
{
        int64_t expiry_s;

        pthread_mutex_lock(&s->lock);
        expiry_s = http_secrets_expiry_s(s->secrets);
        pthread_mutex_unlock(&s->lock);
        return expiry_s;
}

bool http_permits(struct exchange *x, enum http_access access)
{
        const union MHD_ConnectionInfo *i =
                x->server->tls ? MHD_get_connection_info(x->connection, MHD_CONNECTION_INFO_GNUTLS_SESSION)
                               : NULL;
        struct http_secrets *secrets = current_secrets(x->server);
        const char *authorization = x->authorization ?: http_header(&x->pub, MHD_HTTP_HEADER_AUTHORIZATION);

        if (access == HTTP_OPEN)
                return true;
        /* Where anyone may use the Kafka listeners, only the operator's own token or CA restricts changes. */
        if (!x->server->options.closed &&
            (access == HTTP_READS || !http_secrets_ask_for_credentials(secrets)))
                return true;
        /* A secret manager sends no signal, and the token that it has replaced must stop working. A probe has
         * no token, and so never waits for a disk. */
        if (authorization)
                http_secrets_renew_token(secrets, &x->server->options.files);
        if (http_secrets_allow(secrets, authorization, i ? i->tls_session : NULL))
                return true;
        x->challenge = http_secrets_has_token(secrets);
        return false;
}

/* --- connections: one that asks gets an answer, however many do not ask --- */

struct http_peer *http_peer_of(struct MHD_Connection *c)
{
        const union MHD_ConnectionInfo *i = MHD_get_connection_info(c, MHD_CONNECTION_INFO_SOCKET_CONTEXT);

        return i ? i->socket_context : NULL;
}

/* Idle clients, and those that send a byte now and then, must not keep the others from being served: with
 * many connections the one that was longest without an answered request is closed for the new one. */
static void make_room(struct http_server *s)
{
        int64_t suppressed;

        if (s->n_peers < s->options.max_connections * 3 / 4)
                return;
        list_for_each (it, &s->peers) {
                struct http_peer *p = list_entry(it, struct http_peer, node);

                if (p->waiting || p->closing)
                        continue;
                (void)shutdown(p->fd, SHUT_RDWR); /* libmicrohttpd sees its end, and closes it */
                p->closing = true;
                if (slog_gate_pass(&s->crowd_gate, clock_mono_ms(), &suppressed))
                        slog_warning("http-connections-crowded",
                                     "too many HTTP connections; closing the longest idle one",
                                     SL_INT("port", s->port), SL_INT("connections", s->n_peers),
                                     SL_INT("suppressed", suppressed));
                return;
        }
}

/* libmicrohttpd can only replace the system's GnuTLS policy, so each session gets it here. A policy is either
 * named SYSTEM or sets the library's default. If it allows neither TLS 1.2 nor 1.3, nothing is served. */
static bool apply_tls_policy(struct MHD_Connection *c)
{
        gnutls_session_t session =
                MHD_get_connection_info(c, MHD_CONNECTION_INFO_GNUTLS_SESSION)->tls_session;
        int r = gnutls_priority_set_direct(session, "@SYSTEM:" OLD_VERSIONS, NULL);

        if (r == GNUTLS_E_INVALID_REQUEST)
                r = gnutls_set_default_priority_append(session, OLD_VERSIONS, NULL, 0);
        return r == 0;
}

void http_on_connection(void *cls, struct MHD_Connection *c, void **ctx,
                        enum MHD_ConnectionNotificationCode what)
{
        const union MHD_ConnectionInfo *i = MHD_get_connection_info(c, MHD_CONNECTION_INFO_CONNECTION_FD);
        struct http_peer *p = *ctx;
        struct http_server *s = cls;

        here = s;
        if (what == MHD_CONNECTION_NOTIFY_CLOSED) {
                if (!p)
                        return;
                list_remove(&p->node);
                free(p);
                s->n_peers--;
                *ctx = NULL;
                drop_retired(s);
                return;
        }
        if (s->tls && !apply_tls_policy(c) && i)
                (void)shutdown(i->connect_fd, SHUT_RDWR); /* the library then closes it */
        p = i ? calloc(1, sizeof(*p)) : NULL;
        if (!p) {
                s->uncounted = true;
                return; /* libmicrohttpd's own limits hold */
        }
        make_room(s);
        p->fd = i->connect_fd;
        pthread_mutex_lock(&s->lock);
        p->generation = s->generation;
        pthread_mutex_unlock(&s->lock);
        list_push_back(&s->peers, &p->node);
        s->n_peers++;
        *ctx = p;
}

void http_drop_all_secrets(struct http_server *s)
{
        list_for_each_safe (it, tmp, &s->retired) {
                struct retired *old = list_entry(it, struct retired, node);

                list_remove(&old->node);
                (void)http_secrets_free(old->secrets);
                free(old);
        }
        s->secrets = http_secrets_free(s->secrets);
}
