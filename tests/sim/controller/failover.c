/* When the judge requires the longest log to lead: whenever the leader's session has ended, and the broker
 * with that log is a member of the ISR that the controller can ask. */
#include <string.h>

#include "world.h"

#define ASKING_MS 1000 /* a request that a fault has interrupted is repeated by then */

static int64_t unregistered_ms[BROKERS_MAX + 1], placed_ms[PARTITIONS_MAX], written_ms[PARTITIONS_MAX];

void failover_reset(void)
{
        memset(unregistered_ms, 0, sizeof(unregistered_ms));
        memset(placed_ms, 0, sizeof(placed_ms));
}

void failover_on_unregistered(int32_t broker)
{
        unregistered_ms[broker] = time_ms;
}

void failover_on_placement(int32_t partition, const struct placement *to)
{
        written_ms[partition] = time_ms;
        if (to->leader != judge_placement(partition)->leader)
                placed_ms[partition] = time_ms;
}

static bool can_be_asked(const struct broker *b, int64_t since_ms)
{
        const struct broker *controller = active_controller();

        /* A process that has replaced the member may have lost records, and one that exits cannot lead. */
        if (!controller || !b->runs || b->epoch < 0 || b->is_stopping || b->cluster_stops ||
            unregistered_ms[b->id] >= since_ms - ASKING_MS)
                return false;
        for (const struct fault *f = world.faults; f < world.faults + world.n_faults; f++) {
                bool is_paused =
                        f->kind == FAULT_FREEZE && (f->broker == b->id || f->broker == controller->id);

                if (f->began_ms <= time_ms && f->ended_ms >= since_ms - ASKING_MS &&
                    (is_paused || fault_breaks_link(f, controller->id, b->id)))
                        return false;
        }
        return !b->has_stepped_down;
}

bool failover_could_save(int32_t partition, const struct broker *survivor, int32_t offset)
{
        const struct placement *old = judge_placement(partition);
        int64_t failed_ms = old->leader > 0 ? unregistered_ms[old->leader] : 0;

        /* While there is no controller, the ISR keeps a member whose session has ended. */
        if (unregistered_ms[survivor->id] >= written_ms[partition])
                return false;
        /* A response that is still on its way to the survivor is in no report. */
        return failed_ms > placed_ms[partition] && ids_contain(old->isr, old->n_isr, survivor->id) &&
               survivor->replicas[partition].log[offset].stored_ms < failed_ms &&
               can_be_asked(survivor, failed_ms);
}
