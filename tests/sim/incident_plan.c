/* Draws a cluster, its fault and the operator's commands from a seed. */
#include "incident.h"

struct incident incident;
struct world world;
struct fake_kafka cluster;

static bool has_eligible_replicas;

int32_t incident_below(int32_t n)
{
        return sim_draw(&incident.random, n);
}

static void place(struct fake_partition *p, int32_t first, int32_t n_replicas, int32_t n_brokers)
{
        p->n_replicas = p->n_isr = n_replicas;
        for (int32_t r = 0; r < n_replicas; r++)
                p->order[r] = p->isr[r] = (first + r) % n_brokers + 1;
        p->leader = p->order[0];
}

static void plan_cluster(void)
{
        bool kraft = incident_below(3) > 0, unclean = incident_below(4) == 0;
        int32_t n_storing;

        fake_init(&cluster, kraft ? FAKE_COMBINED : FAKE_ZOOKEEPER);
        cluster.n_nodes = incident.fault == FAULT_RETIRED ? 5 + incident_below(2)
                                                          : 3 + incident_below(2) * incident_below(4);
        n_storing = cluster.n_nodes - (incident.fault == FAULT_RETIRED ? 2 : 0);
        cluster.slot_replicated = cluster.slot_listed = true;
        cluster.may_reassign = incident_below(3) > 0;
        has_eligible_replicas = kraft && incident_below(3) > 0;
        for_each_node (id) {
                cluster.now.nodes[id] = (struct fake_node){
                        .broker = true, .voter = kraft && id <= 3, .up = true, .listed = true};
                world.hosts[id] = (struct host){.ask_ms = NEVER, .exit_ms = NEVER, .start_ms = NEVER};
        }
        cluster.now.n_partitions = FAKE_PARTITIONS;
        fake_for_each_partition (p, &cluster.now) {
                *p = (struct fake_partition){.min_isr = 2, .unclean = unclean && p > cluster.now.partitions};
                place(p, (int32_t)(p - cluster.now.partitions), 3, n_storing);
        }
        place(cluster.now.partitions,
              incident.fault == FAULT_RETIRED ? n_storing - 1 : incident_below(n_storing), 3,
              cluster.n_nodes);
        if (incident_below(4) == 0) {
                struct fake_partition *p = &cluster.now.partitions[FAKE_PARTITIONS - 1];

                place(p, incident_below(n_storing), 1, n_storing);
                p->min_isr = 1;
                incident.single = incident_below(3) == 0 ? SINGLE_WAIT : SINGLE_IGNORE;
        }
}

/* Kafka keeps the last member. A replica that leaves below min.insync.replicas has every committed record. */
static bool drop_from_isr(struct fake_partition *p, int32_t id)
{
        if (!fake_in_isr(p, id) || p->n_isr == 1)
                return false;
        fake_leave_isr(p, id);
        if (p->leader == id)
                p->leader = p->isr[0];
        if (has_eligible_replicas && p->n_isr < p->min_isr)
                p->eligible |= (uint8_t)(1 << id);
        return true;
}

static void strand_leader(int32_t id)
{
        fake_for_each_partition (p, &cluster.now) {
                /* A follower of an idle partition stays in sync. */
                if (p->leader != id || (p == cluster.now.partitions && incident_below(2) == 0))
                        continue;
                for (int32_t r = 0; r < p->n_replicas; r++) {
                        if (p->order[r] == id)
                                continue;
                        (void)drop_from_isr(p, p->order[r]);
                        if (incident.fault == FAULT_SLOW_FOLLOWERS)
                                world.hosts[p->order[r]].sync_ms =
                                        world.now_ms + (100 + incident_below(100)) * SECOND;
                }
        }
}

static void damage_replicas(int32_t id)
{
        fake_for_each_partition (p, &cluster.now) {
                if (incident_below(2) == 0 || (incident.fault != FAULT_LOST_DISKS && p->leader == id) ||
                    !drop_from_isr(p, id))
                        continue;
                if (incident.fault == FAULT_STUCK_FOLLOWERS) {
                        world.hosts[id].stuck |= (uint8_t)(1 << (p - cluster.now.partitions));
                } else if (incident.fault == FAULT_SLOW_FOLLOWERS) {
                        world.hosts[id].sync_ms = world.now_ms + (100 + incident_below(100)) * SECOND;
                } else {
                        p->lost |= (uint8_t)(1 << id);
                        p->eligible &= (uint8_t)~p->lost;
                }
        }
}

static void crash(int32_t id, int64_t start_ms)
{
        cluster.now.nodes[id].up = false;
        world.hosts[id].process = PROCESS_IS_DOWN;
        world.hosts[id].start_ms = start_ms;
        fake_fence(&cluster, id);
}

static void plan_blindness(int32_t busy)
{
        incident.blindness = (enum blindness)incident_below(N_BLINDNESSES);
        for (int32_t observer = 0; observer <= cluster.n_nodes; observer++) {
                uint8_t *to = &incident.blind_to[observer];

                if (incident.blindness == BLIND_PROXY || incident.blindness == BLIND_FIREWALL)
                        *to = UINT8_MAX;
                else if (incident.blindness == BLIND_TO_PEERS)
                        *to = (uint8_t)~(1 << (observer ?: busy));
                else if (incident.blindness == BLIND_LIMIT && incident_below(4) > 0)
                        *to = (uint8_t)(1 << busy);
        }
}

/* Returns the nodes that need a restart, a bit each. */
static unsigned plan_fault(void)
{
        int32_t first = 1 + incident_below(cluster.n_nodes), second = first % cluster.n_nodes + 1;

        switch (incident.fault) {
        case FAULT_WEDGED_LEADER:
                world.hosts[first].wedged = true;
                strand_leader(first);
                return 1U << first;
        case FAULT_SLOW_FOLLOWERS:
                if (incident_below(2) == 0) {
                        strand_leader(first);
                        return 1U << first;
                }
                /* Two brokers that are both behind look like a cycle. */
                __attribute__((fallthrough));
        case FAULT_LOST_DISKS:
        case FAULT_STUCK_FOLLOWERS:
                damage_replicas(first);
                damage_replicas(second);
                return 1U << first | 1U << second;
        case FAULT_ISOLATED:
                world.hosts[first].cut_off = true;
                return 1U << first;
        case FAULT_EXPIRED:
                for_each_node (id)
                        cluster.now.nodes[id].rejects_logins = true;
                return ~0U;
        case FAULT_HUNG:
                if (incident_below(2) == 0)
                        crash(second, NEVER);
                world.hosts[first].frozen = true;
                world.hosts[first].down_ms = world.now_ms;
                cluster.now.nodes[first].up = false;
                return 1U << first;
        case FAULT_BLIND:
                plan_blindness(first);
                /* The cluster still serves without it, but can spare no other node. */
                if (incident_below(2) == 0)
                        crash(second, NEVER);
                return 0;
        case FAULT_CRASH:
                crash(first, incident_below(3) == 0 ? NEVER : world.now_ms + incident_below(400) * SECOND);
                return 0;
        case FAULT_RETIRED:
                for (int32_t id = cluster.n_nodes - 1; id <= cluster.n_nodes; id++) {
                        world.hosts[id].retired = true;
                        crash(id, NEVER);
                }
                return 0;
        default:
                cluster.slot_unusable = incident.fault == FAULT_SLOT_UNUSABLE;
                return 0;
        }
}

static void plan_commands(unsigned sick)
{
        bool everywhere = sick == 0 || incident_below(2) == 0;
        enum stop_intent intent = incident_below(4) == 0 ? STOP_INTENT_UNDECIDED : STOP_INTENT_RESTART;

        incident.serial = incident_below(2) == 0;
        incident.bad_config = incident_below(6) == 0 || incident.fault == FAULT_EXPIRED_UNNOTICED;
        incident.only_dead = incident_below(16) == 0;
        /* The gate reaches a node that is cut off no better than its peers do. */
        incident.has_gate = incident_below(5) == 0 && incident.fault != FAULT_ISOLATED;
        if (incident.has_gate) {
                intent = STOP_INTENT_RESTART;
                incident.single = SINGLE_IGNORE;
        }
        if (incident.fault == FAULT_NONE && !incident.has_gate && incident_below(2) == 0)
                incident.thought = THOUGHT_CALLS_OFF;
        /* With a broker missing, such stops may be a cluster shutdown, so their wait has a limit. */
        if (incident.fault == FAULT_CRASH && !incident.serial && !incident.has_gate &&
            incident_below(2) == 0) {
                incident.thought = THOUGHT_STARTS;
                intent = STOP_INTENT_STOP;
        }
        incident.thought_ms = world.now_ms + (incident.thought == THOUGHT_STARTS ? 50 : 15) * SECOND;
        for_each_node (id) {
                struct host *h = &world.hosts[id];

                h->commanded = h->process == PROCESS_RUNS && (everywhere || (sick >> id & 1));
                h->intent = intent;
                h->ask_ms = h->commanded ? world.now_ms + (30 + incident_below(3)) * SECOND : NEVER;
        }
}

void incident_plan(uint64_t seed, bool bare)
{
        incident = (struct incident){
                .random = sim_seed(seed), .fault = (enum fault)(seed % N_FAULTS), .bare = bare};
        world = (struct world){.now_ms = (1000 + incident_below(200)) * SECOND};
        world.changed_ms = world.now_ms;
        plan_cluster();
        cluster.now_ms = world.now_ms;
        plan_commands(plan_fault());
        hooks_reset();
        gate_reset();
}
