#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "log/dir_readers.h"
#include "replica/fetch_allowance.h"

#define MIB     (INT64_C(1) << 20)
#define N_PARTS 100

/* Cold partitions of 1 MiB per fetch, and a window of 4 MiB. */
struct rig {
        struct dir_readers *readers;
        struct fetch_op op;
        struct fetch_part parts[N_PARTS], *pointers[N_PARTS];
};

static int setup(void **state)
{
        struct rig *r = calloc(1, sizeof(*r));

        r->readers = dir_readers_new();
        dir_readers_share_memory(r->readers, 64 * MIB, 1);
        r->op = (struct fetch_op){.max_bytes = 50 * MIB, .parts = r->pointers, .n_parts = N_PARTS};
        for (size_t i = 0; i < N_PARTS; i++) {
                r->parts[i].max_bytes = MIB;
                r->parts[i].state = (struct partition_fetch_state){
                        .cold = true, .bytes = 1, .readers = r->readers, .most_bytes = INT32_MAX};
                r->pointers[i] = &r->parts[i];
        }
        *state = r;
        return 0;
}

static int teardown(void **state)
{
        struct rig *r = *state;

        (void)dir_readers_free(r->readers);
        free(r);
        return 0;
}

/* One attempt to respond, in which every partition misses @batch_bytes. Returns how many begin to load. */
static int count_loads(struct rig *r, int64_t batch_bytes)
{
        struct fetch_allowance a = {.op = &r->op};
        int n = 0;

        for (size_t i = 0; i < N_PARTS; i++) {
                struct fetch_part *part = &r->parts[i];
                struct load_grant grant = {0};
                bool loads;

                if (part->state.load != LOAD_UNDER_WAY)
                        grant = fetch_allowance_take(&a, part);
                if (grant.bytes == 0)
                        continue;
                loads = batch_bytes <= grant.bytes || grant.may_exceed;
                part->state.load = loads ? LOAD_UNDER_WAY : LOAD_NONE;
                part->state.load_bytes = loads ? batch_bytes : 0;
                fetch_allowance_settle(&a, part, grant);
                n += loads;
        }
        return n;
}

static void loads_fill_the_window_once(void **state)
{
        assert_int_equal(count_loads(*state, MIB), 4);
        assert_int_equal(count_loads(*state, MIB), 0);
}

static void short_logs_take_less_of_the_window(void **state)
{
        struct rig *r = *state;

        for (size_t i = 0; i < N_PARTS; i++)
                r->parts[i].state.most_bytes = 10000;
        assert_int_equal(count_loads(r, 10000), 64);
}

static void only_one_large_batch_overdraws_the_window(void **state)
{
        struct rig *r = *state;

        for (size_t i = 0; i < 4; i++)
                r->parts[i].state.load = LOAD_DONE; /* of their headers */
        assert_int_equal(count_loads(r, 16 * MIB), 1);
        assert_int_equal(count_loads(r, 16 * MIB), 0);
        r->parts[0].state = r->parts[N_PARTS - 1].state; /* it has been sent */
        assert_int_equal(count_loads(r, 16 * MIB), 1);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(loads_fill_the_window_once, setup, teardown),
                cmocka_unit_test_setup_teardown(short_logs_take_less_of_the_window, setup, teardown),
                cmocka_unit_test_setup_teardown(only_one_large_batch_overdraws_the_window, setup, teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
