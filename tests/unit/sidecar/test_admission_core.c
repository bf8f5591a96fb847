/* The stand-alone gate's decisions: node IDs, exemptions, rejections and the doctor's findings. */
#include "admission_fixture.h"

#include "kube/gate_doctor_core.h"

static struct mapping map(const char *name, const char *metadata)
{
        struct mapping m;
        struct pod p;

        assert_int_equal(
                pod_parse(json_array_get(json_object_get(pod_list(name, metadata, RUNNING), "items"), 0), &p),
                0);
        pod_map(&p, &a.policy.rules, &cluster, &m);
        return m;
}

static void each_method_finds_the_node(void **state)
{
        (void)state;
        assert_int_equal(map("x-abcde", "'labels':{'id':'101'},").node, 101);
        assert_int_equal(map("k-broker-1", "").node, 101);
        assert_int_equal(map("k-controller-2", "").result, MAPPING_OFFLINE);
        assert_int_equal(map("k-controller-3", "").result, MAPPING_STRANGER);
        assert_int_equal(map("k-mybroker-1", "").result, MAPPING_NONE);
        assert_int_equal(map("k-broker-2147483647", "").result, MAPPING_NONE);
        a.policy.rules.names = "";
        assert_int_equal(map("k-broker-0", "").node, 100);
        assert_int_equal(map("k-broker", "").result, MAPPING_NONE);
        members[2].host = "10.0.0.1";
        assert_int_equal(map("x", "").node, 101);
}

static void methods_that_disagree_give_no_node(void **state)
{
        (void)state;
        assert_contains(map("k-broker-1", "'labels':{'id':'100'},").why.text,
                        "node 100 by its label, but node 101 by its name");
        assert_contains(map("k-broker-0", "'labels':{'id':'one'},").why.text, "label id is not a node ID");
        a.policy.rules.names = "*=0";
        assert_contains(map("k-broker-0", "").why.text, "node 100 by its host, but node 0 by its name");
        assert_int_equal(map("k-broker-0", "").node, -1);
        members[0].host = "k-controller-0.kafka.staging.svc.cluster.local";
        assert_contains(map("k-controller-0", "").why.text, "another namespace");
}

static void a_shared_address_needs_another_method(void **state)
{
        (void)state;
        members[1].host = members[2].host = "10.0.0.1";
        assert_int_equal(map("k-broker-1", "").node, 101);
        assert_int_equal(map("x", "").result, MAPPING_CONFLICT);
}

static void name_rules_are_validated(void **state)
{
        static const char *const bad[] = {"broker",        "=1",  "broker=", "broker=-1", "a=1,b",
                                          "a=99999999999", "A/=1"};

        (void)state;
        assert_true(id_names_are_valid("") && id_names_are_valid("a-b=1, *=0"));
        for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
                assert_false(id_names_are_valid(bad[i]));
}

static void a_review_of_a_deletion_names_its_pod(void **state)
{
        cleanup_with(freep) char *text = json_dumps(
                parse("{'kind':'AdmissionReview','apiVersion':'admission.k8s.io/v1','request':{'uid':'r',"
                      "'operation':'DELETE','resource':{'resource':'pods'},'oldObject':{'metadata':{'name':'"
                      "p-1'}},"
                      "'options':{'preconditions':{'uid':'u0'}}}}"),
                0);
        char error[128];

        (void)state;
        assert_int_equal(gate_review_parse(text, strlen(text), &a.review, error), 0);
        assert_true(a.review.deletion && !a.review.eviction);
        assert_string_equal(a.review.pod, "p-1");
        assert_answer((a.policy.namespace = "", read_pod("", READY RUNNING)), ADMISSION_EXEMPT,
                      "earlier pod");
}

static void other_pods_are_foreign(void **state)
{
        (void)state;
        assert_int_equal(admission_on_pods(&a, parse("{'items':[]}")), ADMISSION_READ_GATE);
        assert_answer(admission_on_gate(&a, parse("{'items':[]}")), ADMISSION_FOREIGN, "");
        assert_answer(admission_on_gate(&a, NULL), ADMISSION_FOREIGN, "");
        assert_answer(admission_on_pods(&a, parse("{}")), ADMISSION_WAITS, "invalid pod");
        a.policy.namespace = "staging";
        assert_answer(admission_begin(&a), ADMISSION_FOREIGN, "");
}

static void repairs_and_overrides_need_no_kafka(void **state)
{
        static const struct {
                const char *metadata, *status;
                enum admission_outcome outcome;
        } cases[] = {
                {"'deletionTimestamp':'now',", READY RUNNING, ADMISSION_EXEMPT},
                {"", "'phase':'Failed'," RUNNING, ADMISSION_EXEMPT},
                {"", "'phase':'Pending'", ADMISSION_EXEMPT},
                {"", "'containerStatuses':[{'state':{'waiting':{}}}]", ADMISSION_EXEMPT},
                {"'annotations':{'stepdown/allow-stop':'true'},", READY RUNNING, ADMISSION_UNGUARDED},
        };

        (void)state;
        for (size_t i = 0; i < 2 * ARRAY_SIZE(cases); i++) {
                given("k-broker-0", i % 2);
                assert_answer(read_pod(cases[i / 2].metadata, cases[i / 2].status), cases[i / 2].outcome,
                              "the pod");
        }
        given("k-broker-0", true);
        assert_int_equal(read_pod("'annotations':{'stepdown/allow-stop':'false'},", RUNNING),
                         ADMISSION_READ_CLUSTER);
}

static void the_removal_of_a_cluster_is_exempt(void **state)
{
        (void)state;
        given("k-broker-0", true);
        assert_int_equal(
                read_pod("'ownerReferences':[{'apiVersion':'apps/v1','kind':'StatefulSet','name':'s'}],",
                         READY RUNNING),
                ADMISSION_READ_OWNER);
        assert_int_equal(admission_on_owner(&a, parse("{'spec':{'replicas':1}}"), false),
                         ADMISSION_READ_CLUSTER);
        assert_int_equal(admission_on_owner(&a, NULL, false), ADMISSION_READ_CLUSTER);
        assert_answer(admission_on_owner(&a, parse("{'spec':{'replicas':0}}"), false), ADMISSION_EXEMPT,
                      "scaled");
        assert_answer(admission_on_owner(&a, NULL, true), ADMISSION_EXEMPT, "deleted");
        (void)snprintf(a.review.user, sizeof(a.review.user),
                       "system:serviceaccount:kube-system:namespace-controller");
        assert_answer(admission_begin(&a), ADMISSION_EXEMPT, "namespace");
        (void)snprintf(a.review.user, sizeof(a.review.user),
                       "system:serviceaccount:kube-system:statefulset-controller");
        assert_int_equal(admission_begin(&a), ADMISSION_READ_POD);
        (void)snprintf(a.review.user, sizeof(a.review.user),
                       "system:serviceaccount:kube-system:node-controller");
        assert_int_equal(admission_begin(&a), ADMISSION_READ_POD);
}

static enum admission_action read_budget(const char *pod_status, const char *spec, int allowed, int healthy)
{
        given("k-broker-0", false);
        assert_int_equal(read_pod("'labels':{'app':'k'},", pod_status), ADMISSION_READ_BUDGETS);
        return admission_on_budgets(
                &a, parse("{'items':[{'metadata':{'name':'b'},'spec':{%s},'status':"
                          "{'disruptionsAllowed':%d,'desiredHealthy':2,'currentHealthy':%d}}]}",
                          spec, allowed, healthy));
}

static void a_pod_that_its_budget_rejects_takes_no_slot(void **state)
{
        static const char *const selecting[] = {
                "'selector':{}", "'selector':{'matchLabels':{'app':'k'}}",
                ("'selector':{'matchExpressions':[{'key':'app','operator':'In','values':['j','k']},"
                 "{'key':'x','operator':'NotIn','values':['y']},{'key':'x','operator':'DoesNotExist'}]}")};
        static const char *const other[] = {
                "", "'selector':{'matchLabels':{'app':'j'}}",
                "'selector':{'matchExpressions':[{'key':'x','operator':'Exists'}]}"};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(selecting); i++) {
                assert_answer(read_budget(READY RUNNING, selecting[i], 0, 2), ADMISSION_WAITS, "budget b");
                assert_int_equal(read_budget(READY RUNNING, selecting[i], 1, 3), ADMISSION_READ_CLUSTER);
                assert_int_equal(read_budget(READY RUNNING, other[i], 0, 2), ADMISSION_READ_CLUSTER);
        }
        assert_int_equal(read_budget(RUNNING, selecting[0], 0, 2), ADMISSION_READ_CLUSTER);
        assert_answer(read_budget(RUNNING, selecting[0], 0, 1), ADMISSION_WAITS, "budget b");
        assert_int_equal(
                read_budget(RUNNING, "'selector':{},'unhealthyPodEvictionPolicy':'AlwaysAllow'", 0, 1),
                ADMISSION_READ_CLUSTER);
}

/* The terminating pod is on the second page of the list. */
static enum admission_action stop_beside(const char *pod, const char *terminating, const char *its_status)
{
        given(pod, true);
        assert_int_equal(admission_on_pods(&a, pod_list(pod, "", READY RUNNING)), ADMISSION_READ_PEERS);
        assert_int_equal(admission_on_peers(&a, parse("{'items':[],'metadata':{'continue':'2'}}")),
                         ADMISSION_READ_PEERS);
        assert_int_equal(
                admission_on_peers(&a, pod_list(terminating, "'deletionTimestamp':'now',", its_status)),
                ADMISSION_READ_CLUSTER);
        return admission_on_cluster(&a, &cluster);
}

static void a_terminating_pod_delays_other_stops_while_its_node_is_online(void **state)
{
        (void)state;
        assert_answer(stop_beside("k-broker-0", "k-broker-1", RUNNING), ADMISSION_WAITS,
                      "k-broker-1 is terminating");
        assert_answer(stop_beside("k-broker-0", "k-controller-0", RUNNING), ADMISSION_WAITS,
                      "is terminating");
        assert_int_equal(stop_beside("k-broker-0", "k-broker-1", "'phase':'Failed'"), ADMISSION_DRAIN);
        /* Node 2 is offline. The safety check knows that, and its own stop is a repair. */
        assert_int_equal(stop_beside("k-broker-0", "k-controller-2", RUNNING), ADMISSION_DRAIN);
        assert_int_equal(stop_beside("k-controller-2", "k-broker-1", RUNNING), ADMISSION_DRAIN);
        holder = (struct doc_drain){.broker = 101, .state = "draining"};
        cluster.common.holders.n = 1;
        assert_answer(stop_beside("k-broker-0", "k-broker-1", RUNNING), ADMISSION_WAITS,
                      "holds the drain slot");
}

static void a_terminating_pod_that_may_be_any_node_delays_other_stops(void **state)
{
        (void)state;
        assert_answer(stop_beside("k-controller-0", "k-broker-7", READY RUNNING), ADMISSION_WAITS,
                      "k-broker-7 is terminating");
        assert_answer(stop_beside("k-controller-0", "k-other", READY RUNNING), ADMISSION_WAITS,
                      "k-other is terminating");
        assert_int_equal(stop_beside("k-controller-0", "k-broker-7", RUNNING), ADMISSION_DRAIN);
        assert_int_equal(stop_beside("k-controller-0", "k-other", RUNNING), ADMISSION_DRAIN);
        members[0].host = "k-broker-1";
        assert_answer(stop_beside("k-broker-0", "k-broker-1", RUNNING), ADMISSION_WAITS,
                      "k-broker-1 is terminating");
}

static void an_unknown_node_or_cluster_stops_only_unready_pods(void **state)
{
        (void)state;
        assert_answer(read_cluster("k-broker-7", READY RUNNING), ADMISSION_WAITS,
                      "node 107, which Kafka does not know");
        assert_answer(read_cluster("k-broker-7", RUNNING), ADMISSION_EXEMPT, "not ready");
        members[0].host = "k-broker-1";
        assert_answer(read_cluster("k-broker-1", RUNNING), ADMISSION_WAITS, "ambiguous");
        cluster.common.freshness = DOC_NO_CONTROLLER;
        assert_answer(read_cluster("k-broker-0", RUNNING), ADMISSION_EXEMPT, "no active controller");
        assert_answer(read_cluster("k-broker-0", READY RUNNING), ADMISSION_WAITS, "no active controller");
        assert_answer(admission_on_failure(&a, "refused", true), ADMISSION_UNGUARDED, "gate.failure.policy");
}

static void only_an_empty_broker_skips_the_slot(void **state)
{
        (void)state;
        assert_int_equal(read_cluster("k-controller-0", READY RUNNING), ADMISSION_DRAIN);
        members[2].replicas = 0;
        assert_answer(read_cluster("k-broker-1", READY RUNNING), ADMISSION_EXEMPT, "no replicas");
}

static void a_holder_blocks_other_online_nodes_and_its_own_successor(void **state)
{
        (void)state;
        holder = (struct doc_drain){.broker = 100, .state = "draining", .id = "k-broker-0/u1/abc/0123"};
        cluster.common.holders.n = 1;
        assert_answer(read_cluster("k-broker-1", READY RUNNING), ADMISSION_WAITS,
                      "node 100 holds the drain slot");
        assert_int_equal(read_cluster("k-controller-2", READY RUNNING), ADMISSION_DRAIN);
        assert_int_equal(read_cluster("k-broker-0", READY RUNNING), ADMISSION_DRAIN);
        holder.id = "k-broker-0/u0/abc/0123";
        assert_int_equal(read_cluster("k-broker-0", READY RUNNING), ADMISSION_END_PREVIOUS);
        assert_string_equal(a.previous, holder.id);
}

static void only_a_verdict_or_an_offline_node_allows_the_stop(void **state)
{
        static struct drain_details details;
        struct controller_result r = {
                .reply = {.kind = RESPONSE_OK, .state = CONTROLLER_DRAINING, .remaining = 4},
                .details = &details,
                .message = ""};

        (void)state;
        assert_int_equal(read_cluster("k-broker-0", READY RUNNING), ADMISSION_DRAIN);
        assert_answer(admission_on_drain(&a, &r), ADMISSION_WAITS, "4 leader partitions remain");
        r.reply.state = CONTROLLER_CLEARED;
        r.reply.ruling = (struct ruling){RULING_WAIT, CAUSE_REPLICAS, GAP_UNSAFE};
        assert_answer(admission_on_drain(&a, &r), ADMISSION_WAITS, "not safe");
        r.reply.ruling = (struct ruling){RULING_GO, CAUSE_TOO_FEW_VOTERS, GAP_TOO_FEW_VOTERS};
        assert_answer(admission_on_drain(&a, &r), ADMISSION_CLEARED, "no voter to spare");
        r.reply.ruling = (struct ruling){.decision = RULING_GO};
        assert_answer(admission_on_drain(&a, &r), ADMISSION_CLEARED, "node 100 may stop");
        r.reply = (struct drain_reply){.kind = RESPONSE_WAIT,
                                       .ruling = {RULING_WAIT, CAUSE_REPLICAS, GAP_UNSAFE},
                                       .blocked_total = 5};
        drain_details_add(&details, "orders", 3, "");
        assert_answer(admission_on_drain(&a, &r), ADMISSION_WAITS,
                      "5 partitions would be offline or below min.insync.replicas, such as orders-3");
        r = (struct controller_result){.reply.kind = RESPONSE_DENIED, .message = "grant the ACL"};
        assert_answer(admission_on_drain(&a, &r), ADMISSION_WAITS, "grant the ACL");
        r.reply.kind = RESPONSE_UNKNOWN_NODE;
        assert_answer(admission_on_drain(&a, &r), ADMISSION_EXEMPT, "offline already");
}

static void a_fenced_broker_in_a_ready_pod_stops_with_a_warning(void **state)
{
        const struct controller_result r = {.reply = {.kind = RESPONSE_UNKNOWN_NODE, .has_replicas = true}};

        (void)state;
        assert_int_equal(read_cluster("k-broker-0", RUNNING), ADMISSION_DRAIN);
        assert_answer(admission_on_drain(&a, &r), ADMISSION_EXEMPT, "offline already");
        assert_int_equal(a.gap, GAP_NONE);
        assert_int_equal(read_cluster("k-broker-0", READY RUNNING), ADMISSION_DRAIN);
        assert_answer(admission_on_drain(&a, &r), ADMISSION_CLEARED, "has fenced broker 100");
        assert_int_equal(a.gap, GAP_RECORDS_AT_RISK);
        assert_answer(admission_on_reply(&a, ADMISSION_CHECK, &r, false), ADMISSION_CLEARED, "has fenced");
}

static void warnings_and_dry_runs_never_take_the_slot(void **state)
{
        struct doc_condition quorum = {"controller_quorum", "the quorum needs 2", STOP_WAIT_CATCH_UP,
                                       CAUSE_QUORUM};
        struct check_doc check = {.common.freshness = DOC_CURRENT, .conditions = {&quorum, 1}};

        (void)state;
        for (int dry = 0; dry < 2; dry++) {
                given("k-broker-0", false);
                a.review.dry_run = dry;
                a.policy.warn_only = !dry;
                assert_int_equal(read_pod("", READY RUNNING), ADMISSION_READ_CLUSTER);
                assert_int_equal(admission_on_cluster(&a, &cluster), ADMISSION_CHECK);
                assert_answer(admission_on_check(&a, &check), ADMISSION_WARNED, "the quorum needs 2");
        }
        quorum = (struct doc_condition){"", "compacted", STOP_WAIT_NEVER, CAUSE_SLOT_UNUSABLE};
        assert_answer(admission_on_check(&a, &check), ADMISSION_WARNED, "compacted");
        check.conditions.n = 0;
        assert_answer(admission_on_check(&a, &check), ADMISSION_CLEARED, "may stop");
}

static void a_single_replica_waits_without_the_slot(void **state)
{
        struct check_doc check = {.common.freshness = DOC_CURRENT};

        (void)state;
        a.policy.single = SINGLE_WAIT;
        assert_int_equal(read_pod("", READY RUNNING), ADMISSION_READ_BUDGETS);
        assert_int_equal(admission_on_cluster(&a, &cluster), ADMISSION_CHECK);
        assert_int_equal(admission_on_check(&a, &check), ADMISSION_DRAIN);
        check.risks[STOP_SINGLE_REPLICA].partitions = 2;
        assert_answer(admission_on_check(&a, &check), ADMISSION_WAITS, "single.replica.policy");
}

static void only_a_ready_new_pod_proves_a_restart(void **state)
{
        struct pod p = {.name = "k-0", .uid = "u1", .node = "n", .ready = true};
        char id[DRAIN_TEXT_MAX];
        struct pod_ref old;

        (void)state;
        pod_drain_id(&p, "nonce", id);
        assert_true(pod_of_drain(id, &old));
        assert_false(pods_replace(pod_list("k-0", "", READY RUNNING), &old));
        (void)snprintf(old.uid, sizeof(old.uid), "u0");
        assert_true(pods_replace(pod_list("k-0-x7k2p", "", READY RUNNING), &old));
        assert_false(pods_replace(pod_list("k-0", "", RUNNING), &old));
        assert_false(pods_replace(NULL, &old));
        assert_false(pod_of_drain("Zm9v_-", &old) || pod_of_drain("a/b/c", &old) ||
                     pod_of_drain("../b/c/d", &old));
}

static const struct finding *judge_pods(const char *const *names)
{
        static struct findings f;
        json_t *rows = parse("[]");

        for (f.n = 0; *names; names++)
                assert_int_equal(gate_doctor_add_pods(rows, pod_list(*names, "", READY RUNNING),
                                                      &a.policy.rules, &cluster),
                                 0);
        gate_doctor_judge_pods(rows, "app=k", &cluster, &f);
        return &f.items[f.n - 1];
}
#define JUDGE_PODS(...) judge_pods((const char *const[]){__VA_ARGS__, NULL})

static void the_doctor_requires_one_pod_per_node(void **state)
{
        (void)state;
        assert_int_equal(JUDGE_PODS("k-controller-0", "k-broker-0", "k-broker-1")->result, FINDING_OK);
        assert_contains(JUDGE_PODS("k-controller-0", "k-broker-0")->message, "no selected pod runs node 101");
        assert_contains(JUDGE_PODS("k-broker-1", "j-broker-1")->message, "both map to node 101");
        assert_contains(JUDGE_PODS("k-broker-5")->message, "pod k-broker-5 cannot be stopped");
        assert_contains(JUDGE_PODS(NULL)->message, "no running pod matches app=k");
        assert_contains(JUDGE_PODS(NULL)->fix, "pending");
}

static void the_probe_proves_the_webhook_and_hides_the_token(void **state)
{
        static struct findings f;
        struct gate_verdict v;

        (void)state;
        given("probe", false);
        a.review.dry_run = a.policy.warn_only = true;
        assert_int_equal(admission_begin(&a), ADMISSION_ANSWER);
        admission_verdict(&a, &v);
        assert_false(v.allow);
        gate_doctor_judge_probe(429, v.message, &f);
        assert_int_equal(f.items->result, FINDING_OK);
        gate_doctor_judge_probe(404, "pods \"probe\" not found", &f);
        assert_int_equal(f.items->result, FINDING_FAILED);
        gate_doctor_judge_probe(
                500, "failed calling webhook \"w\": Post \"https://g/v1/admissions/secret\": x509", &f);
        assert_string_equal(f.items->message, "the API server cannot call a webhook: x509");
        f.n = 0;
        gate_doctor_judge_probe(500,
                                "failed calling webhook \"w\": Post \"https://g/v1/admissions/secret\": no "
                                "endpoints available for service \"g\"",
                                &f);
        assert_int_equal(f.items->result, FINDING_FAILED);
        assert_string_equal(f.items->message,
                            "a webhook has no ready replica: no endpoints available for service \"g\"");
        assert_contains(f.items->fix, "do not start");
}

/* An eviction of @pod, up to the cluster's response. */
static enum admission_action evict_beside(const char *pod, const json_t *peers, const struct grants *grants)
{
        given(pod, false);
        a.policy.grants = grants;
        assert_int_equal(admission_on_pods(&a, pod_list(pod, "", READY RUNNING)), ADMISSION_READ_PEERS);
        assert_int_equal(admission_on_peers(&a, peers), ADMISSION_READ_BUDGETS);
        return admission_on_cluster(&a, &cluster);
}

static void an_unused_grant_passes_to_another_pod_first(void **state)
{
        static const enum admission_action own[] = {ADMISSION_DRAIN, ADMISSION_ANSWER, ADMISSION_ANSWER,
                                                    ADMISSION_REVOKE};
        static const enum admission_action rival[] = {ADMISSION_ANSWER, ADMISSION_ANSWER, ADMISSION_REVOKE,
                                                      ADMISSION_REVOKE};
        static struct grants grants;
        const json_t *running = pod_list("k-broker-0", "", READY RUNNING);

        (void)state;
        holder = (struct doc_drain){.broker = 100, .state = "draining", .id = "k-broker-0/u1/abc/0123"};
        cluster.common.holders.n = 1;
        for (int64_t phase = GRANT_FRESH; phase <= GRANT_ABANDONED; phase++) {
                grants_note(&grants, holder.id, 1 + phase * GRANT_PHASE_MS);
                assert_int_equal(evict_beside("k-broker-0", running, &grants), own[phase]);
                assert_int_equal(evict_beside("k-broker-1", running, &grants), rival[phase]);
        }
        assert_int_equal(a.revoked, 100);
        assert_int_equal(admission_on_reply(&a, ADMISSION_REVOKE,
                                            &(struct controller_result){.reply.kind = RESPONSE_OK}, false),
                         ADMISSION_READ_PEERS);
        assert_answer(evict_beside("k-broker-1",
                                   pod_list("k-broker-0", "'deletionTimestamp':'now',", RUNNING), &grants),
                      ADMISSION_WAITS, "holds the drain slot");
        assert_answer(evict_beside("k-broker-1", NULL, &grants), ADMISSION_WAITS, "holds the drain slot");
        holder.state = "down";
        assert_answer(evict_beside("k-broker-1", running, &grants), ADMISSION_WAITS, "holds the drain slot");
}

static void pods_on_one_node_are_judged_together_and_share_the_slot(void **state)
{
        const json_t *stranded = pod_list("k-broker-0", "", "'conditions':[{'reason':'Unschedulable'}]");
        struct doc_condition voters = {"", "", STOP_WAIT_NEVER, CAUSE_TOO_FEW_VOTERS};
        struct check_doc check = {.common.freshness = DOC_CURRENT, .conditions = {&voters, 0}};
        static char id[DRAIN_TEXT_MAX];

        (void)state;
        assert_int_equal(evict_beside("k-broker-0", pod_list("k-controller-0", "", RUNNING), NULL),
                         ADMISSION_DRAIN);
        assert_true(a.host.scope == HOST_MAY_GO_DOWN && a.host.n_neighbours == 1 &&
                    a.host.neighbours[0] == 0);
        pod_drain_id(&a.pod, "nonce", id);
        holder = (struct doc_drain){.broker = 100, .state = "down", .id = id};
        cluster.common.holders.n = 1;
        assert_answer(evict_beside("k-controller-0", pod_list("k-broker-0", "", RUNNING), NULL),
                      ADMISSION_WAITS, "holds the drain slot");
        assert_int_equal(evict_beside("k-controller-0", stranded, NULL), ADMISSION_CHECK);
        assert_true(host_stop_includes(&a.host, 100));
        assert_int_equal(admission_on_check(&a, &check), ADMISSION_DRAIN);
        check.conditions.n = 1;
        /* It is the only controller, so no later stop would be safer. */
        assert_int_equal(admission_on_check(&a, &check), ADMISSION_DRAIN);
        members[2].roles = "broker,controller";
        assert_int_equal(evict_beside("k-controller-0", stranded, NULL), ADMISSION_CHECK);
        assert_answer(admission_on_check(&a, &check), ADMISSION_WAITS, "cannot stop together");
        pod_drain_id(&(struct pod){.name = "k-broker-0", .uid = "u0", .node = "other"}, "nonce", id);
        assert_answer(evict_beside("k-controller-0", stranded, NULL), ADMISSION_WAITS,
                      "holds the drain slot");
}

static void a_fault_of_the_gate_does_not_exempt_an_unready_pod(void **state)
{
        const struct controller_result denied = {.reply.kind = RESPONSE_DENIED, .message = "grant the ACL"};

        (void)state;
        assert_int_equal(admission_on_pods(&a, pod_list("k-broker-0", "", RUNNING)), ADMISSION_READ_PEERS);
        assert_int_equal(admission_on_peers(&a, NULL), ADMISSION_READ_BUDGETS);
        assert_int_equal(admission_on_budgets(&a, NULL), ADMISSION_READ_CLUSTER);
        assert_answer(admission_on_reply(&a, ADMISSION_READ_CLUSTER, &denied, false), ADMISSION_WAITS, "ACL");
        assert_answer(admission_on_reply(&a, ADMISSION_DRAIN, &denied, false), ADMISSION_WAITS, "ACL");
}

static void one_lost_connection_does_not_exempt_an_unready_pod(void **state)
{
        static const enum admission_action queries[] = {ADMISSION_READ_CLUSTER, ADMISSION_CHECK,
                                                        ADMISSION_DRAIN};
        static const enum contact contacts[] = {CONTACT_REFUSED, CONTACT_RESET, CONTACT_HANGS};

        (void)state;
        for (size_t q = 0; q < ARRAY_SIZE(queries); q++) {
                for (size_t e = 0; e < ARRAY_SIZE(contacts); e++) {
                        const struct controller_result lost = {
                                .error = -EIO, .contact = contacts[e], .message = "lost"};

                        given("k-broker-0", true);
                        assert_int_equal(read_pod("", RUNNING), ADMISSION_READ_CLUSTER);
                        if (contacts[e] != CONTACT_HANGS)
                                assert_int_equal(admission_on_reply(&a, queries[q], &lost, false),
                                                 queries[q]);
                        assert_answer(admission_on_reply(&a, queries[q], &lost, false), ADMISSION_EXEMPT,
                                      "not ready");
                }
        }
}

static void a_pod_with_two_budgets_takes_no_slot(void **state)
{
        static const char budget[] = "{'spec':{'selector':{}},'status':{'disruptionsAllowed':1}}";

        (void)state;
        assert_int_equal(read_pod("", READY RUNNING), ADMISSION_READ_BUDGETS);
        assert_answer(admission_on_budgets(&a, parse("{'items':[%s,%s]}", budget, budget)), ADMISSION_WAITS,
                      "two disruption budgets");
}

static void another_cluster_in_the_namespace_does_not_match(void **state)
{
        (void)state;
        assert_contains(map("j-broker-0", "").why.text, "another pod");
}

static void the_doctor_finds_a_pod_that_fails_open(void **state)
{
        json_t *rows = parse("[{'pod': 'k-0'}, {'pod': 'quorum-0'}]");
        static struct findings f;

        (void)state;
        gate_doctor_judge_names(rows, "", &f);
        gate_doctor_judge_names(rows, "^((k|quorum)-[0-9]+)$", &f);
        assert_int_equal(f.n, 0);
        gate_doctor_judge_names(rows, "^(.+-[0-9]+)$", &f);
        assert_int_equal(f.items[0].result, FINDING_WARNING);
        gate_doctor_judge_names(rows, "^(k-[0-9]+)$", &f);
        assert_int_equal(f.items[0].result, FINDING_FAILED);
        assert_contains(f.items[0].message, "pod quorum-0 does not match");
        gate_doctor_judge_names(rows, "(", &f);
        assert_contains(f.items[0].message, "not an extended regular expression");
}

static void a_replacement_is_known_by_its_node_id(void **state)
{
        static const char pending[] = "'conditions':[{'reason':'Unschedulable'}]";
        static char id[DRAIN_TEXT_MAX];

        (void)state;
        pod_drain_id(&(struct pod){.name = "k-100-aaaaa", .uid = "u0", .node = "n"}, "nonce", id);
        holder = (struct doc_drain){.broker = 100, .state = "down", .id = id};
        cluster.common.holders.n = 1;
        assert_int_equal(evict_beside("k-controller-0",
                                      pod_list("k-100-bbbbb", "'labels':{'id':'100'},", pending), NULL),
                         ADMISSION_CHECK);
        assert_answer(evict_beside("k-controller-0",
                                   pod_list("k-101-bbbbb", "'labels':{'id':'101'},", pending), NULL),
                      ADMISSION_WAITS, "holds the drain slot");
}

static void an_installation_is_proven_in_both_directions(void **state)
{
        static struct findings f;

        (void)state;
        findings_add(&f, "credentials", FINDING_OK, "", "ok");
        assert_false(gate_doctor_proves_installation(&f, false));
        findings_add(&f, "mapping", FINDING_OK, "", "ok");
        findings_add(&f, "brokers", FINDING_FAILED, "restart it", "one hangs");
        gate_doctor_judge_scope(false, &f);
        assert_int_equal(findings_count(&f, FINDING_WARNING), 1);
        assert_true(gate_doctor_proves_installation(&f, false));
        assert_false(gate_doctor_proves_installation(&f, true));
        gate_doctor_judge_probe(429, ADMISSION_PROBE_MESSAGE, &f);
        assert_true(gate_doctor_proves_installation(&f, true));
        findings_add(&f, "rights", FINDING_FAILED, "grant it", "denied");
        assert_false(gate_doctor_proves_installation(&f, true));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                TEST(each_method_finds_the_node),
                TEST(a_replacement_is_known_by_its_node_id),
                TEST(an_installation_is_proven_in_both_directions),
                TEST(an_unused_grant_passes_to_another_pod_first),
                TEST(pods_on_one_node_are_judged_together_and_share_the_slot),
                TEST(a_fault_of_the_gate_does_not_exempt_an_unready_pod),
                TEST(one_lost_connection_does_not_exempt_an_unready_pod),
                TEST(a_pod_with_two_budgets_takes_no_slot),
                TEST(another_cluster_in_the_namespace_does_not_match),
                TEST(methods_that_disagree_give_no_node),
                TEST(a_shared_address_needs_another_method),
                TEST(the_doctor_finds_a_pod_that_fails_open),
                TEST(name_rules_are_validated),
                TEST(a_review_of_a_deletion_names_its_pod),
                TEST(other_pods_are_foreign),
                TEST(repairs_and_overrides_need_no_kafka),
                TEST(the_removal_of_a_cluster_is_exempt),
                TEST(a_pod_that_its_budget_rejects_takes_no_slot),
                TEST(a_terminating_pod_delays_other_stops_while_its_node_is_online),
                TEST(a_terminating_pod_that_may_be_any_node_delays_other_stops),
                TEST(an_unknown_node_or_cluster_stops_only_unready_pods),
                TEST(only_an_empty_broker_skips_the_slot),
                TEST(a_holder_blocks_other_online_nodes_and_its_own_successor),
                TEST(only_a_verdict_or_an_offline_node_allows_the_stop),
                TEST(a_fenced_broker_in_a_ready_pod_stops_with_a_warning),
                TEST(warnings_and_dry_runs_never_take_the_slot),
                TEST(a_single_replica_waits_without_the_slot),
                TEST(only_a_ready_new_pod_proves_a_restart),
                TEST(the_doctor_requires_one_pod_per_node),
                TEST(the_probe_proves_the_webhook_and_hides_the_token),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
