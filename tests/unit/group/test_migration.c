#include "group/migration.h"
#include "fixture.h"

#include "group/group.h"
#include "rig_consumer.h"
#include "wire/consumer_group_describe.h"

#define ALL 0x3f

static const struct consumer_group_heartbeat_response *beat_as(struct rig *r, const char *instance,
                                                               int32_t epoch, unsigned owned)
{
        struct consumer_group_heartbeat_request req = rig_beat_request(r, wire_str("new"), epoch, owned);

        req.instance_id = wire_str(instance);
        return rig_send(r, KEY_CONSUMER_GROUP_HEARTBEAT, 1, &req)->response;
}

static const struct consumer_group_heartbeat_response *beat(struct rig *r, int32_t epoch, unsigned owned)
{
        return beat_as(r, NULL, epoch, owned);
}

static const struct group *group_of(const struct rig *r)
{
        return find_named(r->shard->groups, wire_str("g"));
}

static struct group_call *join(struct rig *r, const struct rig_consumer *c)
{
        return rig_consumer_join(r, c, c->instance ? 9 : 3);
}

static void finish_join(struct rig *r, struct rig_consumer *c, const struct group_call *call)
{
        const struct join_group_response *res = call->response;

        assert_error(call, KAFKA_NONE);
        c->id = res->member_id;
        c->generation = res->generation_id;
        call = rig_consumer_sync(r, c, res);
        assert_error(call, KAFKA_NONE);
        c->owned = rig_synced_mask(r, call);
}

static void rejoin(struct rig *r, struct rig_consumer *c)
{
        finish_join(r, c, join(r, c));
}

static struct rig_consumer start(struct rig *r, struct rig_consumer c)
{
        r->env.options.initial_rebalance_delay_ms = 0;
        rejoin(r, &c);
        return c;
}

/* Returns a classic member that has given half of the partitions to "new". */
static struct rig_consumer start_mixed(struct rig *r)
{
        struct rig_consumer old = start(r, (struct rig_consumer){0});
        int32_t epoch = beat(r, 0, 0)->member_epoch;

        old.owned = 0;
        rejoin(r, &old);
        assert_int_equal(rig_mask(beat(r, epoch, 0)->assignment), ALL & ~old.owned);
        return old;
}

static void an_upgrade_moves_a_partition_only_after_its_classic_owner_released_it(void **state)
{
        struct rig *r = *state;
        struct rig_consumer old = start(r, (struct rig_consumer){0});
        int32_t epoch = beat(r, 0, 0)->member_epoch;

        rig_move(r, true);
        assert_error(rig_consumer_heartbeat(r, &old), KAFKA_REBALANCE_IN_PROGRESS);
        assert_error(rig_commit(r, old.id, old.generation, 0, 5), KAFKA_NONE);
        rejoin(r, &old); /* cooperative: it still reports all */
        assert_int_equal(__builtin_popcount(old.owned), 3);
        assert_int_equal(rig_mask(beat(r, epoch, 0)->assignment), 0);
        rig_move(r, true);
        rejoin(r, &old);
        assert_int_equal(rig_mask(beat(r, epoch, 0)->assignment), ALL & ~old.owned);
        assert_error(rig_consumer_heartbeat(r, &old), KAFKA_NONE);
        assert_error(rig_commit(r, old.id, 1, __builtin_ctz(~old.owned), 9), KAFKA_ILLEGAL_GENERATION);
}

static void an_upgrade_between_join_and_sync_keeps_what_a_cooperative_member_reads(void **state)
{
        struct rig *r = *state;
        struct rig_consumer old = start(r, (struct rig_consumer){0});
        const struct group_call *joined = join(r, &old);

        assert_int_equal(rig_mask(beat(r, 0, 0)->assignment), 0);
        assert_error(rig_consumer_sync(r, &old, joined->response), KAFKA_REBALANCE_IN_PROGRESS);
}

static void an_upgrade_releases_the_requests_that_wait(void **state)
{
        struct rig *r = *state;
        const struct group_call *waiting;

        start(r, (struct rig_consumer){0});
        waiting = join(r, &(struct rig_consumer){0});
        assert_error(waiting, UNANSWERED);
        beat(r, 0, 0);
        assert_error(waiting, KAFKA_NOT_COORDINATOR);
}

static void the_group_is_classic_again_after_its_last_new_member_even_across_a_move(void **state)
{
        struct rig *r = *state;
        struct rig_consumer old = start_mixed(r);

        beat(r, -1, 0);
        assert_non_null(group_of(r)->classic);
        rig_move(r, true);
        assert_null(group_of(r)->consumer);
        assert_error(rig_consumer_heartbeat(r, &old), KAFKA_REBALANCE_IN_PROGRESS);
        assert_error(rig_commit(r, old.id, old.generation, __builtin_ctz(old.owned), 5), KAFKA_NONE);
        rejoin(r, &old);
        assert_int_equal(old.owned, ALL);
        rig_move(r, true);
        assert_error(rig_consumer_heartbeat(r, &old), KAFKA_NONE);
}

static void a_downgrade_waits_until_the_members_share_an_epoch(void **state)
{
        struct rig *r = *state;
        struct rig_consumer old = start_mixed(r), later = start(r, (struct rig_consumer){0});

        beat(r, -1, 0);
        assert_non_null(group_of(r)->consumer);
        assert_error(rig_consumer_heartbeat(r, &old), KAFKA_REBALANCE_IN_PROGRESS);
        old.owned = later.owned = 0;
        rejoin(r, &old);
        assert_error(join(r, &later), KAFKA_NONE);
        assert_non_null(group_of(r)->classic);
}

static void a_classic_member_keeps_its_own_session_timeout_across_a_move(void **state)
{
        struct rig *r = *state;

        r->env.options.consumer_session_timeout_ms = 3 * RIG_SESSION_MS;
        start_mixed(r);
        rig_move(r, true);
        rig_advance(r, RIG_SESSION_MS - 1);
        assert_int_equal(group_size(group_of(r)), 2);
        rig_advance(r, 1);
        assert_int_equal(group_size(group_of(r)), 1);
}

static void a_classic_member_that_never_rejoins_is_removed_at_the_rebalance_timeout(void **state)
{
        struct rig *r = *state;
        const struct rig_consumer old = start(r, (struct rig_consumer){0});
        int32_t epoch = beat(r, 0, 0)->member_epoch;

        for (int64_t ms = 0; ms < RIG_REBALANCE_MS; ms += 1000) {
                assert_error(rig_consumer_heartbeat(r, &old), KAFKA_REBALANCE_IN_PROGRESS);
                assert_int_equal(rig_mask(beat(r, epoch, 0)->assignment), 0);
                rig_advance(r, 1000);
        }
        assert_error(rig_consumer_heartbeat(r, &old), KAFKA_UNKNOWN_MEMBER_ID);
        assert_int_equal(rig_mask(beat(r, epoch, 0)->assignment), ALL);
}

static void a_static_member_changes_its_protocol_and_fences_its_predecessor(void **state)
{
        struct rig *r = *state;
        struct rig_consumer old = start(r, (struct rig_consumer){.instance = "i"}), back = {.instance = "i"};

        assert_int_equal(rig_mask(beat_as(r, "i", 0, 0)->assignment), ALL);
        assert_error(rig_consumer_heartbeat(r, &old), KAFKA_FENCED_INSTANCE_ID);
        beat_as(r, "i", -2, 0);
        back.id = ((struct join_group_response *)join(r, &back)->response)->member_id;
        assert_non_null(group_of(r)->classic);
        rejoin(r, &back);
        assert_int_equal(back.owned, ALL);
}

static void a_replaced_static_member_is_fenced_in_either_direction(void **state)
{
        struct rig *r = *state;
        struct rig_consumer old = start(r, (struct rig_consumer){.instance = "i"});
        int32_t epoch = beat_as(r, "i", 0, 0)->member_epoch;

        assert_true(migration_is_replaced(group_of(r), old.id, wire_str("i")));
        assert_false(migration_is_replaced(group_of(r), old.id, WIRE_NULL_STR));
        assert_false(migration_is_replaced(group_of(r), wire_str(""), wire_str("i")));
        (void)join(r, &(struct rig_consumer){.instance = "i"});
        assert_non_null(group_of(r)->classic);
        assert_int_equal(beat_as(r, "i", epoch, ALL)->error_code, KAFKA_FENCED_INSTANCE_ID);
}

static void the_policy_limits_each_direction(void **state)
{
        struct rig *r = *state;
        struct rig_consumer old = start(r, (struct rig_consumer){0});

        for (int i = 0; i < 2; i++) {
                r->env.options.migration_policy = i ? MIGRATION_DISABLED : MIGRATION_DOWNGRADE;
                assert_int_equal(beat(r, 0, 0)->error_code, KAFKA_GROUP_ID_NOT_FOUND);
                assert_error(rig_consumer_heartbeat(r, &old), KAFKA_NONE);
        }
        r->env.options.migration_policy = MIGRATION_UPGRADE;
        assert_int_equal(beat(r, 0, 0)->error_code, KAFKA_NONE);
        beat(r, -1, 0);
        assert_non_null(group_of(r)->consumer);
        r->env.options.migration_policy = MIGRATION_DISABLED;
        assert_error(join(r, &(struct rig_consumer){0}), KAFKA_INCONSISTENT_GROUP_PROTOCOL);
        rejoin(r, &old);
        assert_int_equal(old.owned, ALL);
}

static void no_group_becomes_mixed_while_an_old_broker_could_take_over(void **state)
{
        struct rig *r = *state;
        const struct rig_consumer old = start(r, (struct rig_consumer){0});

        r->successors = SUCCESSORS_OLD;
        assert_int_equal(beat(r, 0, 0)->error_code, KAFKA_GROUP_ID_NOT_FOUND);
        r->successors = SUCCESSORS_UNKNOWN;
        assert_int_equal(beat(r, 0, 0)->error_code, KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
        assert_error(rig_consumer_heartbeat(r, &old), KAFKA_NONE);
        rig_consumer_leave(r, &old);
        assert_int_equal(beat(r, 0, 0)->error_code, KAFKA_NONE);
        assert_error(join(r, &(struct rig_consumer){0}), KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
        r->successors = SUCCESSORS_OLD;
        assert_error(join(r, &(struct rig_consumer){0}), KAFKA_INCONSISTENT_GROUP_PROTOCOL);
}

static void only_a_custom_assignors_user_data_prevents_an_upgrade(void **state)
{
        struct rig *r = *state;
        const struct rig_consumer streams =
                start(r, (struct rig_consumer){.assignor = "stream", .user_data = "x"});

        assert_int_equal(beat(r, 0, 0)->error_code, KAFKA_GROUP_ID_NOT_FOUND);
        rig_consumer_leave(r, &streams);
        start(r, (struct rig_consumer){.assignor = "cooperative-sticky", .user_data = "x"});
        assert_int_equal(beat(r, 0, 0)->error_code, KAFKA_NONE);
}

static void a_classic_joiner_needs_an_id_and_a_shared_assignor(void **state)
{
        struct rig *r = *state;

        start_mixed(r);
        assert_error(rig_consumer_join(r, &(struct rig_consumer){0}, 9), KAFKA_MEMBER_ID_REQUIRED);
        assert_error(join(r, &(struct rig_consumer){.assignor = "other"}), KAFKA_INCONSISTENT_GROUP_PROTOCOL);
        assert_error(join(r, &(struct rig_consumer){.id = wire_str("new")}), KAFKA_UNKNOWN_MEMBER_ID);
        assert_int_equal(group_size(group_of(r)), 2);
}

static void a_description_names_each_members_protocol(void **state)
{
        struct rig *r = *state;
        struct wire_str id = wire_str("g");
        const struct consumer_group_describe_response *res;

        start_mixed(r);
        res = rig_send(r, KEY_CONSUMER_GROUP_DESCRIBE, 1,
                       &(struct consumer_group_describe_request){.group_ids = {&id, 1}})
                      ->response;
        assert_int_equal(res->groups.items[0].members.n, 2);
        for (int i = 0; i < 2; i++)
                assert_int_equal(res->groups.items[0].members.items[i].member_type,
                                 wire_str_equal(res->groups.items[0].members.items[i].member_id, "new"));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                rig_test(an_upgrade_moves_a_partition_only_after_its_classic_owner_released_it),
                rig_test(an_upgrade_between_join_and_sync_keeps_what_a_cooperative_member_reads),
                rig_test(an_upgrade_releases_the_requests_that_wait),
                rig_test(the_group_is_classic_again_after_its_last_new_member_even_across_a_move),
                rig_test(a_downgrade_waits_until_the_members_share_an_epoch),
                rig_test(a_classic_member_keeps_its_own_session_timeout_across_a_move),
                rig_test(a_classic_member_that_never_rejoins_is_removed_at_the_rebalance_timeout),
                rig_test(a_static_member_changes_its_protocol_and_fences_its_predecessor),
                rig_test(a_replaced_static_member_is_fenced_in_either_direction),
                rig_test(the_policy_limits_each_direction),
                rig_test(no_group_becomes_mixed_while_an_old_broker_could_take_over),
                rig_test(only_a_custom_assignors_user_data_prevents_an_upgrade),
                rig_test(a_classic_joiner_needs_an_id_and_a_shared_assignor),
                rig_test(a_description_names_each_members_protocol),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
