/* Metadata (3), with topics created on first use when auto.create.topics.enable says so, and DescribeCluster
 * (60). */
#include "api/request.h"

#include <errno.h>

#include "api/guards.h"
#include "api/remedy/remedy.h"
#include "api/to_controller.h"
#include "base/clock.h"
#include "replica/metadata_cache.h"
#include "wire/create_topics.h"
#include "wire/describe_cluster.h"
#include "wire/internal_topics.h"
#include "wire/metadata.h"

/* Ask for the missing topics to be created and tell the client to come again (LEADER_NOT_AVAILABLE). */
static void create_missing(struct api_request *r, struct metadata_response *res)
{
        struct create_topics_request req;
        struct create_topics_request_topic *topics;
        int64_t now_ms;
        int32_t n = 0;

        topics = arena_alloc(&r->arena, (size_t)res->topics.n, sizeof(*topics));
        if (!topics)
                return; /* the client sees UNKNOWN_TOPIC_OR_PARTITION and asks again */
        now_ms = clock_mono_ms();
        pthread_mutex_lock(&r->api->lock);
        for (int32_t i = 0; i < res->topics.n; i++) {
                struct metadata_response_topic *t = &res->topics.items[i];

                if (t->error_code != KAFKA_UNKNOWN_TOPIC_OR_PARTITION || t->name.len < 0)
                        continue;
                if (!api_authorize_creation(r, t->name)) {
                        t->error_code = KAFKA_TOPIC_AUTHORIZATION_FAILED;
                        continue;
                }
                t->error_code = KAFKA_LEADER_NOT_AVAILABLE;
                if (internal_topic_find(t->name) < N_INTERNAL_TOPICS)
                        r->api->env.want_topic(internal_topic_find(t->name), r->api->env.userdata);
                else if (auto_create_wants(&r->api->auto_create, t->name, now_ms))
                        topics[n++] = (struct create_topics_request_topic){
                                .name = t->name, .num_partitions = -1, .replication_factor = -1};
        }
        pthread_mutex_unlock(&r->api->lock);
        if (n == 0 || !forward_is_permitted(r))
                return;
        wire_init(&create_topics_request_wire, &req);
        req.topics.items = topics;
        req.topics.n = n;
        r->api->env.auto_create(&req, r->api->env.userdata);
}

/* Kafka's AclOperation, as bits. */
enum {
        MAY_READ = 1 << 3,
        MAY_WRITE = 1 << 4,
        MAY_CREATE = 1 << 5,
        MAY_DELETE = 1 << 6,
        MAY_ALTER = 1 << 7,
        MAY_DESCRIBE = 1 << 8,
        MAY_ACT_FOR_CLUSTER = 1 << 9,
        MAY_DESCRIBE_CONFIGS = 1 << 10,
        MAY_ALTER_CONFIGS = 1 << 11,
        MAY_WRITE_IDEMPOTENTLY = 1 << 12,
        ALL_OF_TOPIC = MAY_READ | MAY_WRITE | MAY_CREATE | MAY_DELETE | MAY_ALTER | MAY_DESCRIBE |
                       MAY_DESCRIBE_CONFIGS | MAY_ALTER_CONFIGS,
        ALL_OF_CLUSTER = MAY_CREATE | MAY_ALTER | MAY_DESCRIBE | MAY_ACT_FOR_CLUSTER | MAY_DESCRIBE_CONFIGS |
                         MAY_ALTER_CONFIGS | MAY_WRITE_IDEMPOTENTLY,
};

static int32_t cluster_rights(struct api_request *r)
{
        int32_t allowed = api_allowed(r, THE_CLUSTER);

        return allowed & MAY_DESCRIBE ? allowed & ALL_OF_CLUSTER : 0;
}

int32_t api_topic_rights(struct api_request *r, struct wire_str topic)
{
        return ALL_OF_TOPIC & api_allowed(r, ACL_TOPIC, topic);
}

static void tell_rights(struct api_request *r, const struct metadata_request *req,
                        struct metadata_response *res)
{
        if (req->include_cluster_authorized_operations)
                res->cluster_authorized_operations = cluster_rights(r);
        for (int32_t i = 0; req->include_topic_authorized_operations && i < res->topics.n; i++)
                if (res->topics.items[i].name.len >= 0 &&
                    res->topics.items[i].error_code != KAFKA_TOPIC_AUTHORIZATION_FAILED &&
                    res->topics.items[i].error_code != KAFKA_UNKNOWN_TOPIC_ID)
                        res->topics.items[i].topic_authorized_operations =
                                api_topic_rights(r, res->topics.items[i].name);
}

/* librdkafka 2.10 and later discard all their brokers, sometimes for good, if a response has topics but no
 * brokers (librdkafka#5301). After a disconnect, every client keeps its metadata and tries another broker. */
static void turn_away(struct api_request *r)
{
        int64_t suppressed;

        if (slog_gate_pass(&r->api->too_early, clock_mono_ms(), &suppressed))
                slog_info(
                        "metadata-unavailable",
                        "closing a client's connection because the controller has not sent all metadata yet",
                        SL_STR("peer", r->net->peer), SL_INT("suppressed", suppressed));
        api_abort(r);
}

static void respond(struct api_request *r)
{
        const struct metadata_request *req = r->body;
        const bool is_filling = metadata_cache_is_filling(r->api->env.metadata, clock_mono_ms());
        struct metadata_response *res = api_response_new(r);

        /* No error code marks a list as partial, and clients take the missing topics for deleted. */
        if (is_filling && metadata_request_wants_all(req, r->header.api_version)) {
                turn_away(r);
                return;
        }
        if (!res || metadata_cache_fill_response(r->api->env.metadata, req, r->header.api_version, &r->arena,
                                                 res) < 0) {
                api_abort(r);
                return;
        }
        filter_metadata(r, req, res);
        api_translate_metadata(r, res);
        if (res->brokers.n == 0 && res->topics.n > 0) {
                turn_away(r);
                return;
        }
        /* Before v4 the request had no word about it and creation was implied. */
        if (r->api->env.auto_create_topics && req->topics.n > 0 &&
            (r->header.api_version < 4 || req->allow_auto_topic_creation))
                create_missing(r, res);
        if (is_filling)
                metadata_admit_filling(res);
        tell_rights(r, req, res);
        remedy_amend_metadata(r, res);
        api_reply(r, res);
}

void api_handle_metadata(struct api_request *r)
{
        if (!remedy_hold_metadata(r))
                respond(r);
}

#define ENDPOINTS_OF_BROKERS 1 /* 2: of KRaft's controllers, which there are none of */

static int copy_brokers(struct api_request *r, struct metadata_response *from,
                        struct describe_cluster_response *to)
{
        api_translate_metadata(r, from);
        to->brokers.items = arena_alloc(&r->arena, (size_t)from->brokers.n + 1, sizeof(*to->brokers.items));
        if (!to->brokers.items)
                return -ENOMEM;
        to->brokers.n = from->brokers.n;
        for (int32_t i = 0; i < from->brokers.n; i++) {
                const struct metadata_response_broker *b = &from->brokers.items[i];

                to->brokers.items[i] = (struct describe_cluster_response_broker){
                        .broker_id = b->node_id, .host = b->host, .port = b->port, .rack = b->rack};
        }
        return 0;
}

/* What a Metadata without topics says, in another form (KIP-700). */
void api_handle_describe_cluster(struct api_request *r)
{
        const struct describe_cluster_request *req = r->body;
        struct describe_cluster_response *res = api_response_new(r);
        struct metadata_request all;
        struct metadata_response m;

        wire_init(&metadata_request_wire, &all);
        if (!res || metadata_cache_fill_response(r->api->env.metadata, &all, 12, &r->arena, &m) < 0 ||
            copy_brokers(r, &m, res) < 0) {
                api_abort(r);
                return;
        }
        res->cluster_id = m.cluster_id.len >= 0 ? m.cluster_id : wire_str("");
        res->controller_id = m.controller_id;
        if (req->include_cluster_authorized_operations)
                res->cluster_authorized_operations = cluster_rights(r);
        if (req->endpoint_type != ENDPOINTS_OF_BROKERS) {
                res->error_code = KAFKA_MISMATCHED_ENDPOINT_TYPE;
                res->error_message =
                        wire_str("the controller is one of the brokers: request broker endpoints");
                res->brokers.n = 0;
        }
        api_reply(r, res);
}
