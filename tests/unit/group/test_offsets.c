#include "fixture.h"

#include "wire/delete_groups.h"
#include "wire/internal_topics.h"
#include "wire/offset_delete.h"

static void beat(struct rig *r, int32_t epoch)
{
        const struct consumer_group_heartbeat_request req = rig_beat_request(r, wire_str("x"), epoch, 0);

        assert_error(rig_send(r, KEY_CONSUMER_GROUP_HEARTBEAT, 1, &req), KAFKA_NONE);
}

static void expire_after(struct rig *r, int64_t ms)
{
        r->env.real_ms += ms;
        shard_expire(r->shard);
        rig_flush(r);
        rig_move(r, true);
}

static void retention_starts_when_the_group_becomes_empty(void **state)
{
        struct rig *r = *state;

        rig_commit(r, NOBODY, -1, 0, 5);
        beat(r, 0);
        expire_after(r, 2 * RIG_RETENTION_MS);
        beat(r, -1);
        rig_move(r, true);
        expire_after(r, RIG_RETENTION_MS - 1);
        assert_int_equal(rig_committed(r, 0), 5);
        expire_after(r, 1);
        assert_int_equal(r->env.n_groups, 0);
}

static void a_classic_subscription_keeps_its_offsets(void **state)
{
        const struct join_group_request req = rig_join_request(NOBODY, NULL);
        struct group_call *join;

        rig_commit(*state, NOBODY, -1, 0, 5);
        join = rig_send(*state, KEY_JOIN_GROUP, 3, &req);
        rig_advance(*state, RIG_DELAY_MS);
        rig_sync(*state, join->response);
        expire_after(*state, 2 * RIG_RETENTION_MS);
        assert_int_equal(rig_committed(*state, 0), 5);
}

static int16_t delete_first_offset(struct rig *r)
{
        struct offset_delete_request_topic t = {wire_str("a"),
                                                {&(struct offset_delete_request_partition){0}, 1}};
        const struct offset_delete_response *res =
                rig_send(r, KEY_OFFSET_DELETE, 0, &(struct offset_delete_request){wire_str("g"), {&t, 1}})
                        ->response;

        return res->topics.items[0].partitions.items[0].error_code;
}

static void deletions_spare_an_active_group_and_survive_a_move(void **state)
{
        const struct delete_groups_request req = {{&(struct wire_str){"g", 1}, 1}};

        rig_commit(*state, NOBODY, -1, 1, 6);
        rig_commit(*state, NOBODY, -1, 0, 5);
        beat(*state, 0);
        assert_int_equal(delete_first_offset(*state), KAFKA_GROUP_SUBSCRIBED_TO_TOPIC);
        assert_error(rig_send(*state, KEY_DELETE_GROUPS, 2, &req), KAFKA_NON_EMPTY_GROUP);
        beat(*state, -1);
        assert_int_equal(delete_first_offset(*state), KAFKA_NONE);
        rig_move(*state, true);
        assert_int_equal(rig_committed(*state, 0), -1);
        assert_int_equal(rig_committed(*state, 1), 6);
        assert_error(rig_send(*state, KEY_DELETE_GROUPS, 2, &req), KAFKA_NONE);
        rig_move(*state, true);
        assert_error(rig_send(*state, KEY_DELETE_GROUPS, 2, &req), KAFKA_GROUP_ID_NOT_FOUND);
}

static void replace_topic(struct rig *r, const char *name, uint8_t id)
{
        catalog_free(r->env.catalog);
        r->env.catalog = catalog_new(id + 2U);
        assert_int_equal(catalog_add(r->env.catalog, &(struct catalog_topic){wire_str(name), {{id}}, 2, 0}),
                         0);
        rig_move(r, true);
}

static void offsets_do_not_pass_to_a_new_topic_of_the_same_name(void **state)
{
        struct rig *r = *state;

        rig_commit(r, NOBODY, -1, 0, 5);
        replace_topic(r, "other", 'o');
        assert_int_equal(rig_committed(r, 0), 5);
        replace_topic(r, "a", 0);
        assert_int_equal(rig_committed(r, 0), 5);
        replace_topic(r, "a", 'n');
        rig_commit(r, NOBODY, -1, 1, 6);
        assert_int_equal(rig_committed(r, 0), -1);
        shard_expire(r->shard);
        rig_flush(r);
        rig_move(r, true);
        assert_int_equal(r->env.n_offsets, 1);
        assert_int_equal(rig_committed(r, 1), 6);
}

static void a_full_coordinator_still_updates_existing_offsets(void **state)
{
        struct rig *r = *state;

        assert_error(rig_commit(r, NOBODY, -1, RIG_PARTITIONS, 1), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
        rig_commit(r, NOBODY, -1, 0, 1);
        r->env.options.max_bytes = 1;
        assert_error(rig_commit(r, NOBODY, -1, 0, 2), KAFKA_NONE);
        assert_error(rig_commit(r, NOBODY, -1, 1, 2), KAFKA_INVALID_COMMIT_OFFSET_SIZE);
        r->env.options.offset_metadata_max_bytes = 0;
        assert_error(rig_commit(r, NOBODY, -1, 0, 3), KAFKA_OFFSET_METADATA_TOO_LARGE);
}

static void replay_offset(struct rig *r, int64_t producer, uint8_t partition, uint8_t offset)
{
        const uint8_t key[] = {0, 1, 0, 1, 'g', 0, 1, 'a', 0, 0, 0, partition},
                      value[24] = {0, 3, [9] = offset};
        const struct record_batch b = {.producer_id = producer,
                                       .attributes = producer < 0 ? 0 : RECORD_ATTR_TRANSACTIONAL};

        assert_int_equal(
                shard_replay(r->shard, &b,
                             &(struct record){.key = {key, sizeof(key)}, .value = {value, sizeof(value)}}),
                0);
}

static void replay_marker(struct rig *r, int64_t producer, bool commit)
{
        cleanup_with(buf_donep) struct buf bytes = {0};
        struct record_batch b;

        assert_int_equal(
                txn_marker_build(&(struct txn_marker){.producer_id = producer, .commit = commit}, 0, &bytes),
                0);
        assert_int_equal(record_batch_parse(bytes.data, bytes.len, &b), 0);
        assert_int_equal(shard_replay(r->shard, &b, &(struct record){.key.len = 4}), 0);
}

static void transactional_offsets_count_only_when_committed_and_latest(void **state)
{
        replay_offset(*state, 1, 0, 10);
        replay_offset(*state, 2, 1, 11);
        replay_offset(*state, 3, 2, 12);
        replay_offset(*state, 1, 3, 13);
        replay_offset(*state, -1, 3, 14);
        replay_marker(*state, 1, true);
        replay_marker(*state, 2, false);
        for (int32_t p = 0; p < 4; p++)
                assert_int_equal(rig_committed(*state, p), ((int64_t[]){10, -1, -1, 14})[p]);
}

static void the_partition_follows_the_java_hash_code(void **state)
{
        (void)state;
        assert_int_equal(internal_topic_partition_for(wire_str("hello"), INT32_MAX), 99162322);
        assert_int_equal(internal_topic_partition_for(wire_str("Hello World"), INT32_MAX),
                         862545276);                                                           /* negative */
        assert_int_equal(internal_topic_partition_for(wire_str("polygenelubricants"), 50), 0); /* INT32_MIN */
        assert_int_equal(internal_topic_partition_for(wire_str("\u00e9\U0001F600"), INT32_MAX),
                         (0xe9 * 31 + 0xd83d) * 31 + 0xde00);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                rig_test(retention_starts_when_the_group_becomes_empty),
                rig_test(a_classic_subscription_keeps_its_offsets),
                rig_test(deletions_spare_an_active_group_and_survive_a_move),
                rig_test(offsets_do_not_pass_to_a_new_topic_of_the_same_name),
                rig_test(a_full_coordinator_still_updates_existing_offsets),
                rig_test(transactional_offsets_count_only_when_committed_and_latest),
                rig_test(the_partition_follows_the_java_hash_code),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
