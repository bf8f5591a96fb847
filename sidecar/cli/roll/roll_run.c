/* One circle: a look comes in, roll_next() gives orders until there is none, and the next look is begun after
 * a moment, or at once when a job has ended. A look that was begun before a job ended is thrown away. */
#include "cli/roll/roll_run.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>

#include "base/text.h"
#include "base/clock.h"
#include "base/fs.h"
#include "base/signals.h"
#include "cli/roll/roll_backend.h"
#include "cli/roll/roll_check.h"
#include "cli/roll/roll_deputy.h"
#include "cli/roll/roll_drain.h"
#include "cli/roll/roll_failover_core.h"
#include "cli/roll/roll_force.h"
#include "cli/roll/roll_probe.h"
#include "cli/roll/roll_watch.h"
#include "cli/roll/wait_news_core.h"
#include "drain/forecaster.h"
#include "host/unit.h"
#include "host/unit_core.h"

#define LOOK_MS          250
#define REFRESH_MS       1000
#define SLOW_STOP_MS     15000
#define SILENCE_MS       10000
#define FORECAST_LINE_MS 60000

struct run {
        const struct roll_setup *setup;
        struct roll_record *record;
        struct roll_backend_events events;
        struct loop *loop;
        struct loop_timer *next_look, *refresh;
        struct signals *signals;
        struct roll_watch *watch;
        struct forecaster *forecaster;
        enum forecast_phase told_forecast;
        int64_t told_forecast_ms, silent_since_ms;
        struct roll_drains *drains;
        struct roll_force *force; /* NULL unless it is `stepdown restart` */
        struct roll_backend *backend;
        struct roll_probe *probe; /* NULL without --probe */
        bool looking, stale;      /* a look is under way; it was begun before something ended */
        bool is_interrupted;
        bool has_restarted; /* the restart command has run */
        bool is_overtaken;  /* see is_unit_stopped() */
        bool left;          /* told twice to stop */
        int32_t checked;    /* whose forecast is asked for */
        char *saved;        /* what the file holds */
        enum roll_phase told[ROLL_BROKERS_MAX];
        enum roll_trouble told_trouble;
        bool told_failover;
        struct wait_news told_wait;
        int64_t away_since[ROLL_BROKERS_MAX], back_since[ROLL_BROKERS_MAX];
};

static void look(struct run *run);

struct roll_options roll_default_options(void)
{
        return (struct roll_options){
                .max_unavailable = 1,
                .deadline_ms = 1500000,
                .return_ms = 900000,
                .heal_ms = 600000,
                .command_ms = 2700000,
                .probe_slack_ms = 20,
                .probe_ms = 300000,
                .probe_topic = PROBE_TOPIC,
                .host_command = "ssh -o BatchMode=yes {host}",
                .restart = "systemctl restart stepdown-broker",
                .stop = "systemctl stop stepdown-broker",
                .start = "systemctl start stepdown-broker",
                .verdict = ROLL_VERDICT_DEFAULT,
        };
}

void roll_fill_params(const struct roll_options *o, struct roll_params *ret)
{
        *ret = (struct roll_params){
                .max_away = o->max_unavailable,
                .split = !o->statefulset && o->between,
                .any_restart = !o->statefulset && !o->between,
                .degraded = o->degraded,
                .takes_turn = o->is_local,
                .return_ms = o->return_ms,
                .heal_ms = o->heal_ms,
                .offline_ms = 10000,
                .pause_ms = o->pause_ms,
                .retry_ms = 2000,
                .max_attempts = 3,
                .probe_ms = o->probe ? o->probe_ms : 0,
        };
}

/* --- the file --- */

int roll_lock(const char *state_file)
{
        cleanup_with(freep) char *path = NULL;
        cleanup_with(closep) int fd = -1;

        if (asprintf(&path, "%s.lock", state_file) < 0) {
                path = NULL;
                return -ENOMEM;
        }
        fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
        if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) < 0)
                return -errno;
        return TAKE_FD(fd);
}

static int write_state(struct run *run)
{
        char *text = roll_record_format(run->record);
        int r = text ? 0 : -ENOMEM;

        if (text && run->saved && strcmp(text, run->saved) == 0) {
                free(text);
                return 0;
        }
        if (r == 0)
                r = roll_deputy_save(run->record);
        free(run->saved);
        run->saved = r == 0 ? text : NULL;
        if (r < 0)
                free(text);
        return r;
}

/* The restart of one broker has nothing to resume. */
static int save(struct run *run)
{
        return run->setup->options->is_local ? 0 : write_state(run);
}

/* --- what is told --- */

static void tell(struct run *run, int32_t id, const char *text)
{
        roll_show_event(run->setup->show, run->record, id, text);
}

static char *detail_of(struct run *run, int32_t id)
{
        for (int32_t i = 0; i < run->record->roll.n; i++)
                if (run->record->roll.brokers[i].id == id)
                        return run->setup->show->details[i];
        return run->setup->show->details[0];
}

static const char *phase_text(const struct run *run, const struct roll_broker *b, enum roll_phase from)
{
        static const char *const texts[N_ROLL_PHASES] = {
                [ROLL_DRAINING] = "transferring leadership",
                [ROLL_RESTARTING] = "drained; restarting",
                [ROLL_STOPPING] = "drained; stopping",
                [ROLL_CHANGING] = "stopped; running the --between command",
                [ROLL_STARTING] = "starts",
                [ROLL_RETURNING] = "started; catching up",
        };
        /* Kafka still leads its partitions when its stop is cleared. */
        static const char *const undrained[N_ROLL_PHASES] = {
                [ROLL_DRAINING] = "requesting the drain slot",
                [ROLL_RESTARTING] = "safe to stop; restarting",
                [ROLL_STOPPING] = "safe to stop; stopping",
        };

        if (b->phase == ROLL_WAITING && from == ROLL_DRAINING)
                return b->now.registered ? "continues to serve" : "went offline unexpectedly";
        if (b->phase == ROLL_WAITING)
                return "is back in service";
        if (b->phase == ROLL_DRAINING && run->record->roll.state == ROLL_ENDING)
                return "was not stopped; returning it to service";
        if (run->record->roll.is_forced && b->phase == ROLL_RESTARTING)
                return "restarting";
        if (b->undrainable && (b->phase == ROLL_RESTARTING || b->phase == ROLL_STOPPING))
                return b->phase == ROLL_STOPPING ? "not registered; stopping without a drain"
                                                 : "not registered; restarting without a drain";
        if (run->setup->config->broker_kind == BROKER_KAFKA && roll_is_away(b) && undrained[b->phase] &&
            roll_record_note(run->record, b->id)->is_unprotected)
                return b->phase == ROLL_STOPPING ? "stopping" : "restarting";
        if (run->setup->config->broker_kind == BROKER_KAFKA && undrained[b->phase])
                return undrained[b->phase];
        return texts[b->phase];
}

static void tell_phase(struct run *run, int32_t i, enum roll_phase from)
{
        const struct roll_broker *b = &run->record->roll.brokers[i];
        struct roll_note *n = &run->record->notes[i];
        int64_t now_ms = clock_mono_ms();
        char text[300];

        run->setup->show->details[i][0] = '\0';
        if (b->phase == ROLL_RESTARTING || b->phase == ROLL_STOPPING)
                run->away_since[i] = now_ms;
        if (b->phase == ROLL_DONE && run->back_since[i] > 0)
                n->behind_ms = now_ms - run->back_since[i];
        if (b->phase == ROLL_DONE)
                roll_describe_broker(b, n, text, sizeof(text));
        else
                (void)snprintf(text, sizeof(text), "%s", phase_text(run, b, from));
        tell(run, b->id, text[0] ? text : "done");
}

static void tell_trouble(struct run *run)
{
        struct roll *roll = &run->record->roll;
        bool is_planned = roll_failover_is_planned(roll, clock_mono_ms());
        char text[300], line[600];

        if (is_planned && !run->told_failover)
                tell(run, ROLL_UNKNOWN, ROLL_FAILOVER_TEXT);
        run->told_failover = is_planned;
        /* The restart of one broker is never paused: its only trouble is why it ends. */
        if (run->told_failover || roll->trouble == run->told_trouble || run->setup->options->is_local)
                return;
        run->told_trouble = roll->trouble;
        roll_describe_trouble(roll, text, sizeof(text));
        if (roll->trouble == ROLL_NO_CONTROLLER)
                (void)snprintf(line, sizeof(line), "%s (%.200s)", text, roll_watch_trouble(run->watch));
        else
                (void)snprintf(line, sizeof(line), "%s%s",
                               roll->trouble == ROLL_NO_TROUBLE ? "" : "restarts are paused: ", text);
        tell(run, ROLL_UNKNOWN, line);
}

static void tell_changes(struct run *run)
{
        struct roll *roll = &run->record->roll;

        for (int32_t i = 0; i < roll->n; i++) {
                enum roll_phase from = run->told[i];
                const struct roll_broker *b = &roll->brokers[i];

                if ((b->phase == ROLL_RETURNING || b->phase == ROLL_DONE) && !b->elsewhere &&
                    b->now.registered && b->now.epoch > b->epoch && run->back_since[i] == 0) {
                        run->back_since[i] = clock_mono_ms();
                        if (run->away_since[i] > 0)
                                run->record->notes[i].away_ms = run->back_since[i] - run->away_since[i];
                }
                if (b->phase == from)
                        continue;
                run->told[i] = b->phase;
                tell_phase(run, i, from);
        }
        tell_trouble(run);
}

/* --- jobs --- */

/* Something has changed: what is known of the cluster is old. */
static void look_anew(struct run *run)
{
        run->stale = run->looking;
        if (!run->looking)
                loop_timer_arm(run->next_look, 0, 0);
}

static void on_done(int32_t id, enum roll_job job, enum roll_result result, const char *text, void *userdata)
{
        struct run *run = userdata;

        if (result != ROLL_OK && text[0])
                tell(run, id, text);
        roll_on_result(&run->record->roll, id, job, result, clock_mono_ms());
        tell_changes(run);
        look_anew(run);
}

static void on_lost(int32_t id, const char *text, void *userdata)
{
        struct run *run = userdata;

        tell(run, id, text);
        roll_on_lost(&run->record->roll, id, clock_mono_ms());
        look_anew(run);
}

/* On a terminal it stands in the table. False: it does already. */
static bool put_detail(struct run *run, int32_t id, const char *text)
{
        char cut[sizeof(run->setup->show->details[0])], *detail = detail_of(run, id);

        text_copy(cut, sizeof(cut), text);
        if (strcmp(detail, cut) == 0)
                return false;
        memcpy(detail, cut, sizeof(cut));
        return true;
}

/* Once, however often it is said. */
static void on_say(int32_t id, const char *text, void *userdata)
{
        if (put_detail(userdata, id, text))
                tell(userdata, id, text);
}

static void on_verdict(int32_t id, const char *verdict, bool clean, void *userdata)
{
        struct run *run = userdata;
        struct roll_note *n = roll_record_note(run->record, id);

        text_copy(n->verdict, sizeof(n->verdict), verdict);
        roll_find(&run->record->roll, id)->unclean = !clean;
}

/* While the roll ends, who is down must come back, written down or not. */
static int on_running(int32_t id, const struct command_process *p, void *userdata)
{
        struct run *run = userdata;
        int r;

        roll_record_note(run->record, id)->running = *p;
        r = save(run);
        return run->record->roll.state == ROLL_GOING ? r : 0;
}

static void on_drain(int32_t id, const struct stop_status *st, void *userdata)
{
        struct run *run = userdata;
        char line[DRAIN_LINE_SIZE];

        /* A roll's own check has said what it waits for, but a restart waits in its drain. */
        if (run->setup->options->is_local && wait_news_is_due(&run->told_wait, st)) {
                drain_status_line(st, line, sizeof(line));
                tell(run, id, line);
        }
        if (st->why == DRAIN_WHY_REFUSED && drain_phase_is_active(st->state))
                on_say(id, "waiting: the brokers reject the admin token", userdata);
        else
                drain_status_line(st, detail_of(userdata, id),
                                  sizeof(((struct roll_show *)NULL)->details[0]));
}

static void on_forecast(const json_t *body, const char *message, void *userdata)
{
        struct run *run = userdata;
        struct roll_forecast f = {.result = ROLL_FAILED};
        int32_t id = run->checked;
        enum single_replica_policy single =
                roll_single_policy(run->setup->options->refuse_rf1, run->setup->config->single_policy);

        if (!body || roll_forecast_parse(body, single, &f) < 0)
                (void)snprintf(f.why, sizeof(f.why), "%.300s",
                               body ? "invalid response to the safety check" : message);
        else
                roll_find(&run->record->roll, id)->single = f.single;
        if (f.result == ROLL_NOT_YET)
                roll_mention_reassignment(&run->record->roll, f.why, sizeof(f.why));
        if (!put_detail(run, id, f.why))
                f.why[0] = '\0'; /* said before */
        if (f.result != ROLL_OK || !run->setup->options->statefulset)
                on_done(id, ROLL_JOB_CHECK, f.result, f.why, run);
        else if (run->backend->ops->begin(run->backend, id, ROLL_JOB_CHECK) < 0)
                on_done(id, ROLL_JOB_CHECK, ROLL_FAILED, "out of memory", run);
}

static int check(struct run *run, int32_t id)
{
        const struct driver_request request = {
                .op = DRIVER_CHECK, .broker = id, .budget_ms = run->setup->options->deadline_ms};

        run->checked = id;
        return roll_watch_get(run->watch, request, on_forecast, run);
}

static int perform(struct run *run, const struct roll_order *o)
{
        switch (o->job) {
        case ROLL_JOB_CHECK:
                return check(run, o->id);
        case ROLL_JOB_DRAIN:
        case ROLL_JOB_UNDO:
                return roll_drains_begin(run->drains, o->id, o->job);
        default:
                roll_drains_abandon(run->drains, o->id);
                return run->backend->ops->begin(run->backend, o->id, o->job);
        }
}

/* --- the circle --- */

/* `systemctl restart` would cancel a stop that an operator has ordered while the restart was waiting. And no
 * drain of a stopped broker succeeds. */
static bool is_unit_stopped(const struct roll_options *o)
{
        json_auto_t *unit = NULL;
        struct reason why;

        return o->is_local && unit_load(o->unit, &unit, &why) == 0 &&
               (unit_is_stopping(unit) || !unit_is_active(unit));
}

static void obey(struct run *run, const struct roll_order *o)
{
        int r = save(run);

        if ((o->job == ROLL_JOB_RESTART || o->job == ROLL_JOB_DRAIN) && !run->has_restarted &&
            is_unit_stopped(run->setup->options)) {
                run->is_overtaken = true;
                roll_drains_abandon(run->drains, o->id);
                on_done(o->id, o->job, ROLL_HARM, "", run);
                return;
        }
        run->has_restarted |= o->job == ROLL_JOB_RESTART;
        if (r < 0 && run->record->roll.state == ROLL_GOING) {
                tell(run, ROLL_UNKNOWN,
                     "cannot write the state file: the rolling restart would not be resumable");
                roll_end(&run->record->roll, ROLL_INTERRUPTED, ROLL_UNKNOWN, clock_mono_ms());
                r = -ECANCELED;
        } else {
                r = perform(run, o);
        }
        if (r < 0)
                on_done(o->id, o->job, ROLL_FAILED, strerrordesc_np(-r), run);
}

static void update_probe(struct run *run)
{
        struct reason news;

        if (run->probe && roll_probe_update(run->probe, &news))
                tell(run, ROLL_UNKNOWN, news.text);
}

static void on_look(const struct roll_look *seen, void *userdata)
{
        struct run *run = userdata;
        struct roll *roll = &run->record->roll;
        struct roll_order o;

        run->looking = false;
        if (run->stale) {
                run->stale = false;
                loop_timer_arm(run->next_look, 0, 0);
                return;
        }
        update_probe(run);
        while (roll_next(roll, seen, clock_mono_ms(), &o)) {
                tell_changes(run);
                obey(run, &o);
        }
        tell_changes(run);
        if (run->force)
                roll_force_update(run->force);
        if (roll_is_over(roll)) {
                loop_stop(run->loop);
                return;
        }
        (void)!save(run); /* before the next order it must succeed */
        if (!loop_timer_armed(run->next_look))
                loop_timer_arm(run->next_look, LOOK_MS, 0);
}

static int on_next_look(struct loop *l, void *userdata)
{
        (void)l;
        look(userdata);
        return 0;
}

static void look(struct run *run)
{
        const struct roll *roll = &run->record->roll;
        int32_t closely[ROLL_BROKERS_MAX], n = 0;

        for (int32_t i = 0; i < roll->n; i++)
                if (roll_is_away(&roll->brokers[i]))
                        closely[n++] = roll->brokers[i].id;
        if (roll_watch_look(run->watch, closely, n, on_look, run) == 0)
                run->looking = true;
}

static struct forecast take_forecast(struct run *run, enum forecast_subject subject, int32_t id)
{
        const struct forecast f = forecaster_ask(run->forecaster, subject, id);

        if (f.phase == FORECAST_CATCHING_UP)
                roll_on_backlog(&run->record->roll, f.broker, &f.catch_up, clock_mono_ms());
        return f;
}

/* The table shows every forecast. The log gets a line per phase and minute, once there is more than a size.
 */
static void show_forecast(struct run *run, int32_t id)
{
        const struct forecast f = take_forecast(run, FORECAST_FOR_BROKER, id);
        char text[FORECAST_TEXT_SIZE], bar[24], detail[FORECAST_TEXT_SIZE + 24];

        if (f.phase < FORECAST_SILENT)
                return;
        forecast_detail(&f, text);
        /* Its throttle also limits a restarted broker's copy of the partitions that it moves. */
        if (f.phase == FORECAST_CATCHING_UP)
                roll_mention_reassignment(&run->record->roll, text, sizeof(text));
        forecast_bar(&f, bar);
        (void)snprintf(detail, sizeof(detail), "%s%s", bar, text);
        (void)put_detail(run, id, detail);
        if (f.phase == FORECAST_CATCHING_UP && f.catch_up.state != CATCH_UP_MOVING &&
            !forecast_is_stalled(&f))
                return;
        /* A broker that has just registered is silent until it has loaded the cluster's metadata. */
        run->silent_since_ms = f.phase == FORECAST_SILENT ? run->silent_since_ms ?: clock_mono_ms() : 0;
        if (f.phase == FORECAST_SILENT && clock_mono_ms() - run->silent_since_ms < SILENCE_MS)
                return;
        if (f.phase == run->told_forecast && clock_mono_ms() - run->told_forecast_ms < FORECAST_LINE_MS)
                return;
        run->told_forecast = f.phase;
        run->told_forecast_ms = clock_mono_ms();
        tell(run, id, text);
}

/* The unit's hook checks the stop again, and may then wait without a limit. */
static void mention_slow_stop(struct run *run)
{
        const struct roll *roll = &run->record->roll;

        for (int32_t i = 0; i < roll->n; i++)
                if (roll->brokers[i].job == ROLL_JOB_RESTART &&
                    clock_mono_ms() - run->away_since[i] >= SLOW_STOP_MS)
                        on_say(roll->brokers[i].id,
                               "systemctl has not returned yet; stepdown drain --status shows whether the "
                               "stop waits",
                               run);
}

static int on_refresh(struct loop *l, void *userdata)
{
        struct run *run = userdata;
        const struct roll *roll = &run->record->roll;
        const struct roll_broker *next = roll_find(&run->record->roll, run->checked);
        int32_t i = 0;

        (void)l;
        while (i < roll->n && roll->brokers[i].phase != ROLL_RETURNING)
                i++;
        if (i < roll->n)
                show_forecast(run, roll->brokers[i].id);
        if (i == roll->n) {
                run->told_forecast = FORECAST_NONE;
                run->silent_since_ms = 0;
        }
        if (i == roll->n && next && next->phase == ROLL_WAITING && next->attempts > 0)
                (void)take_forecast(run, FORECAST_FOR_STOP, next->id); /* its check has failed */
        if (run->setup->options->is_local)
                mention_slow_stop(run);
        roll_show_table(run->setup->show, run->record);
        return 0;
}

/* Once: end it in good order. Twice: leave, and let the file say how far it came. */
static void on_signal(int signo, void *userdata)
{
        struct run *run = userdata;

        /* A terminal that closes sends SIGHUP twice, and no operator is left to start a stopped broker. */
        if (run->is_interrupted && signo == SIGHUP)
                return;
        if (run->is_interrupted) {
                run->left = true;
                loop_stop(run->loop);
                return;
        }
        /* A roll that is ending for another reason still has to undo its drain. */
        run->is_interrupted = true;
        roll_end(&run->record->roll, ROLL_INTERRUPTED, ROLL_UNKNOWN, clock_mono_ms());
        run->told_trouble = run->record->roll.trouble;
        tell(run, ROLL_UNKNOWN,
             "interrupted: starting the stopped brokers and stopping no others; interrupt again to exit "
             "immediately");
        look_anew(run);
}

/* --- set up --- */

/* Commands of a process that was killed go on: what they do must be done before anybody looks. */
static void wait_for_leftovers(struct run *run)
{
        char text[200];

        for (int32_t i = 0; i < run->record->roll.n; i++) {
                struct roll_note *n = &run->record->notes[i];
                cleanup_with(closep) int fd = command_process_open(&n->running);
                struct pollfd p = {.fd = fd, .events = POLLIN};

                if (fd >= 0) {
                        (void)snprintf(text, sizeof(text),
                                       "waiting for a command from the previous run (process %" PRId64 ")",
                                       n->running.pid);
                        tell(run, run->record->roll.brokers[i].id, text);
                        while (poll(&p, 1, -1) < 0 && errno == EINTR)
                                ;
                }
                n->running = (struct command_process){0};
        }
}

static int set_up(struct run *run)
{
        const struct roll_setup *s = run->setup;
        int r;

        r = loop_new("roll", &run->loop);
        if (r == 0)
                r = loop_add_timer(run->loop, on_next_look, run, &run->next_look);
        if (r == 0)
                r = loop_add_timer(run->loop, on_refresh, run, &run->refresh);
        if (r == 0)
                r = roll_watch_new(run->loop, s->config, &run->watch);
        if (r == 0)
                r = forecaster_new(run->loop, s->config, NULL, NULL, &run->forecaster);
        if (r == 0)
                r = roll_drains_new(run->loop, s->config, s->options, s->record, &run->events, on_drain,
                                    &run->drains);
        if (r == 0 && s->options->is_local)
                r = roll_force_new(run->loop, s->options->line_key, &s->record->roll, run->drains,
                                   &run->events, &run->force);
        if (r == 0)
                r = (s->options->statefulset ? roll_pods_new : roll_hosts_new)(
                        run->loop, s->options, s->record, &run->events, &run->backend);
        if (r == 0 && s->options->probe && !s->options->abort)
                r = roll_probe_new(run->loop, s->options, s->record, &run->probe);
        return r;
}

static void done(struct run *run)
{
        if (run->backend)
                run->backend = run->backend->ops->free(run->backend);
        (void)roll_probe_free(run->probe);
        (void)roll_force_free(run->force);
        (void)roll_drains_free(run->drains);
        (void)forecaster_free(run->forecaster);
        (void)roll_watch_free(run->watch);
        (void)signals_free(run->signals);
        (void)loop_free(run->loop);
        free(run->saved);
}

static int exit_status(const struct run *run)
{
        if (run->record->roll.state == ROLL_ABORTED && run->setup->options->abort)
                return CLI_OK; /* that is what was asked for */
        if (run->is_overtaken)
                return CLI_UNAVAILABLE;
        if (run->left || run->record->roll.state == ROLL_ABORTED)
                return CLI_INCOMPLETE;
        return run->record->roll.state == ROLL_COMPLETE ? CLI_OK : CLI_RISK;
}

int roll_run(const struct roll_setup *s)
{
        cleanup_with(freep) struct run *run = calloc(1, sizeof(*run));
        int r;

        if (!run)
                return CLI_FAILED;
        *run = (struct run){.setup = s,
                            .record = s->record,
                            .events = {on_done, on_say, on_verdict, on_running, on_lost, run},
                            .told_trouble = s->record->roll.trouble};
        for (int32_t i = 0; i < s->record->roll.n; i++)
                run->told[i] = s->record->roll.brokers[i].phase;
        r = set_up(run);
        if (r == 0) {
                wait_for_leftovers(run);
                r = signals_new(run->loop, signals_ignored_hangup(), on_signal, run, &run->signals);
        }
        if (r == 0) {
                loop_timer_arm(run->refresh, 0, REFRESH_MS);
                look(run);
                r = loop_run(run->loop);
        }
        if (r == 0 && !run->left) {
                s->record->ended_real_ms = clock_real_ms();
                r = save(run);
                roll_show_end(s->show, s->record);
        }
        if (r < 0)
                (void)fprintf(stderr, "stepdown roll: %s\n",
                              r == -EPIPE ? "the process that runs the commands as root has exited, and a "
                                            "broker may still be stopped: use --resume or --abort"
                                          : strerrordesc_np(-r));
        r = r < 0 ? CLI_FAILED : exit_status(run);
        done(run);
        return r;
}
