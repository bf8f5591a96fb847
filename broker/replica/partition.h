/* One partition on this broker: its log, its role, its high watermark, and who waits for it.
 *
 *             LeaderAndIsr                LeaderAndIsr
 *   NONE ------------------> LEADER <------------------> FOLLOWER <---- NONE
 *    ^                         |                            |
 *    '--- StopReplica, step down (epochs are kept) ---------'      any --- I/O error ---> OFFLINE
 *
 * [any thread] unless said otherwise. One lock each, held for memory work and an append to the page cache,
 * never while the purgatory, a callback or the network is called: what follows from a change comes back as
 * effects, which the replica manager performs (KAFKA-3994, 13254). Order of locks: lock, then reading. */
#pragma once

#include <pthread.h>
#include <stdatomic.h>

#include "log/partition_log.h"
#include "replica/fate_core.h"
#include "replica/follower_core.h"
#include "replica/leader_core.h"
#include "replica/purgatory.h"
#include "replica/read_replica_core.h"
#include "replica/replica_manager.h"
#include "replica/transfer_core.h"
#include "replica/write_window_core.h"
#include "wire/source_report.h"

struct fetch_entry;

struct partition_env { /* the same for all partitions of a broker; outlives them */
        int32_t broker_id;
        int64_t lag_max_ms, confirmation_ms;
        int64_t window_bytes;                /* see write_window_core.h; 0: writes never wait for room */
        bool selects_replicas;               /* leaders send consumers to a follower in their rack */
        bool (*lease_valid)(void *userdata); /* NULL: always (F2) */
        bool (*zookeeper_responds)(void *userdata); /* NULL: never; called under the lock */
        /* A replica has gone offline. Called under its lock: only to post. NULL allowed. */
        void (*went_offline)(void *userdata);
        /* See replica_ops. Under the partition's lock. NULL allowed. */
        void (*internal_changed)(void *userdata, enum internal_topic topic, int32_t partition);
        /* A replica has become damaged, or sound. Under its lock: only to post. NULL allowed. */
        void (*damage_changed)(void *userdata, bool damaged);
        atomic_bool out_of_service;      /* see replica_manager_set_out_of_service() */
        atomic_bool leadership_doubtful; /* see replica_manager_doubt_leadership() */
        atomic_bool cluster_stops;       /* see replica/last_records.h */
        _Atomic int32_t *n_loading;      /* partitions with `loading` set */
        _Atomic int64_t *abandoned;      /* see last_records_abandoned(). NULL allowed */
        _Atomic int64_t *transfer_ms;    /* see replica_manager_transfer_ms() */
        struct links *links;             /* NULL allowed */
        void *userdata;
};

#define DEBUGGING_CONSUMER_ID (-2) /* a replica ID with which followers can be read, too */

struct partition_repair {    /* see repairer.c */
        int64_t from_offset; /* earlier segments have had their attempt in this round */
        int64_t due_ms, pause_ms, work_ms;
        int64_t waiting_since_ms; /* for a fresh copy; 0: it is not */
        bool no_copy;             /* no replica has what is missing */
};

struct partition {
        char topic[TOPIC_NAME_SIZE];
        int32_t index;
        const struct partition_env *env;
        enum internal_topic internal; /* N_INTERNAL_TOPICS: no coordinator reads it */
        _Atomic int refs;
        bool is_reported_stray; /* control thread */
        struct purgatory_key produce_key, fetch_key;
        pthread_rwlock_t
                reading; /* shared: reads of the log outside `lock`; exclusive: truncation and deletion */

        /* Counts, under the lock, what a reader could notice: appends, moves of the HW or the log's ends,
         * role and epoch. Who finds the number it has seen before need not look again. */
        _Atomic uint32_t changes;
        /* KIP-73, by the topic's settings: while we lead it, what goes to new replicas counts, and while we
         * are such a replica what we fetch. */
        _Atomic bool leader_throttled, follower_throttled;

        pthread_mutex_t lock; /* all up to the next comment */
        struct uuid topic_id;
        struct partition_log *log; /* the log manager's; NULL once deleted */
        enum replica_role role;
        int32_t leader_id, leader_epoch, partition_epoch;
        /* Counts how often we became leader. Within one term the log is never truncated, also when the epoch
         * moves on; what was appended in another term may be gone (R73). */
        uint32_t term;
        int64_t hw;
        int64_t leader_hw;              /* follower: in the last response of this leader; -1: none yet */
        int64_t copied_unprotected_end; /* follower: where its log ended when the leader last had unprotected
                                           records */
        int64_t leader_shared_offset;   /* of the same response */
        /* Why and when Produce was refused last, or leadership began; when a gap was first found: see
         * partition.c, GAP_GRACE_MS. */
        int16_t refusal;
        int64_t refusal_ms, gap_ms;
        int64_t rejected_producer_id, rejected_ms; /* of the latest invalid batch; 0 ms: none lately */
        struct leader leader;                      /* valid while role is LEADER */
        struct transfer transfer;                  /* likewise; inactive otherwise */
        struct write_window window;                /* likewise, except for its reservations */
        int32_t *replicas, n_replicas;
        struct list loads;     /* see partition_load.c */
        int64_t cold_end;      /* a fetch has found the offset before this one missing from the page cache */
        int64_t cold_until_ms; /* after that, the kernel is asked again */
        int32_t min_isr;       /* as configured; see replication_min_isr() */
        int32_t factor;        /* the replicas without those that a reassignment is adding */
        bool syncs;            /* the topic wants every record synced before it is acknowledged */
        bool caught_up;        /* follower: reached the leader's HW since it follows */
        bool in_isr;           /* follower: as the controller last said */
        _Atomic bool adding;   /* a reassignment is adding this replica */
        bool loading;          /* leader: its coordinator is not serving yet */
        /* Follower: its damaged log was set aside, and it counts as damaged until it has caught up. */
        bool replaces_damage;
        /* Truncation below the high watermark: follower_may_truncate(). */
        bool unclean_enabled, truncation_refused;
        int32_t unclean_epoch;

        int64_t suspect_end_offset;   /* transactions that began before it are suspect (txn_guard.h) */
        uint32_t coordinator_changes; /* the manager's count when that was last set for a change */

        bool flush_is_awaited;  /* which queue has flush_node; under the same lock */
        _Atomic bool flushes;   /* the topic asks for syncs */
        struct list flush_node; /* replica manager's flush_lock */
        struct list isr_node;   /* replica manager's isr_lock */
        struct list want_node;  /* the fetchers' lock, with the next two: from whom it should fetch */
        int32_t want_leader, want_epoch;
        struct fetch_entry *fetch;                /* its fetcher thread */
        _Atomic int64_t replicates_until_ms;      /* written there; see partition_is_replicating() */
        int64_t stalled_offset, stalled_since_ms; /* housekeeping thread: see replica_stalled_ms() */
        atomic_bool damaged;                      /* its log, as last noticed; written under the lock */
        atomic_bool repaired;                     /* since the cleaner last began with it */
        atomic_bool unverified;                   /* since a crash; written by the verifier thread */
        struct partition_repair repair;           /* verifier thread */
        int64_t compact_at_ms;                    /* cleaner thread: not before */
};

/* What the caller has to do after the lock is released. */
struct partition_effects {
        bool hw_moved; /* check both purgatory keys */
        bool appended; /* check the fetch key */
        bool settled;  /* a follower's log begins later, ours is synced, or a successor has fetched: check the
                          produce key */
        bool flush_later; /* as the next, but no write waits for it */
        bool flush;       /* sync the log soon */
        bool propose;     /* send the ISR proposal */
        bool retry_isr;   /* send it again after a pause */
};

/* @hw: from the checkpoint, bounded by the log (KAFKA-539). One reference for the caller. */
int partition_new(const struct partition_env *env, const char *topic, int32_t index,
                  struct partition_log *log, int64_t hw, struct partition **ret) must_check;
struct partition *partition_ref(struct partition *p);
struct partition *partition_unref(struct partition *p); /* accepts NULL, returns NULL */
DEFINE_FREEP(struct partition, partition_unref)
/* The log is about to be closed or deleted: waits for readers; the role becomes NONE. */
void partition_detach_log(struct partition *p);
void partition_set_min_isr(struct partition *p, int32_t min_isr, int64_t now_ms,
                           struct partition_effects *ret);
void partition_set_log_config(struct partition *p, const struct log_config *c);
void partition_set_unclean_enabled(struct partition *p, bool enabled);

/* --- control --- */
struct partition_assignment {
        struct uuid topic_id;
        int32_t leader, leader_epoch, partition_epoch, controller_epoch;
        const int32_t *replicas, *isr, *adding_ids;
        int32_t n_replicas, n_isr, n_adding;
        int32_t unclean_epoch; /* of the latest unclean election; 0: none known */
        bool adding;
};
enum partition_outcome {
        PARTITION_REFUSED,   /* see the error */
        PARTITION_UNCHANGED, /* an exact repetition: fine, nothing to do */
        PARTITION_LEADS,
        PARTITION_FOLLOWS, /* (re)start fetching from the leader, if there is one */
        PARTITION_UPDATED, /* same epoch, newer ISR */
};
/* One partition of LeaderAndIsr (§4.2 items 2, 4, 5). What can fail is done before anything changes
 * (KAFKA-9769). Returns a Kafka error. *ret_old: the role before. */
int16_t partition_apply(struct partition *p, const struct partition_assignment *a, int64_t now_ms,
                        enum partition_outcome *ret, enum replica_role *ret_old,
                        struct partition_effects *ret_effects);
/* Call before partition_apply(). Sets the log aside if it was loaded with another topic ID than that of @a,
 * and other replicas serve the partition. Returns whether it did. */
bool partition_set_aside_foreign(struct partition *p, const struct partition_assignment *a,
                                 struct uuid *ret_old_id);
/* Deletes the log that a fresh copy has replaced, if it is time. Long. */
void partition_drop_set_aside(struct partition *p);
/* What fate_core.h makes of @e. The second is for a caller that holds the lock. */
enum fate partition_fate(struct partition *p, const struct fate_evidence *e);
enum fate partition_fate_locked(const struct partition *p, const struct fate_evidence *e);
/* StopReplica: lead and follow nothing; the HW stays known (KAFKA-858). @leader_epoch -1, -2: always; else
 * FENCED_LEADER_EPOCH when ours is newer; equal is accepted (KAFKA-13972). */
int16_t partition_stop(struct partition *p, int32_t leader_epoch);
bool partition_step_down(struct partition *p, int32_t successor); /* was it a leader? */

/* --- leader: produce --- */
struct partition_append {
        int16_t error;
        uint32_t term;
        int64_t base_offset, required_offset /* the HW to wait for */, log_start_offset;
        int64_t append_time_ms; /* of every record, where the topic says so; else -1 */
        bool is_unprotected;    /* written with acks=0 or acks=1; partition_append_locked() reads it */
        bool syncs;             /* with acks=1: partition_leader_ack_state() is to be waited for */
        bool awaits_controller; /* likewise: see leader_owes_uncopied() */
        bool transfers;  /* with acks=0 and acks=1: the same, because leadership is being transferred */
        bool sealed;     /* rejected for that reason: see partition_sealed_until_ms() */
        bool replicates; /* with acks=1: partition_ack_state() instead, because there is no lease */
};
/* @guard NULL: the request has no transactional ID. */
void partition_produce(struct partition *p, uint8_t *data, size_t len, int16_t acks,
                       const struct txn_guard *guard, struct partition_append *ret,
                       struct partition_effects *ret_effects);
/* Is an append of @term up to @required_offset decided? Then *ret_error is its outcome. */
bool partition_ack_state(struct partition *p, uint32_t term, int64_t required_offset, int16_t *ret_error);

/* Why it is not: whom we wait for, as "3, 4", and how many are in sync. */
struct partition_ack_wait {
        char behind[64];
        int32_t n_isr, min_isr;
        int64_t hw;
};
void partition_ack_wait(struct partition *p, int64_t required_offset, struct partition_ack_wait *ret);

/* The same for acks=0 and acks=1: has the leader synced it, and does an announced successor have it? */
bool partition_leader_ack_state(struct partition *p, uint32_t term, int64_t required_offset,
                                int16_t *ret_error);

/* --- leader: transfer (transfer_core.h) --- */
/* false: this replica does not lead in @leader_epoch. */
bool partition_poll_transfer(struct partition *p, int32_t leader_epoch, int32_t successor, int64_t now_ms,
                             struct transfer_progress *ret);
bool partition_cancel_transfer(struct partition *p, int32_t leader_epoch); /* was there one? */
/* When the seal expires (clock_mono_ms()); 0: there is none, so the next leader is known. */
int64_t partition_sealed_until_ms(struct partition *p);

/* Sync the log. Long; no lock held. -errno: after -EIO the replica is offline. */
int partition_flush(struct partition *p, struct partition_effects *ret) must_check;
bool partition_flush_due(struct partition *p, int64_t now_real_ms);

/* Is the replica offline? It goes offline now if its log has failed while nobody used it. True: who waits is
 * to be answered. Also notices damage that a read without this partition's lock has recorded. */
bool partition_check_log(struct partition *p);
/* A reference to its log, for work without the lock. NULL: it has none, or is offline. */
struct partition_log *partition_ref_log(struct partition *p);

/* --- leader: DeleteRecords --- */
/* Everything before @offset (-1: the high watermark) goes. Returns a Kafka error. *ret_offset: what all
 * replicas have to reach, as partition_deleted_state() tells. */
int16_t partition_delete_records(struct partition *p, int64_t offset, uint32_t *ret_term,
                                 int64_t *ret_offset);
/* Do the logs of all live replicas begin at @offset or later? Or is there an error? */
bool partition_deleted_state(struct partition *p, uint32_t term, int64_t offset, int16_t *ret_error,
                             int64_t *ret_low_watermark);

/* --- leader: fetch --- */
enum load_state { LOAD_NONE, LOAD_UNDER_WAY, LOAD_DONE /* and not read yet */ };
/* What a read may load from the disk. Zeroed: nothing, and it does not try an offset that is cold. */
struct load_grant {
        struct dir_readers *readers;
        int64_t bytes;
        bool reads_ahead;
        bool may_exceed; /* for a first batch that is larger than @bytes */
};
struct partition_fetch {
        int32_t replica_id; /* < 0: a consumer */
        int64_t replica_epoch;
        int32_t current_leader_epoch, last_fetched_epoch;
        int64_t offset, log_start_offset; /* where a follower's own log begins; -1: not told */
        bool repeated;                    /* known from an earlier request of the session */
        bool draining;                    /* the follower's broker, at the time of this request */
        bool read_committed;
        bool keeps_epoch; /* a consumer that may follow redirections without learning the new leader epoch */
        struct near_brokers near; /* of the request that is being served */
        bool repairs;             /* the replica on @repairing_broker reads for its repair */
        int32_t repairing_broker;
        struct load_grant grant; /* for the next partition_fetch_read() */
};
struct partition_fetch_state {
        int16_t error;
        int64_t hw, log_start_offset; /* one snapshot (KAFKA-7104, 9807) */
        int64_t stable_offset;
        int64_t bytes;               /* that a read would find */
        bool sealed;                 /* they begin in a segment that no longer grows */
        bool cold;                   /* they are probably not cached, and @bytes is only a lower bound */
        bool is_new_replica;         /* a reassignment is adding the follower, and it is not in the ISR yet */
        bool unbounded;              /* uncommitted_is_unbounded(), for a follower at the high watermark */
        enum load_state load;        /* of their first ones */
        struct dir_readers *readers; /* that would load them; NULL without any */
        int64_t load_bytes;          /* of records in that load */
        int64_t most_bytes;          /* that their segment can have */
        bool reloads;                /* the read has missed what an earlier load had brought in */
        int32_t diverging_epoch;     /* -1: none */
        int64_t diverging_end_offset;
        bool redirects; /* the consumer is to read from `read_replica` instead */
        int32_t read_replica;
        struct source_report source;
        bool has_unprotected; /* for a follower: leader_has_unprotected() */
        uint32_t changes;     /* the partition's count that this is the state of */
        bool throttled; /* for a follower that is not in sync, of a partition whose throttle counts here */
        bool at_rest;   /* nothing to read, nothing to commit, nobody to take into the ISR: until the next
                           change     a fetch would find and do nothing */
};
/* May it be served, and with how much? @lease: asked by the caller, once for all partitions of a request
 * (F2). Progress of a follower is recorded only by partition_fetch_begin(), once a request. */
void partition_fetch_begin(struct partition *p, const struct partition_fetch *f, bool lease, int64_t now_ms,
                           struct partition_fetch_state *ret, struct partition_effects *ret_effects);
void partition_fetch_check(struct partition *p, const struct partition_fetch *f, bool lease,
                           struct partition_fetch_state *ret);
/* The fetch session of a follower still includes @f, although its requests do not name it. */
void partition_fetch_confirm(struct partition *p, const struct partition_fetch *f, int64_t now_ms);
/* Whether this replica leads and may serve clients without the lease. */
bool partition_is_confirmed(struct partition *p);
/* Whether its leader has recently accepted its fetch. Maintained only where consumers read from followers. */
bool partition_is_replicating(struct partition *p);
/* Check again and append the batches to @out; *ret_n bytes. With @ret_loan consumers may get them there; what
 * followers read can still be truncated. For read_committed, @aborted receives the struct aborted_txn. */
void partition_fetch_read(struct partition *p, const struct partition_fetch *f, bool lease, size_t max_bytes,
                          bool min_one, struct buf *out, size_t *ret_n, struct segment_loan *ret_loan,
                          struct buf *aborted, struct partition_fetch_state *ret);

/* --- follower (replication thread) --- */
struct partition_position {
        int64_t offset, log_start_offset;
        int64_t stored_start_offset; /* see log/log_start.h; the leader is told this one */
        int32_t last_epoch;
        struct uuid topic_id;
};
/* Where to fetch from as a follower in @leader_epoch; false when it isn't that any more. */
bool partition_follow_position(struct partition *p, int32_t leader_epoch, struct partition_position *ret);
/* UpdateMetadata of @leader_epoch. true: that has changed whether this follower serves consumers. */
bool partition_note_isr(struct partition *p, int32_t leader_epoch, bool in_isr);
/* Fill in the offsets and the epoch of @ret. The partition has a log and no leader. */
void partition_report_log(struct partition *p, struct log_report *ret);
struct partition_answer {
        struct follower_answer answer;
        struct wire_bytes records;
        int64_t leader_hw, leader_log_start;
        struct source_report source;
        bool has_unprotected;
};
/* Handle what the leader answered to a fetch made in @leader_epoch. *ret_action says what was found; append
 * and truncation have been done. -ESTALE: role or epoch changed meanwhile, ignore; -EBADMSG: bad records, ask
 * again later; -ECANCELED: committed records were kept, ask again later; -EIO …: the partition went offline.
 */
int partition_follow_answer(struct partition *p, int32_t leader_epoch, const struct partition_answer *a,
                            enum follower_action *ret_action) must_check;
/* Out of range: the leader's log is [@leader_start, @leader_end). */
int partition_follow_range(struct partition *p, int32_t leader_epoch, int64_t leader_start,
                           int64_t leader_end) must_check;

/* --- ISR --- */
struct partition_proposal {
        struct uuid topic_id;
        uint32_t number;
        int32_t leader_epoch, partition_epoch;
        struct {
                int32_t id;
                int64_t broker_epoch;
        } * isr; /* in the arena */
        int32_t n_isr;
        bool has_uncopied;
};
/* 1: there is one to send; 0: not (any more); -ENOMEM. */
int partition_isr_proposal(struct partition *p, int64_t own_broker_epoch, struct arena *a,
                           struct partition_proposal *ret) must_check;
void partition_isr_result(struct partition *p, const struct leader_isr_result *a,
                          struct partition_effects *ret);
void partition_tick(struct partition *p, int64_t now_ms, struct partition_effects *ret);

/* --- the rest --- */
/* The offset for @timestamp (-1 latest, -2 earliest, -3 of the largest timestamp, else the first at or after
 * it), as ListOffsets answers it. Returns a Kafka error. */
enum offset_bound { BOUND_HIGH_WATERMARK, BOUND_STABLE_OFFSET, BOUND_LOG_END };
struct partition_offset {
        int64_t offset, timestamp;
        int32_t leader_epoch;
};
int16_t partition_list_offset(struct partition *p, int64_t timestamp, int32_t current_leader_epoch,
                              enum offset_bound limit, struct partition_offset *ret);
/* ListOffsets version 0: appends up to @max offsets (int64_t) that precede @timestamp to @out, the newest
 * first. */
int16_t partition_list_old_offsets(struct partition *p, int64_t timestamp, int32_t max,
                                   enum offset_bound limit, struct buf *out);
int16_t partition_end_offset_for_epoch(struct partition *p, int32_t current_leader_epoch, int32_t epoch,
                                       int32_t *ret_epoch, int64_t *ret_end_offset);
int64_t partition_high_watermark(struct partition *p);
/* Returns the number of segments deleted. *ret_blocked: a timestamp in the future keeps the next one. */
int partition_retain(struct partition *p, int64_t now_real_ms, bool *ret_blocked) must_check;
/* Reads batches at *offset into @out with every check, and moves *offset behind them. 1, 0 at the log's end,
 * or -errno; after -EBADMSG and -EIO the replica is damaged. */
int partition_read_verified(struct partition *p, int64_t *offset, size_t max_bytes, struct buf *out)
        must_check;
/* Who leads as far as LeaderAndIsr said, maybe ourselves, -1 unknown. */
void partition_leader_hint(struct partition *p, int32_t *ret_leader_id, int32_t *ret_leader_epoch);
/* Fills @ret; its arrays are in @a. -ENOMEM. */
int partition_info(struct partition *p, struct arena *a, struct replica_info *ret) must_check;
