/* The one interface to every kind of cluster: Stepdown, Apache Kafka and Redpanda.
 *
 * A request names an operation. The reply to a drain operation is a struct drain_report. Any other reply is
 * the status and JSON document that docs/reference/admin-api.md defines for that operation, whichever
 * protocol the driver speaks, so that --json has one format. Requests to one driver that change state take
 * effect in order unless cancelled. Call everything on the thread of the driver's loop. */
#pragma once

#include <errno.h>

#include "base/stop_intent.h"
#include "driver/drain_report.h"
#include "stop/host_stop_core.h"
#include "stop/wait_core.h"
#include "io/http_client.h"

#define ENDPOINT_SIZE     320
#define DRIVER_SLOT_TOPIC "__stepdown"

enum broker_kind { BROKER_STEPDOWN, BROKER_REDPANDA, BROKER_KAFKA };

enum driver_cap {
        DRIVER_COUNTS_RESTARTS = 1 << 0,  /* a broker's epoch rises with a restart, as a roll requires */
        DRIVER_SURVIVES_RESTART = 1 << 1, /* a drain lasts until DRIVER_RESTARTED */
        DRIVER_NEEDS_UPKEEP = 1 << 2,     /* drains advance only while a client sends requests */
        DRIVER_LISTS_ENDPOINTS = 1 << 3,  /* DRIVER_CLUSTER names every broker's admin listener */
        DRIVER_EXAMINES = 1 << 4,         /* it implements DRIVER_EXAMINE */
        DRIVER_FORECASTS = 1 << 5,        /* it implements DRIVER_CATCH_UP */
        DRIVER_JUDGES_HOSTS = 1 << 6,     /* it heeds `host` of a request */
};

enum driver_op {
        DRIVER_DRAIN_START,
        DRIVER_DRAIN_POLL,
        DRIVER_DRAIN_UNDO,
        DRIVER_OWN_STATUS, /* a broker's own view of itself */
        DRIVER_CLUSTER,
        DRIVER_BROKER,
        DRIVER_CHECK,
        DRIVER_DRAINS,
        DRIVER_UNDER_REPLICATED,
        DRIVER_RESTARTED, /* the broker's previous process has exited */
        DRIVER_UPKEEP,    /* finish what drains left behind; the reply has "pending": true if more remains */
        /* Tests what a stop of the broker needs, and changes nothing. The reply is {"broker", "findings":
         * [{"name", "result": "ok" | "warning" | "failed" | "unknown", "message", "fix"}, …]}. */
        DRIVER_EXAMINE,
        /* The reply is {"broker", "catch_up"}. Repeat it every few seconds: a driver may need that for a
           rate. */
        DRIVER_CATCH_UP,
        /* The reply to these three is {"broker", "leaders", "pending", "demotions"}. Poll while it is
           pending. */
        DRIVER_DEMOTE, /* `ask` gives the reason and the requester, and as its lease the duration, or 0 */
        DRIVER_DEMOTE_UNDO,
        DRIVER_DEMOTE_POLL,
        DRIVER_WATCH, /* with DRIVER_NEEDS_UPKEEP: notice a cluster shutdown. It is cheap, and replies as
                         upkeep does */
        N_DRIVER_OPS
};

static inline bool driver_op_is_drain(enum driver_op op)
{
        return op == DRIVER_DRAIN_START || op == DRIVER_DRAIN_POLL || op == DRIVER_DRAIN_UNDO;
}

static inline bool driver_op_is_demotion(enum driver_op op)
{
        return op == DRIVER_DEMOTE || op == DRIVER_DEMOTE_UNDO || op == DRIVER_DEMOTE_POLL;
}

/* The HTTP statuses of replies. */
enum driver_status {
        DRIVER_OK = 200,
        DRIVER_DENIED = 403,
        DRIVER_UNKNOWN_BROKER = 404,
        DRIVER_BUSY = 409,
        DRIVER_ENDED = 410,
        DRIVER_WAIT = 429,
        DRIVER_UNSUPPORTED = 501,
};

struct driver_request {
        enum driver_op op;
        const char *endpoint;           /* the admin listener to query; the Kafka driver chooses its own */
        int32_t broker;                 /* -1: the local broker, or all brokers */
        const struct stop_request *ask; /* required for DRIVER_DRAIN_START; with a poll it renews the lease,
                                           and with a check it times the exits */
        struct stop_attempt attempt;    /* with `ask` */
        int64_t budget_ms;              /* DRIVER_CHECK: the time available for the drain; 0: not stated */
        bool whole_rack; /* DRIVER_CHECK: the broker's rack would stop; if understood, the reply names it */
        bool leaving; /* DRIVER_DEMOTE: the broker is about to go away. DRIVER_DEMOTE_UNDO: end only that */
        bool forces_moves;       /* Kafka's demotions: also elect in-sync replicas that lack records */
        bool local_stop;         /* a service on this host is stopping the broker */
        bool of_drain;           /* DRIVER_RESTARTED, Kafka's undo: only if `ask->drain_id` holds the slot */
        bool upkeep;             /* a query may also perform DRIVER_UPKEEP */
        bool monitoring;         /* every sidecar repeats this query; the cluster document has more counts */
        bool with_reassignments; /* DRIVER_CLUSTER: count them, even if that takes another request */
        bool background; /* no verdict rests on this query, so it may reuse an earlier view of a large cluster
                          */
        /* Of a drain or a check: what stops with the broker. With DRIVER_CLUSTER, a scope requests what a
         * client needs to find that out. */
        struct host_stop host;
};

struct driver_config { /* copied when the driver opens */
        enum broker_kind kind;
        struct http_limits limits; /* total_ms limits each request on the wire */
        int64_t call_timeout_ms;   /* limits a whole operation; 0: no limit */
        struct http_identity identity;
        const char *endpoints; /* admin listeners, "http://host:port,…"; not for Kafka */
        const char *bootstrap; /* Kafka: "host:port,…" */
        int64_t slot_lease_ms; /* Kafka */
        int64_t slot_settle_ms, slot_leaders_wait_ms; /* Kafka: struct return_policy */
        int32_t slot_max_holders;                     /* Kafka */
        bool drain_on_stop;                           /* Kafka: move leaders before a stop too */
        bool for_gate;                                /* Kafka: the client is the stand-alone gate */
        const char *slot_topic;                       /* Kafka; NULL: the default */
        const char *state_dir;       /* Kafka: where processes share their unanswered requests; may be NULL */
        struct wait_budgets budgets; /* Kafka */
};

struct refusal_doc;

/* It is valid until the callback returns. */
struct driver_reply {
        /* Its `url` is empty if the driver does not pass a response of the admin API on. A drain operation
         * then has no status and no body. */
        struct http_reply http;
        struct drain_report *drain;        /* of a drain operation, unless `http` has an error */
        const struct refusal_doc *refusal; /* of such an operation, if `http` has a status */
        const struct node_probe *probe;    /* of a failure, if the driver has examined its node itself */
};

typedef void (*driver_reply_fn)(const struct driver_reply *r, void *userdata);

struct driver_ops;

struct driver {
        const struct driver_ops *ops;
};

struct driver_call {
        struct driver *driver;
};

/* Only driver/query.c calls these. `call` reports once, later, unless it is cancelled; `close` cancels all
 * calls. */
struct driver_ops {
        const char *name;
        unsigned caps;
        int64_t min_poll_ms;
        int (*open)(const struct driver_ops *ops, struct loop *loop, const struct driver_config *config,
                    struct driver **ret);
        void (*close)(struct driver *d);
        int (*identify)(struct driver *d, const struct http_identity *who);
        int (*call)(struct driver *d, const struct driver_request *request, driver_reply_fn fn,
                    void *userdata, struct driver_call **ret);
        void (*cancel)(struct driver_call *call);
};

extern const struct driver_ops *const stepdown_driver, *const kafka_driver, *const redpanda_driver;

const struct driver_ops *driver_of(enum broker_kind kind);
bool driver_has(enum broker_kind kind, enum driver_cap cap);

bool status_is_success(int status);
/* What an HTTP status means, as far as the status alone shows. */
enum response_kind response_of_status(int status);
/* The admin API's body for DRIVER_DRAIN_START, or NULL if out of memory; free() it. */
char *api_format_ask(const struct stop_request *ask);
