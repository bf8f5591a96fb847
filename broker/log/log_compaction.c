/* See log_compaction.h.
 *
 * Files. What is left of one or more segments is written to <first base offset>.log.cleaned and synced. The
 * exchange, under the partition's lock:
 *
 *   .log.cleaned -> .log.swap    from here on a crash completes the exchange (log_finish_swaps())
 *   the old ones -> .deleted
 *   .log.swap    -> .log
 *
 * The new segment's last batch is always the old one's last, empty if need be: a log has no hole between two
 * segments that recovery would take for lost data. */
#include "log/log_compaction.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/slog.h"
#include "log/compaction_core.h"
#include "log/log_damage.h"
#include "log/log_damage_internal.h"
#include "log/moved_batch.h"
#include "log/segment_age.h"

#define CHUNK     (1u << 20) /* bytes read and written at once, unless a batch is larger */
#define METAS_MAX 64
#define NAP_MS    INT64_C(100) /* waited at once: who stops the broker does not wait for more */

struct log_compaction {
        struct partition_log *log;   /* a reference */
        struct segment_list sources; /* from the log's first segment on */
        uint64_t generation;
        int64_t end;                   /* of the sources */
        int64_t dirty_from, clean_end; /* offsets: keys were noted of this range */
        struct key_offsets *newest;
        struct producer_state *producers; /* a copy; NULL: none */
        struct buf aborted;               /* the sources' struct aborted_txn, by producer ID and offset */
        struct compaction_rules rules;
        struct compacted sum;
        struct log_purge purge; /* of the log once @cleaned is in it */
        struct log_compaction_result result;
        int64_t segment_bytes;
        size_t at, n;                 /* sources [at, at + n) become @cleaned */
        struct segment *cleaned;      /* waits for its exchange; NULL: none */
        const atomic_bool *stop;      /* NULL: never */
        struct compaction_pace *pace; /* NULL: no limit */
        struct buf in, out;
};

/* --- how long it may go on, and how fast --- */

static bool is_stopped(const struct log_compaction *c)
{
        return c->stop && atomic_load_explicit(c->stop, memory_order_relaxed);
}

void log_compaction_stop_on(struct log_compaction *c, const atomic_bool *stop)
{
        c->stop = stop;
}

void log_compaction_pace(struct log_compaction *c, struct compaction_pace *pace)
{
        c->pace = pace;
}

/* @n bytes were read or written: wait until they are paid for. What was saved up while there was nothing to
 * do is worth a second at most. */
static void spend(const struct log_compaction *c, size_t n)
{
        struct compaction_pace *p = c->pace;

        if (!p || p->bytes_per_s == INT64_MAX)
                return;
        p->bytes += (int64_t)n;
        for (;;) {
                int64_t passed = clock_mono_ms() - p->since_ms;
                int64_t due = (int64_t)((double)p->bytes * 1000 / (double)p->bytes_per_s);
                struct timespec nap = {.tv_nsec = MIN(due - passed, NAP_MS) * 1000000};

                if (passed > due + 1000) {
                        p->since_ms += passed - 1000;
                        p->bytes = 0;
                }
                if (passed >= due || is_stopped(c))
                        return;
                (void)nanosleep(&nap, NULL); /* woken early it looks again */
        }
}

/* --- reading: whole batches, one after the other --- */

struct batches {
        struct log_compaction *c;
        struct segment *s;
        int64_t position;
        int64_t next_offset, end_offset; /* the remaining batches lie in between */
        struct buf *buf;                 /* [position - consumed …) */
        struct record_batch_iter it;
};

static int refill(struct batches *b, size_t want)
{
        size_t n = (size_t)MIN((int64_t)want, b->s->size - b->position);
        int r;

        b->buf->len = 0;
        r = segment_read(b->s, b->position, n, b->buf);
        spend(b->c, n);
        if (r == 0) /* the new segment's index would confirm a wrong offset */
                r = moved_batch_check(b->s, INT64_MAX, b->position, b->buf->data, &b->buf->len);
        b->it = record_batch_iter(b->buf->data, b->buf->len);
        return r;
}

/* 1: *ret is the next one, checked; valid until the next call. 0: the end. */
static int next_batch(struct batches *b, struct record_batch *ret)
{
        uint8_t window[RECORD_BATCH_HEADER_BYTES];
        struct segment_walk w;
        struct batch_meta meta;
        int r;

        if (b->position >= b->s->size)
                return 0;
        r = record_batch_iter_next(&b->it, ret);
        if (r == 0) { /* how much is it? */
                r = segment_walk_init(&w, b->s, b->position, window, sizeof(window));
                if (r < 0)
                        return r;
                r = batch_cursor_next(&w.cursor, &meta);
                segment_walk_done(&w);
                if (r > 0)
                        r = refill(b, MAX(CHUNK, (size_t)meta.size));
                if (r == 0)
                        r = record_batch_iter_next(&b->it, ret);
        }
        if (r > 0 && record_batch_check(ret) < 0)
                r = -EBADMSG;
        /* The CRC does not cover the base offset, which decides which record of a key is the newest. */
        if (r > 0 &&
            (ret->base_offset < b->next_offset || ret->base_offset >= b->end_offset - ret->last_offset_delta))
                r = -EBADMSG;
        if (r == 0 || r == -ENODATA || r == -EPROTO)
                r = -EBADMSG;
        if (r == -EBADMSG)
                log_note_read_error(b->s, b->s->base_offset, r);
        if (r < 0)
                return r;
        b->position += (int64_t)ret->size;
        b->next_offset = record_batch_last_offset(ret) + 1;
        return 1;
}

static struct batches batches_of(struct log_compaction *c, struct segment *s)
{
        size_t after = segment_list_floor(&c->sources, s->base_offset) + 1;

        c->in.len = 0;
        return (struct batches){.c = c,
                                .s = s,
                                .next_offset = s->base_offset,
                                .end_offset =
                                        after < c->sources.n ? c->sources.items[after]->base_offset : c->end,
                                .buf = &c->in,
                                .it = record_batch_iter("", 0)};
}

/* --- begin --- */

static bool is_older_than(struct segment *s, int64_t span_ms, int64_t now_ms)
{
        enum age age;

        return segment_age(s, false, now_ms, span_ms, &age) == 0 && age == AGE_OLD;
}

/* Is the newest record of @s old enough to be compacted away? */
static bool is_settled(const struct partition_log *l, struct segment *s, int64_t now_ms)
{
        return l->config.min_compaction_lag_ms <= 0 ||
               is_older_than(s, l->config.min_compaction_lag_ms, now_ms);
}

/* Has the oldest record that was not compacted yet waited too long? Its timestamp may lie in the future, so
 * the segment's age counts too. */
static bool is_overdue(const struct partition_log *l, struct segment *s, int64_t now_ms)
{
        const int64_t lag_ms = l->config.max_compaction_lag_ms;
        struct batch_meta first;

        return lag_ms < INT64_MAX && segment_locate(s, s->base_offset, &first) == 0 &&
               (now_ms - first.max_timestamp > lag_ms || is_older_than(s, lag_ms, now_ms));
}

static int64_t end_of(const struct partition_log *l, size_t i)
{
        return l->segments.items[i + 1]->base_offset;
}

/* A replica below the purge offset is being copied afresh, and any further purge would restart its copy. */
static int64_t purge_limit(const struct partition_log *l, int64_t hw)
{
        int64_t shared = MIN(l->shared_offset, hw);

        return shared >= l->purge.offset ? shared : 0;
}

static bool is_purge_due(const struct partition_log *l, int64_t hw, int64_t now_ms)
{
        int64_t held = atomic_load(&l->held_offset);

        return atomic_load(&l->tombstones_ms) <= now_ms || (held < INT64_MAX && held <= purge_limit(l, hw));
}

/* References to the segments that may be compacted. True when it is worth it. */
static int choose(struct log_compaction *c, int64_t hw, int64_t now_ms)
{
        struct partition_log *l = c->log;
        int64_t clean = log_dirty_offset(l), total = 0, dirty = 0;
        int64_t bound = MIN(partition_log_stable_offset(l, hw), atomic_load(&l->recovery_point));
        bool overdue = false;
        int r = 0;

        for (size_t i = 0; r == 0 && i + 1 < l->segments.n && end_of(l, i) <= bound; i++) {
                struct segment *s = l->segments.items[i];
                bool is_dirty = end_of(l, i) > clean;

                if (is_dirty && !is_settled(l, s, now_ms))
                        break;
                if (is_dirty && dirty == 0)
                        overdue = is_overdue(l, s, now_ms);
                total += s->size;
                dirty += is_dirty ? s->size : 0;
                c->clean_end = end_of(l, i);
                r = segment_list_push(&c->sources, s);
                if (r == 0)
                        (void)segment_ref(s); /* the list holds it */
        }
        c->end = c->clean_end;
        c->dirty_from = MIN(clean, c->end);
        c->result.bytes_before = total;
        if (r < 0 || total == 0)
                return r;
        return (dirty > 0 && (overdue || (double)dirty > l->config.min_cleanable_ratio * (double)total)) ||
               is_purge_due(l, hw, now_ms);
}

static int copy_producers(const struct partition_log *l, struct producer_state **ret)
{
        cleanup_with(producer_state_freep) struct producer_state *copy = NULL;
        cleanup_with(buf_donep) struct buf bytes = {0};
        int r;

        if (!l->producers)
                return 0;
        buf_init(&bytes, 0);
        copy = producer_state_new();
        r = copy ? producer_state_encode(l->producers, &bytes) : -ENOMEM;
        if (r == 0)
                r = producer_state_decode(copy, bytes.data, bytes.len);
        if (r == 0)
                *ret = TAKE_PTR(copy);
        return r;
}

int log_compaction_begin(struct partition_log *l, int64_t hw, int64_t now_ms, size_t map_bytes,
                         struct log_compaction **ret)
{
        cleanup_with(log_compaction_freep) struct log_compaction *c = NULL;
        uint64_t secret[2];
        int r;

        if (!(l->config.cleanup & CLEANUP_COMPACT) || atomic_load(&l->failed) || l->segments.n < 2)
                return 0;
        if (partition_log_is_damaged(l)) /* merging segments would hide a hole for good */
                return 0;
        c = calloc(1, sizeof(*c));
        if (!c)
                return -ENOMEM;
        buf_init(&c->in, 0);
        buf_init(&c->out, 0);
        c->log = partition_log_ref(l);
        c->generation = l->generation;
        c->segment_bytes = l->config.segment_bytes;
        c->sum.horizon_ms = INT64_MAX;
        r = choose(c, hw, now_ms);
        if (r <= 0)
                return r;
        if (getrandom(secret, sizeof(secret), 0) != sizeof(secret))
                return -EIO;
        c->newest = key_offsets_new(map_bytes, secret);
        c->rules = (struct compaction_rules){.newest = c->newest,
                                             .now_ms = now_ms,
                                             .delete_retention_ms = l->config.delete_retention_ms,
                                             .shared_offset = purge_limit(l, hw)};
        c->sum.in_txn = map_new();
        r = c->newest && c->sum.in_txn ? copy_producers(l, &c->producers) : -ENOMEM;
        if (r < 0)
                return r;
        *ret = TAKE_PTR(c);
        return 1;
}

struct log_compaction *log_compaction_free(struct log_compaction *c)
{
        if (!c)
                return NULL;
        if (c->cleaned)
                segment_unlink(c->cleaned);
        c->cleaned = segment_unref(c->cleaned);
        segment_list_done(&c->sources);
        c->newest = key_offsets_free(c->newest);
        c->producers = producer_state_free(c->producers);
        map_free(c->sum.in_txn);
        buf_done(&c->aborted);
        buf_done(&c->in);
        buf_done(&c->out);
        partition_log_unref(c->log);
        free(c);
        return NULL;
}

struct log_compaction_result log_compaction_result(const struct log_compaction *c)
{
        return c->result;
}

/* --- step: the aborted transactions, the keys, then group after group --- */

/* Overlapping ranges of one producer are equal. */
static int compare_txns(const void *a, const void *b)
{
        const struct aborted_txn *x = a, *y = b;

        if (x->producer_id != y->producer_id)
                return x->producer_id < y->producer_id ? -1 : 1;
        return (x->first_offset > y->last_offset) - (x->last_offset < y->first_offset);
}

static int load_aborted(struct log_compaction *c)
{
        int r;

        pthread_rwlock_rdlock(&c->log->content);
        r = log_collect_aborted(c->log, c->sources.items[0]->base_offset, c->end, &c->aborted);
        pthread_rwlock_unlock(&c->log->content);
        if (r == 0 && c->aborted.len > 0)
                qsort(c->aborted.data, c->aborted.len / sizeof(struct aborted_txn),
                      sizeof(struct aborted_txn), compare_txns);
        return r;
}

/* The aborted transaction that @b is a batch or the marker of; NULL if there is none. */
static const struct aborted_txn *find_aborted(const struct log_compaction *c, const struct record_batch *b)
{
        const struct aborted_txn key = {b->producer_id, b->base_offset, b->base_offset, 0};

        if (c->aborted.len == 0 || !(b->attributes & RECORD_ATTR_TRANSACTIONAL))
                return NULL;
        return bsearch(&key, c->aborted.data, c->aborted.len / sizeof(key), sizeof(key), compare_txns);
}

static int note_keys(struct log_compaction *c)
{
        int r = load_aborted(c);

        for (size_t i = segment_list_floor(&c->sources, c->dirty_from); r == 0 && i < c->sources.n; i++) {
                struct batches it = batches_of(c, c->sources.items[i]);
                struct record_batch b;

                while ((r = next_batch(&it, &b)) > 0) {
                        if (record_batch_last_offset(&b) < c->dirty_from || find_aborted(c, &b))
                                continue;
                        r = is_stopped(c) ? -ECANCELED
                                          : compaction_note_keys(c->newest, &b, c->dirty_from, &c->clean_end);
                        if (r <= 0)
                                return r; /* no room: the rest is for the next time */
                }
        }
        return MIN(r, 0);
}

/* How many sources from @at on fit into one segment. */
static size_t group_size(const struct log_compaction *c)
{
        int64_t bytes = c->sources.items[c->at]->size, base = c->sources.items[c->at]->base_offset;
        size_t n = 1;

        for (; c->at + n < c->sources.n; n++) {
                struct segment *s = c->sources.items[c->at + n];
                int64_t end =
                        c->at + n + 1 < c->sources.n ? c->sources.items[c->at + n + 1]->base_offset : c->end;

                bytes += s->size;
                if (s->base_offset >= c->clean_end || bytes > c->segment_bytes || end - base > INT32_MAX)
                        break;
        }
        return n;
}

static int write_out(struct log_compaction *c, struct batch_meta *metas, size_t *n)
{
        int r = 0;

        if (c->cleaned->size + (int64_t)c->out.len > INT32_MAX)
                r = -EFBIG; /* packed anew, records may take more room */
        else if (*n > 0)
                r = segment_append(c->cleaned, c->out.data, c->out.len, metas, *n);
        spend(c, c->out.len);
        c->out.len = *n = 0;
        return r;
}

/* The producer's next batch is compared with it. A marker may be all that records a new epoch. */
static bool is_producers_last(const struct log_compaction *c, const struct record_batch *b)
{
        struct producer_summary p;

        if (!producer_state_find(c->producers, b->producer_id, &p))
                return false;
        return p.last_offset >= 0 ? p.last_offset == record_batch_last_offset(b)
                                  : record_batch_is_control(b) && p.epoch == b->producer_epoch;
}

/* An abort marker keeps its index entry for as long as it keeps its record. */
static int keep_entry(struct log_compaction *c, const struct aborted_txn *t, const struct batch_meta *kept)
{
        int r;

        if (!t || t->last_offset != kept->last_offset || kept->n_records == 0)
                return 0;
        r = txn_index_write(c->cleaned, t);
        if (r == 0)
                txn_index_publish(c->cleaned, t);
        return r;
}

static int filter_segment(struct log_compaction *c, struct segment *s, bool last)
{
        struct batch_meta metas[METAS_MAX];
        struct batches it = batches_of(c, s);
        struct record_batch b;
        size_t n = 0;
        int r;

        while ((r = next_batch(&it, &b)) > 0) {
                const struct aborted_txn *aborted = find_aborted(c, &b);
                size_t start = c->out.len;
                bool keep = (last && it.position == s->size) || is_producers_last(c, &b);

                if (is_stopped(c))
                        return -ECANCELED;
                r = compaction_filter(&b, &c->rules, keep, aborted, &c->out, &c->sum);
                if (r == 0 && c->out.len > start)
                        r = batch_meta_parse(c->out.data + start, 0, &metas[n++]);
                if (r == 0 && c->out.len > start)
                        r = keep_entry(c, aborted, &metas[n - 1]);
                if (r == 0 && (n == METAS_MAX || c->out.len >= CHUNK))
                        r = write_out(c, metas, &n);
                if (r < 0)
                        return r;
        }
        return r < 0 ? r : write_out(c, metas, &n);
}

static int write_group(struct log_compaction *c)
{
        int r = segment_create_beside(c->sources.items[c->at], SEGMENT_SUFFIX_CLEANED, &c->cleaned);

        c->sum.purged_end = 0;
        for (size_t i = 0; r == 0 && i < c->n; i++)
                r = filter_segment(c, c->sources.items[c->at + i], i + 1 == c->n);
        if (r == 0)
                r = segment_seal(c->cleaned);
        if (r == 0) {
                txn_index_stamp(c->cleaned);
                r = segment_sync(c->cleaned);
        }
        if (r == 0)
                r = segment_sync_indexes(c->cleaned);
        if (r == 0 && c->sum.purged_end > 0)
                r = log_prepare_purge(c->log, c->generation, c->sum.purged_end, &c->purge);
        if (r == 0)
                segment_inherit_age(c->sources.items[c->at + c->n - 1], c->cleaned);
        return r;
}

static int finish(struct log_compaction *c)
{
        struct partition_log *l = c->log;
        bool same;

        pthread_mutex_lock(&l->lock);
        same = c->generation == l->generation; /* else others may have come in the place of what was read */
        if (same) {
                atomic_store(&l->tombstones_ms, c->sum.horizon_ms);
                atomic_store(&l->held_offset, c->sum.held_end > 0 ? c->sum.held_end : INT64_MAX);
                atomic_store(&l->clean_offset, c->clean_end);
                atomic_store(&l->recompact_offset, INT64_MAX);
        }
        pthread_mutex_unlock(&l->lock);
        c->result.records_dropped = c->sum.dropped;
        log_refresh_purge(l);
        log_note_contiguous(l);
        return same ? fs_sync_dir(l->dir) : -ESTALE;
}

int log_compaction_step(struct log_compaction *c)
{
        int r = c->at == 0 && c->n == 0 ? note_keys(c) : 0;

        c->rules.clean_end = c->clean_end;
        while (r == 0) {
                int64_t size = 0, dropped = c->sum.dropped;

                c->at += c->n;
                c->n = 0;
                if (c->at == c->sources.n || c->sources.items[c->at]->base_offset >= c->clean_end)
                        return finish(c);
                c->n = group_size(c);
                r = write_group(c);
                if (r < 0)
                        break;
                for (size_t i = 0; i < c->n; i++)
                        size += c->sources.items[c->at + i]->size;
                if (c->n > 1 || c->sum.dropped > dropped || c->cleaned->size != size ||
                    moved_batch_has_more_evidence(c->cleaned, c->sources.items[c->at]))
                        return 1;
                segment_unlink(c->cleaned); /* it is the same */
                c->cleaned = segment_unref(c->cleaned);
                c->result.bytes_after += size;
        }
        return r;
}

/* --- swap --- */

/* Where the sources in hand are in the log's list; SIZE_MAX: they are not there any more. */
static size_t find_sources(const struct log_compaction *c)
{
        const struct segment_list *now = &c->log->segments;
        size_t at = segment_list_floor(now, c->sources.items[c->at]->base_offset);

        if (c->generation != c->log->generation || at + c->n >= now->n)
                return SIZE_MAX;
        for (size_t i = 0; i < c->n; i++)
                if (now->items[at + i] != c->sources.items[c->at + i])
                        return SIZE_MAX;
        return at;
}

/* A longer name may take room that a full disk has not. What is left of it is there, as a .swap. */
static int retire(struct segment *s)
{
        int r = segment_rename(s, SEGMENT_SUFFIX_DELETED);

        if (!fs_is_full(r))
                return r;
        segment_unlink(s);
        return 0;
}

static int exchange_files(struct log_compaction *c)
{
        int r = 0;

        for (size_t i = 0; r == 0 && i < c->n; i++) {
                struct segment *s = c->sources.items[c->at + i];

                r = retire(s);
                if (i > 0)
                        log_producers_drop_snapshot(c->log, s->base_offset);
        }
        return r < 0 ? r : segment_rename(c->cleaned, "");
}

/* Their references move to the retired ones, for whom there is room. */
static void exchange_in_list(struct log_compaction *c, size_t at)
{
        struct segment_list *now = &c->log->segments, *retired = &c->log->retired;

        for (size_t i = 0; i < c->n; i++)
                retired->items[retired->n++] = now->items[at + i];
        now->items[at] = TAKE_PTR(c->cleaned);
        now->n -= c->n - 1;
        for (size_t i = at + 1; i < now->n; i++)
                now->items[i] = now->items[i + c->n - 1];
}

int log_compaction_swap(struct log_compaction *c)
{
        struct partition_log *l = c->log;
        size_t at = find_sources(c);
        int64_t size = c->cleaned->size;
        int r;

        if (at == SIZE_MAX || atomic_load(&l->failed) || partition_log_is_damaged(l))
                return -ESTALE;
        log_mark_gaps(l);
        /* Who reads holds a segment by its name. */
        pthread_rwlock_wrlock(&l->content);
        pthread_mutex_lock(&l->lock);
        r = segment_list_reserve(&l->retired, c->n);
        pthread_mutex_unlock(&l->lock);
        if (r == 0)
                r = log_storage_error(l, segment_rename(c->cleaned, SEGMENT_SUFFIX_SWAP));
        if (r == 0 && c->sum.purged_end > 0)
                l->purge = c->purge;
        if (r == 0) {
                r = exchange_files(c);
                if (r < 0) { /* its files may be all that is left: the next start completes the exchange */
                        r = log_fail(l, r);
                        c->cleaned = segment_unref(c->cleaned);
                }
        }
        if (r == 0) {
                pthread_mutex_lock(&l->lock);
                exchange_in_list(c, at);
                pthread_mutex_unlock(&l->lock);
                atomic_store(&l->dir_dirty, true);
                c->result.bytes_after += size;
                if (at == 0 && l->segments.items[0]->base_offset > 0) /* the mark went with the old files */
                        log_mark_first(l, l->segments.items[0]->base_offset);
        }
        pthread_rwlock_unlock(&l->content);
        return r;
}

/* --- after a crash --- */

static int last_offset_of(struct segment *s, int64_t *ret)
{
        uint8_t window[SEGMENT_WINDOW];
        struct segment_walk w;
        struct batch_meta b = {.last_offset = s->base_offset - 1};
        int r = segment_walk_init(&w, s, 0, window, sizeof(window));

        if (r < 0)
                return r;
        while ((r = batch_cursor_next(&w.cursor, &b)) > 0)
                ;
        segment_walk_done(&w);
        *ret = b.last_offset;
        return r;
}

static int finish_swap(struct partition_log *l, int64_t base, const struct log_dir_listing *files)
{
        cleanup_with(segment_unrefp) struct segment *s = NULL;
        char path[PATH_MAX];
        struct stat st;
        int64_t last = base;
        int r = segment_path(l->dir, base, SEGMENT_SUFFIX_LOG SEGMENT_SUFFIX_SWAP, path);

        if (r == 0 && stat(path, &st) < 0)
                r = -errno;
        if (r == 0)
                r = segment_new(l->dir, &l->gone, base, st.st_size, l->config.index_interval_bytes, &s);
        if (r < 0)
                return r;
        atomic_store(&s->suffix, SEGMENT_SUFFIX_SWAP);
        r = last_offset_of(s, &last);
        if (r < 0 && r != -EBADMSG && r != -ENODATA)
                return r;
        slog_notice("compaction-completed", "completing an interrupted segment swap", SL_STR("dir", l->dir),
                    SL_INT("segment", base));
        for (size_t i = 0; i < files->n_segments; i++) {
                cleanup_with(segment_unrefp) struct segment *old = NULL;
                int64_t at = files->segments[i].base_offset;

                if (at < base || at > last)
                        continue;
                r = segment_new(l->dir, &l->gone, at, 0, 0, &old);
                if (r < 0)
                        return r;
                segment_unlink(old);
        }
        return segment_rename(s, "");
}

int log_finish_swaps(struct partition_log *l, const struct log_dir_listing *files)
{
        int r = 0;

        for (size_t i = 0; r == 0 && i < files->n_swaps; i++)
                r = finish_swap(l, files->swaps[i], files);
        return r;
}
