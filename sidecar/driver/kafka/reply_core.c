#include "driver/kafka/reply_core.h"

#include <assert.h>

#include "base/text.h"

/* --- the slot --- */

/* A roll takes the slot from all holders if this one is down, so one that has not left comes first. */
const struct slot_drain *step_shown_holder(const struct step *s, int32_t broker)
{
        const struct slot_drain *found = NULL;

        slot_for_each_holder (h, s->slot)
                if (step_holds(s, h) && (!found || h->broker == broker ||
                                         (found->broker != broker && found->left_ms != 0 && h->left_ms == 0)))
                        found = h;
        return found;
}

const char *step_holder_stage(const struct step *s, const struct slot_drain *h)
{
        if (step_holder_is_down(s, h))
                return "down";
        return h->left_ms != 0 ? "returning" : "draining";
}

static void add_holder(const struct step *s, struct slot_info *slot)
{
        const struct slot_drain *h = step_shown_holder(s, s->broker);

        if (!h)
                return;
        *slot = (struct slot_info){.held = true,
                                   .intent = h->intent,
                                   .broker = h->broker,
                                   .epoch = h->epoch,
                                   .since_ms = h->started_ms,
                                   .expires_ms = h->renewed_ms + h->lease_ms};
        text_copy(slot->drain_id, sizeof(slot->drain_id), h->id);
        text_copy(slot->state, sizeof(slot->state), step_holder_stage(s, h));
}

/* --- the reply --- */

/* The epoch also rises when a holder is only fenced for a while. That must not end its drain as stale, so an
 * active client gets back the epoch that it sent. */
static int64_t epoch_for(const struct step *s)
{
        const struct stop_request *ask = s->request->ask;

        if (ask && !s->request->attempt.renew_only && ask->epoch >= 0)
                return ask->epoch;
        return step_knows_slot(s) ? slot_node_of(s->slot, s->broker).epoch : DRAIN_UNKNOWN;
}

static bool moves_leaders(const struct step *s)
{
        const struct slot_drain *h = step_active_drain(s, s->broker);

        return h && h->demote && s->reply.state != CONTROLLER_CLEARED;
}

static void add_state(const struct step *s, struct drain_reply *r)
{
        const struct slot_drain *h;

        r->state = s->reply.state;
        r->remaining = s->remaining;
        /* In a shutdown, the cluster may not have been queried. */
        if (r->state == CONTROLLER_CLUSTER_STOP)
                return;
        h = step_active_drain(s, s->broker);
        text_copy(r->drain_id, sizeof(r->drain_id), h ? h->id : "");
        r->epoch = epoch_for(s);
        r->controller = s->view->controller;
        r->moved = h && h->demote ? MAX(h->leaders - s->remaining, 0) : 0;
        r->rf1_led = view_tally(s->view, s->broker).single;
        r->blocked_total = moves_leaders(s) ? s->remaining : 0;
        add_holder(s, &r->slot);
}

static void add_wait(const struct step *s, struct drain_reply *r)
{
        r->ruling = ruling_of_refusal(r->ruling, stop_cause_is_slot(r->ruling.cause));
        r->remaining = s->remaining;
        r->blocked_total = s->judged ? stop_check_count_waits(&s->check->sum) : 0;
        add_holder(s, &r->slot);
}

/* What the client needs to judge the leaders that the broker has lost. */
static void add_proof(const struct step *s, struct drain_reply *r)
{
        /* A holder's own elections are measured, but they delay its followers and reach Metadata late. */
        bool may_elect = r->slot.held && r->slot.broker == s->broker;
        int64_t unreplicated = r->unreplicated.known ? r->unreplicated.n : PROOF_UNKNOWN;

        /* A fenced broker may still vote, or may have returned already. */
        r->proof.is_fenced = r->kind == RESPONSE_UNKNOWN_NODE || step_shows_fencing(s);
        r->proof.runs_unregistered = step_stops_unregistered(s);
        r->proof.deleted_leaders = s->deleted_leaders;
        if (r->kind != RESPONSE_OK && r->kind != RESPONSE_WAIT)
                return;
        r->proof.source = PROOF_FOLLOWERS;
        r->proof.leaders = r->remaining;
        r->proof.unreplicated = may_elect ? 0 : unreplicated;
}

static struct drain_reply reply_with_ruling(const struct step *s, enum response_kind kind)
{
        const struct shortfall lack = step_shortfall(s);
        struct drain_reply r = drain_reply_of(kind);

        r.ruling = s->reply.ruling;
        r.queue = step_queue(s);
        if (lack.records != LAG_UNKNOWN)
                r.unreplicated =
                        (struct record_count){.known = true,
                                              .is_limit = r.ruling.decision == RULING_GO && !lack.may_be_more,
                                              .n = lack.records};
        if (kind == RESPONSE_OK)
                add_state(s, &r);
        else if (kind == RESPONSE_WAIT)
                add_wait(s, &r);
        add_proof(s, &r);
        return r;
}

static bool has_replicas(const struct step *s)
{
        const struct kafka_node *n = view_node(s->view, s->broker);

        return n && view_stores_data(s->view, n);
}

struct drain_reply step_drain_reply(const struct step *s)
{
        struct drain_reply r = drain_reply_of(RESPONSE_NONE);

        switch (s->reply.kind) {
        case REPLY_STATE:
                r = reply_with_ruling(s, RESPONSE_OK);
                break;
        case REPLY_WAIT:
                r = reply_with_ruling(s, RESPONSE_WAIT);
                break;
        case REPLY_REJECT:
                /* Only a strict client is rejected for this cause, and it reports every unsafe stop alike. */
                r = reply_with_ruling(s, s->reply.ruling.cause == CAUSE_TOO_FEW_REPLICAS ? RESPONSE_WAIT
                                                                                         : RESPONSE_DENIED);
                break;
        case REPLY_UNKNOWN_NODE:
                r.kind = RESPONSE_UNKNOWN_NODE;
                r.has_replicas = has_replicas(s);
                add_proof(s, &r);
                break;
        case REPLY_UNDONE:
                r.kind = RESPONSE_UNDONE;
                break;
        case REPLY_STALE:
                r.kind = RESPONSE_STALE;
                break;
        case REPLY_DONE: /* an undo, after which there is no drain to count for */
                r.kind = RESPONSE_OK;
                r.remaining = 0;
                break;
        default:
                break;
        }
        r.broker = s->broker;
        return r;
}

/* --- the details --- */

static void list_unmovable(const struct step *s, struct drain_details *d)
{
        static const char *const reasons[] = {[DEMOTION_NO_REPLICA] = "no_other_in_sync_replica",
                                              [DEMOTION_OBSERVED] = "has_observers",
                                              [DEMOTION_REASSIGNING] = "reassignment_in_progress"};
        const struct kafka_view *v = s->view;
        int32_t order[ZNODE_MAX_REPLICAS];

        for (const struct kafka_partition *p = v->partitions; p < v->partitions + v->n_partitions; p++) {
                enum demotion step = view_plan_demotion(v, p, s->broker, order);

                if (step < ARRAY_SIZE(reasons) && reasons[step])
                        drain_details_add(d, p->topic->name, p->m->partition_index, reasons[step]);
        }
}

static void list_single_replicas(const struct step *s, struct drain_details *d)
{
        const struct kafka_view *v = s->view;

        for (const struct kafka_partition *p = v->partitions; p < v->partitions + v->n_partitions; p++)
                if (p->m->leader_id == s->broker && p->m->n_replicas == 1)
                        drain_details_add(d, p->topic->name, p->m->partition_index, "single_replica");
}

static void list_risk(const struct stop_check *sum, enum stop_risk risk, struct drain_details *d)
{
        for (size_t i = 0; i < sum->n_listed[risk]; i++)
                drain_details_add(d, sum->listed[risk][i].topic, sum->listed[risk][i].partition,
                                  stop_risk_name(risk));
}

static void list_affected(const struct kafka_view *v, struct affected_topics *affected)
{
        affected->known = true;
        for (const struct kafka_topic *t = v->topics; t < v->topics + v->n_topics; t++)
                if (t->worst >= STOP_BELOW_MIN_ISR)
                        affected_topics_add(affected, t->name, t->worst == STOP_BELOW_MIN_ISR);
}

void step_drain_details(const struct step *s, const struct drain_reply *reply, struct drain_details *ret)
{
        bool has_counts = s->reply.kind == REPLY_STATE && reply->state != CONTROLLER_CLUSTER_STOP;

        assert(ret->n_blocked == 0 && !ret->affected.known);
        if (has_counts && moves_leaders(s))
                list_unmovable(s, ret);
        if (has_counts && ret->n_blocked == 0)
                list_single_replicas(s, ret);
        if (s->judged && drain_reply_waits(reply)) {
                list_risk(&s->check->sum, STOP_UNAVAILABLE, ret);
                list_risk(&s->check->sum, STOP_BELOW_MIN_ISR, ret);
        }
        if (s->judged && (has_counts || drain_reply_waits(reply)))
                list_affected(s->view, &ret->affected);
}
