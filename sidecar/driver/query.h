/* Requests to a cluster of any kind: the choice of the endpoint, retries, and one validated result.
 *
 * A body that is not what the admin API promises is an error, never a zero. Call everything on the loop's
 * thread. */
#pragma once

#include "base/list.h"
#include "driver/documents.h"
#include "driver/endpoints.h"

struct query;

struct querier {
        struct endpoints endpoints; /* the owner may add more; Kafka's driver has a single empty one */
        int first; /* where a walk starts: the last endpoint that responded, or the one after a failure */
        struct loop *loop;
        struct driver *driver;
        struct list queries;
};

/* The remedy if a broker's admin API rejects a query with 401. */
#define QUERY_TOKEN_FIX                                                                                      \
        "run this as root on a running broker's host, or name a file with the current token in "             \
        "STEPDOWN_SIDECAR_ADMIN_TOKEN_FILE, or in admin.token.file of sidecar.yaml"

struct controller_result {
        int error;       /* -errno without a response; -EBADMSG if the response is invalid */
        int http_status; /* 0 without a response, and for a drain operation unless the admin API has responded
                          */
        enum contact contact;
        const char *message; /* why it failed; "" after a success, unless has_cause is set */
        bool has_cause; /* the message is a reason to wait that no other member shows, or the gap in a verdict
                         */
        const char *base;               /* the endpoint that responded, after redirects */
        const struct http_reply *raw;   /* for passing the body on unchanged */
        const struct node_probe *probe; /* see struct driver_reply */
        const json_t *json;             /* NULL unless a query's body is a JSON object */

        struct drain_reply reply;            /* a query sets only `kind` and `zookeeper_down` */
        const struct drain_details *details; /* NULL unless a drain operation has a response */

        /* NULL unless a query has succeeded. */
        struct document *doc;               /* document_move() keeps it beyond the callback */
        const struct broker_answer *broker; /* of DRIVER_OWN_STATUS */

        bool rejected; /* for its form, its credentials or its operation, so waiting does not help */
};

/* @r is valid until this returns. It may send and cancel queries, but must not free the querier. */
typedef void (*query_fn)(const struct controller_result *r, void *userdata);

/* If zeroed, a walk tries each endpoint once, until one succeeds or returns the controller's decision. The
 * times are monotonic. */
struct query_policy {
        bool rejection_is_final;
        int64_t last_start_ms;     /* no further endpoint is tried after this time; 0: no limit */
        int64_t election_until_ms; /* repeat the walk until then, while brokers respond but have no controller
                                    */
        bool (*accept)(const struct document *d, void *userdata); /* false: treat the document as invalid */
};

/* -ENOMEM; -EINVAL for malformed addresses. */
int querier_new(struct loop *loop, const struct driver_config *config, struct querier **ret) must_check;
/* Cancels all queries. */
struct querier *querier_free(struct querier *c);
DEFINE_FREEP(struct querier, querier_free)
/* Sets the credentials of later HTTP requests. -ENOMEM. */
int querier_identify(struct querier *c, const struct http_identity *who) must_check;

/* Sends a copy of @request to its endpoint or, if that is NULL, walks through the endpoints. Calls @fn once,
 * later, unless it is cancelled. *@handle, if given, holds the query and becomes NULL before that call.
 * -ENOMEM, -EINVAL. */
int query_walk(struct querier *c, const struct driver_request *request, struct query_policy policy,
               query_fn fn, void *userdata, struct query **handle) must_check;
/* The same with a zeroed policy. */
int query_send(struct querier *c, const struct driver_request *request, query_fn fn, void *userdata,
               struct query **handle) must_check;
/* The request may still take effect. Accepts and returns NULL. */
struct query *query_cancel(struct query *q);
/* One walk on a loop of its own. Blocks, and returns 0 after it has called @fn. -ENOMEM, -EINVAL. */
int query_run(const struct driver_config *config, const struct driver_request *request,
              struct query_policy policy, query_fn fn, void *userdata) must_check;
/* A query_fn that moves the document, if there is one, into the struct document at @document. */
void query_keep_document(const struct controller_result *r, void *document);
