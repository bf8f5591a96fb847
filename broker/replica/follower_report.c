#include "replica/follower_report.h"

#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "replica/replica_internal.h"
#include "stop/copying_core.h"

struct tally {
        struct sighting_poll poll;
        int64_t complete;
        struct buf behind; /* struct lagging_follower */
};

static int add_follower(const struct partition *p, struct leader_replica *f, struct tally *t)
{
        const struct lagging_follower entry = {p->topic_id, p->index, f->id};

        if (sighting_update(&f->sighting, &t->poll, p->leader.leo, f->leo))
                return buf_append(&t->behind, &entry, sizeof(entry));
        t->complete = MIN(t->complete, f->sighting.passed);
        return 0;
}

static int add_partition(struct partition *p, struct tally *t)
{
        int r = 0;

        /* A follower holds the lock while it writes, and a slow write must not silence the whole broker. Only
         * this thread makes a replica the leader. */
        if (__atomic_load_n(&p->role, __ATOMIC_RELAXED) != REPLICA_LEADER)
                return 0;
        pthread_mutex_lock(&p->lock);
        for (int32_t i = 0; r == 0 && p->role == REPLICA_LEADER && i < p->leader.n_replicas; i++) {
                struct leader_replica *f = &p->leader.replicas[i];

                /* The controller may have accepted a proposal already. */
                if (f->id != p->leader.self && (f->in_isr || f->in_proposal))
                        r = add_follower(p, f, t);
        }
        pthread_mutex_unlock(&p->lock);
        return r;
}

static int add_all(struct replica_manager *m, struct tally *t)
{
        struct replica_snapshot all;
        int r = replica_snapshot(m, &all);

        if (r < 0)
                return r;
        for (size_t i = 0; r == 0 && i < all.n; i++)
                r = add_partition(all.items[i], t);
        replica_snapshot_free(&all);
        return r;
}

static int fill_report(const struct tally *t, struct arena *a, struct follower_report *ret)
{
        size_t n = t->behind.len / sizeof(struct lagging_follower);
        struct lagging_follower *items = arena_alloc(a, n + 1, sizeof(*items));

        if (!items)
                return -ENOMEM;
        if (n > 0)
                memcpy(items, t->behind.data, t->behind.len);
        *ret = (struct follower_report){.limit_ms = (int32_t)t->poll.limit_ms,
                                        .complete = t->complete,
                                        .behind = {items, (int32_t)n}};
        return 0;
}

int follower_report_make(struct replica_manager *m, int64_t roll_call, struct arena *a,
                         struct follower_report *ret)
{
        struct tally t = {.poll = {.roll_call = roll_call,
                                   .limit_ms = copying_limit_ms(m->options.replica_fetch_wait_max_ms),
                                   .now_ms = clock_mono_ms()},
                          .complete = roll_call};
        int r;

        buf_init(&t.behind, 0);
        r = add_all(m, &t) ?: fill_report(&t, a, ret);
        if (t.complete < roll_call || t.behind.len > 0) {
                atomic_fetch_add(&m->follower_prompts, 1);
                (void)purgatory_check(&m->followers_key);
        }
        buf_done(&t.behind);
        return r;
}
