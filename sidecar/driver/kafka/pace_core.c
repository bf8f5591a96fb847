#include "driver/kafka/pace_core.h"

#include "driver/kafka/step_internal.h"

static enum view_need need_of_drain(const struct step *s)
{
        const struct stop_request *ask = s->request->ask;

        if (!ask)
                return VIEW_FRESH;
        if (step_active_drain(s, s->broker))
                return VIEW_RECENT;
        /* A gate takes no place in the queue, but a cluster has few gates. */
        if (!s->request->attempt.queues && !s->request->local_stop)
                return VIEW_RECENT;
        return step_is_next(s) ? VIEW_RECENT : VIEW_RELAXED;
}

/* The return of a holder is watched by its own sidecar, and by the gates, which belong to no node. */
static enum view_need need_of_upkeep(const struct step *s)
{
        bool watches = s->own_node >= 0 ? slot_held_by(s->slot, s->own_node) : slot_holder(s->slot);

        return watches ? VIEW_RECENT : VIEW_RELAXED;
}

enum view_need pace_need(const struct step *s)
{
        switch (s->request->op) {
        case DRIVER_DRAIN_START:
        case DRIVER_DRAIN_POLL:
                return need_of_drain(s);
        case DRIVER_UPKEEP:
                return need_of_upkeep(s);
        case DRIVER_OWN_STATUS: /* the broker's own count has a source of its own */
                return VIEW_RELAXED;
        default:
                return s->request->background ? VIEW_RELAXED : VIEW_FRESH;
        }
}

int64_t pace_lifetime_ms(enum view_need need, int64_t bytes)
{
        if (need == VIEW_FRESH || bytes < PACE_SMALL_BYTES)
                return 0;
        return bytes * 1000 / (need == VIEW_RECENT ? PACE_RECENT_BYTES_PER_S : PACE_RELAXED_BYTES_PER_S);
}

/* Whether a client may stop its node, or give up, because of @r. */
static bool is_verdict(const struct step_reply *r)
{
        /* A cluster shutdown does not depend on any partition. */
        if (r->kind == REPLY_STATE)
                return r->state != CONTROLLER_CLUSTER_STOP;
        return r->kind == REPLY_REJECT || r->kind == REPLY_UNKNOWN_NODE;
}

bool pace_allows(const struct step *s, enum step_action action)
{
        if (s->view_age == VIEW_FRESH)
                return true;
        switch (action) {
        case STEP_REPLY:
                return !is_verdict(&s->reply);
        case STEP_WRITE_FINAL: /* upkeep records only that its sidecar runs */
                return s->request->op == DRIVER_UPKEEP;
        /* These change nothing, or record nothing that was derived from a partition. */
        case STEP_RETRY:
        case STEP_VERIFY:
        case STEP_ASSESS:
        case STEP_REASSIGNMENTS:
        case STEP_WRITE_TIME:
        case STEP_WRITE_PLACE:
        case STEP_WRITE_STOP:
                return true;
        default:
                return false;
        }
}
