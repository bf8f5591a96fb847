/* What happens to the processes and replicas of an incident, and what its operator does. */
#include <stdio.h>

#include "incident.h"

#define SETTLED_MS (40 * SECOND)
/* Longer than a lease and a whole round of turns by the clock. */
#define STUCK_MS (LEASE_MS + 300 * SECOND)

void incident_trace(int32_t id, const char *event)
{
        if (incident.trace)
                printf("%5lld s: node %d %s\n", (long long)(world.now_ms / SECOND), id, event);
}

static void note(int32_t id, const char *event)
{
        incident_trace(id, event);
        world.changed_ms = world.now_ms;
}

/* The times differ between nodes, but are the same whenever the judge looks ahead. */
static int64_t after(int32_t id, int64_t seconds)
{
        return world.now_ms + (seconds + id % 3) * SECOND;
}

/* A partition whose last in-sync replica is gone gets an eligible leader replica, or an unclean leader. */
static void elect_outside_isr(struct fake_partition *p)
{
        int32_t chosen = 0;

        for (int32_t r = 0; p->leader < 0 && r < p->n_replicas; r++) {
                int32_t id = p->order[r];

                if (!cluster.now.nodes[id].listed || fake_has_bit(p->lost, id))
                        continue;
                if (fake_has_bit(p->eligible, id) || (p->unclean && chosen == 0))
                        chosen = id;
        }
        if (chosen > 0)
                p->leader = p->isr[0] = chosen;
}

static void fence(int32_t id)
{
        fake_fence(&cluster, id);
        fake_for_each_partition (p, &cluster.now)
                elect_outside_isr(p);
}

static void end_process(int32_t id)
{
        struct host *h = &world.hosts[id];
        struct fake_node *n = &cluster.now.nodes[id];

        if (n->up && fake_has_controller(&cluster, &cluster.now))
                fence(id);
        h->down_ms = n->up ? world.now_ms : h->down_ms;
        n->up = false;
        h->process = PROCESS_IS_DOWN;
        h->exit_ms = NEVER;
        h->start_ms = incident.bad_config ? NEVER : after(id, h->intent == STOP_INTENT_RESTART ? 8 : 25);
        note(id, "exits");
}

static void start_process(int32_t id)
{
        struct host *h = &world.hosts[id];
        struct fake_node *n = &cluster.now.nodes[id];

        if (n->listed)
                fence(id);
        *h = (struct host){.commanded = h->commanded,
                           .restarted = h->commanded,
                           .must_report = true,
                           .ask_ms = NEVER,
                           .exit_ms = NEVER,
                           .start_ms = NEVER,
                           .sync_ms = after(id, 3),
                           .stopped_ms = h->stopped_ms};
        n->up = true;
        n->rejects_logins = n->unreachable = false;
        fake_for_each_partition (p, &cluster.now)
                p->lost &= (uint8_t)~(1 << id);
        note(id, "starts");
}

static bool can_fetch(const struct fake_partition *p, int32_t id)
{
        if (p->leader < 0 || fake_has_bit(p->lost, id) ||
            (world.hosts[id].stuck >> (p - cluster.now.partitions) & 1))
                return false;
        return !world.hosts[p->leader].wedged && !cluster.now.nodes[p->leader].rejects_logins;
}

static void follow_controller(int32_t id)
{
        const struct fake_node *n = &cluster.now.nodes[id];
        const struct host *h = &world.hosts[id];

        if (!n->up && n->listed && world.now_ms - h->down_ms >= SESSION_MS) {
                fence(id);
                note(id, "is fenced");
        }
        if (!n->up || h->process != PROCESS_RUNS)
                return;
        if (!n->listed) {
                fake_start(&cluster, id);
                fake_for_each_partition (p, &cluster.now)
                        elect_outside_isr(p);
                note(id, "registers");
        }
        fake_for_each_partition (p, &cluster.now) {
                if (world.now_ms < h->sync_ms || !fake_hosts(p, id) || fake_in_isr(p, id) ||
                    !can_fetch(p, id))
                        continue;
                fake_catch_up(&cluster, id, (int32_t)(p - cluster.now.partitions));
                if (p->n_isr >= p->min_isr)
                        p->eligible = 0;
                if (fake_in_isr(p, id))
                        note(id, "joins an ISR");
        }
}

void world_advance(void)
{
        world.now_ms += SECOND;
        for_each_node (id) {
                struct host *h = &world.hosts[id];
                struct fake_node *n = &cluster.now.nodes[id];

                if (h->cut_off && n->up) {
                        n->up = false;
                        n->unreachable = true;
                        h->down_ms = world.now_ms;
                }
                if (world.now_ms >= h->exit_ms)
                        end_process(id);
                if (world.now_ms >= h->start_ms)
                        start_process(id);
                if (h->start_ms != NEVER || world.now_ms < h->sync_ms)
                        world.changed_ms = world.now_ms;
        }
        for_each_node (id)
                if (fake_has_controller(&cluster, &cluster.now))
                        follow_controller(id);
}

void world_stop(int32_t id)
{
        struct host *h = &world.hosts[id];

        h->stopping = false;
        h->process = PROCESS_EXITS;
        h->stopped_ms = world.now_ms;
        h->exit_ms = after(id, 1);
        note(id, "gets SIGTERM");
}

/* A serial play moves on when the previous node has started, whether or not it is in sync. */
static bool is_turn_of(int32_t id)
{
        for (int32_t before = 1; incident.serial && before < id; before++) {
                const struct host *h = &world.hosts[before];
                bool has_failed = incident.bad_config && h->process == PROCESS_IS_DOWN;

                if (h->commanded && !h->restarted && !has_failed)
                        return false;
        }
        return true;
}

static void think_again(void)
{
        if (incident.thought == THOUGHT_CALLS_OFF && !incident.bare) {
                if (world.now_ms == incident.thought_ms - 10 * SECOND)
                        hook_declare_shutdown(1);
                if (world.now_ms == incident.thought_ms)
                        hook_undo(2);
        }
        if (incident.thought != THOUGHT_STARTS || world.now_ms != incident.thought_ms)
                return;
        for_each_node (id) {
                world.hosts[id].intent = STOP_INTENT_RESTART;
                if (world.hosts[id].stopping)
                        hook_change_intent(id);
        }
}

static void operate(int32_t id)
{
        struct host *h = &world.hosts[id];

        if (world.now_ms >= h->ask_ms && is_turn_of(id)) {
                h->ask_ms = NEVER;
                h->stopping = true;
                note(id, stop_intent_name(h->intent));
                if (incident.bare)
                        world_stop(id);
                else if (!incident.has_gate)
                        hook_begin(id);
        }
        if (!incident.bare && incident.has_gate)
                gate_poll(id);
        else if (!incident.bare)
                hook_poll(id);
}

void world_run(void)
{
        for (int64_t quiet_ms = SETTLED_MS;
             world.now_ms - world.changed_ms < quiet_ms && !incident.violation;) {
                world_advance();
                cluster.now_ms = MAX(cluster.now_ms, world.now_ms);
                think_again();
                quiet_ms = SETTLED_MS;
                for_each_node (id) {
                        operate(id);
                        if (world.hosts[id].stopping)
                                quiet_ms = STUCK_MS;
                }
        }
}
