/* ConsumerGroupHeartbeat. A null field of the request means that it has not changed. */
#include "group/classic.h"
#include "group/consumer.h"
#include "group/migration.h"
#include "group/regex.h"
#include "group/regex_view.h"
#include "group/requests.h"
#include "group/silence.h"
#include "wire/consumer_group_heartbeat.h"

#define MATCHING_INTERVAL_MS 250 /* between heartbeats, while a pattern is being matched */

/* librdkafka can omit the rebalance timeout and its partitions when it rejoins right after leaving. Rejecting
 * that would be fatal for the consumer. */
#define DEFAULT_REBALANCE_TIMEOUT_MS 300000

static const char *find_invalid_field(const struct consumer_group_heartbeat_request *req, int16_t version)
{
        bool joins = req->member_epoch == EPOCH_JOIN;

        if (req->member_id.len == 0 && (!joins || version >= 1))
                return "the member ID is empty";
        if (req->instance_id.len == 0 || req->rack_id.len == 0)
                return "the instance ID and the rack ID must be null or non-empty";
        if (MAX(req->member_id.len, MAX(req->instance_id.len, req->rack_id.len)) > GROUP_NAME_MAX_BYTES)
                return "the member, instance or rack ID is longer than 1024 bytes";
        if (req->member_epoch < EPOCH_LEAVE_STATIC ||
            (req->member_epoch == EPOCH_LEAVE_STATIC && req->instance_id.len < 0))
                return "the member epoch is invalid";
        if (joins && req->topic_partitions.n > 0)
                return "a joining member must own no partitions";
        if (joins && req->subscribed_topic_names.n < 0 && req->subscribed_topic_regex.len < 0)
                return "a joining member must send topic names or a regular expression";
        return NULL;
}

static int64_t subscription_bytes(const struct wire_str *names, int32_t n)
{
        int64_t bytes = 0;

        for (int32_t i = 0; i < n; i++)
                bytes += names[i].len + (int64_t)sizeof(*names);
        return bytes;
}

static struct refusal check_request(const struct group_call *call)
{
        const struct consumer_group_heartbeat_request *req = call->request;
        const char *invalid = find_invalid_field(req, call->version);
        cleanup_with(regex_freep) struct regex *re = NULL;

        if (invalid)
                return (struct refusal){KAFKA_INVALID_REQUEST, invalid};
        if (req->server_assignor.len >= 0 && !wire_str_equal(req->server_assignor, "uniform") &&
            !wire_str_equal(req->server_assignor, "range"))
                return (struct refusal){KAFKA_UNSUPPORTED_ASSIGNOR,
                                        "set group.remote.assignor to uniform or range"};
        if (subscription_bytes(req->subscribed_topic_names.items, req->subscribed_topic_names.n) >
            GROUP_MEMBER_MAX_BYTES)
                return (struct refusal){KAFKA_INVALID_REQUEST,
                                        "the subscription exceeds 1 MiB: use a regular expression"};
        if (req->subscribed_topic_regex.len > 0 && regex_new(req->subscribed_topic_regex, &re) < 0)
                return (struct refusal){
                        KAFKA_INVALID_REGULAR_EXPRESSION,
                        "the pattern is not a valid regular expression of at most 4096 bytes"};
        return (struct refusal){0};
}

static struct refusal check_joiner(struct shard *s, struct group *g,
                                   const struct consumer_group_heartbeat_request *req,
                                   const struct consumer_member *m)
{
        const struct consumer_member *same_id = consumer_find_member(g, req->member_id, WIRE_NULL_STR);

        if (g && g->classic && group_size(g) > 0)
                return migration_check_upgrade(g);
        if (same_id && same_id != m)
                return (struct refusal){KAFKA_FENCED_INSTANCE_ID,
                                        "the member ID belongs to another instance"};
        /* A classic static member never announces that it leaves, so its successor cannot wait for that. */
        if (m && m != same_id && m->progress.epoch != EPOCH_LEAVE_STATIC && !m->metadata.classic)
                return (struct refusal){KAFKA_UNRELEASED_INSTANCE_ID,
                                        "another member is using this group.instance.id"};
        if (!m && group_size(g) >= (size_t)s->env->options.consumer_max_size)
                return (struct refusal){KAFKA_GROUP_MAX_SIZE_REACHED,
                                        "the group has reached group.consumer.max.size"};
        return (struct refusal){0};
}

static struct refusal check_member(const struct group *g, const struct consumer_group_heartbeat_request *req,
                                   const struct consumer_member *m, const struct partition_set *owned)
{
        /* With a retriable error it would rejoin, and the two would evict each other for ever. */
        if (migration_is_replaced(g, req->member_id, req->instance_id))
                return (struct refusal){KAFKA_FENCED_INSTANCE_ID,
                                        "another member has taken over this group.instance.id"};
        if (!m)
                return (struct refusal){KAFKA_UNKNOWN_MEMBER_ID, "not a member of the group"};
        if (m->metadata.classic)
                return (struct refusal){KAFKA_UNKNOWN_MEMBER_ID, "that member uses the classic protocol"};
        if (req->member_epoch < 0 || req->member_epoch == m->progress.epoch)
                return (struct refusal){0};
        /* The response that raised its epoch was lost, for example in a coordinator move. */
        if (req->member_epoch < m->progress.epoch && req->member_epoch >= m->progress.previous_epoch &&
            owned &&
            partition_set_count_common(*owned, m->progress.assigned) +
                            partition_set_count_common(*owned, m->progress.revoking) ==
                    owned->n)
                return (struct refusal){0};
        return (struct refusal){KAFKA_FENCED_MEMBER_EPOCH,
                                "stale member epoch: release all partitions and rejoin"};
}

static struct refusal check_room(const struct shard *s, const struct group *g,
                                 const struct consumer_group_heartbeat_request *req,
                                 const struct consumer_member *m)
{
        bool grows =
                !m || subscription_bytes(req->subscribed_topic_names.items, req->subscribed_topic_names.n) >
                              subscription_bytes(m->metadata.subscribed_topic_names.items,
                                                 m->metadata.subscribed_topic_names.n);

        if (grows && !shard_has_room(s, g))
                return (struct refusal){KAFKA_GROUP_MAX_SIZE_REACHED,
                                        "the coordinator has reached group.coordinator.max.groups or "
                                        "group.coordinator.max.bytes"};
        return (struct refusal){0};
}

static struct partition_set owned_partitions(struct shard *s,
                                             const struct consumer_group_heartbeat_request *req)
{
        int32_t n = MAX(req->topic_partitions.n, 0);
        struct stored_partitions *topics = shard_scratch(s, (size_t)n, sizeof(*topics));

        for (int32_t i = 0; topics && i < n; i++) {
                const struct topic_id_partitions *t = &req->topic_partitions.items[i];

                topics[i] = (struct stored_partitions){.topic_id = t->topic_id,
                                                       .partitions = {t->partitions.items, t->partitions.n}};
        }
        return partition_set_parse(s, topics, topics ? n : 0, 0);
}

/* Returns whether the value changed. */
static bool update_text(struct wire_str *field, struct wire_str to)
{
        if (to.len < 0 || wire_str_same(*field, to))
                return false;
        *field = to;
        return true;
}

static struct consumer_member *update_member(struct group *g, const struct group_call *call,
                                             struct wire_str id)
{
        const struct consumer_group_heartbeat_request *req = call->request;
        const struct consumer_member *m = find_named(g->consumer->members, id);
        struct member_metadata_value v = {.instance_id = req->instance_id,
                                          .rack_id = WIRE_NULL_STR,
                                          .rebalance_timeout_ms = DEFAULT_REBALANCE_TIMEOUT_MS,
                                          .server_assignor = WIRE_NULL_STR};
        bool reassign = !m, changed;

        if (m)
                v = m->metadata;
        if (req->member_epoch == EPOCH_JOIN) {
                /* A restarted instance does not inherit the kind of subscription that it no longer sends. */
                reassign |= req->subscribed_topic_names.n < 0 && consumer_update_names(g->shard, &v, NULL, 0);
                reassign |= req->subscribed_topic_regex.len < 0 &&
                            update_text(&v.subscribed_topic_regex, wire_str(""));
        }
        reassign |= consumer_update_names(g->shard, &v, req->subscribed_topic_names.items,
                                          req->subscribed_topic_names.n);
        reassign |= update_text(&v.subscribed_topic_regex, req->subscribed_topic_regex);
        reassign |= update_text(&v.server_assignor, req->server_assignor);
        changed = req->rebalance_timeout_ms >= 0 && req->rebalance_timeout_ms != v.rebalance_timeout_ms;
        if (changed)
                v.rebalance_timeout_ms = req->rebalance_timeout_ms;
        changed |= TAKE_PTR(v.classic) != NULL;
        changed |= update_text(&v.rack_id, req->rack_id);
        changed |= update_text(&v.client_id, call->client_id);
        changed |= update_text(&v.client_host, call->client_host);
        if (reassign)
                consumer_raise_epoch(g, m ? "subscription changed" : "member joined", id);
        if (reassign || changed)
                consumer_store(g, RECORD_MEMBER_METADATA, id, &v);
        return find_named(g->consumer->members, id);
}

static void leave(struct group *g, struct consumer_member *m, struct group_call *call)
{
        const struct consumer_group_heartbeat_request *req = call->request;
        struct consumer_group_heartbeat_response *res = call->response;

        res->member_id = req->member_id;
        res->member_epoch = req->member_epoch;
        if (req->member_epoch == EPOCH_LEAVE) {
                consumer_evict(g, m, "member left");
                return;
        }
        consumer_store_progress(
                g, m,
                &(struct member_progress){.epoch = EPOCH_LEAVE_STATIC, .assigned = m->progress.assigned});
        silence_begin(g, &m->session);
}

static void send_assignment(struct group_call *call, struct partition_set assigned)
{
        struct consumer_group_heartbeat_response *res = call->response;
        struct stored_partitions *topics = NULL;
        int32_t n = partition_set_format(assigned, false, call->arena, &topics);
        struct topic_id_partitions *items = CALL_NEW(call, topic_id_partitions, n);

        res->assignment = CALL_NEW(call, consumer_group_assignment, 1);
        call->failed |= n < 0;
        if (call->failed)
                return;
        for (int32_t i = 0; i < n; i++)
                items[i] = (struct topic_id_partitions){topics[i].topic_id,
                                                        {topics[i].partitions.items, topics[i].partitions.n}};
        *res->assignment = (struct consumer_group_assignment){{items, n}};
}

static void beat(struct group *g, struct consumer_member *m, struct group_call *call,
                 const struct partition_set *owned)
{
        const struct consumer_group_heartbeat_request *req = call->request;
        struct consumer_group_heartbeat_response *res = call->response;
        struct wire_str id =
                req->member_id.len > 0 ? req->member_id : shard_new_member_id(g->shard, call->client_id);
        /* Clients send every field again after an error, when they may have missed an assignment. */
        bool resent = req->rebalance_timeout_ms >= 0 && owned;

        if (g->classic && group_size(g) > 0) {
                migration_upgrade(g);
                m = consumer_find_member(g, req->member_id, req->instance_id);
        }
        classic_delete(g);
        if (g->shard->failed || !consumer_get(g))
                return;
        if (m && !wire_str_same(m->id, id))
                consumer_replace_instance(g, m, id);
        m = update_member(g, call, id);
        if (g->shard->failed)
                return;
        if (regex_view_refresh(g, m, &call->rights) && g->consumer->epoch == g->consumer->target_epoch)
                consumer_raise_epoch(g, "subscribed topics changed", id);
        consumer_update_target(g);
        if (consumer_reconcile(g, m, owned) || resent || req->member_epoch != m->progress.epoch)
                send_assignment(call, m->progress.assigned);
        silence_renew(g, m->id, &m->session, group_env(g)->options.consumer_session_timeout_ms);
        res->member_id = group_call_copy(call, id);
        res->member_epoch = m->progress.epoch;
        res->heartbeat_interval_ms = (int32_t)group_env(g)->options.consumer_heartbeat_interval_ms;
        if (m->view && m->view->is_behind)
                res->heartbeat_interval_ms = MIN(res->heartbeat_interval_ms, MATCHING_INTERVAL_MS);
}

int16_t handle_consumer_heartbeat(struct shard *s, struct group *g, struct group_part *p)
{
        const struct consumer_group_heartbeat_request *req = p->call->request;
        struct consumer_group_heartbeat_response *res = p->call->response;
        struct consumer_member *m = consumer_find_member(g, req->member_id, req->instance_id);
        const struct partition_set reported = owned_partitions(s, req),
                                   *owned = req->topic_partitions.n >= 0 || req->member_epoch == EPOCH_JOIN
                                                    ? &reported
                                                    : NULL;
        struct refusal refusal = check_request(p->call);

        if (refusal.error == KAFKA_NONE)
                refusal = req->member_epoch == EPOCH_JOIN ? check_joiner(s, g, req, m)
                                                          : check_member(g, req, m, owned);
        if (refusal.error == KAFKA_NONE)
                refusal = check_room(s, g, req, m);
        res->error_code = refusal.error;
        res->error_message = wire_str(refusal.message);
        g = refusal.error == KAFKA_NONE ? group_get(s, p->group_id) : NULL;
        if (g && m && req->member_epoch < 0)
                leave(g, m, p->call);
        else if (g)
                beat(g, m, p->call, owned);
        return KAFKA_NONE;
}
