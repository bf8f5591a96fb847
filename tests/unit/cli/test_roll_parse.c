/* What a rolling restart reads: the controller's forecast, its own file, pods. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "cli/roll/kube_api.h"
#include "cli/roll/roll_check.h"
#include "cli/roll/roll_record.h"
#include "cli/roll/roll_watch.h"

static json_t *parse(const char *text)
{
        json_t *o = json_loads(text, 0, NULL);

        assert_non_null(o);
        return o;
}

static struct roll_forecast forecast(const char *risks, const char *more, bool refuse_single)
{
        struct roll_forecast f;
        char text[2000];
        json_t *o;

        (void)snprintf(text, sizeof(text),
                       "{\"broker\":2,\"controller_available\":true,"
                       "\"leaders\":4,\"replicas\":9,\"estimate\":{\"ms\":5000},\"risks\":{%s}%s}",
                       risks, more);
        o = parse(text);
        assert_int_equal(roll_forecast_parse(o, roll_single_policy(refuse_single, SINGLE_IGNORE), &f), 0);
        json_decref(o);
        return f;
}

#define RISK(name, n, already, never, items)                                                                 \
        "\"" name "\":{\"partitions\":" #n ",\"already\":" #already ",\"goes_away\":{\"never\":" #never      \
        "},\"list\":[" items "]}"
#define ITEM(already, goes_away)                                                                             \
        "{\"topic\":\"t\",\"partition\":3,\"already\":" already ",\"goes_away\":\"" goes_away "\"}"

static void a_forecast_counts_what_a_stop_would_make_worse_and_waiting_would_not(void **state)
{
        struct roll_forecast f = forecast("", "", false);

        (void)state;
        assert_int_equal(f.result, ROLL_OK);
        assert_int_equal(f.leaders, 4);
        f = forecast(RISK("below_min_isr", 1, 0, 0, ITEM("false", "catch_up")), "", false);
        assert_int_equal(f.result, ROLL_NOT_YET);
        assert_non_null(
                strstr(f.why, "1 partition would be offline or below min.insync.replicas, e.g. [t,3]"));
        /* Already so, or never otherwise: the roll may be what mends it. */
        assert_int_equal(
                forecast(RISK("unavailable", 1, 1, 0, ITEM("true", "offline_return")), "", false).result,
                ROLL_OK);
        f = forecast(RISK("below_min_isr", 1, 0, 1, ITEM("false", "never")), "", false);
        assert_int_equal(f.result, ROLL_OK);
        assert_int_equal(f.never, 1);
        /* Beyond what is listed the totals count. */
        assert_int_equal(
                forecast(RISK("below_min_isr", 500, 300, 0, ITEM("true", "catch_up")), "", false).result,
                ROLL_NOT_YET);
}

static void single_replicas_and_a_budget_too_short_are_harm_when_they_count(void **state)
{
        struct roll_forecast f = forecast(RISK("single_replica", 2, 0, 2, ""), "", false);

        (void)state;
        assert_int_equal(f.result, ROLL_OK);
        assert_int_equal(f.single, 2);
        assert_int_equal(forecast(RISK("single_replica", 2, 0, 2, ""), "", true).result, ROLL_HARM);
        assert_int_equal(forecast("", ",\"budget\":{\"why\":\"too_short\"}", false).result, ROLL_HARM);
        assert_int_equal(forecast("", ",\"budget\":{\"why\":\"another_drain\"}", false).result, ROLL_OK);
        assert_int_equal(forecast("", ",\"zookeeper_available\":true", false).result, ROLL_OK);
        assert_int_equal(forecast("", ",\"zookeeper_available\":false", false).result, ROLL_NOT_YET);
}

#define PERMANENT(cause)                                                                                     \
        ",\"conditions\":[{\"message\":\"why\",\"goes_away\":\"never\",\"cause\":\"" cause "\"}]"

static void a_forecast_rejects_what_the_drain_would(void **state)
{
        struct roll_forecast f = forecast("", PERMANENT("slot_unusable"), false);

        (void)state;
        assert_int_equal(f.result, ROLL_HARM);
        assert_string_equal(f.why, "why");
        assert_int_equal(forecast("", PERMANENT("quorum_unknown"), false).result, ROLL_HARM);
        assert_int_equal(forecast("", PERMANENT("too_few_voters"), false).result, ROLL_OK);
        assert_int_equal(forecast("", ",\"cluster_shutdown\":true", false).result, ROLL_NOT_YET);
        assert_int_equal(forecast("", ",\"ruling\":\"wait\",\"ruling_cause\":\"new\"", false).result,
                         ROLL_NOT_YET);
}

static void what_is_no_answer_is_refused(void **state)
{
        static const char *const none[] = {
                "{}", "{\"brokers\":[],\"controller\":1}",
                "{\"brokers\":[{\"id\":1}],\"controller\":1,\"under_replicated\":0,\"offline\":0}",
                "{\"brokers\":[{\"id\":-1,\"epoch\":1}],\"controller\":1}",
                "{\"brokers\":{},\"controller\":1,\"under_replicated\":0,\"offline\":0}"};
        struct roll_forecast f;
        struct roll_look look;
        struct document d;
        int64_t life;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(none); i++) {
                json_t *o = parse(none[i]);

                assert_true(document_parse(DRIVER_CLUSTER, o, &d) < 0 ||
                            roll_read_cluster(&d.cluster, &look) < 0);
                document_done(&d);
                assert_int_equal(document_parse(DRIVER_BROKER, o, &d), -EBADMSG);
                assert_int_equal(roll_parse_life(o, 2, &life), -EBADMSG);
                assert_int_equal(roll_forecast_parse(o, SINGLE_IGNORE, &f), -EBADMSG);
                json_decref(o);
        }
}

static void a_life_is_told_by_its_start_and_only_by_the_broker_itself(void **state)
{
        json_t *o = parse("{\"broker\":2,\"pid\":1,\"started_ms\":1700000000000}"),
               *old = parse("{\"broker\":2,\"pid\":9}");
        int64_t life;

        (void)state;
        assert_int_equal(roll_parse_life(o, 2, &life), 0);
        assert_int_equal(life, 1700000000000);
        assert_int_equal(roll_parse_life(o, 3, &life), -EBADMSG);
        assert_int_equal(roll_parse_life(old, 2, &life), 0);
        assert_int_equal(life, 9);
        json_decref(o);
        json_decref(old);
}

static void a_record_comes_back_as_it_was_written(void **state)
{
        struct roll_record *r = calloc(1, sizeof(*r)), *back = calloc(1, sizeof(*back));
        char *text, *again;

        (void)state;
        assert_true(r && back);
        memcpy(r->id, "abc", 4);
        r->options = parse("{\"restart\":\"x\"}");
        r->roll.n = 2;
        r->roll.trouble = ROLL_BROKER_GONE;
        r->roll.brokers[0] =
                (struct roll_broker){.id = 1, .ours = true, .phase = ROLL_CHANGING, .life = 5, .epoch = 6};
        r->roll.brokers[1] = (struct roll_broker){.id = 2, .unclean = true};
        memcpy(r->notes[0].host, "h1", 3);
        r->notes[0].running = (struct command_process){.pid = 12, .born = 34};
        text = roll_record_format(r);
        assert_int_equal(roll_record_parse(text, strlen(text), back), 0);
        again = roll_record_format(back);
        assert_string_equal(text, again);
        roll_record_done(back);
        for (size_t cut = 0; cut < strlen(text) - 1; cut++)
                assert_int_equal(roll_record_parse(text, cut, back), -EBADMSG);
        free(text);
        free(again);
        roll_record_done(r);
        free(r);
        free(back);
}

static void a_pod_says_who_owns_it_and_why_it_does_not_start(void **state)
{
        json_t *o = parse(
                "{\"metadata\":{\"name\":\"broker-0\",\"uid\":\"u1\",\"labels\":{\"controller-revision-"
                "hash\":\"r2\"},"
                "\"ownerReferences\":[{\"uid\":\"x\"},{\"uid\":\"s1\",\"controller\":true}]},"
                "\"status\":{\"phase\":\"Pending\",\"podIP\":\"10.0.0.5\",\"containerStatuses\":[{\"state\":{"
                "\"waiting\":{\"reason\":\"ImagePullBackOff\",\"message\":\"no such image\"}}}]}}");
        struct pod p;

        (void)state;
        assert_int_equal(pod_parse(o, &p), 0);
        assert_string_equal(p.owner, "s1");
        assert_string_equal(p.revision, "r2");
        assert_string_equal(p.stuck, "ImagePullBackOff: no such image");
        assert_false(p.started || p.terminating);
        assert_true(pod_is_at(&p, "broker-0.brokers.ns.svc.cluster.local") && pod_is_at(&p, "10.0.0.5"));
        assert_false(pod_is_at(&p, "broker-01.brokers") || pod_is_at(&p, "10.0.0.51"));
        json_decref(o);
}

static void a_host_in_another_namespace_does_not_match(void **state)
{
        json_t *o = parse("{\"metadata\":{\"name\":\"b-0\",\"uid\":\"u\",\"namespace\":\"prod\"},"
                          "\"spec\":{\"subdomain\":\"brokers\"}}");
        struct pod p;

        (void)state;
        assert_int_equal(pod_parse(o, &p), 0);
        assert_true(pod_is_at(&p, "b-0.brokers.prod.svc"));
        assert_true(pod_is_at(&p, "b-0.brokers"));
        assert_true(pod_is_at(&p, "b-0.example.com"));
        assert_false(pod_is_at(&p, "b-0.brokers.test"));
        assert_false(pod_is_at(&p, "b-0.brokers.prod2.svc"));
        assert_false(pod_is_at(&p, "b-0.other.test.svc.cluster.local"));
        json_decref(o);
}

/* Kubernetes has native sidecars among the init containers; the broker's waits behind it. */
static void a_pod_whose_sidecar_cannot_start_is_stuck(void **state)
{
        json_t *o = parse(
                "{\"metadata\":{\"name\":\"broker-0\",\"uid\":\"u1\"},\"status\":{\"phase\":\"Pending\","
                "\"initContainerStatuses\":[{\"state\":{\"waiting\":{\"reason\":\"ImagePullBackOff\","
                "\"message\":\"no such image\"}}}],"
                "\"containerStatuses\":[{\"state\":{\"waiting\":{\"reason\":\"PodInitializing\"}}}]}}");
        struct pod p;

        (void)state;
        assert_int_equal(pod_parse(o, &p), 0);
        assert_string_equal(p.stuck, "ImagePullBackOff: no such image");
        json_decref(o);
}

static void a_stateful_set_says_which_pods_are_its_own(void **state)
{
        json_t *o =
                parse("{\"metadata\":{\"uid\":\"s1\"},\"spec\":{\"updateStrategy\":{\"type\":\"OnDelete\"},"
                      "\"selector\":{\"matchLabels\":{\"app.kubernetes.io/name\":\"b\",\"x\":\"y\"}}},"
                      "\"status\":{\"updateRevision\":\"r2\"}}");
        struct kube_set s;

        (void)state;
        assert_int_equal(kube_parse_set(o, &s), 0);
        assert_true(s.on_delete);
        assert_string_equal(s.selector, "app.kubernetes.io%2Fname%3Db%2Cx%3Dy");
        (void)json_object_del(json_object_get(o, "status"), "updateRevision");
        assert_int_equal(kube_parse_set(o, &s), -EBADMSG);
        json_decref(o);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_forecast_counts_what_a_stop_would_make_worse_and_waiting_would_not),
                cmocka_unit_test(single_replicas_and_a_budget_too_short_are_harm_when_they_count),
                cmocka_unit_test(a_forecast_rejects_what_the_drain_would),
                cmocka_unit_test(what_is_no_answer_is_refused),
                cmocka_unit_test(a_life_is_told_by_its_start_and_only_by_the_broker_itself),
                cmocka_unit_test(a_record_comes_back_as_it_was_written),
                cmocka_unit_test(a_host_in_another_namespace_does_not_match),
                cmocka_unit_test(a_pod_says_who_owns_it_and_why_it_does_not_start),
                cmocka_unit_test(a_pod_whose_sidecar_cannot_start_is_stuck),
                cmocka_unit_test(a_stateful_set_says_which_pods_are_its_own),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
