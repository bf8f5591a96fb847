/* The rules of the drain slot, as plain functions (D3, D8). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "controller/model/slot_core.h"

static struct znode_slot *s;
static struct slot_peer peers[3];
static size_t n_peers;
static struct slot_now now;

static int setup(void **state)
{
        (void)state;
        s = calloc(1, sizeof(*s));
        n_peers = 3;
        for (int32_t i = 0; i < 3; i++)
                peers[i] = (struct slot_peer){.id = i + 1, .epoch = 100 + i};
        now = (struct slot_now){.mono_ms = 1000000, .wall_ms = 5000, .lease_ms = 60000};
        return s ? 0 : -1;
}

static int teardown(void **state)
{
        (void)state;
        free(s);
        return 0;
}

static void pass(int64_t ms)
{
        now.mono_ms += ms;
        now.wall_ms += ms;
}

static enum slot_verdict take_as(struct slot_ask a, const char *id)
{
        const struct slot_holder *holder;

        a.epoch = a.epoch ? a.epoch : 99 + a.broker;
        a.named_epoch = a.named_epoch ? a.named_epoch : -1;
        a.drain_id = id;
        return slot_take(s, &a, peers, n_peers, &now, &holder);
}

static enum slot_verdict take(int32_t broker, const char *id)
{
        return take_as((struct slot_ask){.broker = broker}, id);
}

static bool settle(void)
{
        return slot_settle(s, peers, n_peers, &now);
}

static void a_host_that_goes_down_shares_the_slot_only_among_its_brokers(void **state)
{
        const struct slot_sharing rack = {.rack = "a", .max_holders = 3, .safe = true};
        struct slot_ask first = {.broker = 1,
                                 .terms.intent = STOP_INTENT_RESTART,
                                 .sharing = rack,
                                 .host = {HOST_GOES_DOWN, ENSEMBLE_AT_RISK, {2}, 1}};
        struct slot_ask second = {.broker = 2, .host = {HOST_MAY_GO_DOWN, ENSEMBLE_SURVIVES, {1}, 1}};

        (void)state;
        assert_int_equal(take_as(first, "a"), SLOT_UNSAFE);
        first.host.ensemble = ENSEMBLE_SURVIVES;
        assert_int_equal(take_as(first, "a"), SLOT_GRANTED);
        assert_int_equal(take_as((struct slot_ask){.broker = 3, .sharing = rack}, "c"), SLOT_HELD);
        assert_int_equal(take_as(second, "b"), SLOT_HELD);
        second.host.scope = HOST_GOES_DOWN;
        assert_int_equal(take_as(second, "b"), SLOT_GRANTED);
        assert_null(slot_ahead_of(s, 2));
}

static void one_holds_and_the_next_waits_in_the_order_of_asking(void **state)
{
        (void)state;
        assert_int_equal(take(1, "a"), SLOT_GRANTED);
        assert_int_equal(take(1, "a"), SLOT_GRANTED); /* again */
        assert_int_equal(take(2, "b"), SLOT_HELD);
        assert_int_equal(s->n_holders, 1);
        assert_int_equal(slot_waiter_of(s, 2)->since_ms, 5000);
        pass(SLOT_PATIENCE_MS + 1);
        assert_true(settle()); /* it has given up */
        assert_null(slot_waiter_of(s, 2));
}

static void a_request_that_is_not_retried_takes_a_free_slot_ahead_of_the_waiters(void **state)
{
        (void)state;
        assert_int_equal(take(1, "a"), SLOT_GRANTED);
        assert_int_equal(take(2, "b"), SLOT_HELD);
        pass(1000);
        assert_int_equal(take(2, "b"), SLOT_HELD);
        assert_int_equal(take_as((struct slot_ask){.broker = 3,
                                                   .skips_queue = true,
                                                   .terms.intent = STOP_INTENT_RESTART},
                                 "c"),
                         SLOT_HELD);
        peers[0].epoch = 200;
        assert_true(settle()); /* it has registered again */
        assert_true(settle()); /* and it is in sync */
        assert_int_equal(s->n_holders, 0);
        assert_int_equal(take(3, "c"), SLOT_HELD);
        assert_int_equal(take_as((struct slot_ask){.broker = 3, .skips_queue = true}, "c"), SLOT_GRANTED);
}

static void restart_first(struct return_policy policy)
{
        now.back = policy;
        assert_int_equal(take(1, "a"), SLOT_GRANTED);
        peers[0].epoch = 200;
        peers[0].leaders_owed = 5;
        assert_true(settle());
}

static enum return_wait wait_after(int64_t ms)
{
        pass(ms);
        (void)settle();
        return s->n_holders > 0 ? (enum return_wait)s->holders[0].waits_for : RETURN_DONE;
}

static void a_relapse_or_silence_restarts_a_settling_time_that_outlasts_the_lease(void **state)
{
        (void)state;
        restart_first((struct return_policy){.settle_ms = 100000});
        assert_int_equal(wait_after(0), RETURN_SETTLING);
        assert_int_equal(wait_after(99000), RETURN_SETTLING);
        peers[0].missing = 1;
        assert_int_equal(wait_after(1), RETURN_CATCH_UP);
        peers[0].missing = 0;
        assert_int_equal(wait_after(1), RETURN_SETTLING);
        peers[0].silent = true;
        assert_int_equal(wait_after(1000), RETURN_RESPONSE);
        peers[0].silent = false;
        assert_int_equal(wait_after(1), RETURN_SETTLING);
        assert_int_equal(wait_after(99999), RETURN_SETTLING);
        assert_int_equal(take(2, "b"), SLOT_HELD);
        assert_int_equal(wait_after(1), RETURN_DONE);
}

static void the_wait_for_leaders_ends_when_they_are_back_or_at_its_limit(void **state)
{
        (void)state;
        for (int back = 0; back < 2; back++) {
                memset(s, 0, sizeof(*s));
                peers[0].epoch = 100;
                restart_first((struct return_policy){.settle_ms = 1000, .leaders_ms = 5000});
                assert_int_equal(wait_after(0), RETURN_SETTLING);
                assert_int_equal(wait_after(5999), RETURN_LEADERS);
                peers[0].leaders_owed *= !back;
                assert_int_equal(wait_after(!back), RETURN_DONE);
        }
}

/* A signal cannot be refused: it ends in any case, so it is written down beside the one that is away. */
static void who_stops_in_any_case_holds_it_beside_the_first(void **state)
{
        const struct slot_ask leaving = {.broker = 2, .beside = true};

        (void)state;
        assert_int_equal(take(1, "a"), SLOT_GRANTED);
        assert_int_equal(take_as(leaving, "b"), SLOT_GRANTED);
        assert_int_equal(take_as(leaving, "b"), SLOT_GRANTED); /* again */
        assert_int_equal(s->n_holders, 2);
        assert_null(slot_ahead_of(s, 1));
        assert_int_equal(slot_ahead_of(s, 2)->broker, 1);
        pass(SHUTDOWN_WINDOW_MS + 1);              /* no stop of the whole cluster */
        assert_int_equal(take(3, "c"), SLOT_HELD); /* two away are more than enough */
        peers[0].epoch = 200;                      /* the first is back */
        peers[0].missing = 0;
        assert_true(settle());
        assert_true(settle());
        assert_int_equal(s->n_holders, 1);
        assert_null(slot_ahead_of(s, 2));
}

static void the_lease_begins_anew_when_the_broker_goes_down_and_when_it_is_back(void **state)
{
        (void)state;
        (void)take(1, "a");
        pass(59000);
        n_peers = 0;
        assert_true(settle());
        assert_int_equal(s->holders[0].state, SLOT_DOWN);
        pass(59000);
        n_peers = 3;
        peers[0].epoch = 200;
        peers[0].missing = 9;
        assert_true(settle());
        assert_int_equal(s->holders[0].state, SLOT_RETURNING);
        assert_true(slot_id_is_over(s, 1, -1, "a"));
        for (int32_t left = 8; left > 0; left--) { /* it catches up, slowly */
                pass(59000);
                peers[0].missing = left;
                (void)settle();
                assert_int_equal(s->n_holders, 1);
        }
        pass(60000); /* and then no more */
        assert_true(settle());
        assert_int_equal(s->n_holders, 0);
}

/* L8: an eviction that nobody tries again must not keep a broker from leading. */
static void who_may_lose_interest_has_a_shorter_lease_until_the_broker_goes_down(void **state)
{
        (void)state;
        (void)take_as((struct slot_ask){.broker = 1, .terms.lease_ms = 5000}, "a");
        pass(4000);
        slot_renew(s, 1, &now);
        pass(4000);
        (void)settle();
        assert_int_equal(s->n_holders, 1);
        n_peers = 0; /* its host is being serviced */
        assert_true(settle());
        pass(59000);
        (void)settle();
        assert_int_equal(s->n_holders, 1);

        s->n_holders = 0;
        n_peers = 3;
        (void)take_as((struct slot_ask){.broker = 2, .terms.lease_ms = 5000}, "b");
        pass(5000);
        assert_true(settle());
        assert_int_equal(s->n_holders, 0);
        assert_int_equal(s->ended[s->n_ended - 1].how, SLOT_END_EXPIRED);
}

static void it_is_free_when_the_broker_is_in_every_isr_again(void **state)
{
        (void)state;
        (void)take(1, "a");
        peers[0] = (struct slot_peer){.id = 1, .epoch = 200, .missing = 0};
        assert_true(settle());
        assert_true(settle());
        assert_int_equal(s->n_holders, 0);
        assert_int_equal(take(1, "a"), SLOT_OVER); /* a late duplicate */
        assert_int_equal(take_as((struct slot_ask){.broker = 1, .epoch = 200, .named_epoch = 200}, "a"),
                         SLOT_GRANTED); /* the next life, by the same name */
}

static void renewals_are_written_now_and_then(void **state)
{
        int written = 0;

        (void)state;
        (void)take(1, "a");
        for (int i = 0; i < 120; i++) {
                pass(1000);
                slot_renew(s, 1, &now);
                written += settle();
        }
        assert_int_equal(s->n_holders, 1);
        assert_in_range(written, 6, 9);
}

static void another_controllers_slot_gets_a_whole_lease_whatever_the_clocks_say(void **state)
{
        (void)state;
        (void)take(1, "a");
        pass(30000);
        slot_set_ages(s, &now);
        now = (struct slot_now){.mono_ms = 77, .wall_ms = 10, .lease_ms = 60000}; /* another machine */
        slot_adopt(s, 0, &now);
        pass(59999);
        (void)settle();
        assert_int_equal(s->n_holders, 1);
        pass(1);
        assert_true(settle());
        assert_int_equal(s->n_holders, 0);
        assert_int_equal(s->ended[0].how, SLOT_END_EXPIRED);
}

static void all_within_ten_seconds_are_a_cluster_stop_and_two_of_three_are_not(void **state)
{
        (void)state;
        assert_int_equal(take(1, "a"), SLOT_GRANTED);
        assert_int_equal(take(2, "b"), SLOT_HELD);
        pass(9000);
        assert_int_equal(take(2, "b"), SLOT_HELD);
        assert_int_equal(take(3, "c"), SLOT_GRANTED);
        assert_true(slot_in_shutdown(s));
        assert_int_equal(take(2, "b"), SLOT_GRANTED);
        assert_int_equal(s->n_holders, 3);
        /* the cluster is started again: nothing is left to wait for */
        for (int i = 0; i < 3; i++)
                peers[i].epoch = 300 + i;
        assert_true(settle());
        assert_false(slot_in_shutdown(s));
        assert_int_equal(s->n_holders, 0);
}

static void a_third_that_asks_later_or_is_only_down_makes_no_cluster_stop(void **state)
{
        (void)state;
        (void)take(1, "a");
        (void)take(2, "b");
        pass(SHUTDOWN_WINDOW_MS + 1);
        (void)take(2, "b");
        assert_int_equal(take(3, "c"), SLOT_HELD);
        /* 3 has crashed: the two that live are not the whole cluster */
        (void)teardown(NULL);
        (void)setup(NULL);
        n_peers = 2;
        (void)take(1, "a");
        assert_int_equal(take_as((struct slot_ask){.broker = 2, .some_missing = true}, "b"), SLOT_HELD);
        assert_int_equal(take(2, "b"), SLOT_GRANTED);
}

/* The first has drained and is down, and another controller reads what it left, by ZooKeeper's clock. */
static void a_stop_is_recognised_by_a_successor_unless_it_is_long_ago(void **state)
{
        (void)state;
        for (int64_t age = 2000; age < 100000; age += 90000) {
                (void)teardown(NULL);
                (void)setup(NULL);
                (void)take(1, "a");
                (void)take(2, "b");
                n_peers = 2;
                memmove(peers, peers + 1, 2 * sizeof(peers[0]));
                (void)settle();
                slot_set_ages(s, &now);
                now = (struct slot_now){.mono_ms = 500, .wall_ms = 10, .lease_ms = 60000};
                slot_adopt(s, age, &now);
                (void)take(2, "b");
                assert_int_equal(take(3, "c"), age < 10000 ? SLOT_GRANTED : SLOT_HELD);
        }
}

static void fail_over(void)
{
        cleanup_with(buf_donep) struct buf out = {0};

        buf_init(&out, 0);
        assert_int_equal(znode_slot_encode(s, &out), 0);
        assert_int_equal(znode_slot_decode((const char *)out.data, out.len, s), 0);
        slot_adopt(s, 0, &now);
}

static void one_restart_among_stops_prevents_a_cluster_shutdown(void **state)
{
        (void)state;
        for (int32_t restarting = 1; restarting <= 3; restarting++) {
                memset(s, 0, sizeof(*s));
                for (int32_t b = 1; b <= 3; b++)
                        (void)take_as((struct slot_ask){.broker = b,
                                                        .terms.intent = b == restarting ? STOP_INTENT_RESTART
                                                                                        : STOP_INTENT_STOP},
                                      "a");
                fail_over();
                assert_false(slot_raise_intent(s, restarting, STOP_INTENT_STOP));
                /* SIGTERM follows, and its request states no intent. */
                assert_int_equal(take_as((struct slot_ask){.broker = 2, .beside = true}, "b"), SLOT_GRANTED);
                assert_int_equal(take(3, "b"), SLOT_HELD);
        }
}

static void an_undecided_request_counts_once_it_becomes_a_stop(void **state)
{
        (void)state;
        (void)take(1, "a");
        (void)take_as((struct slot_ask){.broker = 2, .terms.intent = STOP_INTENT_UNDECIDED}, "b");
        assert_int_equal(take(3, "c"), SLOT_HELD);
        assert_true(slot_raise_intent(s, 2, STOP_INTENT_STOP));
        assert_int_equal(take(3, "c"), SLOT_GRANTED);
}

static void an_empty_broker_does_not_end_a_cluster_shutdown(void **state)
{
        (void)state;
        (void)take_as((struct slot_ask){.broker = 3, .cluster_stop = true}, "a");
        n_peers = 2;
        assert_true(settle());
        assert_false(slot_release_empty(s, 3, &now));
        assert_true(slot_in_shutdown(s));
}

static void leadership_is_due_to_the_brokers_in_a_slot_without_that_list(void **state)
{
        static const char old[] = "{\"version\":1,\"holders\":[{\"broker\":1,\"epoch\":7}],"
                                  "\"ended\":[{\"broker\":1,\"epoch\":5},{\"broker\":2,\"epoch\":6}]}";

        (void)state;
        assert_int_equal(znode_slot_decode(old, strlen(old), s), 0);
        assert_int_equal(s->holders[0].terms.intent, STOP_INTENT_STOP);
        assert_true(znode_slot_remove_due(s, 2));
        fail_over();
        assert_int_equal(s->n_due, 1);
        assert_int_equal(s->due[0], 1);
}

static void a_takeover_is_recorded_with_who_and_why(void **state)
{
        (void)state;
        (void)take(1, "a");
        assert_int_equal(take_as((struct slot_ask){.broker = 2,
                                                   .replace = true,
                                                   .requested_by = "op",
                                                   .reason = "fire"},
                                 "b"),
                         SLOT_GRANTED);
        assert_int_equal(s->n_holders, 1);
        assert_int_equal(s->holders[0].broker, 2);
        assert_string_equal(s->ended[0].note, "taken over for broker 2 by op: fire");
}

/* Half a character would make the znode unreadable: the next controller would take the slot for free. */
static void long_texts_are_cut_between_characters(void **state)
{
        struct znode_slot *read = calloc(1, sizeof(*read));
        struct buf out = {0};
        char text[300];

        (void)state;
        assert_non_null(read);
        for (size_t shift = 0; shift < 3; shift++) {
                memset(text, 'x', sizeof(text));
                for (size_t i = shift; i + 3 < sizeof(text); i += 3)
                        memcpy(text + i, "\xe2\x82\xac", 3); /* a euro sign */
                text[sizeof(text) - 1] = '\0';
                memset(s, 0, sizeof(*s));
                (void)take(1, "a");
                assert_int_equal(take_as((struct slot_ask){.broker = 2,
                                                           .replace = true,
                                                           .requested_by = text,
                                                           .reason = text},
                                         "b"),
                                 SLOT_GRANTED);
                buf_init(&out, 0);
                assert_int_equal(znode_slot_encode(s, &out), 0);
                assert_int_equal(znode_slot_decode((const char *)out.data, out.len, read), 0);
                assert_int_equal(read->holders[0].broker, 2);
                assert_in_range(strlen(read->holders[0].reason), 253, 255);
                buf_done(&out);
        }
        free(read);
}

static void who_waits_hears_that_its_drain_is_undone(void **state)
{
        (void)state;
        assert_int_equal(take(1, "a"), SLOT_GRANTED);
        assert_int_equal(take(2, "b"), SLOT_HELD);
        assert_true(slot_undo(s, 2, "", &now));
        assert_null(slot_waiter_of(s, 2));
        assert_int_equal(take(2, "b"), SLOT_OVER);
        assert_int_equal(take(2, "c"), SLOT_HELD); /* another one may be asked for */
        assert_int_equal(s->holders[0].state, SLOT_DRAINING);
}

static void forced_moves_stay_with_their_drain_across_sessions(void **state)
{
        (void)state;
        assert_int_equal(take(1, "a"), SLOT_GRANTED);
        slot_count_forced(s, 1, 5);
        slot_count_forced(s, 1, 2);
        slot_count_forced(s, 2, 100);
        peers[0].epoch = 200;
        assert_int_equal(take_as((struct slot_ask){.broker = 1, .epoch = 200}, "a"), SLOT_GRANTED);
        assert_int_equal(s->holders[0].forced_moves, 2);
        assert_int_equal(s->holders[0].records_at_risk, 7);
        slot_count_forced(s, 1, -1);
        slot_count_forced(s, 1, 3);
        assert_int_equal(s->holders[0].records_at_risk, -1);
        peers[0].epoch = 300;
        assert_int_equal(take_as((struct slot_ask){.broker = 1, .epoch = 300}, "b"), SLOT_GRANTED);
        assert_int_equal(s->holders[0].forced_moves, 0);
        assert_int_equal(s->holders[0].records_at_risk, 0);
}

static void only_the_last_ended_drains_are_remembered(void **state)
{
        (void)state;
        for (int i = 0; i < ZNODE_SLOT_MAX_ENDED + 5; i++) {
                char id[16] = {(char)('a' + i % 26), (char)('a' + i / 26)};

                assert_int_equal(take(1, id), SLOT_GRANTED);
                assert_true(slot_undo(s, 1, "", &now));
                s->n_holders = 0;
        }
        assert_int_equal(s->n_ended, ZNODE_SLOT_MAX_ENDED);
        assert_false(slot_id_is_over(s, 1, -1, "aa"));
        assert_true(slot_id_is_over(s, 1, -1, "fa"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static void the_holder_can_declare_a_shutdown_under_another_drain_id(void **state)
{
        (void)state;
        (void)take(1, "a");
        assert_int_equal(take_as((struct slot_ask){.broker = 1, .cluster_stop = true}, "b"), SLOT_GRANTED);
        assert_true(slot_in_shutdown(s));
}

static void change_controller(void)
{
        cleanup_with(buf_donep) struct buf out = {0};

        buf_init(&out, 0);
        assert_int_equal(znode_slot_encode(s, &out), 0);
        assert_int_equal(znode_slot_decode((const char *)out.data, out.len, s), 0);
        slot_adopt(s, 0, &now);
}

static void register_third(int64_t first_epoch)
{
        n_peers = 2;
        (void)settle();
        change_controller();
        n_peers = 3;
        peers[2] = (struct slot_peer){
                .id = 3, .epoch = peers[2].epoch + 100, .first_epoch = first_epoch, .missing = 1};
        (void)settle();
}

static void a_drain_lasts_as_long_as_its_process(void **state)
{
        (void)state;
        assert_int_equal(take(3, "a"), SLOT_GRANTED);
        register_third(102);
        register_third(102);
        assert_int_equal(s->holders[0].state, SLOT_DRAINING);
        register_third(0);
        assert_int_equal(s->holders[0].state, SLOT_RETURNING);
        register_third(peers[2].epoch);
        assert_int_equal(s->holders[0].state, SLOT_RETURNING);
}

static void a_drain_that_is_undone_between_two_sessions_does_not_resume(void **state)
{
        (void)state;
        assert_int_equal(take(3, "a"), SLOT_GRANTED);
        n_peers = 2;
        assert_true(settle());
        assert_true(slot_undo(s, 3, "", &now));
        register_third(102);
        assert_int_equal(s->holders[0].state, SLOT_RETURNING);
}

static void a_new_process_ends_a_shutdown_and_a_new_session_does_not(void **state)
{
        (void)state;
        (void)take_as((struct slot_ask){.broker = 1, .cluster_stop = true}, "a");
        register_third(102);
        assert_true(slot_in_shutdown(s));
        register_third(0);
        assert_false(slot_in_shutdown(s));
        assert_int_equal(take(2, "b"), SLOT_GRANTED);
        assert_int_equal(take(1, "a"), SLOT_HELD);
}

static void a_drain_outlasts_a_later_shutdown(void **state)
{
        (void)state;
        assert_int_equal(take(2, "maintenance"), SLOT_GRANTED);
        (void)take_as((struct slot_ask){.broker = 1, .cluster_stop = true}, "a");
        assert_true(slot_undo(s, 1, "", &now));
        (void)take_as((struct slot_ask){.broker = 1, .cluster_stop = true}, "b");
        register_third(0);
        assert_false(slot_in_shutdown(s));
        assert_true(slot_drains_process(slot_holder_of(s, 2), 101));
        assert_null(slot_holder_of(s, 1));
}

static void a_requeued_holder_waits_and_keeps_its_drain_id(void **state)
{
        (void)state;
        assert_int_equal(take(1, "a"), SLOT_GRANTED);
        assert_int_equal(take_as((struct slot_ask){.broker = 2, .beside = true}, "b"), SLOT_GRANTED);
        slot_requeue(s, 2, &now);
        assert_null(slot_holder_of(s, 2));
        assert_non_null(slot_waiter_of(s, 2));
        assert_int_equal(take(2, "b"), SLOT_HELD);
}

static void the_znode_has_a_later_deadline_for_a_caller_that_may_decline(void **state)
{
        cleanup_with(buf_donep) struct buf out = {0};

        (void)state;
        assert_int_equal(
                take_as((struct slot_ask){.broker = 1,
                                          .terms = {.at_limit = LIMIT_WITHDRAWS, .deadline_ms = 5000}},
                        "a"),
                SLOT_GRANTED);
        assert_int_equal(znode_slot_encode(s, &out), 0);
        assert_non_null(strstr(buf_cstr(&out), "\"deadline_ms\":65000,"));
        fail_over();
        assert_int_equal(s->holders[0].terms.deadline_ms, 5000);
        assert_int_equal(s->holders[0].terms.at_limit, LIMIT_WITHDRAWS);

        /* A service joins the drain. */
        assert_true(slot_set_limit(s, 1, &(struct stop_terms){.at_limit = LIMIT_STOPS, .deadline_ms = 9000}));
        fail_over();
        assert_int_equal(s->holders[0].terms.deadline_ms, 9000);
        assert_int_equal(s->holders[0].terms.at_limit, LIMIT_STOPS);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                TEST(a_drain_outlasts_a_later_shutdown),
                TEST(a_drain_lasts_as_long_as_its_process),
                TEST(a_drain_that_is_undone_between_two_sessions_does_not_resume),
                TEST(a_new_process_ends_a_shutdown_and_a_new_session_does_not),
                TEST(who_stops_in_any_case_holds_it_beside_the_first),
                TEST(a_relapse_or_silence_restarts_a_settling_time_that_outlasts_the_lease),
                TEST(the_wait_for_leaders_ends_when_they_are_back_or_at_its_limit),
                TEST(a_host_that_goes_down_shares_the_slot_only_among_its_brokers),
                TEST(one_holds_and_the_next_waits_in_the_order_of_asking),
                TEST(a_request_that_is_not_retried_takes_a_free_slot_ahead_of_the_waiters),
                TEST(the_lease_begins_anew_when_the_broker_goes_down_and_when_it_is_back),
                TEST(who_may_lose_interest_has_a_shorter_lease_until_the_broker_goes_down),
                TEST(it_is_free_when_the_broker_is_in_every_isr_again),
                TEST(renewals_are_written_now_and_then),
                TEST(another_controllers_slot_gets_a_whole_lease_whatever_the_clocks_say),
                TEST(all_within_ten_seconds_are_a_cluster_stop_and_two_of_three_are_not),
                TEST(a_third_that_asks_later_or_is_only_down_makes_no_cluster_stop),
                TEST(the_holder_can_declare_a_shutdown_under_another_drain_id),
                TEST(a_stop_is_recognised_by_a_successor_unless_it_is_long_ago),
                TEST(one_restart_among_stops_prevents_a_cluster_shutdown),
                TEST(an_undecided_request_counts_once_it_becomes_a_stop),
                TEST(an_empty_broker_does_not_end_a_cluster_shutdown),
                TEST(leadership_is_due_to_the_brokers_in_a_slot_without_that_list),
                TEST(a_takeover_is_recorded_with_who_and_why),
                TEST(long_texts_are_cut_between_characters),
                TEST(who_waits_hears_that_its_drain_is_undone),
                TEST(forced_moves_stay_with_their_drain_across_sessions),
                TEST(only_the_last_ended_drains_are_remembered),
                TEST(a_requeued_holder_waits_and_keeps_its_drain_id),
                TEST(the_znode_has_a_later_deadline_for_a_caller_that_may_decline),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
