/* FindCoordinator (10) and AllocateProducerIds (67). */
#include "api/request.h"

#include "api/remedy/remedy.h"
#include "api/guards.h"
#include "group/coordinator.h"
#include "replica/internal_host.h"
#include "replica/metadata_cache.h"
#include "txn/coordinator.h"
#include "wire/allocate_producer_ids.h"
#include "wire/find_coordinator.h"
#include "wire/internal_topics.h"

enum { KEY_TYPE_GROUP, KEY_TYPE_TRANSACTION };

int32_t api_internal_partitions(struct api_request *r, enum internal_topic topic)
{
        const struct api_env *env = &r->api->env;
        int32_t n = (topic == INTERNAL_OFFSETS ? group_coordinator_hosts(env->groups)
                                               : txn_coordinator_hosts(env->transactions))
                            ->n_partitions;

        if (n == PARTITIONS_UNKNOWN)
                env->want_topic(topic, env->userdata);
        return n;
}

static int16_t locate(struct api_request *r, enum internal_topic topic, struct wire_str key,
                      struct metadata_broker *ret)
{
        const struct api_env *env = &r->api->env;
        int32_t n = api_internal_partitions(r, topic);
        struct metadata_leader leader = {.leader_id = -1};

        if (n > 0 && !metadata_cache_leader(env->metadata, wire_str(internal_topic_names[topic]),
                                            internal_topic_partition_for(key, n), &leader))
                return KAFKA_COORDINATOR_NOT_AVAILABLE;
        return metadata_cache_broker(env->metadata, leader.leader_id, ret) ? KAFKA_NONE
                                                                           : KAFKA_COORDINATOR_NOT_AVAILABLE;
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
        else if (key_type == KEY_TYPE_GROUP || key_type == KEY_TYPE_TRANSACTION)
                c.error_code =
                        locate(r, key_type == KEY_TYPE_GROUP ? INTERNAL_OFFSETS : INTERNAL_TRANSACTIONS, key,
                               &broker);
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
        if (!remedy_hold_coordinator(r, res))
                api_reply(r, res);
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
