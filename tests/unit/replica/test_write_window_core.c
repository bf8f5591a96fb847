/* The write window, the laps and the links, driven together with the leader's core as a partition drives
 * them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "replica/write_window_core.h"

#define LIMIT      2500
#define BATCH      1000 /* bytes, and ten records */
#define FETCH_MS   40   /* a follower copies one batch per fetch */
#define LAG_MAX_MS 30000

static struct leader l;
static struct write_window w;
static int64_t now_ms;
static struct links links;
static struct link_response responses[4]; /* by broker */

static int lead(int32_t n_isr, int64_t leo)
{
        static const int32_t ids[] = {1, 2, 3};
        struct leader_effects e;

        now_ms = 1;
        w = (struct write_window){0};
        memset(&links, 0, sizeof(links));
        memset(responses, 0, sizeof(responses));
        leader_done(&l);
        return leader_begin(&l,
                            &(struct leader_start){.self = 1,
                                                   .min_isr = 1,
                                                   .replicas = ids,
                                                   .n_replicas = 3,
                                                   .isr = ids,
                                                   .n_isr = n_isr,
                                                   .links = &links,
                                                   .lag_max_ms = LAG_MAX_MS,
                                                   .leo = leo,
                                                   .hw = leo,
                                                   .now_ms = now_ms,
                                                   .may_commit = true},
                            &e);
}

static int tear_down(void **state)
{
        (void)state;
        leader_done(&l);
        return 0;
}

static bool has_room(void)
{
        return write_window_has_room(&w, &l, LIMIT, BATCH, now_ms);
}

static void append_unprotected(int64_t records)
{
        struct leader_effects e;

        leader_on_append(&l, l.leo + records, now_ms, &e);
}

static void append(int64_t records, int64_t bytes)
{
        append_unprotected(records);
        write_window_on_append(&w, &l, LIMIT, l.leo - records, bytes, true);
}

/* A record stands for 10,000 bytes on the links, so a batch per FETCH_MS is 2.5 MB/s. */
static void fetch(int32_t follower, int64_t offset)
{
        const struct leader_replica *r = leader_find_replica(&l, follower);
        const struct leader_fetch f = {.follower_id = follower,
                                       .offset = MIN(offset, l.leo),
                                       .now_ms = now_ms,
                                       .pressure = write_window_pressure(&w, now_ms)};
        struct leader_effects e;

        r->link->fetched_ms = now_ms;
        responses[follower].bytes = r->leo < 0 ? 0 : (f.offset - r->leo) * 10000;
        link_on_fetch(r->link, &responses[follower], (struct link_limits){LAG_MAX_MS, 4 * BATCH},
                      now_ms * 1000);
        assert_int_equal(leader_on_fetch(&l, &f, &e), 0);
        write_window_on_lap(&w, &l, follower, &e.lap, now_ms);
        responses[follower] = link_on_send(r->link, 0, now_ms * 1000);
}

static bool is_reported(int32_t follower)
{
        return link_is_notably_slow(links_get(&links, follower), LAG_MAX_MS, now_ms);
}

static int64_t end_of(int32_t follower)
{
        return MAX(leader_find_replica(&l, follower)->leo, INT64_C(0));
}

static bool proposes(void)
{
        struct leader_effects e;

        leader_on_tick(&l, now_ms, &e);
        write_window_on_tick(&w, &l, now_ms);
        return l.isr_state == ISR_PROPOSED;
}

static void saturate(void)
{
        while (has_room())
                append(10, BATCH);
        write_window_on_pressure(&w, PRESSURE_QUEUE, now_ms);
}

/* Producers fill the window, broker 2 copies a batch per fetch, and broker 3 @records. Returns the records
 * written until the leader proposes a change of the ISR, or @ms have passed. */
static int64_t run_saturated(int64_t records, int64_t ms)
{
        int64_t from = l.leo;

        for (int64_t until_ms = now_ms + ms; now_ms < until_ms && !proposes(); now_ms += FETCH_MS) {
                saturate();
                fetch(2, MAX(end_of(2), l.hw) + 10);
                if (records > 0)
                        fetch(3, end_of(3) + records);
        }
        return l.leo - from;
}

static void a_full_window_opens_when_the_slowest_follower_has_copied(void **state)
{
        (void)state;
        assert_int_equal(lead(3, 0), 0);
        saturate();
        assert_int_equal(l.leo, 30);
        fetch(2, 30);
        assert_false(has_room());
        fetch(3, 10);
        assert_true(has_room());
}

static void small_writes_fill_the_same_window(void **state)
{
        (void)state;
        assert_int_equal(lead(3, 0), 0);
        for (int64_t round = 0; round < 5; round++) {
                while (has_room())
                        append(1, 10);
                assert_in_range((l.leo - l.hw) * 10, LIMIT - LIMIT / 4, LIMIT);
                fetch(2, l.hw + 100);
                fetch(3, l.hw + 100);
        }
}

static void a_write_that_has_waited_keeps_its_room_across_terms(void **state)
{
        (void)state;
        assert_int_equal(lead(3, 0), 0);
        write_window_reserve(&w, LIMIT);
        write_window_begin_term(&w);
        assert_false(has_room());
        write_window_reserve(&w, -LIMIT);
        assert_true(has_room());
}

static void neither_unprotected_writes_nor_a_lone_leaders_syncs_fill_it(void **state)
{
        (void)state;
        assert_int_equal(lead(3, 0), 0);
        append_unprotected(1000000);
        assert_true(has_room());
        assert_int_equal(lead(1, 0), 0);
        l.syncs = true;
        append(1000, 100 * BATCH);
        assert_int_equal(l.hw, 0);
        assert_true(has_room());
}

static void a_follower_with_a_constant_backlog_stays_in_sync(void **state)
{
        (void)state;
        assert_int_equal(lead(3, 0), 0);
        assert_true(run_saturated(10, 4 * LAG_MAX_MS) >= 4 * LAG_MAX_MS / FETCH_MS * 10);
        assert_false(proposes());
}

/* The follower takes @period_ms for a batch, and waits at the leader while it has all of them. */
static void copy_every(int32_t follower, int64_t period_ms)
{
        const struct leader_replica *r = leader_find_replica(&l, follower);

        if (r->leo == l.leo)
                responses[follower] = link_on_send(r->link, 0, (now_ms + FETCH_MS) * 1000);
        else if (now_ms - responses[follower].sent_us / 1000 >= period_ms)
                fetch(follower, end_of(follower) + 10);
}

/* Until the leader proposes a change of the ISR, or @ms have passed. */
static void run_with_periods(int64_t period_2_ms, int64_t period_3_ms, int64_t ms)
{
        for (int64_t until_ms = now_ms + ms; now_ms < until_ms && !proposes(); now_ms += FETCH_MS) {
                saturate();
                copy_every(2, period_2_ms);
                copy_every(3, period_3_ms);
        }
}

static void a_slow_follower_is_reported_and_then_leaves_the_isr(void **state)
{
        static const int64_t periods_ms[] = {3 * FETCH_MS, 1000, 4000};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(periods_ms); i++) {
                assert_int_equal(lead(3, 0), 0);
                l.min_isr = 2;
                run_with_periods(FETCH_MS, periods_ms[i], LAG_MAX_MS - 1000);
                assert_true(is_reported(3) && !is_reported(2) && !proposes());
                run_with_periods(FETCH_MS, periods_ms[i], LAG_MAX_MS);
                assert_in_range(now_ms, LAG_MAX_MS, LAG_MAX_MS + 5000 + 2 * periods_ms[i]);
                assert_true(leader_find_replica(&l, 2)->in_proposal);
                assert_false(leader_find_replica(&l, 3)->in_proposal);
        }
}

static void a_follower_that_has_left_as_slow_neither_rejoins_nor_holds_the_producers(void **state)
{
        static const int32_t isr[] = {1, 2};
        struct leader_effects e;
        int64_t from;

        (void)state;
        assert_int_equal(lead(3, 0), 0);
        run_with_periods(FETCH_MS, 3 * FETCH_MS, 2 * LAG_MAX_MS);
        leader_on_isr_result(
                &l,
                &(struct leader_isr_result){.proposal = l.proposal, .isr = isr, .n_isr = 2, .now_ms = now_ms},
                &e);
        from = l.leo;
        run_with_periods(FETCH_MS, 3 * FETCH_MS, LAG_MAX_MS);
        assert_true(is_reported(3) && !proposes());
        assert_true(l.leo - from >= (LAG_MAX_MS - 1000) / FETCH_MS * 10);
}

static void the_verdict_on_a_link_covers_a_partition_without_a_queue(void **state)
{
        static const int32_t isr[] = {1, 2};
        struct link *slow;
        struct leader_fetch f = {.follower_id = 3, .now_ms = 1};
        struct leader_effects e;

        (void)state;
        assert_int_equal(lead(3, 0), 0);
        slow = links_get(&links, 3);
        links_get(&links, 2)->speed = 1000;
        slow->speed = 100;
        slow->is_condemned = true;
        append(10, BATCH);
        assert_int_equal(leader_on_fetch(&l, &(struct leader_fetch){.follower_id = 2, .offset = l.leo}, &e),
                         0);
        assert_int_equal(leader_on_fetch(&l, &f, &e), 0);
        assert_true(e.propose && !leader_find_replica(&l, 3)->in_proposal);
        leader_on_isr_result(&l, &(struct leader_isr_result){.proposal = l.proposal, .isr = isr, .n_isr = 2},
                             &e);

        f.offset = l.leo;
        f.now_ms += LAG_MAX_MS;
        assert_int_equal(leader_on_fetch(&l, &f, &e), 0);
        assert_false(e.propose);
        slow->speed = 1000; /* repaired */
        assert_int_equal(leader_on_fetch(&l, &f, &e), 0);
        assert_true(e.propose);
}

static void followers_stay_if_they_are_similarly_slow_or_needed(void **state)
{
        (void)state;
        assert_int_equal(lead(3, 0), 0);
        run_with_periods(2400, 4000, 4 * LAG_MAX_MS);
        assert_false(proposes() || is_reported(2) || is_reported(3));

        assert_int_equal(lead(3, 0), 0);
        l.min_isr = 3;
        run_with_periods(FETCH_MS, 4000, 4 * LAG_MAX_MS);
        assert_true(!proposes() && is_reported(3));
}

static void a_sole_follower_stays_whatever_other_partitions_have_found(void **state)
{
        (void)state;
        assert_int_equal(lead(2, 0), 0);
        links_get(&links, 3)->speed = INT32_MAX;
        for (; now_ms < 2 * LAG_MAX_MS; now_ms += FETCH_MS) {
                saturate();
                links_get(&links, 2)->slow_ms = LAG_MAX_MS;
                links_get(&links, 2)->is_condemned = true;
                copy_every(2, 5 * FETCH_MS);
                assert_false(proposes());
        }
}

static void a_slow_follower_leaves_only_if_writes_queue(void **state)
{
        (void)state;
        for (enum pressure pressure = PRESSURE_NONE; pressure <= PRESSURE_QUEUE; pressure++) {
                assert_int_equal(lead(3, 0), 0);
                for (; now_ms < 4 * LAG_MAX_MS && !proposes(); now_ms += FETCH_MS) {
                        write_window_on_pressure(&w, pressure, now_ms);
                        if (l.leo - l.hw < 20)
                                append(10, BATCH);
                        copy_every(2, FETCH_MS);
                        copy_every(3, 1000);
                }
                assert_int_equal(proposes(), pressure == PRESSURE_QUEUE);
                assert_int_equal(is_reported(3), pressure == PRESSURE_QUEUE);
        }
}

static void a_follower_that_has_stopped_outpaces_no_other(void **state)
{
        (void)state;
        assert_int_equal(lead(3, 0), 0);
        run_with_periods(FETCH_MS, 1000, LAG_MAX_MS / 2);
        assert_true(leader_is_outpaced(&l, leader_find_replica(&l, 3)));
        append_unprotected(10);
        fetch(3, l.leo);
        assert_false(leader_is_outpaced(&l, leader_find_replica(&l, 3)));
}

static void a_distant_follower_is_not_slow_and_gets_a_larger_window(void **state)
{
        (void)state;
        assert_int_equal(lead(3, 0), 0);
        links_get(&links, 3)->round_trip_us = 4 * FETCH_MS * 1000;
        run_with_periods(FETCH_MS, 5 * FETCH_MS, 4 * LAG_MAX_MS);
        assert_false(proposes() || is_reported(3));
        assert_true(l.leo - l.hw >= 90);
}

static void a_follower_that_has_stopped_leaves_the_isr(void **state)
{
        (void)state;
        assert_int_equal(lead(3, 0), 0);
        assert_int_equal(run_saturated(0, 2 * LAG_MAX_MS), 30);
        assert_in_range(now_ms, LAG_MAX_MS, LAG_MAX_MS + 2 * FETCH_MS);
        assert_false(leader_find_replica(&l, 3)->in_proposal);
}

static void a_follower_that_falls_further_behind_leaves_the_isr(void **state)
{
        (void)state;
        assert_int_equal(lead(3, 0), 0);
        for (; now_ms < 2 * LAG_MAX_MS && !proposes(); now_ms += FETCH_MS) {
                append_unprotected(11);
                fetch(2, l.leo);
                fetch(3, end_of(3) + 10);
        }
        assert_in_range(now_ms, LAG_MAX_MS, LAG_MAX_MS + 1000);
}

static void a_follower_that_has_truncated_has_completed_no_lap(void **state)
{
        struct lap lap = {0};

        (void)state;
        assert_int_equal(lap_on_fetch(&lap, 90, 100, 1).copied, 0);
        assert_int_equal(lap_on_fetch(&lap, 20, 110, 2).copied, 0);
        assert_int_equal(lap_on_fetch(&lap, 100, 110, 3).copied, 0);
        assert_int_equal(lap_on_fetch(&lap, 110, 110, 4).began_ms, 2);
}

static void a_restarted_follower_rejoins_although_the_producers_fill_the_links(void **state)
{
        const int64_t backlog_ms = 10000;
        int64_t written;

        (void)state;
        assert_int_equal(lead(2, backlog_ms / FETCH_MS * 10), 0);
        written = run_saturated(10, 10 * backlog_ms);
        assert_true(leader_find_replica(&l, 3)->in_proposal);
        assert_in_range(now_ms, 2 * backlog_ms, 3 * backlog_ms + 1000);
        assert_true(written >= now_ms / FETCH_MS * 10 / 2);
}

static void a_producer_with_five_small_requests_in_flight_makes_way_too(void **state)
{
        (void)state;
        assert_int_equal(lead(2, 500), 0);
        for (; now_ms < 20000 && !proposes(); now_ms += FETCH_MS) {
                write_window_on_pressure(&w, PRESSURE_WAITS, now_ms);
                for (int i = 0; i < 5 && write_window_has_room(&w, &l, LIMIT, 8, now_ms); i++)
                        append(2, 8);
                fetch(2, l.leo);
                fetch(3, end_of(3) + 10);
        }
        assert_true(leader_find_replica(&l, 3)->in_proposal);
}

static void begin_rejoin(void)
{
        assert_int_equal(lead(2, 500), 0);
        while (!write_window_awaits_follower(&w) && now_ms < LAG_MAX_MS)
                (void)run_saturated(10, FETCH_MS);
        (void)run_saturated(10, 1000);
        assert_true(write_window_awaits_follower(&w));
}

static void a_light_producer_does_not_wait_for_a_rejoining_follower(void **state)
{
        (void)state;
        begin_rejoin();
        append(100, BATCH);
        fetch(2, l.leo);
        assert_false(has_room());
        assert_true(write_window_has_room(&w, &l, LIMIT, 5, now_ms));
}

static void writes_with_acks_1_do_not_shut_acks_all_out_during_a_rejoin(void **state)
{
        int64_t admitted = 0;

        (void)state;
        begin_rejoin();
        for (int round = 0; round < 50; round++, now_ms += FETCH_MS) {
                append_unprotected(20);
                fetch(2, l.leo);
                fetch(3, end_of(3) + 10);
                for (; has_room(); admitted++)
                        append(1, 100);
        }
        assert_true(write_window_awaits_follower(&w));
        assert_in_range(admitted, 1, 50 * 10 / 4);
}

static void expect_full_speed(int64_t backlog_ms, int64_t records, int64_t ms)
{
        assert_int_equal(lead(2, backlog_ms / FETCH_MS * 10), 0);
        assert_true(run_saturated(records, ms) >= ms / FETCH_MS * 10);
}

static void only_a_follower_that_keeps_pace_slows_the_producers_down(void **state)
{
        (void)state;
        expect_full_speed(2000, 4, 60000);                        /* it is slow */
        expect_full_speed(10000, 20, 9000);                       /* it gains on them */
        expect_full_speed(10000, 12, 30000);                      /* they use five sixths of its link */
        expect_full_speed(LAG_MAX_MS + 5000, 10, 4 * LAG_MAX_MS); /* it is too far behind */
}

static void producers_make_no_way_while_the_follower_gains_on_other_partitions(void **state)
{
        (void)state;
        assert_int_equal(lead(2, 200), 0);
        links_get(&links, 3)->copied = 10000; /* by another partition */
        assert_true(run_saturated(10, 4500) >= 4500 / FETCH_MS * 10);
        (void)run_saturated(10, 60000);
        assert_true(leader_find_replica(&l, 3)->in_proposal);
}

static void neither_a_stall_nor_its_time_in_sync_makes_a_follower_seem_to_gain_nothing(void **state)
{
        (void)state;
        assert_int_equal(lead(3, 0), 0);
        (void)run_saturated(10, 20000);
        assert_int_equal(links_get(&links, 3)->trailing_ms, 0);

        assert_int_equal(lead(2, 2500), 0);
        (void)run_saturated(13, 6000);
        (void)run_saturated(0, 3000);
        assert_true(run_saturated(13, 20000) >= 20000 / FETCH_MS * 10);
        assert_false(links_get(&links, 3)->is_trailing);
}

static void producers_make_no_way_for_a_replica_that_is_being_added_or_was_just_slow(void **state)
{
        (void)state;
        assert_int_equal(lead(2, 500), 0);
        l.replicas[2].added = true;
        assert_true(run_saturated(10, 20000) >= 20000 / FETCH_MS * 10);

        assert_int_equal(lead(2, 500), 0);
        links_get(&links, 3)->slow_ms = LAG_MAX_MS;
        assert_true(run_saturated(10, 10000) >= 10000 / FETCH_MS * 10);
}

static void producers_that_are_not_held_back_never_wait_for_an_outsider(void **state)
{
        (void)state;
        assert_int_equal(lead(2, 500), 0);
        for (; now_ms < 20000; now_ms += FETCH_MS) {
                assert_true(has_room());
                append(10, BATCH);
                fetch(2, l.leo);
                fetch(3, end_of(3) + 10);
        }
}

static void producers_resume_when_a_rejoining_follower_stops_or_slows_down(void **state)
{
        (void)state;
        for (int64_t records = 0; records < 2; records++) {
                begin_rejoin();
                (void)run_saturated(records, records == 0 ? 1100 : 7000);
                assert_true(run_saturated(records, 4000) >= 4000 / FETCH_MS * 10);
        }
}

static void
the_first_write_to_an_idle_partition_removes_only_a_follower_that_has_long_been_absent(void **state)
{
        static const int64_t absences_ms[] = {500, LAG_MAX_MS - 5000, LAG_MAX_MS + 1000};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(absences_ms); i++) {
                assert_int_equal(lead(3, 0), 0);
                fetch(2, 0);
                fetch(3, 0);
                links_get(&links, 3)->fetched_ms = 2 * LAG_MAX_MS - absences_ms[i];
                for (; now_ms < 2 * LAG_MAX_MS; now_ms += 1000) {
                        links_get(&links, 2)->fetched_ms = now_ms;
                        assert_false(proposes());
                }
                append(10, BATCH);
                assert_int_equal(l.isr_state == ISR_PROPOSED, absences_ms[i] > LAG_MAX_MS);
                fetch(2, l.leo);
                now_ms += 6000;
                assert_int_equal(proposes(), absences_ms[i] > 500);
        }
        assert_true(leader_find_replica(&l, 2)->in_proposal);
}

static void a_follower_that_has_resumed_its_session_is_not_absent(void **state)
{
        (void)state;
        assert_int_equal(lead(3, 0), 0);
        fetch(2, 0);
        fetch(3, 0);
        for (; now_ms < 2 * LAG_MAX_MS; now_ms += 1000)
                assert_false(proposes());
        /* Their fetches omit this partition, because it is idle. */
        links_get(&links, 2)->fetched_ms = links_get(&links, 3)->fetched_ms = now_ms;
        append(10, BATCH);
        assert_false(proposes());
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_full_window_opens_when_the_slowest_follower_has_copied),
                cmocka_unit_test(small_writes_fill_the_same_window),
                cmocka_unit_test(a_write_that_has_waited_keeps_its_room_across_terms),
                cmocka_unit_test(neither_unprotected_writes_nor_a_lone_leaders_syncs_fill_it),
                cmocka_unit_test(a_follower_with_a_constant_backlog_stays_in_sync),
                cmocka_unit_test(a_slow_follower_is_reported_and_then_leaves_the_isr),
                cmocka_unit_test(a_follower_that_has_left_as_slow_neither_rejoins_nor_holds_the_producers),
                cmocka_unit_test(a_sole_follower_stays_whatever_other_partitions_have_found),
                cmocka_unit_test(a_slow_follower_leaves_only_if_writes_queue),
                cmocka_unit_test(a_follower_that_has_stopped_outpaces_no_other),
                cmocka_unit_test(producers_make_no_way_while_the_follower_gains_on_other_partitions),
                cmocka_unit_test(neither_a_stall_nor_its_time_in_sync_makes_a_follower_seem_to_gain_nothing),
                cmocka_unit_test(producers_make_no_way_for_a_replica_that_is_being_added_or_was_just_slow),
                cmocka_unit_test(a_follower_that_has_resumed_its_session_is_not_absent),
                cmocka_unit_test(the_verdict_on_a_link_covers_a_partition_without_a_queue),
                cmocka_unit_test(followers_stay_if_they_are_similarly_slow_or_needed),
                cmocka_unit_test(a_distant_follower_is_not_slow_and_gets_a_larger_window),
                cmocka_unit_test(a_follower_that_has_stopped_leaves_the_isr),
                cmocka_unit_test(a_follower_that_falls_further_behind_leaves_the_isr),
                cmocka_unit_test(a_follower_that_has_truncated_has_completed_no_lap),
                cmocka_unit_test(a_restarted_follower_rejoins_although_the_producers_fill_the_links),
                cmocka_unit_test(a_producer_with_five_small_requests_in_flight_makes_way_too),
                cmocka_unit_test(a_light_producer_does_not_wait_for_a_rejoining_follower),
                cmocka_unit_test(writes_with_acks_1_do_not_shut_acks_all_out_during_a_rejoin),
                cmocka_unit_test(only_a_follower_that_keeps_pace_slows_the_producers_down),
                cmocka_unit_test(producers_that_are_not_held_back_never_wait_for_an_outsider),
                cmocka_unit_test(producers_resume_when_a_rejoining_follower_stops_or_slows_down),
                cmocka_unit_test(
                        the_first_write_to_an_idle_partition_removes_only_a_follower_that_has_long_been_absent),
        };

        return cmocka_run_group_tests(tests, NULL, tear_down);
}
