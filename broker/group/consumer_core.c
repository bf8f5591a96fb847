/* How the members of a KIP-848 group converge on their targets, and their timeouts. */
#include "group/consumer.h"
#include "group/regex_view.h"

#include <assert.h>

const char *consumer_state_name(const struct consumer *c)
{
        if (map_count(c->members) == 0)
                return "Empty";
        if (c->epoch != c->target_epoch)
                return "Assigning";
        map_for_each (struct consumer_member, m, c->members)
                if (m->progress.state != MEMBER_STABLE || m->progress.epoch != c->target_epoch)
                        return "Reconciling";
        return "Stable";
}

static void start_revocation(struct group *g, struct consumer_member *m)
{
        m->revoke_end_ms = group_env(g)->now_ms + m->metadata.rebalance_timeout_ms;
        group_wake_by(g, m->revoke_end_ms);
}

void consumer_activate(struct group *g)
{
        map_for_each (struct consumer_member, m, g->consumer->members)
                if (m->progress.state == MEMBER_UNREVOKED)
                        start_revocation(g, m);
}

static bool may_own_any(const struct partition_set *owned, struct partition_set set)
{
        return set.n > 0 && (!owned || partition_set_count_common(set, *owned) > 0);
}

/* The member has nothing left to revoke: it enters the target epoch with the partitions that are free. */
static void acquire(struct group *g, const struct consumer_member *m, struct member_progress *next)
{
        next->epoch = g->consumer->target_epoch;
        if (next->epoch != m->progress.epoch)
                next->previous_epoch = m->progress.epoch;
        next->assigned.n = next->revoking.n = 0;
        for (int32_t i = 0; i < m->target.n; i++) {
                const struct partition_id *id = &m->target.items[i].id;
                const struct held_partition *kept = partition_set_find(m->progress.assigned, id);

                if (kept)
                        next->assigned.items[next->assigned.n++] = *kept;
                else if (consumer_count_holders(g, id) ==
                         (partition_set_find(m->progress.revoking, id) != NULL))
                        next->assigned.items[next->assigned.n++] = (struct held_partition){*id, next->epoch};
        }
        next->state = next->assigned.n == m->target.n ? MEMBER_STABLE : MEMBER_UNRELEASED;
}

static void check_step(struct group *g, const struct consumer_member *m, const struct member_progress *next)
{
        assert((next->state == MEMBER_UNREVOKED) == (next->revoking.n > 0));
        assert(next->epoch ==
               (next->state == MEMBER_UNREVOKED ? m->progress.epoch : g->consumer->target_epoch));
        for (int32_t i = 0; i < next->assigned.n; i++) {
                const struct partition_id *id = &next->assigned.items[i].id;

                assert(partition_set_find(m->target, id));
                assert(consumer_count_holders(g, id) == 0 || partition_set_find(m->progress.assigned, id) ||
                       partition_set_find(m->progress.revoking, id));
        }
}

bool consumer_reconcile(struct group *g, struct consumer_member *m, const struct partition_set *owned)
{
        const struct member_progress *now = &m->progress;
        struct member_progress next = {
                .epoch = now->epoch, .previous_epoch = now->previous_epoch, .state = MEMBER_UNREVOKED};
        bool changed;

        if ((now->state == MEMBER_STABLE && now->epoch == g->consumer->target_epoch) ||
            may_own_any(owned, now->revoking))
                return false;
        next.assigned = partition_set_new(g->shard, (size_t)m->target.n);
        next.revoking = partition_set_new(g->shard, (size_t)now->assigned.n);
        if (g->shard->failed)
                return false;
        for (int32_t i = 0; i < now->assigned.n; i++) {
                struct partition_set *to = partition_set_find(m->target, &now->assigned.items[i].id)
                                                   ? &next.assigned
                                                   : &next.revoking;

                to->items[to->n++] = now->assigned.items[i];
        }
        if (may_own_any(owned, next.revoking))
                start_revocation(g, m);
        else
                acquire(g, m, &next);
        check_step(g, m, &next);
        changed = !partition_set_equal(now->assigned, next.assigned);
        if (changed || next.epoch != now->epoch || next.state != now->state)
                consumer_store_progress(g, m, &next);
        return changed;
}

int64_t consumer_session_timeout_ms(const struct group *g, const struct consumer_member *m)
{
        return m->metadata.classic ? m->metadata.classic->session_timeout_ms
                                   : group_env(g)->options.consumer_session_timeout_ms;
}

void consumer_evict(struct group *g, struct consumer_member *m, const char *reason)
{
        consumer_raise_epoch(g, reason, m->id);
        consumer_store_removal(g, m);
}

struct deadline {
        int64_t ms;
        const char *reason;
};

static struct deadline next_deadline(const struct consumer_member *m)
{
        struct deadline d = {m->session.end_ms, "session timeout"};

        if (m->progress.state == MEMBER_UNREVOKED && m->revoke_end_ms < d.ms)
                d = (struct deadline){m->revoke_end_ms,
                                      "partitions not revoked within the rebalance timeout"};
        if (m->metadata.classic && m->step_end_ms > 0 && m->step_end_ms < d.ms)
                d = (struct deadline){m->step_end_ms,
                                      "no JoinGroup or SyncGroup within the rebalance timeout"};
        return d;
}

void consumer_on_timer(struct group *g)
{
        regex_views_continue(g);
        map_for_each (struct consumer_member, m, g->consumer->members) {
                const struct deadline d = next_deadline(m);

                if (d.ms > group_env(g)->now_ms) {
                        group_wake_by(g, d.ms);
                        continue;
                }
                group_env(g)->expired_members++;
                consumer_evict(g, m, d.reason);
        }
}
