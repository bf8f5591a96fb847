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
                if (p->role == REPLICA_LEADER)
                        *ret_uncopied += transfer_uncopied(&p->transfer, &p->leader);
                pthread_mutex_unlock(&p->lock);
        }
        replica_snapshot_free(&s);
        return 0;
}
