/* Events of a session: lines of the sidecar, changes of our own run, the main process's end, a signal, a
 * timer. Each leads to see(), the one place that looks at a status and decides whether the session is over.
 */
#include "cli/drain/drain_session.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/text.h"
#include "base/clock.h"
#include "base/process.h"
#include "base/signals.h"
#include "base/slog.h"
#include "cli/common/terminal.h"
#include "cli/drain/caller.h"
#include "cli/common/force_line.h"
#include "cli/drain/pod_fate.h"
#include "drain/drain_record.h"
#include "drain/drain_run.h"
#include "io/json_lines.h"
#include "drain/notify.h"
#include "drain/terminals.h"

#define SILENCE_MS    3500 /* the sidecar speaks every second */
#define ASK_AGAIN_MS  200
#define PROGRESS_MS   5000
#define ANNOUNCE_MS   5000 /* an ordinary stop is over by then */
#define REVIEW_MS     5000
#define LINE_BYTES    (256 * 1024)
#define REQUEST_BYTES 8192

struct session {
        const struct drain_session_options *o;
        const struct sidecar_config *config;
        struct sidecar_config *reloaded; /* `config` if the file has changed during the wait; or NULL */
        struct stat config_file;
        struct systemd_jobs jobs;
        enum pod_fate fate;
        struct stop_request request;
        struct loop *loop;
        struct json_conn *sidecar; /* NULL: we do the work, or nobody does yet */
        struct drain_run *run;
        struct loop_timer *tick, *silence, *again, *deadline, *review;
        struct signals *signals;
        struct force_line *line;
        char forced[DRAIN_TEXT_MAX]; /* the reason that has arrived on that line */
        struct loop_fd *main_process;
        int pid_fd;
        int64_t started_ms, printed_ms;
        enum drain_phase printed; /* state in the last progress line */
        struct stop_status last;
        struct drain_record record;
        int error;
        bool over, announced, withdraws;
        bool lost_job;           /* `systemctl cancel` removes the unit's job, and leaves its stop running */
        bool sidecar_may_return; /* it was absent or has exited; it has not failed a request */
        bool starts_again;       /* the last drain was cancelled, and the next one is not requested yet */
        int64_t limited_real_ms; /* when the host began to shut down during the wait; 0: it has not */
};

static void go_direct(struct session *s, const char *why);
static void ask_again_later(struct session *s);
static int start_direct(struct session *s);

/* --- what is seen --- */

/* A quick drain prints only its verdict; a wait is reported when it begins. */
static bool progress_line_due(const struct session *s, const struct stop_status *st)
{
        if (!s->o->progress_lines || !drain_phase_is_active(st->state))
                return false;
        return (s->o->wait && drain_phase_is_waiting(st->state) && st->state != s->printed) ||
               clock_mono_ms() - MAX(s->started_ms, s->printed_ms) >= PROGRESS_MS;
}

static void show_progress(struct session *s, const struct stop_status *st)
{
        char line[DRAIN_LINE_SIZE];

        if (!s->o->live && !progress_line_due(s, st))
                return;
        (s->o->live ? drain_status_live_line : drain_status_line)(st, line, sizeof(line));
        s->printed = st->state;
        s->printed_ms = clock_mono_ms();
        if (!s->o->live)
                (void)fprintf(stderr, "%s\n", line);
        else
                (void)fprintf(stderr, "\r\033[K%.*s", terminal_fit(line, terminal_size(STDERR_FILENO).ws_col),
                              line);
}

static void notify_stop(const struct session *s)
{
        if (s->lost_job)
                notify_cancelled_stop(&s->last, s->config->broker_unit);
        else
                notify_drain(&s->last);
}

static bool is_enough(const struct session *s, const struct stop_status *st)
{
        if (drain_phase_is_ended(st->state))
                return true;
        if (s->o->wait || s->o->undo)
                return false;
        if (drain_phase_is_waiting(st->state)) /* these end the wait with the next request */
                return !stop_is_overruled(&s->request);
        if (s->run && driver_has(s->config->broker_kind, DRIVER_NEEDS_UPKEEP))
                return false; /* no other process would continue it */
        return st->state == DRAIN_DRAINING || st->state == DRAIN_CONFIRMING;
}

static void leave(struct session *s)
{
        s->over = true;
        loop_stop(s->loop);
}

static void see(struct session *s, const struct stop_status *st)
{
        enum drain_phase from = s->last.state;

        if (s->over)
                return;
        s->last = *st;
        s->last.config_path = s->config->path;
        /* The sidecar may have failed before the operator's request reached it. */
        if (s->forced[0])
                memcpy(s->last.reason, s->forced, sizeof(s->last.reason));
        st = &s->last;
        drain_record_change(&s->record, st, from);
        show_progress(s, st);
        if (stop_is_local(&s->request) && st->state != from)
                notify_stop(s);
        s->starts_again = st->state == DRAIN_ABORTED && stop_outlasts_undo(&s->request);
        if (s->starts_again)
                ask_again_later(s);
        else if (is_enough(s, st))
                leave(s);
}

/* End by a verdict of our own, whatever the sidecar goes on doing. */
static void see_verdict(struct session *s, enum drain_phase verdict, enum drain_why why)
{
        struct stop_status st = s->last;

        if (drain_phase_is_ended(st.state) && !s->starts_again)
                return;
        st.before_stop = !stop_may_withdraw(&s->request) &&
                         (st.before_stop || (s->request.before_stop && !s->o->undo));
        st.is_held = false;
        st.state = verdict;
        st.why = why;
        text_copy(st.message, sizeof(st.message), drain_why_text(why));
        st.ended_real_ms = clock_real_ms();
        st.may_extend = false;
        st.deadline_in_ms = 0;
        st.forecast = (struct forecast){.phase = FORECAST_NONE};
        if (st.started_real_ms == 0)
                st.started_real_ms = st.ended_real_ms - (clock_mono_ms() - s->started_ms);
        st.elapsed_ms = MAX(st.elapsed_ms, clock_mono_ms() - s->started_ms);
        drain_status_count_risk(&st);
        see(s, &st);
}

/* --- by the sidecar --- */

static int on_silence(struct loop *l, void *userdata)
{
        struct session *s = userdata;

        (void)l;
        /* A sidecar that resumes would withdraw the drain of a caller that has left, and so release the slot
         * during the restart. Only its exit proves that it cannot, and such a caller is free to wait. */
        if (stop_may_withdraw(&s->request) && !s->withdraws)
                (void)fprintf(stderr,
                              "%sWaiting for the sidecar, which is not responding. If you kill it, this "
                              "command continues without it.\n",
                              s->o->live ? "\r\033[K" : "");
        else
                go_direct(s, "the sidecar is not responding");
        return 0;
}

/* The sidecar's DELETE of the drain before is on its way. A PUT of our own might overtake it, and be undone
 * by it. */
static void ask_again_later(struct session *s)
{
        loop_timer_disarm(s->silence);
        loop_timer_arm(s->again, ASK_AGAIN_MS, 0);
        if (stop_is_local(&s->request))
                notify_extend(); /* it takes seconds, and there is no status yet that says so */
}

static void on_line(struct json_conn *c, json_t *o, void *userdata)
{
        cleanup_with(freep) struct stop_status *st = malloc(sizeof(*st));
        const char *error = json_string_value(json_object_get(o, "error"));
        struct session *s = userdata;

        (void)c;
        loop_timer_arm(s->silence, SILENCE_MS, 0);
        if (error && strcmp(error, "undoing") == 0 && !s->o->undo)
                ask_again_later(s);
        else if (error)
                go_direct(s, error);
        else if (!st || drain_status_from_json(json_object_get(o, "status"), st) < 0)
                go_direct(s, "invalid response from the sidecar");
        else
                see(s, st);
}

static void on_line_end(struct json_conn *c, int error, void *userdata)
{
        (void)c;
        (void)error;
        ((struct session *)userdata)->sidecar_may_return = true;
        go_direct(userdata, "lost the connection to the sidecar");
}

static const struct json_conn_ops sidecar_ops = {on_line, on_line_end};

/* The request that begins or continues the drain. */
static struct stop_request current_request(const struct session *s)
{
        struct stop_request r = s->request;

        /* the sidecar's, if it got as far as to name one */
        text_copy(r.drain_id, sizeof(r.drain_id), s->starts_again ? "" : s->last.drain_id);
        r.proof = s->last.proof;
        if (s->forced[0]) {
                r.terms.force = FORCE_BY_OPERATOR;
                r.replace = true;
                memcpy(r.reason, s->forced, sizeof(r.reason));
        }
        r.terms.deadline_ms = stop_plan_left_ms(&r.terms, clock_mono_ms() - s->started_ms);
        return r;
}

static json_t *request_json(const struct session *s, const char *op)
{
        const struct stop_request r = current_request(s);
        json_auto_t *o = stop_request_to_json(&r);

        if (json_object_update_new(o, json_pack("{s:s, s:b, s:o*}", "op", op, "subscribe", 1, "broker",
                                                s->o->broker >= 0 ? json_integer(s->o->broker) : NULL)) < 0)
                return NULL;
        return TAKE_PTR(o);
}

static void tell_sidecar(struct session *s, const char *op)
{
        cleanup_with(json_decrefp) json_t *request = request_json(s, op);

        if (!request || json_conn_send(s->sidecar, request) < 0)
                go_direct(s, "cannot send the request to the sidecar");
        else
                loop_timer_arm(s->silence, SILENCE_MS, 0);
}

static int on_again(struct loop *l, void *userdata)
{
        struct session *s = userdata;

        (void)l;
        if (!s->over && s->run) {
                s->error = start_direct(s);
                if (s->error < 0)
                        leave(s);
        }
        if (!s->over && s->sidecar)
                tell_sidecar(s, "drain");
        return 0;
}

static int ask_sidecar(struct session *s, const char *op)
{
        cleanup_with(json_decrefp) json_t *request = request_json(s, op);
        int fd = json_connect(s->o->socket), r;

        if (fd < 0)
                return fd;
        r = json_conn_new(s->loop, fd, LINE_BYTES, REQUEST_BYTES, &sidecar_ops, s, &s->sidecar);
        if (r < 0)
                return r;
        r = request ? json_conn_send(s->sidecar, request) : -ENOMEM;
        if (r < 0)
                s->sidecar = json_conn_free(s->sidecar);
        else
                loop_timer_arm(s->silence, SILENCE_MS, 0);
        return r;
}

/* --- by ourselves --- */

static void on_run_change(struct drain_run *run, enum drain_phase from, void *userdata)
{
        (void)from;
        see(userdata, drain_run_status(run));
}

static int start_direct(struct session *s)
{
        struct stop_request job = current_request(s);
        int r;

        job.epoch = s->last.drain_id[0] != '\0' ? s->last.epoch : DRAIN_UNKNOWN;
        job.started_real_ms = s->limited_real_ms ?: s->last.started_real_ms;
        if (s->o->named && s->o->broker < 0 && s->last.broker < 0)
                return -EDESTADDRREQ;
        s->run = drain_run_free(s->run);
        r = drain_run_new(s->loop, s->config, on_run_change, s, &s->run);
        if (r < 0)
                return r;
        if (s->o->broker >= 0)
                drain_run_set_broker(s->run, s->o->broker);
        else if (s->last.drain_id[0] != '\0' && s->last.broker >= 0)
                drain_run_set_broker(s->run, s->last.broker);
        if (!s->o->undo)
                return drain_run_start(s->run, &job);
        drain_run_undo(s->run);
        return 0;
}

static void go_direct(struct session *s, const char *why)
{
        if (s->withdraws)
                see_verdict(s, DRAIN_SKIPPED, DRAIN_WHY_TERMINATED);
        if (s->over || s->run)
                return;
        loop_timer_disarm(s->silence);
        s->sidecar = json_conn_free(s->sidecar);
        slog_notice("drain-direct", "continuing without the sidecar", SL_STR("why", why),
                    SL_STR("drain_id", s->last.drain_id));
        s->error = start_direct(s);
        if (s->error < 0)
                leave(s);
}

/* With a sidecar, the operator's command continues there. The hook remembers it in case that sidecar fails.
 */
static bool on_force(const char *reason, void *userdata)
{
        struct session *s = userdata;
        struct stop_request forced;

        text_copy(s->forced, sizeof(s->forced), reason);
        if (!s->run)
                return false;
        forced = current_request(s);
        (void)!drain_run_start(s->run, &forced); /* during an undo, the next request has the force */
        return true;
}

static const struct stop_status *on_status(void *userdata)
{
        const struct session *s = userdata;

        return s->run ? drain_run_status(s->run) : &s->last;
}

static const struct force_line_ops line_ops = {on_force, on_status};

/* Whether the `stepdown restart` that has begun this stop has been forced since the last call. */
static bool takes_force(struct session *s)
{
        return s->o->line_key && stop_is_local(&s->request) && !s->forced[0] &&
               force_line_take(s->o->line_key, s->forced);
}

/* --- timers, signals, the main process --- */

static int on_tick(struct loop *l, void *userdata)
{
        struct session *s = userdata;

        (void)l;
        if (s->run)
                s->last = *drain_run_status(s->run);
        if (stop_is_local(&s->request))
                notify_stop(s);
        if (!s->announced && clock_mono_ms() - s->started_ms >= ANNOUNCE_MS && getenv("INVOCATION_ID") &&
            !s->jobs.host_goes_down && drain_status_stop_waits(&s->last)) {
                terminals_announce_wait(&s->last);
                s->announced = true;
        }
        show_progress(s, &s->last);
        return 0;
}

/* The sidecar's own verdict at the same deadline comes first. */
static void arm_watchdog(struct session *s)
{
        int64_t limit_ms = stop_plan_watchdog_ms(&s->config->limits, &s->request, s->o->undo);

        if (limit_ms == DRAIN_NEVER)
                loop_timer_disarm(s->deadline);
        else
                loop_timer_arm(s->deadline, limit_ms, 0);
}

/* Requests the drain again, for a new job or configuration. */
static void renew_terms(struct session *s)
{
        bool was_open = stop_terms_are_open(&s->request.terms);

        s->request = caller_request(s->o, s->config, s->jobs, s->fate);
        /* A limit counts from the moment that it has begun to apply. */
        if (was_open && !stop_terms_are_open(&s->request.terms)) {
                s->started_ms = clock_mono_ms();
                s->limited_real_ms = clock_real_ms();
        }
        arm_watchdog(s);
        ask_again_later(s);
}

static bool jobs_have_changed(struct session *s)
{
        /* A host's shutdown is not called off, and D-Bus stops with it. */
        const struct systemd_jobs now = s->jobs.host_goes_down ? s->jobs : systemd_pending_jobs();
        const struct systemd_jobs before = s->jobs;

        if (!now.known)
                return false;
        /* A stop that never had a job follows the exit of the main process, and Restart= applies to it. */
        s->lost_job = !now.has_job && (before.has_job || s->lost_job);
        s->jobs = now;
        return now.restarts != before.restarts || now.host_goes_down != before.host_goes_down;
}

/* Only a pod's own preStop hook asks, unless its options already state the intent. */
static enum pod_fate read_fate(const struct drain_session_options *o, const struct sidecar_config *config)
{
        bool is_hook = o->wait && !o->undo && o->caller != BY_OPERATOR && o->broker < 0 && !o->named;

        return is_hook && !o->restart && !o->cluster_stop ? pod_fate_read(config) : FATE_UNASKED;
}

/* A pod that waits for its turn may lose its StatefulSet meanwhile. A failed read takes nothing back. */
static bool fate_has_changed(struct session *s)
{
        const enum pod_fate now = s->fate == FATE_CLUSTER_ENDS ? s->fate : read_fate(s->o, s->config);

        if (now <= s->fate)
                return false;
        s->fate = now;
        return true;
}

static struct sidecar_config *config_free(struct sidecar_config *c)
{
        if (c)
                sidecar_config_done(c);
        free(c);
        return NULL;
}

/* A file that is invalid, or is being written, leaves everything as it is. */
static bool config_has_changed(struct session *s)
{
        struct sidecar_config *fresh, *old = s->reloaded;
        struct stat st;

        if (!s->o->config_path || stat(s->o->config_path, &st) < 0)
                return false;
        if (st.st_ino == s->config_file.st_ino &&
            memcmp(&st.st_mtim, &s->config_file.st_mtim, sizeof(st.st_mtim)) == 0)
                return false;
        fresh = calloc(1, sizeof(*fresh));
        if (!fresh || sidecar_config_load(s->o->config_path, NULL, fresh, NULL) < 0 ||
            (fresh->broker_kind != s->config->broker_kind && !s->config->is_salvaged)) {
                (void)config_free(fresh);
                return false;
        }
        slog_notice("reloaded", "the configuration has changed during the wait");
        /* No driver may exist during a login. */
        if (s->config->is_salvaged && !s->sidecar) {
                s->run = drain_run_free(s->run);
                (void)!sidecar_config_log_in(fresh, NULL); /* without it, the stop keeps waiting */
        }
        s->config_file = st;
        s->config = s->reloaded = fresh;
        s->last.config_path = fresh->path;
        if (s->sidecar) {
                tell_sidecar(s, "reload");
        } else { /* the run refers to the old one */
                s->error = start_direct(s);
                if (s->error < 0)
                        leave(s);
        }
        (void)config_free(old);
        return true;
}

/* A wait must notice what has changed since it began. */
static int on_review(struct loop *l, void *userdata)
{
        int64_t began_ms = clock_mono_ms();
        struct session *s = userdata;
        bool has_new_job = stop_is_local(&s->request) ? jobs_have_changed(s) : fate_has_changed(s);
        bool needs_sidecar = s->last.is_held || s->reloaded || s->config->is_salvaged;

        (void)l;
        loop_timer_arm(s->review, REVIEW_MS, 0);
        if (config_has_changed(s) || has_new_job || takes_force(s)) {
                renew_terms(s);
                return 0;
        }
        /* The query may have taken longer than the sidecar is allowed to be silent. */
        if (clock_mono_ms() - began_ms > ASK_AGAIN_MS && s->sidecar && !s->starts_again)
                loop_timer_arm(s->silence, SILENCE_MS, 0);
        /* Only the sidecar exports the metric for the alert, and accepts --force without a controller. */
        if (s->run && needs_sidecar && !s->withdraws && s->sidecar_may_return &&
            ask_sidecar(s, "drain") == 0) {
                s->run = drain_run_free(s->run);
                s->sidecar_may_return = false;
        }
        return 0;
}

/* L2: our deadline may be shorter than that of a drain we joined. */
static int on_deadline(struct loop *l, void *userdata)
{
        struct session *s = userdata;

        (void)l;
        if (!s->run && s->o->undo)
                see_verdict(s, DRAIN_ABORTED, DRAIN_WHY_UNDO_FAILED);
        else if (!s->run)
                see_verdict(s, DRAIN_INCOMPLETE, DRAIN_WHY_DEADLINE);
        return 0;
}

/* `systemctl kill --kill-who=control`, Ctrl-C: stop waiting at once. The controller goes on moving leaders.
 */
static void on_signal(int signo, void *userdata)
{
        struct session *s = userdata;
        /* A service or another operator may have joined the drain, which then is not ours to undo. */
        bool is_ours = stop_may_withdraw(&s->request) &&
                       (drain_status_may_withdraw(&s->last) || s->last.state == DRAIN_IDLE);

        /* A terminal that closes sends SIGHUP twice, and the drain would keep the slot. */
        if (s->withdraws && signo == SIGHUP)
                return;
        if (!is_ours || s->withdraws) {
                see_verdict(s, DRAIN_SKIPPED, DRAIN_WHY_TERMINATED);
                return;
        }
        s->withdraws = true;
        loop_timer_disarm(s->again);
        loop_timer_arm(s->deadline, stop_plan_watchdog_ms(&s->config->limits, &s->request, true), 0);
        if (s->run)
                drain_run_withdraw(s->run);
        else
                tell_sidecar(s, "withdraw");
}

static int on_main_exit(struct loop *l, int fd, uint32_t events, void *userdata)
{
        struct session *s = userdata;

        (void)l;
        (void)fd;
        (void)events;
        /* It was running when the stop began, and has not said what it led. */
        if (s->last.leaders == DRAIN_UNKNOWN)
                s->last.proof.has_begun = s->last.proof.leads = true;
        see_verdict(s, DRAIN_BROKER_GONE, DRAIN_WHY_NONE);
        return 0;
}

/* -ESRCH: it has ended already. */
static int watch_main_process(struct session *s)
{
        if (s->request.main_pid == 0)
                return 0;
        s->pid_fd = process_open((pid_t)s->request.main_pid);
        if (s->pid_fd < 0)
                return -errno;
        return loop_add_fd(s->loop, s->pid_fd, EPOLLIN, on_main_exit, s, &s->main_process);
}

/* --- a session --- */

static int set_up(struct session *s)
{
        int r;

        r = loop_new("drain", &s->loop);
        if (r == 0)
                r = loop_add_timer(s->loop, on_tick, s, &s->tick);
        if (r == 0)
                r = loop_add_timer(s->loop, on_silence, s, &s->silence);
        if (r == 0)
                r = loop_add_timer(s->loop, on_again, s, &s->again);
        if (r == 0)
                r = loop_add_timer(s->loop, on_deadline, s, &s->deadline);
        if (r == 0)
                r = loop_add_timer(s->loop, on_review, s, &s->review);
        return r;
}

static void session_done(struct session *s)
{
        (void)json_conn_free(s->sidecar);
        (void)drain_run_free(s->run);
        (void)config_free(s->reloaded);
        (void)force_line_close(s->line);
        (void)signals_free(s->signals);
        (void)loop_fd_remove(s->main_process);
        (void)loop_free(s->loop);
        closep(&s->pid_fd);
}

static void clear_status(struct stop_status *st, int32_t broker)
{
        *st = (struct stop_status){.broker = broker, .controller = -1, .epoch = DRAIN_UNKNOWN};
        st->terms.at_limit = LIMIT_REPORTS;
        st->remaining = st->initial = st->leaders = DRAIN_UNKNOWN;
}

static void session_init(struct session *s, const struct drain_session_options *o,
                         const struct sidecar_config *config, struct systemd_jobs jobs, enum pod_fate fate)
{
        *s = (struct session){
                .o = o,
                .config = config,
                .jobs = jobs,
                .fate = fate,
                .pid_fd = -1,
                .started_ms = clock_mono_ms(),
        };
        clear_status(&s->last, o->broker >= 0 || o->named ? o->broker : config->broker_id);
        s->request = caller_request(s->o, s->config, s->jobs, s->fate);
        s->last.intent = s->request.terms.intent;
}

static int wait_for_verdict(struct session *s)
{
        bool may_change = stop_is_local(&s->request) && !s->o->undo && s->request.host != HOST_GOES_DOWN;
        int r;

        loop_timer_arm(s->tick, 0, NOTIFY_PERIOD_MS);
        if (stop_terms_are_open(&s->request.terms) || may_change || s->fate != FATE_UNASKED)
                loop_timer_arm(s->review, REVIEW_MS, 0);
        arm_watchdog(s);
        if (s->o->line_key) /* without the line, --force still works through the sidecar or the controller */
                (void)!force_line_open(s->loop, FORCE_LINE_HOOK, s->o->line_key, &line_ops, s, &s->line);
        (void)takes_force(s); /* the first request includes it */
        r = ask_sidecar(s, s->o->undo ? "undo" : "drain");
        s->sidecar_may_return = r < 0;
        if (r < 0)
                go_direct(s, r == -ENOENT ? "the sidecar is not running" : strerrordesc_np(-r));
        if (!s->over)
                r = loop_run(s->loop);
        else
                r = 0;
        return s->error < 0 ? s->error : MIN(r, 0);
}

int drain_session_run(const struct drain_session_options *o, const struct sidecar_config *config,
                      struct stop_status *ret, bool *ret_by_sidecar)
{
        cleanup_with(freep) struct session *s = malloc(sizeof(*s));
        int r;

        if (!s)
                return -ENOMEM;
        if (o->caller == BY_SERVICE)
                notify_extend(); /* first: TimeoutStopSec= may be as short as connecting takes */
        session_init(s, o, config,
                     o->caller == BY_SERVICE ? systemd_pending_jobs() : (struct systemd_jobs){0},
                     read_fate(o, config));
        if (o->config_path)
                (void)stat(o->config_path, &s->config_file); /* otherwise the first review reads it */
        r = set_up(s);
        if (r == 0)
                /* A closed terminal ends the wait. Under systemd there is none, and SIGHUP asks a service to
                 * reload: `systemctl kill --signal=HUP` sends it to us, too, and must not cost the drain. */
                r = signals_new(s->loop, o->caller == BY_SERVICE ? SIGHUP : signals_ignored_hangup(),
                                on_signal, s, &s->signals);
        if (r == 0)
                r = watch_main_process(s);
        if (r == -ESRCH) {
                see_verdict(s, DRAIN_BROKER_GONE, DRAIN_WHY_NONE);
                r = 0;
        } else if (r == 0) {
                r = wait_for_verdict(s);
        }
        if (o->live)
                (void)fputs("\r\033[K", stderr);
        if (r == 0) {
                *ret = s->last;
                ret->config_path = config->path;
                *ret_by_sidecar = s->sidecar != NULL;
        }
        session_done(s);
        if (o->caller == BY_SERVICE)
                notify_barrier();
        return r;
}

/* --- one look --- */

static int status_by_sidecar(struct session *s)
{
        json_auto_t *response = NULL;
        char request[64];
        int r;

        (void)snprintf(request, sizeof(request), "{\"op\":\"status\",\"broker\":%d}\n", (int)s->o->broker);
        r = json_exchange(s->o->socket, request, SILENCE_MS, &response);
        if (r < 0 || !json_object_get(response, "status"))
                return -EHOSTUNREACH;
        return drain_status_from_json(json_object_get(response, "status"), &s->last);
}

/* The queue also holds the stops that wait for safety. */
static enum drain_phase phase_in_queue(struct ruling ruling)
{
        bool is_unsafe = ruling.decision == RULING_WAIT && !stop_cause_is_slot(ruling.cause);

        return is_unsafe ? DRAIN_WAITING_SAFE : DRAIN_WAITING;
}

static void on_query(const struct controller_result *res, void *userdata)
{
        static const enum drain_phase phases[N_CONTROLLER_DRAIN_STATES] = {
                [CONTROLLER_NONE] = DRAIN_IDLE,       [CONTROLLER_DRAINING] = DRAIN_DRAINING,
                [CONTROLLER_DRAINED] = DRAIN_DRAINED, [CONTROLLER_INCOMPLETE] = DRAIN_INCOMPLETE,
                [CONTROLLER_STALE] = DRAIN_STALE,     [CONTROLLER_CANCELLED] = DRAIN_ABORTED,
                [CONTROLLER_WAITING] = DRAIN_WAITING, [CONTROLLER_CLUSTER_STOP] = DRAIN_CLUSTER_STOP,
                [CONTROLLER_CLEARED] = DRAIN_CLEARED,
        };
        struct session *s = userdata;
        struct stop_status *st = &s->last;
        const struct drain_reply *a = &res->reply;
        const char *message = "";

        s->error = 0;
        if (a->kind == RESPONSE_UNKNOWN_NODE) {
                clear_status(st, s->o->broker);
                st->state = DRAIN_UNKNOWN_BROKER;
        } else if (a->kind != RESPONSE_OK) {
                s->error = a->kind == RESPONSE_UNAUTHENTICATED ? -EKEYREJECTED : -EHOSTUNREACH;
                message = res->message;
        } else {
                clear_status(st, a->broker); /* whatever the sidecar said of an ended one */
                drain_status_note_reply(st, a, res->details,
                                        (enum single_replica_policy)s->config->single_policy);
                st->epoch = a->epoch;
                st->intent =
                        a->slot.held && a->slot.broker == a->broker ? a->slot.intent : STOP_INTENT_UNDECIDED;
                st->state = a->queue.position > 0 ? phase_in_queue(a->ruling) : phases[a->state];
                st->ruling = a->ruling;
                st->remaining = a->state == CONTROLLER_NONE ? DRAIN_UNKNOWN : a->remaining;
                st->moved = a->moved;
                if (st->state == DRAIN_DRAINED || st->state == DRAIN_CLEARED)
                        message = stop_gap_text(drain_status_outcome(st).gap) ?: "";
                st->rf1_led = a->rf1_led;
                st->blocked_total = a->blocked_total;
                memcpy(st->drain_id, a->drain_id, sizeof(st->drain_id));
        }
        text_copy(st->message, sizeof(st->message), message);
        leave(s);
}

static int status_by_controller(struct session *s)
{
        int r;

        r = loop_new("drain", &s->loop);
        if (r == 0)
                r = drain_run_new(s->loop, s->config, NULL, NULL, &s->run);
        if (r == 0 && s->o->broker >= 0)
                drain_run_set_broker(s->run, s->o->broker);
        if (r == 0)
                r = drain_run_query(s->run, NULL, on_query, s);
        if (r == 0)
                r = loop_run(s->loop);
        return r < 0 ? r : s->error;
}

int drain_session_status(const struct drain_session_options *o, const struct sidecar_config *config,
                         struct stop_status *ret)
{
        cleanup_with(freep) struct session *s = malloc(sizeof(*s));
        bool known;
        int r;

        if (!s)
                return -ENOMEM;
        session_init(s, o, config, (struct systemd_jobs){0}, FATE_UNASKED);
        r = status_by_sidecar(s);
        known = r == 0;
        *ret = s->last;
        /* A hook without a sidecar, or a restart, runs its drain itself, and only it knows why that waits. */
        if (!drain_phase_is_active(ret->state) && o->line_key &&
            force_line_status(o->line_key, &s->last) == 0) {
                known = true;
                *ret = s->last;
        }
        /* Guessed settings could lead to another broker. */
        if (!known && config->is_salvaged) {
                text_copy(ret->message, sizeof(ret->message),
                          "a stop waits, but reports its status only to root and its own user");
                r = -EHOSTUNREACH;
        } else if (!known || !drain_phase_is_active(ret->state)) {
                /* How the sidecar's last drain ended is not how things stand now: the controller knows. */
                r = status_by_controller(s);
                if (r == 0 || !known)
                        *ret = s->last;
        }
        ret->config_path = config->path;
        session_done(s);
        return known ? 0 : r;
}
