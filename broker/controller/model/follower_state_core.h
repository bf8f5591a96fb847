/* What the controller knows of one replica's copying from a leader. Pure.
 *
 * Membership of the ISR does not tell: a follower that has stopped stays there for replica.lag.time.max.ms,
 * and for ever while its partition is idle. */
#pragma once

#include "controller/model/election_core.h"

/* In ascending order of the records with acks=0 or acks=1 that the replica is likely to have. */
enum follower_state {
        FOLLOWER_SILENT,   /* its broker is registered, but does not respond */
        FOLLOWER_CUT_OFF,  /* its link to the leader is broken */
        FOLLOWER_LAGGING,  /* the leader did not see it copying in the last roll call */
        FOLLOWER_DOUBTFUL, /* it cannot reach the leader, which may have died instead */
        FOLLOWER_COPYING,  /* as far as anybody knows */
};

/* Whether @r cannot fetch from @leader although both were running. A dead or frozen leader is unreachable for
 * everybody, so a link counts as broken only if the leader has written about it too. */
static inline bool follower_has_broken_link(const struct election_replica *r, int32_t leader)
{
        return election_is_cut_off(r, leader) &&
               !(r->unconfirmed && health_peers_contain(r->unconfirmed, leader));
}

/* What the brokers report of @r and @leader, whether or not the controller reaches @r. @leader is the
 * partition's leader, alive or not, or a candidate. */
static inline enum follower_state follower_progress(const struct election_replica *r, int32_t leader)
{
        if (r->id == leader)
                return FOLLOWER_COPYING;
        if (follower_has_broken_link(r, leader))
                return FOLLOWER_CUT_OFF;
        if (r->behind)
                return FOLLOWER_LAGGING;
        return election_is_cut_off(r, leader) ? FOLLOWER_DOUBTFUL : FOLLOWER_COPYING;
}

static inline enum follower_state follower_state(const struct election_replica *r, int32_t leader)
{
        return r->voice == VOICE_SILENT ? FOLLOWER_SILENT : follower_progress(r, leader);
}
