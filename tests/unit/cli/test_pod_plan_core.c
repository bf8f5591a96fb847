#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/roll/pod_plan_core.h"

#define RETURN_MS 900000

static const struct kube_set set = {.revision = "new"};

static void only_a_registered_broker_is_drained(void **state)
{
        const struct pod old = {.revision = "old"}, current = {.revision = "new"};

        (void)state;
        assert_int_equal(pod_plan_step(&set, &old, true, false), POD_RESTART);
        assert_int_equal(pod_plan_step(&set, &old, false, false), POD_AWAIT);
        assert_int_equal(pod_plan_step(&set, &current, true, false), POD_KEEP);
        assert_int_equal(pod_plan_step(&set, &current, true, true), POD_RESTART);
        assert_int_equal(pod_plan_step(&set, &current, false, false), POD_AWAIT);
}

static void a_pod_that_is_being_replaced_is_awaited(void **state)
{
        const struct pod leaving = {.revision = "old", .terminating = true};

        (void)state;
        assert_int_equal(pod_plan_step(&set, &leaving, true, false), POD_AWAIT);
        assert_int_equal(pod_plan_step(&set, NULL, false, false), POD_AWAIT);
}

static void a_pod_that_may_serve_never_goes_without_a_drain(void **state)
{
        struct pod pod = {.revision = "old", .ready = true};

        (void)state;
        assert_int_equal(pod_plan_step(&set, &pod, false, false), POD_UNMATCHED);
        pod = (struct pod){.revision = "old", .stuck = "its sidecar crashes", .running = true};
        assert_false(pod_plan_is_broken(&pod));
        pod.running = false;
        assert_true(pod_plan_is_broken(&pod));
        pod.stuck[0] = '\0';
        assert_false(pod_plan_is_broken(&pod));
}

static void each_cause_of_a_stuck_pod_has_its_own_patience(void **state)
{
        const struct pod crashes = {.stuck = "x", .crashed = true}, pulls = {.stuck = "x"};
        const struct pod homeless = {.stuck = "x", .unschedulable = true}, starts = {0};

        (void)state;
        assert_false(pod_plan_has_failed(&crashes, 19999, RETURN_MS));
        assert_true(pod_plan_has_failed(&crashes, 20000, RETURN_MS));
        assert_false(pod_plan_has_failed(&pulls, 59999, RETURN_MS));
        assert_true(pod_plan_has_failed(&pulls, 60000, RETURN_MS));
        assert_false(pod_plan_has_failed(&homeless, RETURN_MS - 1, RETURN_MS));
        assert_true(pod_plan_has_failed(&homeless, RETURN_MS, RETURN_MS));
        assert_false(pod_plan_has_failed(&starts, RETURN_MS, RETURN_MS));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(only_a_registered_broker_is_drained),
                cmocka_unit_test(a_pod_that_is_being_replaced_is_awaited),
                cmocka_unit_test(a_pod_that_may_serve_never_goes_without_a_drain),
                cmocka_unit_test(each_cause_of_a_stuck_pod_has_its_own_patience),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
