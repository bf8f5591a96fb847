/* Begins and ends the faults of a schedule. The state of the network follows from those that are active. */
#include "fake_zk.h"
#include "world.h"
#include "zk/znode.h"

#define BURST_RECORDS 100
#define SLOW_LINK_MS  600 /* per large record, so that a burst takes a minute */
#define BUSY_LINK_MS  200
/* A flood begins with a backlog of two seconds, and then writes a fifth more than the follower copies. */
#define FLOOD_LINK_MS       40
#define FLOOD_FIRST_RECORDS 50
#define FLOOD_RECORDS       6
#define FLOOD_MS            200

bool fault_is_active(const struct fault *f)
{
        return f->began_ms <= time_ms && f->ended_ms == NEVER;
}

static const struct fault *find_fault(enum fault_kind kind, int32_t broker)
{
        for (const struct fault *f = world.faults; f < world.faults + world.n_faults; f++)
                if (f->kind == kind && f->broker == broker && fault_is_active(f))
                        return f;
        return NULL;
}

bool host_is_lost(int32_t id)
{
        return find_fault(FAULT_LOSE_HOST, id);
}

bool fault_breaks_link(const struct fault *f, int32_t from, int32_t to)
{
        bool is_end = f->broker == from || f->broker == to;

        if (f->kind == FAULT_LOSE_HOST)
                return is_end;
        if (from == 0 || from == to)
                return false;
        if (f->kind == FAULT_BLOCK_LINK)
                return f->broker == from && f->other == to;
        return is_end && (f->kind == FAULT_ISOLATE ||
                          (f->kind == FAULT_CUT_LINK && (f->other == from || f->other == to)));
}

bool link_works(int32_t from, int32_t to)
{
        for (const struct fault *f = world.faults; f < world.faults + world.n_faults; f++)
                if (fault_is_active(f) && fault_breaks_link(f, from, to))
                        return false;
        return true;
}

int64_t link_ms_per_large_record(int32_t follower)
{
        const struct fault *lag = find_fault(FAULT_LAG, follower);

        if (lag)
                return lag->is_flood ? FLOOD_LINK_MS : SLOW_LINK_MS;
        return world.is_saturated && world.repaired_ms == NEVER ? BUSY_LINK_MS : 0;
}

static void write_large_records(int n)
{
        for_each_broker (b)
                for_each_partition (p)
                        for (int i = 0; i < n && !world.partitions[p].is_idle; i++)
                                replica_produce(b, p, false, true);
}

static void on_flood(struct event *e)
{
        if (!fault_is_active(container_of(e, struct fault, flood)))
                return;
        write_large_records(FLOOD_RECORDS);
        event_schedule(e, NULL, FLOOD_MS, on_flood);
}

static void begin_lag(struct fault *f)
{
        for_each_partition (p)
                f->was_follower[p] = world.brokers[f->broker].replicas[p].m.role == ROLE_FOLLOWER;
        write_large_records(f->is_flood ? FLOOD_FIRST_RECORDS : BURST_RECORDS);
        if (f->is_flood)
                event_schedule(&f->flood, NULL, FLOOD_MS, on_flood);
}

static void delete_controller_znode(void)
{
        struct zk_stat stat;
        const char *created;
        int result;

        (void)tree_commit(&(struct zk_op){ZK_OP_DELETE, ZNODE_CONTROLLER, NULL, -1}, 1, 0, &result, &stat,
                          &created);
}

/* A unit that an operation is stopping is not restarted by the end of a fault. */
static bool is_kept_down(const struct broker *b)
{
        for (const struct operation *o = world.operations; o < world.operations + world.n_operations; o++)
                if (o->subject == b && o->exited_ms != NEVER && o->restarted_ms == NEVER)
                        return true;
        return false;
}

static void on_end(struct event *e)
{
        struct fault *f = container_of(e, struct fault, event);
        struct broker *b = &world.brokers[f->broker];

        trace("END of %s of broker %d", fault_names[f->kind], (int)f->broker);
        f->ended_ms = time_ms;
        if (f->kind == FAULT_FREEZE && !find_fault(FAULT_FREEZE, b->id))
                broker_set_frozen(b, false);
        if (f->kind == FAULT_EXPIRE && b->runs && !find_fault(FAULT_EXPIRE, b->id))
                fake_zk_set_cut_off(b->zk, false);
        if ((f->kind == FAULT_CRASH || f->kind == FAULT_LOSE_HOST) && !is_kept_down(b))
                broker_start(b);
        network_changed();
}

static void on_begin(struct event *e)
{
        struct fault *f = container_of(e, struct fault, event);
        struct broker *b = &world.brokers[f->broker], *controller = active_controller();

        trace("FAULT: %s of broker %d (other: %d)", fault_names[f->kind], (int)f->broker, (int)f->other);
        f->began_ms = time_ms;
        event_schedule(e, NULL, f->duration_ms, on_end);
        if (f->kind == FAULT_FREEZE)
                broker_set_frozen(b, true);
        else if (f->kind == FAULT_CRASH || f->kind == FAULT_LOSE_HOST)
                broker_kill(b, f->kind == FAULT_CRASH);
        else if (f->kind == FAULT_EXPIRE && b->runs)
                fake_zk_set_cut_off(b->zk, true);
        else if (f->kind == FAULT_LAG)
                begin_lag(f);
        else if (f->kind == FAULT_FAILOVER)
                delete_controller_znode();
        else if (f->kind == FAULT_LOSE_RESPONSE && controller)
                fake_zk_lose_next_response(controller->zk);
}

void fault_schedule(struct fault *f, int64_t delay_ms)
{
        if (world.repaired_ms == NEVER)
                event_schedule(&f->event, NULL, delay_ms, on_begin);
}

void faults_repair(void)
{
        trace("REPAIR");
        world.repaired_ms = time_ms;
        for (struct fault *f = world.faults; f < world.faults + world.n_faults; f++) {
                event_cancel(&f->event);
                if (fault_is_active(f))
                        on_end(&f->event);
        }
}
