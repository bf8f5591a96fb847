/* What is left of a drain's time when the clock on the wall is set. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "drain/active_drain.h"
#include "base/clock.h"
#include "drain/drain_hold.h"

#define HOUR_MS 3600000

static int64_t real_ms, mono_ms;
static const char *renewed; /* the id that the last question was asked under */

int64_t __wrap_clock_real_ms(void);
int64_t __wrap_clock_mono_ms(void);
int __wrap_drain_run_query(struct drain_run *run, const char *renew, query_fn fn, void *userdata);

int64_t __wrap_clock_real_ms(void)
{
        return real_ms;
}

int64_t __wrap_clock_mono_ms(void)
{
        return mono_ms;
}

int __wrap_drain_run_query(struct drain_run *run, const char *renew, query_fn fn, void *userdata)
{
        (void)run;
        (void)fn;
        (void)userdata;
        renewed = renew;
        return 0;
}

/* Of an hour for which a drain that ended @ago_ms ago is held; the wall clock is set by @set_ms after that.
 */
static bool is_held(int64_t ago_ms, int64_t set_ms, int64_t later_ms)
{
        struct stop_status s = {.state = DRAIN_DRAINED, .initial = 1, .drain_id = "id"};
        struct drain_hold h = {0};

        real_ms = 1000 * (int64_t)HOUR_MS;
        mono_ms = 7;
        s.ended_real_ms = real_ms - ago_ms;
        drain_hold_begin(&h, &s, HOUR_MS);
        real_ms += set_ms + later_ms;
        mono_ms += later_ms;
        drain_hold_tick(&h, NULL);
        return renewed;
}

static void a_broker_is_held_as_long_as_it_was_said_whatever_clock_is_set(void **state)
{
        static const int64_t sets[] = {0, -24 * HOUR_MS, 24 * HOUR_MS};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(sets); i++) {
                assert_true(is_held(0, sets[i], HOUR_MS - 1));
                assert_false(is_held(0, sets[i], HOUR_MS));
                assert_true(is_held(HOUR_MS / 2, sets[i], HOUR_MS / 2 - 1)); /* the sidecar was restarted */
                assert_false(is_held(HOUR_MS / 2, sets[i], HOUR_MS / 2));
        }
        /* set between the two sidecars */
        assert_true(is_held(-24 * HOUR_MS, 0, HOUR_MS - 1));
        assert_false(is_held(-24 * HOUR_MS, 0, HOUR_MS));
        assert_false(is_held(24 * HOUR_MS, 0, 0));
}

static void a_drain_taken_up_again_has_no_more_time_than_it_had(void **state)
{
        const struct active_drain a = {.request.started_real_ms = 5000, .deadline_real_ms = 65000};

        (void)state;
        assert_int_equal(active_drain_left_ms(&a, 15000), 50000);
        assert_int_equal(active_drain_left_ms(&a, 4000 - HOUR_MS), 60000);
        assert_true(active_drain_left_ms(&a, 65000) <= 0);
}

int main(void)
{
        static const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_broker_is_held_as_long_as_it_was_said_whatever_clock_is_set),
                cmocka_unit_test(a_drain_taken_up_again_has_no_more_time_than_it_had),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
