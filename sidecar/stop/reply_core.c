#include "stop/reply_core.h"

#include <assert.h>
#include <string.h>

struct drain_reply drain_reply_of(enum response_kind kind)
{
        assert(kind < N_RESPONSE_KINDS);
        return (struct drain_reply){.kind = kind,
                                    .remaining = DRAIN_UNKNOWN,
                                    .broker = -1,
                                    .controller = -1,
                                    .epoch = DRAIN_UNKNOWN,
                                    .generation = DRAIN_UNKNOWN};
}

/* A controller omits the ruling from a poll while it moves leaders, but reports the facts that can change
 * after its grant. They say nothing of the slot or the host, so they can delay a verdict, and never justify
 * one. */
void drain_reply_derive_ruling(struct drain_reply *r, bool loses_writes)
{
        bool lacks_successor = r->state == CONTROLLER_INCOMPLETE && r->remaining > 0;
        bool is_granted = r->state == CONTROLLER_DRAINING || r->state == CONTROLLER_DRAINED ||
                          r->state == CONTROLLER_INCOMPLETE;
        struct stop_facts facts = {0};

        assert(r->kind == RESPONSE_OK);
        if (r->ruling.decision != RULING_NONE)
                return;
        r->ruling = (struct ruling){RULING_NONE, CAUSE_NONE, GAP_NONE};
        if (!is_granted)
                return;
        if (r->isr_needed > 0 || lacks_successor)
                facts.cure[CAUSE_REPLICAS] = STOP_WAIT_CATCH_UP;
        else if (r->state != CONTROLLER_DRAINING || r->remaining == 0)
                return;
        else if (loses_writes)
                facts.cure[CAUSE_TOO_FEW_REPLICAS] = STOP_WAIT_NEVER;
        r->ruling = stop_ruling(&facts, (struct stop_policy){0});
}

bool drain_reply_waits(const struct drain_reply *r)
{
        return r->kind == RESPONSE_WAIT && r->ruling.decision != RULING_NONE;
}

bool drain_reply_waits_for_slot(const struct drain_reply *r)
{
        return drain_reply_waits(r) && stop_cause_is_slot(r->ruling.cause);
}

bool drain_reply_waits_for_safety(const struct drain_reply *r)
{
        return drain_reply_waits(r) && !stop_cause_is_slot(r->ruling.cause);
}

/* The stages of a restart that the holder of the slot has yet to pass. */
static int stages_left(const char *holder_state)
{
        if (strcmp(holder_state, "draining") == 0)
                return 3;
        return strcmp(holder_state, "returning") == 0 ? 1 : 2;
}

struct progress drain_reply_progress(const struct drain_reply *r)
{
        struct progress p = {
                .left = {[PROGRESS_POSITION] = r->queue.position, [PROGRESS_UNSAFE] = r->blocked_total}};

        assert(drain_reply_waits(r));
        if (r->slot.held) {
                p.turn = r->slot.since_ms + r->slot.broker + 1;
                p.left[PROGRESS_STAGES] = stages_left(r->slot.state);
        }
        return p;
}

bool response_is_rejection(enum response_kind kind)
{
        return kind == RESPONSE_INVALID || kind == RESPONSE_UNAUTHENTICATED || kind == RESPONSE_DENIED;
}

const char *controller_state_name(enum controller_drain_state state)
{
        static const char *const names[N_CONTROLLER_DRAIN_STATES] = {
                [CONTROLLER_NONE] = "none",
                [CONTROLLER_DRAINING] = "draining",
                [CONTROLLER_DRAINED] = "drained",
                [CONTROLLER_INCOMPLETE] = "incomplete",
                [CONTROLLER_STALE] = "stale",
                [CONTROLLER_CANCELLED] = "cancelled",
                [CONTROLLER_WAITING] = "waiting_for_slot",
                [CONTROLLER_CLUSTER_STOP] = "cluster_stop",
                [CONTROLLER_CLEARED] = "cleared",
        };

        assert(state < N_CONTROLLER_DRAIN_STATES);
        return names[state];
}
