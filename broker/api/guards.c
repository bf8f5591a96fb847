#include "api/guards.h"

#include "api/session.h"
#include "api/remedy/relay.h"
#include "base/clock.h"
#include "replica/metadata_cache.h"
#include "security/quota_requests.h"
#include "security/store.h"
#include "security/users.h"
#include "wire/consumer_group_heartbeat.h"
#include "wire/fetch.h"
#include "wire/init_producer_id.h"
#include "wire/offset_commit.h"
#include "wire/offset_delete.h"
#include "wire/produce.h"
#include "wire/txn_offset_commit.h"

enum { CONFIG_OF_TOPIC = 2, CONFIG_OF_GROUP = 32 };

METRIC_COUNTER(denials, "stepdown_authorization_denials_total",
               "Operations denied by an ACL or by the listener");

void guard_metrics_register(void)
{
        metrics_register(&denials);
}

int32_t api_allowed(struct api_request *r, enum acl_resource type, struct wire_str name)
{
        if (r->session->unrestricted)
                return ACL_EVERYTHING;
        if (type == ACL_TOPIC && name.len > 0 && memchr(name.data, '\0', (size_t)name.len))
                return 0; /* as a C string it would name another topic */
        return security_store_allowed(r->api->env.security, &r->session->identity, type, name);
}

bool api_may(struct api_request *r, enum acl_operation op, enum acl_resource type, struct wire_str name)
{
        return api_allowed(r, type, name) & ACL_BIT(op);
}

static bool report(struct api_request *r, const char *why, enum acl_operation op, enum acl_resource type,
                   struct wire_str name)
{
        char resource[ACL_NAME_MAX_BYTES];
        int64_t suppressed;

        metric_add(&denials, 1);
        if (!slog_gate_pass(&r->api->denials, clock_mono_ms(), &suppressed))
                return false;
        (void)snprintf(resource, sizeof(resource), "%s:%.*s", acl_resource_names[type], name.len,
                       name.len > 0 ? name.data : "");
        slog_warning("authorization-denied", why, SL_STR("principal", r->session->identity.principal.data),
                     SL_STR("operation", acl_operation_names[op]), SL_STR("resource", resource),
                     SL_STR("api", r->desc->name), SL_STR("listener", r->listener->name),
                     SL_STR("peer", r->net->peer), SL_INT("suppressed", suppressed));
        return false;
}

bool api_authorize(struct api_request *r, enum acl_operation op, enum acl_resource type, struct wire_str name)
{
        return api_may(r, op, type, name) || report(r, "the ACLs do not allow the operation", op, type, name);
}

bool api_authorize_creation(struct api_request *r, struct wire_str topic)
{
        return api_may(r, ACL_CREATE, THE_CLUSTER) || api_authorize(r, ACL_CREATE, ACL_TOPIC, topic);
}

bool api_is_broker(struct api_request *r)
{
        return !r->listener->clients_only && api_may(r, ACL_CLUSTER_ACTION, THE_CLUSTER);
}

bool api_is_relay(struct api_request *r)
{
        /* Any client can choose that ID, and must gain nothing by it. */
        return strcmp(r->client, RELAY_CLIENT_ID) == 0 && api_is_broker(r);
}

static bool authorize_broker(struct api_request *r)
{
        if (r->listener->clients_only)
                return report(r, "broker requests are accepted only on the inter-broker listener",
                              ACL_CLUSTER_ACTION, THE_CLUSTER);
        return api_authorize(r, ACL_CLUSTER_ACTION, THE_CLUSTER);
}

bool api_deny(struct api_request *r, int16_t error)
{
        void *res = api_response_new(r);

        if (res)
                wire_set_error(r->desc->response, r->header.api_version, res, error);
        api_reply(r, res);
        return false;
}

static bool split(struct api_request *r, int16_t (*judge)(const struct wire_subject *item, void *userdata),
                  void *userdata)
{
        if (wire_split(&r->denied, r->body, judge, userdata) == 0)
                return true;
        api_abort(r);
        return false;
}

static int16_t judge_all_alike(const struct wire_subject *item, void *error)
{
        (void)item;
        return *(int16_t *)error;
}

bool api_deny_items(struct api_request *r, int16_t error)
{
        struct alter_user_scram_credentials_response users = {};
        struct alter_client_quotas_response quotas = {};

        if (r->header.api_key == KEY_ALTER_USER_SCRAM_CREDENTIALS)
                api_reply(r, users_list_results(r->body, error, &r->arena, &users) < 0 ? NULL : &users);
        else if (r->header.api_key == KEY_ALTER_CLIENT_QUOTAS)
                api_reply(r, quotas_list_results(r->body, error, &r->arena, &quotas) < 0 ? NULL : &quotas);
        else if (split(r, judge_all_alike, &error))
                api_deny(r, error);
        return false;
}

static bool authorize_topic(struct api_request *r, struct wire_str name)
{
        enum acl_operation op = r->header.api_key == KEY_OFFSET_DELETE ? ACL_READ : r->handler->operation;

        return op == ACL_CREATE ? api_authorize_creation(r, name) : api_authorize(r, op, ACL_TOPIC, name);
}

/* An item with both a name and an ID must pass under both. */
static int16_t judge_topic(const struct wire_subject *item, void *userdata)
{
        bool by_id = !uuid_is_zero(&item->id);
        struct api_request *r = userdata;
        char name[TOPIC_NAME_SIZE];

        if (by_id && !metadata_cache_topic_name(r->api->env.metadata, &item->id, name))
                return KAFKA_UNKNOWN_TOPIC_ID;
        if ((by_id && !authorize_topic(r, wire_str(name))) ||
            ((!by_id || item->name.len > 0) && !authorize_topic(r, item->name)))
                return KAFKA_TOPIC_AUTHORIZATION_FAILED;
        return KAFKA_NONE;
}

static int16_t judge_config(const struct wire_subject *item, void *userdata)
{
        struct api_request *r = userdata;

        if (item->resource_type == CONFIG_OF_TOPIC)
                return judge_topic(item, r);
        if (item->resource_type == CONFIG_OF_GROUP)
                return api_authorize(r, r->handler->operation, ACL_GROUP, item->name)
                               ? KAFKA_NONE
                               : KAFKA_GROUP_AUTHORIZATION_FAILED;
        return api_authorize(r, r->handler->operation, THE_CLUSTER) ? KAFKA_NONE
                                                                    : KAFKA_CLUSTER_AUTHORIZATION_FAILED;
}

bool guard_nothing(struct api_request *r)
{
        (void)r;
        return true;
}

bool guard_in_handler(struct api_request *r)
{
        return guard_nothing(r);
}

bool guard_broker(struct api_request *r)
{
        return authorize_broker(r) || api_deny(r, KAFKA_CLUSTER_AUTHORIZATION_FAILED);
}

bool guard_cluster(struct api_request *r)
{
        return api_authorize(r, r->handler->operation, THE_CLUSTER) ||
               api_deny(r, KAFKA_CLUSTER_AUTHORIZATION_FAILED);
}

bool guard_cluster_items(struct api_request *r)
{
        return api_authorize(r, r->handler->operation, THE_CLUSTER) ||
               api_deny_items(r, KAFKA_CLUSTER_AUTHORIZATION_FAILED);
}

bool guard_topics(struct api_request *r)
{
        return r->session->unrestricted || split(r, judge_topic, r);
}

bool guard_topics_or_broker(struct api_request *r)
{
        return api_may(r, ACL_CLUSTER_ACTION, THE_CLUSTER) || guard_topics(r);
}

bool guard_configs(struct api_request *r)
{
        return split(r, judge_config, r);
}

bool guard_produce(struct api_request *r)
{
        const struct produce_request *req = r->body;

        if (req->transactional_id.len > 0 &&
            !api_authorize(r, ACL_WRITE, ACL_TRANSACTIONAL_ID, req->transactional_id))
                return split(r, judge_all_alike, &(int16_t){KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED});
        return guard_topics(r);
}

static uint64_t fetch_grant(const struct api_request *r, int32_t session_id)
{
        return (uint64_t)r->acl_version << 32 | (uint32_t)session_id;
}

void guard_note_fetch_session(struct api_request *r, int32_t id)
{
        if (!r->session->unrestricted)
                r->session->fetch_grant = fetch_grant(r, id);
}

/* An incremental fetch does not name its topics. Its session is therefore valid only on the connection and
 * under the ACLs that authorized it; otherwise the client starts over with a full fetch. */
bool guard_fetch(struct api_request *r)
{
        struct fetch_request *req = r->body;
        bool incremental = req->session_epoch != 0 && req->session_epoch != -1, granted;

        if (req->replica_id >= 0 || req->replica_state.replica_id >= 0)
                return authorize_broker(r) ||
                       (split(r, judge_all_alike, &(int16_t){KAFKA_TOPIC_AUTHORIZATION_FAILED}) &&
                        api_deny(r, KAFKA_NONE));
        /* A broker that repairs its log reads as a debugging consumer. It could fetch the same as a follower.
         */
        if (r->session->unrestricted ||
            (req->replica_id == -2 && req->session_epoch == -1 && api_is_broker(r)))
                return true;
        r->acl_version = security_store_acl_version(r->api->env.security);
        granted = r->session->fetch_grant == fetch_grant(r, req->session_id);
        if (!guard_topics(r))
                return false;
        if (incremental && (!granted || r->denied.n > 0)) {
                r->denied.n = 0;
                return api_deny(r, KAFKA_FETCH_SESSION_ID_NOT_FOUND);
        }
        if (!granted)
                req->session_id = 0;
        if (r->denied.n > 0)
                req->session_epoch = -1;
        return true;
}

bool guard_producer_id(struct api_request *r)
{
        const struct init_producer_id_request *req = r->body;

        if (req->transactional_id.len >= 0)
                return api_authorize(r, ACL_WRITE, ACL_TRANSACTIONAL_ID, req->transactional_id) ||
                       api_deny(r, KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
        return r->session->unrestricted ||
               security_store_allows_some_write(r->api->env.security, &r->session->identity) ||
               guard_cluster(r);
}

/* From version 4 on it is a broker's request. The handler authorizes producers. */
bool guard_add_partitions(struct api_request *r)
{
        return r->header.api_version < 4 || guard_broker(r);
}

bool guard_txn_offsets(struct api_request *r)
{
        const struct txn_offset_commit_request *req = r->body;

        if (!api_authorize(r, ACL_WRITE, ACL_TRANSACTIONAL_ID, req->transactional_id))
                return api_deny_items(r, KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
        if (!api_authorize(r, ACL_READ, ACL_GROUP, req->group_id))
                return api_deny_items(r, KAFKA_GROUP_AUTHORIZATION_FAILED);
        return guard_topics(r);
}

/* The handler denies the group, and that error takes precedence over those of topics. */
bool guard_group_offsets(struct api_request *r)
{
        const struct offset_commit_request *commit = r->body;
        const struct offset_delete_request *deletion = r->body;

        return !api_may(r, r->handler->operation, ACL_GROUP,
                        r->header.api_key == KEY_OFFSET_COMMIT ? commit->group_id : deletion->group_id) ||
               guard_topics(r);
}

bool guard_subscription(struct api_request *r)
{
        const struct consumer_group_heartbeat_request *req = r->body;

        if (!api_authorize(r, r->handler->operation, ACL_GROUP, req->group_id))
                return api_deny(r, KAFKA_GROUP_AUTHORIZATION_FAILED);
        for (int32_t i = 0; i < req->subscribed_topic_names.n; i++)
                if (!api_authorize(r, ACL_DESCRIBE, ACL_TOPIC, req->subscribed_topic_names.items[i]))
                        return api_deny(r, KAFKA_TOPIC_AUTHORIZATION_FAILED);
        return true;
}
