/* Draws a cluster and its schedule from a seed. */
#include "fake_kafka.h"
#include "fleet.h"
#include "search.h"

#define LARGEST 200

struct fleet fleet;
struct member members[FAKE_NODES + 1];
struct fake_kafka fleet_cluster;

int32_t fleet_below(int32_t n)
{
        return sim_draw(&fleet.random, n);
}

/* The cost of a schedule grows with at least the third power of its size. */
static int32_t draw_size(uint64_t seed)
{
        if (seed % 10000 >= 9998)
                return LARGEST;
        if (fleet_below(1000) == 0)
                return 10 + fleet_below(40);
        return 3 + fleet_below(fleet_below(4) == 0 ? 7 : 2);
}

static void plan_story(uint64_t seed)
{
        static const enum story stories[] = {STORY_ROLL, STORY_CHAOS, STORY_SHUTDOWN, STORY_CHAOS,
                                             STORY_CHAOS};

        fleet.n_brokers = draw_size(seed);
        fleet.story = stories[fleet_below(ARRAY_SIZE(stories))];
        fleet.limit = (enum limit)fleet_below(N_LIMITS);
        /* There are too few of these to leave their stories to chance. */
        if (fleet.n_brokers == LARGEST) {
                fleet.story = stories[seed / 10000 % 3];
                fleet.limit = (enum limit)((LIMIT_ELASTIC + seed / 10000) % N_LIMITS);
                fleet.counts[COUNT_LARGEST]++;
        }
        if (fleet.n_brokers < 7 && fleet_below(fleet.story == STORY_ROLL ? 3 : 12) == 0)
                fleet.pace = (enum pace)fleet_below(N_PACES);
        if (fleet.pace == PACE_PARTITIONS)
                fleet.n_brokers = 3;
        fleet.settle_ms = fleet.pace == PACE_SETTLING ? DEADLINE_MS + 20 * SECOND : 0;
        fleet.max_holders = fleet_below(3) == 0 ? 2 + fleet_below(3) : 1;
        if (fleet.story == STORY_ROLL && fleet.pace == PACE_QUICK && fleet.limit != LIMIT_BLOCK)
                fleet.policy_forces = fleet_below(8) == 0;
        fleet.declared = fleet.story == STORY_SHUTDOWN && fleet_below(3) == 0;
        fleet.mixed_limits = fleet.story == STORY_CHAOS && fleet_below(4) == 0;
        fleet.waiters_vanish = fleet.story != STORY_SHUTDOWN && fleet_below(4) == 0;
        fleet.repair_ms = fleet.now_ms + (30 + fleet_below(fleet_below(6) == 0 ? 600 : 150)) * SECOND;
        fleet.fault_odds = fleet.story == STORY_CHAOS ? 10 << fleet_below(5) : 0;
        if (fleet.story != STORY_SHUTDOWN && fleet_below(6) == 0)
                fleet.repeat_until_ms = fleet.repair_ms;
        if (fleet.story == STORY_ROLL && fleet.max_holders > 1 && fleet.n_brokers > 5 && fleet_below(3) == 0)
                fleet.repeat_until_ms = fleet.now_ms + 900 * SECOND;
}

static void plan_nodes(void)
{
        static const int32_t quorums[] = {1, 3, 3, 3, 3, 5};
        enum fake_layout layout = fleet.kafka ? (enum fake_layout)fleet_below(FAKE_SIX) : FAKE_ZOOKEEPER;
        bool random_racks = fleet_below(3) == 0, reboots = layout == FAKE_SEPARATE && fleet_below(3) == 0;
        int32_t voters = quorums[fleet_below(ARRAY_SIZE(quorums))];

        fake_init(&fleet_cluster, layout);
        fleet.state = &fleet_cluster.now;
        fleet.n_voters = layout == FAKE_ZOOKEEPER ? 0 : MIN(voters, fleet.n_brokers);
        fleet_cluster.n_nodes = fleet.n_nodes =
                fleet.n_brokers + (layout == FAKE_SEPARATE ? fleet.n_voters : 0);
        for (int32_t id = 1; id <= fleet.n_nodes; id++) {
                struct fake_node *n = &fleet.state->nodes[id];
                struct member *m = &members[id];

                *n = (struct fake_node){.broker = id <= fleet.n_brokers,
                                        .voter = id > fleet.n_nodes - fleet.n_voters,
                                        .up = true,
                                        .listed = true};
                *m = (struct member){.id = id, .node = n};
                m->exit_ms = m->start_ms = m->resume_ms = m->lead_ms = NEVER;
                if (n->broker) {
                        n->rack = (char)('a' + (random_racks ? fleet_below(2) : id % 3));
                } else if (reboots) {
                        m->partner = m - fleet.n_brokers;
                        m->partner->partner = m;
                }
        }
}

static void plan_partitions(void)
{
        static const struct {
                int32_t replicas, min_isr;
        } kinds[] = {{3, 2}, {3, 1}, {2, 1}, {4, 2}, {5, 3}, {1, 1}, {2, 2}, {3, 3}};
        bool mixed = fleet.pace != PACE_PARTITIONS && fleet_below(3) == 0;

        fleet.state->n_partitions = fleet.n_brokers * (fleet.pace == PACE_LEADERS ? 3 : 1);
        for (int32_t i = 0; i < fleet.state->n_partitions; i++) {
                struct fake_partition *p = &fleet.state->partitions[i];
                int32_t kind = mixed && i > 0 ? fleet_below(ARRAY_SIZE(kinds)) : 0;

                p->n_replicas = p->n_isr = MIN(kinds[kind].replicas, fleet.n_brokers);
                p->min_isr = kinds[kind].min_isr;
                for (int32_t r = 0; r < p->n_replicas; r++)
                        p->order[r] = p->isr[r] = (i + r) % fleet.n_brokers + 1;
                p->leader = p->order[0];
        }
}

static enum stop_intent draw_intent(bool mostly_stops)
{
        if (fleet.story == STORY_SHUTDOWN)
                return STOP_INTENT_STOP;
        if (fleet.story == STORY_CHAOS && fleet_below(5) < (mostly_stops ? 4 : 1))
                return STOP_INTENT_STOP;
        return fleet_below(4) == 0 ? STOP_INTENT_UNDECIDED : STOP_INTENT_RESTART;
}

static void plan_stops(void)
{
        static const int32_t spreads_s[] = {1, 6, 40, 150};
        int32_t spread_s = spreads_s[fleet_below(ARRAY_SIZE(spreads_s))];
        bool mostly_stops = fleet_below(3) == 0, bad_config = fleet_below(8) == 0;

        fleet_for_each (m) {
                m->ask_ms = fleet.now_ms + (20 + fleet_below(spread_s)) * SECOND;
                m->intent = draw_intent(mostly_stops);
                m->repeats = m->node->rack == 'a' || fleet_below(4) == 0;
                if (fleet.story == STORY_CHAOS && (bad_config || fleet_below(10) == 0))
                        m->start = fleet_below(2) == 0 ? START_FAILS : START_LOOPS;
                if (fleet.story == STORY_CHAOS && fleet_below(8) == 0)
                        m->ask_ms = NEVER;
                if (m->partner && m->partner < m)
                        m->ask_ms = m->partner->ask_ms;
        }
        if (fleet.story == STORY_SHUTDOWN && fleet_below(4) == 0) {
                members[1].exit_ms = fleet.now_ms;
                members[1].ask_ms = NEVER;
        } else if (fleet.story != STORY_SHUTDOWN && fleet.pace == PACE_PARTITIONS) {
                members[1].start_ms = fleet.now_ms;
                members[1].ask_ms = NEVER;
        }
}

void fleet_plan(uint64_t seed)
{
        fleet = (struct fleet){.random = sim_seed(seed), .kafka = seed % 2, .now_ms = 1000 * SECOND};
        fleet.backend = fleet.kafka ? &kafka_backend : &stepdown_backend;
        plan_story(seed);
        plan_nodes();
        plan_partitions();
        plan_stops();
        fleet.backend->reset();
        judge_reset();
}
