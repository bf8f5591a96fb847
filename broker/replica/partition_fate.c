/* What fate_core.h needs to know of a partition. */
#include "replica/partition_internal.h"

enum fate partition_fate_locked(const struct partition *p, const struct fate_evidence *e)
{
        return replica_fate(&(struct local_replica){.topic_id = p->topic_id,
                                                    .leader_epoch = p->leader_epoch,
                                                    .leads = p->role == REPLICA_LEADER,
                                                    .follows = p->role == REPLICA_FOLLOWER,
                                                    .is_offline = p->role == REPLICA_OFFLINE,
                                                    .is_blank = p->log && partition_log_is_blank(p->log)},
                            e);
}

enum fate partition_fate(struct partition *p, const struct fate_evidence *e)
{
        pthread_mutex_lock(&p->lock);
        enum fate fate = partition_fate_locked(p, e);
        pthread_mutex_unlock(&p->lock);
        return fate;
}
