#include "core/patience_core.h"

#include <assert.h>

#define DEAD_MS 5000 /* outlasts the reconfiguration of a listener */

/* Whether something other than the transfer of its own leaders delays the drain. */
static bool is_delayed(const struct drain *d)
{
        if (drain_phase_is_waiting(d->state) || d->needed > 0 || d->why == DRAIN_WHY_SINGLE)
                return true;
        /* Unknown is not safe. */
        return d->failures > 0 || d->zookeeper_down;
}

bool drain_blocks(const struct drain *d)
{
        if (!d->params.terms.blocks || !drain_phase_is_active(d->state) || d->state == DRAIN_UNDOING)
                return false;
        /* This is the operator's way out, and it must work without a controller too. */
        if (d->params.overruled)
                return false;
        /* In these two cases, nothing that the stop waits for will come back. */
        return !d->all_stopping && d->ruling.cause != CAUSE_CONTROLLER_STOPPED;
}

bool drain_is_blocked(const struct drain *d)
{
        return drain_blocks(d) && (d->state == DRAIN_REQUESTING || is_delayed(d));
}

int64_t drain_limit_ms(const struct drain *d)
{
        return d->state != DRAIN_UNDOING && d->params.policy == DRAIN_HOLD ? d->hard_ms : d->deadline_ms;
}

void patience_start(struct drain *d, int64_t now_ms)
{
        assert(d->params.terms.unlimited || !d->params.terms.blocks);
        d->deadline_ms = now_ms + d->params.deadline_ms;
        d->hard_ms = now_ms + MAX(d->params.hard_limit_ms, d->params.deadline_ms);
        d->hurried = false;
}

static void restart_clock(struct drain *d, int64_t now_ms)
{
        int64_t before_ms = d->deadline_ms;

        if (d->params.terms.unlimited)
                patience_start(d, now_ms);
        else
                d->deadline_ms = MIN(now_ms + d->params.deadline_ms, d->hard_ms);
        /* The controller forces leader changes near the deadline that it knows. */
        d->ask_anew |= d->deadline_ms - before_ms > d->params.force_ms;
}

void patience_note_progress(struct drain *d, int64_t now_ms)
{
        d->progress_ms = now_ms;
        if (!d->params.terms.elastic || d->state == DRAIN_UNDOING)
                return;
        /* Leaders that move because time is up must not buy more of it. Nor must the stops of other brokers,
         * if all stop for good: each would wait for a whole deadline in turn. */
        if (d->hurried || d->all_stopping)
                return;
        restart_clock(d, now_ms);
}

void patience_update(struct drain *d, int64_t now_ms)
{
        /* The deadline stays ahead, so that the drain has its whole time once the stop is safe. */
        if (drain_is_blocked(d))
                restart_clock(d, now_ms);
        /* A drain that is sent back to the queue has moved nothing. */
        if (d->state == DRAIN_WAITING)
                d->hurried = false;
        else if (d->params.unsafe == DRAIN_UNSAFE_WAIT && !d->params.overruled && drain_must_force(d, now_ms))
                d->hurried = true;
        if (d->why == DRAIN_WHY_DISAGREE && d->failures > 0)
                d->disowned_ms = MIN(d->disowned_ms, now_ms);
        else if (d->failures == 0)
                d->disowned_ms = DRAIN_NEVER;
}

int64_t patience_contact_limit_ms(const struct drain *d)
{
        if (!drain_blocks(d))
                return d->contact_ms + d->params.no_controller_ms;
        /* A broker that cannot register with a working controller serves no partition, and needs its restart.
         * The time counts from that finding, because after an outage every broker is unknown for a moment. */
        if (d->why == DRAIN_WHY_DISAGREE && d->disowned_ms != DRAIN_NEVER)
                return d->disowned_ms + d->params.no_controller_ms;
        return DRAIN_NEVER;
}

/* How long @failure must last to show that the broker does not serve. DRAIN_NEVER: it shows nothing. */
static int64_t proof_ms(const struct drain *d, enum broker_failure failure)
{
        bool has_controller = d->failures == 0 && d->ruling.cause != CAUSE_NO_CONTROLLER;

        if (failure == BROKER_TIMES_OUT)
                return d->params.broker_silent_ms;
        /* A controller would know if the broker were offline, so the address or the login must be wrong. */
        if (failure == BROKER_MAY_SERVE || has_controller)
                return DRAIN_NEVER;
        /* The exit of a process that is watched ends the drain anyway. */
        if (failure == BROKER_PORT_CLOSED && !d->params.watched)
                return DEAD_MS;
        return d->params.no_controller_ms;
}

bool patience_note_broker(struct drain *d, enum broker_failure failure, int64_t now_ms)
{
        int64_t needed_ms = proof_ms(d, failure);

        /* From another host, a firewall looks the same as a hung broker. */
        if (needed_ms == DRAIN_NEVER || !d->params.local) {
                d->unresponsive_ms = DRAIN_NEVER;
                return false;
        }
        d->unresponsive_ms = MIN(d->unresponsive_ms, now_ms);
        /* The driver limits these waits itself, and the stop may then still be protected. */
        if (d->ruling.cause == CAUSE_BROKER_SILENT || d->ruling.cause == CAUSE_VOTER_BEHIND)
                return false;
        return d->state != DRAIN_UNDOING && is_delayed(d) && now_ms - d->unresponsive_ms >= needed_ms;
}

/* The host has begun to shut down, or the pod to terminate, so the platform's limit now applies. */
static void impose_limit(struct drain *d, const struct drain_params *p, int64_t now_ms)
{
        d->params.terms = p->terms;
        d->hard_ms = now_ms + p->hard_limit_ms;
        d->deadline_ms = MIN(d->deadline_ms, d->hard_ms);
}

void drain_prolong(struct drain *d, const struct drain_params *p, int64_t now_ms)
{
        const struct drain_params before = d->params;
        const int64_t hard_ms = d->hard_ms;
        /* An operator who follows a service's stop neither lifts its block nor frees it of its limit. */
        bool keeps_terms = before.local && !p->local;
        bool has_more_time = now_ms + p->deadline_ms > d->deadline_ms || (p->terms.blocks && !keeps_terms);

        assert(drain_phase_is_active(d->state) && d->state != DRAIN_UNDOING);
        if (has_more_time) {
                d->params = *p;
                d->params.terms = keeps_terms ? before.terms : p->terms;
                patience_start(d, now_ms);
                if (keeps_terms && !before.terms.unlimited) {
                        d->hard_ms = hard_ms;
                        d->deadline_ms = MIN(d->deadline_ms, hard_ms);
                }
                d->ask_anew = true; /* the controller records the deadline */
        } else if (p->local && before.terms.unlimited && !p->terms.unlimited) {
                impose_limit(d, p, now_ms);
        } else if (p->local) {
                d->params.terms = p->terms;
        }
        d->params.local = before.local || p->local;
        d->params.watched = before.watched || p->watched;
        d->params.overruled = before.overruled || p->overruled;
        /* The request that ends a block needs time to reach a controller, but the operator must not wait for
         * the whole budget of one that is known to be missing. */
        if (d->params.overruled && !before.overruled) {
                int64_t last_try_ms = now_ms + d->params.undo_ms - d->params.no_controller_ms;
                bool has_contact = d->failures == 0 && !d->zookeeper_down;

                d->contact_ms = has_contact ? MAX(d->contact_ms, last_try_ms) : last_try_ms;
                d->ask_anew = true;
        }
}
