#include "doctor/doctor_core.h"
#include "doctor/production_core.h"
#include "host_fixture.h"

#define HOOK "['/usr/libexec/stepdown/execstop']"
#define FILES(own)                                                                                           \
        "{'Files': [{'path': '/k.service', 'text': '[Service]\\n" own                                        \
        "'}, {'path': '/d/stepdown.conf', 'text': '[Service]\\nTimeoutStopSec=5min'}]}"

static struct sidecar_config config;
static struct doctor_host host;
static struct findings found;

static int tear_down(void **state)
{
        (void)state;
        sidecar_config_done(&config);
        json_decref(TAKE_PTR(host.unit));
        return 0;
}

/* A protected node 1, apart from @unit_changes and @setting. */
static void given(const char *unit_changes, const char *setting)
{
        const char *const overrides[] = {"broker.kind=kafka", "broker.unit=k.service", "broker.id=1", setting,
                                         NULL};
        json_auto_t *changes = json_of(unit_changes);

        (void)tear_down(NULL);
        config = (struct sidecar_config){0};
        assert_int_equal(sidecar_config_load(NULL, overrides, &config, NULL), 0);
        host = (struct doctor_host){.platform = PLATFORM_SYSTEMD,
                                    .hook_reads_config = true,
                                    .hook_is_executable = true,
                                    .hook_may_connect = true,
                                    .kafka_pid = 7,
                                    .node_id = 1};
        host.unit =
                json_of("{'Id': 'k.service', 'ExecStop': [" HOOK
                        "], 'NotifyAccess': 'exec', 'KillMode': 'control-group', "
                        "'KillSignal': 15, 'ActiveState': 'active',"
                        "'TimeoutStopUSec': 300000000, 'FragmentPath': '/k.service', 'InvocationID': 'aa'}");
        assert_int_equal(json_object_update(host.unit, changes), 0);
        assert_int_equal(
                json_object_set_new(host.unit, "Processes", json_of("[{'pid': 1}, {'unit': 'k.service'}]")),
                0);
        host.processes = json_object_get(host.unit, "Processes");
}

/* The checks that are not ok, as "name:result ". Each must name a fix. */
static const char *judge(const struct broker_answer *local)
{
        static char text[256];

        found.n = 0;
        text[0] = '\0';
        doctor_judge_host(&config, &host, &found);
        doctor_judge_identity(&config, &host, local, "no response", &found);
        for (const struct finding *f = found.items; f < found.items + found.n; f++) {
                assert_int_equal(f->fix[0] != '\0',
                                 f->result == FINDING_WARNING || f->result == FINDING_FAILED);
                if (f->result != FINDING_OK)
                        (void)snprintf(text + strlen(text), sizeof(text) - strlen(text), "%.31s:%s ", f->name,
                                       finding_result_name(f->result));
        }
        return text;
}

static void each_defect_of_a_unit_is_found(void **state)
{
        static const char *const cases[][3] = {
                {"{}", NULL, ""},
                {"{'ExecStop': []}", NULL, "hook:failed "},
                {"{'ExecStop': [['/bin/kill'], " HOOK "]}", NULL, "hook:failed "},
                {"{'KillMode': 'process'}", NULL, "hook:failed "},
                {"{'KillMode': 'process', 'ExecStop': [" HOOK ", ['/etc/init.d/k', 'stop']]}", NULL, ""},
                {"{'KillMode': 'mixed', 'MainPID': 7}", NULL, ""},
                {"{'KillMode': 'mixed', 'MainPID': 6}", NULL, "hook:failed "},
                {"{'KillSignal': 9}", NULL, "hook:failed "},
                {"{'NeedDaemonReload': 1}", NULL, "hook:warning "},
                {"{'NotifyAccess': 'none'}", NULL, "timeouts:failed "},
                {"{'NotifyAccess': 'none'}", "drain.deadline=4min", "timeouts:failed "},
                {FILES("TimeoutStopSec=30min"), NULL, "timeouts:failed "},
                {FILES("TimeoutSec=infinity"), NULL, "timeouts:failed "},
                {FILES("TimeoutStopSec=0"), NULL, "timeouts:failed "},
                {FILES("TimeoutStopSec=180"), NULL, ""},
                {FILES(""), NULL, ""},
                {"{'NotifyAccess': 'none', 'TimeoutStopUSec': 9000000000}", "deadline.policy=proceed", ""},
                {"{'NotifyAccess': 'none', 'TimeoutStopUSec': 9000000000}", NULL, "timeouts:failed "},
                {"{}", "deadline.policy=proceed", ""},
                {"{}", "unsafe.policy=force", "timeouts:failed "},
                {"{}", "drain.deadline=20s", ""},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                given(cases[i][0], cases[i][1]);
                assert_string_equal(judge(NULL), cases[i][2]);
                assert_int_equal(findings_are_protected(&found), !strstr(cases[i][2], "failed"));
        }
        given("{}", "drain.deadline=20s");
        config.limits.deadline_policy = DEADLINE_PROCEED;
        assert_string_equal(judge(NULL), "timeouts:warning ");
}

static void a_hook_that_cannot_do_its_work_fails(void **state)
{
        bool *const needs[] = {&host.hook_reads_config, &host.hook_is_executable, &host.hook_may_connect};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(needs); i++) {
                given("{}", NULL);
                *needs[i] = false;
                assert_string_equal(judge(NULL), "hook:failed ");
        }
        json_decref(TAKE_PTR(host.unit));
        assert_string_equal(judge(NULL), "hook:failed ");
}

static void the_drop_in_that_removes_the_hook_is_named(void **state)
{
        (void)state;
        given("{'ExecStop': [], 'Files': [{'path': '/d/a.conf', 'text': '[Service]\\nExecStop='},"
              "{'path': '/d/y.conf', 'text': '[Service]\\nExecStop=/y'},"
              "{'path': '/d/z.conf', 'text': '[Service]\\nExecStop=\\nExecStop=/z'}]}",
              NULL);
        assert_string_equal(judge(NULL), "hook:failed ");
        assert_contains(found.items[0].message, "/d/z.conf resets");
}

#define OWN        "{'kind': 'kafka', 'unit': 'k.service', 'is_broker': true}"
#define ZOOKEEPER  "{'kind': 'zookeeper', 'unit': 'z.service'}"
#define CONTROLLER "{'kind': 'kafka', 'unit': 'c.service', 'is_broker': false}"
#define CONTAINER  "{'kind': 'kafka', 'contained': true}"

static void the_hosts_processes_can_undo_the_protection(void **state)
{
        static const char *const cases[][3] = {
                {"[" OWN "]", "{}", ""},
                {"[{'kind': 'kafka'}]", "{}", "reboot:failed "},
                {"[" CONTAINER "]", "{}", "reboot:failed "},
                {"[" CONTAINER "]", "{'After': ['docker.service']}", ""},
                {"[" OWN "," ZOOKEEPER "]", "{}", "reboot:failed "},
                {"[" OWN "," ZOOKEEPER "]", "{'After': ['z.service']}", ""},
                {"[{'kind': 'kafka', 'unit': 'k.service', 'is_kraft': true}," ZOOKEEPER "]", "{}", ""},
                {"[" OWN "," CONTROLLER "]", "{}", "reboot:failed "},
                {"[" OWN "," CONTROLLER "]", "{'After': ['c.service']}", ""},
                {"[" OWN "]", "{'ExecStop': [" HOOK ", ['/kafka-server-stop.sh']]}", ""},
                {"[" OWN ", {'kind': 'kafka'}]", "{'ExecStop': [" HOOK ", ['/kafka-server-stop.sh']]}",
                 "hook:failed "},
                {"[" OWN ", {'kind': 'kafka'}]",
                 "{'ExecStop': [" HOOK ", ['/kafka-server-stop.sh', '--node-id=1']]}", ""},
                {"[{'pid': 1}]", "{}", "manager:failed "},
                {"[{'kind': 'kafka', 'node_id': 1}]", "{'ActiveState': 'inactive'}", "manager:failed "},
                {"[" OWN ", {'pid': 5, 'name': 'monit'}]", "{'MainPID': 5}", "manager:failed "},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *processes = json_of(cases[i][0]);

                given(cases[i][1], NULL);
                assert_int_equal(json_array_append_new(processes, json_of("{'pid': 1}")), 0);
                host.processes = processes;
                assert_string_equal(judge(NULL), cases[i][2]);
                host.processes = NULL;
        }
}

static void a_failed_test_of_the_reload_or_the_login_fails(void **state)
{
        (void)state;
        given("{}", NULL);
        host.reload_ends_wait = true;
        assert_string_equal(judge(NULL), "timeouts:failed ");
        given("{'TimeoutStopUSec': 9223372036854775807}", NULL);
        host.reload_ends_wait = true;
        assert_string_equal(judge(NULL), "");
        host.login_failure = (struct reason){"wrong password"};
        assert_string_equal(judge(NULL), "credentials:failed ");
}

static void the_units_own_file_decides_which_node_it_is(void **state)
{
        (void)state;
        given("{}", NULL);
        assert_string_equal(judge(&(struct broker_answer){.broker = 5}), "");
        host.node_id = 5;
        assert_string_equal(judge(&(struct broker_answer){.broker = 1}), "identity:failed ");
}

static void an_unknown_id_fails_and_an_unconfirmed_one_warns(void **state)
{
        (void)state;
        given("{}", NULL);
        host.node_id = -1;
        assert_string_equal(judge(NULL), "identity:warning ");
        config.broker_id = -1;
        assert_string_equal(judge(NULL), "identity:failed ");
        assert_string_equal(judge(&(struct broker_answer){.broker = 4}), "");
        assert_int_equal(found.broker, 4);
}

static void a_stepdown_broker_must_run_in_the_unit(void **state)
{
        (void)state;
        given("{}", NULL);
        host.node_id = -1;
        assert_string_equal(judge(&(struct broker_answer){.broker = 1, .invocation_id = "aa"}), "");
        assert_string_equal(judge(&(struct broker_answer){.broker = 1, .invocation_id = "bb"}),
                            "identity:failed ");
}

static void a_pod_needs_its_hook_and_the_right_offset(void **state)
{
        (void)state;
        given("{}", NULL);
        json_decref(host.unit);
        host = (struct doctor_host){.platform = PLATFORM_POD, .node_id = -1};
        config.id_from_name = true;
        assert_string_equal(judge(&(struct broker_answer){.broker = 1}), "hook:failed ");
        host.hook_seen = true;
        assert_string_equal(judge(&(struct broker_answer){.broker = 1}), "");
        assert_string_equal(judge(&(struct broker_answer){.broker = 101}), "identity:failed ");
        assert_string_equal(found.items[found.n - 1].fix, "set broker.id.offset to 100");
}

static void a_later_result_never_hides_a_worse_one(void **state)
{
        json_auto_t *document = json_of(
                "{'broker': 3, 'findings': [{'name': 'slot', 'result': 'ok', 'message': 'm', 'fix': ''}]}");

        (void)state;
        found = (struct findings){.broker = -1};
        assert_false(findings_are_protected(&found));
        findings_add(&found, "slot", FINDING_FAILED, "f", "broken");
        assert_int_equal(findings_merge(&found, document), 0);
        json_decref(document);
        document = findings_to_json(&found);
        assert_json(document, "{'protected': false, 'broker': 3, 'checked_ms': 0, 'findings': [{'name': "
                              "'slot', 'result': 'failed', 'message': 'broken', 'fix': 'f'}]}");
}

static void a_malformed_report_is_an_error(void **state)
{
        static const char *const cases[] = {
                "{}", "{'findings': []}",
                "{'findings': [{'name': 'a', 'result': 'fine', 'message': '', 'fix': ''}]}",
                "{'findings': [{'name': 'a}', 'result': 'ok', 'message': '', 'fix': ''}]}",
                "{'findings': [{'name': 'a', 'result': 'ok'}]}"};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *document = json_of(cases[i]);

                assert_int_equal(findings_merge(&found, document), -EBADMSG);
        }
}

static void a_set_limit_must_hold_the_queue_and_block_is_recommended(void **state)
{
        static const struct {
                const char *setting;
                int64_t turn_ms;
                int warnings;
        } cases[] = {
                {NULL, 240000, 0},
                {"deadline.policy=proceed", 240000, 1},
                {"drain.deadline=25min", 240000, 2},
                {"drain.deadline=25min", 120000, 1},
                {"stop.timeout=30min", 240000, 2},
                {"drain.deadline=25min", QUEUE_UNKNOWN, 1},
                {"drain.deadline=5min", QUEUE_UNKNOWN, 2},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                given("{}", cases[i].setting);
                if (cases[i].setting)
                        config.limits.deadline_policy = DEADLINE_PROCEED;
                assert_string_equal(judge(NULL), "");
                doctor_judge_queue(&config, &host,
                                   (struct queue_report){.nodes = 12, .turn_ms = cases[i].turn_ms}, &found);
                assert_int_equal(findings_count(&found, FINDING_WARNING), cases[i].warnings);
                assert_true(findings_are_protected(&found));
        }
}

static void too_few_replicas_fail_and_a_single_one_warns(void **state)
{
        struct check_doc check = {.risks[STOP_SINGLE_REPLICA].partitions = 1};

        (void)state;
        found.n = 0;
        doctor_judge_check(&check, &found);
        assert_int_equal(findings_count(&found, FINDING_WARNING), 1);
        check.too_few_replicas = 1;
        doctor_judge_check(&check, &found);
        assert_false(findings_are_protected(&found));
}

/* Also forgets the finding. */
static void assert_only_finding(const char *name, enum finding_result result)
{
        assert_int_equal(found.n, 1);
        assert_string_equal(found.items[0].name, name);
        assert_int_equal(found.items[0].result, result);
        found.n = 0;
}

static void missing_redundancy_warns_but_never_fails(void **state)
{
        struct doc_member brokers[] = {
                {.id = 1, .rack = "a"}, {.id = 2, .rack = "b"}, {.id = 3, .rack = "c"}};
        struct cluster_doc cluster = {.zookeeper_connect = "a:1,b:1,c:1/kafka", .brokers = {brokers, 3}};

        (void)state;
        found.n = 0;
        doctor_judge_redundancy(&cluster, "", &found);
        assert_int_equal(found.n, 0);

        brokers[1].rack = "";
        doctor_judge_redundancy(&cluster, "", &found);
        assert_only_finding("racks", FINDING_WARNING);

        brokers[1].rack = brokers[0].rack;
        doctor_judge_redundancy(&cluster, "", &found);
        assert_only_finding("racks", FINDING_WARNING);

        brokers[1].rack = "b";
        cluster.zookeeper_connect = "a:1,b:1/x,y";
        doctor_judge_redundancy(&cluster, "", &found);
        assert_only_finding("zookeeper", FINDING_WARNING);

        doctor_judge_redundancy(NULL, "timed out", &found);
        assert_int_equal(findings_count(&found, FINDING_UNKNOWN), 2);
        assert_true(findings_are_protected(&found));
}

static void a_controller_that_is_too_old_fails(void **state)
{
        (void)state;
        found.n = 0;
        doctor_judge_redundancy(&(struct cluster_doc){.zookeeper_connect = "a:1", .in_transit = DOC_UNKNOWN},
                                "", &found);
        assert_only_finding("release", FINDING_FAILED);
        doctor_judge_redundancy(&(struct cluster_doc){0}, "", &found);
        assert_only_finding("release", FINDING_FAILED);
}

static void an_admin_api_without_credentials_warns(void **state)
{
        (void)state;
        found.n = 0;
        doctor_judge_admin_access(&(struct http_identity){.token = "secret"}, &found);
        doctor_judge_admin_access(&(struct http_identity){.cert = "/client.pem"}, &found);
        assert_int_equal(found.n, 0);
        doctor_judge_admin_access(&(struct http_identity){.cert = "", .ca = "/ca.pem"}, &found);
        assert_only_finding("admin_token", FINDING_WARNING);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_teardown(a_failed_test_of_the_reload_or_the_login_fails, tear_down),
                cmocka_unit_test(each_defect_of_a_unit_is_found),
                cmocka_unit_test(a_controller_that_is_too_old_fails),
                cmocka_unit_test(a_hook_that_cannot_do_its_work_fails),
                cmocka_unit_test(the_drop_in_that_removes_the_hook_is_named),
                cmocka_unit_test(the_hosts_processes_can_undo_the_protection),
                cmocka_unit_test(the_units_own_file_decides_which_node_it_is),
                cmocka_unit_test(an_unknown_id_fails_and_an_unconfirmed_one_warns),
                cmocka_unit_test(a_stepdown_broker_must_run_in_the_unit),
                cmocka_unit_test(a_pod_needs_its_hook_and_the_right_offset),
                cmocka_unit_test(a_later_result_never_hides_a_worse_one),
                cmocka_unit_test(a_set_limit_must_hold_the_queue_and_block_is_recommended),
                cmocka_unit_test(too_few_replicas_fail_and_a_single_one_warns),
                cmocka_unit_test(missing_redundancy_warns_but_never_fails),
                cmocka_unit_test(an_admin_api_without_credentials_warns),
                cmocka_unit_test(a_malformed_report_is_an_error),
        };

        return cmocka_run_group_tests(tests, NULL, tear_down);
}
