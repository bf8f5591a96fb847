/* The wait before leadership returns to a broker that has failed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "controller/model/relapse_core.h"

#define MINUTE_MS INT64_C(60000)

static struct znode_slot slot;

static int empty_slot(void **state)
{
        (void)state;
        slot.n_failures = slot.n_due = 0;
        return 0;
}

static void change_controller(void)
{
        cleanup_with(buf_donep) struct buf text = {0};

        assert_int_equal(znode_slot_encode(&slot, &text), 0);
        assert_int_equal(znode_slot_decode((const char *)text.data, text.len, &slot), 0);
}

static void each_relapse_doubles_the_wait_up_to_a_limit(void **state)
{
        static const int64_t seconds[] = {15, 30, 60, 120, 240, 480, 960, 960};

        (void)state;
        relapse_note_failure(&slot, 2, 0);
        for (size_t i = 0; i < ARRAY_SIZE(seconds); i++) {
                relapse_note_failure(&slot, 1, (int64_t)i * 20 * MINUTE_MS);
                change_controller();
                assert_int_equal(relapse_wait_ms(&slot, 1), seconds[i] * 1000);
                relapse_end_wait(&slot, 1);
                change_controller();
                assert_int_equal(relapse_wait_ms(&slot, 1), 0);
        }
        assert_int_equal(relapse_wait_ms(&slot, 2), 15000);
        assert_int_equal(relapse_wait_ms(&slot, 3), 0);
        assert_int_equal(slot.n_due, 2);
}

static void a_failure_after_an_hour_is_no_relapse(void **state)
{
        (void)state;
        relapse_note_failure(&slot, 1, 0);
        relapse_note_failure(&slot, 1, 60 * MINUTE_MS);
        assert_int_equal(relapse_wait_ms(&slot, 1), 15000);
}

static void a_full_list_forgets_the_oldest_failure(void **state)
{
        (void)state;
        for (int32_t broker = 0; broker <= ZNODE_SLOT_MAX_FAILURES; broker++)
                relapse_note_failure(&slot, broker, broker);
        assert_int_equal(relapse_wait_ms(&slot, 0), 0);
        assert_int_equal(relapse_wait_ms(&slot, 1), 15000);
        assert_int_equal(relapse_wait_ms(&slot, ZNODE_SLOT_MAX_FAILURES), 15000);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup(each_relapse_doubles_the_wait_up_to_a_limit, empty_slot),
                cmocka_unit_test_setup(a_failure_after_an_hour_is_no_relapse, empty_slot),
                cmocka_unit_test_setup(a_full_list_forgets_the_oldest_failure, empty_slot),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
