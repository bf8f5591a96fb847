/* OffsetCommit and OffsetFetch. */
#include "group/classic.h"
#include "group/consumer.h"
#include "group/migration.h"
#include "group/offsets.h"
#include "group/pending.h"
#include "group/requests.h"
#include "wire/offset_commit.h"
#include "wire/offset_fetch.h"

#define OFFSET_RECORD_OVERHEAD_BYTES 48
#define TOPIC_ID_VERSION             10 /* of both APIs */

/* Offsets are stored by name. Empty if the ID is unknown. */
static struct wire_str name_of_id(const struct catalog *c, const struct uuid *id)
{
        const struct catalog_topic *t = uuid_is_zero(id) ? NULL : catalog_find_id(c, id);

        return t ? t->name : wire_str("");
}

static struct wire_str committed_topic(const struct catalog *c, const struct offset_commit_request_topic *t)
{
        return t->name.len > 0 ? t->name : name_of_id(c, &t->topic_id);
}

/* KIP-1251: a commit may cross a heartbeat response, so an older epoch is good for partitions that the member
 * has held since then. */
static bool held_since(const struct group *g, const struct consumer_member *m,
                       const struct offset_commit_request_topic *t, int32_t epoch)
{
        const struct catalog *c = group_env(g)->catalog;
        const struct catalog_topic *topic = catalog_find(c, committed_topic(c, t));

        for (int32_t i = 0; topic && i < t->partitions.n; i++) {
                const struct partition_id id = {topic->id, t->partitions.items[i].partition_index};
                const struct held_partition *held = partition_set_find(m->progress.assigned, &id);

                if (!held)
                        held = partition_set_find(m->progress.revoking, &id);
                if (!held || held->epoch > epoch)
                        return false;
        }
        return true;
}

static int16_t check_consumer_committer(const struct group *g, const struct offset_commit_request *req,
                                        int16_t version)
{
        const struct consumer_member *m = find_named(g->consumer->members, req->member_id);
        int32_t epoch = req->generation_id_or_member_epoch;

        /* A classic member would answer UNKNOWN_MEMBER_ID by taking its instance ID back. */
        if (!m)
                return migration_is_replaced(g, req->member_id, req->group_instance_id)
                               ? KAFKA_FENCED_INSTANCE_ID
                               : KAFKA_UNKNOWN_MEMBER_ID;
        if (version < 9 && !m->metadata.classic)
                return KAFKA_UNSUPPORTED_VERSION;
        for (int32_t i = 0; epoch != m->progress.epoch && i < req->topics.n; i++)
                if (epoch > m->progress.epoch || !held_since(g, m, &req->topics.items[i], epoch))
                        return m->metadata.classic ? KAFKA_ILLEGAL_GENERATION : KAFKA_STALE_MEMBER_EPOCH;
        return KAFKA_NONE;
}

static int16_t check_committer(struct group *g, const struct offset_commit_request *req, int16_t version)
{
        struct classic_member *m;
        int16_t error;

        /* Admin clients and consumers with assign() commit without a generation. */
        if (req->generation_id_or_member_epoch < 0 && group_size(g) == 0)
                return KAFKA_NONE;
        if (!g)
                return version >= 9 ? KAFKA_GROUP_ID_NOT_FOUND : KAFKA_ILLEGAL_GENERATION;
        if (g->consumer)
                return check_consumer_committer(g, req, version);
        error = classic_identify(g, req->member_id, req->group_instance_id,
                                 req->generation_id_or_member_epoch, &m);
        if (error != KAFKA_NONE)
                return error;
        if (g->classic->state == CLASSIC_COMPLETING)
                return KAFKA_REBALANCE_IN_PROGRESS;
        classic_renew_session(g, m);
        return KAFKA_NONE;
}

/* KIP-447. A producer that names no member is fenced by its transactional ID alone. */
static int16_t check_txn_committer(struct group *g, const struct offset_commit_request *req)
{
        int32_t generation = req->generation_id_or_member_epoch;
        struct classic_member *m;
        int16_t error;

        if (generation < 0 &&
            (group_size(g) == 0 || (req->member_id.len == 0 && req->group_instance_id.len < 0)))
                return KAFKA_NONE;
        if (!g)
                return KAFKA_ILLEGAL_GENERATION;
        if (!g->consumer)
                return classic_identify(g, req->member_id, req->group_instance_id, generation, &m);
        error = check_consumer_committer(g, req, INT16_MAX);
        return error == KAFKA_STALE_MEMBER_EPOCH ? KAFKA_ILLEGAL_GENERATION : error;
}

static int64_t commit_bytes(const struct catalog *c, const struct offset_commit_request *req)
{
        int64_t bytes = 0;

        for (int32_t i = 0; i < req->topics.n; i++) {
                const struct offset_commit_request_topic *t = &req->topics.items[i];
                struct wire_str name = committed_topic(c, t);

                for (int32_t k = 0; k < t->partitions.n; k++)
                        bytes += OFFSET_RECORD_OVERHEAD_BYTES + req->group_id.len + name.len +
                                 t->partitions.items[k].committed_metadata.len;
        }
        return bytes;
}

static int16_t commit(struct group *g, struct wire_str topic, const struct offset_commit_request_partition *p,
                      int64_t retention_ms)
{
        struct group_env *env = group_env(g);
        const struct committed *old = offsets_find(g, topic, p->partition_index);
        struct offset_commit_value v = {
                .offset = p->committed_offset,
                .leader_epoch = p->committed_leader_epoch,
                .metadata = p->committed_metadata.len > 0 ? p->committed_metadata : wire_str(""),
                .commit_timestamp = p->commit_timestamp > 0 ? p->commit_timestamp : env->real_ms,
                .expire_timestamp =
                        retention_ms < 0 ? -1 : env->real_ms + MIN(retention_ms, INT64_MAX - env->real_ms),
        };

        if (!catalog_has_partition(env->catalog, topic, p->partition_index))
                return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        if (v.metadata.len > env->options.offset_metadata_max_bytes)
                return KAFKA_OFFSET_METADATA_TOO_LARGE;
        if ((!old || g->shard->transaction || v.metadata.len > (old->metadata ? old->metadata->len : 0)) &&
            !shard_has_room(g->shard, g))
                return KAFKA_INVALID_COMMIT_OFFSET_SIZE;
        v.topic_id = catalog_find(env->catalog, topic)->id;
        offsets_store(g, topic, p->partition_index, &v);
        env->commits++;
        return KAFKA_NONE;
}

int16_t handle_commit(struct shard *s, struct group *g, struct group_part *p)
{
        const struct offset_commit_request *req = p->call->request;
        struct offset_commit_response *res = p->call->response;
        int16_t error = p->call->transaction ? check_txn_committer(g, req)
                                             : check_committer(g, req, p->call->version);

        if (error != KAFKA_NONE)
                return error;
        if (commit_bytes(s->env->catalog, req) > GROUP_COMMIT_MAX_BYTES || (!g && !shard_has_room(s, NULL)))
                return KAFKA_INVALID_COMMIT_OFFSET_SIZE;
        g = group_get(s, p->group_id);
        s->transaction = p->call->transaction;
        for (int32_t i = 0; g && i < req->topics.n; i++) {
                const struct offset_commit_request_topic *t = &req->topics.items[i];
                struct wire_str name = committed_topic(s->env->catalog, t);
                bool unknown_id = p->call->version >= TOPIC_ID_VERSION && name.len == 0;

                for (int32_t k = 0; k < t->partitions.n; k++)
                        res->topics.items[i].partitions.items[k].error_code =
                                unknown_id ? KAFKA_UNKNOWN_TOPIC_ID
                                           : commit(g, name, &t->partitions.items[k], req->retention_time_ms);
        }
        return KAFKA_NONE;
}

static void fetch_one(struct group_call *call, const struct committed *c,
                      struct offset_fetch_response_partition *to)
{
        to->partition_index = c->partition;
        to->committed_offset = c->offset;
        to->committed_leader_epoch = c->leader_epoch;
        if (c->metadata)
                to->metadata = group_call_copy(call, *c->metadata);
}

static void resolve_fetched(struct group_call *call, const struct catalog *c,
                            struct offset_fetch_response_topic *t)
{
        t->name = group_call_copy(call, name_of_id(c, &t->topic_id));
        for (int32_t k = 0; t->name.len == 0 && k < t->partitions.n; k++)
                t->partitions.items[k].error_code = KAFKA_UNKNOWN_TOPIC_ID;
}

static void fetch_named(struct group_call *call, const struct group *g,
                        struct offset_fetch_response_topic *topics, int32_t n)
{
        for (int32_t i = 0; i < n; i++)
                for (int32_t k = 0; k < topics[i].partitions.n; k++) {
                        struct offset_fetch_response_partition *to = &topics[i].partitions.items[k];
                        const struct committed *c = offsets_find(g, topics[i].name, to->partition_index);

                        if (c && !offsets_is_obsolete(g, topics[i].name, c))
                                fetch_one(call, c, to);
                }
}

static int32_t fetch_all(struct group_call *call, const struct group *g,
                         struct offset_fetch_response_topic **ret)
{
        int32_t n = 0;

        *ret = CALL_NEW(call, offset_fetch_response_topic, g->n_topics);
        for (int32_t i = 0; !call->failed && i < g->n_topics; i++) {
                const struct topic_offsets *from = g->topics[i];
                struct offset_fetch_response_topic *to = &(*ret)[n];

                if (call->version >= TOPIC_ID_VERSION) {
                        const struct catalog_topic *known = catalog_find(group_env(g)->catalog, from->name);

                        if (!known || uuid_is_zero(&known->id))
                                continue;
                        to->topic_id = known->id;
                }
                to->name = group_call_copy(call, from->name);
                to->partitions.items = CALL_NEW(call, offset_fetch_response_partition, from->n);
                for (int32_t k = 0; !call->failed && k < from->n; k++)
                        if (!offsets_is_obsolete(g, from->name, &from->items[k]))
                                fetch_one(call, &from->items[k], &to->partitions.items[to->partitions.n++]);
                n += to->partitions.n > 0;
        }
        return n;
}

static int16_t check_fetcher(const struct group *g, const struct offset_fetch_request_group *req)
{
        const struct consumer_member *m;

        if (!g || !g->consumer || (req->member_id.len <= 0 && req->member_epoch < 0))
                return KAFKA_NONE;
        m = find_named(g->consumer->members, req->member_id);
        if (!m)
                return KAFKA_UNKNOWN_MEMBER_ID;
        return req->member_epoch == m->progress.epoch ? KAFKA_NONE : KAFKA_STALE_MEMBER_EPOCH;
}

/* KIP-447: a consumer must not resume from an offset that an open transaction may still replace. */
static void hide_unstable(struct shard *s, struct wire_str group_id, struct offset_fetch_response_topic *t)
{
        for (int32_t i = 0; i < t->partitions.n; i++) {
                struct offset_fetch_response_partition *q = &t->partitions.items[i];

                if (pending_has(s, group_id, t->name, q->partition_index))
                        *q = (struct offset_fetch_response_partition){
                                q->partition_index, -1, -1, wire_str(""), KAFKA_UNSTABLE_OFFSET_COMMIT};
        }
}

static void fetch_topics(struct shard *s, const struct group *g, struct group_part *p, bool all,
                         struct offset_fetch_response_topic **topics, int32_t *n)
{
        const struct offset_fetch_request *req = p->call->request;

        for (int32_t i = 0; p->call->version >= TOPIC_ID_VERSION && i < *n; i++)
                resolve_fetched(p->call, s->env->catalog, &(*topics)[i]);
        if (g && all)
                *n = fetch_all(p->call, g, topics);
        else
                fetch_named(p->call, g, *topics, *n);
        for (int32_t i = 0; req->require_stable && i < *n; i++)
                hide_unstable(s, p->group_id, &(*topics)[i]);
}

int16_t handle_fetch(struct shard *s, struct group *g, struct group_part *p)
{
        const struct offset_fetch_request *req = p->call->request;
        struct offset_fetch_response *res = p->call->response;
        struct offset_fetch_response_group *to;
        int16_t error;

        if (p->call->version < 8) {
                fetch_topics(s, g, p, req->topics.n < 0, &res->topics.items, &res->topics.n);
                return KAFKA_NONE;
        }
        to = &res->groups.items[p->index];
        error = check_fetcher(g, &req->groups.items[p->index]);
        if (error == KAFKA_NONE)
                fetch_topics(s, g, p, req->groups.items[p->index].topics.n < 0, &to->topics.items,
                             &to->topics.n);
        return error;
}
