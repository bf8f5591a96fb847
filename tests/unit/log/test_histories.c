/* Random histories of a log, against a list of batches that says what must be there: appends as leader and as
 * follower, cuts, deletions, flushes, loans, stops and crashes in any order. A seed that fails is printed. */
#include "log_testing.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/parse.h"
#include "base/slog.h"
#include "log/log_compaction.h"
#include "log/segment.h"

#define HISTORIES 40
#define STEPS     250
#define PRODUCERS 3
#define LOANS     4

struct batch {
        int64_t base, end, timestamp_ms, producer_id;
        int32_t epoch, sequence;
        bool empty; /* compaction has taken its records */
};

struct lent {
        struct segment_loan loan;
        struct buf bytes; /* what was there when it was lent */
};

struct history {
        struct partition_log *log;
        struct log_config config;
        const char *dir;
        unsigned random;
        struct batch batches[STEPS * 2]; /* those that were deleted, too */
        size_t n;
        int64_t first; /* where the log began that has these batches */
        int64_t start, end;
        int64_t compacted_to, producers;          /* the first producer's id is one more */
        int64_t epochs_from;                      /* those of deleted records are forgotten at once */
        int64_t checkpointed, checkpointed_start; /* what the log manager has written */
        int32_t epoch;
        int64_t epoch_starts[STEPS + 1]; /* INT64_MAX: it has nothing */
        struct lent lent[LOANS];
        bool disk_fills;
};

static int64_t below(struct history *h, int64_t n)
{
        return n > 0 ? rand_r(&h->random) % n : 0;
}

/* --- a disk that is full now and then. Linked with --wrap --- */

static struct {
        unsigned random;
        bool armed, fired;
} full;

static bool is_full(void)
{
        full.fired |= full.armed && rand_r(&full.random) % 4 == 0;
        errno = ENOSPC;
        return full.armed && full.fired;
}

ssize_t __real_pwrite64(int fd, const void *p, size_t n, off_t at);
ssize_t __wrap_pwrite64(int fd, const void *p, size_t n, off_t at);
ssize_t __real_write(int fd, const void *p, size_t n);
ssize_t __wrap_write(int fd, const void *p, size_t n);
int __real_rename(const char *from, const char *to);
int __wrap_rename(const char *from, const char *to);

ssize_t __wrap_pwrite64(int fd, const void *p, size_t n, off_t at)
{
        if (!is_full())
                return __real_pwrite64(fd, p, n, at);
        if (at > 0) /* a page that is there is written whole */
                (void)!__real_pwrite64(fd, p, n / 2, at);
        errno = ENOSPC;
        return -1;
}

ssize_t __wrap_write(int fd, const void *p, size_t n)
{
        return fd > 2 && is_full() ? -1 : __real_write(fd, p, n);
}

int __wrap_rename(const char *from, const char *to)
{
        return is_full() ? -1 : __real_rename(from, to);
}

/* May @r be? Then what was asked for has not happened. */
static bool failed(int r)
{
        if (r == 0)
                return false;
        assert_true(full.fired);
        assert_true(r == -ENOSPC || r == -EIO); /* the latter: it is to be opened again */
        return true;
}

/* --- what must be there --- */

static void check_batches(struct history *h)
{
        int64_t at = h->start;
        size_t i = 0;

        while (i < h->n && h->batches[i].end <= h->start)
                i++;
        while (i < h->n) {
                cleanup_with(buf_donep) struct buf b = {0};
                struct record_batch_iter it;
                struct record_batch batch;
                size_t n = 0;

                assert_int_equal(
                        partition_log_read(h->log, at, h->end, 300 + (size_t)below(h, 5000), true, &b, &n),
                        0);
                assert_true(n > 0);
                it = record_batch_iter(b.data, b.len);
                while (record_batch_iter_next(&it, &batch) > 0) {
                        assert_true(i < h->n);
                        assert_int_equal(record_batch_check(&batch), 0);
                        assert_int_equal(batch.base_offset, h->batches[i].base);
                        assert_int_equal(record_batch_last_offset(&batch) + 1, h->batches[i].end);
                        assert_int_equal(batch.leader_epoch, h->batches[i].epoch);
                        assert_int_equal(batch.n_records == 0, h->batches[i].empty);
                        if (batch.n_records > 0)
                                assert_int_equal(batch.base_timestamp, h->batches[i].timestamp_ms);
                        at = h->batches[i++].end;
                }
        }
}

static void check_time(struct history *h)
{
        int64_t wanted = below(h, 1200), offset, timestamp, want = -1;

        for (size_t i = 0; i < h->n && want < 0; i++)
                for (int64_t o = MAX(h->batches[i].base, h->start); o < h->batches[i].end && want < 0; o++)
                        if (!h->batches[i].empty &&
                            h->batches[i].timestamp_ms + o - h->batches[i].base >= wanted)
                                want = o;
        assert_int_equal(partition_log_find_timestamp(h->log, wanted, h->end, &offset, &timestamp), 0);
        assert_int_equal(offset, want);
}

static void check_epochs(struct history *h)
{
        for (size_t i = 0; i < h->n; i++) {
                int64_t end = h->end, got_end;
                int32_t got;

                if (h->batches[i].end <= MAX(h->start, h->epochs_from))
                        continue;
                assert_int_equal(partition_log_epoch_for_offset(h->log, h->batches[i].end),
                                 h->batches[i].epoch);
                for (int32_t e = h->epoch; e > h->batches[i].epoch; e--)
                        end = MIN(end, h->epoch_starts[e]);
                partition_log_end_offset_for_epoch(h->log, h->batches[i].epoch, &got, &got_end);
                assert_int_equal(got, h->batches[i].epoch);
                assert_int_equal(got_end, end);
        }
}

static void check(struct history *h)
{
        assert_false(partition_log_failed(h->log));
        assert_int_equal(partition_log_end_offset(h->log), h->end);
        assert_int_equal(partition_log_start_offset(h->log), h->start);
        check_batches(h);
        check_time(h);
        check_epochs(h);
}

/* --- what happens --- */

static void add(struct history *h, const struct made *m)
{
        struct batch *b = &h->batches[h->n++];

        *b = (struct batch){.base = m->base_offset,
                            .end = m->base_offset + m->n_records,
                            .timestamp_ms = m->timestamp_ms,
                            .producer_id = m->producer_id,
                            .epoch = m->epoch,
                            .sequence = m->sequence};
        h->end = b->end;
        h->epoch_starts[b->epoch] = MIN(h->epoch_starts[b->epoch], b->base);
}

static const struct batch *last_of(const struct history *h, int64_t producer_id)
{
        for (size_t i = h->n; i > 0; i--)
                if (h->batches[i - 1].producer_id == producer_id)
                        return &h->batches[i - 1];
        return NULL;
}

static int64_t producer(struct history *h, int64_t from)
{
        int64_t i = from + below(h, PRODUCERS + 1 - from);

        return i > 0 ? h->producers + i : 0;
}

static struct made next_batch(struct history *h)
{
        struct made m = {.base_offset = h->end,
                         .n_records = 1 + (int32_t)below(h, 4),
                         .value_bytes = (int32_t)below(h, 1000),
                         .timestamp_ms = below(h, 1000),
                         .producer_id = producer(h, 0),
                         .epoch = h->epoch};
        const struct batch *last = m.producer_id > 0 ? last_of(h, m.producer_id) : NULL;

        if (last)
                m.sequence = last->sequence + (int32_t)(last->end - last->base);
        return m;
}

static void lead(struct history *h)
{
        struct made m = next_batch(h);

        if (!failed(append_made(h->log, &m, m.epoch, NULL)))
                add(h, &m);
}

static void follow(struct history *h)
{
        struct made m = next_batch(h);

        if (below(h, 5) == 0 && h->n > 0 && h->batches[h->n - 1].epoch == h->epoch)
                m.base_offset += below(h, 20); /* compaction has left a gap */
        if (!failed(follow_made(h->log, &m)))
                add(h, &m);
}

static void send_again(struct history *h)
{
        int64_t id = producer(h, 1);
        const struct batch *b = last_of(h, id);
        struct log_append_info info;

        /* Of deleted records only a snapshot knows, for which there may have been no room. */
        if (!b || (h->disk_fills && b->end <= h->start))
                return;
        assert_int_equal(append_made(h->log,
                                     &(struct made){.n_records = (int32_t)(b->end - b->base),
                                                    .producer_id = id,
                                                    .sequence = b->sequence},
                                     h->epoch, &info),
                         0);
        assert_true(info.duplicate);
        assert_int_equal(info.first_offset, b->base);
}

static void begin_epoch(struct history *h)
{
        h->epoch_starts[++h->epoch] = INT64_MAX;
        assert_int_equal(partition_log_assign_epoch(h->log, h->epoch, h->end), 0);
}

static void shorten(struct history *h, int64_t end)
{
        h->end = end;
        while (h->n > 0 && h->batches[h->n - 1].end > end)
                h->n--;
}

static void cut(struct history *h)
{
        int64_t before = h->end, at = before - below(h, below(h, 3) == 0 ? h->end - h->start + 2 : 12);

        if (at < h->start)
                return;
        if (failed(partition_log_truncate_to(h->log, at)))
                return;           /* and all is still there */
        if (at < h->compacted_to) /* what they sent last before @at may not be known any more */
                h->producers += PRODUCERS;
        while (h->n > 0 && h->batches[h->n - 1].end > at)
                h->n--;
        if (at < h->end)
                h->end = h->n > 0 ? h->batches[h->n - 1].end : h->first;
        if (h->end <= h->start && at < before) { /* compaction may have taken some of the deleted ones */
                assert_true(partition_log_end_offset(h->log) <= h->start);
                shorten(h, partition_log_end_offset(h->log));
        }
        h->start = MIN(h->start, h->end);
        h->checkpointed_start = MIN(h->checkpointed_start, h->start);
}

static void start_afresh(struct history *h)
{
        h->first = h->end = h->start = MAX(h->end + below(h, 40) - 20, 0);
        assert_int_equal(partition_log_truncate_fully_and_start_at(h->log, h->end), 0);
        h->n = 0;
        h->checkpointed_start = MIN(h->checkpointed_start, h->start);
}

static void delete_records(struct history *h)
{
        h->start += below(h, (h->end - h->start) / 2 + 1);
        (void)failed(partition_log_advance_start(h->log, h->start, h->end)); /* what is deleted stays so */
}

static void retain(struct history *h)
{
        int r = partition_log_retain(h->log, 0, h->end);

        (void)failed(MIN(r, 0));
        assert_true(partition_log_start_offset(h->log) >= h->start);
        h->start = partition_log_start_offset(h->log);
        if (below(h, 2))
                (void)partition_log_reap(h->log);
}

/* The list without what is gone; what is there must have been there before. */
static void take_stock(struct history *h)
{
        int64_t at = h->start;
        size_t from = 0, kept = 0;

        while (kept < h->n && h->batches[kept].end <= h->start)
                kept++;
        from = kept;
        while (at < h->end) {
                cleanup_with(buf_donep) struct buf b = {0};
                struct record_batch_iter it;
                struct record_batch batch;
                size_t n;

                assert_int_equal(partition_log_read(h->log, at, h->end, 5000, true, &b, &n), 0);
                assert_true(n > 0);
                it = record_batch_iter(b.data, b.len);
                while (record_batch_iter_next(&it, &batch) > 0) {
                        while (from < h->n && h->batches[from].base < batch.base_offset)
                                from++;
                        assert_true(from < h->n);
                        h->batches[kept] = h->batches[from++];
                        h->batches[kept++].empty = batch.n_records == 0;
                        at = record_batch_last_offset(&batch) + 1;
                }
        }
        h->n = kept;
}

/* Records without keys go, all of them. */
static void compact(struct history *h)
{
        cleanup_with(log_compaction_freep) struct log_compaction *c = NULL;
        struct log_config compacted = h->config;
        int r;

        compacted.cleanup = CLEANUP_COMPACT;
        compacted.min_cleanable_ratio = 0;
        partition_log_set_config(h->log, &compacted);
        r = log_compaction_begin(h->log, h->end, 1000000, 1 << 16, &c);
        while (r > 0 && (r = log_compaction_step(c)) > 0) {
                r = log_compaction_swap(c);
                if (r < 0)
                        break;
        }
        (void)failed(r);
        partition_log_set_config(h->log, &h->config);
        h->compacted_to = h->end;
        take_stock(h);
}

static void flush(struct history *h)
{
        if (!failed(partition_log_flush(h->log)))
                assert_int_equal(partition_log_recovery_point(h->log), h->end);
}

static void checkpoint(struct history *h)
{
        h->checkpointed = partition_log_recovery_point(h->log);
        h->checkpointed_start = partition_log_start_is_inside(h->log) ? h->start : 0;
}

static void give_back(struct lent *l)
{
        cleanup_with(buf_donep) struct buf now = {0};
        ssize_t n;

        if (!l->loan.segment)
                return;
        assert_int_equal(buf_reserve(&now, l->loan.len), 0);
        n = pread(l->loan.fd, now.data, l->loan.len, l->loan.position);
        assert_true(n >= 0);
        assert_memory_equal(now.data, l->bytes.data, n);
        segment_loan_done(&l->loan);
        buf_done(&l->bytes);
        *l = (struct lent){0};
}

/* @was_cut: it failed in the middle of a truncation. */
static void open_again(struct history *h, bool clean, bool was_cut)
{
        /* To complete an exchange of segments that was interrupted takes new names. */
        bool fills = h->disk_fills && !partition_log_failed(h->log) && below(h, 3) == 0;

        for (size_t i = 0; i < LOANS; i++)
                give_back(&h->lent[i]);
        h->log = partition_log_unref(h->log);
        full.armed = fills;
        h->log = open_log(h->dir, &h->config, h->checkpointed, clean);
        full.armed = false;
        assert_int_equal(partition_log_restore_start(h->log, h->checkpointed_start), 0);
        if (was_cut)
                shorten(h, partition_log_end_offset(h->log));
        /* Records that were deleted a moment ago may be back. */
        assert_true(partition_log_start_offset(h->log) <= h->start);
        if (partition_log_start_offset(h->log) < h->start) {
                h->start = partition_log_start_offset(h->log);
                take_stock(h);
        }
}

static void reopen(struct history *h)
{
        bool clean = below(h, 2);

        if (clean) {
                flush(h);
                assert_int_equal(partition_log_close(h->log), 0);
                checkpoint(h);
        }
        open_again(h, clean, false);
}

static void lend(struct history *h)
{
        struct lent *l = &h->lent[below(h, LOANS)];
        size_t n = 0, copied = 0;

        give_back(l);
        assert_int_equal(partition_log_read_or_lend(h->log, h->start, h->end, 1 << 20, true, &l->bytes, &n,
                                                    &l->loan, NULL),
                         0);
        if (l->loan.segment)
                assert_int_equal(partition_log_read(h->log, h->start, h->end, n, true, &l->bytes, &copied),
                                 0);
        else
                buf_done(&l->bytes);
        assert_true(!l->loan.segment || copied == n);
}

static const struct {
        const char *name;
        void (*fn)(struct history *h);
        int share;
} steps[] = {
#define STEP(fn, share)                                                                                      \
        {                                                                                                    \
#fn, fn, share                                                                               \
        }
        STEP(lead, 40),   STEP(follow, 20),      STEP(send_again, 8),     STEP(begin_epoch, 3),
        STEP(cut, 6),     STEP(start_afresh, 1), STEP(delete_records, 1), STEP(retain, 3),
        STEP(flush, 4),   STEP(checkpoint, 3),   STEP(reopen, 4),         STEP(lend, 6),
        STEP(compact, 2),
#undef STEP
};

static void step(struct history *h)
{
        int64_t all = 0, at;
        size_t i = 0;

        for (size_t k = 0; k < ARRAY_SIZE(steps); k++)
                all += steps[k].share;
        for (at = below(h, all); at >= steps[i].share; i++)
                at -= steps[i].share;
        if (getenv("STEPDOWN_SEED"))
                print_message("%s start %d end %d epoch %d\n", steps[i].name, (int)h->start, (int)h->end,
                              h->epoch);
        full.fired = false;
        full.armed =
                h->disk_fills && steps[i].fn != reopen && steps[i].fn != start_afresh && below(h, 5) == 0;
        steps[i].fn(h);
        full.armed = false;
        if (partition_log_failed(h->log)) {
                open_again(h, false, steps[i].fn == cut);
                take_stock(h);
        }
        for (int32_t e = 0; e <= h->epoch; e++)
                if (h->epoch_starts[e] >= h->end)
                        h->epoch_starts[e] = INT64_MAX;
        h->epochs_from = MIN(MAX(h->epochs_from, h->start), h->end);
}

static void any_history_leaves_what_it_should(void **state)
{
        const char *only = getenv("STEPDOWN_SEED");
        static struct history h;
        int32_t first = 1;

        if (only)
                assert_int_equal(parse_int32(only, 1, INT32_MAX, &first), 0);
        for (int32_t seed = first; seed <= HISTORIES || only; seed++) {
                char dir[256];

                (void)snprintf(dir, sizeof(dir), "%s-%d", tmpdir_path(state, "t"), seed);
                print_message("STEPDOWN_SEED=%d\n", seed);
                h = (struct history){.dir = dir,
                                     .random = (unsigned)seed,
                                     .config = small_config(),
                                     .epoch_starts = {INT64_MAX}};
                h.config.segment_bytes = 500 + below(&h, 3) * 20000;
                h.disk_fills = below(&h, 2);
                full.random = (unsigned)seed;
                h.config.retention_bytes = below(&h, 2) ? 30000 : -1;
                h.log = open_log(dir, &h.config, 0, false);
                for (int i = 0; i < STEPS; i++) {
                        step(&h);
                        check(&h);
                }
                for (size_t i = 0; i < LOANS; i++)
                        give_back(&h.lent[i]);
                partition_log_free(h.log);
                if (only)
                        break;
        }
}

static int setup(void **state)
{
        slog_set_level((enum slog_level)0);
        return memdir_setup(state);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(any_history_leaves_what_it_should, setup, tmpdir_teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
