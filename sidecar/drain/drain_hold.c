#include "drain/drain_hold.h"

#include <string.h>

#include "base/clock.h"
#include "base/slog.h"
#include "base/text.h"

enum drain_hold_verdict drain_hold_judge(int64_t epoch, const struct drain_reply *a)
{
        if (a->zookeeper_down)
                return DRAIN_HOLD_KEPT; /* from memory: nothing is known (L1) */
        if (epoch != DRAIN_UNKNOWN && (a->first_epoch ?: a->epoch) > epoch)
                return DRAIN_HOLD_OVER; /* the broker was restarted, as was meant */
        switch (a->state) {
        case CONTROLLER_DRAINING:
        case CONTROLLER_DRAINED:
        case CONTROLLER_CLEARED:
        case CONTROLLER_INCOMPLETE:
        case CONTROLLER_CLUSTER_STOP:
                return DRAIN_HOLD_KEPT; /* under our id or another's */
        default:
                return DRAIN_HOLD_LOST;
        }
}

void drain_hold_begin(struct drain_hold *h, const struct stop_status *s, int64_t hold_ms)
{
        /* A restart has joined the drain that was held and has given up, which leaves that drain as it was.
         */
        if (drain_status_may_withdraw(s) && drain_phase_is_failure(s->state)) {
                h->watching = h->drain_id[0] && strcmp(h->drain_id, s->drain_id) == 0;
                return;
        }
        /* Incomplete: only if a controller had taken it up, and for the broker it was meant for. */
        h->watching = (s->state == DRAIN_DRAINED || s->state == DRAIN_INCOMPLETE) &&
                      s->initial != DRAIN_UNKNOWN && s->why != DRAIN_WHY_WRONG_HOST;
        /* When it ended only the wall clock can tell the next sidecar, which may have been set since. */
        h->until_ms =
                clock_mono_ms() + MAX(MIN(s->ended_real_ms + hold_ms - clock_real_ms(), hold_ms), INT64_C(0));
        h->epoch = s->epoch;
        text_copy(h->drain_id, sizeof(h->drain_id), h->watching ? s->drain_id : "");
}

void drain_hold_end(struct drain_hold *h)
{
        h->watching = false;
}

static void on_answer(const struct controller_result *res, void *userdata)
{
        struct drain_hold *h = userdata;
        enum drain_hold_verdict verdict;

        if (res->reply.kind != RESPONSE_OK ||
            !h->watching) /* nobody answers, or the broker is down: then it is as it was */
                return;
        verdict = drain_hold_judge(h->epoch, &res->reply);
        h->watching = verdict == DRAIN_HOLD_KEPT;
        if (verdict == DRAIN_HOLD_LOST)
                drain_run_lost(h->run);
}

void drain_hold_tick(struct drain_hold *h, struct drain_run *run)
{
        bool renew = clock_mono_ms() < h->until_ms;

        h->run = run;
        if (h->watching && drain_run_query(run, renew ? h->drain_id : NULL, on_answer, h) < 0)
                slog_debug("hold-skipped", "cannot renew the drain slot lease");
}
