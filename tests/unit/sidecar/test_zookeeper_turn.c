/* The turns of the chart's ZooKeeper pods, against a fake API server that is a table of objects. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "kube/zookeeper_turn_core.h"

#define NOW_MS INT64_C(1800000000000)

struct fake_api {
        const char *servers; /* a letter per pod: r(eady), u(nready), t(erminating), or a space for none */
        char broker;         /* on the node, in the same way */
        bool is_cordoned, is_ending, is_dry_run, is_deletion;
        int status[TURN_RESPOND]; /* of a step that fails */
        json_t *lease;
        int64_t now_ms;
};

static json_t *pod_list(const char *set, const char *states)
{
        json_t *items = json_array();

        for (int i = 0; states[i]; i++)
                if (states[i] != ' ')
                        json_array_append_new(
                                items, json_pack("{s:{s:o, s:o, s:s*, s:[{s:s, s:s, s:s}]}, s:{s:s}, "
                                                 "s:{s:[{s:s, s:s}]}}",
                                                 "metadata", "name", json_sprintf("%s-%d", set, i), "uid",
                                                 json_sprintf("uid-%d", i), "deletionTimestamp",
                                                 states[i] == 't' ? "now" : NULL, "ownerReferences",
                                                 "apiVersion", "apps/v1", "kind", "StatefulSet", "name", set,
                                                 "spec", "nodeName", "n", "status", "conditions", "type",
                                                 "Ready", "status", states[i] == 'u' ? "False" : "True"));
        return json_pack("{s:o}", "items", items);
}

static json_t *serve(struct fake_api *api, enum turn_step step, json_t *body)
{
        switch (step) {
        case TURN_READ_NAMESPACE:
                return json_pack("{s:{s:s*}}", "metadata", "deletionTimestamp",
                                 api->is_ending ? "now" : NULL);
        case TURN_READ_SERVERS:
                return pod_list("z", api->servers);
        case TURN_READ_NODE:
                return json_pack("{s:{s:b}}", "spec", "unschedulable", (int)api->is_cordoned);
        case TURN_READ_BROKERS:
                return pod_list("k", (char[]){api->broker, '\0'});
        case TURN_WRITE_LEASE:
                json_decref(api->lease);
                api->lease = json_incref(body);
                return json_incref(body);
        case TURN_READ_LEASE:
                return json_incref(api->lease);
        default:
                return json_pack("{s:{s:i}}", "spec", "replicas", 3);
        }
}

/* Returns the message of a rejection, or NULL. */
static const char *stop(struct fake_api *api, int ordinal)
{
        static struct zookeeper_turn t;
        struct gate_review review = {.namespace = "prod",
                                     .eviction = !api->is_deletion,
                                     .deletion = api->is_deletion,
                                     .dry_run = api->is_dry_run};

        (void)snprintf(review.pod, sizeof(review.pod), "z-%d", ordinal);
        assert_true(turn_begin(&review, "prod/k", "z", &t));
        while (t.step != TURN_RESPOND) {
                struct turn_request request;
                json_auto_t *object = NULL;

                assert_int_equal(turn_next_request(&t, NOW_MS + api->now_ms, &request), 0);
                object = api->status[t.step] ? NULL : serve(api, t.step, request.body);
                turn_on_result(&t, &(struct turn_result){api->status[t.step] ?: 200, object, "it failed"},
                               NOW_MS + api->now_ms);
                json_decref(request.body);
        }
        if (!t.verdict.allow)
                assert_non_null(strstr(t.verdict.message, "--now`"));
        return t.verdict.allow ? NULL : t.verdict.message;
}

static void a_ready_server_stops_only_beside_two_ready_ones(void **)
{
        static const struct {
                struct fake_api api;
                const char *rejection;
        } cases[] = {
                {{.servers = "rrr"}, NULL},
                {{.servers = "urr"}, "z-0 is not ready"},
                {{.servers = "rr "}, "z-2 is not ready"},
                {{.servers = "rrt", .is_deletion = true}, "z-2 is stopping"},
                {{.servers = "urr", .is_dry_run = true}, "z-0 is not ready"},
                {{.servers = "uuu"}, NULL},
                {{.servers = "utr"}, NULL},
                {{.servers = "u r"}, NULL},
                {{.servers = "urr", .is_ending = true}, NULL},
                {{.servers = "urr", .status[TURN_READ_SET] = 404}, NULL},
                {{.servers = "urr", .status[TURN_READ_SET] = 403}, "z-0 is not ready"},
                {{.servers = "rrr", .status[TURN_READ_SERVERS] = 403}, "cannot check"},
                {{.servers = "rrr", .status[TURN_WRITE_LEASE] = 409}, "at the same time"},
                {{.servers = "rrr", .status[TURN_WRITE_LEASE] = 403}, NULL},
                {{.servers = "rrr", .broker = 'r'}, NULL},
                {{.servers = "rrr", .broker = 'r', .is_cordoned = true}, "after the eviction of k-0"},
                {{.servers = "rrr", .broker = 'u', .is_cordoned = true}, "after the eviction of k-0"},
                {{.servers = "rrr", .broker = 't', .is_cordoned = true}, NULL},
                {{.servers = "rur", .broker = 'r', .is_cordoned = true}, "after the eviction of k-0"},
                {{.servers = "rur", .broker = 't', .is_cordoned = true}, NULL},
                {{.servers = "uur", .broker = 'r', .is_cordoned = true}, NULL},
                {{.servers = "rur", .broker = 'r', .is_cordoned = true, .is_deletion = true}, NULL},
                {{.servers = "rrr", .broker = 'r', .is_cordoned = true, .is_deletion = true}, NULL},
        };

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                struct fake_api api = cases[i].api;
                const char *rejection = stop(&api, 1);

                if (cases[i].rejection ? !strstr(rejection ?: "", cases[i].rejection) : rejection != NULL)
                        fail_msg("case %zu: %s", i, rejection ?: "allowed");
                json_decref(api.lease);
        }
}

static void an_allowed_stop_holds_the_turn_until_its_lease_expires(void **)
{
        struct fake_api api = {.servers = "rrr", .is_dry_run = true};

        assert_null(stop(&api, 2));
        api.is_dry_run = false;
        assert_null(stop(&api, 0));
        assert_null(stop(&api, 0));
        api.now_ms = TURN_LEASE_MS - 1;
        assert_non_null(strstr(stop(&api, 1), "z-0 is stopping"));
        api.now_ms = TURN_LEASE_MS;
        assert_null(stop(&api, 1));
        api.now_ms = -TURN_LEASE_MS;
        assert_null(stop(&api, 2));
        json_decref(api.lease);
}

static void other_pods_are_not_its_business(void **)
{
        struct zookeeper_turn t;

        assert_false(turn_begin(&(struct gate_review){.namespace = "prod", .pod = "z-x-1", .eviction = true},
                                "prod/k", "z", &t));
        assert_false(turn_begin(&(struct gate_review){.namespace = "pro", .pod = "z-1", .eviction = true},
                                "prod/k", "z", &t));
        assert_false(turn_begin(&(struct gate_review){.namespace = "prod", .pod = "z-1"}, "prod/k", "z", &t));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_ready_server_stops_only_beside_two_ready_ones),
                cmocka_unit_test(an_allowed_stop_holds_the_turn_until_its_lease_expires),
                cmocka_unit_test(other_pods_are_not_its_business),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
