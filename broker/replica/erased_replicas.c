#include "replica/erased_replicas.h"

#include "wire/error.h"
#include "wire/update_metadata.h"

static void stop(struct replica_manager *m, struct partition *p)
{
        if (partition_stop(p, -1) != KAFKA_NONE)
                return; /* it is offline, and serves nothing */
        p->is_erased = true;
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

/* A new partition has had no leader, so this one was erased, even if this process never saw that. */
static void fence_if_used(struct partition *p, const struct partition_assignment *a)
{
        pthread_mutex_lock(&p->lock);
        int32_t known = MAX(p->leader_epoch, p->log ? partition_log_latest_epoch(p->log) : -1);
        /* A replica that has a role in this epoch may be receiving the same request again. */
        bool repeats_first_epoch = a->leader_epoch == 0 && known == 0 && p->role == REPLICA_NONE;

        if (known > a->leader_epoch || repeats_first_epoch) {
                p->is_erased = true;
                if (p->role == REPLICA_NONE)
                        p->leader_epoch = MAX(known, 1);
        }
        pthread_mutex_unlock(&p->lock);
}

void erased_replica_prepare(struct partition *p, const struct partition_assignment *a, bool is_new)
{
        if (uuid_is_zero(&a->topic_id) || !has_id(p, &a->topic_id))
                return;
        if (is_new)
                fence_if_used(p, a);
        /* Without a leader no log can change, and the recovery chooses an epoch above those in the logs. */
        if (p->is_erased && a->leader < 0 && partition_stop(p, -1) == KAFKA_NONE) {
                pthread_mutex_lock(&p->lock);
                p->leader_epoch = p->partition_epoch = -1;
                p->unclean_epoch = 0;
                pthread_mutex_unlock(&p->lock);
        }
}

int16_t erased_replica_settle(struct partition *p, const struct partition_assignment *a, int16_t error)
{
        if (error == KAFKA_NONE && a->leader >= 0)
                p->is_erased = false;
        return p->is_erased && error == KAFKA_STALE_CONTROLLER_EPOCH ? KAFKA_FENCED_LEADER_EPOCH : error;
}
