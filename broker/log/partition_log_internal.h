/* What the files of the partition log share; nobody else includes it.
 *
 * Locks, in the order they are taken:
 *   the partition's lock (the caller's)  appends, epochs, producers, truncation, retention
 *   content   rwlock; readers hold it shared while they look at bytes, truncation exclusively while it takes
 *             bytes away that a bound read a moment ago still covers
 *   naming    held while names and epochs are synced: who finds nothing to sync has waited for who does
 *   lock      the list of segments, the recovery point and the generation; held for memory work only
 *   a segment's lock */
#pragma once

#include <pthread.h>
#include <stdatomic.h>

#include "log/epoch_cache_core.h"
#include "log/log_dir.h"
#include "log/log_purge.h"
#include "log/log_space.h"
#include "log/partition_log.h"
#include "log/producer_state_core.h"
#include "log/txn_index.h"

#define PARTITION_METADATA "partition.metadata"
#define EPOCH_CHECKPOINT   "leader-epoch-checkpoint"

struct segment_list {
        struct segment **items; /* each holds a reference */
        size_t n, cap;
};

struct partition_log {
        atomic_int refs;
        char *dir;
        struct log_space *space;     /* the log manager's; NULL without one */
        struct dir_readers *readers; /* likewise */
        struct disk_queue *writer;   /* likewise */
        struct log_config config;
        pthread_rwlock_t content;
        pthread_mutex_t naming, lock;
        struct segment_list segments; /* ascending, never empty; the last one is active. Guarded by @lock */
        struct segment_list retired;  /* renamed *.deleted, not yet unlinked. Guarded by @lock */
        uint64_t generation;          /* changes with every truncation. Guarded by @lock */
        _Atomic int64_t start_offset, end_offset, recovery_point, clean_offset;
        atomic_bool has_gaps;         /* log_mark_gaps() was called, by this process or an earlier one */
        _Atomic int64_t stored_start; /* see log/log_start.h; changed under @lock */
        int64_t prepared_start;       /* likewise. Guarded by @lock */
        /* A recovery point up to this may stand in the manager's checkpoint although ours is smaller since a
         * truncation; -1: none. */
        _Atomic int64_t checkpointed_bound;
        _Atomic int64_t unsynced_since_ms; /* when the first record behind the recovery point came */
        _Atomic int64_t tombstones_ms;     /* when the first of those that a compaction left may go */
        atomic_bool gone;                  /* deleted: another log may have its name */
        atomic_bool failed;           /* a write or sync failed: no appends until reopened (KAFKA-10778) */
        atomic_bool dir_dirty;        /* files came or went since the last fsync of the directory */
        atomic_bool epochs_dirty;     /* the epoch checkpoint was replaced since it was synced */
        atomic_bool cut;              /* it was, and the manager's checkpoints may still say more */
        atomic_bool epochs_unwritten; /* the epoch checkpoint is missing, or behind the cache */
        bool epoch_unwritten;         /* it lacks the last entry, of which there is no data yet */
        atomic_bool rolled;           /* a segment was sealed since the last flush */
        struct epoch_cache epochs;
        int64_t stored_epochs_start; /* where the epoch checkpoint began at the load; INT64_MAX: unknown */
        struct producer_state *producers; /* NULL: never saw an idempotent producer */
        int64_t snapshot_offset;          /* of the newest producer snapshot on disk; -1: none */
        bool snapshot_unsynced;
        uint64_t newest_serial; /* see log/newest_batch.h; 0: no thread has a copy */
        struct buf ending;      /* struct aborted_txn, also for commits: markers above the high watermark */
        _Atomic int64_t aborted_end; /* no abort marker lies at or above it */
        struct uuid topic_id;        /* zero: not known. Set once */
        bool topic_id_unwritten;     /* partition.metadata comes with the first data */

        struct log_purge purge;
        int64_t shared_offset;
        _Atomic int64_t held_offset; /* the shared offset that expired tombstones wait for; INT64_MAX: none */
        _Atomic int64_t recompact_offset; /* the cleaner checkpoint does not hold above it */
        pthread_mutex_t purge_lock;       /* guards the next and its file; taken before @lock */
        struct log_purge stored_purge;    /* ahead of @purge while a compaction prepares its swap */
        atomic_bool has_purge_file;

        /* The checkpointed recovery point and high watermark at the load. */
        int64_t synced_end;
        _Atomic int64_t committed_end; /* 0 once the partition has had a leader */
        int64_t loaded_end;            /* the end offset after the load */
        /* The base offset of the batch that the load cut because it overlapped the previous one, or 0. */
        int64_t overlap_offset;
        int64_t suspect_offset; /* the end offset without the suspect batch (log_cut.h); INT64_MAX: none */

        atomic_bool has_set_aside;
        /* It was set aside in this broker epoch, and is whole again at this end offset; -1: it was not. */
        _Atomic int64_t refilled_offset;
};

/* --- segment lists --- */
void segment_list_done(struct segment_list *l);
int segment_list_push(struct segment_list *l, struct segment *s) must_check; /* takes the reference over */
int segment_list_reserve(struct segment_list *l, size_t n) must_check;       /* room for @n more */
/* Index of the last segment whose base offset is <= @offset; 0 when all are larger. */
size_t segment_list_floor(const struct segment_list *l, int64_t offset);

static inline struct segment *log_active(const struct partition_log *l)
{
        return l->segments.items[l->segments.n - 1];
}

/* Every segment points to its log's flag. */
static inline struct partition_log *log_of_segment(const struct segment *s)
{
        return container_of(s->file.gone, struct partition_log, gone);
}

/* The segment that holds @offset (or the one before the gap it is in), with a reference; *ret_next: base
 * offset of the one behind it, INT64_MAX when it is the last. */
struct segment *log_segment_for(struct partition_log *l, int64_t offset, int64_t *ret_next);

int log_path(const struct partition_log *l, const char *name, char out[4096]) must_check;
/* What a failed write means for the log. No space (a quota, a file size limit), no memory and no descriptors
 * pass: -ENOSPC, -ENOMEM, -EMFILE. After anything else we do not know what is on the disk: -EIO from now on.
 */
int log_storage_error(struct partition_log *l, int error);
/* After @error, whatever it is, the log is to be opened again: -EIO, now and from now on. */
int log_fail(struct partition_log *l, int error);

/* partition_log.c: write the epoch cache to its file (no sync), and note that it waits for one. */
int log_write_epochs(struct partition_log *l) must_check;
/* The same after some have been forgotten. 0 also when there is no room for it now: the next append does it.
 */
int log_write_fewer_epochs(struct partition_log *l) must_check;
/* Enter @epoch at @start_offset in cache and file, for data that is about to come; on an error neither has
 * changed. */
int log_enter_epoch(struct partition_log *l, int32_t epoch, int64_t start_offset) must_check;

/* The first half of log_manager_delete(): the directory has its new name, @out, and nothing can be
 * appended. */
int log_rename_deleted(struct partition_log *l, char out[4096]) must_check;
/* Has retention left files to be unlinked? Any thread. */
bool log_has_retired(struct partition_log *l);
/* Will a close leave something that is to be synced? */
bool log_close_writes(const struct partition_log *l);
/* The manager's checkpoint was written after all cuts that it had heard of by l->cut. */
void log_note_checkpoint(struct partition_log *l);
/* Sync what partition_log_close() wrote, and the log: a clean start believes both. */
int log_sync_closed(struct partition_log *l) must_check;
/* The file system was synced after the log was closed: all of it is on disk. */
void log_mark_synced(struct partition_log *l);
/* fsync the epoch checkpoint if it was replaced, and the directory if files came or went. */
int log_sync_names(struct partition_log *l) must_check;

/* log_append.c: seal the active segment and begin the next one at the end offset. */
int log_roll(struct partition_log *l) must_check;
/* Without sealing, which takes room on the disk: the one before is to go. */
int log_begin_segment(struct partition_log *l) must_check;

/* log_retention.c: all that is in the log was deleted, but is still in its file. Go on in another one. */
int log_leave_deleted(struct partition_log *l) must_check;

/* log_start.c: a truncation has moved the start offset to @offset. */
void log_lower_stored_start(struct partition_log *l, int64_t offset);

/* log_producers.c */
/* After this the next note of @b cannot fail. */
int log_producers_reserve(struct partition_log *l, const struct batch_meta *b) must_check;
int log_producers_note(struct partition_log *l, const struct batch_meta *b, int64_t now_ms) must_check;
/* Write the snapshot of the state at @offset. */
int log_producers_snapshot(struct partition_log *l, int64_t offset) must_check;
void log_producers_try_snapshot(struct partition_log *l, int64_t offset);  /* if there is room for it */
void log_producers_drop_snapshot(struct partition_log *l, int64_t offset); /* if there is one */
/* Load the newest good snapshot at or below @offset; *ret_offset: where replaying has to begin (the log's
 * start when there is none). Snapshots above @offset are removed. */
int log_producers_load(struct partition_log *l, int64_t offset, int64_t *ret_offset) must_check;
/* The same for recovery, which renews or drops the snapshots at the base offsets of later segments itself. */
int log_producers_load_for_scan(struct partition_log *l, int64_t offset, int64_t *ret_offset) must_check;
void log_producers_renew_snapshot(struct partition_log *l, int64_t offset); /* or drops it */
/* Note all batches of [@from, @to). */
int log_producers_replay(struct partition_log *l, int64_t from, int64_t to) must_check;
/* Forget all, in memory and on disk. */
void log_producers_reset(struct partition_log *l);
/* Remove the snapshots that belong to no segment's base offset, but the newest. */
void log_producers_sweep(struct partition_log *l);

/* log_transactions.c */
/* The transaction that @b ends, before @b is noted. false: none. */
bool log_txn_ended_by(const struct partition_log *l, const struct batch_meta *b, struct aborted_txn *ret);
/* Appends the marker @b, at @data, to the active segment, with its index entry. */
int log_append_marker(struct partition_log *l, const uint8_t *data, struct batch_meta *b) must_check;
/* Recovery: enters @b in the index of @s if it aborts a transaction, before @b is noted. */
int log_index_marker(struct partition_log *l, struct segment *s, const struct batch_meta *b) must_check;
/* The log was truncated to @end_offset. */
void log_forget_markers(struct partition_log *l, int64_t end_offset);
/* Appends the struct aborted_txn that overlap [@from, @to) to @out. The caller holds the content lock. */
int log_collect_aborted(struct partition_log *l, int64_t from, int64_t to, struct buf *out) must_check;
/* log_txn_rebuild.c: loads the transaction indexes of the segments that begin below @recovery_point
 * (INT64_MAX after a clean shutdown), and rebuilds them and the producer snapshots if they may be incomplete.
 */
int log_load_txn_indexes(struct partition_log *l, int64_t recovery_point) must_check;

/* log_purge.c */
/* After the log is opened. @hw: its checkpointed high watermark. */
int log_load_purge(struct partition_log *l, int64_t hw) must_check;
/* Stores and syncs that the log is about to be purged below @offset. The swap must then make *ret the log's
 * state. -ESTALE: the log is no longer of @generation. Long. Any thread. */
int log_prepare_purge(struct partition_log *l, uint64_t generation, int64_t offset, struct log_purge *ret)
        must_check;
/* Where the next compaction must begin to note keys. Any thread. */
int64_t log_dirty_offset(const struct partition_log *l);
/* Stores that offset, without a sync. Any thread. */
void log_refresh_purge(struct partition_log *l);

/* log_set_aside.c: after the log is opened. */
void log_find_set_aside(struct partition_log *l);
/* log_truncate.c: empties the log without writing to its segment files, which may have other names. -EIO. */
int log_unlink_all(struct partition_log *l) must_check;

/* log_topic_id.c */
int log_forget_topic_id(struct partition_log *l) must_check;
int log_read_topic_id(struct partition_log *l) must_check;                 /* 0 also when there is none */
int log_read_topic_id_file(const char *path, struct uuid *ret) must_check; /* -EBADMSG: corrupt */
int log_write_topic_id(struct partition_log *l) must_check;

/* log_recovery.c: fill in segments, offsets, epochs and producers from the directory. */
int log_load(struct partition_log *l, int64_t recovery_point, bool clean) must_check;
/* log_gaps.c: recovery may skip gaps between segments up to *ret_offset. Call it before leftover files are
 * removed, with l->clean_offset set. @swapped: base offset of the last swap just completed, or -1. */
int log_accept_gaps(struct partition_log *l, int64_t recovery_point, int64_t swapped, int64_t *ret_offset)
        must_check;
/* log_compaction.c: complete what a crash interrupted in the exchange of segments. */
int log_finish_swaps(struct partition_log *l, const struct log_dir_listing *files) must_check;
int log_load_new(struct partition_log *l) must_check; /* the directory was just made */
