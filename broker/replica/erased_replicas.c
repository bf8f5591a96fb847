#include "replica/erased_replicas.h"

#include "replica/replica_fate.h"

static int stop_in_topic(struct replica_manager *m, const struct update_metadata_request_topic_state *t)
{
        struct fate_evidence e = {.news = NEWS_TOPIC_ERASED, .topic_id = t->topic_id};
        bool is_live = false;

        for (int32_t i = 0; i < t->partition_states.n; i++) {
                const struct update_metadata_request_partition_state *s = &t->partition_states.items[i];

                is_live |= s->leader != LEADER_DELETED;
                if (s->leader == LEADER_DELETED) /* it fails only if it is offline, and serves nothing */
                        (void)replica_settle(m, t->topic_name, s->partition_index, -1, &e);
        }

        /* No client could read what the old leaders accept. The new topic may have fewer partitions. */
        bool is_replaced = is_live && !uuid_is_zero(&t->topic_id) &&
                           metadata_cache_topic_id(m->metadata, t->topic_name, &e.topic_id) &&
                           !uuid_is_zero(&e.topic_id) && !uuid_equal(&e.topic_id, &t->topic_id);

        return is_replaced ? replica_settle_topic(m, t->topic_name, &e) : 0;
}

int erased_replicas_stop(struct replica_manager *m, const struct update_metadata_request *req)
{
        int r = 0;

        for (int32_t i = 0; r == 0 && i < req->topic_states.n; i++)
                r = stop_in_topic(m, &req->topic_states.items[i]);
        return r;
}

int32_t erased_replica_next_epoch(struct partition *p, const struct partition_assignment *a)
{
        pthread_mutex_lock(&p->lock);
        int32_t known = p->leader_epoch;
        pthread_mutex_unlock(&p->lock);

        bool may_be_overtaken = known == a->leader_epoch && a->leader >= 0;

        return may_be_overtaken || known == INT32_MAX ? 0 : known + 1;
}
