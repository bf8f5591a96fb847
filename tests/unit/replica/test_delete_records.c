/* DeleteRecords on broker 1 of {1, 2, 3}, over a real log. */
#include "replica_testing.h"

#include "replica/partition.h"
#include "wire/delete_records.h"

static void on_done(struct replica_response *r, void *userdata)
{
        struct outcome *o = userdata;

        pthread_mutex_lock(&o->lock);
        o->response = r;
        o->n_done++;
        pthread_cond_signal(&o->changed);
        pthread_mutex_unlock(&o->lock);
}

static void delete_before(struct node *n, int32_t partition, int64_t offset, int32_t timeout_ms,
                          struct outcome *o)
{
        const struct replica_call call = {.version = 2, .on_done = on_done, .userdata = o};
        struct delete_records_request_partition p = {.partition_index = partition, .offset = offset};
        struct delete_records_request_topic t = {.name = wire_str(TOPIC)};
        struct delete_records_request req = {.timeout_ms = timeout_ms};

        t.partitions.items = &p;
        t.partitions.n = 1;
        req.topics.items = &t;
        req.topics.n = 1;
        outcome_init(o);
        replica_manager_delete_records(n->rm, &req, &call);
}

static const struct delete_records_response_partition *deleted(struct outcome *o)
{
        const struct delete_records_response *res = o->response->body;

        return &res->topics.items[0].partitions.items[0];
}

static int16_t refused(struct node *n, int32_t partition, int64_t offset)
{
        struct outcome o;
        int16_t error;

        delete_before(n, partition, offset, 60000, &o);
        assert_true(outcome_arrived(&o));
        error = deleted(&o)->error_code;
        assert_int_equal(deleted(&o)->low_watermark, -1);
        outcome_done(&o);
        return error;
}

/* Lead, with @n_records committed. */
static void lead_with(struct node *n, int n_records)
{
        assert_int_equal(lai(n, &(struct lai){.leader = 1, .epoch = 5}), KAFKA_NONE);
        for (int i = 0; i < n_records; i++)
                assert_int_equal(produce_now(n, 1), KAFKA_NONE);
        follow(n, 2, n_records, 5);
        follow(n, 3, n_records, 5);
}

/* Broker @id fetches at @offset and says that its log begins at @start. */
static void follow_from(struct node *n, int32_t id, int64_t offset, int64_t start)
{
        struct ask a = {.replica_id = id, .offset = offset, .epoch = 5, .log_start_offset = start};

        assert_true(fetch_now(n, &a, NULL) >= 0);
}

static void it_is_answered_when_the_followers_have_deleted_too(void **state)
{
        struct node *n = *state;
        struct replica_info i;
        struct outcome o;

        lead_with(n, 4);
        delete_before(n, 0, 3, 60000, &o);
        assert_false(outcome_arrived(&o));
        info(n, 0, &i);
        assert_int_equal(i.start_offset, 3);
        assert_int_equal(fetch_now(n, &(struct ask){.offset = 2}, NULL), -KAFKA_OFFSET_OUT_OF_RANGE);
        assert_true(fetch_now(n, &(struct ask){.offset = 3}, NULL) > 0);
        follow_from(n, 2, 4, 3);
        follow_from(n, 3, 4, 2);
        assert_false(outcome_arrived(&o));
        follow_from(n, 3, 4, 3);
        outcome_await(&o); /* the leader may still be storing its own start offset */
        assert_int_equal(deleted(&o)->error_code, KAFKA_NONE);
        assert_int_equal(deleted(&o)->low_watermark, 3);
        outcome_done(&o);
}

static void minus_one_means_all_that_is_committed(void **state)
{
        struct node *n = *state;
        struct replica_info i;
        struct outcome o;

        lead_with(n, 4);
        assert_int_equal(produce_now(n, 1), KAFKA_NONE);
        delete_before(n, 0, -1, 20, &o);
        outcome_await(&o);
        assert_int_equal(deleted(&o)->error_code, KAFKA_REQUEST_TIMED_OUT); /* nobody followed */
        outcome_done(&o);
        info(n, 0, &i);
        assert_int_equal(i.start_offset, 4);
        assert_int_equal(i.end_offset, 5);
}

static void what_cannot_be_deleted_is_refused(void **state)
{
        struct node *n = *state;

        lead_with(n, 4);
        assert_int_equal(produce_now(n, 1), KAFKA_NONE);
        assert_int_equal(refused(n, 0, 5), KAFKA_OFFSET_OUT_OF_RANGE); /* not committed */
        assert_int_equal(refused(n, 0, -2), KAFKA_OFFSET_OUT_OF_RANGE);
        assert_int_equal(refused(n, 7, 1), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
        assert_int_equal(lai(n, &(struct lai){.leader = 2, .epoch = 6}), KAFKA_NONE);
        assert_int_equal(refused(n, 0, 1), KAFKA_NOT_LEADER_OR_FOLLOWER);
}

static void who_waits_is_told_of_a_new_leader(void **state)
{
        struct node *n = *state;
        struct outcome o;

        lead_with(n, 4);
        delete_before(n, 0, 3, 60000, &o);
        assert_int_equal(lai(n, &(struct lai){.leader = 2, .epoch = 6}), KAFKA_NONE);
        outcome_await(&o);
        assert_int_equal(deleted(&o)->error_code, KAFKA_NOT_LEADER_OR_FOLLOWER);
        outcome_done(&o);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
#define T(name) cmocka_unit_test_setup_teardown(name, node_setup, node_teardown)
                T(it_is_answered_when_the_followers_have_deleted_too),
                T(minus_one_means_all_that_is_committed),
                T(what_cannot_be_deleted_is_refused),
                T(who_waits_is_told_of_a_new_leader),
#undef T
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
