#include "controller/model/conditions.h"

#include "controller/model/context.h"
#include "controller/model/follower_state_core.h"

static unsigned when(bool holds, enum replica_condition condition)
{
        return holds ? condition : 0;
}

unsigned conditions_of_broker(const struct ctx_broker *b)
{
        if (!b)
                return IS_OFFLINE;
        return when(b->voice != VOICE_HEARD, IS_UNHEARD) | when(b->rank != RANK_NORMAL, IS_DEMOTED) |
               when(b->health.stepped_down, IS_SICK) | when(b->drain, IS_DRAINING) |
               when(b->released, IS_RELEASED) | when(b->stopping, IS_STOPPING) | when(!b->alive, IS_OFFLINE);
}

bool broker_has_broken_link(const struct ctx_broker *b, int32_t peer)
{
        return follower_has_broken_link(
                &(struct election_replica){.unreachable = &b->unreachable, .unconfirmed = &b->unconfirmed},
                peer);
}

unsigned conditions_of_slot(const struct ctx_partition *p, const struct ctx_slot *s)
{
        return conditions_of_broker(s->broker) | when(p->finishing && s->removing, IS_LEAVING) |
               when(s->damaged, IS_SICK) | when(s->bounced, IS_BOUNCED) | when(s->dir_offline, IS_OFFLINE);
}

unsigned conditions_of_replica(const struct election_replica *r)
{
        return when(r->voice != VOICE_HEARD, IS_UNHEARD) | when(r->rank != RANK_NORMAL, IS_DEMOTED) |
               when(r->leaving, IS_LEAVING) | when(r->sick, IS_SICK) | when(r->bounced, IS_BOUNCED) |
               when(r->draining, IS_DRAINING) | when(r->draining && !r->recallable, IS_RELEASED) |
               when(!r->alive, IS_OFFLINE) | when(!r->assigned, IS_UNASSIGNED);
}
