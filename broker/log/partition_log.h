/* The log of one partition: segments with offset and time index, leader-epoch checkpoint, producer state.
 * Kafka's own bytes on disk.
 *
 * Not thread-safe: the caller holds the partition's lock, except for partition_log_read() of a range below a
 * bound taken under the lock, which may run without it (segments are reference-counted). */
#pragma once

#include <stdatomic.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/util.h"
#include "base/uuid.h"

struct partition_log;

#define CLEANUP_DELETE  1 /* cleanup.policy, bits */
#define CLEANUP_COMPACT 2

enum { TIMESTAMP_CREATE, TIMESTAMP_LOG_APPEND };
enum { /* compression.type, in the order in which Kafka lists them */
       COMPRESSION_NONE,
       COMPRESSION_ZSTD,
       COMPRESSION_LZ4,
       COMPRESSION_SNAPPY,
       COMPRESSION_GZIP,
       COMPRESSION_PRODUCER, /* whatever the client chose */
};

struct log_config { /* per topic; defaults are Kafka's */
        int64_t segment_bytes, segment_ms, index_interval_bytes, index_max_bytes, retention_ms,
                retention_bytes;
        int32_t max_message_bytes;
        int64_t producer_id_expiration_ms;
        int32_t cleanup;
        double min_cleanable_ratio; /* of bytes that were not compacted yet to all */
        int64_t delete_retention_ms, min_compaction_lag_ms, max_compaction_lag_ms;
        int64_t flush_messages, flush_ms; /* INT64_MAX: replication is enough */
        int64_t segment_jitter_ms;        /* at most so much earlier a segment is rolled: not all at once */
        int32_t codec;                    /* that batches are stored in; COMPRESSION_… */
        int32_t timestamp_type;           /* TIMESTAMP_… */
        /* How far a record's timestamp may be from the broker's clock. Before and after go before the
         * difference, which is the older setting for both. */
        int64_t timestamp_before_max_ms, timestamp_after_max_ms, timestamp_difference_max_ms;
};
void log_config_default(struct log_config *ret);
/* For settings that are unknown: neither retention nor compaction removes a record. */
void log_config_keep_everything(struct log_config *c);

/* Open or create @dir ("<log.dirs entry>/<topic>-<partition>").
 * @clean: the clean-shutdown marker was there: no scan. Else everything past @recovery_point is scanned: CRC
 * and offsets checked, indexes and producer state rebuilt, a torn tail cut, segments behind a bad batch
 * deleted; what was cut is logged. -EPROTO: it holds messages of before Apache Kafka 0.11, which are left as
 * they are. -errno. */
int partition_log_open(const char *dir, const struct log_config *config, int64_t recovery_point, bool clean,
                       struct partition_log **ret) must_check;
/* The same with the log's entry in cleaner-offset-checkpoint. Below @cleaner_offset, recovery accepts the
 * gaps that Apache Kafka's cleaner leaves between segments. */
int partition_log_open_compacted(const char *dir, const struct log_config *config, int64_t recovery_point,
                                 int64_t cleaner_offset, bool clean, struct partition_log **ret) must_check;
/* Write out what a start needs so as to find everything without a scan: indexes and a producer snapshot.
 * Syncs nothing: partition_log_flush() first. No appends after it. */
int partition_log_close(struct partition_log *l) must_check;
/* Closes (an error then costs a scan at the next start) and gives the owner's reference back. */
struct partition_log *partition_log_free(struct partition_log *l);
DEFINE_FREEP(struct partition_log, partition_log_free)
/* Whoever reads or flushes without the partition's lock holds a reference, so that freeing and deleting wait
 * for it. */
struct partition_log *partition_log_ref(struct partition_log *l);
struct partition_log *
partition_log_unref(struct partition_log *l); /* the last one frees, and writes nothing; NULL */

int64_t partition_log_start_offset(const struct partition_log *l); /* may lie within a segment, and a batch */
int64_t partition_log_end_offset(const struct partition_log *l);   /* LEO: next offset to write */
/* The end offset at which this process opened the log. */
int64_t partition_log_loaded_end_offset(const struct partition_log *l);
int64_t partition_log_recovery_point(const struct partition_log *l);
bool partition_log_is_blank(const struct partition_log *l); /* never had a record, and is no topic's yet */
/* Does it refuse everything since a storage error? Any thread. */
bool partition_log_failed(const struct partition_log *l);
int64_t partition_log_size_bytes(const struct partition_log *l);
/* "<log.dirs entry>/<topic>-<partition>", as long as there is the log. Any thread. */
const char *partition_log_dir(const struct partition_log *l);

/* The id of the topic whose partition this is. -ENOENT: not known yet. */
int partition_log_topic_id(const struct partition_log *l, struct uuid *ret) must_check;
/* 0 also when it is that id already. -EEXIST: it is another topic's. */
int partition_log_set_topic_id(struct partition_log *l, const struct uuid *id) must_check;

struct log_append_info {
        int64_t first_offset, last_offset, max_timestamp;
        int64_t append_time_ms; /* every record's timestamp where the topic says so; else -1 */
        int32_t n_records;
        bool duplicate; /* idempotent resend: nothing appended, offsets are the original's */
};
/* Leader append of one partition's records of a Produce request: exactly one v2 batch, validated in place
 * (CRC, magic, sizes, counts, codec, not a control batch, producer sequence), base offset and leader epoch
 * stamped into @data (both outside the CRC), written with one pwritev. @data is modified. -EBADMSG corrupt
 * -EMSGSIZE > max_message_bytes   -EINVAL invalid record or >1 batch   -EPROTO magic < 2 -ENOPROTOOPT unknown
 * codec   -ETIME a timestamp that the topic does not allow   -EILSEQ out-of-order sequence   -ESTALE old
 * producer epoch   -EIO/-ENOSPC storage (the log then refuses appends until reopened after -EIO: KAFKA-10778;
 * after -ENOSPC nothing was appended and the next try may succeed) -EPERM @leader_epoch is older than the
 * log's latest: who calls is no leader of this log -ENOMEM, -EMFILE
 * -EPROTOTYPE: a batch that is not transactional, while its producer has an open transaction */
int partition_log_append_leader(struct partition_log *l, uint8_t *data, size_t len, int32_t leader_epoch,
                                int64_t now_ms, struct log_append_info *ret) must_check;
/* The same for a coordinator's records and for markers: sequences are not checked. -ESTALE: old producer
 * epoch; -EKEYEXPIRED: a marker with an old coordinator epoch. */
int partition_log_append_coordinator(struct partition_log *l, uint8_t *data, size_t len, int32_t leader_epoch,
                                     int64_t now_ms, struct log_append_info *ret) must_check;
/* The rules that an append at @now_ms applies. */
struct produced_rules;
void partition_log_rules(const struct partition_log *l, int64_t now_ms, struct produced_rules *ret);
/* Valid until the log changes; NULL: there are none. */
const struct producer_state *partition_log_producers(const struct partition_log *l);
/* Does the idempotent producer's batch begin behind what is here of it? partition_log_append_leader() would
 * say -EILSEQ, or accept it when the producer is not known (any more). */
bool partition_log_skips_sequences(const struct partition_log *l, const uint8_t *data, size_t len);
/* Follower append of whole batches as the leader sent them (a torn last batch is ignored). None may
 * begin before the LEO (-ERANGE); behind it one may, where compaction left a gap. Epoch entries are taken
 * from the batches. -EBADMSG: a damaged batch, or epochs that go back; nothing was appended. No whole batch:
 * 0, and *ret has no records. */
int partition_log_append_follower(struct partition_log *l, const uint8_t *data, size_t len,
                                  struct log_append_info *ret) must_check;

/* Whole batches from the one containing @offset up to @bound (exclusive: HW or LEO), at most @max_bytes, but
 * at least one batch when @min_one. Appends to @out. *ret_n: bytes. -ERANGE: @offset outside [start, LEO].
 * -EBADMSG: damaged on disk, which is recorded (log_damage.h). Reads from one segment, so it may give less
 * than @max_bytes although there is more. The caller must check the CRCs. Any thread. */
int partition_log_read(struct partition_log *l, int64_t offset, int64_t bound, size_t max_bytes, bool min_one,
                       struct buf *out, size_t *ret_n) must_check;
/* The same for a client: it returns only batches that this process has just written or verified. When there
 * are many they are not appended to @out: *ret_loan, which the caller has emptied, says where in a file they
 * are. They are sent later, when the log is not locked: a truncation meanwhile may end the file before them,
 * and nothing else is ever written there. For what is seldom truncated, that is below the high watermark.
 * NULL: append them. For read_committed, @aborted receives the struct aborted_txn that overlap the batches;
 * otherwise it is NULL. Any thread. */
struct segment_loan;
int partition_log_read_or_lend(struct partition_log *l, int64_t offset, int64_t bound, size_t max_bytes,
                               bool min_one, struct buf *out, size_t *ret_n, struct segment_loan *ret_loan,
                               struct buf *aborted) must_check;
/* The last stable offset: below it, every transaction has a marker below the high watermark @hw. */
int64_t partition_log_stable_offset(const struct partition_log *l, int64_t hw);
/* Releases what was remembered of the markers below @hw. */
void partition_log_note_high_watermark(struct partition_log *l, int64_t hw);
/* Bytes that reads would find, counted in O(log segments): for fetch.min.bytes (R70); whole batches, so that
 * nothing counts that cannot be sent (R71). Any thread. */
int64_t partition_log_bytes_between(const struct partition_log *l, int64_t from, int64_t to);
/* Whether @to lies in a later segment than @from, so that a read at @from cannot grow any more. Any thread.
 */
bool partition_log_spans_segments(struct partition_log *l, int64_t from, int64_t to);
/* For ListOffsets version 0. Appends to @out, as int64_t and in descending order, at most @max offsets below
 * @bound: the first of each segment whose file was last written at or before @timestamp. -errno. Any thread.
 */
int partition_log_segment_starts(struct partition_log *l, int64_t timestamp, int64_t bound, int32_t max,
                                 struct buf *out) must_check;

/* *ret_offset/-timestamp of the first record below @bound with a timestamp >= @timestamp, or -1/-1. A
 * compressed batch is unpacked for it; one that grows to more than 1 MiB and sixteenfold is answered with its
 * first offset. Any thread. */
int partition_log_find_timestamp(struct partition_log *l, int64_t timestamp, int64_t bound,
                                 int64_t *ret_offset, int64_t *ret_timestamp) must_check;
/* The same for whole batches, by what their headers say: first offset and largest timestamp of the first
 * batch that reaches @timestamp. Nothing is unpacked. Any thread. */
int partition_log_find_batch(struct partition_log *l, int64_t timestamp, int64_t bound, int64_t *ret_offset,
                             int64_t *ret_timestamp) must_check;

/* --- leader epochs (KIP-101, 279) --- */
/* A new leader records its epoch at its LEO before it accepts data (KAFKA-7415); in memory when it returns,
 * in the file before the first data of it, synced with that
 * (docs/internals/storage.md#syncs). 0 when it is known already. -ESTALE: older than
 * the log's latest epoch: this is not the leader's log (was ZooKeeper emptied?) -EINVAL, -EIO, … */
int partition_log_assign_epoch(struct partition_log *l, int32_t epoch, int64_t start_offset) must_check;
int32_t partition_log_latest_epoch(const struct partition_log *l); /* -1: none */
/* endOffsetFor(e): *ret_epoch = largest known epoch <= e and where it ends; -1/-1 when undefined. */
void partition_log_end_offset_for_epoch(const struct partition_log *l, int32_t epoch, int32_t *ret_epoch,
                                        int64_t *ret_end_offset);
/* The epoch of the record at @offset - 1, i.e. LastFetchedEpoch of a fetch at @offset; -1 when none. */
int32_t partition_log_epoch_for_offset(const struct partition_log *l, int64_t offset);

/* Cut everything from @offset on (>= LEO: only the epoch cache is trimmed, KAFKA-10706). A batch that @offset
 * lies in goes whole, so the LEO may end up smaller. Below the start offset: everything goes and the log
 * starts at @offset. Waits for readers. -ENOMEM, -EMFILE: nothing has changed. -EIO: the log refuses
 * everything. */
int partition_log_truncate_to(struct partition_log *l, int64_t offset) must_check;
int partition_log_truncate_fully_and_start_at(struct partition_log *l, int64_t offset) must_check;

/* fsync up to LEO and advance the recovery point; 0 also when it was deleted meanwhile. Long: call it from a
 * worker, with a reference and without the lock; it may run beside everything else. */
int partition_log_flush(struct partition_log *l) must_check;
bool partition_log_flush_wanted(
        const struct partition_log *l); /* a segment was sealed since the last flush. Any thread */
/* Are there as many records, or as old ones, that are not synced as the topic allows? Any thread. */
bool partition_log_flush_due(const struct partition_log *l, int64_t now_ms);
/* Delete whole old segments below @hw by time (log/age_core.h) and size (KAFKA-5634), forget expired
 * producers; returns the number deleted or -errno. The files are only renamed: */
int partition_log_retain(struct partition_log *l, int64_t now_ms, int64_t hw) must_check;
/* Did partition_log_retain() last keep the oldest segment only because all its times lie in the future? */
bool partition_log_retention_is_blocked(const struct partition_log *l);
/* Delete what is before @offset (DeleteRecords, or because the leader did): it can be read no more, and goes
 * from the disk with the last record of its segment. 0 also when the log begins there or later. -ERANGE:
 * @offset is above @hw. The log manager remembers it: after opening, */
int partition_log_advance_start(struct partition_log *l, int64_t offset, int64_t hw) must_check;
/* says where the log began; -errno. */
int partition_log_restore_start(struct partition_log *l, int64_t offset) must_check;
/* Does it begin later than its first file says? Any thread. */
bool partition_log_start_is_inside(const struct partition_log *l);
/* Up to where the log is compacted: everything before this offset was compared with everything before it.
 * Remembered by the log manager. Any thread. */
int64_t partition_log_clean_offset(const struct partition_log *l);
void partition_log_restore_clean(struct partition_log *l, int64_t offset);
/* Unlink what retention deleted; returns how many segments. Long, so without the lock, from any thread. What
 * is left is unlinked by the next retention, the close, or the next start. */
size_t partition_log_reap(struct partition_log *l);
int32_t partition_log_cleanup(const struct partition_log *l); /* CLEANUP_… */
void partition_log_set_config(struct partition_log *l, const struct log_config *c);
