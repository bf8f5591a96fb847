/* The batches of tests/support/batch_forms.py, which writes them to this program's standard input. */
#include "log_testing.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "log/decompress.h"
#include "log/produced_core.h"
#include "wire/error.h"

struct form {
        char name[64];
        uint8_t error_code, stored;
        uint8_t batch[];
};

static const struct produced_rules RULES = {
        .max_bytes = INT32_MAX, .after_ms = INT64_MAX, .codec = PRODUCED_ANY_CODEC};
static uint8_t input[4 << 20];
static size_t input_bytes;

/* NULL after the last. */
static struct form *next_form(size_t *at, struct record_batch *ret)
{
        struct form *f = (struct form *)(input + *at);

        assert_in_range(input_bytes, sizeof(*f), sizeof(input) - 1);
        if (*at == input_bytes)
                return NULL;
        assert_int_equal(record_batch_parse(f->batch, input_bytes - *at - sizeof(*f), ret), 0);
        *at += sizeof(*f) + ret->size;
        return f;
}

static void a_producer_gets_the_listed_result(void **state)
{
        static const int errors[] = {[KAFKA_CORRUPT_MESSAGE] = -EBADMSG, [KAFKA_INVALID_RECORD] = -EINVAL};
        struct record_batch b;
        struct form *f;

        (void)state;
        for (size_t at = 0; (f = next_form(&at, &b));) {
                cleanup_with(buf_donep) struct buf repacked = {0};
                struct produced_faults faults;
                int r = produced_prepare(f->batch, b.size, &RULES, &repacked, &b);

                if (r != errors[f->error_code])
                        fail_msg("%s: result %d", f->name, r);
                produced_find_faults(f->batch, b.size, &RULES, &faults);
                if (r == -EINVAL && !faults.reason)
                        fail_msg("%s: no error message", f->name);
        }
}

/* Compaction, searches by timestamp, coordinators and dumps all read through unpack_records(). */
static void a_stored_batch_yields_exactly_its_records(void **state)
{
        struct record_batch b;
        struct form *f;

        (void)state;
        for (size_t at = 0; (f = next_form(&at, &b));) {
                cleanup_with(buf_donep) struct buf unpacked = {0};
                const struct record_rules rules = {.latest_ms = INT64_MAX, .keyed = true};
                struct record_iter it;
                int64_t newest;
                int r = unpack_records(&b, PRODUCED_MAX_UNPACKED, &unpacked, &it);

                if (f->stored && (r < 0 || record_batch_check_records(&b, it, &rules, &newest) < 0))
                        fail_msg("%s is unreadable", f->name);
        }
}

static void every_form_replicates_and_survives_recovery(void **state)
{
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), NULL, 0, false);
        struct log_append_info info;
        struct record_batch b;
        struct form *f;
        int n = 0;

        for (size_t at = 0; (f = next_form(&at, &b)); n++) {
                record_batch_set_base_offset(f->batch, partition_log_end_offset(l));
                record_batch_set_leader_epoch(f->batch, 1);
                assert_int_equal(partition_log_append_follower(l, f->batch, b.size, &info), 0);
        }
        partition_log_free(l);
        l = open_log(tmpdir_path(state, "t-0"), NULL, 0, false);
        assert_int_equal(check_readable(l, 1 << 20), n);
        partition_log_free(l);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_producer_gets_the_listed_result),
                cmocka_unit_test(a_stored_batch_yields_exactly_its_records),
                cmocka_unit_test_setup_teardown(every_form_replicates_and_survives_recovery, tmpdir_setup,
                                                tmpdir_teardown),
        };

        input_bytes = fread(input, 1, sizeof(input), stdin);
        return cmocka_run_group_tests(tests, NULL, NULL);
}
