/* A driver's drain operations with typed results: drain a broker, ask a broker about itself, list the
 * cluster.
 *
 * Whatever comes over the wire is checked here: a body that is not what the API promises is an error
 * (-EBADMSG), never a zero (L1). One client a loop, on that loop's thread. */
#pragma once

#include <stdint.h>

#include "driver/affected_topics.h"
#include "base/loop.h"
#include "base/stop_intent.h"
#include "core/drain_core.h"
#include "driver/driver.h"

#define BLOCKED_MAX         100 /* entries kept of the list of partitions that stay */
#define CLUSTER_BROKERS_MAX 256

struct controller_client;
struct controller_call;

struct blocked_partition {
        char topic[250];
        int32_t partition;
        char reason[64]; /* "no_other_in_sync_replica" … (D5) */
};

/* Who holds the cluster's drain slot (D3). */
struct slot_info {
        bool held;
        enum stop_intent intent;
        int32_t broker;
        int64_t epoch, since_ms, expires_ms; /* wall clock */
        char drain_id[DRAIN_TEXT_MAX], state[32];
};

/* Leader changes that did not wait for their successor. Only this release's controller reports them. */
struct forced_moves {
        bool reported;
        int64_t count;
        int64_t records_at_risk; /* DRAIN_UNKNOWN if an old leader did not say */
};

struct drain_answer {
        int32_t broker, controller; /* controller: -1 if not told */
        int64_t epoch, generation;  /* DRAIN_UNKNOWN if not told */
        char drain_id[DRAIN_TEXT_MAX];
        enum controller_drain_state state;
        int32_t remaining, moved, rf1_led, blocked_total;
        int32_t isr_needed;  /* followed partitions that are below min.insync.replicas without it (D4) */
        bool zookeeper_down; /* the counts are from memory */
        bool only_single;    /* nothing else is blocked: the list has what is led with one replica */
        struct slot_info slot;
        size_t n_blocked;
        const struct blocked_partition *blocked;
        const struct affected_topics *affected; /* NULL if not reported */
        struct forced_moves forced;
};

#define INVOCATION_ID_SIZE 33

struct broker_answer {
        int32_t broker, leaders, leaders_rf1, controller;
        int64_t epoch;                          /* DRAIN_UNKNOWN: not registered */
        int64_t pid;                            /* 0 if not told */
        int64_t started_real_ms;                /* that process; 0 if not told */
        char invocation_id[INVOCATION_ID_SIZE]; /* of its systemd unit; empty if unknown */
        bool in_sync, zookeeper_down;
        bool fenced;       /* or nothing is said of its lease */
        bool no_epochs;    /* its kind has none: nothing can be read from a missing one */
        bool on_this_host; /* the driver found it on the caller's host */
        char state[32];
        char fault[DRAIN_TEXT_MAX]; /* its health state and the cause; empty if it reports no fault */
};

struct cluster_answer {
        int32_t controller, n_brokers;
        struct cluster_member {
                int32_t id;
                char admin[300]; /* base URL, "" if not told */
                bool mute;       /* registered without an admin listener, as Apache Kafka's brokers are */
        } brokers[CLUSTER_BROKERS_MAX];
};

struct controller_result {
        int error;                           /* no reply, or one that is not of the API: -errno */
        int http_status;                     /* 0 without a reply */
        bool zookeeper_down;                 /* a refusal that blames ZooKeeper */
        bool slot_held, unsafe, drain_ended; /* refusals (D3); @slot says who has it */
        bool has_cause; /* @message names a reason to wait that the other members do not show, or the gap in a
                           verdict */
        const struct slot_info *slot;
        const struct affected_topics *affected;  /* NULL if not reported */
        const struct blocked_partition *blocked; /* with `unsafe`: what is waited for */
        size_t n_blocked;
        int32_t blocked_total, remaining; /* remaining: DRAIN_UNKNOWN if not told */
        const char *message;              /* for people: why not; "" when all is well */
        const char *base;                 /* base URL that answered, after redirects */
        /* exactly one is set when error is 0 and the status says success */
        const struct drain_answer *drain;
        const struct broker_answer *broker;
        const struct cluster_answer *cluster;
};

/* All memory of @r is the callee's only until it returns. The client must not be freed inside. */
typedef void (*controller_result_fn)(const struct controller_result *r, void *userdata);

int controller_client_new(struct loop *loop, const struct driver_config *config,
                          struct controller_client **ret) must_check;
struct driver *controller_client_driver(struct controller_client *c);
int controller_client_identify(struct controller_client *c, const struct http_identity *who)
        must_check; /* -ENOMEM */
/* Calls in flight must have been cancelled by those who made them. */
struct controller_client *controller_client_free(struct controller_client *c);
DEFINE_FREEP(struct controller_client, controller_client_free)

/* "host:port", "http://host:port" or "https://host:port/" as "scheme://host:port". -EINVAL, -ENAMETOOLONG. */
int endpoint_normalise(const char *text, char *out, size_t size) must_check;

/* Each calls @fn exactly once, later, unless cancelled. @request: a drain operation, DRIVER_OWN_STATUS or
 * DRIVER_CLUSTER. A 409 whose body is this broker's own drain under another id is handed
 * over as an answer: one joins it (D1). -ENOMEM, -EINVAL.
 */
int controller_call(struct controller_client *c, const struct driver_request *request,
                    controller_result_fn fn, void *userdata, struct controller_call **ret) must_check;
struct controller_call *controller_call_cancel(struct controller_call *call); /* accepts NULL, returns NULL */
