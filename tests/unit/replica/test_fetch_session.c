/* Fetch sessions (KIP-227), as broker 1 of {1, 2, 3} serves them. */
#include "replica_testing.h"

#include <string.h>

#include "base/clock.h"

#define MANY 3

static int start(void **state, int64_t confirmation_ms)
{
        struct node *n = calloc(1, sizeof(*n));

        assert_non_null(n);
        node_init(n, 1);
        n->options.fetch_session_slots = 2;
        n->options.confirmation_ms = confirmation_ms;
        node_start(n);
        for (int32_t p = 0; p < MANY; p++)
                assert_int_equal(lai(n, &(struct lai){.partition = p, .leader = 1, .epoch = 5}), KAFKA_NONE);
        *state = n;
        return 0;
}

static int setup(void **state)
{
        return start(state, 0);
}

static int setup_serving_outages(void **state)
{
        return start(state, 60000);
}

/* --- words --- */

struct wish {
        int32_t id, epoch;  /* of the session */
        int32_t replica_id; /* 0: a consumer */
        int64_t replica_epoch;
        int32_t wait_ms;
        int16_t version;      /* 0: 17 */
        const char *topic;    /* NULL: TOPIC */
        bool leaves;          /* its connection breaks */
        int32_t min_bytes;    /* 0: 1 */
        int32_t max_bytes;    /* 0: 1 MiB */
        int32_t leader_epoch; /* 0: 5 */
        int32_t last_epoch;   /* fetched; 0: not given (-1) */
        struct {
                int32_t partition;
                int64_t offset;
        } asked[MANY];
        int32_t n_asked;
        int32_t forgotten[MANY], n_forgotten;
};

static void on_done(struct replica_response *r, void *userdata)
{
        struct outcome *o = userdata;

        pthread_mutex_lock(&o->lock);
        o->response = r;
        o->n_done++;
        pthread_cond_broadcast(&o->changed);
        pthread_mutex_unlock(&o->lock);
}

static bool is_gone(void *userdata)
{
        (void)userdata;
        return true;
}

static void ask(struct node *n, const struct wish *w, struct outcome *o)
{
        const struct replica_call call = {.version = w->version ? w->version : 17,
                                          .on_done = on_done,
                                          .is_abandoned = w->leaves ? is_gone : NULL,
                                          .userdata = o};
        struct fetch_request_forgotten_topic forgotten = {.topic = wire_str(TOPIC),
                                                          .topic_id = topic_id_of(TOPIC)};
        struct fetch_request_partition parts[MANY];
        struct fetch_request_topic t;
        struct fetch_request req;

        outcome_init(o);
        wire_init(&fetch_request_wire, &req);
        wire_init_struct(&fetch_request_topic_wire, &t);
        for (int32_t i = 0; i < w->n_asked; i++) {
                wire_init_struct(&fetch_request_partition_wire, &parts[i]);
                parts[i].partition = w->asked[i].partition;
                parts[i].fetch_offset = w->asked[i].offset;
                parts[i].current_leader_epoch = w->leader_epoch ? w->leader_epoch : 5;
                parts[i].last_fetched_epoch = w->last_epoch ? w->last_epoch : -1;
                parts[i].partition_max_bytes = 1 << 20;
        }
        t.topic = wire_str(w->topic ? w->topic : TOPIC);
        t.topic_id = topic_id_of(TOPIC);
        t.partitions.items = parts;
        t.partitions.n = w->n_asked;
        forgotten.partitions.items = (int32_t *)w->forgotten;
        forgotten.partitions.n = w->n_forgotten;
        req.replica_state.replica_id = req.replica_id = w->replica_id ? w->replica_id : -1;
        req.replica_state.replica_epoch = w->replica_epoch;
        req.max_wait_ms = w->wait_ms;
        req.min_bytes = w->min_bytes ? w->min_bytes : 1;
        req.max_bytes = w->max_bytes ? w->max_bytes : 1 << 20;
        req.session_id = w->id;
        req.session_epoch = w->epoch;
        req.topics.items = &t;
        req.topics.n = w->n_asked > 0;
        req.forgotten_topics_data.items = &forgotten;
        req.forgotten_topics_data.n = w->n_forgotten > 0;
        replica_manager_fetch(n->rm, &req, &call);
}

static const struct fetch_response *answer(struct outcome *o)
{
        outcome_await(o);
        assert_non_null(o->response);
        return o->response->body;
}

static int32_t count(const struct fetch_response *r)
{
        int32_t n = 0;

        for (int32_t i = 0; i < r->responses.n; i++)
                n += r->responses.items[i].partitions.n;
        return n;
}

static const struct fetch_response_partition *said(const struct fetch_response *r, int32_t partition)
{
        for (int32_t i = 0; i < r->responses.n; i++)
                for (int32_t j = 0; j < r->responses.items[i].partitions.n; j++)
                        if (r->responses.items[i].partitions.items[j].partition_index == partition)
                                return &r->responses.items[i].partitions.items[j];
        return NULL;
}

/* All partitions from their beginning; the session's id. */
static int32_t begin(struct node *n, int32_t replica_id)
{
        struct wish w = {.replica_id = replica_id, .n_asked = MANY};
        struct outcome o;
        int32_t id;

        for (int32_t p = 0; p < MANY; p++)
                w.asked[p].partition = p;
        ask(n, &w, &o);
        assert_int_equal(count(answer(&o)), MANY);
        id = answer(&o)->session_id;
        outcome_done(&o);
        return id;
}

static void write_to(struct node *n, int32_t partition)
{
        struct outcome o;

        outcome_init(&o);
        produce_to(n, TOPIC, partition, 1, DEADLINE_MS, &(struct batch){0}, &o);
        outcome_await(&o);
        assert_int_equal(produced(&o)->error_code, KAFKA_NONE);
        outcome_done(&o);
}

static int16_t refusal(struct node *n, const struct wish *w)
{
        struct outcome o;
        int16_t error;

        ask(n, w, &o);
        error = answer(&o)->error_code;
        outcome_done(&o);
        return error;
}

/* --- tests --- */

static void answers_say_only_what_is_new(void **state)
{
        struct node *n = *state;
        int32_t id = begin(n, 2);
        struct outcome o;

        assert_true(id != 0);
        ask(n, &(struct wish){.id = id, .epoch = 1, .replica_id = 2}, &o);
        assert_int_equal(count(answer(&o)), 0);
        outcome_done(&o);
        write_to(n, 1);
        ask(n, &(struct wish){.id = id, .epoch = 2, .replica_id = 2}, &o);
        assert_int_equal(count(answer(&o)), 1);
        assert_true(said(answer(&o), 1)->records.len > 0);
        outcome_done(&o);
}

/* A follower that begins to follow again, the same leader in a new epoch, has caught up when it has heard
 * where the leader stands: where nothing is written it would never be ready. */
static void who_follows_anew_is_told_where_the_leader_stands(void **state)
{
        struct node *n = *state;
        int32_t id = begin(n, 2);
        struct wish w = {.id = id, .epoch = 1, .replica_id = 2, .leader_epoch = 6, .n_asked = 1};
        struct outcome o;

        assert_int_equal(lai(n, &(struct lai){.partition = 0, .leader = 1, .epoch = 6}), KAFKA_NONE);
        ask(n, &w, &o);
        assert_int_equal(count(answer(&o)), 1);
        assert_int_equal(said(answer(&o), 0)->error_code, KAFKA_NONE);
        outcome_done(&o);
        w.epoch = 2;
        w.n_asked = 0;
        ask(n, &w, &o);
        assert_int_equal(count(answer(&o)), 0); /* once */
        outcome_done(&o);
}

/* It was refused a moment ago, for the leader had not heard of its role, and comes back. An answer that was
 * on its way meanwhile said where the leader stands, and did not count. */
static void who_names_a_partition_again_hears_of_it_again(void **state)
{
        struct node *n = *state;
        int32_t id = begin(n, 2);
        struct outcome o;

        for (int32_t epoch = 1; epoch < 3; epoch++) {
                ask(n,
                    &(struct wish){.id = id, .epoch = epoch, .replica_id = 2, .n_asked = 1, .wait_ms = 2000},
                    &o);
                assert_int_equal(count(answer(&o)), 1);
                assert_int_equal(said(answer(&o), 0)->high_watermark, 0);
                outcome_done(&o);
        }
}

static void who_did_not_take_the_records_gets_them_again(void **state)
{
        struct node *n = *state;
        int32_t id = begin(n, 2);
        struct outcome o;

        write_to(n, 1);
        for (int32_t epoch = 1; epoch < 4; epoch++) {
                ask(n, &(struct wish){.id = id, .epoch = epoch, .replica_id = 2}, &o);
                assert_true(said(answer(&o), 1)->records.len > 0);
                outcome_done(&o);
        }
}

static void an_append_ends_the_wait(void **state)
{
        struct node *n = *state;
        int32_t id = begin(n, 2);
        struct outcome o;

        ask(n, &(struct wish){.id = id, .epoch = 1, .replica_id = 2, .wait_ms = 60000}, &o);
        assert_false(outcome_arrived(&o));
        write_to(n, 2);
        assert_true(said(answer(&o), 2)->records.len > 0);
        outcome_done(&o);
}

static void all_partitions_of_a_produce_reach_a_follower_in_one_response(void **state)
{
        struct node *n = *state;
        int32_t id = begin(n, 2);
        struct buf batches[MANY] = {0};
        struct produce_request_partition parts[MANY];
        struct produce_request_topic topic = {.name = wire_str(TOPIC),
                                              .partition_data = {.items = parts, .n = MANY}};
        struct produce_request req = {.acks = 1, .topic_data = {.items = &topic, .n = 1}};
        struct outcome fetched, written;

        for (int32_t p = 0; p < MANY; p++) {
                make_batch(&batches[p], &(struct batch){0});
                parts[p] = (struct produce_request_partition){
                        .index = p, .records = {.data = batches[p].data, .len = (int32_t)batches[p].len}};
        }
        ask(n, &(struct wish){.id = id, .epoch = 1, .replica_id = 2, .wait_ms = 60000}, &fetched);
        outcome_init(&written);
        replica_manager_produce(
                n->rm, &req, &(struct replica_call){.version = 11, .on_done = on_done, .userdata = &written});
        outcome_await(&written);
        assert_int_equal(count(answer(&fetched)), MANY);
        for (int32_t p = 0; p < MANY; p++) {
                assert_true(said(answer(&fetched), p)->records.len > 0);
                buf_done(&batches[p]);
        }
        outcome_done(&written);
        outcome_done(&fetched);
}

static void a_new_high_watermark_is_told(void **state)
{
        struct node *n = *state;
        int32_t id;
        struct outcome o;

        write_to(n, 0);
        id = begin(n, 2);
        ask(n, &(struct wish){.id = id, .epoch = 1, .replica_id = 2, .n_asked = 1, .asked = {{0, 1}}}, &o);
        assert_int_equal(answer(&o)->error_code, KAFKA_NONE);
        outcome_done(&o);
        follow(n, 3, 1, 5); /* now everybody has it */
        ask(n, &(struct wish){.id = id, .epoch = 2, .replica_id = 2}, &o);
        assert_int_equal(count(answer(&o)), 1);
        assert_int_equal(said(answer(&o), 0)->high_watermark, 1);
        assert_int_equal(said(answer(&o), 0)->records.len, 0);
        outcome_done(&o);
}

static void the_next_request_ends_the_wait_of_the_one_before(void **state)
{
        struct node *n = *state;
        int32_t id = begin(n, 2);
        struct outcome first, second;

        ask(n,
            &(struct wish){.id = id,
                           .epoch = 1,
                           .replica_id = 2,
                           .n_forgotten = 1,
                           .forgotten = {2},
                           .wait_ms = 60000},
            &first);
        assert_false(outcome_arrived(&first));
        write_to(n, 2); /* nobody asks for that any more */
        assert_false(outcome_arrived(&first));
        ask(n,
            &(struct wish){
                    .id = id, .epoch = 2, .replica_id = 2, .n_asked = 1, .asked = {{2, 0}}, .wait_ms = 60000},
            &second);
        assert_int_equal(count(answer(&first)), 0);
        assert_true(said(answer(&second), 2)->records.len > 0);
        outcome_done(&first);
        outcome_done(&second);
}

static void records_on_their_way_are_not_sent_twice(void **state)
{
        struct node *n = *state;
        int32_t id = begin(n, 2);
        struct outcome first, second, third;

        ask(n, &(struct wish){.id = id, .epoch = 1, .replica_id = 2, .wait_ms = 60000}, &first);
        /* Both leave before an answer is there: the second is early. */
        ask(n, &(struct wish){.id = id, .epoch = 2, .replica_id = 2, .wait_ms = 60000}, &second);
        assert_int_equal(count(answer(&first)), 0);
        write_to(n, 1);
        assert_true(said(answer(&second), 1)->records.len > 0);
        ask(n,
            &(struct wish){
                    .id = id, .epoch = 3, .replica_id = 2, .n_asked = 1, .asked = {{1, 1}}, .wait_ms = 1},
            &third);
        assert_true(!said(answer(&third), 1) || said(answer(&third), 1)->records.len == 0);
        outcome_done(&first);
        outcome_done(&second);
        outcome_done(&third);
}

static void who_gives_way_takes_the_records_along(void **state)
{
        struct node *n = *state;
        int32_t id = begin(n, 2);
        struct outcome first, second;

        ask(n, &(struct wish){.id = id, .epoch = 1, .replica_id = 2, .wait_ms = 60000, .min_bytes = 1 << 16},
            &first);
        write_to(n, 1);
        assert_false(outcome_arrived(&first));
        ask(n, &(struct wish){.id = id, .epoch = 2, .replica_id = 2, .wait_ms = 1}, &second);
        assert_true(said(answer(&first), 1)->records.len > 0);
        assert_null(said(answer(&second), 1)); /* the follower has not heard of them yet */
        outcome_done(&first);
        outcome_done(&second);
}

static void sessions_are_told_apart_and_refused(void **state)
{
        struct node *n = *state;
        int32_t id = begin(n, 2), other = begin(n, 3);

        assert_int_not_equal(id, other);
        assert_int_equal(refusal(n, &(struct wish){.id = id + 12345, .epoch = 1, .replica_id = 2}),
                         KAFKA_FETCH_SESSION_ID_NOT_FOUND);
        assert_int_equal(refusal(n, &(struct wish){.id = id, .epoch = 7, .replica_id = 2}),
                         KAFKA_INVALID_FETCH_SESSION_EPOCH);
        assert_int_equal(refusal(n, &(struct wish){.id = id, .epoch = 1, .replica_id = 2, .version = 12}),
                         KAFKA_FETCH_SESSION_TOPIC_ID_ERROR);
        assert_int_equal(refusal(n, &(struct wish){.id = id, .epoch = 1, .replica_id = 2}), KAFKA_NONE);
        assert_int_equal(refusal(n, &(struct wish){.id = id, .epoch = -1, .replica_id = 2}),
                         KAFKA_NONE); /* closes it */
        assert_int_equal(refusal(n, &(struct wish){.id = id, .epoch = 2, .replica_id = 2}),
                         KAFKA_FETCH_SESSION_ID_NOT_FOUND);
}

static bool proposes(struct node *n)
{
        bool there;

        pthread_mutex_lock(&n->lock);
        there = n->batch;
        pthread_mutex_unlock(&n->lock);
        return there;
}

/* L4: nothing but a request of its own brings it into the ISR, once the controller will have it; by its
 * present registration, though the position was said in an earlier one. */
static void who_is_out_of_sync_has_not_long_to_wait(void **state)
{
        struct node *n = *state;
        struct wish w = {.replica_id = 3, .replica_epoch = 73, .epoch = 1, .wait_ms = 10 * DEADLINE_MS};
        struct outcome o;

        assert_int_equal(lai(n, &(struct lai){.leader = 1,
                                              .epoch = 5,
                                              .partition_epoch = 1,
                                              .isr = (int32_t[]){1, 2},
                                              .n_isr = 2}),
                         KAFKA_NONE);
        w.id = begin(n, 3);
        assert_true(proposal_arrived(n));
        answer_proposal(n, KAFKA_INELIGIBLE_REPLICA, 0);
        while (!proposes(n)) {
                ask(n, &w, &o);
                assert_int_equal(answer(&o)->error_code, KAFKA_NONE);
                outcome_done(&o);
                w.epoch++;
        }
        assert_int_equal(n->isr[2], 3);
        assert_int_equal(n->isr_epochs[2], 73);
        answer_proposal(n, KAFKA_NONE, 2);
}

/* The partition is idle, so no append makes the session check the follower again. */
static void a_follower_that_catches_up_during_its_removal_rejoins_the_isr(void **state)
{
        struct node *n = *state;
        struct wish w = {.replica_id = 2, .n_asked = 1};
        int64_t deadline_ms;
        struct replica_info i;
        struct outcome o;

        node_stop(n);
        n->options.replica_lag_time_max_ms = 200;
        node_start(n);
        assert_int_equal(lai(n, &(struct lai){.leader = 1, .epoch = 5}), KAFKA_NONE);
        assert_true(proposal_arrived(n));
        assert_int_equal(n->n_isr, 1);
        ask(n, &w, &o);
        w = (struct wish){.id = answer(&o)->session_id, .replica_id = 2, .wait_ms = 20};
        outcome_done(&o);
        answer_proposal(n, KAFKA_NONE, 1);
        deadline_ms = clock_mono_ms() + DEADLINE_MS;
        do {
                assert_true(clock_mono_ms() < deadline_ms);
                w.epoch++;
                ask(n, &w, &o);
                assert_int_equal(answer(&o)->error_code, KAFKA_NONE);
                outcome_done(&o);
                info(n, 0, &i);
        } while (i.n_isr > 1 || !i.isr_change_pending);
        assert_true(proposal_arrived(n));
        assert_int_equal(n->n_isr, 2);
        answer_proposal(n, KAFKA_NONE, 2);
}

static void without_room_everything_is_said_each_time(void **state)
{
        struct node *n = *state;

        assert_true(begin(n, 0) > 0);
        assert_true(begin(n, 0) > 0);
        assert_int_equal(begin(n, 0), 0);
        assert_true(begin(n, 2) != 0); /* a follower takes a consumer's place */
}

static void what_came_with_a_divergence_is_told_again(void **state)
{
        /* KAFKA-14704: who is told to cut his log takes over nothing else of that answer. */
        struct node *n = *state;
        struct wish w = {.replica_id = 2, .n_asked = 1, .asked = {{0, 3}}, .last_epoch = 5};
        struct outcome o;

        write_to(n, 0);
        follow(n, 2, 1, 5);
        follow(n, 3, 1, 5); /* the high watermark is 1 from here on */
        ask(n, &w, &o);
        assert_int_equal(said(answer(&o), 0)->diverging_epoch.end_offset, 1);
        w.id = answer(&o)->session_id;
        outcome_done(&o);
        w.epoch = 1;
        w.asked[0].offset = 1;
        ask(n, &w, &o);
        assert_non_null(said(answer(&o), 0));
        assert_int_equal(said(answer(&o), 0)->high_watermark, 1);
        outcome_done(&o);
}

static void an_append_is_seen_by_requests_that_overtake_each_other(void **state)
{
        struct node *n = *state;
        int32_t id = begin(n, 2);
        struct wish w = {.id = id, .epoch = 1, .replica_id = 2, .wait_ms = 60000, .min_bytes = 100000};
        struct outcome first, second, third;

        write_to(n, 1);
        ask(n, &w, &first);
        assert_false(outcome_arrived(&first));
        w = (struct wish){
                .id = id, .epoch = 2, .replica_id = 2, .wait_ms = 60000, .n_asked = 1, .asked = {{1, 1}}};
        ask(n, &w, &second); /* has what the first is only now told */
        assert_true(said(answer(&first), 1)->records.len > 0);
        assert_false(outcome_arrived(&second));
        ask(n, &(struct wish){.id = id, .epoch = 3, .replica_id = 2, .wait_ms = 60000}, &third);
        assert_int_equal(answer(&second)->error_code, KAFKA_NONE);
        write_to(n, 1);
        assert_true(said(answer(&third), 1)->records.len > 0);
        outcome_done(&first);
        outcome_done(&second);
        outcome_done(&third);
}

static void who_was_left_out_has_the_next_answer(void **state)
{
        /* Else a partition that is far behind starves the others of its session. */
        struct node *n = *state;
        struct wish w = {.replica_id = 2, .max_bytes = 1, .n_asked = 2, .asked = {{0, 0}, {1, 0}}};
        struct outcome o;

        for (int i = 0; i < 4; i++)
                write_to(n, i % 2);
        ask(n, &w, &o);
        assert_true(said(answer(&o), 0)->records.len > 0);
        assert_int_equal(said(answer(&o), 1)->records.len, 0);
        w.id = answer(&o)->session_id;
        outcome_done(&o);
        w.epoch = 1;
        w.n_asked = 1;
        w.asked[0].offset = 1;
        ask(n, &w, &o);
        assert_non_null(said(answer(&o), 1));
        assert_true(said(answer(&o), 1)->records.len > 0);
        outcome_done(&o);
}

/* Kafka 3.9 may replace this broker at the same address and then receives the ids that it issued. */
static void session_ids_select_kafkas_first_cache_shard(void **state)
{
        for (int i = 0; i < 20; i++) {
                assert_int_equal(begin(*state, 2) / (INT32_MAX / 8), 0);
                assert_int_equal(begin(*state, -1) / (INT32_MAX / 8), 0);
        }
}

static void what_another_session_said_last_stands(void **state)
{
        /* A follower has two; a partition that changed over is for a moment in both. */
        struct node *n = *state;
        int32_t before = begin(n, 2);
        struct replica_info i;
        struct outcome o;

        write_to(n, 0);
        ask(n, &(struct wish){.replica_id = 2, .n_asked = 1, .asked = {{0, 1}}}, &o);
        assert_true(answer(&o)->session_id < 0); /* fetcher_lane.c relies on it */
        outcome_done(&o);
        ask(n, &(struct wish){.id = before, .epoch = 1, .replica_id = 2}, &o);
        assert_int_equal(answer(&o)->error_code, KAFKA_NONE);
        outcome_done(&o);
        follow(n, 3, 1, 5); /* now everybody has it */
        info(n, 0, &i);
        assert_int_equal(i.high_watermark, 1);
}

static void who_has_gone_leaves_no_session(void **state)
{
        /* A follower that rests is not asked whether it is there: that is seen when its patience is over. */
        static const struct {
                int32_t replica_id, wait_ms;
        } readers[] = {{-1, 60000}, {2, 1500}};
        struct node *n = *state;

        for (size_t i = 0; i < ARRAY_SIZE(readers); i++) {
                int32_t id = begin(n, readers[i].replica_id);
                struct wish w = {.id = id,
                                 .epoch = 1,
                                 .replica_id = readers[i].replica_id,
                                 .wait_ms = readers[i].wait_ms,
                                 .leaves = true};
                struct outcome o;

                ask(n, &w, &o);
                outcome_await(&o);
                assert_null(o.response);
                outcome_done(&o);
                w.epoch = 2;
                w.leaves = false;
                assert_int_equal(refusal(n, &w), KAFKA_FETCH_SESSION_ID_NOT_FOUND);
        }
}

static void a_name_that_no_topic_can_have_is_not_kept(void **state)
{
        struct node *n = *state;
        struct wish w = {.version = 12, .n_asked = 1};
        char name[30000];
        struct outcome o;

        memset(name, 'x', sizeof(name) - 1);
        name[sizeof(name) - 1] = '\0';
        w.topic = name;
        ask(n, &w, &o);
        assert_int_equal(answer(&o)->session_id, 0);
        assert_int_equal(said(answer(&o), 0)->error_code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
        outcome_done(&o);
        w.topic = NULL;
        ask(n, &w, &o);
        w.id = answer(&o)->session_id;
        assert_true(w.id > 0);
        outcome_done(&o);
        w.epoch = 1;
        w.topic = name;
        assert_int_equal(refusal(n, &w), KAFKA_FETCH_SESSION_ID_NOT_FOUND); /* and asks without one */
}

static void a_topic_by_name_works_as_well(void **state)
{
        struct node *n = *state;
        struct outcome o;
        int32_t id;

        write_to(n, 0);
        ask(n, &(struct wish){.version = 12, .replica_id = 2, .n_asked = 1}, &o);
        id = answer(&o)->session_id;
        assert_true(said(answer(&o), 0)->records.len > 0);
        outcome_done(&o);
        write_to(n, 0);
        ask(n,
            &(struct wish){
                    .version = 12, .id = id, .epoch = 1, .replica_id = 2, .n_asked = 1, .asked = {{0, 1}}},
            &o);
        assert_true(said(answer(&o), 0)->records.len > 0);
        outcome_done(&o);
}

static void a_partition_that_goes_is_an_error_and_one_that_comes_is_found(void **state)
{
        struct node *n = *state;
        int32_t id = begin(n, 2);
        struct outcome o;

        ask(n, &(struct wish){.id = id, .epoch = 1, .replica_id = 2, .wait_ms = 60000}, &o);
        assert_int_equal(stop_replica(n, 1, 5, true), KAFKA_NONE);
        assert_int_equal(said(answer(&o), 1)->error_code, KAFKA_NOT_LEADER_OR_FOLLOWER);
        outcome_done(&o);
        assert_int_equal(lai(n, &(struct lai){.partition = 1, .leader = 1, .epoch = 5}), KAFKA_NONE);
        write_to(n, 1);
        ask(n, &(struct wish){.id = id, .epoch = 2, .replica_id = 2}, &o);
        assert_true(said(answer(&o), 1)->records.len > 0);
        outcome_done(&o);
}

static void a_consumer_at_a_leader_without_lease_is_told_so(void **state)
{
        /* F2 */
        struct node *n = *state;
        int32_t id = begin(n, 0);
        struct outcome o;

        atomic_store(&n->lease, false);
        assert_int_equal(refusal(n, &(struct wish){.id = id, .epoch = 1}), KAFKA_FETCH_SESSION_ID_NOT_FOUND);
        ask(n, &(struct wish){.n_asked = 1}, &o);
        assert_int_equal(said(answer(&o), 0)->error_code, KAFKA_NOT_LEADER_OR_FOLLOWER);
        outcome_done(&o);
}

static void a_consumer_keeps_its_session_while_the_isr_confirms_the_leader(void **state)
{
        struct node *n = *state;
        struct outcome o;
        int32_t id;

        write_to(n, 0);
        id = begin(n, 0);
        atomic_store(&n->lease, false);
        for (int32_t follower = 2; follower <= 3; follower++) {
                struct wish w = {.epoch = -1, .replica_id = follower, .n_asked = 1};

                w.asked[0].offset = 1;
                ask(n, &w, &o);
                assert_int_equal(said(answer(&o), 0)->error_code, KAFKA_NONE);
                outcome_done(&o);
        }
        ask(n, &(struct wish){.id = id, .epoch = 1}, &o);
        assert_int_equal(said(answer(&o), 0)->high_watermark, 1);
        assert_int_equal(said(answer(&o), 1)->error_code,
                         KAFKA_NOT_LEADER_OR_FOLLOWER); /* idle and unconfirmed */
        outcome_done(&o);
}

/* --- many threads --- */

struct crowd {
        struct node *n;
        _Atomic bool stop;
        _Atomic int64_t written;
};

static void *write_for_ever(void *userdata)
{
        struct crowd *c = userdata;

        for (int32_t i = 0; !atomic_load(&c->stop); i++) {
                write_to(c->n, i % MANY);
                atomic_fetch_add(&c->written, 1);
        }
        return NULL;
}

/* Every record comes once and in order, while others write and requests overtake each other's waits. */
static void nothing_is_missed_while_others_write(void **state)
{
        struct node *n = *state;
        struct crowd c = {.n = n};
        struct wish w = {.replica_id = 2, .wait_ms = 1000, .n_asked = MANY};
        int64_t offsets[MANY] = {0}, read = 0;
        pthread_t thread;

        for (int32_t p = 0; p < MANY; p++)
                w.asked[p].partition = p;
        assert_int_equal(pthread_create(&thread, NULL, write_for_ever, &c), 0);
        for (int round = 0; round <= 500 || read < atomic_load(&c.written); round++) {
                const struct fetch_response *r;
                struct outcome o;

                if (round == 500) {
                        atomic_store(&c.stop, true);
                        pthread_join(thread, NULL);
                }
                ask(n, &w, &o);
                r = answer(&o);
                assert_int_equal(r->error_code, KAFKA_NONE);
                w.id = r->session_id;
                w.epoch++;
                w.n_asked = 0;
                for (int32_t p = 0; p < MANY; p++) {
                        const struct fetch_response_partition *a = said(r, p);

                        if (!a || a->records.len == 0)
                                continue;
                        for (int32_t at = 0; at < a->records.len; read++, offsets[p]++) {
                                uint64_t base;
                                uint32_t len;

                                memcpy(&base, a->records.data + at, 8);
                                memcpy(&len, a->records.data + at + 8, 4);
                                assert_int_equal(__builtin_bswap64(base), offsets[p]);
                                at += 12 + (int32_t)__builtin_bswap32(len);
                        }
                        w.asked[w.n_asked].partition = p;
                        w.asked[w.n_asked++].offset = offsets[p];
                }
                outcome_done(&o);
        }
        assert_int_equal(read, atomic_load(&c.written));
}

/* Strangers share a session: they guess its epoch, name and forget partitions twice and at once, and leave.
 * Each gets one answer, and who minds his own session gets what he asked for. */
#define STRANGERS 4

struct stranger {
        struct node *n;
        unsigned int seed;
        pthread_mutex_t *lock;
        _Atomic int32_t *id, *epoch; /* of all */
        int32_t n_served;
};

static void open_another(struct stranger *m, int32_t lost)
{
        struct outcome o;

        pthread_mutex_lock(m->lock);
        if (atomic_load(m->id) == lost) {
                ask(m->n, &(struct wish){.id = lost, .replica_id = 2, .n_asked = 1}, &o);
                atomic_store(m->epoch, 1);
                atomic_store(m->id, answer(&o)->session_id);
                outcome_done(&o);
        }
        pthread_mutex_unlock(m->lock);
}

static void *intrude(void *userdata)
{
        struct stranger *m = userdata;

        for (int i = 0; i < 400; i++) {
                struct wish w = {.id = atomic_load(m->id),
                                 .epoch = atomic_load(m->epoch) + rand_r(&m->seed) % 2,
                                 .replica_id = 2,
                                 .wait_ms = rand_r(&m->seed) % 3,
                                 .leaves = rand_r(&m->seed) % 64 == 0,
                                 .n_asked = rand_r(&m->seed) % (MANY + 1),
                                 .n_forgotten = rand_r(&m->seed) % (MANY + 1)};
                struct outcome o;

                for (int32_t j = 0; j < MANY; j++) {
                        w.asked[j].partition = rand_r(&m->seed) % (MANY + 1); /* one is not there */
                        w.forgotten[j] = rand_r(&m->seed) % (MANY + 1);
                }
                ask(m->n, &w, &o);
                outcome_await(&o);
                if (o.response && answer(&o)->error_code == KAFKA_NONE) {
                        m->n_served++;
                        atomic_store(m->epoch, w.epoch + 1);
                } else if (!o.response || answer(&o)->error_code == KAFKA_FETCH_SESSION_ID_NOT_FOUND) {
                        open_another(m, w.id);
                }
                outcome_done(&o);
        }
        return NULL;
}

static void strangers_in_a_session_do_no_harm(void **state)
{
        struct node *n = *state;
        int32_t own = begin(n, 3), served = 0;
        _Atomic int32_t id = begin(n, 2), epoch = 1;
        pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
        struct stranger strangers[STRANGERS];
        pthread_t threads[STRANGERS];
        struct outcome o;

        for (unsigned int i = 0; i < STRANGERS; i++) {
                strangers[i] =
                        (struct stranger){.n = n, .seed = i, .lock = &lock, .id = &id, .epoch = &epoch};
                assert_int_equal(pthread_create(&threads[i], NULL, intrude, &strangers[i]), 0);
        }
        for (int32_t i = 0; i < 200; i++) {
                if (i % 20 == 0) {
                        assert_int_equal(stop_replica(n, 2, 5, true), KAFKA_NONE);
                        assert_int_equal(lai(n, &(struct lai){.partition = 2, .leader = 1, .epoch = 5}),
                                         KAFKA_NONE);
                }
                write_to(n, i % MANY);
        }
        for (int i = 0; i < STRANGERS; i++) {
                pthread_join(threads[i], NULL);
                served += strangers[i].n_served;
        }
        assert_true(served > 0);
        print_message("%d of %d requests of strangers were served\n", served, STRANGERS * 400);
        ask(n, &(struct wish){.id = own, .epoch = 1, .replica_id = 3}, &o);
        assert_int_equal(count(answer(&o)), MANY);
        outcome_done(&o);
}

int main(void)
{
#define TEST(fn) cmocka_unit_test_setup_teardown(fn, setup, node_teardown)
        const struct CMUnitTest tests[] = {
                TEST(answers_say_only_what_is_new),
                TEST(who_follows_anew_is_told_where_the_leader_stands),
                TEST(who_names_a_partition_again_hears_of_it_again),
                TEST(who_did_not_take_the_records_gets_them_again),
                TEST(an_append_ends_the_wait),
                TEST(all_partitions_of_a_produce_reach_a_follower_in_one_response),
                TEST(a_new_high_watermark_is_told),
                TEST(the_next_request_ends_the_wait_of_the_one_before),
                TEST(records_on_their_way_are_not_sent_twice),
                TEST(who_gives_way_takes_the_records_along),
                TEST(sessions_are_told_apart_and_refused),
                TEST(who_is_out_of_sync_has_not_long_to_wait),
                TEST(without_room_everything_is_said_each_time),
                TEST(what_came_with_a_divergence_is_told_again),
                TEST(an_append_is_seen_by_requests_that_overtake_each_other),
                TEST(who_was_left_out_has_the_next_answer),
                TEST(what_another_session_said_last_stands),
                TEST(a_follower_that_catches_up_during_its_removal_rejoins_the_isr),
                TEST(session_ids_select_kafkas_first_cache_shard),
                TEST(who_has_gone_leaves_no_session),
                TEST(a_name_that_no_topic_can_have_is_not_kept),
                TEST(a_topic_by_name_works_as_well),
                TEST(a_partition_that_goes_is_an_error_and_one_that_comes_is_found),
                TEST(a_consumer_at_a_leader_without_lease_is_told_so),
                cmocka_unit_test_setup_teardown(
                        a_consumer_keeps_its_session_while_the_isr_confirms_the_leader, setup_serving_outages,
                        node_teardown),
                TEST(nothing_is_missed_while_others_write),
                TEST(strangers_in_a_session_do_no_harm),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
