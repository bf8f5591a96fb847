#include "replica/last_records.h"

#include <errno.h>
#include <string.h>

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

static bool is_left_with_records(struct partition *p)
{
        bool is_left;

        pthread_mutex_lock(&p->lock);
        is_left = p->role == REPLICA_LEADER && transfer_exceeds_eligible(&p->transfer, &p->leader);
        pthread_mutex_unlock(&p->lock);
        return is_left;
}

int last_records_list(struct replica_manager *m, struct arena *a, struct controlled_shutdown_request *req)
{
        struct replica_snapshot s;
        int r = replica_snapshot(m, &s);

        if (r < 0)
                return r;
        req->uncopied.n = 0;
        req->uncopied.items = WIRE_NEW(a, controlled_shutdown_partition, s.n + 1);
        r = req->uncopied.items ? 0 : -ENOMEM;
        for (size_t i = 0; i < s.n && r == 0; i++) {
                struct partition *p = s.items[i];
                const char *topic;

                if (!is_left_with_records(p))
                        continue;
                topic = arena_strndup(a, p->topic, strlen(p->topic));
                if (topic)
                        req->uncopied.items[req->uncopied.n++] =
                                (struct controlled_shutdown_partition){wire_str(topic), p->index};
                else
                        r = -ENOMEM;
        }
        replica_snapshot_free(&s);
        return r;
}

bool last_records_are_counted(struct replica_manager *m)
{
        return atomic_load(&m->env.cluster_stops);
}

int64_t last_records_abandoned(struct replica_manager *m)
{
        return atomic_load(&m->abandoned);
}
