/* The course of every schedule: set the cluster up, stage the operations and faults under load, repair
 * everything, wait until the cluster is whole, and read the logs. */
#include <string.h>

#include "fake_zk.h"
#include "world.h"
#include "zk/znode.h"
#include "zk/znode_deleted.h"

#define WRITE_MS    400
#define SATURATE_MS 100
#define FAULTY_MS   45000 /* after the operation has begun */
#define PATIENCE_MS 150000

struct world world;

static struct event writer, saturator, supervisor;
static int64_t began_ms;
static bool is_over;

static void create_skeleton(void)
{
        static const char *const paths[] = {
                "/brokers",           ZNODE_BROKER_IDS,  ZNODE_TOPICS,         "/admin",
                ZNODE_DELETE_TOPICS,  "/config",         ZNODE_CONFIG_TOPICS,  ZNODE_CONFIG_BROKERS,
                ZNODE_CONFIG_CHANGES, ZNODE_ISR_CHANGES, ZNODE_LOG_DIR_EVENTS, ZNODE_STEPDOWN,
                ZNODE_HEALTH,         ZNODE_DELETED};
        struct zk_stat stat;
        const char *created;
        int result;

        for (size_t i = 0; i < ARRAY_SIZE(paths); i++)
                (void)tree_commit(&(struct zk_op){ZK_OP_CREATE, paths[i], NULL, -1}, 1, 0, &result, &stat,
                                  &created);
}

/* Clients would read the same in Metadata, a moment later. */
static void on_znode_changed(enum tree_change what, const struct fake_znode *n)
{
        struct placement to = {0};
        struct znode_state state;

        if (what == TREE_DELETED && strncmp(n->path, ZNODE_BROKER_IDS "/", sizeof(ZNODE_BROKER_IDS)) == 0)
                failover_on_unregistered(n->path[sizeof(ZNODE_BROKER_IDS)] - '0');
        if (what == TREE_DELETED || strcmp(strrchr(n->path, '/'), "/state") != 0 ||
            znode_state_decode(n->data, strlen(n->data), &state) < 0)
                return;
        to.leader = state.leader;
        while (to.n_isr < (int32_t)state.n_isr) {
                to.isr[to.n_isr] = state.isr[to.n_isr];
                to.n_isr++;
        }
        judge_on_placement(strrchr(n->parent->path, '/')[1] - '0', &to);
}

/* --- clients --- */

static bool is_any_stopped(void)
{
        for (const struct operation *o = world.operations; o < world.operations + world.n_operations; o++)
                if (o->exited_ms != NEVER && o->restarted_ms == NEVER)
                        return true;
        return false;
}

/* Like clients with metadata of any age, they offer each record to every broker. An idle partition gets
 * writes only when the judge needs to know whether it takes them. */
static void on_write(struct event *e)
{
        bool probes = world.repaired_ms != NEVER || is_any_stopped(), is_acks_all = draw(2);

        for_each_partition (p)
                for_each_broker (b)
                        if (!world.partitions[p].is_idle || probes)
                                replica_produce(b, p, is_acks_all, false);
        event_schedule(e, NULL, 1 + draw(2 * WRITE_MS), on_write);
}

static void on_saturate(struct event *e)
{
        for_each_broker (b)
                replica_saturate(b, 0);
        if (world.repaired_ms == NEVER)
                event_schedule(e, NULL, SATURATE_MS, on_saturate);
}

/* --- the course --- */

static const struct operation *find_unfinished(void)
{
        for (const struct operation *o = world.operations; o < world.operations + world.n_operations; o++)
                if (o->ended_ms == NEVER)
                        return o;
        return NULL;
}

static void on_supervise(struct event *e)
{
        const struct operation *unfinished = find_unfinished();
        bool is_late = world.repaired_ms != NEVER && time_ms - world.repaired_ms > PATIENCE_MS;
        bool is_calm = !unfinished && time_ms - began_ms > 10000;

        for (const struct fault *f = world.faults; f < world.faults + world.n_faults; f++)
                is_calm &= !event_is_scheduled(&f->event);
        if (world.repaired_ms == NEVER && (is_calm || time_ms - began_ms >= FAULTY_MS)) {
                faults_repair();
                if (world.demoted)
                        operator_demote(world.demoted, DEMOTION_UNDO, NULL);
        }
        is_over = world.repaired_ms != NEVER && !unfinished && judge_is_whole();
        if (!is_over && is_late && unfinished)
                judge_fail("endless-wait", "the %s of broker %d has not ended after the repair",
                           operation_names[unfinished->kind], (int)unfinished->subject->id);
        else if (!is_over && is_late)
                judge_fail("lasting-outage", "the cluster has not become whole after the repair");
        event_schedule(e, NULL, 1000, on_supervise);
}

static void on_operation_due(struct event *e)
{
        operation_begin(container_of(e, struct operation, event));
}

static void stage(void)
{
        int64_t lead_ms = 0;

        for (const struct fault *f = world.faults; f < world.faults + world.n_faults; f++)
                lead_ms = MAX(lead_ms, -f->delay_ms);
        lead_ms += 2000;
        began_ms = time_ms + lead_ms;
        for (struct fault *f = world.faults; f < world.faults + world.n_faults; f++)
                if (!f->follows_restart)
                        fault_schedule(f, lead_ms + f->delay_ms);
        for (struct operation *o = world.operations; o < world.operations + world.n_operations; o++)
                event_schedule(&o->event, NULL, lead_ms + o->delay_ms, on_operation_due);
        event_schedule(&writer, NULL, 0, on_write);
        if (world.is_saturated)
                event_schedule(&saturator, NULL, 0, on_saturate);
        event_schedule(&supervisor, NULL, lead_ms, on_supervise);
}

static void prepare_election(void)
{
        if (world.operations[0].kind == OPERATION_ELECT)
                operator_rotate(0, stage);
        else
                stage();
}

static void prepare_demotion(void)
{
        if (world.demoted)
                operator_demote(world.demoted, DEMOTION_PUT, prepare_election);
        else
                prepare_election();
}

static void on_set_up_late(struct event *e)
{
        (void)e;
        judge_fail("endless-wait", "the cluster has not been set up");
}

static void set_up(uint64_t seed)
{
        events_reset(seed);
        fake_zk_reset(on_znode_changed);
        network_reset();
        judge_reset();
        writer = saturator = supervisor = (struct event){0};
        is_over = false;
        for (int32_t id = 0; id <= BROKERS_MAX; id++)
                world.brokers[id].id = id;
        plan_draw();
        if (is_tracing)
                plan_print();
        create_skeleton();
        for_each_broker (b) {
                memset(&b->process, 0, offsetof(struct broker, replicas) - offsetof(struct broker, process));
                memset(b->lanes, 0, sizeof(b->lanes));
                process_init(&b->process, b->id);
                for_each_partition (p) {
                        replica_forget(&b->replicas[p]);
                        b->replicas[p].hw = b->replicas[p].end = 0;
                }
        }
        for (int32_t i = 0, first = draw(world.n_brokers); i < world.n_brokers; i++)
                broker_start(&world.brokers[1 + (first + i) % world.n_brokers]);
        operator_create_topic(prepare_demotion);
        event_schedule(&supervisor, NULL, PATIENCE_MS, on_set_up_late);
}

const char *schedule_run(uint64_t seed)
{
        set_up(seed);
        while (!is_over && !judge_violation())
                if (!events_step())
                        judge_fail("spin", "events keep coming while no time passes");
        judge_logs();
        is_tracing = false;
        for_each_broker (b)
                broker_kill(b, false);
        return judge_violation();
}
