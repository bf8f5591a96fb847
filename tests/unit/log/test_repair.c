/* Damage is found, never served or skipped, and repaired from a second log with the same history. */
#include "log_testing.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/slog.h"
#include "log/log_compaction.h"
#include "log/log_cut.h"
#include "log/log_damage.h"
#include "log/log_manager.h"
#include "log/log_reindex.h"
#include "log/log_repair.h"
#include "log/log_damage_internal.h"
#include "wire/txn_marker.h"

#define BATCHES   60
#define PRODUCERS 3

enum moment { RUNNING, STOPPED, CRASHED, N_MOMENTS };

struct pair {
        char dir[PATH_MAX];
        struct log_config config;
        struct partition_log *log, *peer;
        int64_t bases[32]; /* of the segments, as they were written */
        size_t n;
};

/* Transactions of three producers that overlap and cross segments; every other one is aborted. */
static void fill(struct partition_log *l, bool transactional)
{
        for (int i = 0; i < BATCHES; i++) {
                struct made m = {.n_records = 2, .value_bytes = 40, .timestamp_ms = i};
                cleanup_with(buf_donep) struct buf b = {0};
                struct log_append_info info;
                int64_t producer = 1 + i % PRODUCERS;

                if (transactional) {
                        m.producer_id = producer;
                        m.attributes = RECORD_ATTR_TRANSACTIONAL;
                }
                if (transactional && i % 4 == 3)
                        assert_int_equal(
                                txn_marker_build(&(struct txn_marker){producer, 0, 0, i % 8 == 3}, i, &b), 0);
                else
                        make_batch(&b, &m);
                assert_int_equal(partition_log_append_coordinator(l, b.data, b.len, 2 + i / 25, i, &info), 0);
        }
        assert_int_equal(partition_log_flush(l), 0);
}

static void pair_open(struct pair *p, void **state, bool transactional)
{
        static int number;
        char name[32];

        slog_set_level((enum slog_level)0);
        *p = (struct pair){.config = small_config()};
        p->config.segment_bytes = 1200;
        (void)snprintf(name, sizeof(name), "peer-%d", number);
        p->peer = open_log(tmpdir_path(state, name), &p->config, 0, false);
        (void)snprintf(p->dir, sizeof(p->dir), "%s/t-%d", (const char *)*state, number++);
        p->log = open_log(p->dir, &p->config, 0, false);
        fill(p->peer, transactional);
        fill(p->log, transactional);
        for (; p->n < p->log->segments.n; p->n++)
                p->bases[p->n] = p->log->segments.items[p->n]->base_offset;
        assert_true(p->n >= 6);
}

static void pair_close(struct pair *p)
{
        partition_log_free(p->log);
        partition_log_free(p->peer);
}

static const char *file_of(const struct pair *p, size_t segment, const char *suffix)
{
        static char path[PATH_MAX];

        assert_int_equal(segment_path(p->dir, p->bases[segment], suffix, path), 0);
        return path;
}

static void remove_segment(const struct pair *p, size_t segment)
{
        static const char *const suffixes[] = {".log", ".index", ".timeindex", ".txnindex", ".snapshot"};

        for (size_t i = 0; i < ARRAY_SIZE(suffixes); i++)
                (void)unlink(file_of(p, segment, suffixes[i]));
}

static void flip(const char *path, int64_t bit)
{
        cleanup_with(closep) int fd = open(path, O_RDWR | O_CLOEXEC);
        uint8_t byte = 0;

        assert_int_equal(pread(fd, &byte, 1, bit / 8), 1);
        byte ^= (uint8_t)(1U << bit % 8);
        assert_int_equal(pwrite(fd, &byte, 1, bit / 8), 1);
}

static void stop(struct pair *p, enum moment when)
{
        if (when == STOPPED)
                p->log = partition_log_free(p->log);
        else if (when == CRASHED)
                p->log = partition_log_unref(p->log);
}

/* As the log manager does when the inventory does not match. */
static void start(struct pair *p, enum moment when)
{
        if (when != RUNNING)
                p->log = open_log(p->dir, &p->config, partition_log_end_offset(p->peer), when == STOPPED);
        if (when == STOPPED)
                assert_int_equal(partition_log_find_holes(p->log, false), 0);
}

/* The checked batch at @offset, or nothing. */
static int read_batch(struct partition_log *l, int64_t offset, struct buf *out)
{
        size_t n = 0;
        int r;

        out->len = 0;
        r = partition_log_read(l, offset, INT64_MAX, 1, true, out, &n);
        return r == 0 && partition_log_check_batches(l, offset, out->data, n) < n ? -EBADMSG : r;
}

/* Every offset gives the peer's bytes or an error. Returns how many give an error. */
static int count_unreadable(const struct pair *p)
{
        cleanup_with(buf_donep) struct buf own = {0}, right = {0};
        int unreadable = 0;

        for (int64_t offset = partition_log_start_offset(p->log); offset < partition_log_end_offset(p->peer);
             offset++) {
                int64_t next;
                int r = read_batch(p->log, offset, &own);

                assert_int_equal(partition_log_check_segment(p->log, offset, &next), 0);
                assert_true(partition_log_bytes_between(p->log, offset, INT64_MAX) > 0);
                if (r == -EBADMSG) {
                        unreadable++;
                        continue;
                }
                assert_int_equal(r, 0);
                assert_int_equal(read_batch(p->peer, offset, &right), 0);
                assert_int_equal(own.len, right.len);
                assert_memory_equal(own.data, right.data, own.len);
        }
        return unreadable;
}

/* Repairs the first damaged segment. Returns the bytes taken from @peer; NULL gives missing records up. */
static size_t repair_segment(struct log_repair *job, struct partition_log *peer)
{
        cleanup_with(buf_donep) struct buf data = {0};
        struct log_missing missing;
        size_t taken = 0;
        int r;

        while ((r = log_repair_step(job, &missing)) != LOG_REPAIR_WRITTEN) {
                assert_true(r >= 0);
                if (r == LOG_REPAIR_MISSING && !peer)
                        log_repair_skip(job);
                if (r != LOG_REPAIR_MISSING || !peer)
                        continue;
                assert_int_equal(read_batch(peer, missing.from, &data), 0);
                assert_int_equal(log_repair_supply(job, data.data, data.len), 1);
                taken += data.len;
        }
        assert_int_equal(log_repair_swap(job), 0);
        return taken;
}

static void reindex(struct partition_log *l)
{
        cleanup_with(log_reindex_freep) struct log_reindex *x = NULL;
        int r = log_reindex_begin(l, &x) > 0 ? 0 : 1;

        while (r == 0) {
                r = log_reindex_step(x);
                if (r > 0)
                        r = log_reindex_commit(x);
        }
        assert_int_equal(r, 1);
}

static size_t repair(struct partition_log *l, struct partition_log *peer)
{
        struct log_repair *job = NULL;
        size_t taken = 0;

        while (log_repair_begin(l, 0, &job) > 0) {
                taken += repair_segment(job, peer);
                job = log_repair_free(job);
        }
        reindex(l);
        assert_false(partition_log_is_damaged(l));
        return taken;
}

static void assert_same(const struct pair *p)
{
        cleanup_with(buf_donep) struct buf own = {0}, right = {0};
        int64_t start = partition_log_start_offset(p->peer), end = partition_log_end_offset(p->peer);

        assert_int_equal(partition_log_start_offset(p->log), start);
        assert_int_equal(partition_log_end_offset(p->log), end);
        assert_int_equal(count_unreadable(p), 0);
        assert_false(partition_log_is_damaged(p->log));
        assert_int_equal(log_collect_aborted(p->log, start, end, &own), 0);
        assert_int_equal(log_collect_aborted(p->peer, start, end, &right), 0);
        assert_int_equal(own.len, right.len);
        if (own.len > 0)
                assert_memory_equal(own.data, right.data, own.len);
        assert_int_equal(partition_log_stable_offset(p->log, end), partition_log_stable_offset(p->peer, end));
        assert_int_equal(count_files(p->dir, ".damaged") + count_files(p->dir, ".tmp"), 0);
}

static size_t repair_and_compare(struct pair *p)
{
        size_t taken;

        assert_true(partition_log_is_damaged(p->log));
        taken = repair(p->log, p->peer);
        assert_same(p);
        stop(p, CRASHED);
        start(p, CRASHED);
        assert_same(p);
        pair_close(p);
        return taken;
}

enum loss { LOG_FILE, ALL_FILES, THREE_SEGMENTS, HALF, LAST_BATCH, EMPTIED, N_LOSSES };

static void lose(const struct pair *p, size_t segment, enum loss loss)
{
        const char *path = file_of(p, segment, ".log");
        struct batch_meta last;

        assert_int_equal(segment_locate(p->peer->segments.items[segment], p->bases[segment + 1] - 1, &last),
                         0);
        if (loss == LOG_FILE)
                assert_int_equal(unlink(path), 0);
        else if (loss == ALL_FILES || loss == THREE_SEGMENTS)
                for (size_t i = 0; i < (loss == ALL_FILES ? 1 : 3); i++)
                        remove_segment(p, segment + i);
        else
                assert_int_equal(truncate(path, loss == HALF      ? last.position / 2 + 7
                                                : loss == EMPTIED ? 0
                                                                  : last.position),
                                 0);
}

static void lost_and_truncated_segments_are_restored(void **state)
{
        for (int variant = 0; variant < 4; variant++)
                for (enum moment when = RUNNING; when < N_MOMENTS; when++)
                        for (enum loss loss = LOG_FILE; loss < N_LOSSES; loss++) {
                                struct pair p;

                                pair_open(&p, state, variant & 1);
                                stop(&p, when);
                                lose(&p, variant & 2, loss);
                                start(&p, when);
                                assert_int_equal(partition_log_is_damaged(p.log), when != RUNNING);
                                assert_int_equal(partition_log_start_offset(p.log), 0);
                                assert_true(count_unreadable(&p) > 0 || when == RUNNING);
                                (void)repair_and_compare(&p);
                        }
}

/* The offset, length, leader epoch and magic lie outside the CRC. The victims are in the middle of a sealed
 * segment, and the last batch of the active one. */
static void a_flipped_bit_anywhere_in_a_batch_is_repaired(void **state)
{
        for (int64_t bit = 0; bit < INT64_C(8) * 70; bit += bit < INT64_C(8) * 17 ? 1 : 13) {
                struct batch_meta b;
                size_t segment;
                struct pair p;
                int64_t offset;

                pair_open(&p, state, false);
                segment = bit % 3 ? 2 : p.n - 1;
                offset = bit % 3 ? p.bases[2] + 4 : partition_log_end_offset(p.log) - 1;
                assert_int_equal(segment_locate(p.log->segments.items[segment], offset, &b), 0);
                flip(file_of(&p, segment, ".log"), b.position * 8 + bit);
                assert_true(count_unreadable(&p) > 0);
                assert_in_range(repair_and_compare(&p), b.size, 4 * b.size); /* the rest is copied locally */
        }
}

/* A clean start reads only headers, so it takes the wrong timestamp for the segment's largest. */
static void a_flipped_timestamp_does_not_keep_the_active_segment_from_rolling(void **state)
{
        struct pair p;

        pair_open(&p, state, false);
        p.config.index_interval_bytes = 4096;
        stop(&p, STOPPED);
        start(&p, STOPPED);
        for (int i = 0; i < 2; i++) {
                struct partition_log *l = i ? p.log : p.peer;

                assert_int_equal(log_roll(l), 0);
                append_many(l, 3, (struct made){.timestamp_ms = 1000}, 4);
        }
        p.bases[0] = log_active(p.log)->base_offset;
        stop(&p, STOPPED);
        flip(file_of(&p, 0, ".log"), 40 * 8); /* the first batch's maximum timestamp */
        start(&p, STOPPED);
        assert_int_equal(log_roll(p.log), 0);
        assert_true(count_unreadable(&p) > 0);
        (void)repair_and_compare(&p);
}

/* Recovery scans from the start. What it keeps is right, or known to be damaged; replication restores the
 * rest. */
static void recovery_keeps_no_batch_with_a_flipped_offset_or_epoch(void **state)
{
        for (int64_t bit = 0; bit < INT64_C(8) * 16; bit++)
                for (int variant = 0; variant < 3; variant++) {
                        size_t segment;
                        struct batch_meta b;
                        struct pair p;
                        int64_t end;

                        pair_open(&p, state, false);
                        end = partition_log_end_offset(p.peer);
                        segment = variant == 0 ? 2 : p.n - 1;
                        assert_int_equal(segment_locate(p.log->segments.items[segment],
                                                        variant == 0 ? p.bases[2] + 4 : end - 1, &b),
                                         0);
                        stop(&p, variant == 2 ? STOPPED : CRASHED);
                        flip(file_of(&p, segment, ".log"), b.position * 8 + bit);
                        p.log = open_log(p.dir, &p.config, 0, variant == 2);
                        assert_in_range(partition_log_end_offset(p.log), b.base_offset, end);
                        assert_int_equal(partition_log_truncate_to(p.peer, partition_log_end_offset(p.log)),
                                         0);
                        assert_true(count_unreadable(&p) == 0 || partition_log_is_damaged(p.log));
                        pair_close(&p);
                }
}

/* Recovery cuts the next segment at its first batch, which has the lower epoch. */
static void recovery_keeps_no_raised_epoch_at_the_end_of_a_segment(void **state)
{
        struct batch_meta b;
        struct pair p;

        pair_open(&p, state, false);
        assert_int_equal(segment_locate(p.log->segments.items[1], p.bases[2] - 1, &b), 0);
        stop(&p, CRASHED);
        flip(file_of(&p, 1, ".log"), (b.position + 15) * 8 + 6);
        p.log = open_log(p.dir, &p.config, 0, false);
        assert_int_equal(partition_log_end_offset(p.log), b.base_offset);
        assert_int_equal(epoch_cache_latest(&p.log->epochs), b.leader_epoch);
        pair_close(&p);
}

/* In a compacted log, a raised offset looks like a gap, until what follows the batch contradicts it. */
static void recovery_trusts_no_batch_with_a_raised_offset_in_a_compacted_log(void **state)
{
        enum place { INSIDE_A_SEGMENT, END_OF_A_SEGMENT, END_OF_THE_LOG, N_PLACES };

        for (int bit = 0; bit < 8; bit++)
                for (enum place place = 0; place < N_PLACES; place++) {
                        bool is_last = place == END_OF_THE_LOG;
                        struct batch_meta b;
                        struct pair p;

                        pair_open(&p, state, false);
                        log_mark_gaps(p.log);
                        int64_t end = partition_log_end_offset(p.peer);
                        const int64_t offsets[] = {p.bases[2] + 4, p.bases[3] - 1, end - 1};
                        size_t segment = is_last ? p.n - 1 : 2;

                        assert_int_equal(segment_locate(p.log->segments.items[segment], offsets[place], &b),
                                         0);
                        stop(&p, is_last ? STOPPED : CRASHED);
                        flip(file_of(&p, segment, ".log"), (b.position + 7) * 8 + bit);
                        p.log = open_log(p.dir, &p.config, is_last ? end : 0, is_last);
                        assert_int_equal(partition_log_trusted_end(p.log), b.base_offset);
                        pair_close(&p);
                }
}

/* The batch then ends at the offset that the shutdown's snapshot vouches for. */
static void a_batch_raised_to_the_offset_of_the_last_one_does_not_replace_it(void **state)
{
        struct batch_meta b;
        struct pair p;

        pair_open(&p, state, false);
        log_mark_gaps(p.log);
        int64_t end = partition_log_end_offset(p.peer);

        assert_int_equal(segment_locate(log_active(p.log), end - 3, &b), 0);
        assert_int_equal(b.base_offset ^ 2, end - 2);
        stop(&p, STOPPED);
        (void)unlink(file_of(&p, p.n - 1, ".index")); /* so that the start reads both batches */
        flip(file_of(&p, p.n - 1, ".log"), (b.position + 7) * 8 + 1);
        p.log = open_log(p.dir, &p.config, end, true);
        assert_int_equal(partition_log_trusted_end(p.log), b.base_offset);
        pair_close(&p);
}

static void damage_is_remembered_across_restarts(void **state)
{
        struct pair p;

        pair_open(&p, state, true);
        flip(file_of(&p, 1, ".log"), INT64_C(8) * 70);
        assert_true(count_unreadable(&p) > 0);
        for (enum moment when = STOPPED; when < N_MOMENTS; when++) {
                stop(&p, when);
                start(&p, when);
                assert_true(partition_log_is_damaged(p.log));
        }
        (void)repair_and_compare(&p);
}

static void a_lost_start_is_found_without_the_epoch_checkpoint(void **state)
{
        char path[PATH_MAX];
        struct pair p;

        pair_open(&p, state, false);
        assert_int_equal(log_path(p.log, EPOCH_CHECKPOINT, path), 0);
        stop(&p, STOPPED);
        remove_segment(&p, 0);
        assert_int_equal(unlink(path), 0);
        start(&p, STOPPED);
        (void)repair_and_compare(&p);
}

static void a_lost_start_inside_a_batch_is_restored(void **state)
{
        struct pair p;

        pair_open(&p, state, false);
        assert_int_equal(partition_log_advance_start(p.log, p.bases[1] + 3, INT64_MAX), 0);
        assert_int_equal(partition_log_advance_start(p.peer, p.bases[1] + 3, INT64_MAX), 0);
        stop(&p, STOPPED);
        assert_int_equal(unlink(file_of(&p, 1, ".log")), 0);
        start(&p, STOPPED);
        assert_true(repair(p.log, p.peer) > 0);
        assert_same(&p);
        pair_close(&p);
}

static struct log_repair *begin_until_missing(struct partition_log *l, struct log_missing *ret)
{
        struct log_repair *job = NULL;

        assert_int_equal(log_repair_begin(l, 0, &job), 1);
        while (log_repair_step(job, ret) == LOG_REPAIR_COPYING)
                ;
        return job;
}

static void another_history_a_gap_or_a_corrupt_copy_is_no_repair(void **state)
{
        cleanup_with(buf_donep) struct buf data = {0};
        struct log_missing missing;
        struct log_repair *job;
        struct pair p;

        pair_open(&p, state, false);
        lose(&p, 2, HALF);
        assert_true(count_unreadable(&p) > 0);
        job = begin_until_missing(p.log, &missing);
        assert_int_equal(read_batch(p.peer, missing.from + 2, &data), 0);
        assert_int_equal(log_repair_supply(job, data.data, data.len), 0);
        assert_int_equal(read_batch(p.peer, missing.from, &data), 0);
        data.data[70] ^= 1;
        assert_int_equal(log_repair_supply(job, data.data, data.len), 0);
        data.data[70] ^= 1;
        record_batch_set_leader_epoch(data.data, 1);
        assert_int_equal(log_repair_supply(job, data.data, data.len), 0);
        log_repair_free(job);
        (void)repair_and_compare(&p);
}

static void a_truncation_voids_a_repair(void **state)
{
        struct log_missing missing;
        struct log_repair *job;
        struct pair p;

        pair_open(&p, state, false);
        lose(&p, 2, LOG_FILE); /* its descriptor is open, so nothing is missing */
        (void)count_unreadable(&p);
        job = begin_until_missing(p.log, &missing);
        assert_int_equal(partition_log_truncate_to(p.log, p.bases[4]), 0);
        assert_int_equal(log_repair_swap(job), -ESTALE);
        log_repair_free(job);
        pair_close(&p);
}

static void a_truncation_into_damage_keeps_what_lies_before_it(void **state)
{
        struct pair p;

        pair_open(&p, state, false);
        lose(&p, 2, HALF);
        assert_int_equal(partition_log_truncate_to(p.log, p.bases[3] - 2), 0);
        assert_in_range(partition_log_end_offset(p.log), p.bases[2] + 2, p.bases[3] - 4);
        assert_int_equal(partition_log_truncate_to(p.peer, partition_log_end_offset(p.log)), 0);
        (void)repair_and_compare(&p);
}

static void a_wrong_epoch_checkpoint_is_outvoted(void **state)
{
        cleanup_with(buf_donep) struct buf data = {0};
        struct log_missing missing;
        struct log_repair *job;
        struct pair p;

        pair_open(&p, state, false);
        p.log->epochs.entries[1].start_offset += 4;
        assert_int_equal(count_unreadable(&p), 4);
        job = begin_until_missing(p.log, &missing);
        assert_int_equal(read_batch(p.peer, missing.from, &data), 0);
        assert_int_equal(log_repair_supply(job, data.data, data.len), -EILSEQ);
        log_repair_free(job);
        assert_int_equal(partition_log_rebuild_epochs(p.log), 0);
        assert_int_equal(repair_and_compare(&p), 0);
}

static void records_from_another_replica_are_compacted_again(void **state)
{
        struct pair p;

        pair_open(&p, state, false);
        partition_log_restore_clean(p.log, p.bases[4]);
        lose(&p, 2, HALF);
        assert_true(count_unreadable(&p) > 0);
        assert_true(repair(p.log, p.peer) > 0);
        assert_int_equal(partition_log_clean_offset(p.log), p.bases[2]);
        pair_close(&p);
}

static int64_t load_with_start(void **state, bool clean, const char *checkpoint)
{
        struct log_manager_options o = {.log_dirs = *state, .broker_id = 1, .recovery_threads = 1};
        struct log_manager *m;
        struct partition_log *l;
        int64_t start;

        log_config_default(&o.defaults);
        assert_int_equal(log_manager_open(&o, "c", &m, NULL), 0);
        assert_int_equal(log_manager_get(m, "t", 0, true, &l), 0);
        fill(l, false);
        assert_int_equal(partition_log_advance_start(l, 10, INT64_MAX), 0);
        if (clean)
                assert_int_equal(log_manager_close_clean(m), 0);
        else
                log_manager_free(m);
        file_write(tmpdir_path(state, "log-start-offset-checkpoint"), checkpoint, strlen(checkpoint));
        assert_int_equal(log_manager_open(&o, "c", &m, NULL), 0);
        assert_int_equal(log_manager_get(m, "t", 0, false, &l), 0);
        start = partition_log_start_offset(l);
        log_manager_free(m);
        return start;
}

/* As release 0.8 leaves it: the epoch checkpoint still has the previous epoch. */
static void a_stored_start_counts_where_an_epoch_begins(void **state)
{
        assert_int_equal(load_with_start(state, true, "0\n1\nt 0 50\n"), 50);
}

static void a_stored_start_counts_at_the_end_of_the_log(void **state)
{
        char text[32];

        (void)snprintf(text, sizeof(text), "0\n1\nt 0 %d\n", 2 * BATCHES);
        assert_int_equal(load_with_start(state, true, text), 2 * BATCHES);
}

static void a_corrupt_log_start_checkpoint_deletes_nothing(void **state)
{
        assert_in_range(load_with_start(state, true, "0\n1\nt 0 90\n"), 0, 10);
}

static void a_corrupt_log_start_checkpoint_deletes_nothing_after_a_crash(void **state)
{
        assert_in_range(load_with_start(state, false, "0\n1\nt 0 90\n"), 0, 10);
}

/* Loses a whole segment of a log that Stepdown has compacted, and reopens the log. */
static void lose_a_compacted_segment(struct pair *p, void **state, bool clean, bool kafka_crashed)
{
        struct log_compaction *compaction = NULL;

        pair_open(p, state, false);
        p->config.cleanup = CLEANUP_COMPACT;
        stop(p, STOPPED);
        start(p, STOPPED);
        assert_int_equal(log_compaction_begin(p->log, INT64_MAX, 0, 1 << 20, &compaction), 1);
        while (log_compaction_step(compaction) > 0)
                assert_int_equal(log_compaction_swap(compaction), 0);
        log_compaction_free(compaction);
        assert_int_equal(partition_log_flush(p->log), 0);
        assert_true(p->log->segments.n >= 3);
        p->bases[1] = p->log->segments.items[1]->base_offset;
        stop(p, clean ? STOPPED : CRASHED);
        remove_segment(p, 1);
        if (kafka_crashed)
                assert_int_equal(truncate(file_of(p, p->n - 1, ".index"), 10 << 20), 0);
        assert_int_equal(partition_log_open_compacted(p->dir, &p->config, partition_log_end_offset(p->peer),
                                                      p->bases[p->n - 1], clean, &p->log),
                         0);
}

static void a_compacted_segment_that_is_lost_after_a_crash_is_restored(void **state)
{
        struct pair p;

        lose_a_compacted_segment(&p, state, false, false);
        assert_true(partition_log_is_damaged(p.log));
        assert_true(repair(p.log, p.peer) > 0);
        assert_false(partition_log_is_damaged(p.log));
        pair_close(&p);
}

static void gaps_are_normal_again_after_apache_kafka_has_run(void **state)
{
        for (int clean = 0; clean < 2; clean++) {
                struct pair p;

                lose_a_compacted_segment(&p, state, clean, !clean);
                assert_int_equal(partition_log_find_holes(p.log, false), 0);
                assert_false(partition_log_is_damaged(p.log));
                assert_int_equal(count_files(p.dir, "no-segment-gaps"), 0);
                pair_close(&p);
        }
}

static void giving_up_loses_only_the_corrupt_batch(void **state)
{
        struct pair p;
        int64_t first, last;

        pair_open(&p, state, false);
        flip(file_of(&p, 1, ".log"), INT64_C(8) * 70);
        assert_int_equal(count_unreadable(&p), 2);
        (void)repair(p.log, NULL);
        read_range(p.log, p.bases[1], INT64_MAX, 1 << 20, true, &first, &last);
        assert_int_equal(first, p.bases[1] + 2);
        assert_int_equal(last, p.bases[2] - 1);
        pair_close(&p);
}

static void a_damaged_log_is_not_compacted_and_ages_with_its_next_segment(void **state)
{
        struct log_compaction *compaction = NULL;
        struct pair p;

        pair_open(&p, state, false);
        stop(&p, STOPPED);
        remove_segment(&p, 0);
        p.config.cleanup = CLEANUP_COMPACT | CLEANUP_DELETE;
        p.config.retention_ms = 1000;
        start(&p, STOPPED);
        assert_int_equal(log_compaction_begin(p.log, INT64_MAX, 0, 1 << 20, &compaction), 0);
        date_segments(p.log, -1);
        assert_int_equal(partition_log_retain(p.log, 1000, INT64_MAX), 0);
        assert_int_equal(partition_log_retain(p.log, 1001 + p.bases[2] / 2, INT64_MAX), 2);
        assert_false(partition_log_is_damaged(p.log));
        pair_close(&p);
}

static size_t first_with_aborts(const struct pair *p)
{
        size_t segment = 0;

        while (p->log->segments.items[segment]->txns.n == 0)
                segment++;
        return segment;
}

static void a_flipped_bit_in_a_transaction_index_is_never_believed(void **state)
{
        for (int64_t bit = 0; bit < INT64_C(8) * 34; bit += 7) {
                cleanup_with(buf_donep) struct buf aborted = {0};
                enum moment when = (enum moment)(bit % N_MOMENTS);
                size_t segment;
                struct pair p;

                pair_open(&p, state, true);
                segment = first_with_aborts(&p);
                stop(&p, when);
                flip(file_of(&p, segment, ".txnindex"), bit);
                start(&p, when);
                if (when == RUNNING) {
                        assert_int_equal(log_collect_aborted(p.log, 0, INT64_MAX, &aborted), -EBADMSG);
                        assert_int_equal(repair(p.log, p.peer), 0);
                }
                assert_same(&p);
                pair_close(&p);
        }
}

static void an_emptied_transaction_index_is_found_without_a_consumer(void **state)
{
        for (enum moment when = RUNNING; when < N_MOMENTS; when++) {
                size_t segment;
                struct pair p;

                pair_open(&p, state, true);
                segment = first_with_aborts(&p);
                stop(&p, when);
                assert_int_equal(truncate(file_of(&p, segment, ".txnindex"), 0), 0);
                start(&p, when);
                assert_int_equal(count_unreadable(&p), 0);
                assert_int_equal(repair(p.log, p.peer), 0);
                assert_same(&p);
                pair_close(&p);
        }
}

static void a_restart_between_a_repair_and_its_reindexing_repeats_the_repair(void **state)
{
        for (enum moment when = STOPPED; when < N_MOMENTS; when++) {
                struct log_repair *job = NULL;
                struct pair p;

                pair_open(&p, state, true);
                flip(file_of(&p, first_with_aborts(&p), ".log"), INT64_C(8) * 70);
                assert_true(count_unreadable(&p) > 0);
                assert_int_equal(log_repair_begin(p.log, 0, &job), 1);
                (void)repair_segment(job, p.peer);
                log_repair_free(job);
                stop(&p, when);
                start(&p, when);
                assert_false(partition_log_knows_outcomes(p.log, 0));
                assert_true(partition_log_knows_outcomes(p.log, p.bases[p.n - 1]));
                assert_int_equal(repair_and_compare(&p), 0);
        }
}

static void retention_does_not_believe_a_flipped_timestamp(void **state)
{
        for (int sealed = 0; sealed < 2; sealed++) {
                const int64_t now_ms = INT64_C(1) << 40;
                struct pair p;

                pair_open(&p, state, false);
                assert_int_equal(log_roll(p.log), 0);
                p.bases[0] = partition_log_end_offset(p.log);
                append_many(p.log, 1, (struct made){.timestamp_ms = now_ms}, 4);
                assert_int_equal(sealed ? log_roll(p.log) : 0, 0);
                p.config.retention_ms = 1000;
                date_segments(p.log, -1);
                stop(&p, STOPPED);
                flip(file_of(&p, 0, ".log"), INT64_C(8) * 37); /* bit 40 of the largest timestamp */
                start(&p, STOPPED);
                assert_int_equal(partition_log_retain(p.log, now_ms, INT64_MAX), p.n);
                assert_int_equal(partition_log_start_offset(p.log), p.bases[0]);
                pair_close(&p);
        }
}

static void compaction_does_not_believe_a_flipped_offset(void **state)
{
        for (int64_t bit = INT64_C(8) * 6; bit < INT64_C(8) * 8; bit++) {
                struct log_compaction *compaction = NULL;
                struct batch_meta last;
                struct pair p;

                pair_open(&p, state, false);
                p.log->config.cleanup = CLEANUP_COMPACT;
                assert_int_equal(segment_locate(p.log->segments.items[1], p.bases[2] - 1, &last), 0);
                flip(file_of(&p, 1, ".log"), last.position * 8 + bit);
                assert_int_equal(log_compaction_begin(p.log, INT64_MAX, 0, 1 << 20, &compaction), 1);
                assert_int_equal(log_compaction_step(compaction), -EBADMSG);
                log_compaction_free(compaction);
                (void)repair_and_compare(&p);
        }
}

static void a_formerly_compacted_log_accepts_a_gap(void **state)
{
        cleanup_with(buf_donep) struct buf data = {0};
        struct log_missing missing;
        struct log_repair *job;
        struct pair p;

        pair_open(&p, state, false);
        log_mark_gaps(p.log);
        lose(&p, 2, HALF);
        assert_true(count_unreadable(&p) > 0);
        job = begin_until_missing(p.log, &missing);
        assert_int_equal(read_batch(p.peer, missing.from + 2, &data), 0);
        assert_int_equal(log_repair_supply(job, data.data, data.len), 1);
        log_repair_free(job);
        pair_close(&p);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, memdir_setup, tmpdir_teardown)
                TEST(lost_and_truncated_segments_are_restored),
                TEST(a_flipped_bit_anywhere_in_a_batch_is_repaired),
                TEST(a_flipped_timestamp_does_not_keep_the_active_segment_from_rolling),
                TEST(recovery_keeps_no_batch_with_a_flipped_offset_or_epoch),
                TEST(recovery_keeps_no_raised_epoch_at_the_end_of_a_segment),
                TEST(recovery_trusts_no_batch_with_a_raised_offset_in_a_compacted_log),
                TEST(a_batch_raised_to_the_offset_of_the_last_one_does_not_replace_it),
                TEST(damage_is_remembered_across_restarts),
                TEST(a_lost_start_is_found_without_the_epoch_checkpoint),
                TEST(a_lost_start_inside_a_batch_is_restored),
                TEST(another_history_a_gap_or_a_corrupt_copy_is_no_repair),
                TEST(a_truncation_voids_a_repair),
                TEST(a_truncation_into_damage_keeps_what_lies_before_it),
                TEST(a_wrong_epoch_checkpoint_is_outvoted),
                TEST(records_from_another_replica_are_compacted_again),
                TEST(a_corrupt_log_start_checkpoint_deletes_nothing),
                TEST(a_corrupt_log_start_checkpoint_deletes_nothing_after_a_crash),
                TEST(a_stored_start_counts_where_an_epoch_begins),
                TEST(a_stored_start_counts_at_the_end_of_the_log),
                TEST(a_compacted_segment_that_is_lost_after_a_crash_is_restored),
                TEST(gaps_are_normal_again_after_apache_kafka_has_run),
                TEST(giving_up_loses_only_the_corrupt_batch),
                TEST(a_damaged_log_is_not_compacted_and_ages_with_its_next_segment),
                TEST(a_flipped_bit_in_a_transaction_index_is_never_believed),
                TEST(an_emptied_transaction_index_is_found_without_a_consumer),
                TEST(a_restart_between_a_repair_and_its_reindexing_repeats_the_repair),
                TEST(retention_does_not_believe_a_flipped_timestamp),
                TEST(compaction_does_not_believe_a_flipped_offset),
                TEST(a_formerly_compacted_log_accepts_a_gap),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
