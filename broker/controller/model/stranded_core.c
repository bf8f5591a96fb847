#include "controller/model/stranded_core.h"

#include <assert.h>

static bool is_beyond(const struct election_replica *leader, const struct election_replica *r)
{
        return election_is_cut_off(r, leader->id) && election_has_lost(leader, r->id);
}

static bool reaches_other_followers(const struct election_input *in, const struct election_replica *r)
{
        for (const struct election_replica *o = in->replicas; o < in->replicas + in->n_replicas; o++)
                if (o->id != in->leader && o->alive && election_is_cut_off(r, o->id))
                        return false;
        return true;
}

bool leader_is_stranded(const struct election_input *in, const struct election_replica *leader)
{
        int32_t beside = 0, beyond = 0; /* the first includes the leader */

        assert(leader->id == in->leader);
        for (const struct election_replica *r = in->replicas; r < in->replicas + in->n_replicas; r++) {
                if (!r->assigned || !r->alive)
                        continue;
                if (is_beyond(leader, r))
                        beyond += !r->sick && reaches_other_followers(in, r);
                else
                        beside++;
        }
        /* A move loses the acks=1 records since the break, so it must be the only way to restore acks=all. */
        return beside < in->min_isr && beyond >= in->min_isr;
}
