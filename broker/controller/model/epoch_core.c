#include "controller/model/epoch_core.h"

#include <assert.h>

int32_t epoch_before_recovery(const struct election_input *in, int32_t leader, int32_t highest)
{
        int32_t n_assigned = 0, turn = 0, block = MAX(highest, 0) / EPOCH_BLOCK + 2;
        bool all_online = true;

        /* By broker ID, because the order of an assignment changes more often than its members. */
        for (const struct election_replica *r = in->replicas; r < in->replicas + in->n_replicas; r++) {
                n_assigned += r->assigned;
                turn += r->assigned && r->id < leader;
                all_online &= r->alive || !r->assigned;
        }
        /* Each broker has checked ZooKeeper against its backup before it registered. */
        if (all_online)
                return highest;
        /* A broker that crashes for weeks must not use up the epochs. */
        if (highest > ZNODE_MAX_EPOCH / 4 || turn >= n_assigned)
                return highest;
        while (block % n_assigned != turn)
                block++;
        assert(block * EPOCH_BLOCK > highest + EPOCH_BLOCK);
        return block * EPOCH_BLOCK - 1;
}
