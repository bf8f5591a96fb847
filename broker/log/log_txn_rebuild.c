/* Checks a log's transaction indexes when it is opened, and rebuilds them.
 *
 * A segment without a trusted index is scanned for transactional batches. If it has any, the producer
 * snapshots may lack open transactions as well, so the whole log is replayed. All indexes are removed first:
 * after a crash, the next start finds the rest missing and begins again. */
#include "log/log_damage_internal.h"

#include <errno.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/slog.h"
#include "wire/record_batch.h"

typedef int (*batch_fn)(struct partition_log *l, const struct batch_meta *b, void *userdata);

/* Stops at the first nonzero result of @fn. Damage ends the segment; recovery or a reader reports it. */
static int for_each_batch(struct partition_log *l, struct segment *s, batch_fn fn, void *userdata)
{
        uint8_t window[SEGMENT_WINDOW];
        int64_t next = s->base_offset;
        struct segment_walk w;
        struct batch_meta b;
        int r = segment_walk_init(&w, s, 0, window, sizeof(window));

        if (r < 0)
                return r;
        while (r == 0 && (r = batch_cursor_next_with_marker(&w.cursor, &b)) > 0) {
                r = b.base_offset < next ? -EBADMSG : fn(l, &b, userdata);
                next = b.last_offset + 1;
        }
        segment_walk_done(&w);
        return r == -EBADMSG || r == -ENODATA ? 0 : r;
}

static int is_transactional(struct partition_log *l, const struct batch_meta *b, void *userdata)
{
        (void)l;
        (void)userdata;
        return !!(b->attributes & RECORD_ATTR_TRANSACTIONAL);
}

int log_replay_batch(struct producer_state **producers, const struct batch_meta *b, struct buf *entries)
{
        struct aborted_txn t;

        if (b->marker == MARKER_ABORT && log_txn_ended_in(*producers, b, &t) &&
            buf_append(entries, &t, sizeof(t)) < 0)
                return -ENOMEM;
        return log_producers_note_in(producers, b, clock_real_ms());
}

static int replay(struct partition_log *l, const struct batch_meta *b, void *entries)
{
        return log_replay_batch(&l->producers, b, entries);
}

static int rebuild_segment(struct partition_log *l, struct segment *s)
{
        cleanup_with(buf_donep) struct buf entries = {0};
        int r = for_each_batch(l, s, replay, &entries);

        if (r == 0 && entries.len > 0)
                r = txn_index_replace(s, (struct aborted_txn *)entries.data,
                                      entries.len / sizeof(struct aborted_txn));
        atomic_store(&s->txns.transactional, true);
        if (r == 0)
                txn_index_stamp(s);
        return r;
}

static int rebuild(struct partition_log *l, size_t n)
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
                r = rebuild_segment(l, l->segments.items[i]);
        }
        return r;
}

/* 1: the log needs a rebuild. Appends since the last flush make the index of @active older than its log. */
static int check_segment(struct partition_log *l, struct segment *s, bool active)
{
        int r = txn_index_load(s);

        if (r == -ESTALE && active)
                return 0;
        if (r != -ENOENT && r != -ESTALE)
                return r;
        r = s->txns.n > 0 ? 1 : for_each_batch(l, s, is_transactional, NULL);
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
                r = check_segment(l, l->segments.items[i], i + 1 == n && recovery_point < INT64_MAX);
        if (r > 0)
                r = rebuild(l, n);
        for (size_t i = 0; i < n; i++)
                if (l->segments.items[i]->txns.n > 0)
                        atomic_store(&l->aborted_end, l->segments.items[i]->txns.last_offset + 1);
        return r;
}
