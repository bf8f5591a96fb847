#include "controller/model/tail_core.h"

#include <assert.h>

#include "controller/model/conditions.h"

bool tail_is_compared(const struct election_input *in, const struct election_replica *r)
{
        /* Only these may lead. Apache Kafka's brokers cannot report, and a hung one would not. */
        return r->id != in->leader && ids_contain(in->isr, in->n_isr, r->id) &&
               standing_allows(conditions_of_replica(r), USE_LEADS, IS_SICK | IS_LEAVING | IS_DRAINING) &&
               r->reports && !election_is_unresponsive(r);
}

bool tail_wait_continues(struct tail_wait *w, const struct election_input *in, int64_t now_ms)
{
        int n_known = 0, n_due = 0;

        assert(in->leader >= 0);
        for (const struct election_replica *r = in->replicas; r < in->replicas + in->n_replicas; r++) {
                if (!tail_is_compared(in, r))
                        continue;
                n_known += tail_is_known(r);
                n_due += !tail_is_known(r);
        }
        if (n_due == 0 || n_known + n_due < 2)
                return false;
        if (!w->is_open)
                *w = (struct tail_wait){.is_open = true, .until_ms = now_ms + TAIL_PATIENCE_MS};
        /* Brokers with many partitions are all slow, so only the delay behind the first one counts. */
        if (n_known > 0)
                w->until_ms = MIN(w->until_ms, now_ms + TAIL_STRAGGLER_MS);
        return now_ms < w->until_ms;
}

bool tail_is_longer(const struct election_replica *a, const struct election_replica *b)
{
        if (!tail_is_known(a))
                return false;
        /* A member that owes a report may be dead too. Kafka's brokers owe none, and are trusted. */
        if (!tail_is_known(b))
                return b->reports;
        /* The leader of a later epoch has truncated whatever an earlier one has beyond its start. */
        if (a->tail.last_epoch != b->tail.last_epoch && MIN(a->tail.last_epoch, b->tail.last_epoch) >= 0)
                return a->tail.last_epoch > b->tail.last_epoch;
        return a->tail.end_offset > b->tail.end_offset;
}
