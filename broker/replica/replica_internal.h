/* Inside the replica manager: shared by replica_manager.c (life, map, timers), replica_control.c,
 * replica_produce.c, replica_fetch.c, replica_offsets.c, replica_isr.c and fetcher.c. */
#pragma once

#include "base/buf.h"
#include "base/map.h"
#include "base/slog.h"
#include "log/log_compaction.h"
#include "replica/damage.h"
#include "replica/fetcher_threads.h"
#include "replica/partition.h"
#include "replica/partition_table.h"
#include "replica/purgatory.h"
#include "replica/stale.h"
#include "replica/throttle.h"
#include "wire/codec.h"
#include "wire/error.h"
#include "wire/types.h"

#define READ_COMMITTED 1 /* an isolation level */

struct replica_endpoint {
        char host[METADATA_HOST_SIZE];
        uint16_t port;
};

struct topic_config {
        struct replication_settings replication;
        bool is_used; /* only for replica_drop_unused_configs() */
        struct log_config log;
        const char *leader_throttled, *follower_throttled; /* in text; NULL: none */
        char text[];
};

struct replica_manager {
        struct replica_options options;
        struct replica_ops ops;
        struct log_manager *logs;
        struct metadata_cache *metadata;
        struct partition_env env;
        pthread_mutex_t links_lock; /* for link_on_fetch() */
        struct links links;

        struct loop *replication, *housekeeping, *cleaner, *flusher, *verification;
        struct verifier *verifier; /* on that loop, as is the next */
        struct repairer *repairer;
        struct replica_damage_options damage;
        _Atomic int32_t n_damaged;
        struct compaction_pace cleaner_pace; /* the cleaner thread's */
        bool threads_started, shut_down;     /* the owner's thread */
        struct loop_task offline_task;       /* [replication thread] */
        struct loop_task disks_task;         /* [housekeeping thread] */
        struct loop_task starts_task;        /* likewise */
        atomic_bool offline_posted, disks_posted, starts_posted, starts_failed;
        bool all_dirs_failed; /* likewise; told */
        struct loop_timer *isr_tick, *isr_retry, *hw_checkpoint, *retention, *recovery_points, *compaction,
                *flush_timer, *count, *producer_trim;
        struct purgatory *produce, *fetch, *deletions;
        struct purgatory_key
                connection_keys[128]; /* consumer fetches also wait under that of their connection */
        /* A follower's fetch also waits under this key, and ends when the count changes. */
        struct purgatory_key followers_key;
        _Atomic uint32_t follower_prompts;
        struct fetcher_threads *fetchers;
        struct fetch_sessions *sessions;
        struct slog_gate timeouts, appends_failed;
        struct throttle throttles[N_THROTTLE_SIDES];
        struct replica_metrics *metrics; /* the housekeeping thread's */
        uint64_t hws_written;            /* likewise: hash of the last checkpoint of high watermarks */

        _Atomic bool shutting_down; /* follow nobody */
        atomic_bool closed;         /* serve nobody */
        _Atomic int64_t broker_epoch;
        _Atomic int32_t n_loading;
        _Atomic int64_t transfer_ms, abandoned;
        _Atomic uint64_t backlog_position; /* backlog.c, as is the next */
        _Atomic int64_t backlog_moved_ms;
        atomic_bool controller_transfers; /* according to its latest LeaderAndIsr */
        int32_t controller_epoch;         /* control thread: the highest seen */
        uint64_t control_requests;        /* control thread: those that were not fenced */
        struct buf said; /* control thread: lines of the state-change log, not yet handed over */
        int64_t said_ms; /* when its first line came */

        pthread_rwlock_t map_lock;    /* the four maps */
        struct map *partitions;       /* topic name, 4 bytes of index -> struct partition (a reference) */
        struct partition_table by_id; /* the same partitions */
        struct map *endpoints; /* broker id -> struct replica_endpoint, from LeaderAndIsr's live leaders */
        struct map *topic_configs; /* name -> struct topic_config */

        pthread_mutex_t flush_lock; /* partitions (a reference each) whose logs are to be synced */
        struct list flush_ready;
        struct list flush_later; /* the same, but no write waits for these */
        bool flush_task_posted;
        struct loop_task flush_task;
        atomic_bool any_flushes; /* some topic asks for them */

        _Atomic uint32_t coordinator_changes; /* updates that have named a partition of __transaction_state */

        pthread_mutex_t isr_lock; /* the ISR queues: partitions (a reference each) with a proposal to send */
        struct list isr_ready, isr_delayed;
        bool isr_task_posted;
        struct loop_task isr_task;
};

/* --- replica_starts.c --- */
/* Has every log start offset that has moved stored soon. Any thread. */
void replica_starts_request(struct replica_manager *m);
void replica_starts_on_task(void *userdata);

/* --- replica_map.c --- */
struct replica_key { /* of a partition in a map: name or id of its topic, and its index */
        uint8_t bytes[TOPIC_NAME_SIZE + sizeof(struct uuid) + 4];
        size_t len;
};
struct replica_key replica_key(const void *prefix, size_t len, int32_t index);
struct partition *replica_find(struct replica_manager *m, struct wire_str topic, int32_t index);
/* The same under the map lock, which the caller holds for many look-ups. */
struct partition *replica_find_locked(struct replica_manager *m, const void *name, size_t len, int32_t index);
struct partition *replica_find_id_locked(struct replica_manager *m, const struct uuid *id, int32_t index);
/* The code for a partition that is not here: is it somewhere else? */
int16_t replica_missing_error(struct replica_manager *m, struct wire_str topic, int32_t index);
/* --- replica_manager.c --- */
/* Do what a change of @p asks for. No lock held. */
void replica_perform(struct replica_manager *m, struct partition *p, const struct partition_effects *e);
/* The same for one of a request's partitions. Fetch sessions respond only after purgatory_wake(@later). */
void replica_perform_later(struct replica_manager *m, struct partition *p, const struct partition_effects *e,
                           struct purgatory_wakeups *later);
/* Complete whatever waits for @p and can be decided now: after a change of role or epoch. */
void replica_check_waiting(struct partition *p);
/* --- replica_map.c, too ---
 * References to all partitions; release with replica_snapshot_free(). */
struct replica_snapshot {
        struct partition **items;
        size_t n;
};
int replica_snapshot(struct replica_manager *m, struct replica_snapshot *ret) must_check;
void replica_snapshot_free(struct replica_snapshot *s);
/* A partition of an open log, put into the map; a reference in *ret. */
int replica_add(struct replica_manager *m, const char *topic, int32_t index, struct partition_log *log,
                struct partition **ret) must_check;
/* Open the log of a partition new to this broker and put it into the map; a reference in *ret. Control
 * thread. */
int replica_create(struct replica_manager *m, const char *topic, int32_t index, struct partition **ret)
        must_check;
void replica_set_topic_id(struct replica_manager *m, struct partition *p, const struct uuid *id);
/* partition_set_aside_foreign(), and the old ID no longer finds the partition. Control thread. */
void replica_set_aside_foreign(struct replica_manager *m, struct partition *p,
                               const struct partition_assignment *a);
/* Out of the maps; the log is still there. Control thread. */
void replica_remove(struct replica_manager *m, struct partition *p);
/* Drops the configurations of topics without a replica here, and reports each to ops.topic_left. */
void replica_drop_unused_configs(struct replica_manager *m);
bool replica_has_unknown_settings(struct replica_manager *m); /* control thread */
void replica_set_endpoint(struct replica_manager *m, int32_t id, struct wire_str host, int32_t port);
bool replica_endpoint_of(struct replica_manager *m, int32_t id, struct replica_endpoint *ret);

/* --- replica_producers.c --- */
/* Evicts producers until their budget has room again. [housekeeping thread] */
int replica_producers_on_timer(struct loop *l, void *userdata);
void replica_producers_take_metrics(void);
void replica_producers_register_metrics(void);

/* --- replica_txn.c --- */
/* The longest time for which these calls have seen a led partition's last stable offset stay in one place
 * below its high watermark. [housekeeping thread] */
int64_t replica_stalled_ms(struct replica_manager *m, int64_t now_ms);

/* --- replica_cleaner.c --- */
int replica_on_cleaner(struct loop *l, void *userdata); /* [cleaner thread] */

/* --- replica_flush.c --- */
void replica_flush_queue(struct replica_manager *m, struct partition *p, bool is_awaited);
void replica_flush_expect(struct replica_manager *m); /* some topic asks for syncs by time */
void replica_flush_now(struct replica_manager *m, struct partition *p); /* long */
void replica_flush_on_task(void *userdata);                             /* [flusher thread] */
int replica_flush_on_timer(struct loop *l, void *userdata);

/* --- replica_isr.c --- */
void replica_isr_queue(struct replica_manager *m, struct partition *p, bool delayed);
void replica_isr_on_task(void *userdata); /* replication thread */
int replica_isr_on_retry(struct loop *l, void *userdata);
void replica_isr_drop(struct replica_manager *m); /* forget what is queued */
void replica_isr_register_metrics(void);

/* --- replica_metrics.c --- */
struct replica_metrics;
int replica_metrics_new(const struct log_manager *logs, struct replica_metrics **ret) must_check;
struct replica_metrics *replica_metrics_free(struct replica_metrics *x);
DEFINE_FREEP(struct replica_metrics, replica_metrics_free)
void replica_metrics_take(struct replica_manager *m);
int replica_metrics_on_timer(struct loop *l, void *userdata);

/* --- answers about leaders (KIP-951), replica_hints.c --- */
#define REPLICA_HINTS_MAX 16
struct node_endpoint;
struct replica_hints {           /* endpoints of the leaders that one response names */
        bool leaders, endpoints; /* what the response's version can carry; without it nothing is filled in */
        struct metadata_broker brokers[REPLICA_HINTS_MAX];
        int32_t n;
};
/* Who leads instead of us, by the newer of LeaderAndIsr and UpdateMetadata; -1, -1: nobody known. @p may be
 * NULL. */
void replica_hint(struct replica_manager *m, struct wire_str topic, int32_t index, struct partition *p,
                  int16_t error, struct replica_hints *hints, int32_t *ret_leader_id,
                  int32_t *ret_leader_epoch);
/* Copy the endpoints into an answer. -ENOMEM. */
int replica_hints_put(const struct replica_hints *h, struct arena *a, struct node_endpoint **ret_items,
                      int32_t *ret_n) must_check;
/* Is @error one that a client gets over by asking another leader? */
static inline bool replica_error_has_hint(int16_t error)
{
        return error == KAFKA_NOT_LEADER_OR_FOLLOWER || error == KAFKA_FENCED_LEADER_EPOCH;
}

/* What a client that speaks @version hears of @error: not all who speak a version before the flexible ones
 * know KAFKA_STORAGE_ERROR (kafka-python 2.0), or look for the next leader when they hear it (kafkajs), and
 * so stay at an offline replica for minutes. That it does not lead is as true. @p may be NULL. */
int16_t replica_client_error(struct partition *p, int16_t error, const struct wire_message *response,
                             int16_t version);

/* --- replica_produce.c --- */
struct replica_response *replica_response_new(size_t records_ceiling);
void replica_response_return_loans(struct replica_response *r);
int replica_copy_str(struct arena *a, struct wire_str s, struct wire_str *ret) must_check;
