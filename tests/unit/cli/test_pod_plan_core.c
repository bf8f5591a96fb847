#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json_get.h"
#include "cli/roll/pod_trial_core.h"
#include "cli/roll/roll_job_core.h"

#define RETURN_MS 900000

static const struct kube_set set = {.revision = "new"};

static void only_a_registered_broker_is_drained(void **state)
{
        const struct pod old = {.revision = "old"}, current = {.revision = "new"};

        (void)state;
        assert_int_equal(pod_plan_step(&set, &old, true, false), POD_RESTART);
        assert_int_equal(pod_plan_step(&set, &old, false, false), POD_AWAIT);
        assert_int_equal(pod_plan_step(&set, &current, true, false), POD_KEEP);
        assert_int_equal(pod_plan_step(&set, &current, true, true), POD_RESTART);
        assert_int_equal(pod_plan_step(&set, &current, false, false), POD_AWAIT);
}

static void a_pod_that_is_being_replaced_is_awaited(void **state)
{
        const struct pod leaving = {.revision = "old", .terminating = true};

        (void)state;
        assert_int_equal(pod_plan_step(&set, &leaving, true, false), POD_AWAIT);
        assert_int_equal(pod_plan_step(&set, NULL, false, false), POD_AWAIT);
}

static void a_pod_that_may_serve_never_goes_without_a_drain(void **state)
{
        struct pod pod = {.revision = "old", .ready = true};

        (void)state;
        assert_int_equal(pod_plan_step(&set, &pod, false, false), POD_UNMATCHED);
        pod = (struct pod){.revision = "old", .stuck = "its sidecar crashes", .running = true};
        assert_false(pod_plan_is_broken(&pod));
        pod.running = false;
        assert_true(pod_plan_is_broken(&pod));
        pod.stuck[0] = '\0';
        assert_false(pod_plan_is_broken(&pod));
}

static void each_cause_of_a_stuck_pod_has_its_own_patience(void **state)
{
        const struct pod crashes = {.stuck = "x", .crashed = true}, pulls = {.stuck = "x"};
        const struct pod homeless = {.stuck = "x", .unschedulable = true}, starts = {0};
        const struct {
                const struct pod *pod;
                int64_t patience_ms;
        } stages[] = {{NULL, 45000},   {&starts, RETURN_MS}, {&homeless, RETURN_MS}, {&starts, RETURN_MS},
                      {&pulls, 60000}, {&crashes, 20000},    {NULL, 45000}};
        struct pod_clocks clocks = {0};
        int64_t now_ms = 1;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(stages); i++) {
                assert_false(pod_plan_has_failed(&clocks, stages[i].pod, RETURN_MS, now_ms));
                now_ms += stages[i].patience_ms;
                assert_false(pod_plan_has_failed(&clocks, stages[i].pod, RETURN_MS, now_ms - 1));
                assert_true(pod_plan_has_failed(&clocks, stages[i].pod, RETURN_MS, now_ms));
        }
}

static void another_attempt_does_not_restart_the_clock(void **state)
{
        const struct pod backs_off = {.stuck = "x"}, pulls = {0};
        struct pod_clocks clocks = {0};

        (void)state;
        assert_false(pod_plan_has_failed(&clocks, &backs_off, RETURN_MS, 1));
        assert_false(pod_plan_has_failed(&clocks, &pulls, RETURN_MS, 70000));
        assert_true(pod_plan_has_failed(&clocks, &backs_off, RETURN_MS, 70001));
}

static void the_latest_event_of_that_very_pod_is_cited(void **state)
{
        json_auto_t *list = json_pack("{s:[{s:s, s:s}, {s:s, s:s}, {s:s, s:s}]}", "items", "lastTimestamp",
                                      "2", "message", "Pod k-1 b", "lastTimestamp", "1", "message",
                                      "Pod k-1 a", "lastTimestamp", "3", "message", "Pod k-10 c");

        (void)state;
        assert_string_equal(json_get_text(pod_plan_find_event(list, "k-1"), "message"), "Pod k-1 b");
        assert_null(pod_plan_find_event(list, "k-2"));
}

static json_t *container(const char *memory, const char *restart_policy)
{
        return json_pack("{s:s*, s:{s:{s:s}, s:{s:s}}}", "restartPolicy", restart_policy, "resources",
                         "limits", "memory", memory, "requests", "cpu", "100m");
}

#define QUOTA(requested, used, limited)                                                                      \
        "forbidden: exceeded quota: q, requested: " requested ", used: " used ", limited: " limited

static void a_dry_run_allows_for_what_the_old_pod_frees(void **state)
{
        static const struct {
                int status;
                enum trial_result result;
                const char *message;
        } cases[] = {
                {409, TRIAL_ADMITTED, "already exists"},
                {403, TRIAL_ADMITTED,
                 QUOTA("limits.memory=1088Mi", "limits.memory=4Gi", "limits.memory=4Gi")},
                {403, TRIAL_REFUSED, QUOTA("limits.memory=1089Mi", "limits.memory=4Gi", "limits.memory=4Gi")},
                {403, TRIAL_ADMITTED, QUOTA("cpu=300m,pods=1", "cpu=900m,pods=4", "cpu=1,pods=4")},
                {403, TRIAL_REFUSED, QUOTA("cpu=300m,pods=1", "cpu=900m,pods=5", "cpu=1,pods=4")},
                {403, TRIAL_REFUSED, QUOTA("requests.cpu=301m", "requests.cpu=900m", "requests.cpu=1")},
                {403, TRIAL_UNKNOWN, "exceeded quota: in other words"},
                {403, TRIAL_REFUSED, "maximum memory usage per Container is 3Gi"},
                {422, TRIAL_REFUSED, "invalid"},
                {500, TRIAL_REFUSED, "failed calling webhook"},
                {403, TRIAL_UNKNOWN, "User x cannot create resource pods"},
                {400, TRIAL_UNKNOWN, "webhook x does not support dry run"},
                {503, TRIAL_UNKNOWN, ""},
        };
        json_auto_t *old =
                json_pack("{s:{s:[o, o], s:[o]}}", "spec", "initContainers", container("512Mi", NULL),
                          container("64Mi", "Always"), "containers", container("1Gi", NULL));

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                if (pod_trial_judge(cases[i].status, cases[i].message, old) != cases[i].result)
                        fail_msg("wrong result for %s", cases[i].message);
}

static void each_wait_of_a_job_has_its_own_clock(void **state)
{
        const struct roll_options o = {.return_ms = RETURN_MS};
        struct job_clocks clocks = {0};

        (void)state;
        assert_false(job_has_waited_enough(&clocks, JOB_WAIT_ZOOKEEPER, RETURN_MS - 1, &o));
        assert_false(job_has_waited_enough(&clocks, JOB_WAIT_API, 299999, &o));
        assert_true(job_has_waited_enough(&clocks, JOB_WAIT_REVISION, 30000, &o));
        assert_true(job_has_waited_enough(&clocks, JOB_WAIT_ZOOKEEPER, 1, &o));
}

static void an_ensemble_is_whole_when_every_pod_is_current_and_ready(void **state)
{
        static struct kube_pods pods = {.n = 2,
                                        .items = {{.name = "z-0", .revision = "new", .ready = true},
                                                  {.name = "z-1", .revision = "old", .ready = true}}};
        const struct kube_set servers = {.revision = "new", .ordinals = {0, 2}};
        struct ensemble_watch w = {0};
        struct reason why;

        (void)state;
        assert_int_equal(job_judge_ensemble(&w, &servers, &pods, 1, &why), ENSEMBLE_IS_AWAITED);
        pods.items[1] = (struct pod){.name = "z-1", .revision = "new", .stuck = "no image"};
        assert_int_equal(job_judge_ensemble(&w, &servers, &pods, 1, &why), ENSEMBLE_IS_AWAITED);
        assert_int_equal(job_judge_ensemble(&w, &servers, &pods, 60001, &why), ENSEMBLE_HAS_FAILED);
        assert_string_equal(why.text, "ZooKeeper's pod 1 is not ready: no image");
        pods.items[1].ready = true;
        assert_int_equal(job_judge_ensemble(&w, &servers, &pods, 60002, &why), ENSEMBLE_IS_WHOLE);
        pods.n = 1;
        assert_int_equal(job_judge_ensemble(&w, &servers, &pods, 60003, &why), ENSEMBLE_IS_AWAITED);
}

static void a_ready_server_is_replaced_only_while_all_are_ready(void **state)
{
        static struct kube_pods pods = {.n = 3,
                                        .items = {{.name = "z-0", .revision = "old", .ready = true},
                                                  {.name = "z-1", .revision = "old", .ready = true},
                                                  {.name = "z-2", .revision = "new", .ready = true}}};
        const struct kube_set servers = {.revision = "new", .ordinals = {0, 3}};
        struct ensemble_watch w = {0};

        (void)state;
        assert_ptr_equal(job_choose_server(&w, &servers, &pods, 1), &pods.items[1]);
        pods.items[1].terminating = true;
        assert_null(job_choose_server(&w, &servers, &pods, 2));
        pods.items[1] = (struct pod){.name = "z-1", .revision = "new"};
        assert_null(job_choose_server(&w, &servers, &pods, 3));
        assert_null(job_choose_server(&w, &servers, &pods, 10 * ENSEMBLE_JOIN_MS));
        pods.items[1].ready = true;
        pods.n = 2;
        assert_null(job_choose_server(&w, &servers, &pods, 11 * ENSEMBLE_JOIN_MS));
}

static void outdated_servers_outside_the_quorum_are_replaced_one_per_minute(void **state)
{
        static struct kube_pods pods = {.n = 3,
                                        .items = {{.name = "z-0", .revision = "old", .stuck = "no image"},
                                                  {.name = "z-1", .revision = "old"},
                                                  {.name = "z-2", .revision = "old", .ready = true}}};
        const struct kube_set servers = {.revision = "new", .ordinals = {0, 3}};
        struct ensemble_watch w = {0};
        struct reason why;

        (void)state;
        assert_null(job_choose_server(&w, &servers, &pods, 1));
        assert_int_equal(job_judge_ensemble(&w, &servers, &pods, 1, &why), ENSEMBLE_IS_AWAITED);
        assert_null(job_choose_server(&w, &servers, &pods, ENSEMBLE_JOIN_MS));
        assert_ptr_equal(job_choose_server(&w, &servers, &pods, ENSEMBLE_JOIN_MS + 1), &pods.items[1]);
        assert_int_equal(job_judge_ensemble(&w, &servers, &pods, ENSEMBLE_JOIN_MS + 1, &why),
                         ENSEMBLE_IS_AWAITED);
        pods.items[1].revision = "new";
        assert_null(job_choose_server(&w, &servers, &pods, ENSEMBLE_JOIN_MS + 2));
        assert_ptr_equal(job_choose_server(&w, &servers, &pods, 2 * ENSEMBLE_JOIN_MS + 2), &pods.items[0]);
}

static void only_a_job_that_has_failed_by_itself_stays(void **state)
{
        const struct kube_set own = {.job = "a", .revision = "1", .generation = 1};
        const struct kube_set next = {.job = "b", .revision = "2", .generation = 2};
        const struct kube_set reverted = {.job = "a", .revision = "1", .generation = 3};

        (void)state;
        assert_int_equal(job_judge_ending("a", true, &own, &own), JOB_EXPIRES);
        assert_int_equal(job_judge_ending("a", false, &own, &own), JOB_STAYS);
        assert_int_equal(job_judge_ending("a", false, &own, &next), JOB_EXPIRES);
        assert_int_equal(job_judge_ending("a", false, &own, &reverted), JOB_REPEATS);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(only_a_registered_broker_is_drained),
                cmocka_unit_test(a_pod_that_is_being_replaced_is_awaited),
                cmocka_unit_test(a_pod_that_may_serve_never_goes_without_a_drain),
                cmocka_unit_test(each_cause_of_a_stuck_pod_has_its_own_patience),
                cmocka_unit_test(another_attempt_does_not_restart_the_clock),
                cmocka_unit_test(the_latest_event_of_that_very_pod_is_cited),
                cmocka_unit_test(a_dry_run_allows_for_what_the_old_pod_frees),
                cmocka_unit_test(each_wait_of_a_job_has_its_own_clock),
                cmocka_unit_test(an_ensemble_is_whole_when_every_pod_is_current_and_ready),
                cmocka_unit_test(a_ready_server_is_replaced_only_while_all_are_ready),
                cmocka_unit_test(outdated_servers_outside_the_quorum_are_replaced_one_per_minute),
                cmocka_unit_test(only_a_job_that_has_failed_by_itself_stays),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
