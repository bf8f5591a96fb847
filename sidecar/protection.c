#include "protection.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/metrics.h"
#include "base/slog.h"
#include "doctor/shutdown_core.h"
#include "kube/gate_doctor.h"

#define SOON_MS INT64_C(60000) /* until the first examination, and after a failed one */

METRIC_GAUGE(protected, "stepdown_protected",
             "1 if the last examination found stops of the local broker protected; absent before the first");
METRIC_TABLE(checks, "stepdown_protection_check", "1 for the result of each check in the last examination");

struct protection {
        struct drain_run *run;
        const struct sidecar_config *config;
        struct sidecar_source from;
        struct loop_timer *timer;
        struct doctor *doctor;           /* created on first use */
        struct gate_doctor *gate_doctor; /* the stand-alone gate has this one instead */
        bool running, requested;
        struct findings *last;
};

static void schedule(struct protection *p, bool soon)
{
        int64_t interval_ms = p->config->doctor_interval_ms;

        if (p->requested || interval_ms > 0)
                loop_timer_arm(p->timer,
                               p->requested ? 0
                               : soon       ? MIN(interval_ms, SOON_MS)
                                            : interval_ms,
                               0);
}

static void export_metrics(const struct findings *f)
{
        cleanup_with(buf_donep) struct buf rows = {0};

        for (const struct finding *item = f->items; item < f->items + f->n; item++)
                if (buf_printf(&rows, "%s{check=\"%s\",result=\"%s\"} 1\n", checks.name, item->name,
                               finding_result_name(item->result)) < 0)
                        break;
        metric_set_rows(&checks, &rows);
        metric_set(&protected, findings_are_protected(f));
        metrics_register(&protected);
        metrics_register(&checks);
}

static bool had_failed(const struct findings *f, const char *name)
{
        for (int i = 0; f && i < f->n; i++)
                if (f->items[i].result == FINDING_FAILED && strcmp(f->items[i].name, name) == 0)
                        return true;
        return false;
}

static void log_changes(const struct findings *before, const struct findings *f)
{
        for (const struct finding *item = f->items; item < f->items + f->n; item++)
                if (item->result == FINDING_FAILED && !had_failed(before, item->name))
                        slog_warning("protection-failed", "a stop of the broker would not be protected",
                                     SL_STR("check", item->name), SL_STR("why", item->message),
                                     SL_STR("fix", item->fix));
        if (findings_are_protected(f) && (!before || !findings_are_protected(before)))
                slog_info("protection-verified", "stops of the broker are protected",
                          SL_INT("broker", f->broker));
}

/* What only this process knows. */
static void add_own_findings(struct protection *p, struct findings *f)
{
        const struct stop_status *st = drain_run_status(p->run);
        enum override_kind override = drain_run_override(p->run);
        char line[DRAIN_LINE_SIZE];

        doctor_judge_override(override == OVERRIDE_FORCE, override == OVERRIDE_SHUTDOWN, p->config->path, f);
        if (!drain_status_stop_waits(st))
                return;
        drain_status_line(st, line, sizeof(line));
        findings_add(f, "stop", FINDING_WARNING, "repair the cause; stepdown drain --status shows it in full",
                     "a stop has waited for %" PRId64 " s. %s", st->elapsed_ms / 1000, line);
}

static void on_examined(const struct findings *examined, void *userdata)
{
        struct findings all = *examined, *f = &all;
        struct protection *p = userdata;

        p->running = false;
        add_own_findings(p, f);
        log_changes(p->last, f);
        export_metrics(f);
        if (!p->last)
                p->last = malloc(sizeof(*f));
        if (p->last)
                *p->last = *f;
        schedule(p, !findings_are_protected(f));
}

static int start(struct protection *p, struct loop *l)
{
        if (sidecar_is_gate(p->config))
                return (p->gate_doctor ? 0 : gate_doctor_new(l, p->config, on_examined, p, &p->gate_doctor))
                               ?: gate_doctor_start(p->gate_doctor);
        return (p->doctor ? 0 : doctor_new(l, p->config, &p->from, on_examined, p, &p->doctor))
                       ?: doctor_start(p->doctor);
}

static int on_timer(struct loop *l, void *userdata)
{
        struct protection *p = userdata;

        if (p->running)
                return 0;
        /* A drain sends the same requests; only an operator adds to them. */
        if (p->requested || !drain_phase_is_active(drain_run_status(p->run)->state))
                p->running = start(p, l) == 0;
        if (p->running)
                p->requested = false;
        else
                loop_timer_arm(p->timer, SOON_MS, 0);
        return 0;
}

void protection_refresh(struct protection *p)
{
        p->requested = true;
        schedule(p, true);
}

bool protection_is_pending(const struct protection *p)
{
        return p->running || p->requested;
}

const struct findings *protection_findings(const struct protection *p)
{
        return p->last;
}

json_t *protection_pods(const struct protection *p)
{
        return p->gate_doctor && !p->running ? gate_doctor_pods(p->gate_doctor) : NULL;
}

int protection_new(struct loop *loop, struct drain_run *run, const struct sidecar_config *config,
                   const struct sidecar_source *from, struct protection **ret)
{
        cleanup_with(freep) struct protection *p = malloc(sizeof(*p));

        if (!p)
                return -ENOMEM;
        *p = (struct protection){.run = run, .config = config, .from = *from};
        if (loop_add_timer(loop, on_timer, p, &p->timer) < 0)
                return -ENOMEM;
        schedule(p, true);
        *ret = TAKE_PTR(p);
        return 0;
}

struct protection *protection_free(struct protection *p)
{
        if (!p)
                return NULL;
        (void)doctor_free(p->doctor);
        (void)gate_doctor_free(p->gate_doctor);
        (void)loop_timer_remove(p->timer);
        free(p->last);
        free(p);
        return NULL;
}
