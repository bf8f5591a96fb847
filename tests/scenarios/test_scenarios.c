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
#include "../sim/fake_gate.h"
#include "../sim/client.h"
#include "scene_view.h"

#define TOLERANCE_MS 6000 /* one retry after the longest backoff */
#define TURN_MS      240000
#define EVICT_MS     5000 /* as kubectl drain retries */
#define WORDS        10
#define SETTINGS     8

static struct scene {
        char settings[SETTINGS][128];
        int n_settings;
        int64_t now_ms;
        struct sim_client client;
        bool holds_slot, has_place;

        struct stop_facts facts;
        bool unreachable, denies, queue_moves, all_stopping;
        struct node_probe probe; /* CONTACT_RESPONDS: the broker serves */

        struct fake_gate gate;
        bool is_evicting;
        int64_t admitted_ms;
        struct fake_decision admitted;
} scene;

static const char *file;
static int line_number;

#define require(condition, what)                                                                             \
        do {                                                                                                 \
                if (!(condition))                                                                            \
                        fail_msg("%s:%d: %s; at %lld s the drain is %s", file, line_number, (what),          \
                                 (long long)(scene.now_ms / 1000),                                           \
                                 drain_phase_name(scene.client.core.state));                                 \
        } while (0)

static bool is(const char *word, const char *text)
{
        return strcmp(word, text) == 0;
}

/* --- the cluster --- */

static struct drain_event respond_to(int32_t node, const struct stop_request *ask,
                                     const struct stop_attempt *attempt)
{
        bool is_forced = ask->terms.force == FORCE_BY_OPERATOR;
        struct stop_facts facts = scene.facts;
        struct drain_event ev = {.type = DRAIN_EV_REPLY, .endpoint = -1, .reply.kind = RESPONSE_DENIED};

        (void)node;
        if (scene.unreachable)
                return (struct drain_event){.type = DRAIN_EV_REPLY, .endpoint = -1};
        if (scene.denies)
                return ev;
        scene_view_add_exits(ask, attempt, scene.gate.limits.budgets, scene.is_evicting, scene.now_ms,
                             &facts);
        ev.reply.ruling =
                stop_ruling(&facts, (struct stop_policy){.forced = is_forced, .ignores_holders = is_forced});
        ev.reply.queue = (struct queue_report){.known = true, .all_stopping = scene.all_stopping};
        ev.ahead.turn = scene.queue_moves ? 1 + scene.now_ms / TURN_MS : 0;
        ev.reply.generation = ev.reply.epoch = DRAIN_UNKNOWN;
        ev.reply.rf1_led = facts.cure[CAUSE_SINGLE_REPLICA] != STOP_WAIT_NOTHING;
        if (scene.client.core.call == DRAIN_CALL_DELETE) {
                scene.holds_slot = scene.has_place = false;
                ev.reply.kind = RESPONSE_OK;
        } else if (scene.client.core.call == DRAIN_CALL_LOOK) {
                ev.reply.kind = RESPONSE_OK;
        } else if (ev.reply.ruling.decision == RULING_WAIT) {
                scene.has_place = true;
                ev.reply.kind = RESPONSE_WAIT;
        } else if (ev.reply.ruling.cause == CAUSE_OFFLINE) {
                ev.reply.kind = RESPONSE_UNKNOWN_NODE;
        } else if (ev.reply.ruling.decision == RULING_GO) {
                scene.holds_slot = true;
                ev.reply.drain_id[0] = ev.reply.ruling.cause != CAUSE_SLOTLESS_TURN ? 'd' : '\0';
                ev.reply.kind = RESPONSE_OK;
                ev.reply.state = ev.reply.ruling.cause == CAUSE_CLUSTER_SHUTDOWN ? CONTROLLER_CLUSTER_STOP
                                                                                 : CONTROLLER_CLEARED;
        }
        return ev;
}

static struct drain_event cluster_response(struct sim_client *c, const struct stop_request *ask,
                                           const struct stop_attempt *attempt)
{
        return respond_to(c->id, ask, attempt);
}

static struct drain_event broker_response(struct sim_client *c)
{
        (void)c;
        if (scene.probe.contact != CONTACT_RESPONDS || scene.probe.is_outside)
                return (struct drain_event){.type = DRAIN_EV_BROKER_FAILED, .probe = scene.probe};
        return (struct drain_event){
                .type = DRAIN_EV_BROKER_ANSWER,
                .broker = {.epoch = DRAIN_UNKNOWN,
                           .single = scene.facts.cure[CAUSE_SINGLE_REPLICA] != STOP_WAIT_NOTHING}};
}

static void set_cluster(char *const words[])
{
        scene.facts = (struct stop_facts){0};
        scene_view_heal();
        scene.unreachable = scene.denies = scene.queue_moves = scene.all_stopping = false;
        for (; **words; words++) {
                enum stop_cause cause = stop_cause_parse(*words);

                if (scene_view_apply(*words))
                        continue;
                if (is(*words, "unreachable"))
                        scene.unreachable = true;
                else if (is(*words, "denies"))
                        scene.denies = true;
                else if (is(*words, "moving"))
                        scene.queue_moves = true;
                else if (is(*words, "all_stopping"))
                        scene.all_stopping = true;
                else if (is(*words, stop_cause_name(cause)) && !stop_cause_is_exit(cause))
                        scene.facts.cure[cause] = STOP_WAIT_CATCH_UP;
                else
                        require(is(*words, "healthy"), "unknown state of the cluster");
        }
}

static void set_broker(char *const words[])
{
        static const char *const contacts[] = {
                [CONTACT_UNKNOWN] = "unknown",   [CONTACT_REFUSED] = "refuses",
                [CONTACT_NO_ROUTE] = "no_route", [CONTACT_NO_REPLY] = "no_reply",
                [CONTACT_HANGS] = "hangs",       [CONTACT_RESET] = "resets",
                [CONTACT_EXPIRED] = "expired",   [CONTACT_REJECTS_LOGIN] = "rejects_login",
                [CONTACT_RESPONDS] = "serves"};
        struct node_probe *p = &scene.probe;

        *p = (struct node_probe){0};
        while (p->contact < CONTACT_RESPONDS && !is(*words, contacts[p->contact]))
                p->contact++;
        require(is(*words, contacts[p->contact]), "unknown result of the request");
        while (**++words) {
                if (is(*words, "frozen"))
                        p->host = HOST_FINDS_FROZEN;
                else if (is(*words, "no_listener"))
                        p->host = HOST_FINDS_NO_LISTENER;
                else if (is(*words, "renewed"))
                        p->is_renewed = true;
                else if (is(*words, "absentee"))
                        p->has_unrelated_absentee = true;
                else if (is(*words, "outside"))
                        p->is_outside = true;
                else
                        require(false, "unknown finding about the broker");
        }
}

/* --- the gate --- */

static void set_pods(char *const words[])
{
        for (scene.gate.n_pods = 0; **words; words++) {
                const char *state = strchr(*words, ':');

                require(state && scene.gate.n_pods < FAKE_GATE_PODS, "invalid pods");
                scene.gate.pods[++scene.gate.n_pods] =
                        (struct fake_pod){.is_broker = strncmp(*words, "controller:", 11) != 0,
                                          .votes = strncmp(*words, "broker:", 7) != 0,
                                          .is_ready = !is(state, ":down"),
                                          .is_listed = is(state, ":serves") || is(state, ":silent"),
                                          .responds = is(state, ":serves")};
        }
}

static void evict(void)
{
        scene.gate.drain = respond_to;
        scene.gate.contact = scene.unreachable ? scene.probe.contact : CONTACT_RESPONDS;
        scene.gate.has_controller = scene.facts.cure[CAUSE_NO_CONTROLLER] == STOP_WAIT_NOTHING;
        scene.admitted = fake_gate_evict(&scene.gate, 1, scene.now_ms);
        scene.admitted_ms = scene.now_ms;
        scene.is_evicting = !scene.admitted.is_allowed;
        scene.client.wake_ms = scene.now_ms + EVICT_MS;
}

/* --- the stop --- */

static void run_until(int64_t until_ms)
{
        while ((scene.is_evicting || drain_phase_is_active(scene.client.core.state)) &&
               scene.client.wake_ms <= until_ms) {
                scene.now_ms = MAX(scene.now_ms, scene.client.wake_ms);
                if (scene.is_evicting)
                        evict();
                else
                        client_tick(&scene.client, scene.now_ms);
        }
        scene.now_ms = MAX(scene.now_ms, until_ms);
}

static const struct action {
        const char *name;
        enum stop_caller caller;
        struct stop_options given;
        int64_t main_pid;
} callers[] = {
        {"restart", BY_SERVICE, {.intent = STOP_INTENT_RESTART}, 0},
        {"reboot", BY_REBOOT, {.intent = STOP_INTENT_RESTART}, 0},
        {"prestop", BY_PRESTOP, {0}, 0},
        {"stop", BY_SERVICE, {0}, 0},
        {"poweroff", BY_POWEROFF, {.intent = STOP_INTENT_STOP}, 0},
        {"restart_within_5min", BY_TURN, {.intent = STOP_INTENT_RESTART, .deadline_ms = 300000}, 0},
        {"watched_restart", BY_SERVICE, {.intent = STOP_INTENT_RESTART}, 1},
        {"evict", BY_EVICTION, {0}, 0},
        {"force", BY_OPERATOR, {.force = FORCE_BY_OPERATOR}, 0},
};

static void request(const char *name)
{
        cleanup_with(sidecar_config_donep) struct sidecar_config config = {0};
        const char *overrides[SETTINGS + 1] = {0};
        const struct action *caller = callers;
        struct stop_request next;
        bool joins = drain_phase_is_active(scene.client.core.state);

        while (caller < callers + ARRAY_SIZE(callers) - 1 && !is(name, caller->name))
                caller++;
        require(is(name, caller->name), "unknown action");
        for (int i = 0; i < scene.n_settings; i++)
                overrides[i] = scene.settings[i];
        require(sidecar_config_load(NULL, overrides, &config, NULL) == 0, "invalid settings");
        scene.gate.limits = config.limits;
        if (is(name, "evict")) {
                scene.is_evicting = true;
                evict();
                return;
        }
        next = stop_plan(caller->caller, &caller->given, &config.limits);
        next.main_pid = caller->main_pid;
        next.replace = next.terms.force == FORCE_BY_OPERATOR;
        next.keeps_disk = next.terms.intent == STOP_INTENT_RESTART;
        scene.client.settings = sidecar_config_settings(&config);
        client_request(&scene.client, &next, scene.now_ms);
        if (joins)
                client_tick(&scene.client, scene.now_ms);
}

/* --- the file --- */

static void expect_go(int64_t ended_ms, enum stop_gap gap, enum wait_exit exit, int64_t at_ms,
                      char *const words[])
{
        require(ended_ms >= at_ms - MIN((int64_t)TOLERANCE_MS, at_ms / 5), "the wait has ended earlier");
        require(is(words[0], stop_gap_name(gap) ?: "protected"), stop_gap_name(gap) ?: "it is protected");
        require(is(words[1], exit_name(exit) ?: ""), exit_name(exit) ?: "it takes no exit");
}

static void expect(int64_t at_ms, char *const words[])
{
        const struct stop_machine *d = &scene.client.core;
        const char *outcome = words[0];

        run_until(is(outcome, "wait") ? at_ms : at_ms + TOLERANCE_MS);
        if (is(outcome, "wait")) {
                require(scene.is_evicting || drain_phase_is_active(d->state), "the stop does not wait");
                require(scene.holds_slot == is(words[1], "with_slot"), "the slot is not as expected");
                return;
        }
        require(is(outcome, "go") || is(outcome, "decline"), "unknown outcome");
        require(scene.admitted.is_allowed || drain_phase_is_ended(d->state), "the stop still waits");
        if (scene.admitted.is_allowed) {
                expect_go(scene.admitted_ms, scene.admitted.gap, scene.admitted.exit, at_ms, words + 1);
        } else if (is(outcome, "go")) {
                expect_go(d->ended_ms, hook_outcome(d).gap, drain_exit(d), at_ms, words + 1);
        } else {
                require(d->ended_ms >= at_ms - TOLERANCE_MS, "the wait has ended earlier");
                require(drain_phase_exit_status(d->state) != 0, "the command succeeds");
                require(!scene.holds_slot && !scene.has_place, "the drain is not undone");
        }
}

static void run_line(char *line)
{
        static const struct sim_cluster cluster = {.respond = cluster_response,
                                                   .query_broker = broker_response};
        static char none[] = "";
        char *words[WORDS + 1], *rest;
        int64_t at_ms = 0;

        for (int i = 0; i < WORDS; i++)
                words[i] = strtok_r(i == 0 ? line : NULL, " \n", &rest) ?: none;
        words[WORDS] = none;
        if (!words[0][0] || words[0][0] == '#')
                return;
        if (is(words[0], "scenario")) {
                scene = (struct scene){.probe.contact = CONTACT_RESPONDS,
                                       .client = {.cluster = &cluster, .id = 1, .is_kafka = true}};
                fake_gate_restart();
                scene_view_begin();
                return;
        }
        if (is(words[0], "set")) {
                require(scene.n_settings < SETTINGS, "too many settings");
                (void)snprintf(scene.settings[scene.n_settings++], sizeof(scene.settings[0]), "%s", words[1]);
                return;
        }
        require(parse_duration_ms(words[1], 1000, &at_ms) == 0, "invalid time");
        if (is(words[0], "expect")) {
                expect(at_ms, words + 2);
                return;
        }
        require(is(words[0], "at"), "unknown keyword");
        run_until(at_ms);
        if (is(words[2], "cluster"))
                set_cluster(words + 3);
        else if (is(words[2], "broker"))
                set_broker(words + 3);
        else if (is(words[2], "pods"))
                set_pods(words + 3);
        else if (is(words[2], "new_gate"))
                scene.gate.is_new = true;
        else
                request(words[2]);
}

static void every_scenario_ends_as_stated(void **state)
{
        FILE *f = fopen(file, "re");
        char line[256];

        (void)state;
        if (!f) {
                fail_msg("cannot open %s", file);
                return;
        }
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
