/* Appending: as a leader (validate, stamp) and as a follower (take over). Order of what happens, and why:
 *
 *   epoch entry    before the bytes: a leader must be able to answer for each epoch it has data of
 * (KAFKA-7415) bytes          one write; a failed one is cut off again producers      after the bytes: a
 * resend of a batch that was not stored must not look like a duplicate end offset     last: a reader bounded
 * by it sees whole batches only (KAFKA-698) */
#include "log/log_damage_internal.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/slog.h"
#include "log/log_producers.h"
#include "log/moved_batch.h"
#include "log/newest_batch.h"
#include "log/produced_core.h"
#include "wire/txn_marker.h"

#define GROUP_MAX 64                 /* batches written at once */
#define GAP_MAX   (INT64_C(1) << 40) /* offsets of one answer. More than that is no compaction but damage */

struct group { /* batches that follow one another in memory and go to one segment */
        const uint8_t *data;
        size_t len, n;
        struct batch_meta *metas; /* room for GROUP_MAX, or for all that the caller adds */
};

/* --- rolling --- */

/* Many partitions get their first data at once, and would go on to roll together. */
static int64_t jitter(const struct partition_log *l, const struct segment *s)
{
        int64_t most = MIN(l->config.segment_jitter_ms, l->config.segment_ms);
        uint64_t mixed = ((uint64_t)s->base_offset + (uint64_t)(uintptr_t)l) * UINT64_C(0x9e3779b97f4a7c15);

        return most > 0 ? (int64_t)((mixed >> 1) % (uint64_t)most) : 0;
}

static bool too_old(const struct partition_log *l, const struct segment *s, int64_t max_timestamp,
                    int64_t now_ms)
{
        int64_t limit = l->config.segment_ms - jitter(l, s);

        if (l->config.cleanup & CLEANUP_COMPACT) /* only what is sealed is compacted */
                limit = MIN(limit, l->config.max_compaction_lag_ms);
        if (limit <= 0)
                return false;
        /* Timestamps that stand still, or a first one from the future, must not keep the segment open,
         * because each append renews its retention. They count too, since a restart forgets when it was
         * created. */
        return now_ms - s->created_ms > limit ||
               (s->first_timestamp >= 0 && max_timestamp >= 0 && max_timestamp - s->first_timestamp > limit);
}

static bool must_roll(const struct partition_log *l, size_t pending, const struct batch_meta *b,
                      int64_t now_ms)
{
        const struct segment *s = log_active(l);
        int64_t size = s->size + (int64_t)pending, after = size + b->size;

        if (size == 0)
                return false;
        if (segment_is_cut_short(s))
                return true;
        if (after > l->config.segment_bytes || after > INT32_MAX) /* positions in the index are 32-bit */
                return true;
        if (b->last_offset - s->base_offset > INT32_MAX)
                return true;
        /* The time index is the one that fills first, and sealing needs a last entry. */
        if (((int64_t)s->offsets.n + 2) * TIME_INDEX_ENTRY > l->config.index_max_bytes)
                return true;
        return too_old(l, s, b->max_timestamp, now_ms);
}

/* What is below a checkpointed recovery point is not looked at after a crash. A truncation has put ours below
 * what the checkpoint may still say, so a segment that is sealed down there has to be on disk first. */
static int sync_below_checkpoint(struct partition_log *l)
{
        int r;

        if (atomic_load(&l->end_offset) > l->checkpointed_bound)
                return 0;
        r = segment_sync(log_active(l));
        if (r == 0)
                r = segment_sync_indexes(log_active(l));
        return r < 0 ? r : log_sync_names(l);
}

int log_begin_segment(struct partition_log *l)
{
        cleanup_with(segment_unrefp) struct segment *next = NULL;
        int64_t end = atomic_load(&l->end_offset);
        int r = segment_create(l->dir, &l->gone, end, l->config.index_interval_bytes, &next);

        if (r < 0)
                return r;
        pthread_mutex_lock(&l->lock);
        r = segment_list_push(&l->segments, next);
        pthread_mutex_unlock(&l->lock);
        if (r < 0) {
                segment_unlink(next);
                return r;
        }
        next = NULL;
        atomic_store(&l->dir_dirty, true);
        atomic_store(&l->rolled, true);
        log_producers_try_snapshot(l, end);
        return 0;
}

int log_roll(struct partition_log *l)
{
        struct segment *old = log_active(l);
        int r = segment_write_indexes(old);

        if (r == 0)
                r = sync_below_checkpoint(l);
        if (r == 0)
                r = log_begin_segment(l);
        txn_index_stamp(old);
        if (r == 0 && segment_seal(old) < 0) /* cannot be: its indexes are written */
                slog_warning("seal-failed", "cannot close a sealed segment", SL_STR("dir", l->dir));
        return r;
}

/* --- the common path --- */

static int prepare(struct partition_log *l, const struct group *g)
{
        int r = l->topic_id_unwritten ? log_write_topic_id(l) : 0;

        for (size_t i = 0; r == 0 && i < g->n; i++) {
                r = log_enter_epoch(l, g->metas[i].leader_epoch, g->metas[i].base_offset);
                if (r == 0)
                        r = log_producers_reserve(l, &g->metas[i]);
        }
        return r;
}

static int write_group(struct partition_log *l, struct group *g, int64_t now_ms)
{
        int r;

        if (g->n == 0)
                return 0;
        if (l->space && atomic_load_explicit(&l->space->full, memory_order_relaxed))
                return -ENOSPC;
        l->newest_serial = 0;
        r = prepare(l, g);
        if (r == 0 && g->metas[0].marker != MARKER_NONE)
                r = log_append_marker(l, g->data, g->metas);
        else if (r == 0)
                r = segment_append(log_active(l), g->data, g->len, g->metas, g->n);
        if (l->space && fs_is_full(r))
                atomic_store(&l->space->exhausted, true);
        if (r < 0)
                return log_storage_error(l, r);
        if (atomic_load_explicit(&l->recovery_point, memory_order_relaxed) ==
            atomic_load_explicit(&l->end_offset, memory_order_relaxed))
                atomic_store_explicit(&l->unsynced_since_ms, now_ms, memory_order_relaxed);
        for (size_t i = 0; i < g->n; i++) {
                r = log_producers_note_in(&l->producers, &g->metas[i], now_ms);
                assert(r == 0); /* reserved above */
        }
        producer_state_charge(l->producers, log_producer_budget()); /* earlier, it could undo a reservation */
        atomic_store_explicit(&l->end_offset, g->metas[g->n - 1].last_offset + 1, memory_order_release);
        g->data += g->len;
        g->len = g->n = 0;
        return 0;
}

/* Add a batch to the group, writing out what has to go first. A marker is a group of its own, because its
 * index entry depends on all batches before it. */
static int add_batch(struct partition_log *l, struct group *g, const struct batch_meta *b, int64_t now_ms)
{
        bool roll = must_roll(l, g->len, b, now_ms);
        int r = 0;

        if (roll || g->n == GROUP_MAX || b->marker != MARKER_NONE)
                r = write_group(l, g, now_ms);
        if (r == 0 && roll)
                r = log_storage_error(l, log_roll(l));
        if (r < 0)
                return r;
        g->metas[g->n++] = *b;
        g->len += (size_t)b->size;
        return b->marker != MARKER_NONE ? write_group(l, g, now_ms) : 0;
}

static int parse_whole(const uint8_t *data, struct batch_meta *ret)
{
        int r = batch_meta_parse(data, 0, ret);

        if (r == 0)
                batch_meta_parse_marker(ret, data);
        return r;
}

static void info_add(struct log_append_info *info, const struct batch_meta *b)
{
        info->last_offset = b->last_offset;
        info->max_timestamp = MAX(info->max_timestamp, b->max_timestamp);
        info->n_records += b->n_records;
}

/* --- leader --- */

static enum record_codec codec_of(const struct log_config *c)
{
        static const enum record_codec codecs[] = {
                [COMPRESSION_NONE] = RECORD_NONE, [COMPRESSION_ZSTD] = RECORD_ZSTD,
                [COMPRESSION_LZ4] = RECORD_LZ4,   [COMPRESSION_SNAPPY] = RECORD_SNAPPY,
                [COMPRESSION_GZIP] = RECORD_GZIP, [COMPRESSION_PRODUCER] = PRODUCED_ANY_CODEC,
        };

        return codecs[c->codec];
}

static struct produced_rules rules_of(const struct log_config *c, int64_t now_ms)
{
        int64_t before = c->timestamp_before_max_ms, after = c->timestamp_after_max_ms;

        return (struct produced_rules){
                .max_bytes = c->max_message_bytes,
                .keyed = c->cleanup & CLEANUP_COMPACT,
                .log_append_time = c->timestamp_type == TIMESTAMP_LOG_APPEND,
                .now_ms = now_ms,
                .before_ms = before < INT64_MAX ? before : c->timestamp_difference_max_ms,
                .after_ms = after < INT64_MAX ? after : c->timestamp_difference_max_ms,
                .codec = codec_of(c),
        };
}

void partition_log_rules(const struct partition_log *l, int64_t now_ms, struct produced_rules *ret)
{
        *ret = rules_of(&l->config, now_ms);
}

const struct producer_state *partition_log_producers(const struct partition_log *l)
{
        return l->producers;
}

/* 1: a resend of what is here, *ret is filled in. */
static int check_producer(const struct partition_log *l, const struct record_batch *b,
                          struct log_append_info *ret)
{
        struct producer_summary p;
        struct producer_batch known;
        int r;

        if (!producer_state_find(l->producers, b->producer_id, &p))
                return 0;
        r = producer_state_check(l->producers, b->producer_id, b->producer_epoch, b->base_sequence,
                                 producer_sequence_add(b->base_sequence, b->last_offset_delta), &known);
        if (r == 0 && p.txn_first_offset >= 0 && !(b->attributes & RECORD_ATTR_TRANSACTIONAL))
                return -EPROTOTYPE;
        if (r <= 0)
                return r;
        *ret = (struct log_append_info){
                .first_offset = known.last_offset - known.offset_delta,
                .last_offset = known.last_offset,
                .max_timestamp = b->max_timestamp,
                .append_time_ms = l->config.timestamp_type == TIMESTAMP_LOG_APPEND ? known.timestamp_ms : -1,
                .n_records = b->n_records,
                .duplicate = true,
        };
        return 1;
}

static int check_epochs(const struct partition_log *l, const struct record_batch *b)
{
        struct producer_summary p;
        struct txn_marker m;

        if (!producer_state_find(l->producers, b->producer_id, &p))
                return 0;
        if (b->producer_epoch < p.epoch)
                return -ESTALE;
        return txn_marker_parse(b, &m) && m.coordinator_epoch < p.coordinator_epoch ? -EKEYEXPIRED : 0;
}

bool partition_log_skips_sequences(const struct partition_log *l, const uint8_t *data, size_t len)
{
        struct producer_summary p;
        struct producer_batch known;
        struct record_batch b;

        if (record_batch_parse(data, len, &b) < 0 || b.producer_id < 0 || b.base_sequence <= 0)
                return false;
        if (!producer_state_find(l->producers, b.producer_id, &p) || p.last_sequence < 0)
                return true;
        return producer_state_check(l->producers, b.producer_id, b.producer_epoch, b.base_sequence,
                                    producer_sequence_add(b.base_sequence, b.last_offset_delta),
                                    &known) == -EILSEQ;
}

static int append_own(struct partition_log *l, bool of_client, uint8_t *data, size_t len,
                      int32_t leader_epoch, int64_t now_ms, struct log_append_info *ret)
{
        int64_t base = atomic_load_explicit(&l->end_offset, memory_order_relaxed);
        struct produced_rules rules = rules_of(&l->config, now_ms);
        struct log_append_info info = {.first_offset = base,
                                       .max_timestamp = -1,
                                       .append_time_ms = rules.log_append_time ? now_ms : -1};
        cleanup_with(buf_donep) struct buf repacked = {0};
        struct batch_meta meta, stored;
        struct group g = {.metas = &stored};
        struct record_batch b;
        int r;

        if (atomic_load(&l->failed))
                return -EIO;
        if (leader_epoch < epoch_cache_latest(&l->epochs))
                return -EPERM;
        if (!of_client && record_batch_parse(data, len, &b) == 0 && record_batch_is_control(&b))
                r = 0; /* no topic setting may reject or compress a marker */
        else
                r = produced_prepare(data, len, &rules, &repacked, &b);
        if (r == 0)
                r = of_client ? check_producer(l, &b, ret) : check_epochs(l, &b);
        if (r != 0)
                return MIN(r, 0);
        if (repacked.len > 0)
                data = repacked.data;
        g.data = data;
        record_batch_set_base_offset(data, base);
        record_batch_set_leader_epoch(data, leader_epoch);
        r = parse_whole(data, &meta);
        if (r == 0)
                r = add_batch(l, &g, &meta, now_ms);
        if (r == 0)
                r = write_group(l, &g, now_ms);
        if (r < 0)
                return r;
        log_keep_newest(l, base, data, (size_t)meta.size, of_client && repacked.len == 0);
        info_add(&info, &meta);
        *ret = info;
        return 0;
}

int partition_log_append_leader(struct partition_log *l, uint8_t *data, size_t len, int32_t leader_epoch,
                                int64_t now_ms, struct log_append_info *ret)
{
        return append_own(l, true, data, len, leader_epoch, now_ms, ret);
}

int partition_log_append_coordinator(struct partition_log *l, uint8_t *data, size_t len, int32_t leader_epoch,
                                     int64_t now_ms, struct log_append_info *ret)
{
        return append_own(l, false, data, len, leader_epoch, now_ms, ret);
}

/* --- follower --- */

/* Check all whole batches before any is written. *ret_len: their bytes. *ret_has_gap is only ever set. */
static int check_fetched(const struct partition_log *l, const uint8_t *data, size_t len, size_t *ret_len,
                         bool *ret_has_gap)
{
        int64_t end = atomic_load_explicit(&l->end_offset, memory_order_relaxed), next = end;
        int32_t epoch = partition_log_epoch_for_offset(l, end);
        struct record_batch_iter it = record_batch_iter(data, len);
        struct record_batch b;
        int r;

        while ((r = record_batch_iter_next(&it, &b)) > 0) {
                if (b.base_offset < next) /* compaction leaves gaps */
                        return -ERANGE;
                if (b.base_offset - end > GAP_MAX) /* the checksum does not cover it */
                        return -EBADMSG;
                if (b.leader_epoch >= 0 && b.leader_epoch < epoch)
                        return -EBADMSG; /* a history that goes back is none */
                r = record_batch_check(&b);
                if (r < 0)
                        return r;
                *ret_has_gap |= b.base_offset > next || b.n_records == 0;
                epoch = MAX(epoch, b.leader_epoch);
                next = record_batch_last_offset(&b) + 1;
        }
        if (r < 0)
                return r;
        *ret_len = (size_t)(it.pos - data);
        return 0;
}

/* Append a batch without records, from the end up to @next or over as many offsets as a segment can have. */
static int append_empty(struct partition_log *l, int64_t next, int32_t leader_epoch, int64_t now_ms)
{
        int64_t end = atomic_load(&l->end_offset);
        cleanup_with(buf_donep) struct buf bytes = {0};
        struct batch_meta meta, stored;
        struct group g = {.metas = &stored};
        int r = record_batch_append_empty(end, (int32_t)MIN(next - 1 - end, INT32_MAX), leader_epoch, &bytes);

        if (r == 0)
                r = batch_meta_parse(bytes.data, 0, &meta);
        g.data = bytes.data;
        if (r == 0)
                r = add_batch(l, &g, &meta, now_ms);
        return r < 0 ? r : write_group(l, &g, now_ms);
}

/* Kafka's compaction may leave a gap before @b that is larger than a segment can span, and one without a
 * batch would be a hole in the log, which recovery takes for lost data. */
static int fill_gap(struct partition_log *l, struct group *g, const struct batch_meta *b, int64_t now_ms)
{
        int64_t end = g->n > 0 ? g->metas[g->n - 1].last_offset + 1 : atomic_load(&l->end_offset);
        int32_t epoch;
        int r;

        if (b->last_offset - end <= INT32_MAX)
                return 0;
        r = write_group(l, g, now_ms);
        epoch = partition_log_epoch_for_offset(l, end);
        while (r == 0 && b->last_offset - atomic_load(&l->end_offset) > INT32_MAX)
                r = append_empty(l, b->base_offset, epoch < 0 ? b->leader_epoch : epoch, now_ms);
        return r;
}

int partition_log_append_follower(struct partition_log *l, const uint8_t *data, size_t len,
                                  struct log_append_info *ret)
{
        int64_t now_ms = clock_real_ms(), base = atomic_load_explicit(&l->end_offset, memory_order_relaxed);
        struct log_append_info info = {.first_offset = base, .last_offset = base - 1, .max_timestamp = -1};
        struct batch_meta metas[GROUP_MAX];
        struct group g = {.data = data, .metas = metas};
        bool has_gap = false;
        size_t whole = 0;
        int r;

        if (atomic_load(&l->failed))
                return -EIO;
        r = check_fetched(l, data, len, &whole, &has_gap);
        if (r == 0 && has_gap)
                log_mark_gaps(l);
        /* What was deleted may have been of another history (an unclean election), and of later epochs: a
         * start would take what follows for leftovers. */
        if (r == 0 && whole > 0 && base == atomic_load(&l->start_offset) && log_active(l)->size > 0)
                r = log_storage_error(l, log_leave_deleted(l));
        for (size_t at = 0; r == 0 && at < whole;) {
                struct batch_meta b;

                r = parse_whole(data + at, &b);
                if (r == 0)
                        r = fill_gap(l, &g, &b, now_ms);
                if (r == 0)
                        r = add_batch(l, &g, &b, now_ms);
                if (r < 0)
                        return r;
                info_add(&info, &b);
                at += (size_t)b.size;
        }
        if (r == 0)
                r = write_group(l, &g, now_ms);
        if (r < 0)
                return r;
        if (has_gap)
                moved_batch_store_evidence(log_active(l));
        *ret = info;
        return 0;
}
