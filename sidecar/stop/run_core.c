#include "stop/run_core.h"

#include <assert.h>
#include <stdio.h>

void drain_prepare(struct stop_machine *d, const struct stop_settings *s, const struct stop_request *r,
                   int64_t used_ms)
{
        assert(!drain_phase_is_active(d->state));
        d->request = *r;
        stop_plan_complete(&s->limits, used_ms, &d->request);
        d->params = stop_plan_params(&s->limits, &s->pace, &d->request);
}

/* --- a second caller --- */

static bool takes_new_deadline(const struct stop_machine *d, const struct stop_terms *was,
                               const struct stop_request *next, int64_t now_ms)
{
        const struct stop_terms *is = &d->request.terms;
        bool was_held = was->at_limit == LIMIT_NONE, is_held = is->at_limit == LIMIT_NONE;

        if (now_ms + next->terms.deadline_ms > d->deadline_ms || (is_held && !was_held))
                return true;
        /* Only a service can shorten the wait: its host has begun to shut down, or its configuration has
         * changed. */
        return stop_is_local(next) && (is->platform_ms < was->platform_ms || (was_held && !is_held) ||
                                       (was->progress_extends && !is->progress_extends));
}

static void restart_wait(struct stop_machine *d, const struct stop_request *before, int64_t now_ms)
{
        /* The platform's clock has been running since the service's stop began. */
        bool keeps_limit = stop_is_local(before) && d->request.terms.platform_ms != STOP_UNLIMITED;
        int64_t platform_ms = d->platform_ms;

        wait_start(d, now_ms);
        if (keeps_limit && platform_ms != DRAIN_NEVER) {
                d->platform_ms = platform_ms;
                d->deadline_ms = MIN(d->deadline_ms, platform_ms);
        }
}

/* The request that ends a wait needs time to reach a controller, but the operator must not wait for the whole
 * budget of one that is known to be missing. */
static void allow_last_try(struct stop_machine *d, int64_t now_ms)
{
        int64_t last_try_ms = now_ms + d->params.undo_ms - d->params.budgets.no_controller_ms;
        bool has_contact = d->failures == 0 && !d->zookeeper_down;

        d->contact_ms = has_contact ? MAX(d->contact_ms, last_try_ms) : last_try_ms;
}

void drain_join(struct stop_machine *d, const struct stop_settings *s, const struct stop_request *joining,
                int64_t now_ms)
{
        const struct stop_request before = d->request;
        struct stop_request next = *joining;
        bool restarts_wait;

        assert(drain_phase_is_active(d->state) && d->state != DRAIN_UNDOING);
        stop_plan_complete(&s->limits, 0, &next);
        stop_request_merge(&d->request, &next);
        d->proof = d->request.proof;
        restarts_wait = takes_new_deadline(d, &before.terms, &next, now_ms);
        if (restarts_wait) {
                d->request.terms.deadline_ms = next.terms.deadline_ms;
                restart_wait(d, &before, now_ms);
        }
        d->params = stop_plan_params(&s->limits, &s->pace, &d->request);
        if (stop_is_overruled(&d->request) && !stop_is_overruled(&before))
                allow_last_try(d, now_ms);
        /* The controller records each of these. */
        d->ask_anew |= restarts_wait || stop_limit_of(&d->request) != stop_limit_of(&before) ||
                       d->request.terms.force != before.terms.force ||
                       d->request.terms.intent != before.terms.intent ||
                       d->request.cluster_stop != before.cluster_stop;
}

/* --- a call to the driver --- */

/* The controller records a reason for every use of force, and no operator has given one. */
static void explain_force(const struct stop_request *r, struct stop_request *ask)
{
        (void)snprintf(ask->reason, sizeof(ask->reason), "%.150s%s%s", r->reason, r->reason[0] ? "; " : "",
                       ask->terms.force == FORCE_BY_POLICY ? "unsafe.policy is force"
                                                           : "the deadline is near: whatever can move");
}

struct stop_request drain_next_request(const struct stop_machine *d, int64_t now_ms, struct stop_attempt *ret)
{
        struct stop_request ask = d->request;
        struct stop_terms *t = &ask.terms;

        *ret = (struct stop_attempt){.last_leaders = d->remaining,
                                     .strict = d->params.fails_if_unsafe,
                                     .queues = drain_phase_is_waiting(d->state),
                                     .withdraws = d->state == DRAIN_UNDOING && d->undoes_only_own};
        wait_describe_exits(d, now_ms, ret);
        ask.epoch = d->epoch;
        ask.replace &= d->state == DRAIN_WAITING;
        t->deadline_ms = d->deadline_ms - now_ms;
        t->at_limit = stop_limit_of(&d->request);
        /* The operator has accepted the loss, and a withdrawal would undo that decision. */
        if (t->force == FORCE_BY_OPERATOR && t->at_limit == LIMIT_WITHDRAWS)
                t->at_limit = LIMIT_REPORTS;
        if (t->force == FORCE_NONE && drain_must_force(d, now_ms))
                t->force = FORCE_BY_DEADLINE;
        if (t->force == FORCE_BY_DEADLINE || t->force == FORCE_BY_POLICY)
                explain_force(&d->request, &ask);
        assert(t->force != FORCE_BY_DEADLINE || stop_deadline_forces(t->at_limit));
        return ask;
}
