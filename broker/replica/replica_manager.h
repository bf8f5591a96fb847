/* Every partition this broker hosts: leader and follower roles, produce, fetch, ISR, high watermarks,
 * purgatories and the fetchers that follow other brokers.
 *
 * Threads: replica_manager_leader_and_isr(), _stop_replica() and _update_metadata() on one control thread;
 * everything else is [any thread]. The manager runs three threads of its own: "replication" (fetchers,
 * purgatory expiry, ISR changes), "housekeeping" (checkpoints, retention) and "cleaner" (compaction). No lock
 * is held while a callback of the caller runs.
 *
 * Who leads is decided by LeaderAndIsr alone; each reply to a client is also bound by the lease (F2), or
 * without it by the confirmation of the ISR (leader_is_confirmed()). */
#pragma once

#include "base/arena.h"
#include "base/buf.h"
#include "base/replication_settings.h"
#include "log/log_manager.h"
#include "log/read_attempt.h"
#include "replica/marker_write.h"
#include "replica/metadata_cache.h"
#include "replica/txn_guard.h"
#include "replica/pressure_core.h"
#include "wire/internal_topics.h"

struct replica_manager;
struct isr_batch;
struct produce_request;
struct fetch_request;
struct delete_records_request;
struct leader_and_isr_request;
struct leader_and_isr_response;
struct stop_replica_request;
struct stop_replica_response;
struct update_metadata_response;
struct alter_partition_request;
struct alter_partition_response;
struct describe_log_dirs_request;
struct describe_log_dirs_response;
struct describe_producers_request;
struct describe_producers_response;
struct list_offsets_request;
struct list_offsets_response;
struct offset_for_leader_epoch_request;
struct offset_for_leader_epoch_response;

struct replica_options { /* names are Kafka's */
        int32_t broker_id;
        int32_t min_insync_replicas;
        bool unclean_leader_election; /* for topics without a configuration of their own */
        int64_t replica_lag_time_max_ms;
        int64_t confirmation_ms; /* see struct leader */
        bool selects_replicas;   /* replica.selector.class is the rack-aware selector */
        int32_t replica_fetch_wait_max_ms, replica_fetch_min_bytes;
        int32_t replica_fetch_max_bytes;          /* a partition */
        int32_t replica_fetch_response_max_bytes; /* a response */
        int32_t largest_batch_bytes; /* that a leader may have: it comes whole, whatever the two above say */
        int64_t replica_fetch_backoff_ms;
        int64_t replica_socket_timeout_ms;
        int32_t fetch_max_bytes; /* upper bound of any answer to a Fetch */
        int32_t num_replica_fetchers;
        int32_t fetch_session_slots; /* max.incremental.fetch.session.cache.slots */
        int64_t replica_high_watermark_checkpoint_interval_ms;
        int64_t log_retention_check_interval_ms;
        int64_t log_flush_offset_checkpoint_interval_ms;
        int64_t alter_partition_retry_ms;
        int64_t log_cleaner_backoff_ms, log_cleaner_dedupe_buffer_size,
                log_cleaner_io_max_bytes_per_s; /* INT64_MAX: no limit */
        struct log_config log_defaults;         /* for topics without a configuration of their own */
};
void replica_options_default(struct replica_options *ret);

/* Filled by the composition root. Called from the manager's threads and from network threads, with no lock
 * held. */
struct replica_ops {
        void *userdata;
        /* Send @req (of @version, valid during the call) to the controller and later, exactly once and on any
         * thread, call replica_manager_on_alter_partition() with @batch. A negative return: not sent, @batch
         * stays the manager's, which tries again after alter_partition_retry_ms. NULL: ISR changes are never
         * proposed. */
        int (*alter_partition)(void *userdata, int16_t version, const struct alter_partition_request *req,
                               struct isr_batch *batch);
        /* F2: may this broker still act as a leader? Cheap; asked at each append, HW advance and read. NULL:
         * always. */
        bool (*lease_valid)(void *userdata);
        bool (*zookeeper_responds)(void *userdata); /* as zk_is_responsive(); takes no lock. NULL: never */
        /* A replica here went offline after an I/O error, so the controller must be told (KIP-112). With a
         * partition's lock held: only to post. NULL allowed. */
        void (*replica_offline)(void *userdata);
        /* The last log directory has failed: no replica here can be served until the broker is started anew.
         * Once, on a thread of the manager: only to post. NULL allowed. */
        void (*all_dirs_failed)(void *userdata);
        /* This broker gained or lost the leadership of a partition of an internal topic, or its high
         * watermark moved. With the partition's lock held: only to post. NULL allowed. */
        void (*internal_changed)(void *userdata, enum internal_topic topic, int32_t partition);
        /* The metadata cache was updated. Control thread. NULL allowed. */
        void (*metadata_changed)(void *userdata);
        /* No replica of @topic is left here, and its configuration was dropped. Within a StopReplica
         * request, with the manager's lock held. NULL allowed. */
        void (*topic_left)(void *userdata, const char *topic);
        /* Where broker @id listens for other brokers, if LeaderAndIsr's live leaders didn't say. NULL
         * allowed. */
        bool (*broker_endpoint)(void *userdata, int32_t id, char host[METADATA_HOST_SIZE],
                                uint16_t *ret_port);
        /* Lines of the state-change log without their time stamps, separated by newlines; they name
         * partitions as [topic,partition] (R52). NULL allowed. */
        void (*state_change)(void *userdata, const char *lines);
};

/* @logs and @metadata are borrowed and must outlive the manager. Starts its threads. @ops is copied. */
int replica_manager_new(const struct replica_options *o, const struct replica_ops *ops,
                        struct log_manager *logs, struct metadata_cache *metadata,
                        struct replica_manager **ret) must_check;
/* Whether the controller waits for a successor to catch up before it moves a leader. [any thread] */
bool replica_manager_controller_transfers(struct replica_manager *m);
/* From here on becoming a follower starts no fetcher, so that a drained broker stays out of the ISR (R9).
 * [any thread] */
void replica_manager_begin_shutdown(struct replica_manager *m);
/* Stop fetchers, complete what waits in the purgatories, write the high watermark checkpoint, end the
 * threads. New produce and fetch calls are answered NOT_LEADER_OR_FOLLOWER. Idempotent; not from a thread of
 * the manager. */
void replica_manager_shutdown(struct replica_manager *m);
struct replica_manager *
replica_manager_free(struct replica_manager *m); /* shuts down when that wasn't done */
DEFINE_FREEP(struct replica_manager, replica_manager_free)

/* The epoch this broker is registered under (czxid); requests for an older one are STALE_BROKER_EPOCH. [any
 * thread] */
void replica_manager_set_broker_epoch(struct replica_manager *m, int64_t broker_epoch);
/* Stop leading everything until LeaderAndIsr says so again: after a lost session (zk-fencing §2.5 rule 4).
 * What waits is answered NOT_LEADER_OR_FOLLOWER. Returns the number of partitions given up. [any thread] */
int32_t replica_manager_step_down(struct replica_manager *m, const char *reason);
/* ZooKeeper names @leader in @leader_epoch, but no LeaderAndIsr can arrive. If that is another broker and a
 * later epoch, stop leading the partition and direct clients there. Control thread. */
void replica_manager_depose(struct replica_manager *m, const char *topic, int32_t partition, int32_t leader,
                            int32_t leader_epoch);
/* While @doubtful, other brokers may lead this broker's partitions although no LeaderAndIsr has said so. [any
 * thread] */
void replica_manager_doubt_leadership(struct replica_manager *m, bool doubtful);
/* While @is_out, other brokers may have taken over from this one, whose disk has hung. Its lease then does
 * not count, and its coordinators serve nothing, because their state may be outdated. [any thread] */
void replica_manager_set_out_of_service(struct replica_manager *m, bool is_out);
/* When this broker last took part in a planned transfer of its leadership (clock_mono_ms()); 0: never. [any
 * thread] */
int64_t replica_manager_transfer_ms(struct replica_manager *m);

/* See link_core.h. Neither takes a lock. */
void replica_manager_set_round_trip(struct replica_manager *m, int32_t broker_id, int64_t round_trip_us);
bool replica_manager_is_slow_follower(struct replica_manager *m, int32_t broker_id);
/* A log directory returned an I/O error: write the checkpoints soon, which takes a failed directory out of
 * service even if no client writes to it. [any thread] */
void replica_manager_check_dirs(struct replica_manager *m);
/* Configuration of one topic, known or not yet known; copied. */
struct replica_topic_config {
        struct replication_settings replication; /* a min_isr of 0 is the default */
        const struct log_config *log;            /* NULL: the defaults */
        /* KIP-73: lists as in base/throttled_list.h; NULL: none. */
        const char *leader_throttled, *follower_throttled;
};
int replica_manager_set_topic_config(struct replica_manager *m, const char *topic,
                                     const struct replica_topic_config *c) must_check;
/* Deletes the replicas of a deleted topic, but none of another ID. -EIO: some may remain. -ENOMEM. [control
 * thread] */
int replica_manager_delete_topic(struct replica_manager *m, const char *topic, const struct uuid *id)
        must_check;
/* Stops the replicas whose topic is no key of @topics, and keeps their logs. -ENOMEM. [control thread] */
int replica_manager_retain(struct replica_manager *m, const struct map *topics) must_check;
struct control_progress {
        int32_t controller_epoch; /* the highest seen, or -1 */
        uint64_t requests;        /* rises whenever a controller's request is applied */
};
struct control_progress replica_manager_control_progress(const struct replica_manager *m); /* likewise */
/* KIP-73: what may go to, and be fetched as, replicas that are not in sync of the partitions that their
 * topics' settings name, in bytes a second; INT64_MAX: any number. [any thread] */
void replica_manager_set_throttles(struct replica_manager *m, int64_t leader_rate, int64_t follower_rate);

/* --- control requests (control thread). Idempotent; errors are per partition inside @ret, whose memory is
 * @a. -ENOMEM: nothing useful in @ret, close the connection so that the controller sends it again. */
int replica_manager_leader_and_isr(struct replica_manager *m, const struct leader_and_isr_request *req,
                                   int16_t version, struct arena *a, struct leader_and_isr_response *ret)
        must_check;
int replica_manager_stop_replica(struct replica_manager *m, const struct stop_replica_request *req,
                                 int16_t version, struct arena *a, struct stop_replica_response *ret)
        must_check;
/* Epoch checks, then metadata_cache_apply(). */
int replica_manager_update_metadata(struct replica_manager *m, const struct update_metadata_request *req,
                                    int16_t version, struct update_metadata_response *ret) must_check;

/* --- data requests --- */

/* The answer to a Produce or Fetch; owned by whoever gets it. */
struct replica_response {
        /* Records without data are in files: as many as there are loans, in the order of the body. */
        const void *body; /* struct produce_response or struct fetch_response; points into this object */
        bool failed;      /* some partition has an error: with acks=0 the connection is to be closed (R46) */
        struct arena arena;
        struct buf records;
        struct segment_loan *loans;
        size_t n_loans;
};
struct replica_response *replica_response_free(struct replica_response *r);
DEFINE_FREEP(struct replica_response, replica_response_free)

/* @r NULL: out of memory, close the connection. Runs exactly once a call, on any thread, maybe before the
 * call returned; takes over @r. It must not block. */
typedef void (*replica_done_fn)(struct replica_response *r, void *userdata);

/* A partition that a consumer has tried to fetch here, and that another broker leads. */
struct moved_partition {
        struct wire_str topic;
        int32_t leader, leader_epoch;
        bool reads_from_followers; /* the consumer has a rack, and brokers select replicas */
        bool keeps_epoch;          /* it has sent a leader epoch, and leaders accept an old one from it */
};
struct fetch_response_partition;

struct replica_call {
        int16_t version;
        uint64_t trace_id; /* R72: appears in what is logged about this request */
        replica_done_fn on_done;
        /* Both until on_done, on any thread, short. Has who asked gone? Then nothing is read for it and what
         * waits is given up. NULL: never. */
        bool (*is_abandoned)(void *userdata);
        /* How large an answer there is memory for. NULL: any. */
        size_t (*response_room)(void *userdata);
        /* Should a waiting fetch return now? Asked after replica_manager_hurry(@connection). NULL: never. */
        bool (*is_hurried)(void *userdata);
        /* Produce, between two partitions. NULL: never. If so, pause() is called, and must have @resume(@op)
         * called once, on any thread. If the request is abandoned by then, the remaining partitions time out.
         */
        bool (*should_pause)(void *userdata);
        void (*pause)(void (*resume)(void *op), void *op, void *userdata);
        /* Produce with acks=all, before it waits for room in a partition (write_window.h): no later request
         * of its producer may be handled until pause() or on_done is called. false, or NULL: it cannot wait,
         * and is appended immediately. */
        bool (*suspend)(void *userdata);
        enum pressure pressure; /* Produce: as the caller sees it */
        /* Produce, before on_done: the request and its records are no longer needed. Not called if a
         * partition has another leader, to which the caller may forward it. May be NULL. */
        void (*on_appended)(void *userdata);
        /* Fetch, before on_done: may replace the error in @out. May be NULL. */
        void (*on_moved)(const struct moved_partition *p, struct fetch_response_partition *out,
                         void *userdata);
        bool keeps_epoch; /* Fetch: accept a consumer's old leader epoch where that is safe */
        uint64_t connection;
        bool may_lend; /* can it send records out of files? */
        const struct txn_guard
                *guards; /* Produce with a transactional ID: one for each partition, in order */
        void *userdata;
};

/* Unless it pauses, @req need not outlive the call. The record bytes it points to are modified (offsets are
 * assigned in place). */
void replica_manager_produce(struct replica_manager *m, const struct produce_request *req,
                             const struct replica_call *call);
/* Takes the guard for a transactional write of @b's producer; @b may lack data. true: the write needs the
 * coordinator's verdict in ret->error. */
bool replica_manager_guard_txn(struct replica_manager *m, struct wire_str topic, int32_t partition,
                               const struct record_batch *b, struct txn_guard *ret);
/* Not for internal topics. @w lives until its callback. */
void replica_manager_write_marker(struct replica_manager *m, struct marker_write *w);
/* Completes @w, an abort that a coordinator has appended to its internal log, when that log is on disk. */
void replica_manager_sync_marker(struct replica_manager *m, struct marker_write *w);
/* Passes @fn the marker that would abort each open transaction of the led partitions, under the partition's
 * lock. */
void replica_manager_each_open_txn(struct replica_manager *m,
                                   void (*fn)(const struct marker_write *abort_marker, void *userdata),
                                   void *userdata);
/* Consumers (replica id < 0) read up to the high watermark or the last stable offset, followers up to the log
 * end. With sessions (KIP-227), see fetch_session.h. */
void replica_manager_fetch(struct replica_manager *m, const struct fetch_request *req,
                           const struct replica_call *call);
void replica_manager_hurry(struct replica_manager *m, uint64_t connection);

/* Answered when the logs of all live replicas begin where they should, or the request's time is over. */
void replica_manager_delete_records(struct replica_manager *m, const struct delete_records_request *req,
                                    const struct replica_call *call);

/* ListOffsets, in steps, because a search by timestamp reads and decompresses a batch. */
struct offset_listing {
        const struct list_offsets_request *request;
        int16_t version;
        struct list_offsets_response *response;
        struct cache_miss miss;   /* of the last step; the caller has it loaded before the next */
        int32_t topic, partition; /* private: the next to look up */
        struct arena *arena;      /* private */
};
/* Lays out the response in @a. The caller has set the first three fields and zeroed the rest. -ENOMEM. */
int offset_listing_begin(struct offset_listing *l, struct arena *a) must_check;
/* Looks up one partition. false: the response is complete. */
bool replica_manager_list_next_offset(struct replica_manager *m, struct offset_listing *l);

/* Answers at once. -ENOMEM. */
int replica_manager_offset_for_leader_epoch(struct replica_manager *m,
                                            const struct offset_for_leader_epoch_request *req,
                                            int16_t version, struct arena *a,
                                            struct offset_for_leader_epoch_response *ret) must_check;

/* What lies in which log directory, and how large it is. -ENOMEM. [any thread] */
int replica_manager_describe_log_dirs(struct replica_manager *m, const struct describe_log_dirs_request *req,
                                      struct arena *a, struct describe_log_dirs_response *ret) must_check;
/* The error for a request to keep a replica in @dir. Replicas do not move: INVALID_REQUEST if it is
 * elsewhere. */
int16_t replica_manager_check_log_dir(struct replica_manager *m, struct wire_str topic, int32_t partition,
                                      struct wire_str dir);
/* @ret has the schema's defaults, and borrows from @req and @a afterwards. -ENOMEM. */
int replica_manager_describe_producers(struct replica_manager *m,
                                       const struct describe_producers_request *req, struct arena *a,
                                       struct describe_producers_response *ret) must_check;

/* Completion of ops.alter_partition: @r 0 and the decoded @resp, or -errno and NULL (tried again). [any
 * thread] */
void replica_manager_on_alter_partition(struct replica_manager *m, struct isr_batch *batch, int r,
                                        const struct alter_partition_response *resp);

/* --- what operators ask --- */
enum replica_role { REPLICA_NONE, REPLICA_LEADER, REPLICA_FOLLOWER, REPLICA_OFFLINE, N_REPLICA_ROLES };

struct replica_info { /* arrays and strings valid during the callback */
        const char *topic;
        struct uuid topic_id;
        int32_t partition;
        enum replica_role role;
        int32_t leader_id, leader_epoch, partition_epoch;
        int64_t start_offset, high_watermark, end_offset, size_bytes;
        const int32_t *replicas, *isr; /* the ISR is known to the leader only */
        int32_t n_replicas, n_isr;
        int32_t min_isr;
        bool isr_change_pending;
};
void replica_manager_each(struct replica_manager *m, void (*fn)(const struct replica_info *i, void *userdata),
                          void *userdata);

struct replica_counts {
        int32_t partitions, led, led_replicated /* RF > 1: what a drain has to move (R16) */, followed,
                offline;
        int32_t under_replicated, under_min_isr, at_min_isr; /* of those led */
        int32_t lagging; /* followed, not yet caught up with the leader since the last start of the fetcher */
        int32_t truncation_refused; /* followed, and holding committed records that the leader lacks */
        int32_t lagging_added;      /* of the lagging ones, those that a reassignment is adding */
        int32_t unconfirmed;        /* led, and not served without the lease */
        int32_t produce_waiting, fetch_waiting; /* in the purgatories (R75) */
};
void replica_manager_get_counts(struct replica_manager *m, struct replica_counts *ret);
/* Whether a reassignment is adding this replica to the broker. */
bool replica_manager_is_adding(struct replica_manager *m, const char *topic, int32_t partition);
