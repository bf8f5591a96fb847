#include "controller/model/successor_core.h"

#include "controller/model/conditions.h"
#include "controller/model/follower_state_core.h"
#include "controller/model/tail_core.h"

struct choice {
        const struct election_input *in;
        const struct election_replica *leader; /* NULL: the partition has none */
        enum move_need need;
};

/* How many live members of the ISR could not fetch from @candidate. */
static int count_lost_links(const struct election_input *in, const struct election_replica *candidate)
{
        int n = 0;

        for (const struct election_replica *r = in->replicas; r < in->replicas + in->n_replicas; r++)
                n += election_is_cut_off(r, candidate->id) && r->alive &&
                     ids_contain(in->isr, in->n_isr, r->id);
        return n;
}

static bool may(const struct election_replica *r, enum replica_use use, unsigned tolerated)
{
        return standing_allows(conditions_of_replica(r), use, tolerated);
}

/* Only a member of the ISR has every committed record. */
static bool is_acceptable(const struct choice *c, const struct election_replica *r)
{
        /* A fault that all replicas share must neither block a stop nor make leadership circle. */
        bool shares_fault = c->leader && c->leader->sick;
        bool takes_over = r != c->leader && may(r, USE_TAKES_OVER, IS_SICK | IS_UNHEARD);

        if (!ids_contain(c->in->isr, c->in->n_isr, r->id))
                return false;
        switch (c->need) {
        case MOVE_FOR_PREFERENCE:
                return r == c->in->replicas && may(r, USE_REGAINS_LEADERS, IS_SICK) &&
                       (!r->sick || shares_fault);
        case MOVE_FOR_DEMOTION: /* among replicas of one rank, leadership would circle */
                return takes_over && !r->sick && c->leader && r->rank < c->leader->rank;
        case MOVE_FOR_SICK_LEADER:
                return takes_over && !r->sick;
        case MOVE_FOR_DEPARTURE:
                return takes_over && (!r->sick || shares_fault);
        case MOVE_FOR_LOST_LEADER:
                /* A sick or leaving leader is better than none. A draining one may have stopped following, so
                 * it needs a report. */
                return may(r, USE_LEADS, IS_SICK | IS_LEAVING | (tail_is_known(r) ? IS_DRAINING : 0));
        }
        return false;
}

/* Whether another candidate has reported records that electing @r would lose. A sick one does not count
 * against a sound one, because it may be unable to serve them. */
static bool is_outrun(const struct choice *c, const struct election_replica *r)
{
        for (const struct election_replica *o = c->in->replicas; o < c->in->replicas + c->in->n_replicas; o++)
                if (tail_is_longer(o, r) && is_acceptable(c, o) && (!o->sick || r->sick))
                        return true;
        return false;
}

/* A follower that a roll call did not await may lack records. That is only a doubt if the transfer can wait
 * for it, which it cannot after a SIGTERM. */
static enum follower_state ranked_state(const struct choice *c, const struct election_replica *r)
{
        enum follower_state state = follower_state(r, c->in->leader);
        bool is_exiting = c->leader && c->leader->draining && !c->leader->recallable;
        bool can_wait = c->need == MOVE_FOR_DEPARTURE && !is_exiting;

        /* A failover has compared the logs, so it needs no estimate of them. */
        if (c->need == MOVE_FOR_LOST_LEADER && state != FOLLOWER_SILENT)
                return FOLLOWER_COPYING;
        return state == FOLLOWER_LAGGING && r->has_time && can_wait ? FOLLOWER_DOUBTFUL : state;
}

static bool is_better(const struct choice *c, const struct election_replica *a,
                      const struct election_replica *b)
{
        enum follower_state state_a = ranked_state(c, a), state_b = ranked_state(c, b);

        if (a->sick != b->sick)
                return b->sick;
        /* It would have to pass the partition on. */
        if (a->draining != b->draining)
                return b->draining;
        /* A reassignment is about to delete a leaving replica. */
        if (a->leaving != b->leaving)
                return b->leaving;
        /* An election without a transfer loses what the successor lacks, and a transfer waits for it. */
        if (state_a != state_b && MIN(state_a, state_b) < FOLLOWER_DOUBTFUL)
                return state_a > state_b;
        /* A leader that its followers cannot reach may fall below min.insync.replicas. */
        if (count_lost_links(c->in, a) != count_lost_links(c->in, b))
                return count_lost_links(c->in, a) < count_lost_links(c->in, b);
        if (a->rank != b->rank)
                return a->rank < b->rank;
        /* A doubt is no evidence against a demotion, because the transfer waits for the successor. */
        if (state_a != state_b)
                return state_a > state_b;
        if (c->need == MOVE_FOR_LOST_LEADER)
                return false;
        /* The leader is about to stop, and may take the only sound copy with it. */
        if (a->unverified != b->unverified)
                return b->unverified;
        /* A pending move keeps its successor, unless that one lags and another has not been tried. */
        if (a->slow != b->slow)
                return b->slow;
        if (a->announced != b->announced)
                return a->announced;
        return a->leaders < b->leaders;
}

/* Whether @a is the more useful one to wait for. */
static bool is_more_promising(const struct election_replica *a, const struct election_replica *b)
{
        return a->sick != b->sick ? b->sick : a->voice < b->voice;
}

static bool waits_for(const struct election_replica *unheard, const struct election_replica *best)
{
        if (unheard->sick != best->sick)
                return best->sick;
        /* It may respond in a moment, and the first broker to respond would otherwise get every partition. */
        return unheard->voice == VOICE_ASKED;
}

/* The old leader stays a follower, so a move across a broken link would stall writes that work now. */
static bool crosses_broken_link(const struct election_replica *leader, const struct election_replica *r)
{
        return leader && leader->alive && !leader->bounced &&
               (follower_has_broken_link(r, leader->id) || election_is_cut_off(leader, r->id));
}

struct successor choose_successor(const struct election_input *in, enum move_need need)
{
        const struct election_replica *best = NULL, *unheard = NULL;
        /* A failover has had its responses, and a preference has one candidate, for which moves.c waits. */
        bool needs_response = need != MOVE_FOR_LOST_LEADER && need != MOVE_FOR_PREFERENCE;
        bool is_optional = need == MOVE_FOR_PREFERENCE || need == MOVE_FOR_DEMOTION;
        struct choice c = {.in = in, .need = need};

        for (int i = 0; i < in->n_replicas; i++)
                if (in->replicas[i].id == in->leader)
                        c.leader = &in->replicas[i];
        for (int i = 0; i < in->n_replicas; i++) {
                const struct election_replica *r = &in->replicas[i];

                if (!is_acceptable(&c, r) || is_outrun(&c, r))
                        continue;
                if (needs_response && r->voice != VOICE_HEARD)
                        unheard = !unheard || is_more_promising(r, unheard) ? r : unheard;
                else if (!best || is_better(&c, r, best))
                        best = r;
        }
        if (!best || (unheard && waits_for(unheard, best)))
                return (struct successor){.unheard = unheard};
        return (struct successor){.replica =
                                          is_optional && crosses_broken_link(c.leader, best) ? NULL : best};
}
