/* Seeded histories of transactions, against a model of what a read_committed consumer must see. */
#include "log_testing.h"

#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/slog.h"
#include "log/log_compaction.h"
#include "log/partition_log_internal.h"
#include "wire/txn_marker.h"

#define PRODUCERS 3
#define KEYS      4
#define STEPS     300
#define PLAIN     (-1)

enum fate { OPEN, COMMITTED, ABORTED, MARKER };

struct history {
        const char *dir;
        struct log_config config;
        struct partition_log *log;
        unsigned random;
        int64_t now_ms, end, compacted_end;
        struct {
                int producer, key;
                enum batch_marker marker;
        } at[STEPS + PRODUCERS]; /* one batch for each offset */
};

static int pick(struct history *h, int n)
{
        return rand_r(&h->random) % n;
}

static enum fate fate_of(const struct history *h, int64_t offset)
{
        if (h->at[offset].marker != MARKER_NONE)
                return MARKER;
        for (int64_t i = offset; h->at[offset].producer != PLAIN && i < h->end; i++)
                if (h->at[i].producer == h->at[offset].producer && h->at[i].marker != MARKER_NONE)
                        return h->at[i].marker == MARKER_COMMIT ? COMMITTED : ABORTED;
        return h->at[offset].producer == PLAIN ? COMMITTED : OPEN;
}

static int64_t stable_offset(const struct history *h)
{
        int64_t offset = 0;

        while (offset < h->end && fate_of(h, offset) != OPEN)
                offset++;
        return offset;
}

static bool is_replaced(const struct history *h, int64_t offset)
{
        for (int64_t i = offset + 1; i < h->compacted_end; i++)
                if (h->at[i].key == h->at[offset].key && fate_of(h, i) == COMMITTED)
                        return true;
        return false;
}

/* Half of the batches arrive as a follower's. */
static void append(struct history *h, int producer, enum batch_marker marker)
{
        struct record_batch_spec spec = RECORD_BATCH_SPEC_PLAIN;
        cleanup_with(buf_donep) struct buf b = {0};
        uint8_t key = (uint8_t)pick(h, KEYS);
        struct log_append_info info;

        if (producer != PLAIN)
                spec = (struct record_batch_spec){.producer_id = producer,
                                                  .attributes = RECORD_ATTR_TRANSACTIONAL};
        if (marker != MARKER_NONE)
                assert_int_equal(
                        txn_marker_build(&(struct txn_marker){producer, 0, 0, marker == MARKER_COMMIT},
                                         h->now_ms, &b),
                        0);
        else
                assert_int_equal(record_batch_build(&spec,
                                                    &(struct record_spec){h->now_ms, {&key, 1}, {&key, 1}}, 1,
                                                    &b),
                                 0);
        record_batch_set_base_offset(b.data, h->end);
        record_batch_set_leader_epoch(b.data, 1);
        assert_int_equal(
                pick(h, 2) ? partition_log_append_follower(h->log, b.data, b.len, &info)
                           : partition_log_append_coordinator(h->log, b.data, b.len, 1, h->now_ms, &info),
                0);
        h->at[h->end].producer = producer;
        h->at[h->end].key = key;
        h->at[h->end++].marker = marker;
}

/* One fetch, filtered as Kafka's consumer filters it. Returns the next offset. */
static int64_t consume(struct history *h, int64_t offset, int64_t bound, bool *seen)
{
        cleanup_with(buf_donep) struct buf bytes = {0}, list = {0};
        bool aborting[PRODUCERS] = {0};
        struct record_batch_iter it;
        struct record_batch b;
        struct txn_marker m;
        size_t n;

        assert_int_equal(partition_log_read_or_lend(h->log, offset, bound, (size_t)pick(h, 600), true, &bytes,
                                                    &n, NULL, &list),
                         0);
        for (it = record_batch_iter(bytes.data, n); record_batch_iter_next(&it, &b) > 0;
             offset = b.base_offset + 1) {
                for (size_t i = 0; i < list.len / sizeof(struct aborted_txn); i++) {
                        struct aborted_txn *t = (struct aborted_txn *)list.data + i;

                        if (t->first_offset <= b.base_offset) {
                                aborting[t->producer_id] = true;
                                t->first_offset = INT64_MAX;
                        }
                }
                if (txn_marker_parse(&b, &m))
                        aborting[m.producer_id] &= m.commit;
                else
                        seen[b.base_offset] =
                                b.n_records > 0 && (b.producer_id < 0 || !aborting[b.producer_id]);
        }
        return n > 0 ? offset : bound;
}

static void check(struct history *h)
{
        int64_t stable = stable_offset(h);
        bool seen[ARRAY_SIZE(h->at)] = {0};

        assert_int_equal(partition_log_stable_offset(h->log, h->end), stable);
        for (int64_t offset = partition_log_start_offset(h->log); offset < stable;)
                offset = consume(h, offset, stable, seen);
        for (int64_t offset = 0; offset < stable; offset++)
                if (fate_of(h, offset) != COMMITTED)
                        assert_false(seen[offset]);
                else
                        assert_true(seen[offset] || is_replaced(h, offset));
}

static void compact(struct history *h)
{
        cleanup_with(log_compaction_freep) struct log_compaction *c = NULL;
        int r;

        h->now_ms += 1000;
        assert_int_equal(partition_log_flush(h->log), 0);
        r = log_compaction_begin(h->log, h->end, h->now_ms, 1 << 16, &c);
        while (r > 0 && (r = log_compaction_step(c)) > 0)
                assert_int_equal(log_compaction_swap(c), 0);
        assert_int_equal(r, 0);
        h->compacted_end = h->end; /* committed, so never truncated */
}

static void for_files(struct history *h, const char *suffix, void (*fn)(struct history *h, const char *path))
{
        char pattern[600];
        glob_t found;

        (void)snprintf(pattern, sizeof(pattern), "%s/*%s", h->dir, suffix);
        if (glob(pattern, 0, NULL, &found) != 0)
                return;
        for (size_t i = 0; i < found.gl_pathc; i++)
                fn(h, found.gl_pathv[i]);
        globfree(&found);
}

static void remove_some(struct history *h, const char *path)
{
        if (pick(h, 2))
                assert_int_equal(unlink(path), 0);
}

/* As after a release without transactions has appended to the log. */
static void outdate(struct history *h, const char *path)
{
        (void)h;
        assert_int_equal(truncate(path, 0), 0);
        assert_int_equal(utimensat(AT_FDCWD, path, (struct timespec[2]){{1, 0}, {1, 0}}, 0), 0);
}

static void empty_snapshot(struct history *h, const char *path)
{
        cleanup_with(producer_state_freep) struct producer_state *none = producer_state_new();
        cleanup_with(buf_donep) struct buf bytes = {0};

        (void)h;
        assert_int_equal(producer_state_encode(none, &bytes), 0);
        file_write(path, bytes.data, bytes.len);
}

static void reopen(struct history *h)
{
        int64_t recovery_point = partition_log_recovery_point(h->log);
        int how = pick(h, 4);

        h->log = how == 0 ? partition_log_unref(h->log) : partition_log_free(h->log);
        if (how == 1)
                for_files(h, SEGMENT_SUFFIX_TXNINDEX, remove_some);
        if (how == 2) {
                for_files(h, SEGMENT_SUFFIX_TXNINDEX, outdate);
                for_files(h, LOG_SUFFIX_SNAPSHOT, empty_snapshot);
        }
        h->log = open_log(h->dir, &h->config, recovery_point, how != 0);
}

static void step(struct history *h)
{
        int what = pick(h, 100);

        if (what < 55) {
                append(h, pick(h, PRODUCERS + 1) - 1, MARKER_NONE);
        } else if (what < 85) {
                append(h, pick(h, PRODUCERS), pick(h, 2) ? MARKER_COMMIT : MARKER_ABORT);
        } else if (what < 88) {
                assert_int_equal(partition_log_flush(h->log), 0);
        } else if (what < 91) {
                h->end = MAX(h->compacted_end, h->end - pick(h, 12));
                assert_int_equal(partition_log_truncate_to(h->log, h->end), 0);
        } else if (what < 94) {
                compact(h);
        } else {
                reopen(h);
        }
        if (what >= 85)
                check(h);
}

static void start(struct history *h, void **state, unsigned seed)
{
        char name[16];

        slog_set_level(SLOG_ERROR);
        (void)snprintf(name, sizeof(name), "t-%u", seed);
        *h = (struct history){
                .dir = tmpdir_path(state, name), .config = small_config(), .random = seed, .now_ms = 1000};
        h->config.cleanup = CLEANUP_COMPACT;
        h->config.segment_bytes = 500;
        h->config.min_cleanable_ratio = 0;
        h->config.delete_retention_ms = 500;
        h->log = open_log(h->dir, &h->config, 0, false);
}

static void consumers_see_exactly_what_was_committed(void **state)
{
        for (unsigned seed = 1; seed <= 40; seed++) {
                struct history h;

                start(&h, state, seed);
                for (int i = 0; i < STEPS; i++)
                        step(&h);
                check(&h);
                partition_log_free(h.log);
        }
}

static void a_transaction_is_stable_when_its_marker_is_replicated(void **state)
{
        struct history h;

        start(&h, state, 1);
        append(&h, PLAIN, MARKER_NONE);
        append(&h, 0, MARKER_NONE);
        append(&h, 0, MARKER_COMMIT);
        partition_log_note_high_watermark(h.log, 2);
        assert_int_equal(partition_log_stable_offset(h.log, 2), 1);
        assert_int_equal(partition_log_stable_offset(h.log, 3), 3);
        partition_log_free(h.log);
}

static void compaction_ends_with_neither_aborted_records_nor_their_markers(void **state)
{
        struct history h;

        start(&h, state, 1);
        for (int i = 0; i < 100; i++)
                append(&h, 0, i % 2 ? MARKER_ABORT : MARKER_NONE);
        for (int i = 0; i < 6; i++)
                compact(&h);
        check(&h);
        assert_in_range(partition_log_size_bytes(h.log), 1, 2 * h.config.segment_bytes);
        partition_log_free(h.log);
}

static void a_rebuild_does_not_reopen_a_transaction_whose_marker_is_gone(void **state)
{
        struct history h;

        start(&h, state, 1);
        append(&h, 0, MARKER_NONE);
        assert_int_equal(log_roll(h.log), 0);
        append(&h, 0, MARKER_ABORT);
        assert_int_equal(partition_log_advance_start(h.log, 1, h.end), 0);
        for (int i = 0; i < 20; i++)
                append(&h, 1, i % 2 ? MARKER_COMMIT : MARKER_NONE);
        for (int i = 0; i < 6; i++)
                compact(&h);
        h.log = partition_log_free(h.log);
        for_files(&h, SEGMENT_SUFFIX_TXNINDEX, outdate);
        h.log = open_log(h.dir, &h.config, h.end, true);
        assert_int_equal(partition_log_stable_offset(h.log, h.end), h.end);
        check(&h);
        partition_log_free(h.log);
}

/* A rebuild at every start would read the whole log. It would also lose this entry, which no marker backs. */
static void an_index_is_trusted_after_a_clean_shutdown_and_after_a_crash(void **state)
{
        const struct aborted_txn planted = {2, 0, 1, 2};
        struct history h;

        start(&h, state, 1);
        append(&h, PLAIN, MARKER_NONE);
        append(&h, PLAIN, MARKER_NONE);
        assert_int_equal(txn_index_replace(log_active(h.log), &planted, 1), 0);
        for (int i = 0; i < 20; i++) {
                append(&h, 0, i % 2 ? MARKER_COMMIT : MARKER_NONE);
                assert_int_equal(partition_log_flush(h.log), 0);
                h.log = i % 3 ? partition_log_free(h.log) : partition_log_unref(h.log);
                h.log = open_log(h.dir, &h.config, h.end, i % 3);
        }
        assert_int_equal(h.log->segments.items[0]->txns.n, 1);
        partition_log_free(h.log);
}

static void an_index_of_several_blocks_survives_truncations_and_restarts(void **state)
{
        struct history h;

        start(&h, state, 1);
        h.config.segment_bytes = 1 << 20;
        partition_log_set_config(h.log, &h.config);
        for (int i = 0; i < 250; i++)
                append(&h, 0, i % 2 ? MARKER_ABORT : MARKER_NONE);
        while (h.end > 234) {
                assert_int_equal(partition_log_truncate_to(h.log, --h.end), 0);
                check(&h);
                assert_int_equal(log_active(h.log)->txns.n, h.end / 2);
                reopen(&h);
                check(&h);
        }
        partition_log_free(h.log);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, memdir_setup, tmpdir_teardown)

int main(void)
{
        const struct CMUnitTest tests[] = {
                TEST(consumers_see_exactly_what_was_committed),
                TEST(a_transaction_is_stable_when_its_marker_is_replicated),
                TEST(compaction_ends_with_neither_aborted_records_nor_their_markers),
                TEST(a_rebuild_does_not_reopen_a_transaction_whose_marker_is_gone),
                TEST(an_index_is_trusted_after_a_clean_shutdown_and_after_a_crash),
                TEST(an_index_of_several_blocks_survives_truncations_and_restarts),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
