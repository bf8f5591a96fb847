/* An HTTP/1.1 listener for people, probes and webhooks: routes, bodies, JSON answers, TLS. libmicrohttpd
 * inside.
 *
 * A server is a table of routes with one userdata; a program may have several, each on its own port. It runs
 * in one of two ways:
 *   - `loop` given: everything happens on that loop's thread, handlers too. No locks are needed, and a
 * handler must not block;
 *   - `loop` NULL: on a thread of its own. Handlers run there.
 * A handler answers at once, or calls http_wait_begin(), returns, and answers later from any thread: no
 * thread waits meanwhile, and the request stays valid until it is answered, whatever the client does.
 *
 *     static void get_hello(struct http_request *r)
 *     {
 *             struct greeter *g = r->owner;
 *
 *             http_reply_json(r, MHD_HTTP_OK, json_pack("{s:s}", "hello", g->name));
 *     }
 *     static const struct http_route routes[] = {{"GET", "/hello", HTTP_OPEN, get_hello}};
 *
 *     struct http_server_options o = {.host = "", .port = 8443, .loop = loop, .owner = g, .routes = routes,
 *                                     .n_routes = ARRAY_SIZE(routes), .files = {.cert = "…", .key = "…"}};
 *     r = http_server_new(&o, &g->http, &error);
 *
 * What a client may cost: a body of 64 KiB, 15 s without a byte, one of 256 connections of which the longest
 * idle makes room. HEAD is answered wherever GET is; other methods get 405, other paths 404. */
#pragma once

#include <jansson.h>
#include <microhttpd.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/loop.h"
#include "base/util.h"

struct http_server;
struct http_request;

/* Credentials are the bearer token, or a trusted client certificate. */
enum http_access {
        HTTP_OPEN,    /* a probe or a static file; it shows names only if r->may_read */
        HTTP_READS,   /* needs credentials if the server is closed */
        HTTP_CHANGES, /* also needs them if an open server has any */
};

struct http_route {
        const char *method, *path; /* "{id}" stands for a number, given as r->id */
        enum http_access access;
        void (*handle)(struct http_request *r);
};

/* Paths; NULL or "": none. All are read at the start and by http_server_reload(). */
struct http_files {
        const char *prefix; /* of the configuration's keys, for errors: "admin" for admin.tls.cert.file,
                               .tls.key.file, .tls.client.ca.file, admin.token.file */
        const char *cert,
                *key; /* PEM; with both of them the listener speaks TLS (1.2 and later), and only TLS */
        const char *client_ca; /* PEM: a client whose certificate one of these signed needs no token */
        const char *token;     /* one line: the bearer token */
};

struct http_server_options {
        const char *host;             /* "" or "*": every address; a name is looked up */
        uint16_t port;                /* 0: the kernel's choice, see http_server_port() */
        int max_connections;          /* 0: 256 */
        size_t authorized_body_bytes; /* a higher limit for clients that may change things; 0: none */
        bool no_keep_alive;           /* close each connection after one response */
        bool closed;                  /* reading needs credentials, and is impossible if `files` has none */
        /* Tells a client without credentials which cluster's it needs; "": unknown. May be NULL. */
        const char *(*cluster_id)(void *owner);
        /* A route that also accepts PATH/TOKEN, for clients that cannot send a header. NULL: none. */
        const char *token_path;
        struct loop *loop;
        void *owner;                     /* r->owner of every request */
        const struct http_route *routes; /* must outlive the server */
        size_t n_routes;
        struct http_files files; /* copied */
        /* May a web page of @origin read the response to a GET? On the server's thread. NULL: none may. */
        bool (*allows_origin)(void *owner, const char *origin);
};

struct http_request {
        /* for handlers to read */
        void *owner;
        const char *method;
        const char *path; /* decoded, without the query */
        struct buf body;
        int32_t id;    /* the {id} of the route; -1: none */
        bool may_read; /* the client may learn what a route of HTTP_READS would tell it */
        /* for handlers to use */
        int64_t number;                          /* whatever they have to remember until the answer */
        void (*on_over)(struct http_request *r); /* called when the request is over, answered or not, on the
                                                    server's thread */
        int retry_after_s;                       /* sent with 429 and 503; 0: none, but 1 with 429 */
        char *location;                          /* malloc()ed, sent as Location: */
};

/* Would a server start with these? -errno, and a sentence that names key and file (the caller's). */
int http_files_check(const struct http_files *files, char **ret_error) must_check;
/* 0; or -errno (-EADDRINUSE, -EADDRNOTAVAIL, -EINVAL, -ENOENT …) and a sentence in *ret_error that names the
 * file or address (owned by the caller; NULL when out of memory). */
int http_server_new(const struct http_server_options *o, struct http_server **ret, char **ret_error)
        must_check;
/* On the loop's thread, or with `loop` NULL on any but its own. Requests that wait must be answered: by
 * another thread meanwhile, or before, where the server shares a loop. */
struct http_server *http_server_free(struct http_server *s);
DEFINE_FREEP(struct http_server, http_server_free)
uint16_t http_server_port(const struct http_server *s);
/* Read the files anew: new connections see the new ones. On failure the old ones stay, and *ret_error says
 * why. TLS as such is not switched on or off. [any thread] */
int http_server_reload(struct http_server *s, char **ret_error) must_check;
/* The same, but it also fails if the new certificate has worse dates, or has lost @host, which may be NULL.
 */
int http_server_renew(struct http_server *s, const char *host, char **ret_error) must_check;
/* When the certificate chain in use expires, in seconds since 1970. [any thread] */
int64_t http_server_expiry_s(struct http_server *s);

/* An argument of the query, decoded, or NULL; valid until the answer. On the server's thread. */
const char *http_query(const struct http_request *r, const char *name);
/* A header of the request, or NULL; as above. */
const char *http_header(const struct http_request *r, const char *name);

/* What was asked for, with its query, as it came: to be asked for elsewhere. */
const char *http_target(const struct http_request *r);

/* Before a handler that has not answered returns; then answer from any thread. */
void http_wait_begin(struct http_request *r);
/* Answer; exactly one of these, once; @r is not to be touched afterwards. */
/* @body is taken over (a reference); NULL is answered as out of memory (500). */
void http_reply_json(struct http_request *r, unsigned status, json_t *body);
/* @text is taken over. */
void http_reply_text(struct http_request *r, unsigned status, const char *content_type, struct buf *text);
/* {"error": @code, "message": @message} */
void http_reply_error(struct http_request *r, unsigned status, const char *code, const char *message);
/* For an answer that takes long to write: @render gives it, by one of the above, on the server's thread.
 * @what is taken over and given to @free_what afterwards. */
void http_reply_rendered(struct http_request *r, void *what,
                         void (*render)(struct http_request *r, void *what), void (*free_what)(void *what));
/* The metrics of this process (base/metrics.h) in Prometheus' text format: a whole handler. */
void http_reply_metrics(struct http_request *r);
