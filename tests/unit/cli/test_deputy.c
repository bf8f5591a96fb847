/* What root's deputy does for a command whose memory another user may have changed since. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "base/json_get.h"
#include "cli/common/deputy.h"
#include "cli/common/stop_record.h"
#include "cli/roll/roll_deputy.h"

static char directory[] = "/tmp/stepdown-deputy-XXXXXX", path[64];
static struct roll_options options;
static struct roll_record record;
static struct sidecar_config config;

static int set_up(void **state)
{
        (void)state;
        return !mkdtemp(directory) || snprintf(path, sizeof(path), "%s/record", directory) < 0;
}

static int tear_down(void **state)
{
        (void)state;
        (void)unlink(path);
        roll_record_done(&record);
        return rmdir(directory);
}

static void describe_roll(const char *hosts_text, bool dry_run)
{
        options = (struct roll_options){.host_command = "sh -c",
                                        .restart = "systemctl restart stepdown-broker",
                                        .stop = "exit 3",
                                        .start = "exit 4",
                                        .verdict = ROLL_VERDICT_DEFAULT,
                                        .hosts_text = hosts_text,
                                        .dry_run = dry_run};
        roll_record_done(&record);
        record.roll.n = 0;
        record.options = json_pack("{s:s}", "stop", options.stop);
        config.broker_unit = NULL;
}

static void start_deputy(void)
{
        static struct roll_mandate mandate = {&options, &config, &record, path, NULL};

        roll_deputy_appoint(&mandate);
        assert_int_equal(deputy_start(), 0);
}

static void start_roll(const char *hosts_text, bool dry_run)
{
        describe_roll(hosts_text, dry_run);
        start_deputy();
}

static void on_end(int status, const char *output, void *userdata)
{
        (void)status;
        (void)output;
        (void)userdata;
}

/* The process is never let go. */
static int prepare(const char *command, const char *host)
{
        struct command *c = NULL;
        struct loop *loop;
        int r;

        assert_int_equal(loop_new("test", &loop), 0);
        r = command_new(loop, &(struct command_place){host, 1, command}, 60000, on_end, NULL, &c);
        (void)command_free(c);
        (void)loop_free(loop);
        return r;
}

static void plan_host(const char *host)
{
        record.roll.n = 1;
        record.roll.brokers[0].ours = true;
        (void)snprintf(record.notes[0].host, sizeof(record.notes[0].host), "%s", host);
}

static void only_the_operators_commands_run(void **state)
{
        (void)state;
        start_roll(NULL, false);
        options.stop = "exit 5";
        assert_int_equal(prepare("exit 3", "h1"), 0);
        assert_int_equal(prepare("systemctl restart kafka", "h1"), 0);
        assert_int_equal(prepare("exit 5", "h1"), -EPERM);
        assert_int_equal(prepare("exit 3", "h1 h2"), -EPERM);
}

static void a_unit_that_is_named_later_is_not_restarted(void **state)
{
        static char unit[] = "other.service";
        struct roll_kafka_commands storage;

        (void)state;
        start_roll(NULL, false);
        assert_true(roll_deputy_accepts(&options));
        config.broker_unit = unit;
        roll_use_kafka_unit(&options, &config, &storage);
        assert_false(roll_deputy_accepts(&options));
}

static void a_hosts_file_limits_the_commands_and_the_record(void **state)
{
        (void)state;
        start_roll("1 h1# 2 h2\r\n3 h33\r\n", false);
        assert_int_equal(prepare("exit 3", "h1"), 0);
        assert_int_equal(prepare("exit 3", "h33"), 0);
        assert_int_equal(prepare("exit 3", "h2"), -EPERM);
        plan_host("h3");
        assert_int_equal(prepare("exit 3", "h3"), -EPERM);
        assert_int_equal(roll_deputy_save(&record), -EPERM);
}

static void the_cluster_names_the_host_of_a_broker_that_the_file_omits(void **state)
{
        (void)state;
        describe_roll("1 h1\n2 h2\n", false);
        options.brokers = "1, 2";
        start_deputy();
        assert_int_equal(prepare("exit 3", "h3"), -EPERM);
        options.brokers = "1,3";
        start_deputy();
        assert_int_equal(prepare("exit 3", "h3"), 0);
}

static void another_cluster_has_the_default_unit(void **state)
{
        static char unit[] = "local.service";

        (void)state;
        describe_roll(NULL, false);
        config.broker_unit = unit;
        start_deputy();
        assert_int_equal(prepare("systemctl restart kafka", "h1"), -EPERM);
        options.target.bootstrap = "other:9092";
        start_deputy();
        assert_int_equal(prepare("systemctl restart kafka", "h1"), 0);
        assert_int_equal(prepare("systemctl restart local.service", "h1"), 0);
        assert_int_equal(prepare("systemctl restart other.service", "h1"), -EPERM);
}

static void a_dry_run_only_tests_the_connection(void **state)
{
        (void)state;
        start_roll(NULL, true);
        assert_int_equal(prepare(ROLL_REACH_COMMAND, "h1"), 0);
        assert_int_equal(prepare("exit 3", "h1"), -EPERM);
        assert_int_equal(roll_deputy_save(&record), -EPERM);
}

static void the_record_keeps_the_operators_options(void **state)
{
        json_auto_t *saved = NULL;

        (void)state;
        start_roll(NULL, false);
        plan_host("h1");
        assert_int_equal(json_object_set_new(record.options, "stop", json_string("exit 5")), 0);
        assert_int_equal(roll_deputy_save(&record), 0);
        saved = json_load_file(path, 0, NULL);
        assert_string_equal(json_get_text(json_object_get(saved, "options"), "stop"), "exit 3");
}

static void a_stop_record_goes_only_to_the_path_that_root_has_chosen(void **state)
{
        static const char *option = path;
        static char *configured;
        static struct stop_record_paths paths = {&option, &configured};

        (void)state;
        /* In a directory of an ordinary user's, the record would need no deputy. */
        (void)unlink(path);
        (void)snprintf(path, sizeof(path), "%s.record", directory);
        stop_record_prepare(&paths);
        assert_int_equal(deputy_start(), 0);
        assert_true(deputy_call(json_pack("{s:s, s:s}", "op", "none", "path", directory), NULL) > 0);
        assert_int_equal(access(path, F_OK), -1);
        assert_int_equal(stop_record_none(path, "failed"), 0);
        assert_int_equal(access(path, F_OK), 0);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(only_the_operators_commands_run),
                cmocka_unit_test(a_unit_that_is_named_later_is_not_restarted),
                cmocka_unit_test(a_hosts_file_limits_the_commands_and_the_record),
                cmocka_unit_test(the_cluster_names_the_host_of_a_broker_that_the_file_omits),
                cmocka_unit_test(another_cluster_has_the_default_unit),
                cmocka_unit_test(a_dry_run_only_tests_the_connection),
                cmocka_unit_test(the_record_keeps_the_operators_options),
                cmocka_unit_test(a_stop_record_goes_only_to_the_path_that_root_has_chosen),
        };

        return cmocka_run_group_tests(tests, set_up, tear_down);
}
