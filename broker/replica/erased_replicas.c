#include "replica/erased_replicas.h"

#include "wire/error.h"
#include "wire/update_metadata.h"

static void stop(struct replica_manager *m, struct partition *p)
{
        if (partition_stop(p, -1) != KAFKA_NONE)
                return; /* it is offline, and serves nothing */
        fetchers_want(fetchers_of(m->fetchers, p), p, -1, -1);
        replica_check_waiting(p);
}

static int stop_each(struct replica_manager *m, bool (*matches)(const struct partition *, const void *),
                     const void *argument)
{
        struct replica_snapshot s;
        int r = replica_snapshot(m, &s);

        if (r < 0)
                return r;
        for (size_t i = 0; i < s.n; i++)
                if (matches(s.items[i], argument))
                        stop(m, s.items[i]);
        replica_snapshot_free(&s);
        return 0;
}

static bool is_unlisted(const struct partition *p, const void *topics)
{
        return !map_get_str(topics, p->topic);
}

static bool has_id(const struct partition *p, const void *id)
{
        return uuid_equal(&p->topic_id, id);
}

int replica_manager_retain(struct replica_manager *m, const struct map *topics)
{
        return stop_each(m, is_unlisted, topics);
}

static int stop_in_topic(struct replica_manager *m, const struct update_metadata_request_topic_state *t)
{
        bool is_live = false;
        struct uuid known;

        for (int32_t i = 0; i < t->partition_states.n; i++) {
                const struct update_metadata_request_partition_state *s = &t->partition_states.items[i];
                cleanup_with(partition_unrefp) struct partition *p =
                        s->leader == LEADER_DELETED ? replica_find(m, t->topic_name, s->partition_index)
                                                    : NULL;

                is_live |= s->leader != LEADER_DELETED;
                /* A new topic may have the same name already. */
                if (p && has_id(p, &t->topic_id))
                        stop(m, p);
        }

        /* No client could read what the old leaders accept. The new topic may have fewer partitions. */
        bool is_replaced = is_live && !uuid_is_zero(&t->topic_id) &&
                           metadata_cache_topic_id(m->metadata, t->topic_name, &known) &&
                           !uuid_is_zero(&known) && !uuid_equal(&known, &t->topic_id);

        return is_replaced ? stop_each(m, has_id, &known) : 0;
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
