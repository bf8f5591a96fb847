/* A flipped bit in the base offset of a batch never reaches a reader, and is repaired from a
 * second log with the same history. */
#include "log_testing.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>

#include "base/slog.h"
#include "log/log_compaction.h"
#include "log/log_cut.h"
#include "log/log_damage.h"
#include "log/log_repair.h"
#include "log/partition_log_internal.h"

#define BASE_OFFSET_LAST_BYTE   7
#define MAX_TIMESTAMP_LAST_BYTE 42

/* Batches of two records: alone between gaps, in runs, and at both ends of each segment. */
static const int64_t BASES[] = {5, 16, 18, 20, 32, 47, 49, 64, 66, 68, 70, 90, 104, 106, 128, 130};

enum moment { RUNNING, STOPPED, KILLED, KILLED_AFTER_SYNC, N_MOMENTS };

struct pair {
        char dir[PATH_MAX];
        struct log_config config;
        struct partition_log *log, *peer;
        int32_t value_bytes;
};

static int64_t base_of(const struct pair *p, size_t i)
{
        return p->config.cleanup & CLEANUP_COMPACT ? BASES[i] : 2 * (int64_t)i;
}

static void follow_from(const struct pair *p, struct partition_log *l)
{
        for (size_t i = 0; i < ARRAY_SIZE(BASES); i++)
                if (base_of(p, i) >= partition_log_end_offset(l))
                        assert_int_equal(follow_made(l, &(struct made){.base_offset = base_of(p, i),
                                                                       .n_records = 2,
                                                                       .value_bytes = p->value_bytes,
                                                                       .timestamp_ms = 10 * base_of(p, i),
                                                                       .epoch = 1}),
                                         0);
}

/* What this process has just written is not checked. */
static void age(struct partition_log *l)
{
        for (size_t i = 0; i < l->segments.n; i++)
                l->segments.items[i]->warmth.fresh_ms = 0;
}

static void pair_open_as(struct pair *p, void **state, int32_t value_bytes, bool has_gaps)
{
        static int number;
        char name[32];

        slog_set_level((enum slog_level)0);
        *p = (struct pair){.config = small_config(), .value_bytes = value_bytes};
        p->config.cleanup = has_gaps ? CLEANUP_COMPACT : CLEANUP_DELETE;
        p->config.index_interval_bytes = has_gaps ? INT32_MAX : 0;
        p->config.segment_bytes = 6 * (2 * value_bytes + 90);
        (void)snprintf(name, sizeof(name), "peer-%d", number);
        p->peer = open_log(tmpdir_path(state, name), &p->config, 0, false);
        (void)snprintf(p->dir, sizeof(p->dir), "%s/t-%d", (const char *)*state, number++);
        p->log = open_log(p->dir, &p->config, 0, false);
        follow_from(p, p->peer);
        follow_from(p, p->log);
        assert_int_equal(p->log->segments.n, 3);
        age(p->log);
}

static void pair_open(struct pair *p, void **state, int32_t value_bytes)
{
        pair_open_as(p, state, value_bytes, true);
}

static void pair_close(struct pair *p)
{
        delete_log(p->log);
        delete_log(p->peer);
}

static void flip(const struct pair *p, int64_t segment, const char *suffix, int64_t position, int bit)
{
        cleanup_with(closep) int fd = -1;
        char path[PATH_MAX];
        uint8_t byte = 0;

        assert_int_equal(segment_path(p->dir, segment, suffix, path), 0);
        fd = open(path, O_RDWR | O_CLOEXEC);
        assert_int_equal(pread(fd, &byte, 1, position), 1);
        byte ^= (uint8_t)(1U << bit);
        assert_int_equal(pwrite(fd, &byte, 1, position), 1);
}

static void move_batch(const struct pair *p, int64_t base_offset, int bit)
{
        int64_t next;
        cleanup_with(segment_unrefp) struct segment *s = log_segment_for(p->peer, base_offset, &next);
        struct batch_meta b;

        assert_int_equal(segment_locate(s, base_offset, &b), 0);
        flip(p, s->base_offset, SEGMENT_SUFFIX_LOG, b.position + BASE_OFFSET_LAST_BYTE, bit);
}

/* Each read returns the beginning of what the peer returns, or an error. Returns how many fail. */
static int count_unreadable(const struct pair *p, int64_t end)
{
        cleanup_with(buf_donep) struct buf own = {0}, right = {0};
        int unreadable = 0;

        for (int64_t offset = 0; offset < end; offset++) {
                size_t n = 0, n_right = 0;
                int r;

                own.len = right.len = 0;
                r = partition_log_read(p->log, offset, end, offset % 2 ? 1 : SIZE_MAX, true, &own, &n);
                unreadable += r == -EBADMSG;
                if (r == -EBADMSG)
                        continue;
                assert_int_equal(r, 0);
                assert_int_equal(partition_log_read(p->peer, offset, end, SIZE_MAX, true, &right, &n_right),
                                 0);
                assert_true(n <= n_right && (n > 0 || end < partition_log_end_offset(p->peer)));
                if (n > 0)
                        assert_memory_equal(own.data, right.data, n);
        }
        return unreadable;
}

/* Each search by time returns what the peer returns, or an error. */
static void check_searches(const struct pair *p, int64_t end)
{
        for (size_t i = 0; i < ARRAY_SIZE(BASES) && base_of(p, i) < end; i++) {
                int64_t offset = 0, timestamp = 0;
                int r = partition_log_find_timestamp(p->log, 10 * base_of(p, i), end, &offset, &timestamp);

                if (r == -EBADMSG)
                        continue;
                assert_int_equal(r, 0);
                assert_int_equal(offset, base_of(p, i));
        }
}

static void repair(const struct pair *p)
{
        cleanup_with(buf_donep) struct buf data = {0};
        struct log_repair *job = NULL;
        struct log_missing missing;
        size_t n = 0;
        int r;

        while (log_repair_begin(p->log, 0, &job) > 0) {
                while ((r = log_repair_step(job, &missing)) != LOG_REPAIR_WRITTEN) {
                        assert_true(r >= 0);
                        if (r != LOG_REPAIR_MISSING)
                                continue;
                        data.len = 0;
                        assert_int_equal(
                                partition_log_read(p->peer, missing.from, INT64_MAX, 1, true, &data, &n), 0);
                        assert_int_equal(log_repair_supply(job, data.data, n), 1);
                }
                assert_int_equal(log_repair_swap(job), 0);
                job = log_repair_free(job);
        }
}

/* As a follower does: it drops what is suspect, catches up, and repairs what its reads have found. */
static int heal(const struct pair *p)
{
        const int64_t end = partition_log_end_offset(p->peer),
                      trusted = partition_log_take_trusted_end(p->log);
        int unreadable = count_unreadable(p, MIN(trusted, end));

        check_searches(p, MIN(trusted, end));
        assert_int_equal(partition_log_truncate_to(p->log, trusted), 0);
        follow_from(p, p->log);
        age(p->log);
        (void)count_unreadable(p, end);
        repair(p);
        assert_int_equal(partition_log_end_offset(p->log), end);
        assert_int_equal(count_unreadable(p, end), 0);
        assert_false(partition_log_is_damaged(p->log));
        return unreadable;
}

static void move_at(struct pair *p, enum moment when, int64_t base_offset, int bit)
{
        if (when == KILLED_AFTER_SYNC)
                assert_int_equal(partition_log_flush(p->log), 0);
        if (when == STOPPED)
                p->log = partition_log_free(p->log);
        else if (when != RUNNING)
                p->log = partition_log_unref(p->log);
        move_batch(p, base_offset, bit);
        if (when != RUNNING)
                p->log = open_log(p->dir, &p->config, when == KILLED ? 0 : partition_log_end_offset(p->peer),
                                  when == STOPPED);
}

static void move_each_batch(void **state, bool has_gaps)
{
        for (enum moment when = 0; when < N_MOMENTS; when++)
                for (size_t i = 0; i < ARRAY_SIZE(BASES); i++)
                        for (int bit = 0; bit < 6; bit++) {
                                struct pair p;

                                pair_open_as(&p, state, 10, has_gaps);
                                move_at(&p, when, base_of(&p, i), bit);
                                (void)heal(&p);
                                pair_close(&p);
                        }
}

static void no_reader_gets_a_batch_at_a_wrong_offset(void **state)
{
        move_each_batch(state, true);
}

static void nor_does_one_in_a_log_without_gaps(void **state)
{
        move_each_batch(state, false);
}

static void a_search_does_not_pass_a_batch_whose_timestamp_was_lowered(void **state)
{
        for (size_t i = 0; i < 2 * ARRAY_SIZE(BASES); i++) {
                const int64_t base = BASES[i / 2], newest = 10 * base + 1;
                const int bit = 63 - __builtin_clzll((uint64_t)newest);
                int64_t offset = 0, timestamp = 0, next;
                struct batch_meta b;
                struct pair p;

                pair_open(&p, state, 10);
                cleanup_with(segment_unrefp) struct segment *s = log_segment_for(p.peer, base, &next);

                assert_int_equal(segment_locate(s, base, &b), 0);
                if (i % 2)
                        p.log = partition_log_free(p.log);
                flip(&p, s->base_offset, SEGMENT_SUFFIX_LOG, b.position + MAX_TIMESTAMP_LAST_BYTE - bit / 8,
                     bit % 8);
                if (i % 2)
                        p.log = open_log(p.dir, &p.config, INT64_MAX, true);
                assert_int_equal(partition_log_find_timestamp(p.log, newest, INT64_MAX, &offset, &timestamp),
                                 -EBADMSG);
                s = segment_unref(s);
                pair_close(&p);
        }
}

static void a_sound_last_batch_behind_a_gap_leaves_no_cut_file(void **state)
{
        struct pair p;

        pair_open(&p, state, 10);
        assert_int_equal(follow_made(p.log, &(struct made){.base_offset = 140, .epoch = 1}), 0);
        assert_int_equal(partition_log_flush(p.log), 0);
        partition_log_unref(p.log);
        p.log = open_log(p.dir, &p.config, 141, false);
        assert_int_equal(partition_log_end_offset(p.log), 141);
        assert_int_equal(count_files(p.dir, ".cut"), 0);
        pair_close(&p);
}

static void a_sound_log_is_not_suspect_after_a_restart(void **state)
{
        for (enum moment when = STOPPED; when < N_MOMENTS; when++) {
                struct pair p;

                pair_open(&p, state, 10);
                move_batch(&p, 32, 0);
                move_at(&p, when, 32, 0); /* back again */
                assert_int_equal(partition_log_trusted_end(p.log), partition_log_end_offset(p.peer));
                assert_int_equal(heal(&p), 0);
                pair_close(&p);
        }
}

/* Only an entry that describes another possible log can block records, and the repair then replaces it. */
static void a_flipped_index_entry_is_ignored_or_repaired(void **state)
{
        const int n_bits = 5 * OFFSET_INDEX_ENTRY * 8;
        int blocked = 0;

        for (int bit = 0; bit < n_bits; bit++) {
                struct pair p;

                pair_open(&p, state, 10);
                flip(&p, 0, SEGMENT_SUFFIX_INDEX, bit / 8, bit % 8);
                blocked += heal(&p) > 0;
                pair_close(&p);
        }
        assert_in_range(blocked, 1, n_bits / 20);
}

static void a_moved_batch_is_not_lent(void **state)
{
        cleanup_with(buf_donep) struct buf out = {0};
        struct segment_loan loan = {0};
        struct pair p;
        size_t n = 0;

        pair_open(&p, state, 20000);
        assert_int_equal(partition_log_read_or_lend(p.log, 32, 47, SIZE_MAX, true, &out, &n, &loan, NULL), 0);
        assert_non_null(loan.segment);
        segment_loan_done(&loan);
        move_batch(&p, 32, 3);
        assert_int_equal(partition_log_read_or_lend(p.log, 40, 47, SIZE_MAX, true, &out, &n, &loan, NULL),
                         -EBADMSG);
        assert_null(loan.segment);
        pair_close(&p);
}

static void a_search_by_time_does_not_return_a_wrong_offset(void **state)
{
        int64_t offset = 0, timestamp = 0;
        struct pair p;

        pair_open(&p, state, 10);
        move_batch(&p, 32, 3);
        assert_int_equal(partition_log_find_timestamp(p.log, 320, INT64_MAX, &offset, &timestamp), -EBADMSG);
        assert_true(heal(&p) > 0);
        assert_int_equal(partition_log_find_timestamp(p.log, 320, INT64_MAX, &offset, &timestamp), 0);
        assert_int_equal(offset, 32);
        pair_close(&p);
}

static void compaction_does_not_confirm_a_wrong_offset(void **state)
{
        struct log_compaction *c = NULL;
        struct pair p;

        pair_open(&p, state, 10);
        assert_int_equal(partition_log_flush(p.log), 0);
        move_batch(&p, 32, 3);
        assert_int_equal(log_compaction_begin(p.log, INT64_MAX, INT32_MAX, 1 << 16, &c), 1);
        assert_int_equal(log_compaction_step(c), -EBADMSG);
        log_compaction_free(c);
        assert_true(partition_log_is_damaged(p.log));
        pair_close(&p);
}

static void append_keyed(struct partition_log *l, uint8_t key)
{
        const struct record_batch_spec spec = RECORD_BATCH_SPEC_PLAIN;
        const struct record_spec record = {.key = {.data = &key, .len = 1},
                                           .value = {.data = &key, .len = 1}};
        cleanup_with(buf_donep) struct buf b = {0};
        struct log_append_info info;

        assert_int_equal(record_batch_build(&spec, &record, 1, &b), 0);
        assert_int_equal(partition_log_append_leader(l, b.data, b.len, 1, 0, &info), 0);
}

static void compact(struct partition_log *l)
{
        cleanup_with(log_compaction_freep) struct log_compaction *c = NULL;
        int r;

        assert_int_equal(log_compaction_begin(l, INT64_MAX, 0, 1 << 16, &c), 1);
        while ((r = log_compaction_step(c)) > 0)
                assert_int_equal(log_compaction_swap(c), 0);
        assert_int_equal(r, 0);
}

/* As after a compaction by Apache Kafka. */
static void an_unchanged_segment_gains_the_index_entries_of_its_gaps(void **state)
{
        struct log_config c = small_config();
        char dir[PATH_MAX], index[PATH_MAX];
        struct partition_log *l;

        c.cleanup = CLEANUP_COMPACT;
        c.segment_bytes = 600;
        c.index_interval_bytes = INT32_MAX;
        (void)snprintf(dir, sizeof(dir), "%s", tmpdir_path(state, "t-0"));
        assert_int_equal(segment_path(dir, 0, SEGMENT_SUFFIX_INDEX, index), 0);
        l = open_log(dir, &c, 0, false);
        for (uint8_t i = 0; l->segments.n < 2; i++)
                append_keyed(l, i == 2 ? 1 : i);
        assert_int_equal(partition_log_flush(l), 0);
        compact(l);
        assert_int_equal(file_size(index), 2 * OFFSET_INDEX_ENTRY);
        partition_log_free(l);

        file_write(index, "", 0);
        l = open_log(dir, &c, INT64_MAX, true);
        compact(l);
        assert_int_equal(file_size(index), 2 * OFFSET_INDEX_ENTRY);
        partition_log_free(l);
}

/* The time index has no entries at gaps, so it can end long before the offset index. */
static void a_truncation_keeps_the_largest_timestamp(void **state)
{
        struct pair p;

        pair_open(&p, state, 10);
        log_active(p.log)->index_interval_bytes = 0;
        assert_int_equal(
                follow_made(p.log, &(struct made){.base_offset = 132, .timestamp_ms = 2000, .epoch = 1}), 0);
        log_active(p.log)->index_interval_bytes = INT32_MAX;
        p.log->config.segment_bytes = INT32_MAX;
        for (int64_t i = 0; i < 4; i++)
                assert_int_equal(follow_made(p.log, &(struct made){.base_offset = 140 + 10 * i,
                                                                   .timestamp_ms = i == 0 ? 9000 : 3000,
                                                                   .epoch = 1}),
                                 0);
        assert_int_equal(partition_log_truncate_to(p.log, 170), 0);
        assert_int_equal(log_active(p.log)->max_timestamp, 9000);
        pair_close(&p);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
#define T(name) cmocka_unit_test_setup_teardown(name, memdir_setup, tmpdir_teardown)
                T(no_reader_gets_a_batch_at_a_wrong_offset),
                T(nor_does_one_in_a_log_without_gaps),
                T(a_search_does_not_pass_a_batch_whose_timestamp_was_lowered),
                T(a_sound_last_batch_behind_a_gap_leaves_no_cut_file),
                T(a_sound_log_is_not_suspect_after_a_restart),
                T(a_flipped_index_entry_is_ignored_or_repaired),
                T(a_moved_batch_is_not_lent),
                T(a_search_by_time_does_not_return_a_wrong_offset),
                T(compaction_does_not_confirm_a_wrong_offset),
                T(an_unchanged_segment_gains_the_index_entries_of_its_gaps),
                T(a_truncation_keeps_the_largest_timestamp),
#undef T
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
