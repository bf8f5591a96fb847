#include "replica/read_replica_core.h"

int32_t read_replica_select(const struct leader *l, struct near_brokers near, int64_t offset)
{
        const struct leader_replica *best = NULL;

        if (is_near(near, l->self))
                return l->self;
        for (int32_t i = 0; i < l->n_replicas; i++) {
                const struct leader_replica *r = &l->replicas[i];

                /* Any other replica would send the consumer straight back. */
                if (!r->in_isr || !r->assigned || !is_near(near, r->id) || offset < r->log_start ||
                    offset > r->leo)
                        continue;
                if (!best || r->leo > best->leo)
                        best = r;
        }
        return best ? best->id : l->self;
}
