/* Responds to the fleet's hooks with the Kafka driver's core, as sidecar/driver/kafka/reply.c does. */
#include <stdio.h>
#include <string.h>

#include "fake_kafka.h"
#include "fleet.h"

static struct fake_kafka *const k = &fleet_cluster;
static struct fake_client clients[FAKE_NODES + 1];

static struct step_reply serve(struct fake_client *c, enum driver_op op)
{
        c->request = (struct driver_request){.op = op, .broker = c->node, .local_stop = op == DRIVER_CHECK};
        return fake_serve(k, c);
}

static void reset(void)
{
        bool drain_on_stop = fleet.n_brokers < 10 && fleet.repeat_until_ms == 0 && fleet_below(5) == 0;

        k->now_ms = fleet.now_ms;
        k->slot_replicated = true;
        fleet_for_each (m) {
                struct fake_client *c = &clients[m->id];

                fake_client_init(c, m->id);
                c->memory = (struct step_client){.lease_ms = LEASE_MS,
                                                 .budgets = {NO_CONTROLLER_MS, SILENT_MS},
                                                 .back = {fleet.settle_ms, 30 * SECOND},
                                                 .max_holders = fleet.max_holders,
                                                 .drain_on_stop = drain_on_stop};
                (void)snprintf(c->memory.host, sizeof(c->memory.host), "%d",
                               m->partner ? MIN(m->id, m->partner->id) : m->id);
                (void)serve(c, DRIVER_UPKEEP);
        }
}

static void tick(void)
{
        k->now_ms = MAX(k->now_ms, fleet.now_ms);
        fleet_for_each (m) {
                m->must_report &= !m->stop.active && m->node->up;
                if (m->must_report)
                        m->must_report = serve(&clients[m->id], DRIVER_RESTARTED).kind != REPLY_DONE;
                if (fleet.now_ms % (5 * SECOND) == 0 && !m->stop.active && slot_held_by(&k->slot, m->id))
                        (void)serve(&clients[m->id], DRIVER_UPKEEP);
        }
}

/* As kafka_report_check(), on a copy of the sidecar's memory. */
static struct ruling predict(struct fake_client *c)
{
        const struct step_client memory = c->memory;
        struct stop_facts facts;
        bool offline;

        (void)serve(c, DRIVER_CHECK);
        if (c->step.access == SLOT_READ && k->slot_unusable)
                c->step.access = SLOT_UNUSABLE;
        else if (!fake_slot_is_writable(k))
                c->step.access = SLOT_UNAVAILABLE;
        offline = step_facts(&c->step).cure[CAUSE_OFFLINE] != STOP_WAIT_NOTHING;
        if (!offline && fake_perform(k, c, STEP_ASSESS) == STEP_OK &&
            fake_perform(k, c, STEP_CONFIRM) == STEP_OK)
                step_judge(&c->step);
        facts = step_facts(&c->step);
        c->memory = memory;
        return stop_ruling(&facts, (struct stop_policy){0});
}

/* Exception: a stop returns the leaders of a holder that is in sync, which a check cannot do. The check then
 * waits if replica orders must be restored, and does not if the sidecars have let the lease expire. */
static bool depends_on_upkeep(void)
{
        slot_for_each_holder (h, &k->slot) {
                bool expired = FAKE_EPOCH_MS + k->now_ms >= h->renewed_ms + h->lease_ms;

                if (h->left_ms != 0 && fake_is_in_sync(k, h->broker) && (expired || k->slot.has_orders))
                        return true;
        }
        return false;
}

static struct ruling decision_of(const struct step_reply *r)
{
        if (r->kind == REPLY_UNKNOWN_NODE)
                return (struct ruling){RULING_GO, CAUSE_OFFLINE, GAP_NONE};
        if (r->state == CONTROLLER_CLUSTER_STOP)
                return (struct ruling){RULING_GO, CAUSE_CLUSTER_SHUTDOWN, GAP_NONE};
        return r->ruling;
}

static bool lacks_replicas_without(const struct member *m)
{
        fake_for_each_partition (p, &k->now) {
                int32_t others = 0;

                for (int32_t i = 0; i < p->n_isr; i++)
                        others += p->isr[i] != m->id && k->now.nodes[p->isr[i]].up;
                if (fake_hosts(p, m->id) && others < (p->min_isr ?: m->node->min_isr))
                        return true;
        }
        return false;
}

static struct drain_event respond(struct member *m, const struct request *q)
{
        struct fake_client *c = &clients[m->id];
        bool predicts = q->predicts && !depends_on_upkeep();
        struct ruling predicted = predicts ? predict(c) : (struct ruling){0}, later = predicted;
        struct step_reply reply;

        /* Exception: each record takes a millisecond, in which a reservation or a place in the queue can end.
         */
        if (predicted.cause == CAUSE_QUEUED || predicted.decision == RULING_GO) {
                k->now_ms += 10;
                later = predict(c);
                k->now_ms -= 10;
        }
        if (!fleet.has_broker && !m->stop.declares &&
            !step_cluster_stops(&(struct step){.client = &c->memory, .now_ms = k->now_ms}))
                return (struct drain_event){.type = DRAIN_EV_REPLY};
        c->ask = *q->ask;
        c->attempt = *q->attempt;
        c->request = (struct driver_request){.op = q->call == DRAIN_CALL_PUT ? DRIVER_DRAIN_START
                                                                             : DRIVER_DRAIN_POLL,
                                             .broker = m->id,
                                             .ask = &c->ask,
                                             .local_stop = true};
        reply = fake_serve(k, c);
        /* Exception: a check has not waited, so it cannot know that an outage began during the stop's wait.
         */
        if (m->stop.has_waited && lacks_replicas_without(m) && decision_of(&reply).gap == GAP_UNSAFE)
                predicted.gap = MAX(predicted.gap, (enum stop_gap)GAP_UNSAFE);
        m->stop.has_waited |= reply.kind == REPLY_WAIT && reply.ruling.cause == CAUSE_REPLICAS;
        /* While leaders move, there is no decision yet. */
        if (predicts && later.cause == predicted.cause && decision_of(&reply).decision != RULING_NONE)
                judge_prediction(m, q, predicted, decision_of(&reply));
        return fake_event_of(&c->step);
}

const struct backend kafka_backend = {reset, tick, respond};
