/* Bodies of the admin API: what is whole is taken, what is odd is refused as a whole (L1). */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "driver/query.h"

static struct document doc; /* of the last response */
static int outcome;

/* A fake driver, whose one call the test completes. */
static driver_reply_fn reply_fn;
static void *reply_userdata;

static int fake_call(struct driver *d, const struct driver_request *request, driver_reply_fn fn,
                     void *userdata, struct driver_call **ret)
{
        (void)d;
        (void)request;
        *ret = NULL;
        reply_fn = fn;
        reply_userdata = userdata;
        return 0;
}

static void on_result(const struct controller_result *r, void *userdata)
{
        (void)userdata;
        outcome = r->error;
        document_move(&doc, r->doc);
}

static int respond(enum driver_op op, const char *body, size_t len)
{
        cleanup_with(loop_freep) struct loop *loop = NULL;
        struct driver driver = {&(struct driver_ops){.call = fake_call}};
        struct querier c = {.driver = &driver};
        const struct driver_request request = {.op = op, .endpoint = "", .broker = 1};

        assert_int_equal(loop_new("test", &loop), 0);
        c.loop = loop;
        list_init(&c.queries);
        assert_int_equal(query_send(&c, &request, on_result, NULL, NULL), 0);
        reply_fn(&(struct driver_reply){.http = {.status = 200, .body = body, .body_len = len}},
                 reply_userdata);
        return outcome;
}

static struct drain_report report; /* of the last response to a drain operation */

static enum response_kind respond_to_drain(int status, const char *body, size_t len)
{
        json_auto_t *json = document_load(body, len);

        document_parse_drain(status, json, 1, &report);
        drain_report_complete(&report);
        return report.reply.kind;
}

static int parse(const char *body, struct drain_reply *ret)
{
        enum response_kind kind = respond_to_drain(200, body, strlen(body));

        *ret = report.reply;
        assert_true(kind == RESPONSE_OK || kind == RESPONSE_NONE);
        return kind == RESPONSE_OK ? 0 : -EBADMSG;
}

static void each_error_has_its_kind(void **state)
{
        static const struct {
                int status;
                const char *body;
                enum response_kind kind;
        } rows[] = {
                {400, "", RESPONSE_INVALID},
                {401, "", RESPONSE_UNAUTHENTICATED},
                {403, "", RESPONSE_DENIED},
                {404, "<html>", RESPONSE_NONE},
                {404, "{\"error\":\"unknown_broker\"}", RESPONSE_UNKNOWN_NODE},
                {405, "", RESPONSE_UNEXPECTED},
                {409, "{\"error\":\"busy\"}", RESPONSE_BUSY},
                {409, "{\"broker\":1,\"drain_id\":\"d\",\"state\":\"draining\",\"leaders_remaining\":2}",
                 RESPONSE_OK},
                {410, "{\"error\":\"stale\"}", RESPONSE_STALE},
                {410, "{\"error\":\"drain_ended\"}", RESPONSE_UNDONE},
                {429, "", RESPONSE_WAIT},
                {503, "", RESPONSE_UNAVAILABLE},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                assert_int_equal(respond_to_drain(rows[i].status, rows[i].body, strlen(rows[i].body)),
                                 rows[i].kind);
                assert_int_equal(report.reply.remaining, rows[i].kind == RESPONSE_OK ? 2 : DRAIN_UNKNOWN);
                assert_false(drain_reply_waits(&report.reply));
        }
}

static void a_wait_without_a_ruling_gets_one_from_its_code(void **state)
{
        static const char held[] = "{\"error\":\"slot_held\",\"holder\":{\"broker\":2}}";
        static const char unsafe[] = "{\"error\":\"unsafe\",\"risks\":{\"waiting_for\":4,\"list\":["
                                     "{\"topic\":\"t\",\"partition\":5,\"risk\":\"unavailable\"},"
                                     "{\"topic\":\"u\",\"partition\":6,\"risk\":\"one_copy_left\"}]}}";

        (void)state;
        (void)respond_to_drain(429, held, strlen(held));
        assert_true(drain_reply_waits_for_slot(&report.reply));
        assert_int_equal(report.reply.slot.broker, 2);
        (void)respond_to_drain(429, unsafe, strlen(unsafe));
        assert_true(drain_reply_waits_for_safety(&report.reply));
        assert_int_equal(report.reply.blocked_total, 4);
        assert_int_equal(report.details.n_blocked, 1);
}

static void a_whole_answer_is_taken(void **state)
{
        struct drain_reply a;

        (void)state;
        assert_int_equal(parse("{\"broker\":1,\"epoch\":4294967297,\"drain_id\":\"d\",\"state\":\"draining\","
                               "\"leaders_remaining\":3,\"moved\":4,\"rf1_led\":2,\"blocked_total\":2,"
                               "\"controller\":2,\"controller_epoch\":7,\"blocked\":["
                               "{\"topic\":\"t\",\"partition\":5,\"reason\":\"queued\",\"leads\":true},"
                               "{\"topic\":\"u\",\"partition\":6,\"reason\":\"queued\",\"leads\":false}]}",
                               &a),
                         0);
        assert_int_equal(a.state, CONTROLLER_DRAINING);
        assert_int_equal(a.epoch, INT64_C(4294967297));
        assert_int_equal(a.remaining, 3);
        assert_int_equal(a.moved, 4);
        assert_int_equal(a.generation, 7);
        assert_int_equal(report.details.n_blocked, 1); /* the other one is only followed */
        assert_string_equal(report.details.blocked[0].topic, "t");
        assert_false(a.zookeeper_down);
}

static enum ruling_decision decision_without_ruling(const char *members)
{
        struct drain_reply a;
        char body[200];

        (void)snprintf(body, sizeof(body), "{\"broker\":1,\"drain_id\":\"d\",%s}", members);
        assert_int_equal(parse(body, &a), 0);
        return a.ruling.decision;
}

static void a_missing_ruling_can_delay_a_verdict_but_not_justify_one(void **state)
{
        (void)state;
        assert_int_equal(decision_without_ruling("\"state\":\"draining\",\"leaders_remaining\":3"),
                         RULING_GO);
        assert_int_equal(decision_without_ruling("\"state\":\"draining\",\"leaders_remaining\":0"),
                         RULING_NONE);
        assert_int_equal(decision_without_ruling("\"state\":\"drained\",\"leaders_remaining\":0"),
                         RULING_NONE);
        assert_int_equal(
                decision_without_ruling("\"state\":\"drained\",\"leaders_remaining\":0,\"isr_needed\":1"),
                RULING_WAIT);
}

static void L1_a_missing_or_odd_count_is_never_zero(void **state)
{
        static const char *const bodies[] = {
                "",
                "null",
                "[]",
                "{}",
                "{\"broker\":1,\"state\":\"drained\"}",
                "{\"broker\":1,\"state\":\"drained\",\"leaders_remaining\":null}",
                "{\"broker\":1,\"state\":\"drained\",\"leaders_remaining\":\"0\"}",
                "{\"broker\":1,\"state\":\"drained\",\"leaders_remaining\":0.0}",
                "{\"broker\":1,\"state\":\"drained\",\"leaders_remaining\":-1}",
                "{\"broker\":1,\"state\":\"drained\",\"leaders_remaining\":4294967296}",
                "{\"broker\":1,\"state\":\"drained\",\"leaders_remaining\":0,\"leaders_remaining\":5}",
                "{\"broker\":2,\"state\":\"drained\",\"leaders_remaining\":0}",
                "{\"broker\":1,\"state\":\"finished\",\"leaders_remaining\":0}",
                "{\"broker\":1,\"leaders_remaining\":0}",
                "{\"broker\":1,\"state\":\"drained\",\"leaders_remaining\":0,\"blocked\":{}}",
                "{\"broker\":1,\"state\":\"drained\",\"leaders_remaining\":0,\"blocked\":[7]}",
                "{\"broker\":1,\"state\":\"drained\",\"leaders_remaining\":0",
                "{\"broker\":1,\"state\":\"drained\",\"leaders_remaining\":0} x",
        };
        struct drain_reply a;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(bodies); i++)
                assert_int_equal(parse(bodies[i], &a), -EBADMSG);
}

static void truncation_at_every_byte_is_refused(void **state)
{
        static const char whole[] =
                "{\"broker\":1,\"epoch\":3,\"state\":\"drained\",\"leaders_remaining\":0}";
        struct drain_reply a;

        (void)state;
        assert_int_equal(parse(whole, &a), 0);
        for (size_t n = 0; n < sizeof(whole) - 1; n++)
                assert_int_equal(respond_to_drain(200, whole, n), RESPONSE_NONE);
}

static void no_drain_needs_no_counts(void **state)
{
        struct drain_reply a;

        (void)state;
        assert_int_equal(parse("{\"broker\":1,\"state\":\"none\"}", &a), 0);
        assert_int_equal(a.state, CONTROLLER_NONE);
        assert_int_equal(a.epoch, DRAIN_UNKNOWN);
}

static void either_word_for_a_lost_zookeeper_is_understood(void **state)
{
        struct drain_reply a;

        (void)state;
        assert_int_equal(parse("{\"broker\":1,\"state\":\"draining\",\"leaders_remaining\":0,"
                               "\"error\":\"zookeeper_unavailable\"}",
                               &a),
                         0);
        assert_true(a.zookeeper_down);
        assert_int_equal(parse("{\"broker\":1,\"state\":\"draining\",\"leaders_remaining\":0,"
                               "\"zookeeper_available\":false}",
                               &a),
                         0);
        assert_true(a.zookeeper_down);
}

static void a_long_list_is_kept_to_its_ceiling(void **state)
{
        json_t *o = json_pack("{s:i, s:s, s:i, s:[]}", "broker", 1, "state", "draining", "leaders_remaining",
                              500, "blocked");
        struct drain_reply a;
        char *text;

        (void)state;
        for (int i = 0; i < 500; i++)
                assert_int_equal(json_array_append_new(json_object_get(o, "blocked"),
                                                       json_pack("{s:s, s:i, s:s}", "topic", "t", "partition",
                                                                 i, "reason", "queued")),
                                 0);
        text = json_dumps(o, 0);
        assert_int_equal(parse(text, &a), 0);
        assert_int_equal(report.details.n_blocked, BLOCKED_MAX);
        free(text);
        json_decref(o);
}

static void a_broker_tells_its_own_view(void **state)
{
        static const char body[] =
                "{\"broker\":3,\"epoch\":9,\"state\":\"running\",\"leaders\":12,\"leaders_rf1\":1,"
                "\"in_sync\":true,\"controller\":2,\"pid\":77,\"zookeeper\":\"disconnected\","
                "\"health\":{\"state\":\"disk_slow\",\"cause\":\"log directory /d is slow\"}}";
        struct broker_answer a;

        (void)state;
        assert_int_equal(respond(DRIVER_OWN_STATUS, body, strlen(body)), 0);
        a = doc.own;
        assert_int_equal(a.broker, 3);
        assert_int_equal(a.leaders, 12);
        assert_true(a.in_sync);
        assert_string_equal(a.fault, "disk_slow: log directory /d is slow");
        assert_true(a.zookeeper_down);
        assert_int_equal(respond(DRIVER_OWN_STATUS, "{\"broker\":3}", 12), -EBADMSG);
}

static void admin_listeners_of_the_cluster_become_base_urls(void **state)
{
        static const char body[] = "{\"controller\":2,\"brokers\":[{\"id\":1,\"admin\":\"10.0.0.1:9644\"},"
                                   "{\"id\":2,\"admin\":\"\"},{\"id\":3,\"admin\":\"[::1]:9644\"}]}";
        struct endpoints e = {0};

        (void)state;
        assert_int_equal(respond(DRIVER_CLUSTER, body, strlen(body)), 0);
        assert_int_equal(doc.cluster.brokers.n, 3);
        assert_string_equal(endpoints_get(&e, endpoints_add(&e, doc.cluster.brokers.items[0].admin)),
                            "http://10.0.0.1:9644");
        assert_string_equal(doc.cluster.brokers.items[1].admin, "");
        assert_string_equal(endpoints_get(&e, endpoints_add(&e, doc.cluster.brokers.items[2].admin)),
                            "http://[::1]:9644");
}

static void what_is_sent_is_within_what_the_api_takes(void **state)
{
        char reason[1000];
        struct stop_request ask = {.drain_id = "d", .epoch = -1, .terms.at_limit = LIMIT_STOPS};
        json_t *o;
        char *text;

        (void)state;
        memset(reason, 'x', sizeof(reason));
        memcpy(reason + 253, "\xe2\x82\xac", 3); /* a character across the limit */
        reason[999] = '\0';
        stop_request_describe(&ask, reason, "a\xff");
        text = api_format_ask(&ask);
        assert_non_null(text);
        o = json_loads(text, 0, NULL);
        assert_non_null(o);
        assert_int_equal(json_string_length(json_object_get(o, "reason")), 253);
        assert_string_equal(json_string_value(json_object_get(o, "requested_by")), "a?");
        assert_int_equal(json_integer_value(json_object_get(o, "deadline_ms")), 1);
        json_decref(o);
        free(text);
}

static void endpoints_are_normalised_or_refused(void **state)
{
        static const struct {
                const char *in, *out;
        } rows[] = {
                {"127.0.0.1:80", "http://127.0.0.1:80"},
                {"http://h:1/", "http://h:1"},
                {"HTTPS://h:1", "https://h:1"},
                {"[::1]:5", "http://[::1]:5"},
                {"h", NULL},
                {"http://h", NULL},
                {"http://u@h:1", NULL},
                {"http://h:1/path", NULL},
                {"ftp://h:1", NULL},
                {"", NULL},
        };
        char out[320];

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                int r = endpoint_normalise(rows[i].in, out, sizeof(out));

                assert_int_equal(r == 0, rows[i].out != NULL);
                if (rows[i].out)
                        assert_string_equal(out, rows[i].out);
        }
}

static void affected_topics_are_named_counted_or_unknown(void **state)
{
        static struct affected_topics t;
        json_t *names = json_array();
        cleanup_with(json_decrefp) json_t *in = json_pack("{s:{s:o, s:[], s:i}}", "affected_topics",
                                                          "unavailable", names, "unwritable", "omitted", 7);
        cleanup_with(json_decrefp) json_t *out = NULL;

        (void)state;
        for (int i = 0; i < 5000; i++)
                assert_int_equal(json_array_append_new(names, json_sprintf("topic-%d", i)), 0);
        affected_topics_from_json(in, &t);
        out = affected_topics_to_json(&t);
        assert_true(t.omitted > 7);
        assert_int_equal(json_array_size(json_object_get(out, "unavailable")) + t.omitted, 5007);
        affected_topics_from_json(out, &t);
        assert_true(json_is_null(affected_topics_to_json(&t)));
}

int main(void)
{
        static const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_whole_answer_is_taken),
                cmocka_unit_test(each_error_has_its_kind),
                cmocka_unit_test(a_wait_without_a_ruling_gets_one_from_its_code),
                cmocka_unit_test(L1_a_missing_or_odd_count_is_never_zero),
                cmocka_unit_test(truncation_at_every_byte_is_refused),
                cmocka_unit_test(a_missing_ruling_can_delay_a_verdict_but_not_justify_one),
                cmocka_unit_test(no_drain_needs_no_counts),
                cmocka_unit_test(affected_topics_are_named_counted_or_unknown),
                cmocka_unit_test(either_word_for_a_lost_zookeeper_is_understood),
                cmocka_unit_test(a_long_list_is_kept_to_its_ceiling),
                cmocka_unit_test(a_broker_tells_its_own_view),
                cmocka_unit_test(admin_listeners_of_the_cluster_become_base_urls),
                cmocka_unit_test(what_is_sent_is_within_what_the_api_takes),
                cmocka_unit_test(endpoints_are_normalised_or_refused),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
