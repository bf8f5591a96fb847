/* The comparison of log tails that precedes a failover. Pure.
 *
 * Every member of an ISR has the committed records, but each may have a different share of those that were
 * written with acks=0 or acks=1. A leader that has failed cannot wait for its successor to catch up, so the
 * controller asks the members where their logs end, and the longest log leads.
 *
 * The partition has no working leader meanwhile. The wait for a silent member is therefore short. */
#pragma once

#include "controller/model/election_core.h"

/* After the first report. It also covers the write, so that a frozen member costs under half a second. */
#define TAIL_STRAGGLER_MS 400
/* For the first report. A member that does not respond could not begin to lead either. */
#define TAIL_PATIENCE_MS 3000

/* Starts zeroed. */
struct tail_wait {
        bool is_open;
        int64_t until_ms;
};

/* Whether the log of @r is compared if the leader of @in fails. */
bool tail_is_compared(const struct election_input *in, const struct election_replica *r);
/* The leader of @in is about to be replaced without a transfer. Returns whether that must wait, until
 * w->until_ms at most. Opens *w when the wait begins. */
bool tail_wait_continues(struct tail_wait *w, const struct election_input *in, int64_t now_ms);
/* Whether @a has reported, and is known or presumed to have records that @b lacks. */
bool tail_is_longer(const struct election_replica *a, const struct election_replica *b);

static inline bool tail_is_known(const struct election_replica *r)
{
        return r->tail.integrity != LOG_UNREPORTED;
}
