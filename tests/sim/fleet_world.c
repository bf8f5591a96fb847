/* What happens to the fleet's processes and replicas, and what its operator does. */
#include <stdio.h>

#include "fake_kafka.h"
#include "fleet.h"

#define SLOW_STEP_MS (DEADLINE_MS / 2)

static struct fake_kafka *const k = &fleet_cluster;

void fleet_trace(const struct member *m, const char *event)
{
        if (fleet.trace)
                printf("%5lld s: node %d %s\n", (long long)(fleet.now_ms / SECOND), m->id, event);
}

static int64_t within(int32_t seconds)
{
        return fleet.now_ms + (1 + fleet_below(seconds)) * SECOND;
}

static void update_services(void)
{
        bool had_controller = fleet.has_controller, recorded = fleet.records;

        fleet.has_broker = false;
        fleet_for_each (m)
                fleet.has_broker |= m->node->broker && m->node->up;
        fleet.has_controller = fake_has_controller(k, &k->now) && (fleet.has_broker || fleet.n_voters > 0);
        fleet.writable = fleet.kafka ? fake_slot_is_writable(k) && !k->slot_unusable : fleet.has_controller;
        fleet.records = fleet.has_controller && fleet.writable;
        fleet.obscured = k->settings_unknown || k->quorum_without_times;
        if (had_controller != fleet.has_controller)
                fleet.quorum_ms = fleet.now_ms;
        if (had_controller != fleet.has_controller || recorded != fleet.records)
                fleet.changed_ms = MAX(fleet.changed_ms, fleet.now_ms);
}

static void note(const struct member *m, const char *event)
{
        fleet_trace(m, event);
        if (!m->looped)
                fleet.changed_ms = MAX(fleet.changed_ms, fleet.now_ms);
        update_services();
}

int32_t fleet_leaders(const struct member *m)
{
        return fake_leaders(k, m->id);
}

static bool is_owed(const struct fake_partition *p, const struct member *m)
{
        return p->order[0] == m->id && p->leader != m->id && fake_in_isr(p, m->id);
}

int32_t fleet_leaders_owed(const struct member *m)
{
        int32_t n = 0;

        fake_for_each_partition (p, fleet.state)
                n += is_owed(p, m);
        return n;
}

/* --- processes --- */

static void fall_silent(struct member *m)
{
        if (m->node->up) {
                m->down_ms = fleet.now_ms;
                m->node->caught_up_ms = FAKE_EPOCH_MS + fleet.now_ms;
        }
        m->node->up = false;
}

static void end_process(struct member *m)
{
        if ((m->leaving || m->looped) && m->node->up && fleet.has_controller)
                fake_fence(k, m->id);
        fall_silent(m);
        m->hung = m->leaving = false;
        m->exit_ms = m->resume_ms = NEVER;
        m->start_ms = fleet.pace == PACE_STAGES ? within(10) + SLOW_STEP_MS : within(12);
        if (m->told)
                m->start_ms = MAX(m->start_ms, fleet.repair_ms);
        if (fleet.story == STORY_SHUTDOWN)
                m->start_ms = NEVER;
        note(m, "exits");
}

void fleet_stop_node(struct member *m, bool in_turn)
{
        m->stop.active = m->looped = false;
        m->leaving = true;
        m->in_turn = in_turn;
        fleet.changed_ms = MAX(fleet.changed_ms, fleet.now_ms);
        /* To the other hooks, a stop without a verdict is a crash, which they cannot foresee. */
        if (in_turn)
                m->exit_ms = within(5);
        else
                end_process(m);
}

static bool waits_for_host(const struct member *m)
{
        if (!m->partner || !m->partner->stop.active || !m->in_turn)
                return false;
        /* A reboot has a time limit. Without one, two hosts that are half stopped could wait for each other.
         */
        return m->partner->stop.limit != LIMIT_BLOCK || fleet.n_voters == 1;
}

static void start_process(struct member *m)
{
        bool broken = fleet.now_ms < fleet.repair_ms;

        if (m->stop.active || (broken && m->start == START_FAILS))
                return;
        if (waits_for_host(m))
                return;
        m->looped = broken && m->start == START_LOOPS && m->node->starts > 0;
        if (m->node->listed)
                fake_fence(k, m->id);
        m->node->up = m->must_report = true;
        m->told = false;
        m->start_ms = NEVER;
        if (broken && m->start == START_LOOPS)
                m->exit_ms = within(10);
        note(m, "starts");
}

static void register_node(struct member *m)
{
        fake_start(k, m->id);
        m->behind = true;
        m->sync_ms = within(8);
        if (m->node->broker && fleet.pace == PACE_BACKLOG)
                m->sync_ms += DEADLINE_MS;
        if (m->node->broker && (fleet.pace == PACE_STAGES || (fleet.pace == PACE_PARTITIONS && !m->in_turn)))
                m->sync_ms += SLOW_STEP_MS;
        if (fake_is_in_sync(k, m->id))
                m->sync_ms = fleet.now_ms;
        note(m, "registers");
}

static void catch_up(struct member *m)
{
        bool behind = false;

        for (int32_t i = 0; i < k->now.n_partitions; i++) {
                const struct fake_partition *p = &k->now.partitions[i];

                if (!fake_hosts(p, m->id) || fake_in_isr(p, m->id))
                        continue;
                if (fleet.now_ms >= m->sync_ms)
                        fake_catch_up(k, m->id, i);
                if (!fake_in_isr(p, m->id)) {
                        behind = true;
                        continue;
                }
                fleet.changed_ms = MAX(fleet.changed_ms, fleet.now_ms + fleet.settle_ms);
                if (fleet.pace == PACE_PARTITIONS && !m->in_turn)
                        m->sync_ms = fleet.now_ms + SLOW_STEP_MS;
        }
        update_services();
        if (behind)
                return;
        m->behind = m->in_turn = false;
        m->lead_ms = fleet.kafka ? NEVER : within(5) + fleet.settle_ms;
        if (m->repeats && fleet.now_ms < fleet.repeat_until_ms)
                m->ask_ms = within(12);
        fleet.changed_ms = MAX(fleet.changed_ms, fleet.now_ms + fleet.settle_ms);
        note(m, "is in sync");
}

/* Stepdown's controller does this by itself. Beside Kafka, the driver does. */
static void return_a_leader(struct member *m)
{
        m->lead_ms = NEVER;
        fake_for_each_partition (p, fleet.state) {
                if (!is_owed(p, m))
                        continue;
                p->leader = m->id;
                m->lead_ms = fleet.now_ms + (fleet.pace == PACE_LEADERS ? SLOW_STEP_MS + 10 * SECOND : 0);
                note(m, "regains a leader");
                return;
        }
}

static void follow_controller(struct member *m)
{
        const struct fake_node *n = m->node;

        if (!n->up && n->listed && fleet.now_ms - m->down_ms >= SESSION_MS) {
                fake_fence(k, m->id);
                note(m, "is fenced");
        }
        if (!n->up || m->leaving)
                return;
        if (!n->listed && m->resume_ms == NEVER)
                register_node(m);
        if (!n->listed || m->exit_ms != NEVER)
                return;
        if (m->behind && fleet.now_ms >= m->sync_ms)
                catch_up(m);
        else if (m->behind)
                fleet.changed_ms = MAX(fleet.changed_ms, fleet.now_ms);
        if (fleet.now_ms >= m->lead_ms)
                return_a_leader(m);
}

static void advance(struct member *m)
{
        if (fleet.now_ms >= m->exit_ms)
                end_process(m);
        if (fleet.now_ms >= m->start_ms)
                start_process(m);
        if (fleet.now_ms >= m->resume_ms) {
                m->resume_ms = NEVER;
                m->hung = false;
                m->node->up = true;
                note(m, "resumes");
        }
}

/* --- faults and the operator --- */

static void begin_outage(const struct member *m)
{
        int32_t kind = fleet.kafka ? fleet_below(4) : 0;

        k->now.zookeeper_down = kind == 0;
        k->slot_unusable = kind == 1;
        k->settings_unknown = kind == 2;
        k->quorum_without_times = kind == 3;
        fleet.outage_until_ms = within(fleet_below(4) == 0 ? 400 : 100);
        note(m, (const char *[]){"sees ZooKeeper fail", "sees the slot become unusable", "sees no settings",
                                 "sees no times of voters"}[kind]);
}

static void end_outage(void)
{
        k->now.zookeeper_down = k->slot_unusable = k->settings_unknown = k->quorum_without_times = false;
        fleet.outage_until_ms = 0;
        fleet.changed_ms = MAX(fleet.changed_ms, fleet.now_ms);
        note(members + 1, "sees the outage end");
}

static void disturb(struct member *m)
{
        int32_t kind = fleet_below(10);

        if (!m->node->up || m->leaving || m->resume_ms != NEVER)
                return;
        if (kind < 3) {
                end_process(m);
                m->start_ms = within(150);
        } else if (kind < 5) {
                fall_silent(m);
                m->hung = true;
                m->resume_ms = within(kind == 3 ? 10 : 300);
                note(m, "hangs");
        } else if (kind < 7) {
                begin_outage(m);
        } else if (kind == 7 && m->stop.active) {
                hook_force(m);
        } else if (!m->node->broker && m->node->listed) {
                m->node->listed = false;
                m->node->caught_up_ms = 0;
                m->resume_ms = within(20);
                note(m, "lags behind the quorum");
        }
}

static void operate(struct member *m)
{
        struct stop *s = &m->stop;

        if (fleet.now_ms >= m->ask_ms && !s->active && !m->leaving) {
                m->ask_ms = NEVER;
                fleet.changed_ms = MAX(fleet.changed_ms, fleet.now_ms);
                hook_begin(m);
        }
        if (!s->active || fleet.now_ms < s->wake_ms)
                return;
        if (fleet.waiters_vanish && !s->forced && s->client.core.state == DRAIN_WAITING &&
            fleet_below(10 * fleet.n_nodes) == 0) {
                s->active = false;
                fleet.counts[COUNT_VANISHED]++;
                /* The others move up when its place expires. */
                fleet.changed_ms = MAX(fleet.changed_ms, fleet.now_ms + DEADLINE_MS);
                fleet_trace(m, "loses its hook, and keeps running");
                return;
        }
        if (fleet.now_ms - s->began_ms > PLATFORM_MS &&
            (judge_shutdown_is_unknowable() || judge_awaits_declaration(m)))
                hook_force(m);
        hook_wake(m);
}

void fleet_run(void)
{
        update_services();
        for (bool busy = true; busy && !fleet.violation; fleet.now_ms += SECOND) {
                int32_t first = fleet_below(fleet.n_nodes);

                if (fleet.outage_until_ms > 0 && fleet.now_ms >= fleet.outage_until_ms)
                        end_outage();
                if (fleet.fault_odds > 0 && fleet.now_ms < fleet.repair_ms &&
                    fleet_below(fleet.fault_odds) == 0)
                        disturb(&members[first + 1]);
                fleet_for_each (m)
                        advance(m);
                fleet_for_each (m)
                        if (fleet.has_controller)
                                follow_controller(m);
                fleet.backend->tick();
                busy = fleet.now_ms < fleet.repeat_until_ms;
                for (int32_t i = 0; i < fleet.n_nodes && !fleet.violation; i++) {
                        struct member *m = &members[(first + i) % fleet.n_nodes + 1];

                        operate(m);
                        busy |= m->stop.active || m->ask_ms < NEVER;
                }
                judge_waits();
        }
}
