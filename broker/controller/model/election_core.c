/* Elections; see the header. Pure. */
#include "controller/model/election_core.h"

#include "controller/model/conditions.h"
#include "controller/model/epoch_core.h"
#include "controller/model/follower_state_core.h"
#include "controller/model/history_core.h"
#include "controller/model/recovery_core.h"
#include "controller/model/successor_core.h"

static const char *const kind_names[N_ELECTION_KINDS] = {
        [ELECTION_NONE] = "none",         [ELECTION_NEW] = "new",
        [ELECTION_OFFLINE] = "offline",   [ELECTION_LEADERLESS] = "leaderless",
        [ELECTION_DRAIN] = "drain",       [ELECTION_SHRINK] = "shrink",
        [ELECTION_REASSIGN] = "reassign", [ELECTION_PREFERRED] = "preferred",
        [ELECTION_RENEW] = "renew",       [ELECTION_UNCLEAN] = "unclean",
        [ELECTION_RECOVERY] = "recovery", [ELECTION_SICK] = "sick",
        [ELECTION_DEMOTED] = "demoted",
};

const char *election_kind_name(enum election_kind k)
{
        return kind_names[k];
}

static const struct election_replica *find(const struct election_input *in, int32_t id)
{
        for (int i = 0; i < in->n_replicas; i++)
                if (in->replicas[i].id == id)
                        return &in->replicas[i];
        return NULL;
}

static bool in_isr(const struct election_input *in, int32_t id)
{
        for (int i = 0; i < in->n_isr; i++)
                if (in->isr[i] == id)
                        return true;
        return false;
}

static bool serves(const struct election_replica *r)
{
        return r && r->alive && !r->bounced;
}

static void keep_isr(const struct election_input *in, struct election_result *ret)
{
        ret->n_isr = 0;
        for (int i = 0; i < in->n_isr && i < ZNODE_MAX_REPLICAS; i++)
                ret->isr[ret->n_isr++] = in->isr[i];
}

/* What a reassignment takes out goes only together with its leadership: as long as one of it leads, for want
 * of anybody else, all stay. */
static bool leaves(const struct election_input *in, const struct election_replica *r, int32_t leader)
{
        const struct election_replica *l = find(in, leader);

        return r->leaving && !(l && l->leaving);
}

/* A sick replica gives way only to a leader that is better. Under a sick leader it is as good as any. */
static bool is_worse(const struct election_input *in, const struct election_replica *r, int32_t leader)
{
        const struct election_replica *l = find(in, leader);

        return r->sick && !(l && l->sick);
}

struct isr_count {
        int32_t replicas, with, without; /* the last two are ISR members, with and without those that drain */
};

static struct isr_count count_isr(const struct election_input *in, int32_t leader)
{
        struct isr_count n = {0};

        for (int i = 0; i < in->n_replicas; i++) {
                const struct election_replica *r = &in->replicas[i];

                if (!r->assigned || r->leaving)
                        continue;
                n.replicas++;
                if (!serves(r) || !in_isr(in, r->id) || is_worse(in, r, leader))
                        continue;
                n.with += !r->draining || !r->mute;
                /* A frozen, dead or lagging broker is about to leave the ISR. */
                n.without += !r->draining && follower_state(r, leader) == FOLLOWER_COPYING;
        }
        return n;
}

static bool needs_draining_under(const struct election_input *in, int32_t leader)
{
        const struct isr_count n = count_isr(in, leader);

        return in->min_isr > 1 && n.without < in->min_isr && n.with >= in->min_isr &&
               n.replicas > in->min_isr;
}

static bool lacks_replicas_under(const struct election_input *in, int32_t leader)
{
        const struct isr_count n = count_isr(in, leader);

        return in->min_isr > 1 && n.without < MIN(in->min_isr, n.replicas);
}

static bool recalls_under(const struct election_input *in, const struct election_replica *r, int32_t leader)
{
        return r && standing_allows(conditions_of_replica(r), USE_JOINS_ISR, IS_DRAINING) &&
               lacks_replicas_under(in, leader);
}

bool election_lacks_replicas(const struct election_input *in)
{
        return lacks_replicas_under(in, in->leader);
}

bool election_recalls(const struct election_input *in, int32_t id)
{
        return recalls_under(in, find(in, id), in->leader);
}

bool election_needs_draining(const struct election_input *in)
{
        return needs_draining_under(in, in->leader);
}

/* An isolated broker may still reach this leader. It learns of a new one only if it hears the controller. */
static bool keeps_copying(const struct election_replica *r, int32_t leader, bool new_leader)
{
        return r->only_isolated && follower_progress(r, leader) == FOLLOWER_COPYING &&
               (!new_leader || r->voice == VOICE_HEARD);
}

/* @r would hold up acks=all until @successor removes it. */
static bool would_stall(const struct election_input *in, const struct election_replica *r, int32_t successor)
{
        const struct election_replica *old = find(in, in->leader);

        if (successor == in->leader || !serves(old) || !election_is_cut_off(r, successor))
                return false;
        /* The successor may be dead instead. A drain has just heard from it, and after other moves the old
         * leader must remain to take over again. */
        return old->draining || (r != old && !old->sick && !old->leaving);
}

/* Does @id stay in the ISR under @leader? A draining follower leaves when it has stopped fetching (R11), or
 * at once when a new leader is written anyway (R15); but not one that is @needed. */
static bool stays(const struct election_input *in, int32_t id, int32_t leader, bool new_leader, bool needed)
{
        const struct election_replica *r = find(in, id);

        if (id == leader)
                return true;
        if (!serves(r) || leaves(in, r, leader) ||
            (is_worse(in, r, leader) && !keeps_copying(r, leader, new_leader)) || would_stall(in, r, leader))
                return false;
        return !r->draining || (needed && r->assigned && !r->mute) || !(new_leader || r->stopped) ||
               recalls_under(in, r, leader);
}

/* The leader itself is always kept: the ISR never gets empty (R22, KAFKA-5083). */
static void shrink_isr(const struct election_input *in, int32_t leader, bool new_leader,
                       struct election_result *ret)
{
        bool needed = needs_draining_under(in, leader);

        ret->n_isr = 0;
        for (int i = 0; i < in->n_isr && i < ZNODE_MAX_REPLICAS; i++)
                if (stays(in, in->isr[i], leader, new_leader, needed))
                        ret->isr[ret->n_isr++] = in->isr[i];
}

/* A new partition starts with every live replica in sync (all are empty). A draining or sick broker is used
 * only when there is nobody else. */
static void decide_new(const struct election_input *in, struct election_result *ret)
{
        static const unsigned tolerated[] = {0, IS_SICK, ~0U};

        for (size_t pass = 0; pass < ARRAY_SIZE(tolerated) && ret->n_isr == 0; pass++)
                for (int i = 0; i < in->n_replicas && ret->n_isr < ZNODE_MAX_REPLICAS; i++) {
                        const struct election_replica *r = &in->replicas[i];

                        if (standing_allows(conditions_of_replica(r), USE_LEADS_NEW, tolerated[pass]))
                                ret->isr[ret->n_isr++] = r->id;
                }
        if (ret->n_isr == 0)
                return; /* stays new until a replica's broker comes */
        ret->kind = ELECTION_NEW;
        ret->leader = ret->isr[0];
        for (int i = 1; i < ret->n_isr; i++)
                if (find(in, ret->isr[i])->rank < find(in, ret->leader)->rank)
                        ret->leader = ret->isr[i];
        ret->leader_epoch = 0;
}

static bool recover(const struct election_input *in, struct election_result *ret)
{
        static const enum election_kind kinds[] = {
                [RECOVERY_TRUSTED] = ELECTION_OFFLINE,
                [RECOVERY_COMPARED] = ELECTION_RECOVERY,
                [RECOVERY_SALVAGED] = ELECTION_RECOVERY,
                [RECOVERY_FORCED] = ELECTION_UNCLEAN,
        };
        struct recovery recovery;

        recovery_decide(in, &recovery);
        ret->reports_due = recovery.verdict == RECOVERY_REPORTS_DUE;
        if (!recovery.leader)
                return false;
        ret->kind = kinds[recovery.verdict];
        ret->new_history = recovery.verdict == RECOVERY_SALVAGED || recovery.verdict == RECOVERY_FORCED;
        ret->leader = recovery.leader->id;
        ret->leader_epoch = epoch_before_recovery(in, ret->leader, recovery.highest_epoch);
        if (recovery.verdict == RECOVERY_TRUSTED && in_isr(in, ret->leader)) {
                shrink_isr(in, ret->leader, true, ret);
        } else {
                ret->isr[0] = ret->leader;
                ret->n_isr = 1;
        }
        return true;
}

static void decide_offline(const struct election_input *in, struct election_result *ret)
{
        /* A bounced replica may have lost its tail, and is left to recovery. */
        const struct election_replica *r = choose_successor(in, MOVE_FOR_LOST_LEADER).replica;

        if (r) {
                ret->kind = ELECTION_OFFLINE;
                ret->leader = r->id;
                shrink_isr(in, r->id, true, ret);
                return;
        }
        if (recover(in, ret))
                return;
        /* The ISR stays as it is: every member has received all that was committed, and none of them
         * could have committed anything since (KAFKA-708, KAFKA-5083). */
        if (in->leader != -1) {
                ret->kind = ELECTION_LEADERLESS;
                ret->leader = -1;
        }
}

const struct election_replica *election_drain_candidate(const struct election_input *in,
                                                        const struct election_replica **ret_silent)
{
        const struct successor s = choose_successor(in, MOVE_FOR_DEPARTURE);

        if (ret_silent)
                *ret_silent = s.unheard;
        return s.replica;
}

const struct election_replica *election_preferred(const struct election_input *in)
{
        return choose_successor(in, MOVE_FOR_PREFERENCE).replica;
}

/* An isolated leader still has a follower, and the replicas beyond the broken links are too few to take
 * writes. Electing @candidate would then only lose the records that it could not copy. */
static bool has_better_side(const struct election_input *in, const struct election_replica *candidate)
{
        int32_t beside = 0, beyond = 0;

        for (const struct election_replica *r = in->replicas; r < in->replicas + in->n_replicas; r++) {
                if (r->id == in->leader || !serves(r) || !in_isr(in, r->id))
                        continue;
                if (!election_is_cut_off(r, in->leader) && election_is_cut_off(r, candidate->id))
                        beside++;
                else
                        beyond++;
        }
        return election_is_cut_off(candidate, in->leader) && beside > 0 && beyond < in->min_isr;
}

/* Who takes over from a leader that serves; NULL: it stays. The order is the order of importance. */
static const struct election_replica *successor(const struct election_input *in,
                                                const struct election_replica *leader,
                                                enum election_kind *ret_kind)
{
        const struct election_replica *r;

        if (leader->draining || leader->leaving) {
                *ret_kind = leader->draining ? ELECTION_DRAIN : ELECTION_REASSIGN;
                r = election_drain_candidate(in, NULL);
                if (r)
                        return r;
        }
        r = leader->sick ? choose_successor(in, MOVE_FOR_SICK_LEADER).replica : NULL;
        if (r && leader->only_isolated && has_better_side(in, r))
                return NULL;
        if (r) {
                *ret_kind = ELECTION_SICK;
                return r;
        }
        r = choose_successor(in, MOVE_FOR_DEMOTION).replica;
        if (r) {
                *ret_kind = ELECTION_DEMOTED;
                return r;
        }
        *ret_kind = ELECTION_PREFERRED;
        r = in->prefer ? election_preferred(in) : NULL;
        return r != leader ? r : NULL;
}

/* A leader that its followers cannot reach may have removed them from the ISR before it stepped down, and
 * they can never rejoin it. */
static bool replace_unresponsive(const struct election_input *in, const struct election_replica *leader,
                                 struct election_result *ret)
{
        const struct election_replica *r;

        if (!election_is_unresponsive(leader))
                return false;
        r = recovery_eligible_successor(in);
        if (!r)
                return false;
        ret->kind = ELECTION_SICK;
        ret->leader = ret->isr[0] = r->id;
        ret->n_isr = 1;
        return true;
}

static void decide_alive(const struct election_input *in, const struct election_replica *leader,
                         struct election_result *ret)
{
        enum election_kind kind = ELECTION_NONE;
        const struct election_replica *target = in->stay ? NULL : successor(in, leader, &kind);

        if (target) {
                ret->kind = kind;
                ret->leader = target->id;
                shrink_isr(in, target->id, true, ret);
                return;
        }
        if (replace_unresponsive(in, leader, ret))
                return;
        shrink_isr(in, in->leader, false, ret);
        if (ret->n_isr != in->n_isr)
                ret->kind = ELECTION_SHRINK;
        else if (in->renew || eligibility_outdated(in))
                ret->kind = ELECTION_RENEW;
}

void election_decide(const struct election_input *in, struct election_result *ret)
{
        const struct election_replica *leader = find(in, in->leader);
        const enum history_verdict history = history_judge(in);

        *ret = (struct election_result){
                .kind = ELECTION_NONE, .leader = in->leader, .leader_epoch = in->leader_epoch};
        if (history == HISTORY_LOST) {
                history_reset(in, ret);
                return;
        }
        if (!in->has_state) {
                ret->reports_due = history == HISTORY_REPORTS_DUE;
                if (!ret->reports_due)
                        decide_new(in, ret);
                eligibility_update(in, ret);
                return;
        }
        keep_isr(in, ret);
        if (in->leader >= 0 && serves(leader))
                decide_alive(in, leader, ret);
        else
                decide_offline(in, ret);
        if (ret->kind != ELECTION_NONE)
                ret->leader_epoch++;
        eligibility_update(in, ret);
}
