/* FindCoordinator (10) and InitProducerId (22). */
#include "api/request.h"

#include "api/guards.h"
#include "base/clock.h"
#include "group/coordinator.h"
#include "replica/metadata_cache.h"
#include "wire/allocate_producer_ids.h"
#include "wire/find_coordinator.h"
#include "wire/init_producer_id.h"
#include "wire/internal_topics.h"

enum { KEY_TYPE_GROUP, KEY_TYPE_TRANSACTION };

#define NO_TRANSACTIONS "this cluster does not support transactions: produce without a transactional.id"

static int16_t find_group_coordinator(const struct api_env *env, struct wire_str group_id,
                                      struct metadata_broker *ret)
{
        int32_t n = group_coordinator_partitions(env->groups);
        struct metadata_leader leader = {.leader_id = -1};

        if (n == OFFSETS_TOPIC_UNKNOWN)
                env->want_offsets_topic(env->userdata);
        else if (n == OFFSETS_TOPIC_DEFERRED)
                leader.leader_id = env->broker_id;
        else if (!metadata_cache_leader(env->metadata, wire_str(OFFSETS_TOPIC),
                                        internal_topic_partition_for(group_id, n), &leader))
                return KAFKA_COORDINATOR_NOT_AVAILABLE;
        return metadata_cache_broker(env->metadata, leader.leader_id, ret) ? KAFKA_NONE
                                                                           : KAFKA_COORDINATOR_NOT_AVAILABLE;
}

/* In a mixed cluster the client retries until it asks an Apache Kafka broker. Otherwise the error is final,
 * because clients retry COORDINATOR_NOT_AVAILABLE forever and in silence. */
static int16_t refuse_transactions(struct api_request *r, struct wire_str *ret_message)
{
        struct metadata_cache *m = r->api->env.metadata;
        int64_t suppressed;

        if (metadata_cache_is_filling(m, clock_mono_ms()) ||
            metadata_cache_partition_count(m, wire_str(TRANSACTIONS_TOPIC)) > 0)
                return KAFKA_COORDINATOR_NOT_AVAILABLE;
        if (slog_gate_pass(&r->api->uncoordinated, clock_mono_ms(), &suppressed))
                slog_notice("coordinator-refused", NO_TRANSACTIONS, SL_STR("peer", r->net->peer),
                            SL_STR("client", r->client), SL_INT("suppressed", suppressed));
        *ret_message = wire_str(NO_TRANSACTIONS);
        return KAFKA_INVALID_REQUEST;
}

static struct find_coordinator_response_coordinator find(struct api_request *r, int8_t key_type,
                                                         struct wire_str key)
{
        struct find_coordinator_response_coordinator c = {.key = key,
                                                          .node_id = -1,
                                                          .port = -1,
                                                          .error_code = KAFKA_INVALID_REQUEST,
                                                          .error_message = WIRE_NULL_STR};
        struct metadata_broker broker;

        if (key_type == KEY_TYPE_GROUP && !api_authorize(r, ACL_DESCRIBE, ACL_GROUP, key))
                c.error_code = KAFKA_GROUP_AUTHORIZATION_FAILED;
        else if (key_type == KEY_TYPE_TRANSACTION &&
                 !api_authorize(r, ACL_DESCRIBE, ACL_TRANSACTIONAL_ID, key))
                c.error_code = KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
        else if (key_type == KEY_TYPE_GROUP)
                c.error_code = find_group_coordinator(&r->api->env, key, &broker);
        else if (key_type == KEY_TYPE_TRANSACTION)
                c.error_code = refuse_transactions(r, &c.error_message);
        if (c.error_code == KAFKA_NONE) {
                struct wire_str host = wire_str(arena_strndup(&r->arena, broker.host, strlen(broker.host)));

                if (!api_translate_endpoint(r, broker.id, &host, &broker.port)) {
                        c.error_code = KAFKA_COORDINATOR_NOT_AVAILABLE;
                        return c;
                }
                c.node_id = broker.id;
                c.host = host;
                c.port = broker.port;
        }
        return c;
}

void api_handle_find_coordinator(struct api_request *r)
{
        const struct find_coordinator_request *req = r->body;
        struct find_coordinator_response *res = api_response_new(r);

        if (res)
                res->coordinators.items = WIRE_NEW(&r->arena, find_coordinator_response_coordinator,
                                                   (size_t)req->coordinator_keys.n);
        if (!res || !res->coordinators.items) {
                api_abort(r);
                return;
        }
        if (r->header.api_version < 4) {
                const struct find_coordinator_response_coordinator c = find(r, req->key_type, req->key);

                res->error_code = c.error_code;
                res->error_message = c.error_message;
                res->node_id = c.node_id;
                res->host = c.host;
                res->port = c.port;
        }
        for (int32_t i = 0; i < req->coordinator_keys.n; i++)
                res->coordinators.items[res->coordinators.n++] =
                        find(r, req->key_type, req->coordinator_keys.items[i]);
        api_reply(r, res);
}

static void reply_producer_id(struct api_request *r, int16_t error, int64_t id, int16_t epoch)
{
        struct init_producer_id_response *res = api_response_new(r);

        if (!res) {
                api_abort(r);
                return;
        }
        res->error_code = error;
        res->producer_id = id;
        res->producer_epoch = epoch;
        api_reply(r, res);
}

static void on_producer_id(int e, int64_t id, void *userdata)
{
        /* Retriable: the client asks again. */
        reply_producer_id(userdata, e < 0 ? KAFKA_COORDINATOR_LOAD_IN_PROGRESS : KAFKA_NONE, e < 0 ? -1 : id,
                          e < 0 ? -1 : 0);
}

void api_handle_init_producer_id(struct api_request *r)
{
        const struct init_producer_id_request *req = r->body;

        /* A transactional id wants its coordinator, which is not here. */
        if (req->transactional_id.len >= 0) {
                reply_producer_id(
                        r, req->transactional_id.len == 0 ? KAFKA_INVALID_REQUEST : KAFKA_NOT_COORDINATOR, -1,
                        -1);
                return;
        }
        /* KIP-360: an idempotent producer that lost its state gets a fresh id, which needs no fencing. */
        r->api->env.new_producer_id(on_producer_id, r, r->api->env.userdata);
}

static void on_producer_ids(int e, int64_t first, int32_t n, void *userdata)
{
        struct api_request *r = userdata;
        struct allocate_producer_ids_response *res = api_response_new(r);

        if (!res) {
                api_abort(r);
                return;
        }
        res->error_code = e < 0 ? KAFKA_COORDINATOR_LOAD_IN_PROGRESS : KAFKA_NONE;
        res->producer_id_start = e < 0 ? -1 : first;
        res->producer_id_len = n;
        api_reply(r, res);
}

/* KIP-730: what Apache Kafka's brokers ask of their controller; ours claim their blocks themselves. No check
 * of who asks, nor whether this is the controller still: a block is claimed by compare-and-set, so it is
 * nobody else's in any case. */
void api_handle_allocate_producer_ids(struct api_request *r)
{
        r->api->env.new_producer_ids(on_producer_ids, r, r->api->env.userdata);
}
