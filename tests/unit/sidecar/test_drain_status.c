/* The snapshot: one schema out and in, one line for people. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "auth/security_settings.h"
#include "drain/drain_status.h"

static struct stop_status sample(void)
{
        struct stop_status s = {
                .drain_id = "id",
                .reason = "why \"so\"",
                .requested_by = "me",
                .message = "m",
                .broker = 3,
                .controller = 2,
                .epoch = INT64_C(1) << 40,
                .state = DRAIN_DRAINING,
                .why = DRAIN_WHY_BUSY,
                .remaining = 12,
                .initial = 40,
                .leaders = DRAIN_UNKNOWN,
                .moved = 28,
                .blocked_total = 1,
                .rate_milli = 40500,
                .elapsed_ms = 1234,
                .deadline_in_ms = 1498200,
                .started_real_ms = 1796000000123,
                .may_extend = true,
                .n_blocked = 1,
        };

        (void)snprintf(s.blocked[0].topic, sizeof(s.blocked[0].topic), "orders");
        (void)snprintf(s.blocked[0].reason, sizeof(s.blocked[0].reason), "no_other_in_sync_replica");
        s.blocked[0].partition = 3;
        return s;
}

static void a_status_survives_json(void **state)
{
        struct stop_status s = sample(), back;
        json_t *o = drain_status_to_json(&s), *again;

        (void)state;
        assert_non_null(o);
        assert_int_equal(drain_status_from_json(o, &back), 0);
        /* The padding may differ, so the members are compared. */
        assert_string_equal(back.drain_id, s.drain_id);
        assert_string_equal(back.reason, s.reason);
        assert_string_equal(back.requested_by, s.requested_by);
        assert_string_equal(back.message, s.message);
        assert_string_equal(back.blocked[0].topic, s.blocked[0].topic);
        assert_string_equal(back.blocked[0].reason, s.blocked[0].reason);
        assert_int_equal(back.broker, s.broker);
        assert_int_equal(back.controller, s.controller);
        assert_int_equal(back.epoch, s.epoch);
        assert_int_equal(back.state, s.state);
        assert_int_equal(back.why, s.why);
        assert_int_equal(back.remaining, s.remaining);
        assert_int_equal(back.initial, s.initial);
        assert_int_equal(back.leaders, s.leaders);
        assert_int_equal(back.moved, s.moved);
        assert_int_equal(back.blocked_total, s.blocked_total);
        assert_int_equal(back.rate_milli, s.rate_milli);
        assert_int_equal(back.elapsed_ms, s.elapsed_ms);
        assert_int_equal(back.deadline_in_ms, s.deadline_in_ms);
        assert_int_equal(back.started_real_ms, s.started_real_ms);
        assert_int_equal(back.may_extend, s.may_extend);
        assert_int_equal(back.n_blocked, s.n_blocked);
        assert_int_equal(back.blocked[0].partition, s.blocked[0].partition);
        again = drain_status_to_json(&back);
        assert_true(json_equal(o, again));
        json_decref(again);
        json_decref(o);
}

static void L1_an_unknown_count_is_null(void **state)
{
        struct stop_status s = sample();
        json_t *o;

        (void)state;
        s.remaining = DRAIN_UNKNOWN;
        o = drain_status_to_json(&s);
        assert_true(json_is_null(json_object_get(o, "remaining")));
        assert_true(json_is_null(json_object_get(o, "verdict")));
        json_decref(o);
}

static void forced_moves_are_recorded_and_shown(void **state)
{
        struct stop_status s = sample(), back;
        json_t *o = drain_status_to_json(&s);
        char line[512];

        (void)state;
        assert_true(json_is_null(json_object_get(o, "forced_moves")));
        assert_true(json_is_null(json_object_get(o, "records_at_risk")));
        json_decref(o);
        s.state = DRAIN_DRAINED;
        for (int known = 0; known < 2; known++) {
                s.forced = (struct forced_report){true, 2, known ? 17 : DRAIN_UNKNOWN};
                o = drain_status_to_json(&s);
                assert_int_equal(drain_status_from_json(o, &back), 0);
                json_decref(o);
                drain_status_line(&back, line, sizeof(line));
                assert_non_null(strstr(line, known ? "2 forced, records at risk: 17"
                                                   : "2 forced, records at risk: unknown"));
        }
}

static void an_object_with_a_member_missing_is_refused(void **state)
{
        struct stop_status s = sample(), back;
        json_t *o = drain_status_to_json(&s), *copy;
        const char *key;
        json_t *v;

        (void)state;
        json_object_foreach(o, key, v)
        {
                /* these two are derived or optional by nature */
                if (strcmp(key, "verdict") == 0 || json_is_boolean(v))
                        continue;
                copy = json_copy(o);
                assert_int_equal(json_object_del(copy, key), 0);
                /* Stored records may lack these. */
                if (list_has("intent,affected_topics,unprotected,forced_moves,records_at_risk,forecast,"
                             "ruling,ruling_cause,gap,queue,terms,blocked_seconds,"
                             "unreplicated_records,wait_exit,closed_exit,proof",
                             ',', key))
                        assert_int_equal(drain_status_from_json(copy, &back), 0);
                else
                        assert_int_equal(drain_status_from_json(copy, &back), -EBADMSG);
                json_decref(copy);
        }
        json_decref(o);
        assert_int_equal(drain_status_from_json(NULL, &back), -EBADMSG);
}

static void the_line_says_how_many_remain_how_fast_until_when_and_what_holds_it_up(void **state)
{
        struct stop_status s = sample();
        char line[512];

        (void)state;
        s.message[0] = '\0';
        drain_status_line(&s, line, sizeof(line));
        assert_string_equal(line, "Draining: 12 leader partitions remain (deadline in 1498 s), 40.5/s; "
                                  "[orders,3] no_other_in_sync_replica");
        s.remaining = 1;
        s.n_blocked = 0;
        s.rate_milli = 0;
        drain_status_line(&s, line, sizeof(line));
        assert_string_equal(line, "Draining: 1 leader partition remains (deadline in 1498 s)");
        s.deadline_in_ms = 0; /* not known to who only looks */
        drain_status_line(&s, line, sizeof(line));
        assert_string_equal(line, "Draining: 1 leader partition remains");
}

static void no_turn_is_promised_behind_a_holder_that_is_down(void **state)
{
        const struct stop_status s = {
                .state = DRAIN_WAITING,
                .slot = {.held = true, .broker = 3, .state = "down"},
                .queue = {.position = 1, .length = 1, .wait_ms = 4000, .total_ms = 9000}};
        char line[512];

        (void)state;
        drain_status_line(&s, line, sizeof(line));
        assert_non_null(strstr(line, "position 1 of 1 in the queue"));
        assert_null(strstr(line, "until its turn"));
}

static void a_measured_catch_up_replaces_the_forecast_of_the_queue(void **state)
{
        struct stop_status s = {.state = DRAIN_WAITING,
                                .forecast = {.phase = FORECAST_STOPPING, .broker = 3},
                                .queue = {.position = 1, .length = 1, .wait_ms = 1000, .total_ms = 9000}};
        char line[512];

        (void)state;
        drain_status_line(&s, line, sizeof(line));
        assert_non_null(strstr(line, "about 1 s until its turn"));
        s.forecast.phase = FORECAST_DOWN;
        drain_status_line(&s, line, sizeof(line));
        assert_null(strstr(line, "until its turn"));
        s.forecast.phase = FORECAST_CATCHING_UP;
        s.forecast.catch_up =
                (struct catch_up_forecast){.state = CATCH_UP_MOVING, .bytes = 30000000, .left_ms = 300000};
        drain_status_line(&s, line, sizeof(line));
        assert_non_null(strstr(line, "about 5 minutes; position 1 of 1 in the queue"));
        assert_null(strstr(line, "its turn"));
}

static void an_exit_is_named_only_once_its_evidence_has_lasted(void **state)
{
        const struct exit_observation unconfirmed = {.exit = EXIT_SLOTLESS_TURN};
        const struct exit_terms terms = {.budgets.silent_ms = 30000};
        struct exit_watch w = {0};
        struct reason why;

        (void)state;
        for (int64_t now_ms = 1000; now_ms <= 31000; now_ms += 10000) {
                exit_note(&w, &unconfirmed, now_ms);
                exit_explain(&w, &terms, now_ms, &why);
                assert_int_equal(strstr(why.text, "the drain slot is missing, but") != NULL, now_ms == 31000);
        }
}

static void a_wait_without_details_names_its_cause(void **state)
{
        struct stop_status s = {
                .state = DRAIN_WAITING_SAFE, .leaders = DRAIN_UNKNOWN, .ruling.cause = CAUSE_CLUSTER_HEALTH};
        char line[512];

        (void)state;
        drain_status_line(&s, line, sizeof(line));
        assert_string_equal(line, "Waiting until it is safe to stop: the cluster is not healthy");
}

/* L1: unknown is never done. */
static void an_undo_that_nobody_confirmed_is_not_called_one(void **state)
{
        struct stop_status s = {.state = DRAIN_ABORTED, .why = DRAIN_WHY_UNDONE};
        char line[512];

        (void)state;
        drain_status_line(&s, line, sizeof(line));
        assert_string_equal(line, "Drain undone");
        s.why = DRAIN_WHY_UNDO_FAILED;
        drain_status_line(&s, line, sizeof(line));
        assert_string_equal(line, "Whether the drain is undone is not known");
}

static void the_line_is_one_line_and_within_its_size(void **state)
{
        struct stop_status s = sample();
        char line[40];

        (void)state;
        memset(s.message, 'x', 700);
        s.message[3] = '\n';
        drain_status_line(&s, line, sizeof(line));
        assert_int_equal(strlen(line), sizeof(line) - 1);
        assert_null(strchr(line, '\n'));
}

static void every_state_has_a_line(void **state)
{
        struct stop_status s = sample();
        char line[512];

        (void)state;
        for (int i = 0; i < N_DRAIN_PHASES; i++) {
                s.state = (enum drain_phase)i;
                drain_status_line(&s, line, sizeof(line));
                assert_true(strlen(line) > 5);
        }
}

static void a_stop_is_unprotected_without_a_verdict_or_with_a_gap_in_it(void **state)
{
        struct stop_status s = {.state = DRAIN_INCOMPLETE, .message = "the deadline expired"}, back;
        json_t *o;

        (void)state;
        assert_null(drain_status_unprotected(&s));
        s.before_stop = true;
        o = drain_status_to_json(&s);
        assert_string_equal(json_string_value(json_object_get(o, "unprotected")), s.message);
        assert_int_equal(drain_status_from_json(o, &back), 0);
        assert_string_equal(drain_status_unprotected(&back), s.message);
        json_decref(o);
        s.state = DRAIN_WAITING_SAFE;
        assert_null(drain_status_unprotected(&s));
        s.state = DRAIN_CLEARED;
        assert_int_equal(drain_status_outcome(&s).gap, GAP_UNCHECKED);
        o = drain_status_to_json(&s);
        assert_int_equal(drain_status_from_json(o, &back), 0);
        assert_int_equal(drain_status_outcome(&back).gap, GAP_UNCHECKED);
        /* So a sidecar of release 0.8 reports the stop of a single Kafka node. */
        assert_int_equal(json_object_update_new(o, json_pack("{s:n, s:n}", "gap", "unprotected")), 0);
        assert_int_equal(drain_status_from_json(o, &back), 0);
        assert_null(drain_status_unprotected(&back));
        assert_int_equal(json_object_del(o, "gap"), 0);
        assert_int_equal(drain_status_from_json(o, &back), 0);
        assert_int_equal(drain_status_outcome(&back).gap, GAP_UNCHECKED);
        json_decref(o);
        s.ruling.decision = RULING_GO;
        assert_null(drain_status_unprotected(&s));
        s.message[0] = '\0';
        s.ruling.gap = GAP_TOO_FEW_REPLICAS;
        assert_non_null(drain_status_unprotected(&s));
        /* A stored record may have no gap. */
        o = drain_status_to_json(&s);
        assert_int_equal(json_object_del(o, "gap"), 0);
        assert_int_equal(drain_status_from_json(o, &back), 0);
        assert_non_null(drain_status_unprotected(&back));
        json_decref(o);
}

static void times_are_utc_with_milliseconds(void **state)
{
        char text[32];

        (void)state;
        format_time_utc(INT64_C(1796000000123), text);
        assert_string_equal(text, "2026-11-30T00:53:20.123Z");
}

int main(void)
{
        static const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_status_survives_json),
                cmocka_unit_test(L1_an_unknown_count_is_null),
                cmocka_unit_test(forced_moves_are_recorded_and_shown),
                cmocka_unit_test(an_object_with_a_member_missing_is_refused),
                cmocka_unit_test(the_line_says_how_many_remain_how_fast_until_when_and_what_holds_it_up),
                cmocka_unit_test(no_turn_is_promised_behind_a_holder_that_is_down),
                cmocka_unit_test(a_measured_catch_up_replaces_the_forecast_of_the_queue),
                cmocka_unit_test(an_exit_is_named_only_once_its_evidence_has_lasted),
                cmocka_unit_test(a_wait_without_details_names_its_cause),
                cmocka_unit_test(an_undo_that_nobody_confirmed_is_not_called_one),
                cmocka_unit_test(the_line_is_one_line_and_within_its_size),
                cmocka_unit_test(every_state_has_a_line),
                cmocka_unit_test(a_stop_is_unprotected_without_a_verdict_or_with_a_gap_in_it),
                cmocka_unit_test(times_are_utc_with_milliseconds),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
