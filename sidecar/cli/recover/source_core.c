#include "cli/recover/source_core.h"

#include <assert.h>
#include <errno.h>

enum side { SIDE_UNKNOWN, SIDE_LOST, SIDE_BRANCH };

static const struct broker_backup *find(const struct source_input *in, int32_t broker)
{
        for (size_t i = 0; i < in->n_backups; i++)
                if (in->backups[i].broker == broker)
                        return &in->backups[i];
        return NULL;
}

/* The other backups are ZooKeeper's own past, whatever their dates. */
static bool is_candidate(const struct broker_backup *b)
{
        return backup_proves_loss(b->standing);
}

/* Neither broker knows of the other's last step: they have run on different restores. */
static bool ran_apart(const struct broker_backup *a, const struct broker_backup *b)
{
        const struct lineage *x = &a->backup.lineage, *y = &b->backup.lineage;

        return a->standing == ZOOKEEPER_BEHIND && b->standing == ZOOKEEPER_BEHIND && x->writers &&
               y->writers && !lineage_includes(x, &y->head) && !lineage_includes(y, &x->head);
}

/* Only the candidate with the longest lineage can include all others. */
static const struct broker_backup *furthest_candidate(const struct source_input *in)
{
        const struct broker_backup *best = NULL;

        for (const struct broker_backup *b = in->backups; b < in->backups + in->n_backups; b++)
                if (is_candidate(b) &&
                    (!best || b->backup.lineage.head.number > best->backup.lineage.head.number))
                        best = b;
        return best;
}

static const struct broker_backup *find_rival(const struct source_input *in, const struct broker_backup *best)
{
        for (const struct broker_backup *b = in->backups; b < in->backups + in->n_backups; b++)
                if (is_candidate(b) && (!backup_includes(&best->backup, &b->backup) || ran_apart(best, b)))
                        return b;
        return NULL;
}

static bool includes_zookeeper(const struct source_input *in, const struct broker_backup *b)
{
        /* ZooKeeper dates from before the first lineage, and no broker has recorded a change there since. */
        bool is_unrecorded_past = in->present->lineage.change.number == 0 && b->standing == ZOOKEEPER_BEHIND;

        return in->zookeeper_is_empty || is_unrecorded_past || backup_includes(&b->backup, in->present);
}

/* Each broker extends the lineage before it registers. */
static bool has_branch(const struct source_input *in, const struct broker_backup *lost)
{
        for (const struct broker_backup *b = in->backups; b < in->backups + in->n_backups; b++)
                if (ran_apart(lost, b))
                        return true;
        return !in->zookeeper_is_empty && in->present->lineage.writers &&
               !lineage_includes(&lost->backup.lineage, &in->present->lineage.head);
}

static void choose_by_ancestry(const struct source_input *in, struct source *s)
{
        s->rival = find_rival(in, s->from);
        if (!s->rival && includes_zookeeper(in, s->from))
                return;
        if (!s->rival && backup_includes(in->present, &s->from->backup))
                s->from = NULL; /* only partition states were lost, and the branch has made changes */
        else
                s->diverged = true;
}

int source_choose(const struct source_input *in, struct source *ret)
{
        const struct broker_backup *chosen = find(in, in->choice), *furthest = furthest_candidate(in);
        const struct broker_backup *lost = chosen && is_candidate(chosen) ? chosen : furthest;
        struct source s = {.in = in, .from = lost};

        if (in->choice != NO_CHOICE && !chosen)
                return -ENOENT;
        if (lost) {
                s.lost = lost;
                s.has_branch = has_branch(in, lost);
        }
        if (chosen && !is_candidate(chosen))
                s.from = NULL; /* ZooKeeper has that backup's content, or a later one */
        else if (!chosen && lost)
                choose_by_ancestry(in, &s);
        assert(!s.diverged || (s.from && !chosen));
        *ret = s;
        return 0;
}

/* --- replicas --- */

static enum side side_of(const struct source *s, int32_t broker)
{
        const struct broker_backup *b = find(s->in, broker);

        if (!s->has_branch)
                return SIDE_UNKNOWN;
        /* ZooKeeper shows who has started on it, also without that broker's directories. */
        if (!b)
                return lineage_has_own_step(&s->in->present->lineage, broker, &s->lost->backup.lineage)
                               ? SIDE_BRANCH
                               : SIDE_UNKNOWN;
        /* The branch is a recovery that lacked the lost history, and this broker has not started since. */
        if (s->lost->standing == ZOOKEEPER_INCOMPLETE && b->standing == ZOOKEEPER_RECOVERED)
                return SIDE_UNKNOWN;
        return b->standing == s->lost->standing && !ran_apart(s->lost, b) ? SIDE_LOST : SIDE_BRANCH;
}

bool source_rejects(const struct source *s, int32_t broker)
{
        const enum side side = side_of(s, broker);

        return s->in->choice != NO_CHOICE && side != SIDE_UNKNOWN && side != side_of(s, s->in->choice);
}

static enum side side_of_replica(const struct source *s, const struct source_partition *p, int32_t broker)
{
        const enum side side = side_of(s, broker);

        for (size_t i = 0; side == SIDE_LOST && i < json_array_size(p->apart); i++)
                if (json_integer_value(json_array_get(p->apart, i)) == broker)
                        return SIDE_BRANCH;
        return side;
}

static bool is_eligible(const struct znode_state *old, int32_t broker)
{
        for (size_t i = 0; i < old->eligibility.n; i++)
                if (old->eligibility.replicas[i].id == broker)
                        return true;
        return ids_contain(old->isr, (int64_t)old->n_isr, broker);
}

/* Unlike the members of a state that an earlier recovery has written. */
static bool was_in_sync(const struct znode_state *old, int32_t broker)
{
        for (size_t i = 0; i < old->eligibility.n; i++)
                if (old->eligibility.replicas[i].id == broker &&
                    old->eligibility.replicas[i].broker_epoch > 0)
                        return true;
        return old->leader >= 0 && ids_contain(old->isr, (int64_t)old->n_isr, broker);
}

static bool any_lost_broker(const struct source *s, const struct source_partition *p,
                            bool (*condition)(const struct znode_state *old, int32_t broker))
{
        for (const struct broker_backup *b = s->in->backups; b < s->in->backups + s->in->n_backups; b++)
                if (condition(p->old, b->broker) && side_of_replica(s, p, b->broker) == SIDE_LOST)
                        return true;
        return false;
}

static bool has_side(const struct source *s, const struct source_partition *p,
                     const struct znode_assignment *a, enum side side)
{
        for (size_t i = 0; a && i < a->n_replicas; i++)
                if (side_of_replica(s, p, a->replicas[i]) == side)
                        return true;
        return false;
}

static bool involves_side(const struct source *s, const struct source_partition *p, enum side side)
{
        return has_side(s, p, p->planned, side) || has_side(s, p, p->lost, side) ||
               has_side(s, p, p->present, side);
}

/* The branch has reassigned the partition without the records of the lost history. The replica that the plan
 * deletes may be the only one that has them. */
static bool drops_lost_replica(const struct source *s, const struct source_partition *p)
{
        for (size_t i = 0; p->lost && i < p->lost->n_replicas; i++)
                if (side_of_replica(s, p, p->lost->replicas[i]) != SIDE_BRANCH &&
                    !ids_contain(p->planned->replicas, (int64_t)p->planned->n_replicas, p->lost->replicas[i]))
                        return true;
        return false;
}

enum selection { SELECT_ALL, SELECT_LOST, SELECT_LOST_AND_ELIGIBLE, SELECT_BRANCH, SELECT_CONTESTED };

static enum selection select_side(const struct source *s, const struct source_partition *p)
{
        /* Within one history, the controller's comparison of epochs holds. A broker whose side is unknown may
         * belong to the lost one, unless only the branch has the partition. */
        if (!involves_side(s, p, SIDE_BRANCH) ||
            !(involves_side(s, p, SIDE_LOST) || has_side(s, p, p->lost, SIDE_UNKNOWN)))
                return SELECT_ALL;
        if (s->in->choice == NO_CHOICE && drops_lost_replica(s, p))
                return SELECT_CONTESTED;
        /* Nothing is committed without an eligible replica. If the branch still counts on one that has never
         * run there, it has committed nothing, and that replica has the records of the common past. */
        if (!p->old || any_lost_broker(s, p, was_in_sync))
                return SELECT_LOST;
        /* The partition has been waiting since an earlier recovery, so any of those may be the complete one.
         */
        if (any_lost_broker(s, p, is_eligible))
                return SELECT_LOST_AND_ELIGIBLE;
        if (s->in->choice == NO_CHOICE)
                return SELECT_CONTESTED;
        return side_of(s, s->in->choice) == SIDE_LOST ? SELECT_LOST : SELECT_BRANCH;
}

/* A broker whose directories were not given may have the only complete log. */
static bool is_selected(enum selection selection, enum side side, bool eligible)
{
        if (selection == SELECT_ALL || side == SIDE_UNKNOWN)
                return true;
        if (side == SIDE_LOST)
                return selection != SELECT_BRANCH;
        return selection == SELECT_BRANCH || (selection == SELECT_LOST_AND_ELIGIBLE && eligible);
}

static void fill_isr(const struct source *s, const struct source_partition *p, enum selection selection,
                     struct znode_state *ret)
{
        const struct znode_assignment *a = p->planned;

        ret->n_isr = 0;
        for (size_t i = 0; i < MIN(a->n_replicas, (size_t)ZNODE_MAX_REPLICAS); i++)
                if (is_selected(selection, side_of_replica(s, p, a->replicas[i]),
                                p->old && is_eligible(p->old, a->replicas[i])))
                        ret->isr[ret->n_isr++] = a->replicas[i];
}

bool source_select_replicas(const struct source *s, const struct source_partition *p, struct znode_state *ret)
{
        const enum selection selection = select_side(s, p);

        if (selection == SELECT_CONTESTED)
                return false;
        fill_isr(s, p, selection, ret);
        /* The selected side has no planned replica, and a partition without an ISR would never get a leader.
         */
        if (ret->n_isr == 0)
                fill_isr(s, p, SELECT_ALL, ret);
        return true;
}
