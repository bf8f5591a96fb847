#include "cli/roll/roll_drain.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/list.h"
#include "drain/drain_run.h"

struct roll_drains {
        struct loop *loop;
        const struct sidecar_config *config;
        const struct roll_options *options;
        struct roll_record *record;
        const struct roll_backend_events *events;
        roll_drain_fn progress;
        struct list works;
};

struct work {
        struct list node;
        struct roll_drains *drains;
        struct drain_run *run;
        struct loop_timer *over; /* the run must not be freed while it calls us */
        int32_t id;
        enum roll_job job;
        int64_t waited_ms; /* for its turn or for safety, before any leader moved */
};

static struct work *work_free(struct work *w)
{
        if (!w)
                return NULL;
        list_remove(&w->node);
        (void)drain_run_free(w->run);
        (void)loop_timer_remove(w->over);
        free(w);
        return NULL;
}
DEFINE_FREEP(struct work, work_free)

static struct work *find(struct roll_drains *d, int32_t id)
{
        list_for_each (it, &d->works)
                if (list_entry(it, struct work, node)->id == id)
                        return list_entry(it, struct work, node);
        return NULL;
}

static enum roll_result result_of(const struct work *w, const struct stop_status *st)
{
        if (w->job == ROLL_JOB_UNDO)
                return (st->state == DRAIN_ABORTED && st->why == DRAIN_WHY_UNDONE) ||
                                       st->state == DRAIN_UNKNOWN_BROKER
                               ? ROLL_OK
                               : ROLL_FAILED;
        switch (st->state) {
        case DRAIN_DRAINED:
        case DRAIN_CLEARED:
                return ROLL_OK;
        case DRAIN_STALE:
        case DRAIN_UNKNOWN_BROKER:
        case DRAIN_BROKER_GONE:
                return ROLL_NOT_YET; /* it ended by itself: the next look tells */
        default:
                return ROLL_FAILED;
        }
}

static void describe(const struct stop_status *st, char *out, size_t size)
{
        int n;

        if (!st->message[0]) {
                drain_status_line(st, out, size);
                return;
        }
        n = snprintf(out, size, "%.300s", st->message);
        for (size_t i = 0; i < MIN(st->n_blocked, (size_t)3) && n > 0 && (size_t)n < size; i++)
                n += snprintf(out + n, size - (size_t)n, "; [%.100s,%" PRId32 "] %s", st->blocked[i].topic,
                              st->blocked[i].partition, st->blocked[i].reason);
}

static void report_topics(const struct work *w, const char *effect, const char *names)
{
        const struct roll_backend_events *ev = w->drains->events;
        char *text;

        if (!names[0] || asprintf(&text, "topics %s during its restart: %s", effect, names) < 0)
                return;
        ev->say(w->id, text, ev->userdata);
        free(text);
}

/* No stop follows this drain, and the next drain of its broker would know nothing of what it has cost. */
static void end_if_records_at_risk(const struct work *w, const struct stop_status *st)
{
        const struct roll_backend_events *ev = w->drains->events;
        struct roll *roll = &w->drains->record->roll;
        bool has_vanished = !roll_find(roll, w->id)->now.registered || result_of(w, st) == ROLL_NOT_YET;
        struct stop_evidence e = drain_status_evidence(st);
        struct stop_outcome outcome;

        e.keeps_running = !has_vanished;
        e.leaders = PROOF_UNKNOWN; /* the cluster's last count may be from after it replaced them */
        outcome = stop_outcome_of(&e);
        if (!outcome.has_forced_leaders && !outcome.leaves_leaders)
                return;
        roll_record_note(w->drains->record, w->id)->is_unprotected = true;
        ev->say(w->id, stop_gap_text(GAP_RECORDS_AT_RISK), ev->userdata);
        roll_end(roll, ROLL_DRAIN_FAILED, w->id, clock_mono_ms());
}

/* The host's stop record replaces this verdict, but not every roll can read one. */
static void report_gap(const struct work *w, const struct stop_status *st, struct roll_note *note)
{
        const struct roll_backend_events *ev = w->drains->events;
        char text[600];

        note->verdict[0] = '\0';
        /* The next broker could lose records for the same reason. */
        roll_find(&w->drains->record->roll, w->id)->unclean |= drain_status_outcome(st).has_forced_leaders;
        if (!drain_status_unprotected(st))
                return;
        note->is_unprotected = true;
        (void)snprintf(note->verdict, sizeof(note->verdict), "%s, unprotected", drain_phase_name(st->state));
        (void)snprintf(text, sizeof(text), "its stop is unprotected: %.500s", drain_status_unprotected(st));
        ev->say(w->id, text, ev->userdata);
}

static int on_over(struct loop *l, void *userdata)
{
        cleanup_with(work_freep) struct work *w = userdata;
        const struct roll_backend_events *ev = w->drains->events;
        const struct stop_status *st = drain_run_status(w->run);
        struct roll_note *note = roll_record_note(w->drains->record, w->id);
        enum roll_result result = result_of(w, st);
        char text[1000] = "";

        (void)l;
        if (result != ROLL_OK)
                describe(st, text, sizeof(text));
        if (w->job == ROLL_JOB_UNDO || result != ROLL_OK)
                end_if_records_at_risk(w, st);
        if (w->job == ROLL_JOB_DRAIN && result == ROLL_OK) {
                note->moved = st->moved;
                note->drain_ms = st->state == DRAIN_CLEARED ? ROLL_UNKNOWN : st->elapsed_ms - w->waited_ms;
                report_gap(w, st, note);
                if (drain_status_affects_topics(st)) {
                        report_topics(w, "with unavailable partitions", st->affected.unavailable);
                        report_topics(w, "that reject acks=all", st->affected.unwritable);
                }
        }
        list_remove(&w->node); /* done() may begin another one */
        ev->done(w->id, w->job, result, text, ev->userdata);
        return 0;
}

/* The slot (D3) is held by a broker that this very roll has taken down, and that has left: then
 * --max-unavailable says that this one may go as well, and the controller's gate says whether it is safe
 * (D4). */
static bool max_unavailable_takes_slot(const struct work *w, const struct stop_status *st)
{
        const struct roll_broker *holder = roll_find(&w->drains->record->roll, st->slot.broker);

        return st->state == DRAIN_WAITING && st->slot.held && strcmp(st->slot.state, "draining") != 0 &&
               holder && holder->id != w->id && roll_is_away(holder);
}

static void fill_job(const struct work *w, struct stop_request *ret)
{
        const struct roll_options *o = w->drains->options;
        char reason[DRAIN_TEXT_MAX];

        (void)snprintf(reason, DRAIN_TEXT_MAX, "rolling restart %s%s%.150s", w->drains->record->id,
                       o->reason ? ": " : "", o->reason ? o->reason : "");
        *ret = stop_plan(o->is_local ? BY_TURN
                         : o->job    ? BY_ROLL_JOB
                                     : BY_ROLL,
                         &(struct stop_options){.deadline_ms = o->deadline_ms, .intent = STOP_INTENT_RESTART},
                         &w->drains->config->limits);
        if (o->is_local)
                stop_request_describe_command(ret, o->reason ?: "restart", "stepdown restart", getpid());
        else
                stop_request_describe(ret, reason, ROLL_REQUESTER);
}

static void on_change(struct drain_run *run, enum drain_phase from, void *userdata)
{
        struct work *w = userdata;
        const struct stop_status *st = drain_run_status(run);
        struct stop_request job;

        (void)from;
        if (drain_phase_is_waiting(st->state))
                w->waited_ms = st->elapsed_ms;
        w->drains->progress(w->id, st, w->drains->events->userdata);
        if (drain_phase_is_ended(st->state)) {
                loop_timer_arm(w->over, 0, 0);
        } else if (w->job == ROLL_JOB_DRAIN && max_unavailable_takes_slot(w, st)) {
                fill_job(w, &job);
                job.replace = true;
                roll_on_slot_taken(&w->drains->record->roll, w->id);
                (void)!drain_run_start(run, &job); /* it joins the one that waits */
        }
}

/* An operator may have drained the broker before, and still relies on that drain. */
static void undo(struct work *w)
{
        struct stop_request job;

        fill_job(w, &job);
        drain_run_undo_own(w->run, job.requested_by);
}

static int begin(struct roll_drains *d, struct work *w)
{
        struct stop_request job;
        int r;

        r = loop_add_timer(d->loop, on_over, w, &w->over);
        if (r == 0)
                r = drain_run_new(d->loop, d->config, on_change, w, &w->run);
        if (r < 0)
                return r;
        drain_run_set_broker(w->run, w->id);
        if (w->job == ROLL_JOB_UNDO) {
                undo(w);
                return 0;
        }
        fill_job(w, &job);
        return drain_run_start(w->run, &job);
}

int roll_drains_begin(struct roll_drains *d, int32_t id, enum roll_job job)
{
        cleanup_with(work_freep) struct work *w = find(d, id);
        int r;

        if (w && job == ROLL_JOB_UNDO) {
                w->job = job;
                loop_timer_disarm(w->over);
                undo(w);
                w = NULL; /* it stays in the list */
                return 0;
        }
        w = work_free(w);
        w = calloc(1, sizeof(*w));
        if (!w)
                return -ENOMEM;
        *w = (struct work){.drains = d, .id = id, .job = job};
        list_push_back(&d->works, &w->node);
        r = begin(d, w);
        if (r == 0)
                w = NULL;
        return r;
}

void roll_drains_abandon(struct roll_drains *d, int32_t id)
{
        (void)work_free(find(d, id));
}

const struct stop_status *roll_drains_status(struct roll_drains *d, int32_t id)
{
        const struct work *w = find(d, id);

        return w ? drain_run_status(w->run) : NULL;
}

int roll_drains_new(struct loop *loop, const struct sidecar_config *config,
                    const struct roll_options *options, struct roll_record *record,
                    const struct roll_backend_events *events, roll_drain_fn progress,
                    struct roll_drains **ret)
{
        struct roll_drains *d = calloc(1, sizeof(*d));

        if (!d)
                return -ENOMEM;
        *d = (struct roll_drains){.loop = loop,
                                  .config = config,
                                  .options = options,
                                  .record = record,
                                  .events = events,
                                  .progress = progress};
        list_init(&d->works);
        *ret = d;
        return 0;
}

struct roll_drains *roll_drains_free(struct roll_drains *d)
{
        if (!d)
                return NULL;
        list_for_each_safe (it, tmp, &d->works)
                (void)work_free(list_entry(it, struct work, node));
        free(d);
        return NULL;
}
