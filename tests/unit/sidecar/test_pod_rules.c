/* What Kubernetes' objects say about a stopping pod, a scale-down and a crashing container. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "kube/api_retry_core.h"
#include "kube/fate_core.h"
#include "kube/scale_core.h"

#define OWNER     "'ownerReferences':[{'apiVersion':'apps/v1','kind':'StatefulSet','name':'k'}]"
#define NAME      "'name':'k-1','namespace':'prod','uid':'u'"
#define POD(more) "{'spec':{'subdomain':'brokers'},'metadata':{" NAME more "}}"
#define DELETED   "'deletionTimestamp':'2026-01-01T00:00:00Z'"
#define SIBLING   "k-12.brokers.prod.svc.cluster.local"

/* Takes JSON with single quotes, or NULL. */
static json_t *parse(const char *text)
{
        cleanup_with(freep) char *copy = strdup(text ?: "");

        for (char *c = copy; c && *c; c++)
                if (*c == '\'')
                        *c = '"';
        return text ? json_loads(copy, 0, NULL) : NULL;
}

static void only_the_objects_decide_a_pods_fate(void **state)
{
        static const struct {
                const char *set, *namespace, *pod, *other_broker;
                int status;
                enum pod_fate fate;
        } cases[] = {
                {"{'spec':{'replicas':3}}", "{}", POD("," OWNER), SIBLING, 200, FATE_RETURNS},
                {"{'spec':{'replicas':1}}", "{}", POD("," OWNER), SIBLING, 200, FATE_UNKNOWN},
                {"{'spec':{'replicas':1,'ordinals':{'start':1}}}", "{}", NULL, SIBLING, 200, FATE_RETURNS},
                {"{'spec':{'replicas':0}}", "{}", POD("," OWNER), SIBLING, 200, FATE_CLUSTER_ENDS},
                {"{'spec':{'replicas':0}}", "{}", POD("," OWNER), "kafka-4.example", 200, FATE_MAY_END},
                {"{'spec':{'replicas':0}}", "{}", POD("," OWNER), "k-0.brokers.test.svc", 200, FATE_MAY_END},
                {"{'spec':{'replicas':0}}", "{}", POD("," OWNER), NULL, 200, FATE_MAY_END},
                {"{'spec':{'replicas':3}}", "{'metadata':{" DELETED "}}", POD("," OWNER), SIBLING, 200,
                 FATE_CLUSTER_ENDS},
                {"{'metadata':{" DELETED "}}", "{}", POD("," OWNER), SIBLING, 200, FATE_CLUSTER_ENDS},
                {"{'metadata':{" DELETED ",'finalizers':['orphan']}}", "{}", POD("," OWNER), SIBLING, 200,
                 FATE_UNKNOWN},
                {NULL, "{}", POD("," OWNER), SIBLING, 404, FATE_CLUSTER_ENDS},
                {NULL, "{}", POD(""), SIBLING, 404, FATE_UNKNOWN},
                {NULL, NULL, NULL, SIBLING, 401, FATE_UNKNOWN},
                {NULL, NULL, NULL, SIBLING, 403, FATE_UNKNOWN},
                {NULL, NULL, NULL, SIBLING, 500, FATE_UNKNOWN},
                {NULL, NULL, NULL, SIBLING, 0, FATE_UNKNOWN},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *set = parse(cases[i].set), *namespace = parse(cases[i].namespace),
                            *pod = parse(cases[i].pod);
                struct doc_member members[] = {{.host = "k-1.brokers.prod.svc"},
                                               {.host = cases[i].other_broker}};
                const struct cluster_doc cluster = {.common.freshness = DOC_CURRENT, .brokers = {members, 2}};
                const struct fate_facts facts = {.set = {cases[i].status, set},
                                                 .namespace.json = namespace,
                                                 .pod.json = pod,
                                                 .ordinal = 1,
                                                 .cluster = cases[i].other_broker ? &cluster : NULL};

                if (fate_judge(&facts) != cases[i].fate)
                        fail_msg("case %zu has fate %d", i, (int)fate_judge(&facts));
        }
}

static struct gate_review update(int before, int after)
{
        json_auto_t *o = json_pack("{s:s, s:s, s:{s:s, s:s, s:s, s:s, s:{s:s}, s:{s:{s:i}}, s:{s:{s:i}}}}",
                                   "kind", "AdmissionReview", "apiVersion", "admission.k8s.io/v1", "request",
                                   "uid", "u", "operation", "UPDATE", "namespace", "prod", "name", "k",
                                   "resource", "resource", "statefulsets", "oldObject", "spec", "replicas",
                                   before, "object", "spec", "replicas", after);
        cleanup_with(freep) char *text = json_dumps(o, 0);
        struct gate_review review;
        char error[128];

        assert_int_equal(gate_review_parse(text, strlen(text), &review, error), 0);
        return review;
}

static void only_a_partial_scale_down_removes_brokers(void **state)
{
        const struct gate_review down = update(5, 3), up = update(3, 5), stop = update(3, 0);

        (void)state;
        assert_true(scale_removes_brokers(&down, "prod/k"));
        assert_int_equal(scale_next_removed(&down, -1), 3);
        assert_int_equal(scale_next_removed(&down, 3), 4);
        assert_int_equal(scale_next_removed(&down, 4), -1);
        assert_false(scale_removes_brokers(&down, "prod/other"));
        assert_false(scale_removes_brokers(&up, "prod/k"));
        assert_false(scale_removes_brokers(&stop, "prod/k"));
}

static void the_first_ordinal_decides_which_brokers_are_removed(void **state)
{
        json_auto_t *set = parse("{'spec':{'replicas':4,'ordinals':{'start':10}}}");
        struct gate_review review = update(4, 3);

        (void)state;
        scale_locate(&review, set);
        assert_int_equal(scale_next_removed(&review, -1), 13);
        review.ordinals_after = (struct ordinals){11, 13};
        assert_int_equal(scale_next_removed(&review, -1), 10);
        assert_int_equal(scale_next_removed(&review, 10), 13);
        review.ordinals_after = (struct ordinals){11, 20};
        assert_true(scale_removes_brokers(&review, "prod/k"));
}

static void a_rejection_counts_only_after_it_has_lasted(void **state)
{
        struct api_retry r = {0};

        (void)state;
        assert_int_equal(api_retry_judge(&r, 403, 0), API_RETRY);
        assert_int_equal(api_retry_judge(&r, 401, API_REJECTION_MS - 1), API_RETRY);
        assert_int_equal(api_retry_judge(&r, 403, API_REJECTION_MS), API_REJECTED);
        assert_int_equal(api_retry_judge(&r, 404, 40000), API_FINAL);
        assert_int_equal(api_retry_judge(&r, 429, 50000), API_RETRY);
        assert_int_equal(api_retry_judge(&r, 503, 60000), API_RETRY);
        assert_int_equal(api_retry_judge(&r, 0, 70000), API_RETRY);
        assert_int_equal(api_retry_judge(&r, 403, 200000), API_RETRY);
}

static void a_scale_down_needs_proof_that_a_broker_has_no_replicas(void **state)
{
        const struct gate_review review = update(5, 3);
        struct document doc = {.broker = {.common.freshness = DOC_CURRENT}};
        const struct controller_result found = {.doc = &doc, .message = ""},
                                       silence = {.message = "timed out"};
        struct gate_verdict v;

        (void)state;
        assert_true(scale_broker_is_empty(&found));
        assert_true(scale_broker_is_empty(&(struct controller_result){.reply.kind = RESPONSE_UNKNOWN_NODE}));
        assert_false(scale_broker_is_empty(&silence));
        scale_refuse(&review, 0, 3, &silence, &v);
        assert_non_null(strstr(v.message, "cannot tell whether broker 3 has replicas: timed out"));

        doc.broker.replicas = 7;
        assert_false(scale_broker_is_empty(&found));
        scale_refuse(&review, 100, 104, &found, &v);
        assert_false(v.allow);
        assert_non_null(
                strstr(v.message, "kubectl -n prod exec k-0 -c broker -- stepdown decommission 103,104"));

        doc.broker = (struct broker_doc){.common.freshness = DOC_NO_ZOOKEEPER};
        assert_false(scale_broker_is_empty(&found));
}

#define CRASH "{'terminated':{'exitCode':1,'reason':'Error','message':'a\\nerror: no disk\\nstopped\\n'}}"
#define WITH_BROKER(s) "{'metadata':{" NAME "},'status':{'containerStatuses':[{'name':'broker'," s "}]}}"

static void a_crashing_container_reports_its_own_error(void **state)
{
        json_auto_t *ended = parse(WITH_BROKER("'state':" CRASH));
        json_auto_t *waits =
                parse(WITH_BROKER("'state':{'waiting':{'reason':'CrashLoopBackOff'}},'lastState':" CRASH));
        json_auto_t *runs = parse(WITH_BROKER("'state':{'running':{}},'lastState':" CRASH));
        struct pod pod;

        (void)state;
        for (int i = 0; i < 2; i++) {
                assert_int_equal(pod_parse(i ? waits : ended, &pod), 0);
                assert_true(pod.crashed);
                assert_string_equal(pod.stuck,
                                    "container broker exited with status 1 (Error): error: no disk");
        }
        assert_int_equal(pod_parse(runs, &pod), 0);
        assert_string_equal(pod.stuck, "");
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(only_the_objects_decide_a_pods_fate),
                cmocka_unit_test(only_a_partial_scale_down_removes_brokers),
                cmocka_unit_test(the_first_ordinal_decides_which_brokers_are_removed),
                cmocka_unit_test(a_rejection_counts_only_after_it_has_lasted),
                cmocka_unit_test(a_scale_down_needs_proof_that_a_broker_has_no_replicas),
                cmocka_unit_test(a_crashing_container_reports_its_own_error),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
