/* See log_reindex.h. */
#include "log/log_reindex.h"

#include <errno.h>
#include <string.h>

#include "log/log_damage.h"
#include "log/log_damage_internal.h"
#include "log/log_producers.h"
#include "log/segment_verify.h"

#define STEP_BYTES   (INT64_C(4) << 20)
#define WINDOW_BYTES 65536

struct log_reindex {
        struct partition_log *log; /* a reference, as is the next */
        struct segment *segment;
        uint64_t generation;
        int64_t position, next_offset;
        /* No damaged segment was skipped so far. Otherwise a marker may have been missed, and the state that
         * the log already has is more likely to be right. */
        bool complete;
        struct producer_state *producers;
        struct buf entries; /* struct aborted_txn of @segment */
        uint8_t window[WINDOW_BYTES];
};

int log_reindex_begin(struct partition_log *l, struct log_reindex **ret)
{
        struct log_reindex *x;

        if (atomic_load(&l->failed) || !partition_log_is_unindexed(l))
                return 0;
        x = calloc(1, sizeof(*x));
        if (!x)
                return -ENOMEM;
        buf_init(&x->entries, 0);
        x->log = partition_log_ref(l);
        x->segment = segment_ref(l->segments.items[0]);
        x->generation = l->generation;
        x->complete = true;
        *ret = x;
        return 1;
}

struct log_reindex *log_reindex_free(struct log_reindex *x)
{
        if (!x)
                return NULL;
        producer_state_free(x->producers);
        buf_done(&x->entries);
        segment_unref(x->segment);
        partition_log_unref(x->log);
        free(x);
        return NULL;
}

/* 1: at the segment's end. */
static int read_headers(struct log_reindex *x, int64_t max_bytes)
{
        int64_t began = x->position, end_offset;
        struct segment_walk w;
        struct batch_meta b;
        int r;

        if (atomic_load(&x->segment->condition) == SEGMENT_DAMAGED) {
                x->complete = false;
                return 1;
        }
        segment_unref(log_segment_for(x->log, x->segment->base_offset, &end_offset));
        r = segment_walk_init(&w, x->segment, x->position, x->window, sizeof(x->window));
        if (r < 0)
                return r;
        while (r == 0 && x->position - began < max_bytes && x->position < w.cursor.end) {
                r = segment_walk_verified(&w, MAX(x->next_offset, x->segment->base_offset), end_offset, &b);
                if (r > 0) {
                        x->next_offset = b.last_offset + 1;
                        r = log_replay_batch(&x->producers, &b, &x->entries);
                }
                x->position = w.cursor.position;
        }
        segment_walk_done(&w);
        return r < 0 ? r : x->position >= w.cursor.end;
}

int log_reindex_step(struct log_reindex *x)
{
        struct partition_log *l = x->log;
        bool truncated;
        int r;

        pthread_rwlock_rdlock(&l->content);
        pthread_mutex_lock(&l->lock);
        truncated = x->generation != l->generation;
        pthread_mutex_unlock(&l->lock);
        r = truncated ? -ESTALE : read_headers(x, STEP_BYTES);
        log_note_read_error(x->segment, x->segment->base_offset, r);
        pthread_rwlock_unlock(&l->content);
        return log_error_is_damage(r) ? -ESTALE : r;
}

static bool is_index_right(const struct log_reindex *x)
{
        cleanup_with(buf_donep) struct buf stored = {0};

        return txn_index_read(x->segment, 0, INT64_MAX, &stored) >= 0 && stored.len == x->entries.len &&
               (stored.len == 0 || memcmp(stored.data, x->entries.data, stored.len) == 0);
}

static int install_index(struct log_reindex *x)
{
        const struct aborted_txn *entries = (const struct aborted_txn *)x->entries.data;
        size_t n = x->entries.len / sizeof(*entries);
        struct partition_log *l = x->log;
        int r = 0;

        pthread_rwlock_wrlock(&l->content);
        if (!is_index_right(x))
                r = n > 0 ? txn_index_replace(x->segment, entries, n) : txn_index_remove(x->segment);
        if (r == 0 && n > 0)
                atomic_store(&l->aborted_end,
                             MAX(atomic_load(&l->aborted_end), entries[n - 1].last_offset + 1));
        pthread_rwlock_unlock(&l->content);
        return r;
}

static void exchange_producers(struct log_reindex *x)
{
        struct producer_state *live = x->log->producers;

        x->log->producers = x->producers;
        x->producers = live;
}

/* A start on the damaged log may have written wrong snapshots, so each is replaced. */
static void write_snapshot(struct log_reindex *x, int64_t offset)
{
        if (!x->complete)
                return;
        exchange_producers(x);
        log_producers_try_snapshot(x->log, offset);
        exchange_producers(x);
}

static void finish(struct log_reindex *x)
{
        struct partition_log *l = x->log;

        if (x->complete) {
                write_snapshot(x, atomic_load(&l->end_offset));
                exchange_producers(x);
                x->producers = producer_state_free(x->producers);
                producer_state_charge(l->producers, log_producer_budget());
                log_producers_sweep(l);
        }
        for (size_t i = 0; i < l->segments.n; i++) {
                struct segment *s = l->segments.items[i];
                enum segment_condition unindexed = SEGMENT_UNINDEXED;

                if (!atomic_compare_exchange_strong(&s->condition, &unindexed, SEGMENT_SOUND))
                        continue;
                txn_index_stamp(s);
                log_remove_damage_mark(l, s->base_offset);
        }
}

int log_reindex_commit(struct log_reindex *x)
{
        struct partition_log *l = x->log;
        size_t at = segment_list_floor(&l->segments, x->segment->base_offset);
        int r;

        if (x->generation != l->generation || l->segments.items[at] != x->segment || atomic_load(&l->failed))
                return -ESTALE;
        r = read_headers(x, INT64_MAX); /* what was appended since the last step */
        log_note_read_error(x->segment, x->segment->base_offset, r);
        if (r >= 0 && (x->complete || atomic_load(&x->segment->condition) == SEGMENT_UNINDEXED))
                r = install_index(x);
        if (r < 0)
                return r;
        if (at + 1 == l->segments.n) {
                finish(x);
                return 1;
        }
        segment_unref(x->segment);
        x->segment = segment_ref(l->segments.items[at + 1]);
        x->position = 0;
        x->entries.len = 0;
        write_snapshot(x, x->segment->base_offset);
        return 0;
}
