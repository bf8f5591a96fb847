/* The driver for Apache Kafka; private to this folder. docs/internals/drivers.md explains the design.
 *
 * Everything here blocks, on the worker's thread. Each operation reads the slot, then the cluster, and keeps
 * nothing of either, so any client can continue the work of another. A function that fails sets
 * k->reply->why: -EACCES  an ACL or a setting is missing, and retrying does not help -EPERM   Kafka rejects a
 * replica order, and retrying does not help -EAGAIN  the state has changed: run the operation again others
 * the cluster is unavailable */
#pragma once

#include "client/kpool.h"
#include "driver/kafka/slot_record.h"
#include "driver/worker.h"

#define KAFKA_ADDRESSES_MAX 64
#define KAFKA_VISIBLE_MS    60000
/* How long --force and a cluster shutdown also apply to the stops that follow. */
#define KAFKA_OVERRIDE_MS 600000

enum slot_access { SLOT_UNREADABLE, SLOT_ABSENT, SLOT_READ };

/* What one attempt at an operation has learned. It lives in the arena. */
struct kafka_round {
        struct kafka_view view;
        const struct kafka_node *via; /* the broker that supplied the view */
        const struct list_partition_reassignments_response *reassignments;
        enum slot_access access;
        struct reason slot_trouble; /* why it is unreadable */
        struct slot_state slot;
        const struct kafka_node *slot_leader;
        int64_t slot_end;
        bool holder_is_back, restore_failed;
        struct kafka_check check;
        struct kafka_tally own; /* by the assessed broker itself */
};

struct kafka {
        struct kpool *pool;
        int64_t timeout_ms, lease_ms;
        bool drain_on_stop;
        struct kafka_address {
                char host[256];
                uint16_t port;
        } addresses[KAFKA_ADDRESSES_MAX]; /* the bootstrap list, then discovered brokers */
        int n_addresses, next_address;
        unsigned turn;           /* rotates the broker that supplies the view */
        int32_t local_id;        /* of the broker at the first address, if it is on this host; or -1 */
        struct reason local_why; /* why local_id cannot be found; empty: not tried yet */
        bool slot_topic_verified;
        int64_t visible_until_ms,
                own_visible_until_ms; /* queries skip the search for hidden topics until then */
        int64_t declared_stop_until_ms, seen_stop_until_ms, forced_until_ms;
        int32_t forced_broker;
        int64_t force_waits_until_ms;    /* for the slot; 0 after each successful write */
        char noted_stop[DRAIN_TEXT_MAX]; /* the last drain recorded as a stop without a restart */
        int64_t announce_until_ms;       /* when that stop may join a cluster shutdown; 0: it has seen none */
        struct reason warned;

        const struct driver_request *request;
        struct worker_reply *reply;
        struct arena arena;
        struct kafka_round *round;
};

/* --- link.c: requests --- */

#define kafka_fail(k, error, ...) (reason_format(&(k)->reply->why, __VA_ARGS__), (error))
int kafka_parse_bootstrap(struct kafka *k, const char *list) must_check;
/* The error for a Kafka error code. @operation and @topic (NULL: the cluster) name the ACL of the request. */
int kafka_error(struct kafka *k, int16_t code, const char *request, const char *operation, const char *topic);
struct kpool_call kafka_call(const struct kafka *k, const struct kafka_node *to, int16_t key,
                             const void *body, void *response);
/* The result of a call that has run, with its reason. */
int kafka_result(struct kafka *k, const struct kpool_call *call) must_check;
int kafka_ask(struct kafka *k, const struct kafka_node *to, int16_t key, const void *body, void *response)
        must_check;
/* Sends a request that the active controller serves. */
int kafka_ask_controller(struct kafka *k, int16_t key, const void *body, void *response) must_check;
/* Metadata of the slot's topic from any broker. Lists the brokers in the view. */
int kafka_bootstrap(struct kafka *k, struct metadata_response *ret) must_check;
/* Logs a warning unless it repeats the last one. */
void kafka_warn(struct kafka *k, const char *consequence);

/* --- view.c: the cluster --- */

/* Fills the view after kafka_bootstrap(), from a broker other than @subject if possible. */
int kafka_load_view(struct kafka *k, int32_t subject) must_check;
int kafka_load_reassignments(struct kafka *k) must_check;
/* Fails if a broker stores a topic that ACLs hide from Metadata. Success lasts for KAFKA_VISIBLE_MS. */
int kafka_check_all_visible(struct kafka *k) must_check;
/* The broker's own count of its partitions. @with_acls: fail if it stores a hidden topic. */
int kafka_load_own(struct kafka *k, const struct kafka_node *n, bool with_acls, struct kafka_tally *ret)
        must_check;
/* 1 if the node is up and in sync by both its own view and a peer's, 0 if not, or -EACCES. */
int kafka_is_in_sync(struct kafka *k, const struct kafka_node *n) must_check;
/* Fills round->own and the topics' min.insync.replicas. Clears n->responds if the broker is silent. */
int kafka_assess(struct kafka *k, struct kafka_node *n) must_check;
/* Requires a fresh sign of life from every voter and broker. It takes up to twice QUORUM_LAG_MS. */
int kafka_confirm_peers(struct kafka *k, const struct kafka_node *n) must_check;

/* --- slot_log.c: the slot's topic --- */

/* Bootstraps and reads the state. An unavailable topic is no error: see round->access. */
int slot_read(struct kafka *k) must_check;
int slot_create(struct kafka *k) must_check;
/* Appends round->slot. -EAGAIN if another record came first; -ETIME if @not_before_ms has not come. After
 * any error round->slot is stale, and round->access says so. */
int slot_write(struct kafka *k, int64_t not_before_ms, const struct replica_order *orders, size_t n)
        must_check;
/* Appends every saved struct replica_order to @ret. */
int slot_read_orders(struct kafka *k, struct buf *ret) must_check;

/* --- orders.c: replica orders and elections --- */

int kafka_check_alter_right(struct kafka *k) must_check;
/* Moves one batch of leaderships off the holder. Returns 1 if it sent requests, 0 if nothing can move. */
int kafka_demote(struct kafka *k) must_check;
/* Restores one batch of saved orders, and returns leadership to their broker. */
int kafka_restore(struct kafka *k) must_check;
/* Asks the brokers themselves: how many partitions @n still serves, and whether all new leaders serve. */
int kafka_probe_leaders(struct kafka *k, const struct kafka_node *n, int32_t *ret_led, bool *ret_ready)
        must_check;

/* --- upkeep.c: the life of the slot --- */

/* Reads the slot and the cluster. Writes nothing. */
int kafka_load(struct kafka *k, int32_t subject) must_check;
/* Reads the slot, and gives a drain that is over the verdict that kafka_settle() will record. */
int kafka_load_history(struct kafka *k) must_check;
/* The holder, unless its drain is over and only awaits kafka_settle(). */
struct slot_drain *kafka_holder(struct kafka *k);
bool kafka_holder_is_down(struct kafka *k, const struct slot_drain *h);
bool kafka_cluster_stops(const struct kafka *k);
/* Records what has happened to the holder, and restores orders that no drain needs. */
int kafka_settle(struct kafka *k) must_check;
int kafka_upkeep(struct kafka *k);
int kafka_restarted(struct kafka *k);
int kafka_undo(struct kafka *k);

/* --- drain.c --- */

int kafka_drain(struct kafka *k);

/* --- report.c: documents --- */

/* Fills round->check, counting another holder of the slot as gone. */
void kafka_judge(struct kafka *k, int32_t broker);
/* Describes what blocks the stop apart from partitions. False if nothing does. */
bool kafka_find_obstacle(struct kafka *k, const struct kafka_node *n, struct reason *ret);
json_t *kafka_holder_json(struct kafka *k);
/* The topics at risk by the last kafka_judge(). */
json_t *kafka_affected_json(struct kafka *k);
const char *kafka_drain_state(struct kafka *k, int32_t broker);
int kafka_reject_unknown(struct kafka *k);
int kafka_report_own(struct kafka *k);
int kafka_report_cluster(struct kafka *k);
int kafka_report_broker(struct kafka *k);
int kafka_report_check(struct kafka *k);
int kafka_report_drains(struct kafka *k);
