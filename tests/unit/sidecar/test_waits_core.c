/* The stand-alone gate over time: its exits, its callers and its own pods. */
#include "admission_fixture.h"

#define ACCOUNT(name) "system:serviceaccount:kube-system:" name

static struct waits waits;
static struct attempt {
        const char *pod, *user, *status;
        const json_t *peers;
        enum contact failure; /* of the query for the cluster */
        int grace_s;          /* plus 1 */
        bool eviction, follows;
} attempt;

static void begin_attempts(struct attempt first)
{
        waits.n = 0;
        attempt = first;
}

/* One admission whose query for the cluster ends at @second. A check or a drain that follows finds the stop
 * safe. */
static enum admission_outcome attempt_at(int second)
{
        static const struct wait_limits limits = {.budgets.silent_ms = 30000};
        const struct controller_result failure = {
                .error = -EIO, .contact = attempt.failure, .message = "failed"};
        const struct controller_result cleared = {.reply.kind = RESPONSE_OK,
                                                  .reply.state = CONTROLLER_CLEARED,
                                                  .reply.ruling.decision = RULING_GO,
                                                  .message = ""};
        json_t *list = pod_list(attempt.pod, "", attempt.status ?: READY RUNNING);
        enum admission_action next;

        (void)json_object_set_new(json_object_get(json_array_get(json_object_get(list, "items"), 0), "spec"),
                                  "terminationGracePeriodSeconds", json_integer(30));
        given(attempt.pod, !attempt.eviction);
        (void)snprintf(a.review.user, sizeof(a.review.user), "%s", attempt.user ?: "admin");
        (void)snprintf(a.review.pod_uid, sizeof(a.review.pod_uid), "u1");
        a.review.has_grace = attempt.grace_s > 0;
        a.review.grace_s = attempt.grace_s - 1;
        a.has_repeated = true;
        a.policy.layout = &cluster;
        a.policy.waits = &waits;
        a.policy.limits = &limits;
        a.policy.follows = attempt.follows;
        a.policy.began_ms = a.policy.now_ms = 1 + (int64_t)second * 1000;
        assert_int_equal(admission_on_pods(&a, list), ADMISSION_READ_PEERS);
        assert_int_not_equal(admission_on_peers(&a, attempt.peers ?: list), ADMISSION_ANSWER);
        next = attempt.failure ? admission_on_reply(&a, ADMISSION_READ_CLUSTER, &failure, false)
                               : admission_on_cluster(&a, &cluster);
        if (next == ADMISSION_CHECK)
                next = admission_on_check(&a, &(struct check_doc){.common.freshness = DOC_CURRENT});
        if (next == ADMISSION_DRAIN)
                next = admission_on_drain(&a, &cleared);
        assert_int_equal(next, ADMISSION_ANSWER);
        admission_remember(&a);
        return a.outcome;
}

/* The second at which a request that is repeated every ten passes, or -1. */
static int passes_at(struct attempt first)
{
        begin_attempts(first);
        for (int second = 0; second < 300; second += 10)
                if (attempt_at(second) != ADMISSION_WAITS)
                        return second;
        return -1;
}
#define PASSES_AT(...) passes_at((struct attempt){__VA_ARGS__})

static void without_a_controller_only_a_fenced_broker_goes(void **state)
{
        (void)state;
        cluster.common.freshness = DOC_NO_CONTROLLER;
        assert_int_equal(PASSES_AT(.pod = "k-broker-0"), -1);
        assert_int_equal(PASSES_AT(.pod = "k-without-an-id"), -1);
        assert_int_equal(PASSES_AT(.pod = "k-controller-2"), 40);
        /* No partition names it, so it may be a voter of a quorum that only the brokers cannot reach. */
        assert_int_equal(PASSES_AT(.pod = "k-controller-3"), -1);
        members[1].silent = true; /* it only rejects the login */
        assert_int_equal(PASSES_AT(.pod = "k-broker-0"), -1);
        members[1].unresponsive = true;
        assert_int_equal(PASSES_AT(.pod = "k-broker-0"), -1);
        assert_answer(ADMISSION_ANSWER, ADMISSION_WAITS, "only Stepdown's own requests show that");
        assert_int_equal(PASSES_AT(.pod = "k-controller-2"), 40);
        assert_answer(ADMISSION_ANSWER, ADMISSION_CLEARED, "not part of a working cluster");
        assert_int_equal(a.gap, GAP_UNCHECKED);
        assert_int_equal(waits.n, 0);
}

static void the_only_controller_leaves_its_node_after_the_brokers(void **state)
{
        const json_t *beside = pod_list("k-broker-0", "", READY RUNNING);
        struct attempt controller = {.pod = "k-controller-0", .peers = beside, .eviction = true};

        (void)state;
        begin_attempts(controller);
        assert_int_equal(attempt_at(0), ADMISSION_WAITS);
        assert_answer(ADMISSION_ANSWER, ADMISSION_WAITS, "after pod k-broker-0");
        /* No drain evicts the broker, so the controller does not wait for it any longer. */
        assert_int_equal(passes_at(controller), 30);
        controller.eviction = false;
        assert_int_equal(passes_at(controller), 0);
        controller.eviction = true;
        controller.peers = pod_list("k-broker-0", "", "'phase':'Pending'");
        assert_int_equal(passes_at(controller), 0);
}

static void a_pod_is_as_ready_as_its_kafka_container(void **state)
{
        static const struct {
                const char *reason, *ready;
                bool serves;
        } rows[] = {{"ContainersNotReady", "true", true},
                    {"ReadinessGatesNotReady", "true", true},
                    {"ContainersNotReady", "false", false},
                    {"", "true", false}}; /* its node is lost */
        char status[300];

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                (void)snprintf(
                        status, sizeof(status),
                        "'phase':'Running','conditions':[{'type':'Ready','status':'False','reason':'%s'}],"
                        "'containerStatuses':[{'name':'proxy','ready':true},"
                        "{'name':'kafka','ready':%s,'state':{'running':{}}}]",
                        rows[i].reason, rows[i].ready);
                assert_int_equal(
                        PASSES_AT(.pod = "k-broker-0", .failure = CONTACT_NO_ROUTE, .status = status),
                        rows[i].serves ? -1 : 0);
                cluster.common.freshness = DOC_NO_CONTROLLER;
                assert_int_equal(PASSES_AT(.pod = "k-broker-0", .status = status), rows[i].serves ? -1 : 0);
        }
}

static void a_stop_that_has_been_safe_for_long_waits_anew(void **state)
{
        (void)state;
        holder = (struct doc_drain){.broker = 101, .state = "down"};
        for (int safe_s = 10; safe_s <= 610; safe_s += 600) {
                begin_attempts((struct attempt){.pod = "k-broker-0", .user = ACCOUNT("operator")});
                cluster.common.holders.n = 1;
                assert_int_equal(attempt_at(0), ADMISSION_WAITS);
                attempt.follows = true;
                cluster.common.holders.n = 0;
                assert_int_equal(attempt_at(30), ADMISSION_CLEARED);
                cluster.common.holders.n = 1;
                assert_int_equal(attempt_at(30 + safe_s), ADMISSION_WARNED);
                assert_int_equal(pod_wait_blocked_ms(waits.items, a.policy.now_ms), safe_s > 60 ? 0 : 40000);
        }
}

static enum admission_action fail_to_read(const char *pod, bool deletion, int64_t grace_s)
{
        given(pod, deletion);
        a.policy.pod_pattern = "^k-broker-[0-9]+$";
        a.review.has_grace = deletion;
        a.review.grace_s = grace_s;
        a.review.pod_grace_s = 30;
        return admission_on_failure(&a, "forbidden", false);
}

static void an_unreadable_pod_waits_only_if_it_may_be_kafkas_and_is_not_forced(void **state)
{
        (void)state;
        assert_answer(fail_to_read("web", false, 0), ADMISSION_FOREIGN, "");
        assert_answer(fail_to_read("k-broker-0", false, 0), ADMISSION_WAITS, "forbidden");
        assert_answer(fail_to_read("selected", true, 30), ADMISSION_WAITS, "forbidden");
        assert_answer(fail_to_read("k-broker-0", true, 0), ADMISSION_UNGUARDED, "forced");
        assert_false(pod_pattern_excludes("", "web") || pod_pattern_excludes("(", "web"));
}

static void evidence_starts_anew_after_a_response_or_a_gap(void **state)
{
        (void)state;
        begin_attempts((struct attempt){.pod = "k-controller-0", .failure = CONTACT_REFUSED});
        for (int second = 0; second <= 30; second += 10)
                assert_int_equal(attempt_at(second), ADMISSION_WAITS);
        attempt.failure = CONTACT_REJECTS_LOGIN;
        assert_int_equal(attempt_at(35), ADMISSION_WAITS);
        attempt.failure = CONTACT_REFUSED;
        assert_int_equal(attempt_at(40), ADMISSION_WAITS);
        assert_int_equal(attempt_at(200), ADMISSION_WAITS);
        /* The gate's own judgements complete the evidence for a request that times out. */
        attempt.follows = true;
        assert_int_equal(attempt_at(230), ADMISSION_CLEARED);
        a.policy.follows = false;
        assert_answer(admission_on_timeout(&a, false, false), ADMISSION_CLEARED, "working cluster");
}

static void only_a_deletion_with_a_deadline_is_forced(void **state)
{
        (void)state;
        holder = (struct doc_drain){.broker = 101, .state = "down"};
        cluster.common.holders.n = 1;
        assert_int_equal(PASSES_AT(.pod = "k-broker-0", .grace_s = 1 + 0), 0);
        assert_answer(ADMISSION_ANSWER, ADMISSION_UNGUARDED, "forced; node 101 holds");
        assert_int_equal(PASSES_AT(.pod = "k-broker-0", .grace_s = 1 + 29, .user = ACCOUNT("karpenter")), 0);
        assert_int_equal(PASSES_AT(.pod = "k-broker-0", .grace_s = 1 + 30, .user = ACCOUNT("karpenter")), -1);
        assert_int_equal(PASSES_AT(.pod = "k-broker-0", .grace_s = 1 + 1), -1);
        assert_int_equal(PASSES_AT(.pod = "k-broker-0", .grace_s = 1 + 0, .eviction = true), -1);
        attempt = (struct attempt){.pod = "k-broker-0"};
        assert_int_equal(attempt_at(300), ADMISSION_WAITS);
        attempt.eviction = true;
        for (int second = 300; second <= 600; second += 60)
                assert_int_equal(attempt_at(second), ADMISSION_WAITS);
        attempt = (struct attempt){.pod = "k-broker-0", .user = "another"};
        assert_int_equal(attempt_at(601), ADMISSION_WAITS);
        attempt.user = "admin";
        assert_int_equal(attempt_at(602), ADMISSION_UNGUARDED);
}

static bool is_stalled(void)
{
        struct stop_attempt next;

        (void)admission_request(&a, 0, &next);
        return next.is_stalled;
}

static void a_deletion_that_nobody_repeats_is_noticed(void **state)
{
        static const struct {
                const char *user, *status;
                int retry_after_s;
                int64_t unretried_ms;
                size_t left_after_an_hour;
        } callers[] = {
                {"admin", NULL, 0, 0, 0},
                {ACCOUNT("statefulset-controller"), NULL, 0, 90000, 0},
                {ACCOUNT("node-controller"),
                 "'conditions':[{'type':'Ready','status':'True'},{'reason':'DeletionByTaintManager'}]"
                 "," RUNNING,
                 20, 90000, 1},
        };
        struct gate_verdict v;

        (void)state;
        holder = (struct doc_drain){.broker = 101, .state = "down"};
        for (size_t i = 0; i < ARRAY_SIZE(callers); i++) {
                cluster.common.holders.n = 1;
                begin_attempts((struct attempt){
                        .pod = "k-broker-0", .user = callers[i].user, .status = callers[i].status});
                assert_int_equal(attempt_at(0), ADMISSION_WAITS);
                admission_verdict(&a, &v);
                assert_int_equal(v.retry_after_s, callers[i].retry_after_s);
                attempt.follows = true;
                assert_int_equal(attempt_at(20), ADMISSION_WARNED);
                assert_false(is_stalled());
                assert_int_equal(attempt_at(30), ADMISSION_WARNED);
                assert_true(is_stalled());
                assert_int_equal(pod_wait_blocked_ms(waits.items, a.policy.now_ms), 30000);
                cluster.common.holders.n = 0;
                assert_int_equal(attempt_at(40), ADMISSION_CLEARED);
                assert_int_equal(attempt_at(130), ADMISSION_CLEARED);
                assert_int_equal(pod_wait_blocked_ms(waits.items, a.policy.now_ms), 0);
                assert_int_equal(pod_wait_unretried_ms(waits.items, a.policy.now_ms),
                                 callers[i].unretried_ms);
                waits_expire(&waits, 3600000);
                assert_int_equal(waits.n, callers[i].left_after_an_hour);
        }
}

static void a_stop_without_the_slot_needs_two_periods_of_its_own(void **state)
{
        const struct controller_result cleared = {
                .reply.kind = RESPONSE_OK,
                .reply.state = CONTROLLER_CLEARED,
                .reply.ruling = {RULING_GO, CAUSE_SLOTLESS_TURN, GAP_NO_SLOT},
                .message = ""};

        (void)state;
        for (int taken = 0; taken <= 2; taken++) {
                assert_int_equal(read_cluster("k-broker-0", READY RUNNING), ADMISSION_DRAIN);
                a.policy.wall_ms = 150000;
                assert_int_equal(admission_on_drain(&a, &cleared), ADMISSION_CLAIM_TURN);
                if (taken > 0)
                        assert_int_equal(admission_on_turn(&a, false, NULL), ADMISSION_CLAIM_TURN);
                assert_int_equal(a.turn, taken > 0 ? 11 : 10);
                if (taken < 2)
                        assert_answer(admission_on_turn(&a, true, "exists"), ADMISSION_WAITS, "another pod");
        }
        assert_answer(admission_on_turn(&a, false, NULL), ADMISSION_CLEARED, "does not hold the drain slot");
}

static enum admission_outcome evict_gate(int second, const json_t *peers)
{
        static const struct wait_limits limits = {.budgets.silent_ms = 30000};

        given("gate", false);
        a.policy.waits = &waits;
        a.policy.limits = &limits;
        a.policy.now_ms = 1 + (int64_t)second * 1000;
        assert_int_equal(
                admission_on_gate(&a, parse("{'items':[{'metadata':{'name':'gate','uid':'g'},"
                                            "'spec':{'nodeName':'n'},'status':{" READY RUNNING "}}]}")),
                ADMISSION_READ_PEERS);
        assert_int_equal(admission_on_peers(&a, peers), ADMISSION_ANSWER);
        admission_remember(&a);
        return a.outcome;
}

static void the_gate_stays_only_while_a_kafka_pod_delays_the_same_drain(void **state)
{
        const json_t *beside = pod_list("k-broker-0", "", READY RUNNING);

        (void)state;
        begin_attempts((struct attempt){.pod = "k-broker-0", .eviction = true, .failure = CONTACT_REFUSED});
        assert_int_equal(evict_gate(0, parse("{'items':[]}")), ADMISSION_FOREIGN);
        assert_int_equal(evict_gate(0, pod_list("k-broker-0", "'deletionTimestamp':'now',", RUNNING)),
                         ADMISSION_FOREIGN);
        assert_int_equal(evict_gate(0, beside), ADMISSION_WAITS);
        assert_int_equal(attempt_at(10), ADMISSION_WAITS);
        assert_int_equal(evict_gate(60, beside), ADMISSION_WAITS);
        assert_int_equal(evict_gate(200, beside), ADMISSION_FOREIGN);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                TEST(without_a_controller_only_a_fenced_broker_goes),
                TEST(the_only_controller_leaves_its_node_after_the_brokers),
                TEST(a_pod_is_as_ready_as_its_kafka_container),
                TEST(a_stop_that_has_been_safe_for_long_waits_anew),
                TEST(an_unreadable_pod_waits_only_if_it_may_be_kafkas_and_is_not_forced),
                TEST(evidence_starts_anew_after_a_response_or_a_gap),
                TEST(only_a_deletion_with_a_deadline_is_forced),
                TEST(a_deletion_that_nobody_repeats_is_noticed),
                TEST(a_stop_without_the_slot_needs_two_periods_of_its_own),
                TEST(the_gate_stays_only_while_a_kafka_pod_delays_the_same_drain),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
