#include "fixture.h"

#include <stdio.h>

#define ALL 0x3f

static const struct consumer_group_heartbeat_response *send_beat(struct rig *r,
                                                                 struct consumer_group_heartbeat_request req)
{
        return rig_send(r, KEY_CONSUMER_GROUP_HEARTBEAT, 1, &req)->response;
}

static const struct consumer_group_heartbeat_response *beat(struct rig *r, const char *id, int32_t epoch,
                                                            unsigned owned)
{
        return send_beat(r, rig_beat_request(r, wire_str(id), epoch, owned));
}

static const struct consumer_group_heartbeat_response *static_beat(struct rig *r, const char *id,
                                                                   int32_t epoch)
{
        struct consumer_group_heartbeat_request req = rig_beat_request(r, wire_str(id), epoch, 0);

        req.instance_id = wire_str("instance");
        return send_beat(r, req);
}

/* Returns what "x" keeps when "y" joins. */
static unsigned start_revocation(struct rig *r)
{
        assert_int_equal(rig_mask(beat(r, "x", 0, 0)->assignment), ALL);
        assert_int_equal(rig_mask(beat(r, "y", 0, 0)->assignment), 0);
        return rig_mask(beat(r, "x", 1, ALL)->assignment);
}

static void a_partition_moves_only_after_its_owner_released_it(void **state)
{
        unsigned kept = start_revocation(*state);

        rig_move(*state, true);
        assert_int_equal(rig_mask(beat(*state, "y", 2, 0)->assignment), 0);
        assert_int_equal(beat(*state, "x", 1, kept)->member_epoch, 2);
        assert_int_equal(rig_mask(beat(*state, "y", 2, 0)->assignment), ALL & ~kept);
}

static void the_previous_epoch_is_accepted_only_for_partitions_still_held(void **state)
{
        unsigned kept = start_revocation(*state);

        beat(*state, "x", 1, kept);
        assert_int_equal(beat(*state, "x", 1, kept)->member_epoch, 2);
        assert_int_equal(beat(*state, "x", 1, ALL)->error_code, KAFKA_FENCED_MEMBER_EPOCH);
        assert_error(rig_commit(*state, wire_str("x"), 1, __builtin_ctz(kept), 1), KAFKA_NONE);
        assert_error(rig_commit(*state, wire_str("x"), 1, __builtin_ctz(~kept), 1), KAFKA_STALE_MEMBER_EPOCH);
}

static void a_member_that_does_not_revoke_is_removed_at_the_rebalance_timeout(void **state)
{
        start_revocation(*state);
        for (int64_t ms = 0; ms < RIG_REBALANCE_MS; ms += 1000) {
                assert_int_equal(beat(*state, "x", 1, ALL)->error_code, KAFKA_NONE);
                assert_int_equal(rig_mask(beat(*state, "y", 2, 0)->assignment), 0);
                rig_advance(*state, 1000);
        }
        assert_int_equal(rig_mask(beat(*state, "y", 2, 0)->assignment), ALL);
}

static void a_static_member_returns_without_a_rebalance(void **state)
{
        const struct consumer_group_heartbeat_response *res;

        static_beat(*state, "x", 0);
        assert_int_equal(static_beat(*state, "y", 0)->error_code, KAFKA_UNRELEASED_INSTANCE_ID);
        assert_int_equal(static_beat(*state, "x", -2)->member_epoch, -2);
        res = static_beat(*state, "y", 0);
        assert_int_equal(res->member_epoch, 1);
        assert_int_equal(rig_mask(res->assignment), ALL);
        rig_move(*state, true);
        assert_int_equal(static_beat(*state, "x", 1)->error_code, KAFKA_FENCED_INSTANCE_ID);
}

/* Moves the coordinator every @pause_ms while "y" stays alive. Returns when "y" has all partitions. */
static int64_t time_until_takeover(struct rig *r, int64_t pause_ms)
{
        const struct consumer_group_heartbeat_response *res = beat(r, "y", 0, 0);
        int64_t elapsed_ms = 0;

        while (rig_mask(res->assignment) != ALL && elapsed_ms < 10 * RIG_SESSION_MS) {
                rig_advance(r, 500);
                elapsed_ms += 500;
                if (elapsed_ms % pause_ms == 0)
                        rig_move(r, true);
                res = beat(r, "y", res->member_epoch, 0);
                assert_int_equal(res->error_code, KAFKA_NONE);
        }
        return elapsed_ms;
}

static void a_static_member_that_left_expires_although_the_coordinator_keeps_moving(void **state)
{
        static_beat(*state, "x", 0);
        static_beat(*state, "x", -2);
        assert_in_range(time_until_takeover(*state, 2000), RIG_SESSION_MS, 2 * RIG_SESSION_MS);
}

static void a_crashed_member_expires_although_the_coordinator_keeps_moving(void **state)
{
        beat(*state, "x", 0, 0);
        assert_in_range(time_until_takeover(*state, 5000), RIG_SESSION_MS, 2 * RIG_SESSION_MS);
}

static void a_silent_member_that_returns_has_a_full_session_after_the_next_move(void **state)
{
        beat(*state, "x", 0, 0);
        rig_move(*state, true);
        for (int64_t ms = 1000; ms < RIG_SESSION_MS; ms += 1000)
                rig_advance(*state, 1000);
        assert_int_equal(beat(*state, "x", 1, ALL)->error_code, KAFKA_NONE);
        rig_move(*state, true);
        rig_advance(*state, RIG_SESSION_MS - 1);
        assert_int_equal(beat(*state, "x", 1, ALL)->error_code, KAFKA_NONE);
}

static void a_move_of_a_live_group_writes_nothing(void **state)
{
        struct rig *r = *state;
        size_t bytes;

        beat(r, "x", 0, 0);
        bytes = r->log.len;
        rig_move(r, true);
        rig_advance(r, 3000);
        beat(r, "x", 1, ALL);
        rig_advance(r, 3000);
        assert_int_equal(r->log.len, bytes);
}

static void a_regex_follows_new_topics_and_partitions(void **state)
{
        struct consumer_group_heartbeat_request req = rig_beat_request(*state, wire_str("x"), 0, 0);

        req.subscribed_topic_names.n = -1;
        req.subscribed_topic_regex = wire_str("(a");
        assert_int_equal(send_beat(*state, req)->error_code, KAFKA_INVALID_REGULAR_EXPRESSION);
        req.subscribed_topic_regex = wire_str("x*");
        assert_int_equal(send_beat(*state, req)->assignment->topic_partitions.n, 0);
        req.subscribed_topic_regex = wire_str("(^x*)|(^\\w+)");
        req.member_epoch = send_beat(*state, req)->member_epoch;
        rig_set_topics(*state, 7, 1);
        assert_int_equal(send_beat(*state, req)->assignment->topic_partitions.n, 2);
        assert_int_equal(rig_mask(send_beat(*state, req)->assignment), 0x7f);
}

/* Replaces the topics with @n whose names begin with "long". */
static void add_topics(struct rig *r, int n)
{
        struct catalog *before = TAKE_PTR(r->env.catalog);

        r->env.catalog = catalog_new(before->version + 1);
        for (int i = 0; i < n; i++) {
                char name[64];

                (void)snprintf(name, sizeof(name), "long-name-of-a-topic-%d", i);
                assert_int_equal(
                        catalog_add(r->env.catalog,
                                    &(struct catalog_topic){wire_str(name), {{1, (uint8_t)i}}, 1, 0}),
                        0);
        }
        catalog_inherit(r->env.catalog, before);
        catalog_free(before);
}

static void a_long_regex_is_matched_in_slices_and_once_per_name(void **state)
{
        struct consumer_group_heartbeat_request req = rig_beat_request(*state, wire_str("x"), 0, 0);
        const struct consumer_group_heartbeat_response *res;
        char pattern[4000];

        memset(pattern, 'x', sizeof(pattern));
        *stpcpy(pattern, "long.*|") = 'x';
        req.subscribed_topic_names.n = -1;
        req.subscribed_topic_regex = (struct wire_str){pattern, sizeof(pattern)};
        add_topics(*state, 20);
        res = send_beat(*state, req);
        assert_int_equal(res->assignment->topic_partitions.n, 0);
        assert_in_range(res->heartbeat_interval_ms, 1, 250);
        req.member_epoch = res->member_epoch;
        for (int i = 0; i < 20; i++)
                rig_advance(*state, 1);
        res = send_beat(*state, req);
        assert_int_equal(res->assignment->topic_partitions.n, 20);
        req.member_epoch = res->member_epoch;
        add_topics(*state, 21);
        assert_int_equal(send_beat(*state, req)->assignment->topic_partitions.n, 21);
}

static bool all_but_b(struct wire_str topic, void *userdata)
{
        (void)userdata;
        return !wire_str_equal(topic, "b");
}

/* Rejoins with a pattern for all topics. */
static const struct consumer_group_heartbeat_response *join_as(struct rig *r, const char *name, bool sees_b)
{
        struct consumer_group_heartbeat_request req = rig_beat_request(r, wire_str(name), 0, 0);

        r->rights = (struct topic_rights){wire_str(name), sees_b, sees_b ? NULL : all_but_b, NULL};
        req.subscribed_topic_names.n = -1;
        req.subscribed_topic_regex = wire_str(".*");
        return send_beat(r, req);
}

static int32_t partitions_of_b(const struct consumer_group_heartbeat_response *res)
{
        for (int32_t i = 0; i < res->assignment->topic_partitions.n; i++)
                if (res->assignment->topic_partitions.items[i].topic_id.bytes[0] == 'b')
                        return res->assignment->topic_partitions.items[i].partitions.n;
        return 0;
}

static void a_regex_follows_the_acls_across_moves(void **state)
{
        rig_set_topics(*state, 6, 4);
        for (int i = 0; i < 6; i++) {
                assert_int_equal(partitions_of_b(join_as(*state, "x", i % 2)), i % 2 ? 4 : 0);
                if (i >= 2)
                        rig_move(*state, true);
        }
}

static void members_with_different_rights_keep_their_topics_in_a_move(void **state)
{
        int32_t epoch;

        rig_set_topics(*state, 6, 4);
        join_as(*state, "x", true);
        epoch = join_as(*state, "y", false)->member_epoch;
        for (int i = 0; i < 2; i++) {
                assert_int_equal(partitions_of_b(join_as(*state, "y", false)), 0);
                assert_int_equal(partitions_of_b(join_as(*state, "x", true)), 4);
                assert_int_equal(join_as(*state, "y", false)->member_epoch, epoch);
                rig_move(*state, true);
        }
}

static void a_join_without_timeout_and_partitions_is_accepted(void **state)
{
        struct consumer_group_heartbeat_request req = rig_beat_request(*state, wire_str("x"), 0, 0);

        req.rebalance_timeout_ms = req.topic_partitions.n = -1;
        assert_int_equal(rig_mask(send_beat(*state, req)->assignment), ALL);
}

static void a_member_whose_group_has_expired_is_told_to_rejoin(void **state)
{
        assert_int_equal(beat(*state, "x", 3, 0)->error_code, KAFKA_UNKNOWN_MEMBER_ID);
}

static void without_migration_only_an_empty_group_changes_its_protocol(void **state)
{
        const struct join_group_request join = rig_join_request(NOBODY, "instance");

        ((struct rig *)*state)->env.options.migration_policy = MIGRATION_DISABLED;
        beat(*state, "x", 0, 0);
        assert_error(rig_commit(*state, wire_str("x"), 1, 0, 42), KAFKA_NONE);
        assert_error(rig_send(*state, KEY_JOIN_GROUP, 9, &join), KAFKA_INCONSISTENT_GROUP_PROTOCOL);
        beat(*state, "x", -1, 0);
        assert_error(rig_send(*state, KEY_JOIN_GROUP, 9, &join), UNANSWERED);
        assert_int_equal(beat(*state, "x", 0, 0)->error_code, KAFKA_GROUP_ID_NOT_FOUND);
        assert_int_equal(rig_committed(*state, 0), 42);
}

static void a_full_group_and_an_unknown_assignor_are_rejected(void **state)
{
        struct consumer_group_heartbeat_request req = rig_beat_request(*state, wire_str("y"), 0, 0);
        struct rig *r = *state;

        r->env.options.consumer_max_size = 1;
        beat(r, "x", 0, 0);
        assert_int_equal(send_beat(r, req)->error_code, KAFKA_GROUP_MAX_SIZE_REACHED);
        req.server_assignor = wire_str("sticky");
        assert_int_equal(send_beat(r, req)->error_code, KAFKA_UNSUPPORTED_ASSIGNOR);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                rig_test(a_partition_moves_only_after_its_owner_released_it),
                rig_test(the_previous_epoch_is_accepted_only_for_partitions_still_held),
                rig_test(a_member_that_does_not_revoke_is_removed_at_the_rebalance_timeout),
                rig_test(a_static_member_returns_without_a_rebalance),
                rig_test(a_static_member_that_left_expires_although_the_coordinator_keeps_moving),
                rig_test(a_crashed_member_expires_although_the_coordinator_keeps_moving),
                rig_test(a_silent_member_that_returns_has_a_full_session_after_the_next_move),
                rig_test(a_move_of_a_live_group_writes_nothing),
                rig_test(a_regex_follows_new_topics_and_partitions),
                rig_test(a_long_regex_is_matched_in_slices_and_once_per_name),
                rig_test(a_regex_follows_the_acls_across_moves),
                rig_test(members_with_different_rights_keep_their_topics_in_a_move),
                rig_test(a_join_without_timeout_and_partitions_is_accepted),
                rig_test(a_member_whose_group_has_expired_is_told_to_rejoin),
                rig_test(without_migration_only_an_empty_group_changes_its_protocol),
                rig_test(a_full_group_and_an_unknown_assignor_are_rejected),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
