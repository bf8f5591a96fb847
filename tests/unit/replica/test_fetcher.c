/* Followers: two brokers, each the other's. */
#include "replica_pair.h"

#include <errno.h>

#include "../metric_value.h"
#include "base/clock.h"
#include "replica/fetcher_internal.h"
#include "replica/replica_internal.h"

static void a_follower_copies_its_leaders_log(void **state)
{
        struct pair *t = *state;

        assign(t, 0, 1, 1);
        for (int i = 0; i < 20; i++)
                write_one(&t->peers[0].node, 0, -1, KAFKA_NONE);
        await_end(&t->peers[1].node, 0, 20, 20);
        assert_same_log(t, 0, 20);
}

/* An answer is longer than what it brings, and one that is refused is asked for again for ever. */
static void a_batch_comes_across_that_fills_the_largest_request(void **state)
{
        struct pair *t = *state;
        struct node *leader = &t->peers[0].node;
        struct log_config log = leader->options.log_defaults;
        struct outcome o;

        log.max_message_bytes = INT32_MAX;
        assert_int_equal(replica_manager_set_topic_config(leader->rm, TOPIC,
                                                          &(struct replica_topic_config){.log = &log}),
                         0);
        assign(t, 0, 1, 1);
        outcome_init(&o);
        produce_to(leader, TOPIC, 0, 1, DEADLINE_MS, &(struct batch){.value_bytes = 100 << 20}, &o);
        outcome_await(&o);
        assert_int_equal(produced(&o)->error_code, KAFKA_NONE);
        outcome_done(&o);
        await_end(&t->peers[1].node, 0, 1, 1);
        assert_same_log(t, 0, 1);
}

static _Atomic int timers_to_fail;

int __real_loop_add_timer(struct loop *l, loop_timer_fn fn, void *userdata, struct loop_timer **ret);
int __wrap_loop_add_timer(struct loop *l, loop_timer_fn fn, void *userdata, struct loop_timer **ret);

int __wrap_loop_add_timer(struct loop *l, loop_timer_fn fn, void *userdata, struct loop_timer **ret)
{
        if (atomic_load(&timers_to_fail) > 0 && atomic_fetch_sub(&timers_to_fail, 1) > 0)
                return -ENOMEM;
        return __real_loop_add_timer(l, fn, userdata, ret);
}

/* KAFKA-9769 */
static void who_had_no_memory_to_follow_does_it_later(void **state)
{
        struct pair *t = *state;

        atomic_store(&timers_to_fail, 2);
        assign(t, 0, 1, 1);
        write_one(&t->peers[0].node, 0, 1, KAFKA_NONE);
        await_end(&t->peers[1].node, 0, 1, 1);
        assert_true(atomic_load(&timers_to_fail) <= 0);
}

static int order_again(struct loop *l, void *userdata)
{
        struct node *n = userdata;
        cleanup_with(partition_unrefp) struct partition *p = replica_find(n->rm, wire_str(TOPIC), 0);

        (void)l;
        fetchers_want(fetchers_of(n->rm->fetchers, p), p, 1, 1);
        return 0;
}

/* In one turn of the loop: partitions are tried again while a task for others waits, and more are ordered. */
static void try_again_between_orders(void *userdata)
{
        struct node *n = userdata;
        cleanup_with(partition_unrefp) struct partition *p = replica_find(n->rm, wire_str(TOPIC), 0);
        struct loop_timer *t;

        (void)order_again(NULL, n);
        loop_timer_arm(fetchers_of(n->rm->fetchers, p)->retry, 0, 0);
        assert_int_equal(loop_add_timer(n->rm->replication, order_again, n, &t), 0);
        loop_timer_arm(t, 0, 0);
}

static void trying_again_does_not_disturb_what_is_ordered(void **state)
{
        struct pair *t = *state;

        assign(t, 0, 1, 1);
        assert_int_equal(
                loop_call(t->peers[1].node.rm->replication, try_again_between_orders, &t->peers[1].node), 0);
        write_one(&t->peers[0].node, 0, 1, KAFKA_NONE);
        await_end(&t->peers[1].node, 0, 1, 1);
}

static void be_busy(void *userdata)
{
        atomic_store((atomic_bool *)userdata, true);
        usleep(300 * 1000);
}

/* A drain that is undone at once: the thread that fetches hears of both together, and finds nothing changed.
 */
static void who_is_stopped_and_follows_again_at_once_catches_up(void **state)
{
        struct pair *t = *state;
        struct node *follower = &t->peers[1].node;
        int64_t until_ms = clock_mono_ms() + DEADLINE_MS;
        const struct lai again = order(t, 0, 1, 1);
        struct replica_counts counts;
        atomic_bool busy = false;
        struct loop_task task = {.fn = be_busy, .userdata = &busy};

        assign(t, 0, 1, 1);
        write_one(&t->peers[0].node, 0, -1, KAFKA_NONE);
        await_end(follower, 0, 1, 1);
        loop_post_task(follower->rm->replication, &task);
        while (!atomic_load(&busy))
                usleep(500);
        assert_int_equal(stop_replica(follower, 0, 1, false), KAFKA_NONE);
        assert_int_equal(lai(follower, &again), KAFKA_NONE);
        do {
                assert_true(clock_mono_ms() < until_ms);
                usleep(1000);
                replica_manager_get_counts(follower->rm, &counts);
        } while (counts.lagging > 0);
        assert_int_equal(counts.followed, 1);
}

static void have_patience(struct peer *p, int32_t wait_max_ms)
{
        peer_stop(p);
        p->node.options.replica_fetch_wait_max_ms = wait_max_ms;
        node_start(&p->node);
        open_server(p);
}

static void an_acknowledgement_by_all_takes_little(void **state)
{
        struct pair *t = *state;
        int64_t begin_us, worst_us = 0, sum_us = 0;

        have_patience(&t->peers[1], 60000); /* for which no write may have to wait */
        assign(t, 0, 1, 1);
        write_one(&t->peers[0].node, 0, -1, KAFKA_NONE);
        for (int i = 0; i < 300; i++) {
                begin_us = clock_mono_us();
                write_one(&t->peers[0].node, 0, -1, KAFKA_NONE);
                worst_us = MAX(worst_us, clock_mono_us() - begin_us);
                sum_us += clock_mono_us() - begin_us;
        }
        print_message("acks=all over two brokers: mean %ld us, worst %ld us\n", sum_us / 300, worst_us);
}

static void a_new_partition_does_not_wait_for_a_waiting_fetch(void **state)
{
        struct pair *t = *state;

        have_patience(&t->peers[1], 60000);
        assign(t, 0, 1, 1);
        write_one(&t->peers[0].node, 0, -1, KAFKA_NONE); /* now a fetch of 0 waits for a minute */
        for (int32_t p = 1; p < 10; p++) {
                assign(t, p, 1, 1);
                write_one(&t->peers[0].node, p, -1, KAFKA_NONE);
        }
        for (int32_t p = 0; p < 10; p++)
                write_one(&t->peers[0].node, p, -1, KAFKA_NONE);
}

static void a_follower_soon_hears_of_what_is_committed(void **state)
{
        /* What it says to consumers when it is elected a moment later. */
        struct pair *t = *state;
        int64_t acked_ms, sum_ms = 0;

        have_patience(&t->peers[1], 60000);
        assign(t, 0, 1, 1);
        assign(t, 1, 1, 1);
        for (int i = 1; i <= 10; i++) {
                write_one(&t->peers[0].node, 0, -1, KAFKA_NONE);
                acked_ms = clock_mono_ms();
                await_end(&t->peers[1].node, 0, i, i);
                sum_ms += clock_mono_ms() - acked_ms;
        }
        print_message("the follower knows %ld ms after the producer\n", sum_ms / 10);
        write_one(&t->peers[0].node, 1, -1, KAFKA_NONE);
        await_end(&t->peers[1].node, 1, 1, 1);
}

static void high_watermarks_go_with_records_while_those_come(void **state)
{
        /* KAFKA-9731 */
        struct pair *t = *state;
        int64_t begin_ms;
        int before;

        have_patience(&t->peers[1], 60000);
        assign(t, 0, 1, 1);
        write_one(&t->peers[0].node, 0, -1, KAFKA_NONE);
        await_end(&t->peers[1].node, 0, 1, 1);
        before = atomic_load(&t->peers[0].n_requests);
        begin_ms = clock_mono_ms();
        for (int i = 0; i < 1000; i++)
                write_one(&t->peers[0].node, 0, -1, KAFKA_NONE);
        /* one for each of them, and where the machine paused for one of its own */
        assert_in_range(atomic_load(&t->peers[0].n_requests) - before, 0,
                        1010 + (clock_mono_ms() - begin_ms) / 50);
        await_end(&t->peers[1].node, 0, 1001, 1001);
        /* Nothing is told again, and who has nothing to say is silent. */
        before = atomic_load(&t->peers[0].n_requests);
        usleep(300 * 1000);
        assert_in_range(atomic_load(&t->peers[0].n_requests) - before, 0, 1);
}

static void who_has_everything_asks_ever_less(void **state)
{
        struct pair *t = *state;
        int64_t deadline_ms = clock_mono_ms() + DEADLINE_MS;
        int before;

        have_patience(&t->peers[1], 40);
        assign(t, 0, 1, 1);
        write_one(&t->peers[0].node, 0, -1, KAFKA_NONE);
        await_end(&t->peers[1].node, 0, 1, 1);
        before = atomic_load(&t->peers[0].n_requests);
        while (atomic_load(&t->peers[0].longest_wait_ms) < 320) {
                assert_true(clock_mono_ms() < deadline_ms);
                usleep(500);
        }
        assert_in_range(atomic_load(&t->peers[0].n_requests) - before, 0, 10); /* each twice as patient */

        write_one(&t->peers[0].node, 0, -1, KAFKA_NONE); /* and hears of records at once */
        await_end(&t->peers[1].node, 0, 2, 2);
}

/* It reads the next request only when it has answered: a new partition would wait for as long. */
static void apache_kafka_is_asked_as_often_as_ever(void **state)
{
        struct pair *t = *state;

        atomic_store(&t->peers[0].is_kafka, true);
        have_patience(&t->peers[1], 40);
        assign(t, 0, 1, 1);
        write_one(&t->peers[0].node, 0, -1, KAFKA_NONE);
        await_end(&t->peers[1].node, 0, 1, 1);
        usleep(400 * 1000);
        assert_int_equal(atomic_load(&t->peers[0].longest_wait_ms), 40);
}

/* What is written meanwhile may be less, and would wait with it. */
static void who_wants_many_bytes_at_once_waits_no_longer_than_ever(void **state)
{
        struct pair *t = *state;

        t->peers[1].node.options.replica_fetch_min_bytes = 1 << 20;
        have_patience(&t->peers[1], 40);
        assign(t, 0, 1, 1);
        write_one(&t->peers[0].node, 0, -1, KAFKA_NONE);
        usleep(400 * 1000);
        assert_int_equal(atomic_load(&t->peers[0].longest_wait_ms), 40);
}

/* KAFKA-7786, KAFKA-13266: the epoch is another by now, and the leader the same. */
static void an_answer_to_an_earlier_question_cuts_nothing(void **state)
{
        struct pair *t = *state;
        struct peer *leader = &t->peers[0];
        struct fetch_response_partition parts[2];
        struct fetch_response_topic *topic;
        struct replica_info i;
        struct exchange *x;
        int n;

        for (int32_t p = 0; p < 2; p++) {
                assign(t, p, 1, 1);
                write_one(&leader->node, p, -1, KAFKA_NONE);
                await_end(&t->peers[1].node, p, 1, 1);
        }
        hold_answers(leader, true);
        write_one(&leader->node, 1, 1, KAFKA_NONE);
        x = held_answer(leader, 0);
        n = atomic_load(&leader->n_requests);
        assign(t, 0, 1, 2);
        while (atomic_load(&leader->n_requests) == n)
                usleep(500);

        topic = &x->fetched.responses.items[0];
        wire_init_struct(&fetch_response_partition_wire, &parts[0]);
        parts[0].diverging_epoch.epoch = 1;
        parts[0].diverging_epoch.end_offset = 0;
        parts[1] = topic->partitions.items[0];
        topic->partitions.items = parts;
        topic->partitions.n = 2;
        let_go(x);
        do {
                usleep(500);
                info(&t->peers[1].node, 1, &i);
        } while (i.end_offset < 2); /* it has read the answer */
        info(&t->peers[1].node, 0, &i);
        assert_int_equal(i.end_offset, 1);
        hold_answers(leader, false);
}

static int fetches_in_flight;

static void count_fetches(void *userdata)
{
        struct node *n = userdata;
        cleanup_with(partition_unrefp) struct partition *p = replica_find(n->rm, wire_str(TOPIC), 0);

        fetches_in_flight = p->fetch->f->lanes[p->fetch->lane].n_in_flight;
}

static void fetches_stop_overlapping_once_a_response_repeats_records(void **state)
{
        struct pair *t = *state;
        struct peer *leader = &t->peers[0];
        struct node *follower = &t->peers[1].node;
        struct exchange *first, *second;

        for (int32_t p = 0; p < 2; p++) {
                assign(t, p, 1, 1);
                write_one(&leader->node, p, -1, KAFKA_NONE);
                await_end(follower, p, 1, 1);
        }
        hold_answers(leader, true);
        write_one(&leader->node, 1, 1, KAFKA_NONE);
        first = held_answer(leader, 0);
        write_one(&leader->node, 0, 1, KAFKA_NONE);
        assign(t, 2, 1, 1); /* a new partition causes a second fetch */
        second = held_answer(leader, 1);

        let_go(first);
        let_go(second);
        await_end(follower, 0, 2, 1);
        assert_int_equal(loop_call(follower->rm->replication, count_fetches, follower), 0);
        assert_int_equal(fetches_in_flight, 1);
        hold_answers(leader, false);
        await_end(follower, 0, 2, 2);
        await_end(follower, 1, 2, 2);
}

static void a_follower_that_diverged_cuts_its_log(void **state)
{
        struct pair *t = *state;

        assign(t, 0, 1, 1);
        write_one(&t->peers[0].node, 0, -1, KAFKA_NONE);
        await_end(&t->peers[1].node, 0, 1, 1);
        /* 1 goes on alone, as far as it knows */
        assert_int_equal(stop_replica(&t->peers[1].node, 0, 1, false), KAFKA_NONE);
        for (int i = 0; i < 5; i++)
                write_one(&t->peers[0].node, 0, 1, KAFKA_NONE);
        await_end(&t->peers[0].node, 0, 6, 1);
        /* 2 is elected with less; what 1 wrote was never acknowledged by all */
        assign(t, 0, 2, 2);
        write_one(&t->peers[1].node, 0, -1, KAFKA_NONE);
        write_one(&t->peers[1].node, 0, -1, KAFKA_NONE);
        await_end(&t->peers[0].node, 0, 3, 3);
        assert_same_log(t, 0, 3);
}

static void who_cut_its_log_is_caught_up_without_new_records(void **state)
{
        /* Else a rolling restart would wait for a broker until somebody writes. */
        struct pair *t = *state;
        int64_t deadline_ms = clock_mono_ms() + DEADLINE_MS;
        struct lai l = order(t, 0, 2, 2);
        struct replica_counts c;

        assign(t, 0, 1, 1);
        write_one(&t->peers[0].node, 0, -1, KAFKA_NONE);
        await_end(&t->peers[1].node, 0, 1, 1);
        assert_int_equal(stop_replica(&t->peers[1].node, 0, 1, false), KAFKA_NONE);
        write_one(&t->peers[0].node, 0, 1, KAFKA_NONE);
        l.isr = &both[1];
        l.n_isr = 1;
        assert_int_equal(lai(&t->peers[1].node, &l), KAFKA_NONE);
        assert_int_equal(lai(&t->peers[0].node, &l), KAFKA_NONE);
        await_end(&t->peers[0].node, 0, 1, 1);
        do {
                assert_true(clock_mono_ms() < deadline_ms);
                usleep(500);
                replica_manager_get_counts(t->peers[0].node.rm, &c);
                assert_int_equal(c.followed, 1);
        } while (c.lagging > 0);
}

#define BACKLOG 1000

static void who_is_far_behind_does_not_starve_the_others(void **state)
{
        /* Without sessions each request names everything, and an answer holds one batch here. */
        struct pair *t = *state;
        struct replica_info i[2];

        for (int p = 0; p < 2; p++) {
                peer_stop(&t->peers[p]);
                t->peers[p].node.options.fetch_session_slots = 0;
                t->peers[p].node.options.replica_fetch_response_max_bytes = 1;
                node_start(&t->peers[p].node);
                open_server(&t->peers[p]);
        }
        for (int32_t p = 0; p < 2; p++) {
                struct lai l = order(t, p, 1, 1);

                l.isr = both;
                l.n_isr = 1;
                assert_int_equal(lai(&t->peers[0].node, &l), KAFKA_NONE);
        }
        for (int n = 0; n < 2 * BACKLOG; n++)
                write_one(&t->peers[0].node, n % 2, 1, KAFKA_NONE);
        for (int32_t p = 0; p < 2; p++) {
                struct lai l = order(t, p, 1, 1);

                assert_int_equal(lai(&t->peers[1].node, &l), KAFKA_NONE);
        }
        do {
                usleep(500);
                for (int32_t p = 0; p < 2; p++)
                        info(&t->peers[1].node, p, &i[p]);
        } while (MAX(i[0].end_offset, i[1].end_offset) < BACKLOG);
        assert_true(MIN(i[0].end_offset, i[1].end_offset) > BACKLOG / 4);
}

/* KAFKA-6361, KAFKA-7164 */
static void logs_converge_after_elections_without_data(void **state)
{
        /* KIP-279, KAFKA-7415: epochs in which nothing was written. */
        struct pair *t = *state;
        int32_t epoch = 1;

        assign(t, 0, 1, epoch);
        write_one(&t->peers[0].node, 0, -1, KAFKA_NONE);
        for (int round = 0; round < 6; round++) {
                int32_t leader = 1 + round % 2;
                struct node *n = &t->peers[leader - 1].node;

                assign(t, 0, leader, ++epoch);
                (void)stop_replica(&t->peers[2 - leader].node, 0, epoch, false);
                write_one(n, 0, 1, KAFKA_NONE); /* only the leader has it */
                assign(t, 0, 3 - leader, ++epoch);
                assign(t, 0, leader, ++epoch);
        }
        write_one(&t->peers[1].node, 0, -1, KAFKA_NONE);
        {
                struct replica_info i;

                info(&t->peers[1].node, 0, &i);
                await_end(&t->peers[0].node, 0, i.end_offset, i.end_offset);
                assert_same_log(t, 0, i.end_offset);
        }
}

static void a_follower_behind_the_leaders_start_begins_there(void **state)
{
        struct pair *t = *state;
        struct partition_log *l;

        assert_int_equal(log_manager_get(t->peers[0].node.logs, TOPIC, 0, true, &l), 0);
        assert_int_equal(partition_log_truncate_fully_and_start_at(l, 100), 0);
        assign(t, 0, 1, 1);
        write_one(&t->peers[0].node, 0, 1, KAFKA_NONE);
        await_end(&t->peers[1].node, 0, 101, 101); /* KAFKA-9491 */
        assert_same_log(t, 0, 101);
}

/* DeleteRecords does not look at batches. Who is new gets the whole one that the leader's log begins in. */
static void a_follower_begins_with_the_batch_that_the_leaders_log_begins_in(void **state)
{
        struct pair *t = *state;
        struct partition_log *l;
        struct replica_info i;
        struct outcome o;

        assert_int_equal(lai(&t->peers[0].node,
                             &(struct lai){.leader = 1, .epoch = 1, .replicas = both, .n_replicas = 1}),
                         KAFKA_NONE);
        outcome_init(&o);
        produce_to(&t->peers[0].node, TOPIC, 0, -1, DEADLINE_MS, &(struct batch){.n_records = 10}, &o);
        outcome_await(&o);
        outcome_done(&o);
        assert_int_equal(log_manager_get(t->peers[0].node.logs, TOPIC, 0, false, &l), 0);
        assert_int_equal(partition_log_advance_start(l, 4, 10), 0);
        assign(t, 0, 1, 2);
        await_end(&t->peers[1].node, 0, 10, 10);
        info(&t->peers[1].node, 0, &i);
        assert_int_equal(i.start_offset, 4);
        write_one(&t->peers[0].node, 0, -1, KAFKA_NONE);
        assert_same_log(t, 0, 11);
}

/* KAFKA-5864 */
static void a_partition_that_the_leader_lacks_does_not_stop_the_others(void **state)
{
        /* KAFKA-10371, 5758 */
        struct pair *t = *state;
        struct lai lost = order(t, 7, 1, 1);

        assert_int_equal(lai(&t->peers[1].node, &lost), KAFKA_NONE);
        assign(t, 0, 1, 1);
        for (int i = 0; i < 50; i++)
                write_one(&t->peers[0].node, 0, -1, KAFKA_NONE);
        assert_int_equal(lai(&t->peers[0].node, &lost), KAFKA_NONE); /* the leader hears of it at last */
        write_one(&t->peers[0].node, 7, -1, KAFKA_NONE);
}

static void a_leader_that_comes_back_is_found_again(void **state)
{
        struct pair *t = *state;

        assign(t, 0, 1, 1);
        write_one(&t->peers[0].node, 0, -1, KAFKA_NONE);
        close_server(&t->peers[0]);
        write_one(&t->peers[0].node, 0, 1, KAFKA_NONE);
        open_server(&t->peers[0]); /* at the same port */
        await_end(&t->peers[1].node, 0, 2, 2);
}

static void a_connection_that_breaks_leaves_no_session(void **state)
{
        struct pair *t = *state;
        int64_t before = metric_value("stepdown_fetch_sessions");

        assign(t, 0, 1, 1);
        for (int i = 0; i < 5; i++) {
                write_one(&t->peers[0].node, 0, -1, KAFKA_NONE);
                close_server(&t->peers[0]);
                open_server(&t->peers[0]);
        }
        write_one(&t->peers[0].node, 0, -1, KAFKA_NONE);
        assert_in_range(metric_value("stepdown_fetch_sessions") - before, 1, 2); /* one a lane */
}

static void replace_older_leader_with_kafka(struct pair *t, bool idle)
{
        struct peer *leader = &t->peers[0];

        atomic_store(&leader->id_shift, -(1 << 30));
        assign(t, 0, 1, 1);
        write_one(&leader->node, 0, -1, KAFKA_NONE);
        assert_true(atomic_load(&leader->n_unshardable_ids) > 0);
        if (idle) {
                assign(t, 0, 2, 2);
                write_one(&t->peers[1].node, 0, -1, KAFKA_NONE);
        }
        close_server(leader);
        atomic_store(&leader->id_shift, 0);
        atomic_store(&leader->n_unshardable_ids, 0);
        atomic_store(&leader->is_kafka, true);
        open_server(leader);
        assign(t, 0, 1, 3);
        write_one(&leader->node, 0, -1, KAFKA_NONE);
        assert_int_equal(atomic_load(&leader->n_unshardable_ids), 0);
}

static void an_older_leaders_session_id_is_not_sent_to_kafka(void **state)
{
        replace_older_leader_with_kafka(*state, false);
}

static void an_older_leaders_idle_session_id_is_not_sent_to_kafka(void **state)
{
        replace_older_leader_with_kafka(*state, true);
}

static void a_leader_that_moved_is_found_at_its_new_port(void **state)
{
        struct pair *t = *state;

        assign(t, 0, 1, 1);
        write_one(&t->peers[0].node, 0, -1, KAFKA_NONE);
        close_server(&t->peers[0]);
        t->peers[0].port = 0;
        open_server(&t->peers[0]);
        assign(t, 0, 1, 2);
        write_one(&t->peers[0].node, 0, -1, KAFKA_NONE);
}

static void who_is_about_to_stop_follows_only_where_it_is_needed(void **state)
{
        /* R9; who is still in the ISR goes on, for acks=all waits for it */
        struct pair *t = *state;
        struct lai l = order(t, 0, 1, 1);
        struct replica_info i;

        l.isr = both;
        l.n_isr = 1; /* out of it already */
        replica_manager_begin_shutdown(t->peers[1].node.rm);
        assert_int_equal(lai(&t->peers[0].node, &l), KAFKA_NONE);
        assert_int_equal(lai(&t->peers[1].node, &l), KAFKA_NONE);
        write_one(&t->peers[0].node, 0, 1, KAFKA_NONE);
        usleep(50000); /* nothing is to happen: the time in which it would */
        info(&t->peers[1].node, 0, &i);
        assert_int_equal(i.role, REPLICA_FOLLOWER);
        assert_int_equal(i.end_offset, 0);
        assign(t, 1, 1, 1);
        write_one(&t->peers[0].node, 1, -1, KAFKA_NONE);
}

static void a_follower_rejoins_the_isr(void **state)
{
        struct pair *t = *state;
        struct lai l = order(t, 0, 1, 1);
        struct replica_info i = {0};
        int64_t deadline_ms = clock_mono_ms() + DEADLINE_MS;

        l.isr = both;
        l.n_isr = 1;
        assert_int_equal(lai(&t->peers[0].node, &l), KAFKA_NONE);
        write_one(&t->peers[0].node, 0, -1, KAFKA_NOT_ENOUGH_REPLICAS);
        assert_int_equal(lai(&t->peers[1].node, &l), KAFKA_NONE);
        while (i.n_isr != 2) {
                assert_true(clock_mono_ms() < deadline_ms);
                info(&t->peers[0].node, 0, &i);
                usleep(500);
        }
        write_one(&t->peers[0].node, 0, -1, KAFKA_NONE);
}

static void a_follower_of_an_older_epoch_acknowledges_nothing(void **state)
{
        /* zk-fencing §2.5: every fetch carries the leader epoch, and one of another epoch is no progress. */
        struct pair *t = *state;
        struct lai l;
        struct outcome o;

        assign(t, 0, 1, 1);
        write_one(&t->peers[0].node, 0, -1, KAFKA_NONE);
        l = order(t, 0, 1, 2);
        assert_int_equal(lai(&t->peers[0].node, &l), KAFKA_NONE); /* 2 has not heard of it */
        outcome_init(&o);
        produce(&t->peers[0].node, -1, 150, &o);
        outcome_await(&o);
        assert_int_equal(produced(&o)->error_code, KAFKA_REQUEST_TIMED_OUT);
        outcome_done(&o);
        assert_int_equal(lai(&t->peers[1].node, &l), KAFKA_NONE);
        write_one(&t->peers[0].node, 0, -1, KAFKA_NONE);
}

#define MANY 200

static void many_partitions_are_followed_at_once(void **state)
{
        struct pair *t = *state;
        int64_t begin_ms;

        for (int32_t p = 0; p < MANY; p++)
                assign(t, p, 1 + p % 2, 1);
        begin_ms = clock_mono_ms();
        for (int32_t p = 0; p < MANY; p++)
                write_one(&t->peers[p % 2].node, p, -1, KAFKA_NONE);
        print_message("%d partitions written one after the other in %ld ms\n", MANY,
                      clock_mono_ms() - begin_ms);
        for (int32_t p = 0; p < MANY; p++)
                await_end(&t->peers[1 - p % 2].node, p, 1, 1);
}

/* Both lead in turn while somebody writes; what was acknowledged by all is there in the end, once (I1). */
struct writer {
        struct pair *t;
        _Atomic bool stop;
        int64_t acked;
};

static void *write_for_ever(void *userdata)
{
        struct writer *w = userdata;

        for (int i = 0; !atomic_load(&w->stop); i++) {
                struct node *n = &w->t->peers[i / 4 % 2].node;
                struct outcome o;

                outcome_init(&o);
                produce_to(n, TOPIC, 0, -1, 2000, &(struct batch){0}, &o);
                outcome_await(&o);
                w->acked += produced(&o)->error_code == KAFKA_NONE;
                outcome_done(&o);
        }
        return NULL;
}

static void leadership_goes_back_and_forth_under_load(void **state)
{
        /* KAFKA-13266, 7786 */
        struct pair *t = *state;
        struct writer w = {.t = t};
        struct replica_info a;
        pthread_t thread;
        int32_t epoch = 1;

        assign(t, 0, 1, epoch);
        assert_int_equal(pthread_create(&thread, NULL, write_for_ever, &w), 0);
        for (int i = 0; i < 40; i++) {
                usleep(20000);
                assign(t, 0, 1 + i % 2, ++epoch);
        }
        atomic_store(&w.stop, true);
        pthread_join(thread, NULL);
        assign(t, 0, 1, ++epoch);
        write_one(&t->peers[0].node, 0, -1, KAFKA_NONE);
        info(&t->peers[0].node, 0, &a);
        assert_true(w.acked > 0);
        assert_true(a.end_offset > w.acked);
        await_end(&t->peers[1].node, 0, a.end_offset, a.end_offset);
        assert_same_log(t, 0, a.end_offset);
        print_message("%ld acknowledged across 40 elections\n", w.acked);
}

/* Partitions of two leaders in each other's sessions, while connections break, leaders change and topics go
 * and come back: whoever is to follow does, and hears of it without a further record. */
#define CHAOS_PARTITIONS 16

static void await_caught_up(struct node *n, int32_t followed)
{
        int64_t deadline_ms = clock_mono_ms() + DEADLINE_MS;
        struct replica_counts c;

        do {
                if (clock_mono_ms() > deadline_ms)
                        fail_msg("broker %d: %d of %d lag", n->options.broker_id, c.lagging, c.followed);
                usleep(500);
                replica_manager_get_counts(n->rm, &c);
        } while (c.followed != followed || c.lagging > 0);
}

static void whatever_happens_who_follows_catches_up(void **state)
{
        struct pair *t = *state;
        int32_t epochs[CHAOS_PARTITIONS], leaders[CHAOS_PARTITIONS], led = 0;
        unsigned int seed = 1;

        for (int32_t p = 0; p < CHAOS_PARTITIONS; p++)
                assign(t, p, leaders[p] = 1 + p % 2, epochs[p] = 1);
        for (int round = 0; round < 300; round++) {
                int32_t p = rand_r(&seed) % CHAOS_PARTITIONS;
                struct node *leader = &t->peers[leaders[p] - 1].node;

                switch (rand_r(&seed) % 8) {
                case 0:
                        close_server(&t->peers[round % 2]);
                        open_server(&t->peers[round % 2]);
                        break;
                case 1: /* the leader has what nobody else has, and is not elected */
                        assert_int_equal(stop_replica(&t->peers[2 - leaders[p]].node, p, epochs[p], false),
                                         KAFKA_NONE);
                        write_one(leader, p, 1, KAFKA_NONE);
                        assign(t, p, leaders[p] = 3 - leaders[p], ++epochs[p]);
                        break;
                case 2: /* the same leader again */
                        assign(t, p, leaders[p], ++epochs[p]);
                        break;
                case 3:
                        for (int i = 0; i < 2; i++)
                                assert_int_equal(stop_replica(&t->peers[i].node, p, epochs[p], true),
                                                 KAFKA_NONE);
                        assign(t, p, leaders[p], epochs[p] = 1);
                        break;
                default:
                        write_one(leader, p, rand_r(&seed) % 2 ? -1 : 1, KAFKA_NONE);
                }
        }
        for (int32_t p = 0; p < CHAOS_PARTITIONS; p++)
                led += leaders[p] == 1;
        await_caught_up(&t->peers[0].node, CHAOS_PARTITIONS - led);
        await_caught_up(&t->peers[1].node, led);
        for (int32_t p = 0; p < CHAOS_PARTITIONS; p++)
                write_one(&t->peers[leaders[p] - 1].node, p, -1, KAFKA_NONE);
        for (int32_t p = 0; p < CHAOS_PARTITIONS; p++) {
                struct replica_info i;

                info(&t->peers[leaders[p] - 1].node, p, &i);
                await_end(&t->peers[2 - leaders[p]].node, p, i.end_offset, i.end_offset);
                assert_same_log(t, p, i.end_offset);
        }
}

int main(void)
{
#define TEST(fn) cmocka_unit_test_setup_teardown(fn, pair_setup, pair_teardown)
        const struct CMUnitTest tests[] = {
                TEST(a_follower_copies_its_leaders_log),
                TEST(a_batch_comes_across_that_fills_the_largest_request),
                TEST(who_had_no_memory_to_follow_does_it_later),
                TEST(trying_again_does_not_disturb_what_is_ordered),
                TEST(who_is_stopped_and_follows_again_at_once_catches_up),
                TEST(an_acknowledgement_by_all_takes_little),
                TEST(a_new_partition_does_not_wait_for_a_waiting_fetch),
                TEST(a_follower_soon_hears_of_what_is_committed),
                TEST(high_watermarks_go_with_records_while_those_come),
                TEST(who_has_everything_asks_ever_less),
                TEST(apache_kafka_is_asked_as_often_as_ever),
                TEST(who_wants_many_bytes_at_once_waits_no_longer_than_ever),
                TEST(an_answer_to_an_earlier_question_cuts_nothing),
                TEST(fetches_stop_overlapping_once_a_response_repeats_records),
                TEST(a_follower_that_diverged_cuts_its_log),
                TEST(who_cut_its_log_is_caught_up_without_new_records),
                TEST(who_is_far_behind_does_not_starve_the_others),
                TEST(logs_converge_after_elections_without_data),
                TEST(a_follower_behind_the_leaders_start_begins_there),
                TEST(a_follower_begins_with_the_batch_that_the_leaders_log_begins_in),
                TEST(a_partition_that_the_leader_lacks_does_not_stop_the_others),
                TEST(a_leader_that_comes_back_is_found_again),
                TEST(a_connection_that_breaks_leaves_no_session),
                TEST(an_older_leaders_session_id_is_not_sent_to_kafka),
                TEST(an_older_leaders_idle_session_id_is_not_sent_to_kafka),
                TEST(a_leader_that_moved_is_found_at_its_new_port),
                TEST(who_is_about_to_stop_follows_only_where_it_is_needed),
                TEST(a_follower_rejoins_the_isr),
                TEST(a_follower_of_an_older_epoch_acknowledges_nothing),
                TEST(many_partitions_are_followed_at_once),
                TEST(leadership_goes_back_and_forth_under_load),
                TEST(whatever_happens_who_follows_catches_up),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
