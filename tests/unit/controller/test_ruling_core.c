/* Rulings, their JSON form, and the forecast of the queue. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "stop/queue_core.h"
#include "stop/ruling_json.h"

static struct ruling rule(enum stop_cause a, enum stop_cause b, struct stop_policy policy)
{
        struct stop_facts facts = {0};

        facts.cure[a] = facts.cure[b] = STOP_WAIT_OFFLINE;
        facts.cure[CAUSE_NONE] = STOP_WAIT_NOTHING;
        return stop_ruling(&facts, policy);
}

static void each_policy_changes_only_its_own_cause(void **state)
{
        static const struct {
                enum stop_cause a, b;
                struct stop_policy policy;
                enum ruling_decision decision; /* for cause a */
                enum stop_gap gap;
        } rows[] = {
                {CAUSE_NONE, CAUSE_SINGLE_REPLICA, {0}, RULING_GO, GAP_SINGLE_REPLICA},
                {CAUSE_NONE, CAUSE_OUTAGE, {0}, RULING_GO, GAP_NONE},
                {CAUSE_OFFLINE, CAUSE_SLOT_HELD, {0}, RULING_GO, GAP_NONE},
                {CAUSE_CLUSTER_SHUTDOWN, CAUSE_REPLICAS, {0}, RULING_GO, GAP_NONE},
                {CAUSE_REPLICAS, CAUSE_SLOT_UNUSABLE, {0}, RULING_WAIT, GAP_UNSAFE},
                {CAUSE_SLOT_UNUSABLE, CAUSE_NONE, {.ignores_holders = true}, RULING_REJECT, GAP_NO_SLOT},
                {CAUSE_REPLICAS, CAUSE_QUEUED, {.forced = true}, RULING_GO, GAP_UNSAFE},
                {CAUSE_SLOT_HELD, CAUSE_REPLICAS, {.forced = true}, RULING_WAIT, GAP_UNSAFE},
                {CAUSE_REPLICAS, CAUSE_NONE, {.advisory = true}, RULING_REJECT, GAP_UNSAFE},
                {CAUSE_TOO_FEW_REPLICAS, CAUSE_NONE, {0}, RULING_GO, GAP_TOO_FEW_REPLICAS},
                {CAUSE_TOO_FEW_REPLICAS, CAUSE_NONE, {.strict = true}, RULING_REJECT, GAP_TOO_FEW_REPLICAS},
                {CAUSE_SINGLE_REPLICA, CAUSE_NONE, {.single = SINGLE_WAIT}, RULING_WAIT, GAP_SINGLE_REPLICA},
                {CAUSE_NO_CONTROLLER, CAUSE_BUDGET, {0}, RULING_WAIT, GAP_UNCHECKED},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                const struct ruling r = rule(rows[i].a, rows[i].b, rows[i].policy);

                assert_int_equal(r.decision, rows[i].decision);
                assert_int_equal(r.cause, rows[i].a);
                assert_int_equal(r.gap, rows[i].gap);
        }
}

static void every_cause_and_gap_survives_json(void **state)
{
        (void)state;
        for (int i = 0; i < N_STOP_CAUSES; i++) {
                const struct ruling r = {RULING_WAIT, (enum stop_cause)i, (enum stop_gap)(i % N_STOP_GAPS)};
                json_auto_t *o = ruling_add_json(json_object(), r);
                const struct ruling back = ruling_from_json(o);

                assert_memory_equal(&back, &r, sizeof(r));
                assert_true(r.gap == GAP_NONE || stop_gap_text(r.gap));
        }
}

static void an_unknown_ruling_is_neither_a_permission_nor_protected(void **state)
{
        json_auto_t *o = json_pack("{s:s, s:i}", "ruling", "later", "gap", 1);

        (void)state;
        assert_int_equal(ruling_from_json(o).decision, RULING_WAIT);
        assert_int_equal(ruling_from_json(o).gap, GAP_UNSAFE);
        assert_int_equal(ruling_from_json(NULL).decision, RULING_NONE);
}

static void the_forecast_uses_the_median_turn_and_is_unknown_behind_a_late_holder(void **state)
{
        struct queue_facts f = {.length = 5, .position = 3, .held = true, .held_ms = 20000};

        (void)state;
        assert_int_equal(queue_forecast(f).total_ms, QUEUE_UNKNOWN);
        queue_add_turn(&f, 1000, 3601000);
        queue_add_turn(&f, 1000, 51000);
        queue_add_turn(&f, 1000, 61000);
        queue_add_turn(&f, 1000, 0);
        assert_int_equal(queue_forecast(f).wait_ms, 160000);
        assert_int_equal(queue_forecast(f).total_ms, 340000);
        f.held_ms = 600000;
        assert_int_equal(queue_forecast(f).wait_ms, QUEUE_UNKNOWN);
}

static void stops_that_wait_beside_a_free_slot_get_no_forecast(void **state)
{
        struct queue_facts f = {.length = 1, .position = 1};

        (void)state;
        queue_add_turn(&f, 1000, 27000);
        assert_int_equal(queue_forecast(f).wait_ms, QUEUE_UNKNOWN);
        assert_int_equal(queue_forecast(f).total_ms, QUEUE_UNKNOWN);
        assert_int_equal(queue_forecast(f).turn_ms, 26000);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(each_policy_changes_only_its_own_cause),
                cmocka_unit_test(stops_that_wait_beside_a_free_slot_get_no_forecast),
                cmocka_unit_test(every_cause_and_gap_survives_json),
                cmocka_unit_test(an_unknown_ruling_is_neither_a_permission_nor_protected),
                cmocka_unit_test(the_forecast_uses_the_median_turn_and_is_unknown_behind_a_late_holder),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
