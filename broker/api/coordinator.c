/* FindCoordinator (10) and InitProducerId (22). */
#include "api/request.h"

#include "replica/metadata_cache.h"
#include "wire/allocate_producer_ids.h"
#include "wire/find_coordinator.h"
#include "wire/init_producer_id.h"

enum { KEY_TYPE_GROUP, KEY_TYPE_TRANSACTION };

/* What a client is told of one key, or of each. */
struct coordinator {
        int16_t error;
        struct metadata_broker broker;
        struct wire_str message;
};

/* Brokers of another kind coordinate what they keep in topics of their own: where there is one the client
 * finds them when it asks again, somebody else (docs/operating/migration.md). Else groups are told that it is
 * this broker (groups.c), and transactions, which nobody can do anything for, that there is none: who is told
 * to ask again does so for ever, and says nothing to its user. */
static void find(struct api_request *r, int8_t key_type, struct coordinator *ret)
{
        const char *topic = key_type == KEY_TYPE_GROUP ? API_GROUPS_TOPIC : "__transaction_state";

        *ret = (struct coordinator){.broker = {.id = -1, .port = -1}, .message = WIRE_NULL_STR};
        if (key_type != KEY_TYPE_GROUP && key_type != KEY_TYPE_TRANSACTION) {
                ret->error = KAFKA_INVALID_REQUEST;
        } else if (api_coordinated_elsewhere(r, topic)) {
                ret->error = KAFKA_COORDINATOR_NOT_AVAILABLE;
        } else if (key_type == KEY_TYPE_TRANSACTION) {
                api_report_uncoordinated(r);
                ret->error = KAFKA_INVALID_REQUEST;
                ret->message = wire_str(API_UNCOORDINATED);
        } else if (!metadata_cache_broker(r->api->env.metadata, r->api->env.broker_id, &ret->broker)) {
                ret->error = KAFKA_COORDINATOR_NOT_AVAILABLE;
        }
}

void api_handle_find_coordinator(struct api_request *r)
{
        const struct find_coordinator_request *req = r->body;
        struct find_coordinator_response *res = api_response_new(r);
        int32_t n = MAX(req->coordinator_keys.n, 0);
        struct coordinator c;

        if (res)
                res->coordinators.items =
                        arena_alloc(&r->arena, (size_t)n + 1, sizeof(*res->coordinators.items));
        if (!res || !res->coordinators.items) {
                api_abort(r);
                return;
        }
        find(r, req->key_type, &c);
        if (r->header.api_version < 4) {
                res->error_code = c.error;
                res->error_message = c.message;
                res->node_id = c.broker.id;
                res->host = wire_str(c.broker.host);
                res->port = c.broker.port;
        } else {
                res->coordinators.n = n; /* the answers are in there, and nothing beside them */
        }
        for (int32_t i = 0; i < res->coordinators.n; i++)
                res->coordinators.items[i] = (struct find_coordinator_response_coordinator){
                        .key = req->coordinator_keys.items[i],
                        .node_id = c.broker.id,
                        .host = wire_str(c.broker.host),
                        .port = c.broker.port,
                        .error_code = c.error,
                        .error_message = c.message,
                };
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
