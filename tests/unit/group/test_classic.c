#include "fixture.h"

static struct group_call *join(struct rig *r, int16_t version, struct wire_str id, const char *instance)
{
        const struct join_group_request req = rig_join_request(id, instance);

        return rig_send(r, KEY_JOIN_GROUP, version, &req);
}

struct pair {
        const struct join_group_response *leader, *follower;
};

static struct pair joined_pair(struct rig *r, bool is_static)
{
        struct pair p;

        p.leader = join(r, is_static ? 9 : 3, NOBODY, is_static ? "x" : NULL)->response;
        p.follower = join(r, is_static ? 9 : 3, NOBODY, is_static ? "y" : NULL)->response;
        rig_advance(r, RIG_DELAY_MS);
        assert_int_equal(p.leader->members.n, 2);
        assert_int_equal(p.follower->members.n, 0);
        return p;
}

static struct pair stable_pair(struct rig *r, bool is_static)
{
        struct pair p = joined_pair(r, is_static);
        struct group_call *early = rig_sync(r, p.follower);

        assert_error(early, UNANSWERED);
        assert_error(rig_sync(r, p.leader), KAFKA_NONE);
        assert_error(early, KAFKA_NONE);
        return p;
}

static void keep_alive(struct rig *r, const struct join_group_response *m, int64_t ms, int16_t error)
{
        for (; ms > 0; ms -= 1000) {
                assert_error(rig_heartbeat(r, m->member_id, 1), error);
                rig_advance(r, 1000);
        }
}

static void a_crashed_member_expires_although_the_coordinator_keeps_moving(void **state)
{
        struct pair p = stable_pair(*state, true);
        int64_t ms = 0;

        while (rig_error(rig_heartbeat(*state, p.leader->member_id, 1)) == KAFKA_NONE &&
               ms < 10 * RIG_SESSION_MS) {
                rig_advance(*state, 500);
                ms += 500;
                if (ms % 5000 == 0)
                        rig_move(*state, true);
        }
        assert_error(rig_heartbeat(*state, p.leader->member_id, 1), KAFKA_REBALANCE_IN_PROGRESS);
        assert_in_range(ms, RIG_SESSION_MS, 2 * RIG_SESSION_MS);
}

static void each_new_member_extends_the_initial_delay(void **state)
{
        struct group_call *first = join(*state, 3, NOBODY, NULL);

        rig_advance(*state, RIG_DELAY_MS - 1);
        join(*state, 3, NOBODY, NULL);
        rig_advance(*state, RIG_DELAY_MS - 1);
        assert_error(first, UNANSWERED);
        rig_advance(*state, 1);
        assert_error(first, KAFKA_NONE);
}

static void an_unused_member_id_expires(void **state)
{
        const struct join_group_response *res = join(*state, 4, NOBODY, NULL)->response;

        assert_int_equal(res->error_code, KAFKA_MEMBER_ID_REQUIRED);
        rig_advance(*state, RIG_SESSION_MS);
        assert_error(join(*state, 4, res->member_id, NULL), KAFKA_UNKNOWN_MEMBER_ID);
}

static void a_silent_member_is_removed_at_its_session_timeout(void **state)
{
        struct pair p = stable_pair(*state, false);

        keep_alive(*state, p.follower, RIG_SESSION_MS, KAFKA_NONE);
        assert_error(rig_heartbeat(*state, p.follower->member_id, 1), KAFKA_REBALANCE_IN_PROGRESS);
        assert_error(rig_heartbeat(*state, p.leader->member_id, 1), KAFKA_UNKNOWN_MEMBER_ID);
}

static void a_member_that_does_not_rejoin_is_removed_at_the_rebalance_timeout(void **state)
{
        struct pair p = stable_pair(*state, false);
        const struct join_group_response *res = join(*state, 3, p.leader->member_id, NULL)->response;

        keep_alive(*state, p.follower, RIG_REBALANCE_MS, KAFKA_REBALANCE_IN_PROGRESS);
        assert_int_equal(res->generation_id, 2);
        assert_int_equal(res->members.n, 1);
}

static void a_leader_that_does_not_sync_is_removed(void **state)
{
        struct pair p = joined_pair(*state, false);
        struct group_call *sync = rig_sync(*state, p.follower);

        keep_alive(*state, p.leader, RIG_REBALANCE_MS, KAFKA_NONE);
        assert_error(sync, KAFKA_REBALANCE_IN_PROGRESS);
        assert_error(rig_heartbeat(*state, p.leader->member_id, 1), KAFKA_UNKNOWN_MEMBER_ID);
}

static void a_restarted_static_leader_resumes_and_fences_its_predecessor(void **state)
{
        struct pair p = stable_pair(*state, true);
        const struct join_group_response *old_client = join(*state, 5, NOBODY, "x")->response;
        const struct join_group_response *new_client = join(*state, 9, NOBODY, "x")->response;

        assert_true(wire_str_same(old_client->leader, p.leader->member_id));
        assert_int_equal(old_client->members.n, 0);
        assert_true(new_client->skip_assignment);
        rig_move(*state, true);
        assert_int_equal(
                ((struct sync_group_response *)rig_sync(*state, new_client)->response)->assignment.len, 1);
        assert_error(join(*state, 9, p.leader->member_id, "x"), KAFKA_FENCED_INSTANCE_ID);
        assert_error(rig_heartbeat(*state, p.follower->member_id, 1), KAFKA_NONE);
}

static void commits_need_the_current_generation(void **state)
{
        struct pair p = stable_pair(*state, false);
        struct wire_str id = p.follower->member_id;

        assert_error(rig_commit(*state, NOBODY, -1, 0, 1), KAFKA_UNKNOWN_MEMBER_ID);
        join(*state, 3, p.leader->member_id, NULL);
        assert_error(rig_commit(*state, id, 1, 0, 2), KAFKA_NONE);
        join(*state, 3, id, NULL);
        assert_error(rig_commit(*state, id, 1, 0, 3), KAFKA_ILLEGAL_GENERATION);
        assert_error(rig_commit(*state, id, 2, 0, 4), KAFKA_REBALANCE_IN_PROGRESS);
        assert_int_equal(rig_committed(*state, 0), 2);
}

static void the_majority_chooses_among_common_protocols(void **state)
{
        struct join_group_request_protocol protocols[] = {
                {.name = {"p", 1}}, {.name = {"q", 1}}, {.name = {"p", 1}}};
        struct join_group_request req = rig_join_request(NOBODY, NULL);
        const struct join_group_response *res = NULL;

        req.protocols.n = 2;
        for (int i = 0; i < 3; i++) {
                req.protocols.items = protocols + (i > 0);
                res = rig_send(*state, KEY_JOIN_GROUP, 3, &req)->response;
        }
        assert_error(join(*state, 3, NOBODY, NULL), KAFKA_INCONSISTENT_GROUP_PROTOCOL);
        rig_advance(*state, RIG_DELAY_MS);
        assert_true(wire_str_equal(res->protocol_name, "q"));
}

static void joins_past_a_limit_leave_the_group_undisturbed(void **state)
{
        static const char huge[GROUP_MEMBER_MAX_BYTES + 1];
        struct join_group_request_protocol large = {wire_str("range"), {(const uint8_t *)huge, sizeof(huge)}};
        struct join_group_request req = rig_join_request(NOBODY, NULL);
        struct pair p = stable_pair(*state, false);
        struct rig *r = *state;

        r->env.options.max_size = 2;
        r->env.options.max_groups = 1;
        assert_error(rig_send(r, KEY_JOIN_GROUP, 9, &req), KAFKA_GROUP_MAX_SIZE_REACHED);
        req.group_id = wire_str("other");
        assert_error(rig_send(r, KEY_JOIN_GROUP, 9, &req), KAFKA_GROUP_MAX_SIZE_REACHED);
        req.protocols.items = &large;
        assert_error(rig_send(r, KEY_JOIN_GROUP, 9, &req), KAFKA_MESSAGE_TOO_LARGE);
        req.session_timeout_ms = 5999;
        assert_error(rig_send(r, KEY_JOIN_GROUP, 9, &req), KAFKA_INVALID_SESSION_TIMEOUT);
        req.group_id = (struct wire_str){huge, GROUP_NAME_MAX_BYTES + 1};
        assert_error(rig_send(r, KEY_JOIN_GROUP, 9, &req), KAFKA_INVALID_GROUP_ID);
        assert_error(rig_heartbeat(r, p.leader->member_id, 1), KAFKA_NONE);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                rig_test(a_crashed_member_expires_although_the_coordinator_keeps_moving),
                rig_test(each_new_member_extends_the_initial_delay),
                rig_test(an_unused_member_id_expires),
                rig_test(a_silent_member_is_removed_at_its_session_timeout),
                rig_test(a_member_that_does_not_rejoin_is_removed_at_the_rebalance_timeout),
                rig_test(a_leader_that_does_not_sync_is_removed),
                rig_test(a_restarted_static_leader_resumes_and_fences_its_predecessor),
                rig_test(commits_need_the_current_generation),
                rig_test(the_majority_chooses_among_common_protocols),
                rig_test(joins_past_a_limit_leave_the_group_undisturbed),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
