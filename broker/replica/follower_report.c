#include "replica/follower_report.h"

#include "base/clock.h"
#include "replica/follower_report_core.h"
#include "replica/replica_internal.h"

static int add_partition(struct partition *p, enum tally_pass pass, struct follower_tally *t)
{
        int r = 0;

        /* A follower holds the lock while it writes, and a slow write must not silence the whole broker. Only
         * this thread makes a replica the leader. */
        if (__atomic_load_n(&p->role, __ATOMIC_RELAXED) != REPLICA_LEADER)
                return 0;
        pthread_mutex_lock(&p->lock);
        if (p->role == REPLICA_LEADER)
                r = follower_tally_add(t, pass, &p->topic_id, p->index, &p->leader, &p->window.uncommitted);
        pthread_mutex_unlock(&p->lock);
        return r;
}

static int add_all(struct replica_manager *m, struct follower_tally *t)
{
        struct replica_snapshot all;
        int r = replica_snapshot(m, &all);

        if (r < 0)
                return r;
        for (enum tally_pass pass = 0; pass < N_TALLY_PASSES; pass++)
                for (size_t i = 0; r == 0 && i < all.n; i++)
                        r = add_partition(all.items[i], pass, t);
        replica_snapshot_free(&all);
        return r;
}

int follower_report_make(struct replica_manager *m, int64_t roll_call, struct arena *a,
                         struct follower_report *ret)
{
        cleanup_with(follower_tally_done) struct follower_tally t = {0};
        int r;

        follower_tally_init(
                &t,
                &(struct sighting_poll){.roll_call = roll_call,
                                        .limit_ms = copying_limit_ms(m->options.replica_fetch_wait_max_ms),
                                        .now_ms = clock_mono_ms()},
                metadata_cache_find_draining(m->metadata));
        r = add_all(m, &t) ?: follower_tally_report(&t, a, ret);
        if (follower_tally_awaits_fetches(&t)) {
                atomic_fetch_add(&m->follower_prompts, 1);
                (void)purgatory_check(&m->followers_key);
        }
        return r;
}
