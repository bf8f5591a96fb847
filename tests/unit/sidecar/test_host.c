#include "host/model_core.h"
#include "base/json_get.h"
#include "host/cgroup_core.h"
#include "host/server_expand.h"
#include "host/unit_core.h"
#include "host_fixture.h"

#define KRAFT "process.roles=broker\nnode.id=2\n"

static void unit_files_are_read_as_systemd_reads_them(void **state)
{
        json_auto_t *values = json_array();

        (void)state;
        assert_int_equal(unit_file_values("[Service]\r\nExecStop=/dropped\r\nExecStop=\r\n"
                                          "  ExecStop = -/a \\\r\n# a comment\r\n  $MAINPID %i \r\n"
                                          "ExecStopPost=/other\n;ExecStop=/comment\rExecStop=/b \\\\\n"
                                          "[Install]\nExecStop=/elsewhere",
                                          "ExecStop", values),
                         0);
        assert_json(values, "['-/a  $MAINPID %i', '/b \\\\\\\\']");
}

static void own_values_leave_out_stepdowns_drop_in_and_later_ones(void **state)
{
        json_auto_t *unit =
                json_of("{'FragmentPath': '/lib/zk.service', 'Files': ["
                        "{'path': '/lib/zk.service', 'text': '[Service]\\nExecStop=/a'},"
                        "{'path': '/d/override.conf', 'text': '[Service]\\nExecStop=/b'},"
                        "{'path': '/d/stepdown.conf', 'text': '[Service]\\nExecStop=\\nExecStop=/c'},"
                        "{'path': '/d/zz.conf', 'text': '[Service]\\nExecStop=/d'}]}");
        json_auto_t *values = unit_own_values(unit, "ExecStop");

        (void)state;
        assert_json(values, "['/a', '/b']");
}

/* The unit started at 10. */
static enum hook_outcome outcome(int started_us, bool succeeded, int main_exit_us, bool has_begun,
                                 bool is_executable)
{
        json_auto_t *unit = json_pack("{s:[[s]], s:[{s:i, s:b}], s:i, s:i}", "ExecStop",
                                      "/usr/libexec/stepdown/execstop", "ExecStopRuns", "started_us",
                                      started_us, "succeeded", succeeded, "InactiveExitTimestampMonotonic",
                                      10, "ExecMainExitTimestampMonotonic", main_exit_us);

        return unit_hook_outcome(unit, has_begun, is_executable);
}

static void a_hook_without_a_record_has_died_unless_systemd_saw_it_succeed(void **state)
{
        (void)state;
        assert_int_equal(outcome(20, true, 30, true, true), HOOK_LOST_RECORD);
        assert_int_equal(outcome(20, true, 30, false, true), HOOK_LOST_RECORD);
        assert_int_equal(outcome(20, true, 15, true, true), HOOK_LOST_RECORD);
        assert_int_equal(outcome(20, true, 30, false, false), HOOK_DIED);
        assert_int_equal(outcome(20, false, 30, false, true), HOOK_DIED);
        assert_int_equal(outcome(5, true, 30, true, true), HOOK_DIED);
        assert_int_equal(unit_hook_outcome(NULL, true, false), HOOK_DIED);
        assert_int_equal(outcome(20, true, 15, false, true), HOOK_NOT_DUE);
        assert_int_equal(outcome(5, false, 30, false, true), HOOK_NOT_DUE);
}

static void the_hook_and_its_configuration_are_found(void **state)
{
        json_auto_t *script = json_of("{'ExecStop': [['/usr/libexec/stepdown/execstop', '--config', '/x']]}");
        json_auto_t *direct =
                json_of("{'ExecStop': [['/bin/true'], ['stepdown', 'drain', '--config=/y', '--wait']]}");
        json_auto_t *no_wait =
                json_of("{'ExecStop': [['/usr/bin/stepdown', 'drain'], ['/opt/execstop'], []]}");

        (void)state;
        assert_int_equal(unit_find_hook(script), 0);
        assert_string_equal(unit_hook_config(script), "/x");
        assert_int_equal(unit_find_hook(direct), 1);
        assert_string_equal(unit_hook_config(direct), "/y");
        assert_int_equal(unit_find_hook(no_wait), -1);
        assert_null(unit_hook_config(no_wait));
}

static void a_command_line_gives_the_file_the_overrides_and_the_jaas_file(void **state)
{
        json_auto_t *jvm = json_of(
                "['java', '-Djava.security.auth.login.config==/j', '-Djava.security.krb5.conf=/k', '-cp', "
                "'a.properties',"
                "'kafka.Kafka', 'config/s.properties', '--override', 'node.id=4', '--override=a=b=c']");
        json_auto_t *script = json_of("['/opt/bin/kafka-server-start.sh', '-daemon', '/s.properties']");
        json_auto_t *tool = json_of("['java', 'kafka.tools.StorageTool', 'format', '-c', '/s.properties']");
        json_auto_t *command = server_command_parse(jvm, false),
                    *launched = server_command_parse(script, true);

        (void)state;
        assert_json(command, "{'properties': 'config/s.properties', 'jaas': '/j', 'krb5': '/k', 'overrides': "
                             "{'node.id': '4', 'a': 'b=c'}}");
        assert_json(launched, "{'properties': '/s.properties', 'overrides': {}}");
        assert_null(server_command_parse(script, false));
        assert_null(server_command_parse(tool, true));
}

static void the_node_and_its_inter_broker_listener_are_derived(void **state)
{
        static const struct {
                const char *properties;
                int32_t id;
                const char *protocol, *address;
        } cases[] = {
                {"zookeeper.connect=z:2181", -1, "PLAINTEXT", "host.example:9092"},
                {"zookeeper.connect=z:2181\nbroker.id=-1", -1, "PLAINTEXT", "host.example:9092"},
                {"zookeeper.connect=z\nbroker.id = 0 "
                 "\nsecurity.inter.broker.protocol=SSL\nlisteners=PLAINTEXT://:1,SSL://0.0.0.0:2",
                 0, "SSL", "host.example:2"},
                {KRAFT "broker.id=7\nlisteners=PLAINTEXT://:1\nadvertised.listeners=PLAINTEXT://[fd00::1]:2",
                 2, "PLAINTEXT", "[fd00::1]:2"},
                {KRAFT "inter.broker.listener.name=int\nlisteners=INTERNAL://a:1, \\\n  INT://b:2\n"
                       "listener.security.protocol.map=INTERNAL:SSL, INT : sasl_ssl",
                 2, "SASL_SSL", "b:2"},
                {"process.roles=controller\nnode.id=9\ninter.broker.listener.name=UNMAPPED", 9, "PLAINTEXT",
                 ""},
        };
        struct server_node node;
        struct reason why;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *settings = settings_of(cases[i].properties);

                assert_int_equal(server_node_derive(settings, "host.example", &node, &why), 0);
                assert_int_equal(node.id, cases[i].id);
                assert_string_equal(node.protocol, cases[i].protocol);
                assert_string_equal(node.address, cases[i].address);
                assert_int_equal(node.is_broker, cases[i].address[0] != '\0');
        }
}

/* @expected: the node's ID and address, or part of the error. */
static void assert_expands(const char *properties, const char *expected)
{
        json_auto_t *settings = settings_of(properties), *expanded = NULL,
                    *command = json_of("{'cwd': '/proc/sys'}"),
                    *environment = json_of("{'ID': '7', 'HOST': 'b7'}");
        struct server_node node;
        struct reason why;

        assert_int_equal(
                json_object_update_missing_new(
                        settings,
                        settings_of(KRAFT "config.providers=e,d,v\n"
                                          "config.providers.e.class=EnvVarConfigProvider\n"
                                          "config.providers.d.class=DirectoryConfigProvider\n"
                                          "config.providers.v.class=Vault\nssl.key.password=${e:ID}")),
                0);
        if (server_settings_expand(settings, environment, command, &expanded, &why) == 0) {
                assert_string_equal(server_setting(expanded, "ssl.key.password", ""), "${e:ID}");
                assert_int_equal(server_node_derive(expanded, "h", &node, &why), 0);
                reason_format(&why, "%d %s", node.id, node.address);
        }
        assert_contains(why.text, expected);
}

static void providers_see_kafkas_environment_and_directory(void **state)
{
        (void)state;
        assert_expands("node.id=${e:ID}\nadvertised.listeners=PLAINTEXT://${e:HOST}:1", "7 b7:1");
        assert_expands("listeners=PLAINTEXT://${d:kernel:ostype}:1", "2 Linux:1");
        assert_expands("listeners=${v:a}\nadvertised.listeners=PLAINTEXT://a:1", "2 a:1");
        assert_expands("listeners=PLAINTEXT://:1\nadvertised.listeners=PLAINTEXT://${v:a}:1", "2 h:1");
        assert_expands("listeners=${e:PATH}", "PATH is not set");
}

static void settings_that_describe_no_node_are_rejected_with_the_cause(void **state)
{
        static const char *const cases[][2] = {
                {"bootstrap.servers=a:1", "neither process.roles nor zookeeper.connect"},
                {"process.roles=borker", "must list broker"},
                {"process.roles=controller", "node.id"},
                {KRAFT "inter.broker.listener.name=X\nlisteners=X://:1", "no valid protocol"},
                {KRAFT "listeners=SSL://:1", "no entry for the inter-broker listener"},
                {KRAFT "listeners=PLAINTEXT://${env:HOST}:1", "not a fixed host:port"},
                {KRAFT "listeners=PLAINTEXT://:0", "not a fixed host:port"},
        };
        struct server_node node;
        struct reason why;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *settings = settings_of(cases[i][0]);

                assert_int_equal(server_node_derive(settings, "h", &node, &why), -EINVAL);
                assert_contains(why.text, cases[i][1]);
        }
}

static void a_process_outside_every_service_belongs_only_to_an_active_unit_without_one(void **state)
{
        json_auto_t *one = json_of("[{'kind': 'kafka', 'pid': 5, 'unit': 'a.service'}, {'kind': 'kafka', "
                                   "'pid': 6, 'unit': ''}]");
        json_auto_t *two =
                json_of("[{'kind': 'kafka', 'pid': 6, 'unit': ''}, {'kind': 'kafka', 'pid': 7, 'unit': ''}]");
        json_auto_t *a = json_of("{'Id': 'a.service', 'ActiveState': 'active'}");
        json_auto_t *script = json_of("{'Id': 'b.service', 'ActiveState': 'active'}");
        json_auto_t *stopped = json_of("{'Id': 'b.service', 'ActiveState': 'inactive'}");
        json_auto_t *other = json_of("{'Id': 'b.service', 'ActiveState': 'active', 'MainPID': 99}");

        (void)state;
        assert_int_equal(json_get_int(host_kafka_of(one, a), "pid", 0), 5);
        assert_int_equal(json_get_int(host_kafka_of(one, script), "pid", 0), 6);
        assert_null(host_kafka_of(two, script));
        assert_null(host_kafka_of(one, stopped));
        assert_null(host_kafka_of(one, other));
}

#define INIT          "{'pid': 1, 'name': 'systemd'}"
#define NODE(members) "{'kind': 'kafka', 'name': 'java', 'pid': 9, " members "}"
#define LEADER(name)  "{'pid': 5, 'parent': 1, 'unit': 'a.service', 'name': '" name "'}"
#define CHILD         NODE("'parent': 5, 'unit': 'a.service'")
#define ORPHAN        NODE("'parent': 1, 'unit': 'a.service'")

static void a_command_line_gives_the_name_and_the_kind(void **state)
{
        static const char *const cases[][3] = {
                {"['/jdk/java', 'kafka.Kafka', 's']", "java", "kafka"},
                {"['java', 'org.apache.zookeeper.server.quorum.QuorumPeerMain', 'z']", "java", "zookeeper"},
                {"['java', '@arguments']", "java", "jvm"},
                {"['su', 'java', 'kafka.Kafka', 's']", "su", ""},
                {"['/usr/bin/python3', '-s', '/usr/bin/supervisord']", "supervisord", ""},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *arguments = json_of(cases[i][0]), *process = host_process_parse(arguments);

                assert_string_equal(json_get_text(process, "name"), cases[i][1]);
                assert_string_equal(json_get_text(process, "kind"), cases[i][2]);
        }
}

static void a_node_is_dead_only_if_no_process_can_be_it(void **state)
{
        static const struct {
                const char *processes;
                enum liveness expected;
        } cases[] = {
                {"[" INIT "]", LIVENESS_DEAD},
                {"[]", LIVENESS_UNKNOWN},
                {"[" ORPHAN "]", LIVENESS_ALIVE},
                {"[" INIT "," LEADER("launcher") "]", LIVENESS_UNKNOWN},
                {"[" INIT "," NODE("'unit': ''") "]", LIVENESS_UNKNOWN},
                {"[" INIT "," NODE("'unit': 'engine.service'") "]", LIVENESS_UNKNOWN},
                {"[" INIT "," NODE("'unit': 'b.service', 'hooked': true") "]", LIVENESS_DEAD},
                {"[" INIT ", {'kind': 'jvm', 'contained': true, 'unit': 'e.service'}]", LIVENESS_UNKNOWN},
                {"[" INIT ", {'kind': 'jvm', 'unit': 'connect.service'}, {'kind': 'zookeeper'}]",
                 LIVENESS_DEAD},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *processes = json_of(cases[i].processes);
                int64_t pid = 0;

                assert_int_equal(host_liveness(processes, "a.service", &pid), cases[i].expected);
                assert_int_equal(pid, cases[i].expected == LIVENESS_ALIVE ? 9 : 0);
        }
}

static void another_manager_is_refused_with_its_name(void **state)
{
        static const char *const cases[][3] = {
                {"[" ORPHAN "]", "{'MainPID': 9}", NULL},
                {"[" ORPHAN "]", "{'MainPID': 0}", NULL},
                {"[" LEADER("bash") "," CHILD "]", "{}", NULL},
                {"[" LEADER("wrapper") "," CHILD "]", "{'ExecStart': [['/opt/kafka/wrapper']]}", NULL},
                {"[" LEADER("agent") "," CHILD "]", "{}", "agent manages"},
                {"[" LEADER("supervisord") "," CHILD "]", "{'ExecStart': [['s', 'kafka.conf']]}",
                 "supervisord"},
                {"[" LEADER("runsv") "," CHILD "]", "{'MainPID': 0}", "runsv"},
                {"[" LEADER("cron") "," ORPHAN "]", "{}", "cron"},
                {"[" LEADER("sh") "," ORPHAN "]", "{}", "sh manages"},
                {"[]", "{'Id': 'user@999.service'}", "systemctl --user"},
                {"[" ORPHAN "," ORPHAN "]", "{'MainPID': 0}", "several"},
        };
        struct reason why, fix;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *processes = json_of(cases[i][0]),
                            *unit = json_of("{'Id': 'a.service', 'MainPID': 5}");

                assert_int_equal(json_object_update_new(unit, json_of(cases[i][1])), 0);
                assert_int_equal(host_check_manager(processes, unit, &why, &fix), cases[i][2] ? -EINVAL : 0);
                if (cases[i][2])
                        assert_contains(why.text, cases[i][2]);
        }
}

static void a_control_group_names_the_unit_or_nothing(void **state)
{
        static const char *const cases[][2] = {
                {"0::/system.slice/system-kafka.slice/kafka@1.service/sub\n", "kafka@1.service"},
                {"2:cpu:/\n1:name=systemd:/system.slice/_cpu.service\n0::/\n", "cpu.service"},
                {"0::/user.slice/user-9.slice/session-c1.scope\n", "session-c1.scope"},
                {"0::/machine.slice/m.scope/payload/system.slice/kafka.service\n", NULL},
                {"0::/docker/abc/system.slice/kafka.service\n", NULL},
                {"", NULL},
        };
        char unit[UNIT_NAME_SIZE];

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                assert_string_equal(cgroup_find_unit(cases[i][0], unit) ? unit : "?", cases[i][1] ?: "?");
}

static void a_node_whose_unit_is_unknown_is_neither_a_stray_nor_dead(void **state)
{
        json_auto_t *processes =
                json_of("[{'pid': 1}, {'pid': 5, 'kind': 'kafka', 'unit_is_unknown': true}]");
        json_auto_t *unit = json_of("{'Id': 'a.service', 'MainPID': 5}"),
                    *detached = json_of("{'Id': 'a.service'}");
        int64_t pid;

        (void)state;
        assert_false(host_is_fully_visible(processes));
        assert_false(host_kafka_escapes(processes, unit));
        assert_false(host_kafka_escapes(processes, detached));
        assert_null(host_kafka_of(processes, detached));
        assert_int_equal(host_liveness(processes, "a.service", &pid), LIVENESS_UNKNOWN);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_command_line_gives_the_name_and_the_kind),
                cmocka_unit_test(a_node_is_dead_only_if_no_process_can_be_it),
                cmocka_unit_test(a_control_group_names_the_unit_or_nothing),
                cmocka_unit_test(a_node_whose_unit_is_unknown_is_neither_a_stray_nor_dead),
                cmocka_unit_test(another_manager_is_refused_with_its_name),
                cmocka_unit_test(unit_files_are_read_as_systemd_reads_them),
                cmocka_unit_test(own_values_leave_out_stepdowns_drop_in_and_later_ones),
                cmocka_unit_test(a_hook_without_a_record_has_died_unless_systemd_saw_it_succeed),
                cmocka_unit_test(the_hook_and_its_configuration_are_found),
                cmocka_unit_test(a_command_line_gives_the_file_the_overrides_and_the_jaas_file),
                cmocka_unit_test(the_node_and_its_inter_broker_listener_are_derived),
                cmocka_unit_test(providers_see_kafkas_environment_and_directory),
                cmocka_unit_test(settings_that_describe_no_node_are_rejected_with_the_cause),
                cmocka_unit_test(a_process_outside_every_service_belongs_only_to_an_active_unit_without_one),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
