/* Runs the scenarios of a text file through the real configuration, ruling and drain cores, on a fake clock.
 * The cluster is a script: it reports the facts that the scenario states. See README.md for the format. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/parse.h"
#include "stop/ruling_json.h"
#include "drain/sidecar_config.h"

#define TOLERANCE_MS 6000 /* one retry after the longest backoff */
#define TURN_MS      240000
#define WORDS        8
#define SETTINGS     8

static struct scene {
        char settings[SETTINGS][128];
        int n_settings;
        int64_t now_ms, wake_ms;
        struct drain core;
        struct stop_request request;
        bool holds_slot, has_place;

        struct stop_facts facts;
        bool unreachable, denies, queue_moves, all_stopping;
        enum broker_failure broker;
} scene;

static const char *file;
static int line_number;

#define require(condition, what)                                                                             \
        do {                                                                                                 \
                if (!(condition))                                                                            \
                        fail_msg("%s:%d: %s; at %lld s the drain is %s", file, line_number, (what),          \
                                 (long long)(scene.now_ms / 1000), drain_phase_name(scene.core.state));      \
        } while (0)

static bool is(const char *word, const char *text)
{
        return strcmp(word, text) == 0;
}

/* --- the cluster --- */

static struct drain_event cluster_response(void)
{
        struct stop_facts facts = scene.facts;
        struct drain_event ev = {.type = DRAIN_EV_CONTROLLER_REFUSAL, .endpoint = -1, .http_status = 403};

        if (scene.unreachable)
                return (struct drain_event){.type = DRAIN_EV_CONTROLLER_FAILED, .endpoint = -1};
        if (scene.denies)
                return ev;
        /* Only a stall opens an exit. */
        for (enum stop_cause cause = CAUSE_NONE; cause < N_STOP_CAUSES; cause++)
                if (stop_cause_is_exit(cause) && wait_stall(&scene.core, scene.now_ms) == STALL_NONE)
                        facts.cure[cause] = STOP_WAIT_NOTHING;
        ev.ruling = stop_ruling(&facts, (struct stop_policy){.forced = scene.request.force,
                                                             .ignores_holders = scene.request.force});
        ev.queue = (struct queue_report){.known = true, .all_stopping = scene.all_stopping};
        ev.ahead.turn = scene.queue_moves ? 1 + scene.now_ms / TURN_MS : 0;
        ev.controller.generation = ev.controller.epoch = DRAIN_UNKNOWN;
        ev.controller.rf1_led = facts.cure[CAUSE_SINGLE_REPLICA] != STOP_WAIT_NOTHING;
        if (scene.core.call == DRAIN_CALL_DELETE) {
                scene.holds_slot = scene.has_place = false;
                ev.type = DRAIN_EV_CONTROLLER_ANSWER;
        } else if (scene.core.call == DRAIN_CALL_LOOK) {
                ev.type = DRAIN_EV_CONTROLLER_ANSWER;
        } else if (ev.ruling.decision == RULING_WAIT) {
                scene.has_place = true;
                ev.http_status = 429;
        } else if (ev.ruling.cause == CAUSE_OFFLINE) {
                ev.http_status = 404;
        } else if (ev.ruling.decision == RULING_GO) {
                scene.holds_slot = true;
                ev.type = DRAIN_EV_CONTROLLER_ANSWER;
                ev.controller.state = ev.ruling.cause == CAUSE_CLUSTER_SHUTDOWN ? CONTROLLER_CLUSTER_STOP
                                                                                : CONTROLLER_CLEARED;
        }
        return ev;
}

static struct drain_event broker_response(void)
{
        if (scene.broker != BROKER_MAY_SERVE)
                return (struct drain_event){.type = DRAIN_EV_BROKER_FAILED, .failure = scene.broker};
        return (struct drain_event){
                .type = DRAIN_EV_BROKER_ANSWER,
                .broker = {.epoch = DRAIN_UNKNOWN,
                           .single = scene.facts.cure[CAUSE_SINGLE_REPLICA] != STOP_WAIT_NOTHING}};
}

static void set_cluster(char *const words[])
{
        scene.facts = (struct stop_facts){0};
        scene.unreachable = scene.denies = scene.queue_moves = scene.all_stopping = false;
        for (; **words; words++) {
                enum stop_cause cause = stop_cause_parse(*words);

                if (is(*words, "unreachable"))
                        scene.unreachable = true;
                else if (is(*words, "denies"))
                        scene.denies = true;
                else if (is(*words, "moving"))
                        scene.queue_moves = true;
                else if (is(*words, "all_stopping"))
                        scene.all_stopping = true;
                else if (is(*words, stop_cause_name(cause)))
                        scene.facts.cure[cause] = STOP_WAIT_CATCH_UP;
                else
                        require(is(*words, "healthy"), "unknown state of the cluster");
        }
}

static void set_broker(const char *state)
{
        static const char *const names[] = {
                [BROKER_MAY_SERVE] = "serves",   [BROKER_TIMES_OUT] = "hangs",
                [BROKER_PORT_CLOSED] = "closed", [BROKER_NOT_LISTED] = "unlisted",
                [BROKER_CUT_OFF] = "cut_off",    [BROKER_HAS_EXPIRED] = "expired"};

        for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
                if (is(state, names[i])) {
                        scene.broker = (enum broker_failure)i;
                        return;
                }
        }
        require(false, "unknown state of the broker");
}

/* --- the stop --- */

static void feed(struct drain_event ev)
{
        struct drain_effects fx;

        for (;;) {
                drain_handle(&scene.core, &ev, scene.now_ms, &fx);
                if (scene.core.broker_asked)
                        ev = broker_response();
                else if (scene.core.call != DRAIN_CALL_NONE)
                        ev = cluster_response();
                else
                        break;
        }
        scene.wake_ms = fx.wake_ms;
}

static void run_until(int64_t until_ms)
{
        while (drain_phase_is_active(scene.core.state) && scene.wake_ms <= until_ms) {
                scene.now_ms = MAX(scene.now_ms, scene.wake_ms);
                feed((struct drain_event){.type = DRAIN_EV_TICK});
        }
        scene.now_ms = MAX(scene.now_ms, until_ms);
}

static const struct caller {
        const char *name;
        enum wait_bound bound;
        struct stop_request request;
} callers[] = {
        {"restart", BOUND_NONE, {.before_stop = true, .local_stop = true, .intent = STOP_INTENT_RESTART}},
        {"reboot", BOUND_PLATFORM, {.before_stop = true, .local_stop = true, .intent = STOP_INTENT_RESTART}},
        {"prestop", BOUND_PLATFORM, {.before_stop = true, .local_stop = true}},
        {"stop", BOUND_NONE, {.before_stop = true, .local_stop = true}},
        {"poweroff", BOUND_POWEROFF, {.before_stop = true, .local_stop = true, .intent = STOP_INTENT_STOP}},
        {"restart_within_5min",
         BOUND_NONE,
         {.before_stop = true, .intent = STOP_INTENT_RESTART, .deadline_ms = 300000}},
        {"force", BOUND_NONE, {.force = true, .replace = true}},
};

static void request(const char *name)
{
        cleanup_with(sidecar_config_donep) struct sidecar_config config = {0};
        const char *overrides[SETTINGS + 1] = {0};
        const struct caller *caller = callers;
        struct stop_request next;
        struct drain_params p;

        while (caller < callers + ARRAY_SIZE(callers) - 1 && !is(name, caller->name))
                caller++;
        require(is(name, caller->name), "unknown action");
        for (int i = 0; i < scene.n_settings; i++)
                overrides[i] = scene.settings[i];
        require(sidecar_config_load(NULL, overrides, &config, NULL) == 0, "invalid settings");
        next = caller->request;
        next.keeps_disk = next.intent == STOP_INTENT_RESTART;
        wait_set_terms(&config.limits, config.deadline_policy, caller->bound, &next);
        if (drain_phase_is_active(scene.core.state))
                stop_request_merge(&scene.request, &next);
        else
                scene.request = next;
        sidecar_config_params(&config, scene.request.deadline_ms, &p);
        wait_apply_request(&scene.request, 0, &p);
        if (drain_phase_is_active(scene.core.state)) {
                wait_join(&scene.core, &p, next.local_stop, scene.now_ms);
                feed((struct drain_event){.type = DRAIN_EV_TICK});
                return;
        }
        drain_init(&scene.core, &p, 1);
        feed((struct drain_event){.type = DRAIN_EV_START, .epoch = DRAIN_UNKNOWN});
}

/* --- the file --- */

static void expect(int64_t at_ms, const char *outcome, const char *detail)
{
        const struct drain *d = &scene.core;

        run_until(is(outcome, "wait") ? at_ms : at_ms + TOLERANCE_MS);
        if (is(outcome, "wait")) {
                require(drain_phase_is_active(d->state), "the stop does not wait");
                require(scene.holds_slot == is(detail, "with_slot"), "the slot is not as expected");
                return;
        }
        require(is(outcome, "go") || is(outcome, "decline"), "unknown outcome");
        require(drain_phase_is_ended(d->state), "the stop still waits");
        require(d->ended_ms >= at_ms - TOLERANCE_MS, "the wait has ended earlier");
        if (is(outcome, "decline")) {
                require(drain_phase_exit_status(d->state) != 0, "the command succeeds");
                require(!scene.holds_slot && !scene.has_place, "the drain is not undone");
                return;
        }
        assert_string_equal(stop_gap_name(drain_gap(d->state, d->why, d->ruling.gap)) ?: "protected", detail);
}

static void run_line(char *line)
{
        static char none[] = "";
        char *words[WORDS + 1], *rest;
        int64_t at_ms = 0;

        for (int i = 0; i < WORDS; i++)
                words[i] = strtok_r(i == 0 ? line : NULL, " \n", &rest) ?: none;
        words[WORDS] = none;
        if (!words[0][0] || words[0][0] == '#')
                return;
        if (is(words[0], "scenario")) {
                scene = (struct scene){0};
                return;
        }
        if (is(words[0], "set")) {
                require(scene.n_settings < SETTINGS, "too many settings");
                (void)snprintf(scene.settings[scene.n_settings++], sizeof(scene.settings[0]), "%s", words[1]);
                return;
        }
        require(parse_duration_ms(words[1], 1000, &at_ms) == 0, "invalid time");
        if (is(words[0], "expect")) {
                expect(at_ms, words[2], words[3]);
                return;
        }
        require(is(words[0], "at"), "unknown keyword");
        run_until(at_ms);
        if (is(words[2], "cluster"))
                set_cluster(words + 3);
        else if (is(words[2], "broker"))
                set_broker(words[3]);
        else
                request(words[2]);
}

static void every_scenario_ends_as_stated(void **state)
{
        FILE *f = fopen(file, "re");
        char line[256];

        (void)state;
        assert_non_null(f);
        for (line_number = 1; fgets(line, sizeof(line), f); line_number++)
                run_line(line);
        assert_int_equal(fclose(f), 0);
        assert_true(line_number > 1);
}

int main(int argc, char **argv)
{
        const struct CMUnitTest tests[] = {cmocka_unit_test(every_scenario_ends_as_stated)};

        file = argv[argc - 1];
        return cmocka_run_group_tests(tests, NULL, NULL);
}
