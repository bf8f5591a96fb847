/* What the eviction gate says, and when (L8). */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "kube/gate_core.h"

#define REVIEW(members)                                                                                      \
        "{\"kind\":\"AdmissionReview\",\"apiVersion\":\"admission.k8s.io/v1\",\"request\":{\"uid\":\"u-1\"," \
        "\"resource\":{\"resource\":\"pods\"},\"subResource\":\"eviction\",\"operation\":"                   \
        "\"CREATE\"," members "}}"

static struct gate_review parse(const char *text)
{
        struct gate_review r;
        char error[128];

        assert_int_equal(gate_review_parse(text, strlen(text), &r, error), 0);
        return r;
}

static struct gate_verdict decide(const struct controller_result *result, bool patience_over)
{
        struct gate_heard h = {.broker = 2, .result = result, .patience_over = patience_over};
        struct gate_verdict v;

        gate_decide(&h, &v);
        return v;
}

static struct gate_verdict decide_on(enum controller_drain_state state, int32_t remaining)
{
        static const struct drain_details details;
        const struct drain_reply a = {.kind = RESPONSE_OK,
                                      .state = state,
                                      .remaining = remaining,
                                      .drain_id = "d",
                                      .ruling.decision = RULING_GO};

        return decide(&(struct controller_result){.reply = a, .details = &details, .message = ""}, false);
}

static void assert_waits(const struct gate_verdict *v, const char *part)
{
        assert_false(v->allow);
        assert_int_equal(v->code, 429);
        if (!strstr(v->message, part))
                fail_msg("'%s' is not in '%s'", part, v->message);
}

static void a_pod_of_the_set_is_the_broker_of_its_number(void **state)
{
        struct gate_review r = parse(REVIEW("\"namespace\":\"prod\",\"name\":\"stepdown-12\",\"dryRun\":true,"
                                            "\"userInfo\":{\"username\":\"admin\"}"));

        (void)state;
        assert_string_equal(r.user, "admin");
        assert_true(r.dry_run);
        assert_int_equal(gate_broker(&r, "prod/stepdown"), 12);
        assert_int_equal(gate_broker(&r, "prod/step"), -1);
        assert_int_equal(gate_broker(&r, "prod/stepdown-1"), -1);
        assert_int_equal(gate_broker(&r, "pro/stepdown"), -1);
        assert_int_equal(gate_broker(&r, "production/stepdown"), -1);
        r = parse(REVIEW("\"namespace\":\"prod\",\"object\":{\"metadata\":{\"name\":\"stepdown-3\"}}"));
        assert_int_equal(gate_broker(&r, "prod/stepdown"), 3); /* the request itself need not name it */
        r = parse(REVIEW("\"namespace\":\"prod\",\"name\":\"stepdown-3x\""));
        assert_int_equal(gate_broker(&r, "prod/stepdown"), -1);
}

static void hostile_bodies_are_refused_with_a_sentence(void **state)
{
        static const char *const bad[] = {
                "",
                "null",
                "[]",
                "{}",
                "{\"kind\":\"AdmissionReview\"}",
                "{\"kind\":\"AdmissionReview\",\"apiVersion\":\"admission.k8s.io/v1\"}",
                "{\"kind\":\"AdmissionReview\",\"apiVersion\":\"admission.k8s.io/v1\",\"request\":{}}",
                "{\"kind\":\"AdmissionReview\",\"apiVersion\":\"admission.k8s.io/"
                "v1beta1\",\"request\":{\"uid\":\"1\"}}",
                REVIEW("\"name\":7"),
                REVIEW("\"name\":\"a\",\"name\":\"b\""),
                REVIEW("\"namespace\":"
                       "\"0123456789012345678901234567890123456789012345678901234567890123456789\""),
        };
        struct gate_review r;
        char error[128];

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
                error[0] = '\0';
                assert_int_equal(gate_review_parse(bad[i], strlen(bad[i]), &r, error), -EBADMSG);
                assert_true(error[0] != '\0');
        }
}

static void L1_only_zero_lets_it_go(void **state)
{
        struct gate_verdict v = decide_on(CONTROLLER_DRAINING, 12);

        (void)state;
        assert_waits(&v, "12 leader partitions remain");
        v = decide_on(CONTROLLER_INCOMPLETE, 1);
        assert_waits(&v, "1 leader partition remains");
        v = decide_on(CONTROLLER_DRAINING, 0);
        assert_waits(&v, "is leaving the ISRs");
        assert_true(decide_on(CONTROLLER_DRAINED, 0).allow);
        assert_true(decide_on(CONTROLLER_CLUSTER_STOP, 7).allow);
}

static void another_broker_or_an_unsafe_moment_is_waited_for(void **state)
{
        struct controller_result r = {.reply = {.kind = RESPONSE_WAIT,
                                                .ruling = {RULING_WAIT, CAUSE_SLOT_HELD, GAP_NO_SLOT},
                                                .slot = {.held = true, .broker = 1, .state = "down"}},
                                      .message = ""};
        struct gate_verdict v = decide(&r, false);

        (void)state;
        assert_waits(&v, "broker 1 holds the drain slot (down)");
        r.reply.slot.broker = 2; /* its own, which another sidecar has begun a moment ago */
        v = decide(&r, false);
        assert_waits(&v, "has started");
        r.reply.ruling.cause = CAUSE_REPLICAS;
        r.reply.blocked_total = 4;
        v = decide(&r, false);
        assert_waits(&v, "4 partitions would be unavailable");
        r.has_cause = true;
        r.message = "broker 3 is unhealthy";
        v = decide(&r, false);
        assert_waits(&v, "cannot stop yet: broker 3 is unhealthy");
        assert_true(
                decide(&(struct controller_result){.reply.kind = RESPONSE_UNKNOWN_NODE, .message = ""}, false)
                        .allow);
}

/* L3: a missing right does not get better by waiting, but a new token may be on its way. */
static void a_refusal_for_good_ends_it(void **state)
{
        struct gate_verdict v = decide(&(struct controller_result){.reply.kind = RESPONSE_UNAUTHENTICATED,
                                                                   .message = "needs the token"},
                                       false);

        (void)state;
        assert_false(v.allow);
        assert_int_equal(v.code, 429);
        assert_int_equal(
                decide(&(struct controller_result){.reply.kind = RESPONSE_DENIED, .message = ""}, false).code,
                403);
        assert_non_null(strstr(v.message, "needs the token"));
        /* A proxy's rejection is no silence, which would let the eviction pass in the end. */
        assert_false(
                decide(&(struct controller_result){.reply.kind = RESPONSE_UNEXPECTED, .message = ""}, true)
                        .allow);
}

static void L5_silence_is_not_waited_for_without_end(void **state)
{
        struct controller_result down = {.reply.kind = RESPONSE_UNAVAILABLE, .message = "no quorum"};
        struct gate_verdict v = decide(NULL, false);
        struct evidence s = {0};

        (void)state;
        assert_waits(&v, "no controller is responding");
        v = decide(&down, false);
        assert_waits(&v, "no controller is responding");
        v = decide(NULL, true);
        assert_true(v.allow);
        assert_non_null(strstr(v.message, "without a drain"));

        for (int64_t at = 1000; at <= 61000; at += 5000) {
                evidence_note(&s, true, at);
                assert_int_equal(evidence_has_lasted(&s, 60000, at), at == 61000);
        }
        assert_false(evidence_has_lasted(&s, 60000, 9000000)); /* hours later is another time */
        evidence_note(&s, false, 62000);
        evidence_note(&s, true, 63000);
        assert_false(evidence_has_lasted(&s, 60000, 63000));
}

static void a_drain_is_renewed_and_else_begun(void **state)
{
        struct drain_reply a = {.kind = RESPONSE_OK, .state = CONTROLLER_DRAINING, .drain_id = "d"};

        (void)state;
        assert_int_equal(gate_next(&a), GATE_RENEW);
        a.state = CONTROLLER_NONE;
        assert_int_equal(gate_next(&a), GATE_START);
        a.state = CONTROLLER_WAITING; /* it waits only as long as it is asked for */
        assert_int_equal(gate_next(&a), GATE_START);
        a.state = CONTROLLER_CLUSTER_STOP;
        assert_int_equal(gate_next(&a), GATE_ANSWER);
        a = drain_reply_of(RESPONSE_DENIED);
        assert_int_equal(gate_next(&a), GATE_ANSWER);
}

static void an_eviction_after_a_forced_move_is_unprotected(void **state)
{
        struct controller_result r = {
                .reply = {.kind = RESPONSE_OK, .state = CONTROLLER_DRAINED, .ruling.decision = RULING_GO}};
        struct gate_verdict v;

        (void)state;
        for (; r.reply.forced.count < 2; r.reply.forced.count++) {
                gate_decide(&(struct gate_heard){.broker = 2, .result = &r}, &v);
                assert_true(v.allow);
                assert_int_equal(v.gap, r.reply.forced.count ? GAP_RECORDS_AT_RISK : GAP_NONE);
                assert_int_equal(strstr(v.message, "acks=1") != NULL, r.reply.forced.count);
        }
}

static void a_dry_run_is_let_go_with_a_warning(void **state)
{
        struct document d = {.check = {.common.freshness = DOC_CURRENT, .drain_state = "none"}};
        struct controller_result r = {.reply.kind = RESPONSE_OK, .doc = &d};
        struct gate_heard h = {.broker = 2, .result = &r};
        struct gate_verdict v;

        (void)state;
        gate_decide_dry(&h, &v);
        assert_true(v.allow);
        assert_non_null(strstr(v.message, "would wait"));
        d.check.waits_for_slot = true;
        gate_decide_dry(&h, &v);
        assert_true(v.allow);
        assert_non_null(strstr(v.message, "has waited longer"));
        d.check.waits_for_slot = false;
        d.check.risks[STOP_SINGLE_REPLICA] =
                (struct doc_risk){.partitions = 1, .by_wait[STOP_WAIT_NEVER] = 1};
        gate_decide_dry(&h, &v);
        assert_string_equal(v.message + strlen(GATE_UNPROTECTED), stop_gap_text(GAP_SINGLE_REPLICA));
}

static void the_answer_is_what_the_api_server_passes_on(void **state)
{
        struct gate_review r = {.uid = "u-1"};
        struct gate_verdict v = {.code = 429, .message = "3 leader partitions remain"};
        json_t *o = gate_answer(&r, &v), *response = json_object_get(o, "response");

        (void)state;
        assert_string_equal(json_string_value(json_object_get(response, "uid")), "u-1");
        assert_true(json_is_false(json_object_get(response, "allowed")));
        assert_int_equal(json_integer_value(json_object_get(json_object_get(response, "status"), "code")),
                         429);
        assert_null(json_object_get(json_object_get(response, "status"), "details"));
        json_decref(o);
        v = (struct gate_verdict){.allow = true, .message = "look out"};
        o = gate_answer(&r, &v);
        assert_int_equal(json_array_size(json_object_get(json_object_get(o, "response"), "warnings")), 1);
        json_decref(o);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_pod_of_the_set_is_the_broker_of_its_number),
                cmocka_unit_test(hostile_bodies_are_refused_with_a_sentence),
                cmocka_unit_test(L1_only_zero_lets_it_go),
                cmocka_unit_test(another_broker_or_an_unsafe_moment_is_waited_for),
                cmocka_unit_test(a_refusal_for_good_ends_it),
                cmocka_unit_test(L5_silence_is_not_waited_for_without_end),
                cmocka_unit_test(a_drain_is_renewed_and_else_begun),
                cmocka_unit_test(an_eviction_after_a_forced_move_is_unprotected),
                cmocka_unit_test(a_dry_run_is_let_go_with_a_warning),
                cmocka_unit_test(the_answer_is_what_the_api_server_passes_on),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
