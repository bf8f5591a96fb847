/* Compaction: of each key the newest record stays, at its offset, whatever codec it is packed in and whatever
 * happens meanwhile. Linked with --wrap=rename. */
#include "log_testing.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "base/slog.h"
#include "log/compress.h"
#include "log/decompress.h"
#include "log/log_compaction.h"
#include "log/partition_log_internal.h"

#define KEYS 12
#define MAP  (1u << 20)
#define NOW  INT64_C(1000000)
#define GONE (-1) /* the value of a tombstone */

static int renames_left = -1;   /* until one fails; < 0: none does */
static int rename_error;        /* only that one, with this; 0: as after a kill none succeeds any more */
static const char *no_room_for; /* names that end so */
static struct partition_log
        *reaped; /* at each renaming: by the housekeeping thread, which asks for no lock */
static struct {  /* truncated when so many segments are written, before anybody knows of it */
        struct partition_log *log;
        size_t left;
} victim;

int __real_rename(const char *from, const char *to);
int __wrap_rename(const char *from, const char *to);

int __wrap_rename(const char *from, const char *to)
{
        if (reaped)
                (void)partition_log_reap(reaped);
        if (no_room_for && strcmp(to + strlen(to) - strlen(no_room_for), no_room_for) == 0) {
                errno = ENOSPC;
                return -1;
        }
        if (renames_left >= 0 && renames_left-- == 0) {
                renames_left = rename_error > 0 ? -1 : 0;
                errno = rename_error > 0 ? rename_error : EIO;
                return -1;
        }
        return __real_rename(from, to);
}

int __real_utimensat(int dir, const char *path, const struct timespec times[2], int flags);
int __wrap_utimensat(int dir, const char *path, const struct timespec times[2], int flags);

static void cut_and_go_on(struct partition_log *l);

int __wrap_utimensat(int dir, const char *path, const struct timespec times[2], int flags)
{
        if (victim.left > 0 && --victim.left == 0)
                cut_and_go_on(victim.log);
        return __real_utimensat(dir, path, times, flags);
}

static int setup(void **state)
{
        renames_left = -1;
        rename_error = 0;
        no_room_for = NULL;
        reaped = NULL;
        slog_set_level((enum slog_level)0);
        return memdir_setup(state);
}

static struct log_config compacted(void)
{
        struct log_config c = small_config();

        c.cleanup = CLEANUP_COMPACT;
        c.segment_bytes = 600;
        c.min_cleanable_ratio = 0;
        return c;
}

struct keyed {
        int key, value;
};

/* One batch of @n records; record i is of second @at + i. */
static void make_keyed(struct buf *out, const struct keyed *kv, size_t n, int64_t at, enum record_codec codec,
                       int64_t producer_id, int32_t sequence)
{
        cleanup_with(buf_donep) struct buf plain = {0};
        struct record_batch_spec spec = RECORD_BATCH_SPEC_PLAIN;
        struct record_spec records[8];
        char text[8][2][32];

        if (producer_id > 0) {
                spec.producer_id = producer_id;
                spec.producer_epoch = 0;
                spec.base_sequence = sequence;
        }
        for (size_t i = 0; i < n; i++) {
                int key = snprintf(text[i][0], 32, "key-%d", kv[i].key);
                int value = snprintf(text[i][1], 32, "value-%d", kv[i].value);

                records[i] = (struct record_spec){.timestamp_ms = (at + (int64_t)i) * 1000,
                                                  .key = {.data = (const uint8_t *)text[i][0], .len = key},
                                                  .value = {.data = (const uint8_t *)text[i][1],
                                                            .len = kv[i].value == GONE ? -1 : value}};
        }
        assert_int_equal(record_batch_build(&spec, records, n, &plain), 0);
        pack_batch(&plain, codec, out);
}

static int put(struct partition_log *l, const struct keyed *kv, size_t n, enum record_codec codec)
{
        cleanup_with(buf_donep) struct buf b = {0};
        struct log_append_info info;

        make_keyed(&b, kv, n, partition_log_end_offset(l), codec, 0, 0);
        return partition_log_append_leader(l, b.data, b.len, 1, 0, &info);
}

static struct compaction_pace pace = {.bytes_per_s = INT64_MAX};
static atomic_bool stop;

/* Run one compaction, as the cleaner does. Returns how many records it took away, or -errno. */
static int64_t compact(struct partition_log *l, int64_t now_ms, size_t map_bytes)
{
        cleanup_with(log_compaction_freep) struct log_compaction *c = NULL;
        int r = log_compaction_begin(l, INT64_MAX, now_ms, map_bytes, &c);

        if (r <= 0)
                return r;
        log_compaction_pace(c, &pace);
        log_compaction_stop_on(c, &stop);
        while ((r = log_compaction_step(c)) > 0) {
                r = log_compaction_swap(c);
                if (r < 0)
                        break;
        }
        (void)partition_log_reap(l);
        return r < 0 ? r : log_compaction_result(c).records_dropped;
}

/* Behind the only dash. */
static int number_in(struct wire_bytes text)
{
        int n = 0;

        for (int32_t i = 0; i < text.len; i++)
                n = text.data[i] >= '0' && text.data[i] <= '9' ? n * 10 + text.data[i] - '0' : 0;
        return n;
}

/* What a consumer that reads everything ends with. Checks that offsets go up. Returns the records it got. */
static int view(struct partition_log *l, int values[KEYS], int64_t offsets[KEYS])
{
        int64_t at = partition_log_start_offset(l), end = partition_log_end_offset(l);
        int n_records = 0;

        for (int k = 0; k < KEYS; k++)
                values[k] = GONE, offsets[k] = -1;
        while (at < end) {
                cleanup_with(buf_donep) struct buf bytes = {0};
                struct record_batch_iter it;
                struct record_batch b;
                size_t n;

                assert_int_equal(partition_log_read(l, at, end, 700, true, &bytes, &n), 0);
                assert_true(n > 0);
                it = record_batch_iter(bytes.data, bytes.len);
                while (record_batch_iter_next(&it, &b) > 0) {
                        cleanup_with(buf_donep) struct buf records = {0};
                        struct record_iter ri;
                        struct record rec;

                        assert_int_equal(record_batch_check(&b), 0);
                        if (b.n_records > 0)
                                assert_int_equal(decompress(record_batch_codec(&b),
                                                            b.data + RECORD_BATCH_HEADER_BYTES,
                                                            b.size - RECORD_BATCH_HEADER_BYTES, 0, &records),
                                                 0);
                        ri = (struct record_iter){
                                .pos = records.data, .end = records.data + records.len, .left = b.n_records};
                        while (record_iter_next(&ri, &rec) > 0) {
                                int64_t offset = b.base_offset + rec.offset_delta;
                                int k = number_in(rec.key);

                                assert_int_equal(b.base_timestamp + rec.timestamp_delta, offset * 1000);
                                assert_in_range(k, 0, KEYS - 1);
                                assert_true(offset > offsets[k]);
                                offsets[k] = offset;
                                values[k] = rec.value.len < 0 ? GONE : number_in(rec.value);
                                n_records++;
                        }
                        assert_true(record_batch_last_offset(&b) >= at);
                        at = record_batch_last_offset(&b) + 1;
                }
        }
        return n_records;
}

/* --- what stays --- */

static void the_newest_record_of_each_key_stays_at_its_offset(void **state)
{
        struct log_config c = compacted();
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        int before[KEYS], after[KEYS], n;
        int64_t at[KEYS], still_at[KEYS], size;

        for (int i = 0; i < 60; i++)
                assert_int_equal(put(l, &(struct keyed){i % 7, i}, 1, RECORD_NONE), 0);
        n = view(l, before, at);
        assert_int_equal(n, 60);
        assert_int_equal(compact(l, NOW, MAP), 0); /* nothing is on disk yet */
        assert_int_equal(partition_log_flush(l), 0);
        size = partition_log_size_bytes(l);
        assert_true(compact(l, NOW, MAP) > 30);
        assert_true(view(l, after, still_at) < 30);
        assert_memory_equal(before, after, sizeof(before));
        assert_memory_equal(at, still_at, sizeof(at));
        assert_true(partition_log_size_bytes(l) < size / 2);
        assert_int_equal(compact(l, NOW, MAP), 0); /* clean */
        partition_log_free(l);

        for (int clean = 0; clean < 2; clean++) { /* no hole that recovery would take for lost data */
                l = open_log(tmpdir_path(state, "t-0"), &c, 0, clean);
                assert_int_equal(partition_log_end_offset(l), 60);
                (void)view(l, after, still_at);
                assert_memory_equal(at, still_at, sizeof(at));
                partition_log_free(l);
        }
}

/* Random histories, against what they say: several compactions, all codecs, little room for keys. */
static void any_history_reads_the_same_before_and_after(void **state)
{
        char dir[256];

        for (unsigned seed = 1; seed <= 40; seed++) {
                struct log_config c = compacted();
                struct partition_log *l;
                int want[KEYS], got[KEYS];
                int64_t at[KEYS], dropped = 0;
                unsigned random = seed;

                c.segment_bytes = 300 + rand_r(&random) % 2000;
                for (int k = 0; k < KEYS; k++)
                        want[k] = GONE;
                (void)snprintf(dir, sizeof(dir), "%s-%u", tmpdir_path(state, "t"), seed);
                l = open_log(dir, &c, 0, false);
                for (int i = 0; i < 150; i++) {
                        enum record_codec codec = (enum record_codec)(rand_r(&random) % N_RECORD_CODECS);
                        size_t n = 1 + (size_t)rand_r(&random) % 6;
                        struct keyed kv[6];

                        for (size_t j = 0; j < n; j++) {
                                kv[j].key = rand_r(&random) % KEYS;
                                kv[j].value = rand_r(&random) % 4 == 0 ? GONE : i;
                                want[kv[j].key] = kv[j].value;
                        }
                        assert_int_equal(put(l, kv, n, codec), 0);
                        if (i % 40 == 39) {
                                int64_t r;

                                assert_int_equal(partition_log_flush(l), 0);
                                r = compact(l, NOW + i * 1000, i % 80 == 39 ? 1 : MAP);
                                assert_true(r >= 0);
                                dropped += r;
                                (void)view(l, got, at);
                                assert_memory_equal(want, got, sizeof(want));
                        }
                }
                assert_true(dropped > 50);
                partition_log_unref(l); /* a crash */
                l = open_log(dir, &c, 0, false);
                (void)view(l, got, at);
                assert_memory_equal(want, got, sizeof(want));
                partition_log_free(l);
        }
}

static void tombstones_go_when_their_time_is_over(void **state)
{
        struct log_config c = compacted();
        struct partition_log *l;
        int values[KEYS];
        int64_t at[KEYS];

        c.delete_retention_ms = 5000;
        l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        assert_int_equal(put(l, &(struct keyed){1, 1}, 1, RECORD_GZIP), 0);
        assert_int_equal(put(l, (struct keyed[]){{1, GONE}, {2, 7}}, 2, RECORD_GZIP), 0);
        for (int i = 0; i < 30; i++)
                assert_int_equal(put(l, &(struct keyed){3, i}, 1, RECORD_NONE), 0);
        assert_int_equal(partition_log_flush(l), 0);
        assert_true(compact(l, NOW, MAP) > 0);
        (void)view(l, values, at);
        assert_int_equal(at[1], 1); /* whoever reads from the start learns that it is gone */
        assert_int_equal(compact(l, NOW + 4999, MAP), 0);
        assert_int_equal(compact(l, NOW + 5000, MAP), 1);
        (void)view(l, values, at);
        assert_int_equal(at[1], -1);
        assert_int_equal(at[2], 2);
        partition_log_free(l);
}

/* A batch that cannot be unpacked may hold the key. The tombstone is all that hides it. */
static void a_tombstone_outlives_what_is_not_compacted(void **state)
{
        cleanup_with(buf_donep) struct buf b = {0};
        struct log_config c = compacted();
        struct log_append_info info;
        struct partition_log *l;
        int64_t first, last;

        c.delete_retention_ms = 5000;
        l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        assert_int_equal(put(l, (struct keyed[]){{2, 1}, {2, GONE}}, 2, RECORD_NONE), 0);
        make_keyed(&b, &(struct keyed){1, 1}, 1, 2, RECORD_NONE, 9, 0);
        b.data[22] |= RECORD_GZIP; /* the attributes' lower byte */
        renew_crc(b.data, b.len);
        record_batch_set_base_offset(b.data, 2);
        assert_int_equal(partition_log_append_follower(l, b.data, b.len, &info), 0);
        assert_int_equal(put(l, &(struct keyed){1, GONE}, 1, RECORD_NONE), 0);
        for (int i = 0; i < 30; i++)
                assert_int_equal(put(l, &(struct keyed){3, i}, 1, RECORD_NONE), 0);
        assert_int_equal(partition_log_flush(l), 0);
        assert_true(compact(l, NOW, MAP) > 0);
        assert_int_equal(compact(l, NOW + 5000, MAP), 1);
        read_range(l, 0, 4, 1000, true, &first, &last);
        assert_true(first == 2 && last == 3);
        partition_log_free(l);
}

static void tombstones_may_stay_for_ever(void **state)
{
        cleanup_with(buf_donep) struct buf bytes = {0};
        struct log_config c = compacted();
        struct partition_log *l;
        struct record_batch b;
        size_t n;

        c.delete_retention_ms = INT64_MAX;
        l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        for (int i = 0; i < 30; i++)
                assert_int_equal(put(l, &(struct keyed){MIN(i, 1), GONE}, 1, RECORD_NONE), 0);
        assert_int_equal(partition_log_flush(l), 0);
        assert_true(compact(l, NOW, MAP) > 0);
        assert_int_equal(partition_log_read(l, 0, 30, 1 << 20, true, &bytes, &n), 0);
        assert_int_equal(record_batch_parse(bytes.data, bytes.len, &b), 0);
        assert_true(b.attributes & RECORD_ATTR_DELETE_HORIZON);
        assert_int_equal(b.base_timestamp, INT64_MAX);
        partition_log_free(l);
}

#define MANY 300 /* keys; more than the smallest map holds */

/* One batch with a record of each key. */
static void put_many(struct partition_log *l)
{
        cleanup_with(buf_donep) struct buf b = {0};
        struct record_batch_spec spec = RECORD_BATCH_SPEC_PLAIN;
        struct record_spec records[MANY];
        struct log_append_info info;
        char keys[MANY][16];

        for (int i = 0; i < MANY; i++) {
                int len = snprintf(keys[i], sizeof(keys[i]), "many-%d", i);

                records[i] = (struct record_spec){.key = {.data = (const uint8_t *)keys[i], .len = len},
                                                  .value = {.data = (const uint8_t *)"", .len = 0}};
        }
        assert_int_equal(record_batch_build(&spec, records, MANY, &b), 0);
        assert_int_equal(partition_log_append_leader(l, b.data, b.len, 1, 0, &info), 0);
}

/* A tombstone's time begins when what it deletes is taken away: who has read that must have time to hear of
 * it. */
static void a_tombstone_for_which_there_was_no_room_keeps_its_time(void **state)
{
        cleanup_with(buf_donep) struct buf bytes = {0};
        struct log_config c = compacted();
        struct partition_log *l;
        int64_t tombstone;
        struct record_batch b;
        size_t n;

        c.segment_bytes = 100000;
        c.delete_retention_ms = 5000;
        l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        assert_int_equal(put(l, &(struct keyed){1, 1}, 1, RECORD_NONE), 0);
        put_many(l);
        tombstone = partition_log_end_offset(l);
        assert_int_equal(put(l, &(struct keyed){1, GONE}, 1, RECORD_NONE), 0);
        assert_int_equal(put(l, &(struct keyed){2, 1}, 1, RECORD_NONE), 0);
        assert_int_equal(log_roll(l), 0);
        assert_int_equal(partition_log_flush(l), 0);
        assert_true(compact(l, NOW, 1) >= 0);
        assert_true(partition_log_clean_offset(l) < tombstone);
        for (int i = 1; partition_log_clean_offset(l) <= tombstone; i++) {
                assert_true(i < 5);
                assert_true(compact(l, NOW + i * 6000, 1) >= 0);
        }
        assert_int_equal(partition_log_read(l, tombstone, tombstone + 1, 1000, true, &bytes, &n), 0);
        assert_int_equal(record_batch_parse(bytes.data, bytes.len, &b), 0);
        assert_int_equal(b.base_offset, tombstone);
        assert_int_equal(b.n_records, 1);
        partition_log_free(l);
}

static void young_records_are_left_alone(void **state)
{
        struct log_config c = compacted();
        int values[KEYS];
        int64_t at[KEYS];

        c.min_compaction_lag_ms = 20000;
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        for (int i = 0; i < 60; i++) /* record i is of second i */
                assert_int_equal(put(l, &(struct keyed){1, i}, 1, RECORD_NONE), 0);
        assert_int_equal(partition_log_flush(l), 0);
        assert_int_equal(compact(l, 60000, MAP), 0); /* they have only just been stored */
        date_segments(l, -1);
        assert_true(compact(l, 60000, MAP) > 20);
        assert_in_range(view(l, values, at), 20, 35);
        partition_log_free(l);
}

static void a_ratio_or_an_old_record_decides_when(void **state)
{
        struct log_config c = compacted();

        c.min_cleanable_ratio = 0.9;
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        for (int i = 0; i < 60; i++)
                assert_int_equal(put(l, &(struct keyed){i % KEYS, i}, 1, RECORD_NONE), 0);
        assert_int_equal(partition_log_flush(l), 0);
        assert_true(compact(l, NOW, MAP) > 0); /* all of it is new */
        for (int i = 0; i < 15; i++)
                assert_int_equal(put(l, &(struct keyed){i % KEYS, i}, 1, RECORD_NONE), 0);
        assert_int_equal(partition_log_flush(l), 0);
        assert_int_equal(compact(l, NOW, MAP), 0);
        c.max_compaction_lag_ms = 100000;
        partition_log_set_config(l, &c);
        assert_int_equal(compact(l, 100000, MAP), 0);
        assert_true(compact(l, NOW, MAP) > 0);
        partition_log_free(l);
}

static void records_without_a_key_are_refused(void **state)
{
        struct log_config c = compacted();
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);

        assert_int_equal(append_made(l, &(struct made){0}, 1, NULL), -EINVAL);
        assert_int_equal(put(l, &(struct keyed){1, 1}, 1, RECORD_ZSTD), 0);
        partition_log_free(l);
}

/* --- who depends on it --- */

static void a_producers_last_batch_is_known_for_as_long_as_the_log(void **state)
{
        struct log_config c = compacted();
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        struct log_append_info info;
        struct buf b = {0};

        make_keyed(&b, &(struct keyed){1, 1}, 1, 0, RECORD_NONE, 77, 0);
        assert_int_equal(partition_log_append_leader(l, b.data, b.len, 1, 0, &info), 0);
        b.len = 0;
        make_keyed(&b, &(struct keyed){1, 2}, 1, 1, RECORD_NONE, 77, 1);
        assert_int_equal(partition_log_append_leader(l, b.data, b.len, 1, 0, &info), 0);
        for (int i = 0; i < 60; i++)
                assert_int_equal(put(l, &(struct keyed){1, i}, 1, RECORD_NONE), 0);
        assert_int_equal(partition_log_flush(l), 0);
        assert_true(compact(l, NOW, MAP) > 30);
        partition_log_unref(l);
        while (count_files(tmpdir_path(state, "t-0"), ".snapshot") > 0)
                assert_int_equal(remove(last_file(tmpdir_path(state, "t-0"), ".snapshot")), 0);
        l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        assert_int_equal(partition_log_append_leader(l, b.data, b.len, 1, 0, &info), 0);
        assert_true(info.duplicate);
        assert_int_equal(info.first_offset, 1);
        buf_done(&b);
        partition_log_free(l);
}

static void a_follower_takes_over_what_is_left(void **state)
{
        struct log_config c = compacted();
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), &c, 0, false), *f;
        int want[KEYS], got[KEYS];
        int64_t at[KEYS], at_f[KEYS];

        for (int i = 0; i < 100; i++)
                assert_int_equal(put(l, &(struct keyed){i * i % KEYS, i}, 1, RECORD_LZ4), 0);
        assert_int_equal(partition_log_flush(l), 0);
        assert_true(compact(l, NOW, MAP) > 30);
        f = open_log(tmpdir_path(state, "f-0"), &c, 0, false);
        while (partition_log_end_offset(f) < partition_log_end_offset(l)) {
                cleanup_with(buf_donep) struct buf b = {0};
                struct log_append_info info;
                size_t n;

                assert_int_equal(partition_log_read(l, partition_log_end_offset(f), 100, 500, true, &b, &n),
                                 0);
                assert_int_equal(partition_log_append_follower(f, b.data, b.len, &info), 0);
        }
        partition_log_unref(f);
        f = open_log(tmpdir_path(state, "f-0"), &c, 0, false);
        assert_int_equal(partition_log_end_offset(f), 100);
        (void)view(l, want, at);
        (void)view(f, got, at_f);
        assert_memory_equal(want, got, sizeof(want));
        assert_memory_equal(at, at_f, sizeof(at));
        partition_log_free(l);
        partition_log_free(f);
}

/* --- what happens meanwhile --- */

static void a_log_that_changes_meanwhile_ends_the_compaction(void **state)
{
        struct log_config c = compacted();
        struct log_compaction *compaction = NULL;
        struct partition_log *l;
        int values[KEYS];
        int64_t at[KEYS];

        c.cleanup |= CLEANUP_DELETE;
        for (int i = 0; i < 2; i++) {
                char dir[256];

                (void)snprintf(dir, sizeof(dir), "%s-%d", tmpdir_path(state, "t"), i);
                l = open_log(dir, &c, 0, false);
                for (int k = 0; k < 60; k++)
                        assert_int_equal(put(l, &(struct keyed){1, k}, 1, RECORD_NONE), 0);
                assert_int_equal(partition_log_flush(l), 0);
                assert_int_equal(log_compaction_begin(l, 60, NOW, MAP, &compaction), 1);
                assert_int_equal(log_compaction_step(compaction), 1);
                if (i == 0)
                        assert_int_equal(partition_log_truncate_to(l, 3), 0);
                else
                        assert_int_equal(partition_log_advance_start(l, 40, 60), 0);
                assert_int_equal(log_compaction_swap(compaction), -ESTALE);
                compaction = log_compaction_free(compaction);
                assert_int_equal(count_files(dir, ".cleaned"), 0);
                (void)view(l, values, at);
                assert_int_equal(values[1], i == 0 ? 2 : 59);
                partition_log_free(l);
        }
}

static void a_crash_during_the_exchange_loses_nothing(void **state)
{
        struct log_config c = compacted();
        bool done = false;
        int completed = 0;

        c.segment_bytes = 400;
        for (int n = 0; !done; n++) {
                struct partition_log *l;
                int want[KEYS], got[KEYS];
                int64_t at[KEYS], at_after[KEYS];
                char dir[256];

                (void)snprintf(dir, sizeof(dir), "%s-%d", tmpdir_path(state, "t"), n);
                l = open_log(dir, &c, 0, false);
                for (int i = 0; i < 60; i++)
                        assert_int_equal(put(l, &(struct keyed){i % 5 + i / 30, i}, 1, RECORD_NONE), 0);
                assert_int_equal(partition_log_flush(l), 0);
                (void)view(l, want, at);
                renames_left = n;
                done = compact(l, NOW, MAP) > 0;
                renames_left = -1;
                partition_log_unref(l);
                completed += count_files(dir, ".log.swap") > 0;
                l = open_log(dir, &c, n % 2 ? 60 : 0, false);
                assert_int_equal(partition_log_end_offset(l), 60);
                (void)view(l, got, at_after);
                assert_memory_equal(want, got, sizeof(want));
                assert_memory_equal(at, at_after, sizeof(at));
                assert_int_equal(count_files(dir, ".swap") + count_files(dir, ".cleaned") +
                                         count_files(dir, ".deleted"),
                                 0);
                partition_log_free(l);
        }
        assert_true(completed > 5);
}

/* Nothing may be left of an epoch's first records, or of any. A recovery point that was written before
 * reaches back over what was compacted since. */
static void epochs_begin_where_they_did_after_a_compaction_and_a_crash(void **state)
{
        struct log_config c = compacted();
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        int64_t want[6], end;
        int32_t epoch;

        for (int i = 0; i < 60; i++) {
                cleanup_with(buf_donep) struct buf b = {0};
                struct log_append_info info;

                make_keyed(&b, &(struct keyed){1, i}, 1, i, RECORD_NONE, 0, 0);
                assert_int_equal(partition_log_append_leader(l, b.data, b.len, i / 10, 0, &info), 0);
        }
        assert_int_equal(partition_log_flush(l), 0);
        assert_true(compact(l, NOW, MAP) > 40);
        for (int32_t e = 0; e < 6; e++) {
                partition_log_end_offset_for_epoch(l, e, &epoch, &want[e]);
                assert_int_equal(want[e], (e + 1) * 10);
        }
        partition_log_unref(l);
        l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        for (int32_t e = 0; e < 6; e++) {
                partition_log_end_offset_for_epoch(l, e, &epoch, &end);
                assert_int_equal(epoch, e);
                assert_int_equal(end, want[e]);
        }
        partition_log_free(l);
}

/* What is left of the exchange must not be completed by the next start, over what has come since. */
/* The replica would be offline until its broker is restarted. */
static void an_exchange_ends_on_a_full_disk_too(void **state)
{
        struct log_config c = compacted();
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        int values[KEYS];
        int64_t at[KEYS];

        for (int i = 0; i < 60; i++)
                assert_int_equal(put(l, &(struct keyed){i % 5, i}, 1, RECORD_NONE), 0);
        assert_int_equal(partition_log_flush(l), 0);
        no_room_for = ".deleted";
        assert_true(compact(l, NOW, MAP) > 0);
        partition_log_unref(l);
        l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        (void)view(l, values, at);
        assert_int_equal(at[0], 55);
        partition_log_free(l);
}

static void an_exchange_that_fails_is_not_completed_over_newer_records(void **state)
{
        struct log_config c = compacted();
        bool done = false;
        int failures = 0;

        for (int n = 0; !done; n++) {
                struct partition_log *l;
                int want[KEYS], got[KEYS];
                int64_t at[KEYS], at_after[KEYS];
                char dir[256];

                (void)snprintf(dir, sizeof(dir), "%s-%d", tmpdir_path(state, "t"), n);
                l = open_log(dir, &c, 0, false);
                for (int i = 0; i < 60; i++)
                        assert_int_equal(put(l, &(struct keyed){i % 5, i}, 1, RECORD_NONE), 0);
                assert_int_equal(partition_log_flush(l), 0);
                renames_left = n;
                rename_error = EIO;
                done = compact(l, NOW, MAP) > 0;
                renames_left = -1;
                if (!partition_log_failed(l)) {
                        assert_int_equal(partition_log_truncate_to(l, 4), 0);
                        for (int i = 0; i < 70; i++)
                                assert_int_equal(put(l, &(struct keyed){i % 3, 100 + i}, 1, RECORD_NONE), 0);
                }
                failures += partition_log_failed(l);
                (void)view(l, want, at);
                partition_log_unref(l);
                l = open_log(dir, &c, 0, false);
                (void)view(l, got, at_after);
                assert_memory_equal(want, got, sizeof(want));
                assert_memory_equal(at, at_after, sizeof(at));
                partition_log_free(l);
        }
        assert_true(failures > 0);
}

static void cut_and_go_on(struct partition_log *l)
{
        int64_t cut = l->segments.items[1]->base_offset;

        assert_int_equal(partition_log_truncate_to(l, cut), 0);
        for (int i = 0; i < 60; i++)
                assert_int_equal(put(l, &(struct keyed){i % 5, 100 + i}, 1, RECORD_NONE), 0);
}

/* Else tombstones among them would go, and what they deleted would stay. */
static void records_that_came_during_a_compaction_are_not_taken_for_compacted(void **state)
{
        struct log_config c = compacted();
        struct partition_log *l;
        int64_t cut;

        c.segment_bytes = 300;
        l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        for (int i = 0; i < KEYS; i++)
                assert_int_equal(put(l, &(struct keyed){i, i}, 1, RECORD_NONE), 0);
        assert_true(l->segments.n > 3);
        cut = l->segments.items[1]->base_offset;
        assert_int_equal(partition_log_flush(l), 0);
        victim.log = l;
        victim.left = l->segments.n - 1;
        assert_int_equal(compact(l, NOW, MAP), -ESTALE);
        assert_int_equal(victim.left, 0);
        assert_true(partition_log_clean_offset(l) <= cut);
        partition_log_free(l);
}

struct shared {
        struct partition_log *log;
        atomic_bool stop;
        atomic_int reads, failures;
};

/* From the start to what was the end: batches that are whole and go up. */
static void *read_all(void *userdata)
{
        struct shared *s = userdata;

        while (!atomic_load(&s->stop)) {
                int64_t at = 0, end = partition_log_end_offset(s->log);

                while (at < end) {
                        cleanup_with(buf_donep) struct buf bytes = {0};
                        struct record_batch_iter it;
                        struct record_batch b;
                        int64_t before = at;
                        size_t n;

                        if (partition_log_read(s->log, at, partition_log_end_offset(s->log), 1000, true,
                                               &bytes, &n) < 0)
                                break;
                        if (n == 0) /* what was there gave way to something that was appended since: again */
                                continue;
                        it = record_batch_iter(bytes.data, bytes.len);
                        while (record_batch_iter_next(&it, &b) > 0 && record_batch_check(&b) == 0 &&
                               record_batch_last_offset(&b) >= at)
                                at = record_batch_last_offset(&b) + 1;
                        if (at == before || it.pos != it.end)
                                break;
                }
                atomic_fetch_add(&s->failures, at < end);
                atomic_fetch_add(&s->reads, 1);
        }
        return NULL;
}

static void *stop_soon(void *userdata)
{
        const struct timespec nap = {.tv_nsec = 50000000};

        (void)nanosleep(&nap, NULL);
        atomic_store(&stop, true);
        return userdata;
}

/* log.cleaner.io.max.bytes.per.second: it takes the time that its bytes are worth, read and written; and who
 * stops the broker does not wait for that. */
static void compaction_leaves_the_disk_to_others(void **state)
{
        struct log_config c = compacted();
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        int64_t began, size;
        pthread_t t;

        for (int i = 0; i < 200; i++)
                assert_int_equal(put(l, &(struct keyed){.key = i % 5, .value = i}, 1, RECORD_NONE), 0);
        assert_int_equal(partition_log_flush(l), 0);
        size = partition_log_size_bytes(l);

        began = clock_mono_ms();
        pace = (struct compaction_pace){.bytes_per_s = 1, .since_ms = began};
        assert_int_equal(pthread_create(&t, NULL, stop_soon, NULL), 0);
        assert_int_equal(compact(l, NOW, MAP), -ECANCELED);
        assert_int_equal(pthread_join(t, NULL), 0);
        assert_true(clock_mono_ms() - began < 60000); /* not the hours that it would take */
        atomic_store(&stop, false);

        /* the keys are read, and then all again: a fifth of a second for the two */
        began = clock_mono_ms();
        pace = (struct compaction_pace){.bytes_per_s = size * 10, .since_ms = began};
        assert_true(compact(l, NOW, MAP) > 100);
        assert_true(clock_mono_ms() - began >= 180);
        pace = (struct compaction_pace){.bytes_per_s = INT64_MAX};
        partition_log_free(l);
}

/* cleanup.policy=compact,delete: the newest of each key, and of those only the young. */
static void a_log_is_compacted_and_retained(void **state)
{
        struct log_config c = compacted();
        struct partition_log *l;
        int values[KEYS];
        int64_t offsets[KEYS], end;

        c.cleanup = CLEANUP_COMPACT | CLEANUP_DELETE;
        c.retention_ms = 100000; /* a record a second */
        l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        for (int i = 0; i < 200; i++) /* key 0 is written once, at the start */
                assert_int_equal(
                        put(l, &(struct keyed){.key = i == 0 ? 0 : 1 + i % 5, .value = i}, 1, RECORD_NONE),
                        0);
        end = partition_log_end_offset(l);
        assert_int_equal(partition_log_flush(l), 0);
        assert_true(compact(l, NOW, MAP) > 100);
        (void)view(l, values, offsets);
        assert_int_equal(offsets[0], 0); /* it is the newest of its key */
        date_segments(l, -1);
        assert_true(partition_log_retain(l, 199000, end) > 0);
        assert_true(partition_log_start_offset(l) > 0);
        (void)view(l, values, offsets);
        for (int k = 1; k <= 5; k++)
                assert_true(offsets[k] >= end - 5);
        partition_log_free(l);
}

/* Meant to be run under TSan, too. */
static void readers_go_on_while_segments_are_exchanged(void **state)
{
        struct log_config c = compacted();
        struct shared s = {.log = open_log(tmpdir_path(state, "t-0"), &c, 0, false)};
        pthread_t threads[2];
        int64_t dropped = 0;

        file_cache_set_max(2);
        for (size_t i = 0; i < ARRAY_SIZE(threads); i++)
                assert_int_equal(pthread_create(&threads[i], NULL, read_all, &s), 0);
        for (int i = 0; i < 2000 || atomic_load(&s.reads) < 20; i++) {
                assert_int_equal(put(s.log, &(struct keyed){i % 7, i}, 1, RECORD_NONE), 0);
                if (i % 50 == 49) {
                        assert_int_equal(partition_log_flush(s.log), 0);
                        dropped += compact(s.log, NOW, MAP);
                }
        }
        atomic_store(&s.stop, true);
        for (size_t i = 0; i < ARRAY_SIZE(threads); i++)
                assert_int_equal(pthread_join(threads[i], NULL), 0);
        file_cache_set_max(0);
        assert_int_equal(s.failures, 0);
        assert_true(dropped > 1000);
        partition_log_free(s.log);
}

static void retired_segments_are_unlinked_while_others_are_exchanged(void **state)
{
        struct log_config c = compacted();
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        int values[KEYS];
        int64_t at[KEYS];

        for (int i = 0; i < 60; i++)
                assert_int_equal(put(l, &(struct keyed){i % 7, i}, 1, RECORD_NONE), 0);
        assert_int_equal(partition_log_flush(l), 0);
        reaped = l;
        assert_true(compact(l, NOW, MAP) > 30);
        reaped = NULL;
        assert_true(view(l, values, at) < 30);
        assert_int_equal(count_files(tmpdir_path(state, "t-0"), ".deleted"), 0);
        partition_log_free(l);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, tmpdir_teardown)
                T(the_newest_record_of_each_key_stays_at_its_offset),
                T(any_history_reads_the_same_before_and_after),
                T(tombstones_go_when_their_time_is_over),
                T(a_tombstone_outlives_what_is_not_compacted),
                T(tombstones_may_stay_for_ever),
                T(young_records_are_left_alone),
                T(a_ratio_or_an_old_record_decides_when),
                T(records_without_a_key_are_refused),
                T(a_producers_last_batch_is_known_for_as_long_as_the_log),
                T(a_follower_takes_over_what_is_left),
                T(a_log_that_changes_meanwhile_ends_the_compaction),
                T(a_crash_during_the_exchange_loses_nothing),
                T(readers_go_on_while_segments_are_exchanged),
                T(retired_segments_are_unlinked_while_others_are_exchanged),
                T(compaction_leaves_the_disk_to_others),
                T(a_log_is_compacted_and_retained),
                T(epochs_begin_where_they_did_after_a_compaction_and_a_crash),
                T(an_exchange_ends_on_a_full_disk_too),
                T(an_exchange_that_fails_is_not_completed_over_newer_records),
                T(records_that_came_during_a_compaction_are_not_taken_for_compacted),
                T(a_tombstone_for_which_there_was_no_room_keeps_its_time),
#undef T
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
