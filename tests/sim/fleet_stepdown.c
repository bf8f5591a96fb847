/* Responds to the fleet's hooks with the controller's cores, as broker/controller/drain does.
 *
 * A draining broker hands over its leaders, but stays in its ISRs until it exits. The judge thus sees the
 * whole cost of a stop at one instant. */
#include <string.h>

#include "controller/model/slot_core.h"
#include "controller/model/stop_check_core.h"
#include "fleet.h"

static struct znode_slot slot;
static struct slot_peer peers[FAKE_NODES];
static size_t n_peers;
static int64_t generation, granted_ms;
static bool active, some_missing;

static struct slot_now clock_now(void)
{
        return (struct slot_now){fleet.now_ms,
                                 fleet.now_ms,
                                 LEASE_MS,
                                 {fleet.settle_ms, fleet.pace == PACE_LEADERS ? LEASE_MS : -1}};
}

static struct slot_holder *drain_of(int32_t id)
{
        struct slot_holder *h = slot_holder_of(&slot, id);

        return h && h->state == SLOT_DRAINING ? h : NULL;
}

static void settle(void)
{
        const struct slot_now now = clock_now();

        n_peers = 0;
        some_missing = false;
        fleet_for_each (m) {
                const struct slot_holder *h = slot_holder_of(&slot, m->id);
                struct slot_peer *peer = &peers[n_peers];

                some_missing |= !m->node->listed && !h;
                n_peers += m->node->listed;
                *peer = (struct slot_peer){.id = m->id, .epoch = m->node->starts, .silent = !m->node->up};
                if (!h || !m->node->listed)
                        continue;
                peer->leaders_owed = fleet_leaders_owed(m);
                fake_for_each_partition (p, fleet.state)
                        peer->missing += fake_hosts(p, m->id) && !fake_in_isr(p, m->id);
        }
        (void)slot_settle(&slot, peers, n_peers, &now);
}

static void reset(void)
{
        slot.n_holders = slot.n_waiting = slot.n_ended = slot.n_due = 0;
        slot.last_held_ms = granted_ms = 0;
        slot.shutdown = SHUTDOWN_OFF;
        active = false;
}

static void tick(void)
{
        const struct slot_now now = clock_now();

        if (fleet.has_controller && !active) {
                generation++;
                granted_ms = fleet.now_ms;
                slot.last_held_ms = 0;
                slot_set_ages(&slot, &now);
                slot_adopt(&slot, 0, &now);
        }
        active = fleet.has_controller;
        if (active)
                settle();
}

/* The controller requests a sign of life from every broker when it begins or adopts a drain. */
static enum broker_voice voice_of(const struct member *m)
{
        if (m->node->up || m->down_ms > granted_ms)
                return VOICE_HEARD;
        return fleet.now_ms - granted_ms <= POLL_MS ? VOICE_ASKED : VOICE_SILENT;
}

static struct election_input input_of(const struct fake_partition *p, struct election_replica *replicas)
{
        for (int32_t i = 0; i < p->n_replicas; i++) {
                const struct member *m = &members[p->order[i]];

                replicas[i] = (struct election_replica){.id = m->id,
                                                        .assigned = true,
                                                        .alive = m->node->listed,
                                                        .draining = drain_of(m->id) || m->leaving,
                                                        .voice = voice_of(m)};
        }
        return (struct election_input){.has_state = true,
                                       .leader = p->leader,
                                       .min_isr = p->min_isr,
                                       .isr = p->isr,
                                       .n_isr = p->n_isr,
                                       .replicas = replicas,
                                       .n_replicas = p->n_replicas};
}

/* As stop_check_facts(). Returns the number of partitions that make the stop unsafe. */
static int32_t check(const struct member *m, struct slot_ask *ret)
{
        static const char *const racks[] = {"a", "b", "c"};
        struct election_replica replicas[FAKE_REPLICAS];
        struct stop_check sum = {0};

        fake_for_each_partition (p, fleet.state) {
                struct stop_check_item item = {.min_isr = p->min_isr};

                if (!fake_hosts(p, m->id))
                        continue;
                stop_check_judge(&(struct stop_check_partition){.state = input_of(p, replicas),
                                                                .broker_id = m->id,
                                                                .min_isr = p->min_isr},
                                 &item.verdict);
                stop_check_add(&sum, &item);
        }
        *ret = (struct slot_ask){.broker = m->id,
                                 .facts = stop_facts_of_partitions(&sum),
                                 .sharing = {.rack = racks[m->node->rack - 'a'],
                                             .max_holders = fleet.max_holders,
                                             .safe = stop_check_worth_waiting(&sum) == 0}};
        return sum.gate;
}

static struct ruling rule(const struct slot_ask *ask, bool forced)
{
        const struct slot_now now = clock_now();
        const struct stop_facts facts = slot_facts(&slot, ask, &now);

        return stop_ruling(&facts, (struct stop_policy){.forced = forced});
}

static enum slot_verdict take(struct member *m, const struct request *q, struct slot_ask ask)
{
        const struct slot_now now = clock_now();
        const struct slot_holder *holder = drain_of(m->id);

        ask.epoch = ask.named_epoch = m->node->starts;
        ask.drain_id = holder ? holder->drain_id : m->stop.id;
        ask.terms = q->ask->terms;
        ask.terms.deadline_ms += fleet.now_ms;
        ask.replace = q->ask->replace;
        ask.forced = q->force;
        ask.cluster_stop = m->stop.declares;
        ask.some_missing = some_missing;
        (void)slot_raise_intent(&slot, m->id, ask.terms.intent);
        return slot_take(&slot, &ask, peers, n_peers, &now, &holder);
}

static void drain(const struct member *m, struct drain_event *ev)
{
        struct election_replica replicas[FAKE_REPLICAS];
        struct slot_ask ask;
        bool needed = false;

        fake_for_each_partition (p, fleet.state) {
                const struct election_replica *silent, *next;
                struct election_input input;

                if (!fake_in_isr(p, m->id) || p->n_isr == 1)
                        continue;
                input = input_of(p, replicas);
                next = p->leader == m->id ? election_drain_candidate(&input, &silent) : NULL;
                if (next)
                        input.leader = p->leader = next->id;
                needed |= p->leader != m->id && election_needs_draining(&input);
        }
        (void)check(m, &ask);
        if (needed && ask.facts.cure[CAUSE_REPLICAS] == STOP_WAIT_NOTHING)
                ask.facts.cure[CAUSE_REPLICAS] = STOP_WAIT_CATCH_UP;
        ev->reply.ruling = rule(&ask, m->stop.forced || fleet.policy_forces);
        ev->reply.state = needed || fleet_leaders(m) > 0 ? CONTROLLER_INCOMPLETE : CONTROLLER_DRAINED;
        if (slot_in_shutdown(&slot))
                ev->reply.state = CONTROLLER_CLUSTER_STOP;
}

static void describe_holder(const struct slot_holder *h, struct progress *ahead)
{
        ahead->turn = h->since_ms + h->broker + 1;
        ahead->awaited = h->broker + 1;
        ahead->left[PROGRESS_STAGES] = N_SLOT_STATES - h->state;
        ahead->left[PROGRESS_SETTLING] = h->settle_left_ms;
        ahead->left[PROGRESS_LEADERS] = h->leaders_owed;
}

static void request_slot(struct member *m, const struct request *q, struct drain_event *ev)
{
        struct slot_ask ask;
        int32_t unsafe = check(m, &ask);
        bool begins = !drain_of(m->id), predicts = q->predicts && begins;
        const struct ruling predicted = predicts ? rule(&ask, false) : (struct ruling){0};
        enum slot_verdict verdict = take(m, q, ask);

        ev->reply.ruling = rule(&ask, false);
        if (predicts && verdict != SLOT_OVER)
                judge_prediction(m, q, predicted,
                                 (struct ruling){verdict == SLOT_GRANTED ? RULING_GO : RULING_WAIT,
                                                 ev->reply.ruling.cause, ev->reply.ruling.gap});
        if (verdict == SLOT_GRANTED && begins)
                m->stop.drain_ms = granted_ms = fleet.now_ms;
        if (verdict == SLOT_GRANTED)
                return;
        ev->reply.kind = verdict == SLOT_OVER ? RESPONSE_UNDONE : RESPONSE_WAIT;
        if (verdict != SLOT_OVER)
                ev->reply.ruling = ruling_of_refusal(ev->reply.ruling, verdict != SLOT_UNSAFE);
        ev->ahead.left[PROGRESS_UNSAFE] = verdict == SLOT_UNSAFE ? unsafe : 0;
        if (slot.n_holders > 0)
                describe_holder(slot_shown_to(&slot, m->id), &ev->ahead);
}

static struct drain_event respond(struct member *m, const struct request *q)
{
        const struct slot_now now = clock_now();
        struct drain_event ev = {.type = DRAIN_EV_REPLY,
                                 .reply.kind = RESPONSE_OK,
                                 .reply.generation = generation,
                                 .reply.epoch = m->node->starts};

        if (!fleet.has_controller)
                return (struct drain_event){.type = DRAIN_EV_REPLY};
        if (!m->node->listed)
                return (struct drain_event){.type = DRAIN_EV_REPLY, .reply.kind = RESPONSE_UNKNOWN_NODE};
        if (m->stop.client.core.epoch != DRAIN_UNKNOWN && m->stop.client.core.epoch < m->node->starts)
                return (struct drain_event){.type = DRAIN_EV_REPLY, .reply.kind = RESPONSE_STALE};
        settle();
        slot_renew(&slot, m->id, &now);
        if (q->call == DRAIN_CALL_PUT)
                request_slot(m, q, &ev);
        if (drain_of(m->id))
                drain(m, &ev);
        ev.reply.remaining = fleet_leaders(m);
        ev.reply.queue = queue_forecast(slot_queue(&slot, m->id, peers, n_peers, &now));
        return ev;
}

const struct backend stepdown_backend = {reset, tick, respond};
