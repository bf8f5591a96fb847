/* The driver for Apache Kafka; private to this folder. docs/internals/drivers.md explains the design.
 *
 * step_core.h decides, and the functions here perform its actions. They block, on the worker's thread. A
 * function that fails sets k->reply->why, and returns:
 *
 *   - -EACCES if an ACL or a setting is missing, or -EPERM if Kafka rejects a topic or a replica order.
 * Retrying does not help.
 *   - -EAGAIN if another client has changed the slot.
 *   - Any other error if the cluster is unavailable. */
#pragma once

#include <limits.h>

#include "client/kpool.h"
#include "driver/kafka/shared_view.h"
#include "driver/worker.h"
#include "host/activity.h"
#include "host/own_node.h"

#define KAFKA_ADDRESSES_MAX 64
#define KAFKA_VISIBLE_MS    60000

/* What one attempt at an operation has learned. It lives in the arena. */
struct kafka_round {
        struct step step;
        struct kafka_view view;
        struct shared_view *source; /* of the view; the round holds a reference */
        struct slot_state slot;
        struct kafka_check check;
        struct demoted_state last_demoted; /* while the slot is read: of the newest record that has them */
        const struct kafka_node *via;      /* the broker that supplied the view */
        const struct kafka_node *slot_leader;
        const struct list_partition_reassignments_response *reassignments;
        bool delays_downloads; /* the round ends with shared_download_end() */
        bool local_responds;   /* the first bootstrap server, which is on this host, has sent the metadata */
        struct node_probe first_address; /* how its request has failed, if kafka_bootstrap() has */
        bool store_responds;             /* kafka_probe_store() has succeeded */
        bool reads_all_lagging;          /* kafka_load_min_isr() includes every under-replicated topic */
        struct forced_elections forced;
        struct reason deferral;    /* why an election was not held; may be empty */
        bool lacks_fetch_settings; /* of a follower that is behind */
        struct reason slot_trouble;
        struct kafka_failure {
                int error;
                struct reason why;
        } failures[N_STEP_ACTIONS];
};

struct kafka {
        struct kpool *pool;
        struct kpool *probe_pool; /* for new connections, which must not replace one that works */
        int64_t probe_after_ms;   /* of kafka_check_expiry() */
        struct activity activity; /* of this host's node */
        int64_t timeout_ms;
        char topic[250]; /* of the slot */
        char state_dir[PATH_MAX];
        char *bootstrap;      /* as configured */
        char cluster_id[256]; /* of the brokers that are not configured; empty: unknown */
        struct kafka_address {
                char host[256];
                uint16_t port;
        } addresses[KAFKA_ADDRESSES_MAX]; /* the bootstrap list, then discovered brokers */
        int n_addresses, n_configured, next_address;
        unsigned turn;           /* rotates the broker that supplies the view */
        int32_t local_id;        /* of the broker at the first address, if it is on this host; or -1 */
        struct reason local_why; /* why local_id cannot be found; empty: not tried yet */
        json_t *exposed;         /* see exposure_core.h; may be NULL */
        bool slot_topic_verified;
        int64_t trim_after_ms; /* of the slot's topic */
        struct kafka_node
                slot_read_at; /* the slot's leader at the last read; its port is 0 after a failure */
        int64_t slot_read_end;
        /* Queries skip the search for hidden topics until then. */
        int64_t visible_until_ms, sampled_until_ms, own_visible_until_ms;
        struct step_client client;
        struct reason warned;
        struct map *backlogs;  /* backlog.c, by broker ID */
        struct map *readings;  /* settings.c */
        struct kafka_setback { /* kafka.c: a waiting stop has not advanced, although its old view let it */
                int64_t until_ms;
                int error;
                struct reason why;
                struct node_probe probe;
                struct drain_report report;
        } setback;

        const struct driver_request *request;
        bool needs_fresh_view; /* an earlier attempt at the request has found that */
        struct worker_reply *reply;
        struct arena arena;
        struct kafka_round *round;
};

/* What the driver allocates from here to the end of the block is freed there. */
#define KAFKA_SCRATCH(k)                                                                                     \
        cleanup_with(kafka_scratch_end) __attribute__((unused)) struct kafka_scratch scratch =               \
                kafka_scratch_begin(k)

struct kafka_scratch {
        struct kafka *k;
        struct arena outer;
};

static inline struct kafka_scratch kafka_scratch_begin(struct kafka *k)
{
        const struct kafka_scratch s = {k, k->arena};

        arena_init(&k->arena, 0);
        return s;
}

static inline void kafka_scratch_end(struct kafka_scratch *s)
{
        arena_done(&s->k->arena);
        s->k->arena = s->outer;
}

/* --- link.c: requests --- */

#define kafka_fail(k, error, ...) (reason_format(&(k)->reply->why, __VA_ARGS__), (error))
int kafka_parse_bootstrap(struct kafka *k, const char *list) must_check;
/* The error for a Kafka error code. @operation and @topic (NULL: the cluster) name the ACL of the request. */
int kafka_error(struct kafka *k, int16_t code, const char *request, const char *operation, const char *topic);
/* Where this client reaches @n. */
struct kafka_address kafka_address_of(const struct kafka *k, const struct kafka_node *n);
struct kpool_call kafka_call(const struct kafka *k, const struct kafka_node *to, int16_t key,
                             const void *body, void *response);
struct kpool_call kafka_call_at(const char *host, uint16_t port, int16_t key, const void *body,
                                void *response);
/* It names the client, without which Kafka lists no API. */
struct api_versions_request kafka_versions_request(void);
extern const struct describe_quorum_request kafka_quorum_request;
/* The result of a call that has run. A failure also sets the reply's reason and contact. */
int kafka_result(struct kafka *k, const struct kpool_call *call) must_check;
int kafka_ask(struct kafka *k, const struct kafka_node *to, int16_t key, const void *body, void *response)
        must_check;
int kafka_ask_versions(struct kafka *k, const struct kafka_node *n, struct api_versions_response *ret)
        must_check;
/* The broker that serves or forwards the active controller's requests. NULL, with a reason: there is none. */
const struct kafka_node *kafka_controller(struct kafka *k);
int kafka_ask_controller(struct kafka *k, int16_t key, const void *body, void *response) must_check;
/* Metadata of the slot's topic from any broker. Lists the brokers in the view. */
int kafka_bootstrap(struct kafka *k, struct metadata_response *ret) must_check;
/* A setting of the broker @n, which describes it from memory. NULL if it has none, or the optional ACL
 * DescribeConfigs on the cluster is missing. */
const char *kafka_broker_setting(struct kafka *k, const struct kafka_node *n, const char *name);
/* Logs a warning unless it repeats the last one. */
void kafka_warn(struct kafka *k, const char *consequence);

/* --- known_brokers.c: addresses that outlast the process --- */

void kafka_recall_brokers(struct kafka *k);
/* After kafka_bootstrap(). */
void kafka_remember_brokers(struct kafka *k);

/* --- own_broker.c, own_controller.c: why this host's node is out of reach --- */

/* These two set the reply's probe, if the request is a local stop's. Here, a request to the address @failed,
 * which may be the node's, has ended as @seen. */
void kafka_probe_own(struct kafka *k, const struct kafka_address *failed, struct node_probe seen);
/* The view lists the node neither as a broker nor as a voter that is caught up. */
void kafka_probe_outsider(struct kafka *k);
/* Whether this host's broker is known not to listen for requests, as while it starts. */
bool kafka_port_is_closed(struct kafka *k);
/* Fails if this host's dedicated controller presents an expired certificate, which old connections hide. */
int kafka_check_controller_expiry(struct kafka *k) must_check;
/* Whether a node at @addresses is down, while the others present valid certificates. It skips @own. */
bool kafka_has_unrelated_absentee(struct kafka *k, const struct kafka_address *addresses, size_t n_addresses,
                                  const struct kafka_address *own);
/* Fails, with the reply's probe, if a new connection to this host's broker @n finds that its inter-broker
 * certificate has expired. Old connections outlive that. */
int kafka_check_expiry(struct kafka *k, const struct kafka_node *n) must_check;
/* What the dedicated controller @own says about itself. It may set the reply's reason. */
struct node_probe kafka_probe_controller(struct kafka *k, const struct own_node *own);
/* The certificate that a new connection to @at gets. False if there is none. */
bool kafka_read_certificate(struct kafka *k, const struct kafka_address *at, struct validity *ret);

/* --- followers.c: which replicas are caught up. Each takes copying_limit_ms() if one is not. --- */

/* STEP_COMPARE. */
int kafka_compare_logs(struct kafka *k) must_check;
/* The successors in @b that must not be elected now. Send the other elections immediately. */
int kafka_find_unfit(struct kafka *k, const struct order_batch *b, struct lags *ret) must_check;
/* Says why their leaders stay. @unfit is not empty. */
void kafka_report_unfit(struct kafka *k, const struct lags *unfit);
/* STEP_MAY_RESTORE: -EBUSY if a replica is behind. */
int kafka_check_restore(struct kafka *k, const struct order_batch *b) must_check;
/* The replicas on @broker that are in the ISR, but not caught up. */
int kafka_find_lag(struct kafka *k, int32_t broker, struct lags *ret) must_check;
/* lag_read() at the view's brokers that respond. */
int kafka_read_offsets(struct kafka *k, enum lag_reading what, struct lags *lags) must_check;

/* --- blocking.c: requests that can occupy one of a broker's request threads indefinitely --- */

enum kafka_resource { KAFKA_STORE /* of topic settings: ZooKeeper, if there is one */, KAFKA_DISKS };

/* Like kafka_ask(), but fails with -EBUSY if this or an earlier request is still waiting for @resource. */
int kafka_ask_blocking(struct kafka *k, enum kafka_resource resource, const struct kafka_node *to,
                       int16_t key, const void *body, void *response) must_check;
/* The broker that gets such requests first: the request's own, or a substitute. NULL: none responds. */
const struct kafka_node *kafka_home(const struct kafka *k);
/* Call it before a request for KAFKA_STORE to @to, so that the clients on all hosts do not occupy the threads
 * of that one broker. It reads a setting of @topic, which must exist, at kafka_home(). */
int kafka_probe_store(struct kafka *k, const struct kafka_node *to, const char *topic) must_check;
/* The local broker has restarted, which has freed its threads. */
void kafka_forget_blocked(struct kafka *k);

/* --- zookeeper.c: ZooKeeper's own word on its state. No verdict depends on it. --- */

/* The state of an ensemble is the greatest of its servers' states. */
enum zookeeper_state { ZOOKEEPER_DOWN, ZOOKEEPER_UNKNOWN, ZOOKEEPER_SERVES };

/* Of the ensemble that broker @n (may be NULL) uses. It is ZOOKEEPER_DOWN only as seen from that broker's
 * host. */
enum zookeeper_state kafka_zookeeper_state(struct kafka *k, const struct kafka_node *n);

/* --- view.c: the cluster --- */

/* Fills the view after kafka_bootstrap(), from a broker other than @subject if possible. Sets step.view_age.
 */
int kafka_load_view(struct kafka *k, int32_t subject) must_check;
int kafka_load_reassignments(struct kafka *k) must_check;
/* 1 if the node is up, is in its ISRs by its own view and a peer's, and has caught up; 0 if not; or -EACCES.
 */
int kafka_is_in_sync(struct kafka *k, const struct kafka_node *n) must_check;
/* The broker's own count of its partitions. It must respond, but in a large cluster the count is reused. */
int kafka_load_own_status(struct kafka *k, const struct kafka_node *n, struct kafka_tally *ret) must_check;
/* STEP_ASSESS. */
int kafka_assess(struct kafka *k, struct kafka_node *n) must_check;
/* Requires a fresh sign of life from every voter and broker. It takes up to twice QUORUM_LAG_MS. */
int kafka_confirm_peers(struct kafka *k, const struct kafka_node *n) must_check;

/* --- eligible.c --- */

/* For step.may_elect_others. True if that cannot be determined. */
bool kafka_may_elect_others(struct kafka *k, int32_t id);
/* In ZooKeeper mode: @named, or the controller of two other brokers if neither lists it. May be NULL. */
const struct kafka_node *kafka_confirm_controller(struct kafka *k, const struct kafka_node *named);
/* @source, or another broker if that one lists a running broker which @source omits. */
const struct kafka_node *kafka_confirm_source(struct kafka *k, const struct kafka_node *source,
                                              int32_t subject);

/* --- visibility.c: topics that ACLs hide from Metadata. Each function fails with -EACCES if it finds one.
 * --- */

int kafka_check_visible(struct kafka *k, const struct kafka_view *view, const struct kafka_node *n)
        must_check;
/* Asks every broker that responds. Success lasts for KAFKA_VISIBLE_MS. */
int kafka_check_all_visible(struct kafka *k) must_check;
/* For a report that gives no verdict: asks a few brokers, and ignores those that fail. */
int kafka_sample_visible(struct kafka *k) must_check;

/* --- settings.c: settings of topics, and the brokers' defaults for them --- */

/* Reads min.insync.replicas of the topics on @broker; with -1, of the under-replicated ones. */
int kafka_load_min_isr(struct kafka *k, int32_t broker) must_check;
/* Reads the placement of topics that may have observers. If that fails, their observers count as behind. */
void kafka_load_placements(struct kafka *k);
struct map *kafka_readings_free(struct map *readings);

/* --- slot_log.c: the slot's topic --- */

/* Bootstraps and reads the state. An unavailable topic is no error: see step.access. */
int slot_read(struct kafka *k) must_check;
/* Whether the topic has no record beyond those of the last read. It takes one small request. */
bool slot_is_unchanged(struct kafka *k);
int slot_create(struct kafka *k, bool validate_only) must_check;
/* Tests the topic's settings at each of its replicas. Success is remembered. A request that may write also
 * repairs them, and fails until the repair has taken effect. */
int slot_verify(struct kafka *k) must_check;
/* Appends round->slot. -EAGAIN if the record is void. */
int slot_write(struct kafka *k, const struct replica_order *orders, size_t n) must_check;
/* Sets step.saved. */
int slot_read_orders(struct kafka *k) must_check;

/* --- orders.c: replica orders and elections --- */

int kafka_check_alter_right(struct kafka *k) must_check;
/* Writes the new orders of @b, or its previous ones, and elects the successors that are caught up. A new
 * order stays only with its election. Afterwards @b has only what was requested. */
int kafka_apply(struct kafka *k, struct order_batch *b, bool restore) must_check;
/* STEP_REPAIR. */
int kafka_move_slot(struct kafka *k, const int32_t *replicas, int32_t n) must_check;
int kafka_revert(struct kafka *k, const struct order_batch *b) must_check;
/* Asks the brokers themselves: how many partitions @n still serves, and whether all new leaders serve. */
int kafka_probe_leaders(struct kafka *k, const struct kafka_node *n, int32_t *ret_led, bool *ret_ready)
        must_check;

/* --- step.c: the actions of step_core.h --- */

/* Starts k->round. -ENOMEM. */
int kafka_begin_round(struct kafka *k, int64_t began_ms) must_check;
/* Runs the step until it has a reply. -EAGAIN: start a new one. -ESTALE: the same, with a fresh view. */
int kafka_run_step(struct kafka *k) must_check;

/* --- reply.c, report.c, examine.c: replies and documents --- */

/* The step's reply, other than REPLY_REPORT. */
int kafka_reply(struct kafka *k);
/* The message for a cause, with what will end it. Empty if the reply's other members say it all. */
void kafka_describe(struct kafka *k, enum stop_cause cause, struct reason *ret);
/* For a node with a `login_failure`. */
void kafka_describe_login(const struct kafka_node *n, struct reason *ret);
/* The holder that concerns @broker most, or JSON null. */
json_t *kafka_holder_json(struct kafka *k, int32_t broker);
#define UNKNOWN_NODE_TEXT "no broker or controller with ID %" PRId32 " is online"
int kafka_reject_unknown(struct kafka *k);
int kafka_report_own(struct kafka *k);
int kafka_report_cluster(struct kafka *k);
int kafka_report_broker(struct kafka *k);
int kafka_report_check(struct kafka *k);
int kafka_report_drains(struct kafka *k);
int kafka_examine(struct kafka *k);

/* --- monitoring.c, backlog.c --- */

/* Adds what only a `monitoring` request gets to the reply of kafka_report_cluster(). -ENOMEM. */
int kafka_add_monitoring(struct kafka *k) must_check;
int kafka_report_catch_up(struct kafka *k);
struct map *kafka_backlogs_free(struct map *backlogs);
