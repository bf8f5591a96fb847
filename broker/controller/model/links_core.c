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
