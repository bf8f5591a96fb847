#include "replica/last_records.h"

#include "replica/replica_internal.h"

int last_records_update(struct replica_manager *m, bool cluster_stops, int64_t *ret_uncopied)
{
        struct replica_snapshot s;
        int r;

        /* Appends read this under their partition's lock, so each one either sees it or is counted below. */
        atomic_store(&m->env.cluster_stops, cluster_stops);
        if (!cluster_stops) {
                *ret_uncopied = -1;
                return 0;
        }
        r = replica_snapshot(m, &s);
        if (r < 0)
                return r;
        *ret_uncopied = 0;
        for (size_t i = 0; i < s.n; i++) {
                struct partition *p = s.items[i];

                pthread_mutex_lock(&p->lock);
                /* Any replica that has the committed records may start first and lead. */
                if (p->role == REPLICA_LEADER)
                        *ret_uncopied += MAX(p->transfer.unprotected_end - p->hw, INT64_C(0));
                pthread_mutex_unlock(&p->lock);
        }
        replica_snapshot_free(&s);
        return 0;
}

bool last_records_are_counted(struct replica_manager *m)
{
        return atomic_load(&m->env.cluster_stops);
}

int64_t last_records_abandoned(struct replica_manager *m)
{
        return atomic_load(&m->abandoned);
}
