/* Draws a schedule: a small cluster, one or two operations, and up to three faults around them. */
#include <stdio.h>

#include "world.h"

#define PICK(...)                                                                                            \
        ({                                                                                                   \
                static const int64_t options[] = {__VA_ARGS__};                                              \
                options[draw((int32_t)ARRAY_SIZE(options))];                                                 \
        })

const char *const fault_names[N_FAULT_KINDS] = {
        [FAULT_FREEZE] = "freeze",
        [FAULT_CRASH] = "crash",
        [FAULT_LOSE_HOST] = "loss of the host",
        [FAULT_EXPIRE] = "loss of ZooKeeper",
        [FAULT_ISOLATE] = "isolation",
        [FAULT_CUT_LINK] = "broken link",
        [FAULT_BLOCK_LINK] = "firewall",
        [FAULT_LAG] = "lag",
        [FAULT_FAILOVER] = "controller failover",
        [FAULT_LOSE_RESPONSE] = "lost response",
};

const char *const operation_names[N_OPERATION_KINDS] = {
        [OPERATION_STOP] = "stop",
        [OPERATION_TIMED_STOP] = "stop with a deadline",
        [OPERATION_FORCED_STOP] = "forced stop",
        [OPERATION_SHUTDOWN] = "stop in a cluster shutdown",
        [OPERATION_DECLARE] = "declaration of a cluster shutdown",
        [OPERATION_SIGTERM] = "SIGTERM",
        [OPERATION_DRAIN] = "drain",
        [OPERATION_DEMOTE] = "demotion",
        [OPERATION_ELECT] = "preferred election",
        [OPERATION_REBALANCE] = "rebalance",
        [OPERATION_REASSIGN] = "reassignment",
        [OPERATION_NONE] = "rest",
};

static int32_t draw_broker_besides(int32_t other)
{
        return other == 0 ? 1 + draw(world.n_brokers)
                          : 1 + (other + draw(world.n_brokers - 1)) % world.n_brokers;
}

static void draw_partition(int32_t p, int32_t n)
{
        int32_t *replicas = world.partitions[p].replicas;

        for (int32_t i = 0; i < n; i++)
                do
                        replicas[i] = draw_broker_besides(0);
                while (ids_contain(replicas, i, replicas[i]));
        world.partitions[p].n_replicas = n;
        world.partitions[p].is_idle = draw(3) == 0 && !(p == 0 && world.is_saturated);
}

static void draw_operation(struct operation *o, enum operation_kind kind, int32_t subject)
{
        *o = (struct operation){.kind = kind,
                                .subject = &world.brokers[subject],
                                .began_ms = NEVER,
                                .verdict_ms = NEVER,
                                .exited_ms = NEVER,
                                .restarted_ms = NEVER,
                                .ended_ms = NEVER};
        o->downtime_ms = PICK(500, 3000, 3000, 40000);
}

static void draw_fault(struct fault *f)
{
        int32_t subject = world.operations[0].subject->id;

        *f = (struct fault){
                .kind = (enum fault_kind)draw(N_FAULT_KINDS), .began_ms = NEVER, .ended_ms = NEVER};
        f->broker = draw_broker_besides(0);
        f->other = f->broker != subject && draw(2) ? subject : draw_broker_besides(f->broker);
        f->follows_restart = world.operations[0].kind <= OPERATION_SIGTERM && draw(5) == 0;
        if (f->follows_restart)
                f->delay_ms = draw(4500);
        else if (draw(2))
                f->delay_ms = -PICK(50, 1000, 4000, 10000, 16000, 22000);
        else
                f->delay_ms = draw((int32_t)PICK(20, 150, 3000, 15000));
        f->duration_ms = f->kind >= FAULT_FAILOVER ? 1000 : PICK(3000, 8000, 25000, 70000, 70000);
}

static void add_operation(enum operation_kind kind, int32_t subject)
{
        struct operation *o = &world.operations[world.n_operations++];

        draw_operation(o, kind, subject);
        o->delay_ms = draw((int32_t)PICK(5, 200, 8000));
}

/* The choice of a successor matters only if the leader goes while one follower has long been unable to copy
 * from it. Independent draws would rarely bring that about. */
static void aim_at_succession(void)
{
        const int32_t *replicas = world.partitions[0].replicas;
        struct fault *f = world.faults;

        if (world.operations[0].subject->id != replicas[0] || world.n_faults == 0)
                return;
        f->kind = (enum fault_kind)PICK(FAULT_CUT_LINK, FAULT_BLOCK_LINK, FAULT_LAG);
        f->broker = replicas[1 + draw(world.partitions[0].n_replicas - 1)];
        f->other = replicas[0];
        f->follows_restart = false;
        f->delay_ms = -PICK(4000, 16000, 16000);
        f->duration_ms = 70000;
        if (world.n_faults > 1 && draw(2)) {
                f[1].broker = replicas[0];
                f[1].other = f->broker;
        }
        if (draw(2))
                world.demoted = replicas[1 + draw(world.partitions[0].n_replicas - 1)];
}

/* A flood misleads a stop only while it is young, and harms clients only after the ISR has shrunk. */
static void make_flood(struct fault *f)
{
        f->is_flood = true;
        f->follows_restart = false;
        f->delay_ms = -PICK(50, 1000, 4000);
        f->duration_ms = 70000;
        world.operations[0].downtime_ms = 40000;
}

void plan_draw(void)
{
        enum operation_kind kind = (enum operation_kind)draw(N_OPERATION_KINDS);
        int32_t factor;

        /* Only the other brokers of a shutdown may keep running. */
        kind = kind == OPERATION_DECLARE ? OPERATION_STOP : kind;
        world.n_brokers = kind == OPERATION_REASSIGN || draw(5) == 0 ? 4 : 3;
        world.n_partitions = 1 + draw(PARTITIONS_MAX);
        world.min_isr = draw(3) == 0 ? 1 : 2;
        world.is_saturated = draw(10) == 0;
        world.zk_latency_ms = PICK(1, 1, 3, 20);
        world.repaired_ms = NEVER;
        factor = world.min_isr == 1 && draw(2) ? 2 : 3;
        for_each_partition (p)
                draw_partition(p, factor);
        draw_operation(&world.operations[0], kind,
                       draw(2) ? world.partitions[0].replicas[0] : draw_broker_besides(0));
        world.n_operations = 1;
        for_each_broker (b)
                if (kind == OPERATION_SHUTDOWN && b != world.operations[0].subject)
                        add_operation(draw(3) ? OPERATION_SHUTDOWN : OPERATION_DECLARE, b->id);
        if (kind != OPERATION_SHUTDOWN && draw(kind == OPERATION_STOP ? 2 : 5) == 0)
                add_operation(draw(3) ? OPERATION_STOP : OPERATION_SIGTERM,
                              draw_broker_besides(world.operations[0].subject->id));
        world.demoted = draw(4) == 0 ? draw_broker_besides(world.operations[0].subject->id) : 0;
        world.n_faults = (int32_t)PICK(0, 1, 1, 1, 1, 2, 2, 2, 3);
        for (int32_t i = 0; i < world.n_faults; i++)
                draw_fault(&world.faults[i]);
        if (draw(3) == 0)
                aim_at_succession();
        for (int32_t i = 0; i < world.n_faults; i++)
                if (world.faults[i].kind == FAULT_LAG && draw(3) == 0)
                        make_flood(&world.faults[i]);
}

void plan_print(void)
{
        printf("%d brokers, min.insync.replicas=%d%s", (int)world.n_brokers, (int)world.min_isr,
               world.is_saturated ? ", saturated" : "");
        if (world.demoted)
                printf(", broker %d demoted", (int)world.demoted);
        for_each_partition (p) {
                printf("\npartition %d%s on", (int)p, world.partitions[p].is_idle ? " (idle)" : "");
                for (int32_t i = 0; i < world.partitions[p].n_replicas; i++)
                        printf(" %d", (int)world.partitions[p].replicas[i]);
        }
        printf("\n");
}
