/* What the parts of http/ share: the server, its connections, and a request on its way. Internal to http/. */
#pragma once

#include <pthread.h>

#include "base/list.h"
#include "base/slog.h"
#include "http/http_secrets.h"
#include "http/http_server.h"

#define HTTP_BODY_MAX_BYTES (64 * 1024)

struct http_server {
        struct http_server_options options;
        char *files[4]; /* what options.files points to */
        struct MHD_Daemon *daemon;
        uint16_t port;
        bool tls;
        pthread_mutex_t lock;
        pthread_cond_t idle;
        int pending;                  /* requests that wait for their answer; under lock */
        struct http_secrets *secrets; /* the pointer: under lock */
        struct list retired;          /* secrets of before, for handshakes that began with them; under lock */
        int64_t generation;           /* how often secrets were replaced; under lock */

        /* only with a loop */
        struct loop_fd *source;
        struct loop_timer *timer;
        struct kick *kick;

        /* the server's thread */
        struct list peers;
        int n_peers;
        bool uncounted; /* some connection is not among the peers: there was no memory */
        struct slog_gate crowd_gate;
};

struct http_peer {
        struct list node; /* on server.peers: the longest without an answered request comes first */
        int fd;
        int64_t generation;
        bool waiting; /* for somebody else's answer */
        bool closing; /* it made room for another one */
};

struct exchange {
        struct http_request pub;
        struct http_server *server;
        struct MHD_Connection *connection;
        char *uri;           /* as it came */
        char *authorization; /* made from a token in the path, or NULL */
        bool refused, routed;
        bool waiting; /* suspended until somebody answers; written on the server's thread before that */
        /* the answer, or what it is made of; set once, then the connection is resumed */
        bool answered;
        void *what;
        void (*render)(struct http_request *r, void *what);
        void (*free_what)(void *what);
        unsigned status;
        struct buf answer;
        const char *content_type;
        char allow[64]; /* methods of the path */
        bool challenge; /* say how to authenticate */
};

static inline struct exchange *exchange_of(const struct http_request *r)
{
        return container_of(r, struct exchange, pub);
}

/* http_server.c */
void http_wake(struct http_server *s); /* [any thread] libmicrohttpd has something to do */

/* http_connections.c */
void http_here(struct http_server *s); /* this thread runs @s from now on; NULL: none */
void http_on_connection(void *cls, struct MHD_Connection *c, void **ctx,
                        enum MHD_ConnectionNotificationCode what);
int http_on_certificate(gnutls_session_t session, const gnutls_datum_t *ca, int n_ca,
                        const gnutls_pk_algorithm_t *algorithms, int n_algorithms, gnutls_pcert_st **chain,
                        unsigned *n_chain, gnutls_privkey_t *key);
struct http_peer *http_peer_of(struct MHD_Connection *c); /* NULL: it is not counted */
bool http_permits(struct exchange *x, enum http_access access);
void http_drop_all_secrets(struct http_server *s);

/* http_request.c */
void *http_on_uri(void *cls, const char *uri, struct MHD_Connection *c);
enum MHD_Result http_on_access(void *cls, struct MHD_Connection *c, const char *url, const char *method,
                               const char *version, const char *upload, size_t *upload_len, void **ctx);
void http_on_completed(void *cls, struct MHD_Connection *c, void **ctx, enum MHD_RequestTerminationCode why);
