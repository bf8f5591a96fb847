#include "../sidecar/host_fixture.h"
#include "host/client_core.h"
#include "cli/protect/config_block_core.h"
#include "cli/protect/drop_in_core.h"
#include "cli/protect/trial_core.h"
#include "host/stop_commands_core.h"

#define BEGIN    "# BEGIN stepdown protect, which rewrites this block. Put your own settings outside it.\n"
#define END      "# END stepdown protect\n"
#define RECORD   " --result-file /var/lib/stepdown/k/last-stop.json"
#define BROKER   "process.roles=broker\ninter.broker.listener.name=IN\nlisteners=IN://h:1\n"
#define TLS      BROKER "listener.security.protocol.map=IN:SSL\n"
#define SASL     BROKER "listener.security.protocol.map=IN:SASL_PLAINTEXT\n"
#define PROVIDER "config.providers.broker.class=org.apache.kafka.common.config.provider.FileConfigProvider\n"

static struct buf out, shown;
static struct reason why;

static int tear_down(void **state)
{
        (void)state;
        buf_done(&out);
        buf_done(&shown);
        return 0;
}

/* --- client.properties --- */

static int derive(const char *properties, const char *command_literal, const char *environment_literal)
{
        json_auto_t *settings = settings_of(properties), *command = json_of(command_literal),
                    *environment = json_of(environment_literal);
        struct server_node node;

        (void)tear_down(NULL);
        assert_int_equal(server_node_derive(settings, "h", &node, &why), 0);
        return client_derive(&(struct client_source){&node, settings, command, environment, "/s"}, &out,
                             &shown, &why);
}

static void a_plaintext_listener_needs_no_file(void **state)
{
        (void)state;
        assert_int_equal(
                derive(BROKER "listener.security.protocol.map=IN:PLAINTEXT\nssl.key.password=x", "{}", "{}"),
                0);
        assert_int_equal(out.len, 0);
}

static void the_listeners_settings_win_and_secrets_are_not_copied(void **state)
{
        (void)state;
        assert_int_equal(
                derive(TLS
                       "ssl.keystore.location=/general\nlistener.name.in.ssl.keystore.location=tls/k.jks\n"
                       "listener.name.out.ssl.truststore.location=/"
                       "other\nlistener.name.in.ssl.keystore.password=a\n"
                       "ssl.key.password=b\nssl.endpoint.identification.algorithm=\nssl.client.auth=required",
                       "{'cwd': '/opt'}", "{}"),
                0);
        assert_string_equal(buf_cstr(&out),
                            "security.protocol=SSL\nssl.keystore.location=/opt/tls/k.jks\n"
                            "ssl.keystore.password=${broker:/s:listener.name.in.ssl.keystore.password}\n"
                            "ssl.key.password=${broker:/s:ssl.key.password}\n"
                            "ssl.endpoint.identification.algorithm=\nconfig.providers=broker\n" PROVIDER);
        assert_string_equal(buf_cstr(&shown), buf_cstr(&out));
}

static void a_secret_that_must_be_copied_is_escaped_and_never_shown(void **state)
{
        static const char properties[] =
                TLS "config.providers=e,f\nconfig.providers.e.class=EnvVarConfigProvider\nconfig.providers.f."
                    "class=FileConfigProvider\n"
                    "ssl.keystore.password=${e:PW}\nssl.key.password=overridden\nssl.truststore.password=${f:"
                    "/x:y}";

        (void)state;
        assert_int_equal(derive(properties, "{'overrides': {'ssl.key.password': 'overridden'}}",
                                "{'PW': ' s3\\\\cret\\n'}"),
                         0);
        assert_contains(buf_cstr(&out),
                        "ssl.truststore.password=${f:/x:y}\nssl.keystore.password=\\ "
                        "s3\\\\cret\\n\nssl.key.password=overridden\nconfig.providers=e,f,broker\n");
        assert_contains(buf_cstr(&out), "config.providers.f.class=FileConfigProvider\n");
        assert_contains(buf_cstr(&shown), "ssl.keystore.password=[hidden]\nssl.key.password=[hidden]\n");
        assert_int_equal(derive(properties, "{}", "{}"), -EINVAL);
        assert_contains(why.text, "variable PW");
}

static void sasl_takes_the_listeners_jaas_entry_or_else_the_jaas_file(void **state)
{
        (void)state;
        assert_int_equal(derive(SASL "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512 \nlistener.name.in."
                                     "scram-sha-512.sasl.jaas.config=x",
                                "{'jaas': '/j'}", "{}"),
                         0);
        assert_string_equal(
                buf_cstr(&out),
                "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\n"
                "sasl.jaas.config=${broker:/"
                "s:listener.name.in.scram-sha-512.sasl.jaas.config}\nconfig.providers=broker\n" PROVIDER);
        assert_int_equal(derive(SASL "sasl.kerberos.service.name=kafka\nsasl.jaas.config=ignored by brokers",
                                "{'jaas': '/j', 'krb5': '/k'}", "{}"),
                         0);
        assert_string_equal(
                buf_cstr(&out),
                "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=GSSAPI\nsasl.kerberos.service.name=kafka\n"
                "stepdown.krb5.conf=/k\nstepdown.jaas.file=/"
                "j\nstepdown.jaas.section=in.KafkaServer,KafkaServer\n");
        assert_int_equal(derive(SASL, "{}", "{}"), -EINVAL);
        assert_contains(why.text, "--command-config");
}

static void the_jvms_trust_store_and_directory_are_carried_over(void **state)
{
        json_auto_t *words = json_of("['java', '-Djavax.net.ssl.trustStore=/t', "
                                     "'-Djavax.net.ssl.trustStorePassword=pw', 'kafka.Kafka', 's']");
        json_auto_t *parsed = server_command_parse(words, false);
        cleanup_with(freep) char *command = json_dumps(parsed, 0);

        (void)state;
        assert_int_equal(derive(TLS, command, "{}"), 0);
        assert_contains(buf_cstr(&out), "ssl.truststore.location=/t\nssl.truststore.password=pw\n");
        assert_null(strstr(buf_cstr(&shown), "pw"));
        assert_int_equal(derive(TLS "ssl.truststore.location=/own", command, "{}"), 0);
        assert_string_equal(buf_cstr(&out), "security.protocol=SSL\nssl.truststore.location=/own\n");
        assert_int_equal(derive(SASL "sasl.mechanism.inter.broker.protocol=OAUTHBEARER\n"
                                     "sasl.oauthbearer.header.urlencode=true\n"
                                     "listener.name.in.oauthbearer.sasl.jaas.config="
                                     "OAuthBearerLoginModule required;",
                                command, "{}"),
                         0);
        assert_contains(buf_cstr(&out), "sasl.oauthbearer.header.urlencode=true\n");
        assert_contains(buf_cstr(&out), "https.ca.location=/t\n");
        assert_int_equal(derive(TLS "config.providers.f.class=FileConfigProvider\n"
                                    "ssl.key.password=${f:x:y}",
                                "{'cwd': '/opt'}", "{}"),
                         0);
        assert_contains(buf_cstr(&out), "ssl.key.password=${f:/opt/x:y}\n");
}

static void the_brokers_settings_are_not_used_for_another_listener(void **state)
{
        const struct server_node broker = {.address = "h:9094"}, controller = {0};

        (void)state;
        assert_true(client_fits_servers(&broker, ""));
        assert_true(client_fits_servers(&broker, "localhost:9094, b:1"));
        assert_false(client_fits_servers(&broker, "h:9092,b:9094"));
        assert_false(client_fits_servers(&broker, "h:19094"));
        assert_true(client_fits_servers(&controller, "b:9092"));
}

/* --- sidecar.yaml --- */

static void the_operators_lines_and_earlier_options_survive(void **state)
{
        cleanup_with(config_block_done) struct config_block b = {0};
        json_auto_t *operators = json_of("{'broker.id': '1'}");

        (void)state;
        assert_int_equal(
                config_block_split("# mine\n" BEGIN
                                   "broker.id: 2\nbroker.kind: kafka\nhttp.listener: \":1\" # given\r\n" END
                                   "broker.id: 1",
                                   &b),
                0);
        assert_json(b.derived, "{'broker.id': '2', 'broker.kind': 'kafka'}");
        assert_json(b.given, "{'http.listener': ':1'}");
        assert_int_equal(json_object_set_new(b.derived, "http.listener", json_string("replaced")), 0);
        assert_int_equal(config_block_join(&b, operators, &out), 0);
        assert_string_equal(buf_cstr(&out),
                            "# mine\n" BEGIN "broker.kind: kafka\nhttp.listener: \":1\" # given\n" END
                            "broker.id: 1");
}

static void a_damaged_block_is_not_rewritten(void **state)
{
        static const char *const cases[] = {BEGIN "a: b\nmine: 1\n", BEGIN "no colon\n" END,
                                            BEGIN "a: \"open\n" END, BEGIN "a:\n" END};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                cleanup_with(config_block_done) struct config_block b = {0};

                assert_int_equal(config_block_split(cases[i], &b), -EBADMSG);
        }
}

static void bootstrap_servers_are_stable_and_bounded(void **state)
{
        static const char *const cases[][2] = {
                {"", "b:1,a:1"},
                {"b:1,down:1", "b:1,down:1,a:1"},
                {"b:9,a:9", "b:1,a:1"},
                {"b:1,c:1,d:1,e:1,f:1", "b:1,c:1,d:1,e:1,f:1"},
        };
        json_auto_t *cluster = json_of("{'brokers': [{'host': 'a', 'port': 1, 'roles': 'broker,controller'},"
                                       "{'host': 'b', 'port': 1, 'roles': 'broker'}, {'host': 'q', 'port': "
                                       "2, 'roles': 'controller'}]}");

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                buf_done(&out);
                assert_int_equal(config_block_bootstrap("b:1", cases[i][0], cluster, &out), 0);
                assert_string_equal(buf_cstr(&out), cases[i][1]);
        }
}

/* --- names and drop-ins --- */

static void a_second_unit_gets_a_sidecar_of_its_own(void **state)
{
        static const char *const invalid[] = {"", "../x", "a b", "a%n", "-x", ".service"};
        struct protect_names n;

        (void)state;
        assert_int_equal(protect_names_init("kafka", false, &n), 0);
        assert_string_equal(n.config, "/etc/stepdown/sidecar.yaml");
        assert_string_equal(n.sidecar, "stepdown-sidecar.service");
        assert_int_equal(protect_names_init("kafka@q.service", true, &n), 0);
        assert_string_equal(n.unit_drop_in, "/etc/systemd/system/kafka@q.service.d/stepdown.conf");
        assert_string_equal(n.config, "/etc/stepdown/sidecar-kafka-q.yaml");
        assert_string_equal(n.sidecar, "stepdown-sidecar@kafka-q.service");
        for (size_t i = 0; i < ARRAY_SIZE(invalid); i++)
                assert_int_equal(protect_names_init(invalid[i], false, &n), -EINVAL);
}

static void another_brokers_configuration_is_left_alone(void **state)
{
        static const char *const cases[] = {"{}",
                                            "{'broker.kind': 'kafka'}",
                                            "{'broker.unit': 'kafka'}",
                                            "{'broker.unit': 'kafka2.service'}",
                                            "{'admin.endpoints': 'x'}",
                                            "{'broker.kind': 'redpanda'}"};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *settings = json_of(cases[i]);

                assert_int_equal(protect_owns_default(settings, "kafka.service"), i < 3);
        }
}

static const char *drop_in(const char *changes_literal)
{
        json_auto_t *unit = json_of(
                "{'FragmentPath': '/k', 'Files': [{'path': '/k', 'text': '[Service]\\nTimeoutStopSec=30min\\n"
                "ExecStop=/usr/bin/stepdown drain --wait\\nExecStop=-/deregister "
                "%H\\nExecStop=/kafka-server-stop.sh'}]}");
        json_auto_t *changes = json_of(changes_literal);
        json_auto_t *processes = json_of("[{'kind': 'zookeeper', 'unit': 'z.service'}, {'kind': 'zookeeper', "
                                         "'unit': '%n x.service'},"
                                         "{'unit': 'c.service', 'is_broker': false},"
                                         "{'unit': 'peer.service', 'is_broker': true, 'cluster': 'M'},"
                                         "{'unit': 'earlier.service', 'is_broker': false, 'cluster': 'A'}]");
        json_auto_t *node = json_of("{'is_broker': true, 'cluster': 'M'}");
        struct protect_names n;

        buf_done(&out);
        assert_int_equal(protect_names_init("k", false, &n) | json_object_update(unit, changes), 0);
        assert_int_equal(
                drop_in_for_unit(&(struct drop_in_source){&n, unit, NULL, processes, node, "/bin", "/lib"},
                                 &out),
                0);
        return buf_cstr(&out);
}

static void the_hook_runs_before_the_units_own_stop_commands(void **state)
{
        (void)state;
        assert_contains(drop_in("{}"),
                        "\nExecStop=\nExecStop=-/lib/stepdown/execstop" RECORD "\nExecStop=-/deregister "
                        "%H\nExecStop=/kafka-server-stop.sh\n");
}

static void the_drop_in_takes_nothing_from_the_unit(void **state)
{
        (void)state;
        assert_null(strstr(drop_in("{}"), "Timeout"));
        assert_null(strstr(drop_in("{}"), "Kill"));
        assert_null(strstr(drop_in("{}"), "ExitStatus"));
        assert_contains(drop_in("{'NotifyAccess': 'main'}"), "NotifyAccess=exec\n");
        assert_null(strstr(drop_in("{'NotifyAccess': 'all'}"), "NotifyAccess"));
        assert_contains(drop_in("{'ProtectSystem': 'strict'}"), "ReadWritePaths=-/var/lib/stepdown/k\n");
}

static void a_reboot_stops_the_broker_before_the_quorum(void **state)
{
        (void)state;
        assert_contains(drop_in("{}"),
                        "\nAfter=stepdown-outlast@c.target\nAfter=stepdown-outlast@z.target\n\n");
        assert_null(strstr(drop_in("{'Before': ['z.service']}"), "z.service"));
        assert_null(strstr(drop_in("{'Before': ['z.service']}"), "@z.target"));
}

static void other_clusters_stop_in_the_order_of_their_ids(void **state)
{
        json_auto_t *unit = json_of("{'Before': ['ordered.service']}");
        json_auto_t *node = json_of("{'cluster': 'M'}");
        json_auto_t *processes = json_of("[{'unit': 'k@2.service', 'cluster': 'N'},"
                                         "{'unit': 'b.service', 'cluster': 'Z'},"
                                         "{'unit': 'ordered.service', 'cluster': 'Z'},"
                                         "{'unit': 'unknown.service', 'cluster': ''},"
                                         "{'unit': 'earlier.service', 'cluster': 'A'}]");
        struct protect_names n;
        const struct drop_in_source from = {&n, unit, NULL, processes, node, "/bin", "/lib"};

        (void)state;
        assert_int_equal(protect_names_init("k", false, &n), 0);
        assert_int_equal(drop_in_for_unit(&from, &out), 0);
        assert_contains(
                buf_cstr(&out),
                "dbus.service\nAfter=stepdown-outlast@b.target\nAfter=stepdown-outlast@k@2.target\n\n");
}

static void a_trial_copies_only_what_confines_the_hook(void **state)
{
        json_auto_t *unit =
                json_of("{'Id': 'k@a.service', 'ExecStop': [['/hook', '-x']], 'Files': [{'text': "
                        "'[Service]\\nUser=%p-%i\\nCapabilityBoundingSet=\\nBindPaths=/%N/%%i/%t\\n"
                        "RuntimeDirectory=k\\nFailureAction=reboot\\nExecStartPre=/pre'}]}");
        cleanup_with(buf_donep) struct buf text = {0};

        (void)state;
        assert_int_equal(trial_write_unit(unit, &text), 0);
        assert_string_equal(strstr(buf_cstr(&text), "ExecStart"),
                            "ExecStart=/hook -x --before-stop --dry-run\nUser=k-a\nBindPaths=/k@a/%%i/%t\n"
                            "CapabilityBoundingSet=\n");
}

static void only_a_trial_that_has_passed_is_in_order(void **state)
{
        static const struct {
                const char *trial, *unit;
                enum finding_result others, result;
        } rows[] = {
                {"{'ExecMainCode': 1, 'ExecMainStatus': 0}", "{}", FINDING_OK, FINDING_OK},
                {"{}", "{}", FINDING_OK, FINDING_UNKNOWN},
                {"{'ExecMainCode': 3, 'ExecMainStatus': 31}", "{}", FINDING_FAILED, FINDING_FAILED},
                {"{'ExecMainCode': 1, 'ExecMainStatus': 64}", "{}", FINDING_OK, FINDING_FAILED},
                {"{'ExecMainCode': 1, 'ExecMainStatus': 69}", "{}", FINDING_OK, FINDING_FAILED},
                {"{'ExecMainCode': 1, 'ExecMainStatus': 69}", "{}", FINDING_FAILED, FINDING_UNKNOWN},
                {"{'ExecMainCode': 1, 'ExecMainStatus': 75}", "{}", FINDING_OK, FINDING_WARNING},
                {"{'ExecMainCode': 1, 'ExecMainStatus': 226}", "{}", FINDING_OK, FINDING_FAILED},
                {"{'ExecMainCode': 1, 'ExecMainStatus': 226}", "{'ActiveState': 'inactive'}", FINDING_OK,
                 FINDING_UNKNOWN},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                json_auto_t *trial = json_of(rows[i].trial), *unit = json_of(rows[i].unit);
                struct findings f = {0};

                findings_add(&f, "other", rows[i].others, "fix", "message");
                trial_judge(unit, trial, &f);
                assert_int_equal(f.n, 2);
                assert_int_equal(f.items[1].result, rows[i].result);
        }
}

static void a_trial_in_another_sandbox_proves_nothing(void **state)
{
        static const char *const rows[][3] = {
                {"{'SystemCallFilter': [0, ['a', 'b']]}", "{'SystemCallFilter': [0, ['b', 'a', 'a']]}", NULL},
                {"{'Environment': [], 'Slice': 'a'}", "{'Environment': ['MAINPID=1'], 'Slice': 'b'}", NULL},
                {"{'SystemCallFilter': [0, ['a']]}", "{'SystemCallFilter': [0, []]}", "SystemCallFilter="},
                {"{'SystemCallFilter': [0, ['a']]}", "{'SystemCallFilter': [1, ['a']]}", "SystemCallFilter="},
                {"{'EnvironmentFiles': [['/a', 0]]}", "{'EnvironmentFiles': []}", "EnvironmentFile="},
                {"{'User': 'kafka'}", "{'User': ''}", "User="},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                json_auto_t *unit = json_of(rows[i][0]), *trial = json_of(rows[i][1]);
                struct findings f = {0};

                assert_int_equal(json_object_set_new(trial, "ExecMainCode", json_integer(1)), 0);
                trial_judge(unit, trial, &f);
                assert_int_equal(f.items[0].result, rows[i][2] ? FINDING_FAILED : FINDING_OK);
                assert_contains(f.items[0].message, rows[i][2] ?: "passed");
        }
}

static void every_reported_stop_command_must_be_in_the_files(void **state)
{
        static const struct {
                const char *lines, *reported;
                int result;
        } rows[] = {
                {"ExecStop=-/bin/kill  $MAINPID", "[['/bin/kill', '$MAINPID']]", 0},
                {"ExecStop=/bin/a %n ; /bin/b", "[['/bin/a', 'k.service'], ['/bin/b']]", 0},
                {"ExecStop=kill 1", "[['/bin/kill', '1']]", 0},
                {"ExecStop=/bin/a", "[['/bin/b']]", -EINVAL},
                {"ExecStop=/bin/a 1", "[['/bin/a']]", -EINVAL},
                {"ExecStop=/bin/a", "[['/bin/a', '1']]", -EINVAL},
                {"ExecStop=/bin/a", "[['/bin/a'], ['/bin/a']]", -EINVAL},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                json_auto_t *unit = json_pack("{s:o, s:[{s:s+}]}", "ExecStop", json_of(rows[i].reported),
                                              "Files", "text", "[Service]\n", rows[i].lines);

                assert_int_equal(stop_commands_check(unit, &why), rows[i].result);
        }
}

static void only_failures_that_all_name_an_outage_are_blamed_on_it(void **state)
{
        json_auto_t *examined = json_of("{'findings': [{'name': 'slot', 'result': 'failed', 'message': '', "
                                        "'fix': '', 'outage': true}]}"),
                    *reported = NULL;
        static struct findings doctor, protect;

        (void)state;
        assert_int_equal(findings_merge(&doctor, examined), 0);
        findings_add(&doctor, "alerts", FINDING_WARNING, "fix", "message");
        reported = findings_to_json(&doctor);
        assert_int_equal(findings_merge(&protect, reported), 0);
        assert_true(findings_blame_outage(&protect));
        assert_false(findings_are_protected(&protect));

        findings_add(&protect, "hook", FINDING_FAILED, "fix", "message");
        assert_false(findings_blame_outage(&protect));
        findings_add(&doctor, "slot", FINDING_FAILED, "fix", "another cause");
        assert_false(findings_blame_outage(&doctor));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_trial_copies_only_what_confines_the_hook),
                cmocka_unit_test(a_trial_in_another_sandbox_proves_nothing),
                cmocka_unit_test(every_reported_stop_command_must_be_in_the_files),
                cmocka_unit_test(only_a_trial_that_has_passed_is_in_order),
                cmocka_unit_test_teardown(other_clusters_stop_in_the_order_of_their_ids, tear_down),
                cmocka_unit_test_teardown(a_reboot_stops_the_broker_before_the_quorum, tear_down),
                cmocka_unit_test_teardown(a_plaintext_listener_needs_no_file, tear_down),
                cmocka_unit_test_teardown(the_listeners_settings_win_and_secrets_are_not_copied, tear_down),
                cmocka_unit_test_teardown(a_secret_that_must_be_copied_is_escaped_and_never_shown, tear_down),
                cmocka_unit_test_teardown(sasl_takes_the_listeners_jaas_entry_or_else_the_jaas_file,
                                          tear_down),
                cmocka_unit_test_teardown(the_operators_lines_and_earlier_options_survive, tear_down),
                cmocka_unit_test(the_jvms_trust_store_and_directory_are_carried_over),
                cmocka_unit_test(the_brokers_settings_are_not_used_for_another_listener),
                cmocka_unit_test_teardown(a_damaged_block_is_not_rewritten, tear_down),
                cmocka_unit_test_teardown(bootstrap_servers_are_stable_and_bounded, tear_down),
                cmocka_unit_test_teardown(a_second_unit_gets_a_sidecar_of_its_own, tear_down),
                cmocka_unit_test_teardown(another_brokers_configuration_is_left_alone, tear_down),
                cmocka_unit_test_teardown(the_hook_runs_before_the_units_own_stop_commands, tear_down),
                cmocka_unit_test_teardown(the_drop_in_takes_nothing_from_the_unit, tear_down),
                cmocka_unit_test(only_failures_that_all_name_an_outage_are_blamed_on_it),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
