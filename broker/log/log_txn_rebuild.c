/* Checks a log's transaction indexes when it is opened, and rebuilds them.
 *
 * A segment without a trusted index is scanned for transactional batches. If it has any, the producer
 * snapshots may lack open transactions as well, so the whole log is replayed. All indexes are removed first:
 * after a crash, the next start finds the rest missing and begins again. */
#include "log/log_damage_internal.h"

#include <errno.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/slog.h"
#include "log/segment_verify.h"
#include "wire/record_batch.h"

#define WINDOW_BYTES 65536

/* Returns 1 if the segment has a transactional batch. The search ends at damage, which recovery or a reader
 * reports. */
static int has_transactions(struct segment *s)
{
        uint8_t window[SEGMENT_WINDOW];
        struct segment_walk w;
        struct batch_meta b;
        int r = segment_walk_init(&w, s, 0, window, sizeof(window));

        if (r < 0)
                return r;
        while ((r = batch_cursor_next(&w.cursor, &b)) > 0 && !(b.attributes & RECORD_ATTR_TRANSACTIONAL))
                ;
        segment_walk_done(&w);
        return r == -EBADMSG || r == -ENODATA ? 0 : r;
}

int log_replay_batch(struct producer_state **producers, const struct batch_meta *b, struct buf *entries)
{
        struct aborted_txn t;

        if (b->marker == MARKER_ABORT && log_txn_ended_in(*producers, b, &t) &&
            buf_append(entries, &t, sizeof(t)) < 0)
                return -ENOMEM;
        return log_producers_note_in(producers, b, clock_real_ms());
}

/* Damage ends the segment. Its repair rebuilds the indexes again. */
static int replay(struct partition_log *l, size_t at, int64_t recovery_point, struct buf *entries)
{
        cleanup_with(freep) uint8_t *window = malloc(WINDOW_BYTES);
        struct segment *s = l->segments.items[at];
        int64_t next = s->base_offset;
        int64_t end = at + 1 < l->segments.n ? l->segments.items[at + 1]->base_offset : INT64_MAX;
        struct segment_walk w;
        struct batch_meta b;
        int r = window ? segment_walk_init(&w, s, 0, window, WINDOW_BYTES) : -ENOMEM;

        if (r < 0)
                return r;
        while (r == 0 && (r = segment_walk_verified(&w, next, end, &b)) > 0) {
                r = log_replay_batch(&l->producers, &b, entries);
                next = b.last_offset + 1;
        }
        segment_walk_done(&w);
        if (next < recovery_point) /* above it, recovery truncates a torn tail */
                log_note_read_error(s, next, r);
        return log_error_is_damage(r) ? 0 : r;
}

static int rebuild_segment(struct partition_log *l, size_t at, int64_t recovery_point)
{
        cleanup_with(buf_donep) struct buf entries = {0};
        struct segment *s = l->segments.items[at];
        int r = replay(l, at, recovery_point, &entries);

        if (r == 0 && entries.len > 0)
                r = txn_index_replace(s, (struct aborted_txn *)entries.data,
                                      entries.len / sizeof(struct aborted_txn));
        atomic_store(&s->txns.transactional, true);
        if (r == 0)
                txn_index_stamp(s);
        return r;
}

static int rebuild(struct partition_log *l, size_t n, int64_t recovery_point)
{
        int r = 0;

        slog_notice("txn-index-rebuilt", "rebuilding the index of aborted transactions from the log",
                    SL_STR("dir", l->dir));
        for (size_t i = 0; r == 0 && i < l->segments.n; i++)
                r = txn_index_remove(l->segments.items[i]);
        /* Even the first snapshot may name a transaction whose marker compaction has removed since. */
        log_producers_reset(l);
        if (r == 0)
                r = fs_sync_dir(l->dir);
        for (size_t i = 0; r == 0 && i < n; i++) {
                if (i > 0)
                        log_producers_try_snapshot(l, l->segments.items[i]->base_offset);
                r = rebuild_segment(l, i, recovery_point);
        }
        return r;
}

/* 1: the log needs a rebuild. Appends since the last flush make the index of @active older than its log. */
static int check_segment(struct segment *s, int64_t recovery_point, bool active)
{
        int r = txn_index_load(s, recovery_point);

        if (r == -EBADMSG)
                return 1;
        if (r == -ESTALE && active)
                return 0;
        if (r != -ENOENT && r != -ESTALE)
                return r;
        r = s->txns.n > 0 ? 1 : has_transactions(s);
        if (r == 0)
                r = txn_index_truncate(s, 0);
        if (r == 0)
                txn_index_stamp(s);
        return r;
}

int log_load_txn_indexes(struct partition_log *l, int64_t recovery_point)
{
        size_t n = 0;
        int r = 0;

        while (n < l->segments.n && l->segments.items[n]->base_offset < recovery_point)
                n++;
        for (size_t i = 0; r == 0 && i < n; i++)
                r = check_segment(l->segments.items[i], recovery_point,
                                  i + 1 == n && recovery_point < INT64_MAX);
        if (r > 0)
                r = rebuild(l, n, recovery_point);
        for (size_t i = 0; i < n; i++)
                if (l->segments.items[i]->txns.n > 0)
                        atomic_store(&l->aborted_end, l->segments.items[i]->txns.last_offset + 1);
        return r;
}
