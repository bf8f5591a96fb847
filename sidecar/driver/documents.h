/* The documents of the admin API as structs. Every driver and every released broker
 * produces them. Pure; any thread.
 *
 * A number that a verdict rests on is required. Any other that is missing is DOC_UNKNOWN, never 0. A missing
 * text is "" and a missing list is empty, unless a member says otherwise. Unknown members are ignored. */
#pragma once

#include "controller/model/stop_check_core.h"
#include <jansson.h>

#include "base/arena.h"
#include "base/catch_up_core.h"
#include "controller/model/demotion_core.h"
#include "stop/return_core.h"
#include "stop/ruling_json.h"
#include "stop/machine_core.h"
#include "driver/driver.h"

#define DOC_UNKNOWN (-1)
#define DOC_LIST(type)                                                                                       \
        struct {                                                                                             \
                type *items;                                                                                 \
                size_t n;                                                                                    \
        }

struct doc_ids {
        int32_t *items;
        size_t n;
};

struct doc_health {
        const char *fault; /* the state, or NULL if it reports no fault */
        const char *cause;
        bool stepped_down;
        struct doc_ids slow_followers;
};

struct doc_partition {
        const char *topic;
        int32_t partition, leader, min_isr;
        struct doc_ids isr, replicas, awaited;
        bool logs_missing; /* the awaited brokers run, but without their logs of it */
        bool already;      /* it is as bad while the broker runs */
        enum stop_wait wait;
};

struct doc_drain {
        int32_t broker, moved;
        const char *state, *id, *requested_by, *reason;
        const char *host; /* of a holder, as it was advertised */
        int64_t expires_ms;
        struct return_progress back; /* RETURN_DONE unless it is a holder that reports its return */
};

/* Unless it is DOC_CURRENT, a document shows the last known state. */
enum doc_freshness { DOC_UNSTATED, DOC_CURRENT, DOC_NO_CONTROLLER, DOC_NO_ZOOKEEPER };

struct doc_common {
        int32_t controller; /* -1: none, or unknown */
        enum doc_freshness freshness;
        bool cluster_shutdown, slot_unreadable;
        struct queue_report queue;
        DOC_LIST(struct doc_drain) holders;
        const struct demotions *demotions; /* NULL if missing */
};

struct doc_risk {
        int32_t partitions, already; /* 0 if the document does not list the risk */
        int32_t by_wait[N_STOP_WAITS];
        const char *explanation;
        DOC_LIST(struct doc_partition) listed; /* at most 100 */
};

/* A risk that concerns no partition, such as the loss of the controller quorum. */
struct doc_condition {
        const char *name, *message;
        enum stop_wait wait;
        enum stop_cause cause; /* never CAUSE_NONE */
};

struct doc_member {
        int32_t id, port, leaders, replicas, behind, failed;
        int64_t epoch;
        const char *host, *rack, *drain_state;
        const char *admin, *roles; /* NULL if missing */
        bool draining, silent;
        bool unresponsive; /* Kafka: it is silent, and not because a login has failed */
        struct doc_health health;
};

struct check_doc {
        struct doc_common common;
        int32_t broker, leaders, replicas, stuck, unclean, delays;
        int32_t waiting_for, too_few_replicas;
        struct ruling ruling; /* for a stop with default settings */
        const char *rack;     /* NULL unless it judges all of `rack_brokers` */
        struct doc_ids rack_brokers;
        struct doc_risk risks[N_STOP_RISKS];
        DOC_LIST(struct doc_condition) conditions;
        DOC_LIST(struct doc_member) unhealthy; /* only `id` and `health` */
        DOC_LIST(struct doc_drain) draining;   /* other brokers */
        const char *drain_state;
        bool needs_no_slot, waits_for_slot;
        struct {
                int64_t ms;
                bool measured;
                int32_t drains;
                double replicas_per_second;
        } estimate;
        int64_t budget_ms;
        const char *budget_why; /* NULL without a budget; "" if it suffices */
};

struct cluster_doc {
        struct doc_common common;
        const char *cluster_id;        /* NULL if missing */
        const char *zookeeper_connect; /* NULL if unknown; empty if the cluster has no ZooKeeper */
        int32_t topics, partitions, under_replicated, under_min_isr, offline, waiting_total;
        int32_t reassigning, in_transit; /* the latter: under-replicated only because of a reassignment */
        DOC_LIST(struct doc_member) brokers;
        struct doc_ids down;
        DOC_LIST(struct doc_partition) waiting;
};

/* The under-replicated partitions as an operator means them: without those that only a reassignment explains.
 */
static inline int32_t cluster_doc_count_degraded(const struct cluster_doc *c)
{
        return c->in_transit > 0 && c->in_transit <= c->under_replicated ? c->under_replicated - c->in_transit
                                                                         : c->under_replicated;
}

struct broker_doc {
        struct doc_common common;
        int32_t broker;
        bool registered, caught_up, is_controller;
        int64_t epoch, since_ms;
        const char *address;
        /* Either all of these are known, or none. */
        int32_t replicas, in_sync, behind, leaders, preferred, preferred_elsewhere;
        int32_t failed;
        DOC_LIST(struct doc_partition) catching_up;
        struct doc_health health;
        struct doc_drain drain;
};

struct broker_answer {
        int32_t broker, leaders, leaders_rf1, controller;
        int64_t epoch;                          /* DRAIN_UNKNOWN: not registered */
        int64_t pid;                            /* 0 if not told */
        int64_t started_real_ms;                /* that process; 0 if not told */
        int64_t abandoned_records;              /* DRAIN_UNKNOWN if not told */
        char invocation_id[INVOCATION_ID_SIZE]; /* of its systemd unit; empty if unknown */
        bool in_sync, zookeeper_down;
        bool fenced;       /* or nothing is said of its lease */
        bool no_epochs;    /* its kind has none: nothing can be read from a missing one */
        bool on_this_host; /* the driver found it on the caller's host */
        char state[32];
        char fault[DRAIN_TEXT_MAX]; /* its health state and the cause; empty if it reports no fault */
};

/* The progress of upkeep, or of a demotion. */
struct progress_doc {
        bool pending;
        struct slot_info holder;           /* upkeep only */
        int32_t leaders;                   /* demotions only */
        const struct demotions *demotions; /* demotions only */
};

struct catch_up_doc {
        int32_t broker;
        struct catch_up_forecast progress;
};

/* An error response. */
struct refusal_doc {
        enum response_kind kind;
        bool zookeeper_down, has_replicas; /* as in struct drain_reply */
        char code[64], message[256];
};

struct document {
        json_t *json;
        struct arena arena;
        union {
                struct check_doc check;
                struct cluster_doc cluster;
                struct broker_doc broker;
                struct broker_answer own;
                struct progress_doc progress;
                struct catch_up_doc catch_up;
        };
};

/* The JSON object in @body, or NULL. Duplicate members make it invalid. */
json_t *document_load(const char *body, size_t len);
/* Parses a successful response to a query, and keeps a reference to @json, which may be NULL. Lists that are
 * only displayed have no struct. -EBADMSG if anything is missing or has the wrong type or range, or out of
 * memory; *ret is then zeroed. */
int document_parse(enum driver_op op, const json_t *json, struct document *ret) must_check;
/* Of a response that is no valid success. Its status decides, so an invalid member counts as missing. */
struct refusal_doc document_parse_refusal(int status, const json_t *json);
/* The admin API's response to a drain operation for @broker. It is RESPONSE_NONE if anything that a verdict
 * rests on is missing or invalid. ret->message is set only if the stop waits. Returns the error in the
 * response, which is empty after a valid success. */
struct refusal_doc document_parse_drain(int status, const json_t *json, int32_t broker,
                                        struct drain_report *ret);
/* Releases @to, and moves @from into it. If @from is NULL, @to stays zeroed. */
void document_move(struct document *to, struct document *from);
void document_done(struct document *d);

/* The members that a sidecar's status shares with a drain: `slot`, and `forced_moves` with `records_at_risk`.
 * -EBADMSG. */
int slot_from_json(const json_t *o, struct slot_info *ret) must_check;
int forced_moves_from_json(const json_t *o, struct forced_report *ret) must_check;
/* The same for `unreplicated_records`. */
struct record_count unreplicated_from_json(const json_t *o);
