/* The daemon's loop: control socket in, drain_run out; what it promises is on disk before it is answered. */
#include "sidecar.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <systemd/sd-daemon.h>

#include "base/json_get.h"
#include "drain/active_drain.h"
#include "base/clock.h"
#include "base/fs.h"
#include "base/signals.h"
#include "base/slog.h"
#include "control_server.h"
#include "crash_watch.h"
#include "drain/drain_hold.h"
#include "drain_metrics.h"
#include "drain/drain_record.h"
#include "drain/drain_run.h"
#include "drain/stop_watch.h"
#include "drain/upkeep.h"
#include "drain/unused_keys.h"
#include "kube/gate.h"
#include "kube/k8s_events.h"
#include "drain/notify.h"
#include "platform.h"
#include "probes.h"
#include "protection.h"
#include "shutdown_lock.h"

#define LAST_EVENT_MS 1000
#define HEARTBEAT_MS  1000  /* clients take three of them missing for a dead sidecar */
#define CLOCK_SET_MS  1000  /* by so much the wall clock has been set, not slewed */
#define EXTENDED_MS   60000 /* a deadline that keeps moving is saved at this interval */

struct sidecar {
        struct sidecar_config *config;
        struct sidecar_source from;
        struct loop *loop;
        struct loop_timer *heartbeat, *refresh, *leave;
        struct signals *signals;
        struct control_server *control;
        struct drain_run *run;
        struct upkeep *upkeep; /* NULL: the stand-alone gate, which runs no drain of its own */
        struct protection *protection;
        struct gate *gate;                   /* NULL: no gate.listener */
        struct k8s_events *events;           /* NULL: no kubernetes.pod */
        struct probes *probes;               /* NULL: no http.listener */
        struct shutdown_lock *shutdown_lock; /* NULL: not configured */
        struct crash_watch *crash_watch;     /* NULL: the broker is not Stepdown's */
        struct drain_record record;
        struct drain_hold hold;
        json_t *cluster; /* the addresses that `run` uses, which a reload does not change */
        char *active_path, *last_path, *unhooked_path;
        struct stop_watch stop_watch;
        struct active_drain written; /* what active_path holds; drain_id "" when nothing */
        bool terminating;            /* SIGTERM came; exit when no drain is active */
        bool needs_restart;          /* to apply a key of the last reload */
        bool disk_bad;               /* the state directory failed; said once */
};

/* --- state on disk --- */

static void note_disk(struct sidecar *s, const char *path, int error)
{
        if (error < 0 && !s->disk_bad)
                slog_warning("state-not-written", "cannot save the drain state; the drain continues",
                             SL_STR("path", path), SL_ERR(error));
        s->disk_bad = error < 0;
}

/* Also when its deadline is another one by the wall clock: it was given more time, or the clock was set. */
static bool is_written(const struct active_drain *old, const struct active_drain *a)
{
        int64_t slack_ms = stop_terms_are_open(&a->request.terms) ? EXTENDED_MS : CLOCK_SET_MS;
        json_auto_t *was = stop_request_to_json(&old->request), *is = stop_request_to_json(&a->request);

        return json_equal(was, is) && llabs(old->deadline_real_ms - a->deadline_real_ms) < slack_ms;
}

static void save_active(struct sidecar *s, const struct stop_status *st)
{
        int64_t now_ms = clock_real_ms();
        struct active_drain a = {*drain_run_request(s->run), st->broker, now_ms + st->deadline_in_ms};
        int r;

        a.request.epoch = st->epoch;
        a.request.started_real_ms = MIN(st->started_real_ms, now_ms);
        if (is_written(&s->written, &a))
                return;
        r = active_drain_write(s->active_path, &a);
        note_disk(s, s->active_path, r);
        s->written = a;
}

static void save_end(struct sidecar *s, const struct stop_status *st)
{
        int r;

        note_disk(s, s->last_path, drain_record_write(s->last_path, st));
        r = active_drain_remove(s->active_path);
        if (r < 0)
                note_disk(s, s->active_path, r);
        s->written.request.drain_id[0] = '\0';
}

/* What is being undone is neither taken up again nor kept by the next sidecar, should this one die meanwhile.
 */
static void forget_drain(struct sidecar *s)
{
        note_disk(s, s->active_path, active_drain_remove(s->active_path));
        note_disk(s, s->last_path, active_drain_remove(s->last_path));
        s->written.request.drain_id[0] = '\0';
}

static void end_drain(struct sidecar *s, const struct stop_status *st)
{
        save_end(s, st);
        drain_hold_begin(&s->hold, st, s->config->drained_hold_ms);
}

/* L10: a sidecar that was restarted goes on renewing what the one before had drained. */
static void take_up_hold(struct sidecar *s)
{
        cleanup_with(freep) struct stop_status *st = calloc(1, sizeof(*st));

        if (st && drain_record_read(s->last_path, st) == 0)
                drain_hold_begin(&s->hold, st, s->config->drained_hold_ms);
}

/* --- what others see --- */

static json_t *status_line(const struct stop_status *st)
{
        json_t *status = drain_status_to_json(st);

        return status ? json_pack("{s:b, s:o}", "ok", 1, "status", status) : NULL;
}

static void publish(struct sidecar *s, const struct stop_status *st, enum drain_phase from)
{
        json_t *line = status_line(st);

        if (line)
                control_publish(s->control, line, st->state == from);
        json_decref(line);
}

static void tell_systemd(struct sidecar *s, const struct stop_status *st)
{
        char text[64];

        if (st->state != DRAIN_IDLE) {
                notify_drain(st);
                return;
        }
        if (st->broker >= 0)
                (void)snprintf(text, sizeof(text), "Ready for broker %d; no drain", st->broker);
        else
                (void)snprintf(text, sizeof(text), "Ready; no drain");
        notify_status(text);
        if (s->terminating)
                loop_stop(s->loop);
}

/* The last event is under way: it has a moment. */
static void leave(struct sidecar *s)
{
        if (s->events && k8s_events_pending(s->events))
                loop_timer_arm(s->leave, LAST_EVENT_MS, 0);
        else
                loop_stop(s->loop);
}

/* A wait without a limit must not hold up this unit's stop. Its hook continues without the sidecar. */
static bool delays_exit(const struct sidecar *s, const struct stop_status *st)
{
        bool is_long =
                drain_status_is_open(st) && st->elapsed_ms > stop_plan_deadline_ms(&s->config->limits, 0);

        return drain_phase_is_active(st->state) && !st->is_held && !is_long;
}

static void on_change(struct drain_run *run, enum drain_phase from, void *userdata)
{
        const struct stop_status *st = drain_run_status(run);
        struct sidecar *s = userdata;

        drain_record_change(&s->record, st, from);
        drain_metrics_note(st, from);
        if (st->state != from)
                upkeep_note_drain(s->upkeep, st->state);
        if (s->events)
                k8s_events_change(s->events, st, from);
        if (drain_phase_is_ended(st->state) && st->state != from)
                end_drain(s, st);
        else if (drain_phase_is_active(st->state) && st->state != DRAIN_UNDOING)
                save_active(s, st);
        else if (st->state == DRAIN_UNDOING && from != DRAIN_UNDOING)
                forget_drain(s);
        if (drain_phase_is_active(st->state))
                drain_hold_end(&s->hold);
        if (st->state != from || drain_phase_is_active(st->state))
                publish(s, st, from);
        if (st->state != from)
                tell_systemd(s, st);
        /* The metric must not say "protected" until the next regular examination. */
        if (st->state != from && drain_phase_is_ended(st->state) &&
            drain_run_override(run) != OVERRIDE_NONE && s->config->doctor_interval_ms > 0)
                protection_refresh(s->protection);
        if (!drain_phase_is_active(st->state))
                shutdown_lock_release(s->shutdown_lock);
        if (s->terminating && !delays_exit(s, st))
                leave(s);
}

static int on_heartbeat(struct loop *l, void *userdata)
{
        struct sidecar *s = userdata;
        const struct stop_status *st = drain_run_status(s->run);

        (void)l;
        (void)sd_notify(0, "WATCHDOG=1"); /* ignored where no watchdog is set */
        /* The command that would have restarted the broker has been killed. */
        if (drain_phase_is_active(st->state) && drain_status_may_withdraw(st) &&
            !control_has_subscribers(s->control))
                drain_run_withdraw(s->run);
        if (drain_phase_is_active(st->state)) {
                drain_metrics_note(st, st->state);
                if (s->events)
                        k8s_events_change(s->events, st, st->state);
                publish(s, st, st->state);
                tell_systemd(s, st);
        }
        return 0;
}

static int on_refresh(struct loop *l, void *userdata)
{
        struct sidecar *s = userdata;

        (void)l;
        if (!sidecar_is_gate(s->config))
                drain_run_refresh(s->run);
        drain_hold_tick(&s->hold, s->run);
        if (!sidecar_is_gate(s->config))
                stop_watch_poll(&s->stop_watch, s->config, drain_run_request(s->run)->invocation_id,
                                s->unhooked_path);
        drain_metrics_recall(s->unhooked_path);
        drain_metrics_recall(s->last_path);
        drain_metrics_recall(s->config->result_file);
        if (s->probes)
                probes_renew(s->probes);
        if (s->gate)
                gate_renew(s->gate);
        return 0;
}

/* --- requests --- */

static json_t *error_line(const char *error)
{
        return json_pack("{s:b, s:s}", "ok", 0, "error", error);
}

/* NULL, or why this sidecar does not drain that broker. */
static const char *wrong_broker(struct sidecar *s, const json_t *request)
{
        int64_t wanted = json_get_int(request, "broker", -1);
        int32_t own = drain_run_status(s->run)->broker;

        if (sidecar_is_gate(s->config))
                return "broker_not_known";
        if (wanted < 0 || wanted == own)
                return NULL;
        /* Not "then it is that one": a question about another broker must not tell us who we are. */
        return own >= 0 ? "wrong_broker" : "broker_not_known";
}

static json_t *do_drain(struct sidecar *s, const json_t *request)
{
        struct stop_request job;
        const char *error = stop_request_from_json(request, &job);
        int r;

        if (error)
                return error_line(error);
        r = drain_run_start(s->run, &job);
        if (r == -EBUSY)
                return error_line("undoing");
        return r < 0 ? error_line("internal") : status_line(drain_run_status(s->run));
}

static json_t *do_status(struct sidecar *s, const json_t *request)
{
        (void)request;
        return status_line(drain_run_status(s->run));
}

static json_t *do_undo(struct sidecar *s, const json_t *request)
{
        drain_run_undo(s->run);
        return do_status(s, request);
}

static json_t *do_withdraw(struct sidecar *s, const json_t *request)
{
        drain_run_withdraw(s->run);
        return do_status(s, request);
}

static void reload(struct sidecar *s);

/* A hook has noticed a new configuration during its wait. systemd restarts a sidecar that cannot apply it,
 * and the hook continues meanwhile. */
static json_t *do_reload(struct sidecar *s, const json_t *request)
{
        reload(s);
        if (s->terminating || (s->needs_restart && getenv("NOTIFY_SOCKET")))
                loop_stop(s->loop);
        return do_status(s, request);
}

/* Whatever this sidecar was doing concerned the previous process. */
static json_t *do_restarted(struct sidecar *s, const json_t *request)
{
        drain_run_broker_gone(s->run);
        drain_hold_end(&s->hold);
        upkeep_restarted(s->upkeep);
        doctor_note_hook(s->config);
        return do_status(s, request);
}

/* An examination takes seconds, so the client repeats the request until it is no longer pending. */
static json_t *do_doctor(struct sidecar *s, const json_t *request)
{
        const struct findings *last = protection_findings(s->protection);

        if (json_get_flag(request, "refresh"))
                protection_refresh(s->protection);
        return json_pack("{s:b, s:b, s:o?, s:O*}", "ok", 1, "pending", protection_is_pending(s->protection),
                         "protection", last ? findings_to_json(last) : NULL, "pods",
                         protection_pods(s->protection));
}

static json_t *do_cluster(struct sidecar *s, const json_t *request)
{
        (void)request;
        return json_incref(s->cluster);
}

static const struct {
        const char *op;
        json_t *(*fn)(struct sidecar *s, const json_t *request);
        bool of_broker; /* rejected if it names another broker than this sidecar's */
} operations[] = {
        {"drain", do_drain, true},
        {"undo", do_undo, true},
        {"status", do_status, true},
        {"subscribe", do_status, true},
        {"restarted", do_restarted, true},
        {"doctor", do_doctor, false},
        {"cluster", do_cluster, false},
        {"withdraw", do_withdraw, true},
        {"reload", do_reload, true},
        /* A hook of release 0.8 sends these for "drain". */
        {"drain-with-intent", do_drain, true},
        {"drain-with-terms", do_drain, true},
        {"drain-with-host", do_drain, true},
        {"drain-or-decline", do_drain, true},
};

static void on_request(struct control_peer *p, const json_t *request, void *userdata)
{
        const char *op = json_get_text(request, "op");
        struct sidecar *s = userdata;

        for (size_t i = 0; i < ARRAY_SIZE(operations); i++) {
                const char *wrong;
                json_t *reply;
                bool ok;

                if (strcmp(operations[i].op, op) != 0)
                        continue;
                wrong = operations[i].of_broker ? wrong_broker(s, request) : NULL;
                reply = wrong ? error_line(wrong) : operations[i].fn(s, request);
                ok = json_get_flag(reply, "ok");
                control_reply(p, reply);
                /* Who was refused would take what becomes of somebody else's request for its own. */
                if (ok && (strcmp(op, "subscribe") == 0 || json_get_flag(request, "subscribe")))
                        control_subscribe(p);
                return;
        }
        control_reply(p, error_line("unknown_op"));
}

/* --- a shutdown of the host --- */

#define SHUTDOWN_ASKS "logind" /* who asked for the drain, in its record */

/* A head start: the drain begins while logind still waits with the shutdown. The broker's ExecStop= finds it
 * done, or joins it, and supplies the intent: logind's signal is the same for reboot and poweroff. */
static void on_shutdown(bool begins, void *userdata)
{
        struct sidecar *s = userdata;
        struct stop_request job = stop_plan(
                BY_LOGIND, &(struct stop_options){.intent = STOP_INTENT_UNDECIDED}, &s->config->limits);

        stop_request_describe(&job, "shutdown of the host", SHUTDOWN_ASKS);
        job.host = HOST_GOES_DOWN;
        if (!begins) {
                if (strcmp(drain_run_status(s->run)->requested_by, SHUTDOWN_ASKS) == 0)
                        drain_run_undo_own(s->run, SHUTDOWN_ASKS);
                return;
        }
        if (drain_run_start(s->run, &job) < 0)
                shutdown_lock_release(s->shutdown_lock);
}

/* --- signals --- */

/* Returns whether any has changed. */
static bool warn_of_fixed_keys(const struct sidecar_config *old, const struct sidecar_config *fresh)
{
        bool changed = false;
        char was[512], is[512];

        for (size_t i = 0; i < sidecar_config_n_rows; i++) {
                const struct config_row *row = &sidecar_config_rows[i];

                (void)config_row_text(row, old, was, sizeof(was));
                (void)config_row_text(row, fresh, is, sizeof(is));
                if (row->reloadable || strcmp(was, is) == 0)
                        continue;
                slog_warning("reload-needs-restart", "this key takes effect after a restart",
                             SL_STR("key", row->key));
                changed = true;
        }
        return changed;
}

/* What is wrong leaves everything as it was. A drain that is active keeps its budgets and policies. */
static int take_new_config(struct sidecar *s, char **ret_error)
{
        cleanup_with(sidecar_config_donep) struct sidecar_config fresh = {0};
        struct sidecar_config old = *s->config;
        struct http_identity who;
        int r;

        r = sidecar_config_load(s->from.path, s->from.overrides, &fresh, ret_error);
        if (r == 0)
                r = platform_check(&fresh, ret_error);
        if (r == 0 && sidecar_is_gate(&fresh) != sidecar_is_gate(&old))
                r = config_problem(ret_error, "adding or removing gate.selector needs a restart");
        if (r == 0 && s->probes)
                r = probes_reload(s->probes, ret_error);
        if (r == 0 && s->gate)
                r = gate_check(&fresh, ret_error);
        if (r == 0 && s->gate)
                r = gate_reload(s->gate, ret_error);
        if (r < 0)
                return r;
        s->needs_restart |= warn_of_fixed_keys(&old, &fresh);
        unused_keys_warn(&fresh);
        fresh.broker_kind = old.broker_kind; /* the drivers are open */
        *s->config = fresh;
        fresh = old;
        who = sidecar_config_identity(s->config);
        r = drain_run_identify(s->run, &who);
        if (r == 0 && s->probes)
                r = probes_identify(s->probes, &who);
        if (r == 0 && s->gate)
                r = gate_identify(s->gate, &who);
        loop_timer_arm(s->refresh, 0, s->config->refresh_ms);
        return r;
}

static void reload(struct sidecar *s)
{
        cleanup_with(freep) char *error = NULL;

        if (take_new_config(s, &error) < 0)
                slog_error("reload-failed", error ? error : "out of memory");
        else
                slog_notice("reloaded", "reloaded the configuration, token and certificates");
}

static int on_leave(struct loop *l, void *userdata)
{
        struct sidecar *s = userdata;

        if (!drain_phase_is_active(drain_run_status(s->run)->state))
                loop_stop(l);
        return 0;
}

/* L6, L10: a stop of this unit during a drain waits for the drain, for systemd restarts no service of a
 * shutdown. The second signal ends it at once; the drain is on disk and with the controller. */
static void on_signal(int signo, void *userdata)
{
        struct sidecar *s = userdata;
        const struct stop_status *st;

        if (signo == SIGHUP) {
                reload(s);
                return;
        }
        st = drain_run_status(s->run);
        if (s->gate)
                gate_stop(s->gate);
        if (!s->terminating && st->state == DRAIN_IDLE && s->config->exit_delay_ms > 0) {
                s->terminating = true;
                loop_timer_arm(s->leave, s->config->exit_delay_ms, 0);
                return;
        }
        if (s->terminating || !drain_phase_is_active(st->state)) {
                loop_stop(s->loop);
                return;
        }
        s->terminating = true;
        slog_notice("exit-deferred", "a drain is active: exiting when it ends, or on the next signal",
                    SL_STR("drain_id", st->drain_id), SL_INT("leaders_remaining", st->remaining));
        notify_drain(st);
}

/* --- life --- */

/* L10: take up the drain that was active when the last sidecar died. */
static int resume(struct sidecar *s)
{
        struct active_drain a;
        int64_t left_ms;
        int r;

        r = active_drain_read(s->active_path, &a);
        if (r == -ENOENT) {
                take_up_hold(s);
                return 0;
        }
        left_ms = r < 0 ? 0 : active_drain_left_ms(&a, clock_real_ms());
        if (r == 0 && left_ms <= 0)
                r = -ETIME;
        /* Its command has continued without a sidecar, and would have its drain withdrawn. */
        if (r == 0 && stop_may_withdraw(&a.request))
                return active_drain_remove(s->active_path);
        /* D2: which incarnation was to be drained is not known, and this may be the next one. */
        if (r == 0 && a.request.epoch == DRAIN_UNKNOWN)
                r = -ESTALE;
        if (r < 0) {
                slog_warning("resume-impossible", "cannot resume the recorded drain",
                             SL_STR("path", s->active_path), SL_ERR(r));
                return active_drain_remove(s->active_path);
        }
        a.request.terms.deadline_ms = a.request.terms.progress_extends ? 0 : left_ms;
        slog_notice("drain-resumed", "resuming the previously active drain",
                    SL_STR("drain_id", a.request.drain_id), SL_INT("broker", a.broker),
                    SL_INT("left_ms", left_ms));
        if (a.broker >= 0 && (s->config->broker_id < 0 || s->config->id_from_name))
                drain_run_set_broker(s->run, a.broker);
        return drain_run_start(s->run, &a.request);
}

static int make_paths(struct sidecar *s)
{
        int r;

        r = fs_mkdir_p(s->config->state_dir, 0750);
        note_disk(s, s->config->state_dir, r);
        if (asprintf(&s->active_path, "%s/active-drain.json", s->config->state_dir) < 0) {
                s->active_path = NULL;
                return -ENOMEM;
        }
        if (asprintf(&s->unhooked_path, "%s/stop-without-hook.json", s->config->state_dir) < 0) {
                s->unhooked_path = NULL;
                return -ENOMEM;
        }
        if (asprintf(&s->last_path, "%s/last-drain.json", s->config->state_dir) < 0) {
                s->last_path = NULL;
                return -ENOMEM;
        }
        return 0;
}

static int open_optional_parts(struct sidecar *s)
{
        cleanup_with(freep) char *error = NULL;
        int r = 0;

        if (s->config->http_listener[0] != '\0') {
                r = probes_new(s->loop, s->config, s->run, s->protection, &s->probes, &error);
                if (r < 0 && error)
                        slog_error("probes-failed", error, SL_STR("http_listener", s->config->http_listener));
        }
        if (r == 0 && s->config->gate_listener[0] != '\0') {
                r = gate_new(s->loop, s->config, &s->gate, &error);
                if (r < 0 && error)
                        slog_error("gate-failed", error, SL_STR("gate_listener", s->config->gate_listener));
        }
        if (r == 0 && s->config->kubernetes_pod[0] != '\0') {
                r = k8s_events_new(s->loop, s->config, &s->events, &error);
                if (r < 0 && error)
                        slog_error("events-failed", error,
                                   SL_STR("kubernetes_pod", s->config->kubernetes_pod));
        }
        if (r == 0 && s->config->broker_kind == BROKER_STEPDOWN)
                r = crash_watch_new(s->loop, s->config->admin_endpoints, s->run, s->events, &s->crash_watch);
        return r;
}

static int set_up(struct sidecar *s)
{
        int r;

        r = make_paths(s);
        if (r == 0)
                r = loop_new("sidecar", &s->loop);
        if (r == 0)
                r = signals_new(s->loop, 0, on_signal, s, &s->signals);
        if (r == 0)
                r = loop_add_timer(s->loop, on_heartbeat, s, &s->heartbeat);
        if (r == 0)
                r = loop_add_timer(s->loop, on_refresh, s, &s->refresh);
        if (r == 0)
                r = loop_add_timer(s->loop, on_leave, s, &s->leave);
        if (r == 0)
                r = drain_run_new(s->loop, s->config, on_change, s, &s->run);
        if (r == 0 && !sidecar_is_gate(s->config))
                r = upkeep_new(s->loop, s->run, s->config, &s->upkeep);
        if (r == 0)
                r = protection_new(s->loop, s->run, s->config, &s->from, &s->protection);
        if (r == 0 && s->config->shutdown_delay && !sidecar_is_gate(s->config))
                r = shutdown_lock_new(s->loop, on_shutdown, s, &s->shutdown_lock);
        if (r == 0)
                r = control_server_new(s->loop, s->config->control_socket, on_request, s, &s->control);
        if (r == 0)
                r = open_optional_parts(s);
        return r;
}

int sidecar_new(struct sidecar_config *config, const struct sidecar_source *from, struct sidecar **ret)
{
        cleanup_with(sidecar_freep) struct sidecar *s = calloc(1, sizeof(*s));
        int r;

        if (!s)
                return -ENOMEM;
        s->config = config;
        s->from = *from;
        s->cluster = json_pack(
                "{s:b, s:s, s:s}", "ok", 1, "kind", driver_of(config->broker_kind)->name, "addresses",
                config->broker_kind == BROKER_KAFKA ? config->bootstrap_servers : config->admin_endpoints);
        drain_metrics_init();
        r = s->cluster ? set_up(s) : -ENOMEM;
        if (r < 0)
                return r;
        *ret = TAKE_PTR(s);
        return 0;
}

struct sidecar *sidecar_free(struct sidecar *s)
{
        if (!s)
                return NULL;
        (void)crash_watch_free(s->crash_watch);
        (void)gate_free(s->gate);
        (void)k8s_events_free(s->events);
        (void)probes_free(s->probes);
        (void)control_server_free(s->control);
        s->shutdown_lock = shutdown_lock_free(s->shutdown_lock);
        (void)protection_free(s->protection);
        (void)upkeep_free(s->upkeep);
        (void)drain_run_free(s->run);
        (void)signals_free(s->signals);
        (void)loop_free(s->loop);
        json_decref(s->cluster);
        free(s->active_path);
        free(s->last_path);
        free(s->unhooked_path);
        free(s);
        return NULL;
}

int sidecar_run(struct sidecar *s)
{
        int r;

        loop_timer_arm(s->heartbeat, HEARTBEAT_MS, HEARTBEAT_MS);
        loop_timer_arm(s->refresh, 0, s->config->refresh_ms);
        slog_info("sidecar-ready", "listening on the control socket",
                  SL_STR("socket", s->config->control_socket), SL_INT("broker", s->config->broker_id),
                  SL_STR("endpoints", json_get_text(s->cluster, "addresses")));
        notify_ready("Ready; no drain");
        r = sidecar_is_gate(s->config) ? 0 : resume(s);
        if (r < 0)
                slog_warning("resume-failed", "cannot resume the recorded drain", SL_ERR(r));
        return loop_run(s->loop);
}
