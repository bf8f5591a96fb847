#include "controller/model/links_core.h"

static bool is_in_sync(const struct election_input *in, const struct election_replica *r)
{
        for (int i = 0; i < in->n_isr; i++)
                if (in->isr[i] == r->id)
                        return r->alive;
        return false;
}

bool link_is_broken(const struct election_replica *a, const struct election_replica *b)
{
        return election_is_cut_off(a, b->id) || election_is_cut_off(b, a->id);
}

int links_lost_under(const struct election_input *in, const struct election_replica *successor)
{
        int n = 0;

        for (const struct election_replica *r = in->replicas; r < in->replicas + in->n_replicas; r++)
                n += election_is_cut_off(r, successor->id) && is_in_sync(in, r);
        return n;
}

bool link_prevents_transfer(const struct election_replica *leader, const struct election_replica *r)
{
        /* A sick leader must go in any case, and a silent one is unreachable because it is paused. */
        return leader && !leader->sick && leader->voice != VOICE_SILENT && election_is_cut_off(r, leader->id);
}

bool links_prevent_transfer(const struct election_input *in)
{
        const struct election_replica *const end = in->replicas + in->n_replicas, *leader = in->replicas;

        while (leader < end && leader->id != in->leader)
                leader++;
        for (const struct election_replica *r = in->replicas; leader < end && r < end; r++)
                if (is_in_sync(in, r) && link_prevents_transfer(leader, r))
                        return true;
        return false;
}
