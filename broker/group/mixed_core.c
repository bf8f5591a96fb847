#include "group/mixed.h"

#include <assert.h>

#include "group/embedded.h"
#include "group/migration.h"
#include "group/regex_view.h"
#include "group/silence.h"
#include "wire/heartbeat.h"
#include "wire/sync_group.h"

bool mixed_all_support(struct group *g, struct wire_str protocol)
{
        return shard_tally(g->shard, g->consumer->supporters, protocol.data, (size_t)protocol.len, 0) ==
               g->consumer->n_classic;
}

static bool is_compatible(struct group *g, const struct join_group_request *req)
{
        for (int32_t i = 0; i < req->protocols.n; i++)
                if (mixed_all_support(g, req->protocols.items[i].name))
                        return wire_str_equal(req->protocol_type, CONSUMER_PROTOCOL_TYPE);
        return false;
}

/* @m has the request's instance ID, or without one its member ID. Invitations are not kept, so an unknown
 * member ID without an instance ID joins as a new member, which is assigned only what is free. */
static int16_t check_identity(const struct join_group_request *req, const struct consumer_member *m)
{
        if (req->member_id.len == 0)
                return KAFKA_NONE;
        if (!m)
                return req->group_instance_id.len >= 0 || req->member_id.len > GROUP_NAME_MAX_BYTES
                               ? KAFKA_UNKNOWN_MEMBER_ID
                               : KAFKA_NONE;
        /* A later process has taken over the instance ID. */
        if (!wire_str_same(m->id, req->member_id))
                return KAFKA_FENCED_INSTANCE_ID;
        return m->metadata.classic ? KAFKA_NONE : KAFKA_UNKNOWN_MEMBER_ID;
}

static int64_t growth_bytes(const struct join_group_request *req, const struct classic_member_metadata *old)
{
        int64_t bytes = 0;

        for (int32_t i = 0; i < req->protocols.n; i++)
                bytes += req->protocols.items[i].metadata.len;
        for (int32_t i = 0; old && i < old->supported_protocols.n; i++)
                bytes -= old->supported_protocols.items[i].metadata.len;
        return bytes;
}

static int16_t check_join(struct group *g, const struct join_group_request *req,
                          const struct consumer_member *m)
{
        const struct classic_member_metadata *old = m ? m->metadata.classic : NULL;
        int16_t error = is_compatible(g, req) ? check_identity(req, m) : KAFKA_INCONSISTENT_GROUP_PROTOCOL;

        /* A member that is in the group already must be able to rebalance, whatever the policy is now. */
        if (error == KAFKA_NONE && !old)
                error = migration_check_classic_joiner(g);
        if (error != KAFKA_NONE)
                return error;
        if (!m && group_size(g) >= (size_t)group_env(g)->options.consumer_max_size)
                return KAFKA_GROUP_MAX_SIZE_REACHED;
        return growth_bytes(req, old) <= 0 || shard_has_room(g->shard, g) ? KAFKA_NONE
                                                                          : KAFKA_GROUP_MAX_SIZE_REACHED;
}

/* Returns NULL on failure. */
static struct consumer_member *update_member(struct group *g, const struct group_call *call,
                                             struct wire_str id,
                                             const struct consumer_protocol_subscription *subscription)
{
        const struct join_group_request *req = call->request;
        const struct consumer_member *m = find_named(g->consumer->members, id);
        struct member_metadata_value v = {
                .instance_id = m ? m->metadata.instance_id : req->group_instance_id,
                .rack_id = subscription->rack_id,
                .client_id = call->client_id,
                .client_host = call->client_host,
                .rebalance_timeout_ms =
                        req->rebalance_timeout_ms < 0 ? req->session_timeout_ms : req->rebalance_timeout_ms,
                .server_assignor = WIRE_NULL_STR,
                .classic = embedded_protocols(g->shard, req->session_timeout_ms, req->protocols.items,
                                              req->protocols.n),
        };

        if (m)
                v.subscribed_topic_names = m->metadata.subscribed_topic_names;
        if (consumer_update_names(g->shard, &v, subscription->topics.items, subscription->topics.n) || !m ||
            m->metadata.subscribed_topic_regex.len > 0 || m->metadata.server_assignor.len > 0)
                consumer_raise_epoch(g, m ? "subscription changed" : "member joined", id);
        consumer_store(g, RECORD_MEMBER_METADATA, id, &v);
        return g->shard->failed ? NULL : find_named(g->consumer->members, id);
}

static void renew_session(struct group *g, struct consumer_member *m)
{
        silence_renew(g, m->id, &m->session, consumer_session_timeout_ms(g, m));
}

/* Heartbeats alone would keep a member whose application is stuck, and with it the partitions that it holds.
 */
static void expect_step(struct group *g, struct consumer_member *m)
{
        m->step_end_ms = group_env(g)->now_ms + MAX(m->metadata.rebalance_timeout_ms, 1);
        group_wake_by(g, m->step_end_ms);
}

static struct wire_str protocol_of(const struct consumer_member *m)
{
        return m->metadata.classic->supported_protocols.items[0].name;
}

static void take_step(struct group *g, struct consumer_member *m, struct group_call *call,
                      const struct consumer_protocol_subscription *subscription)
{
        const struct partition_set owned = embedded_partitions(g->shard, subscription->owned_partitions.items,
                                                               subscription->owned_partitions.n, 0);
        struct join_group_response *res = call->response;

        assert(m->metadata.classic);
        regex_view_release(g, m);
        consumer_update_target(g);
        consumer_reconcile(g, m, &owned);
        renew_session(g, m);
        expect_step(g, m);
        res->generation_id = m->progress.epoch;
        res->protocol_type = wire_str(CONSUMER_PROTOCOL_TYPE);
        res->protocol_name = group_call_copy(call, protocol_of(m));
}

int16_t mixed_join(struct group *g, struct group_call *call)
{
        const struct join_group_request *req = call->request;
        struct join_group_response *res = call->response;
        struct consumer_member *m = consumer_find_member(g, req->member_id, req->group_instance_id);
        struct consumer_protocol_subscription subscription;
        struct wire_str id = req->member_id;
        int16_t error = check_join(g, req, m);

        if (error != KAFKA_NONE)
                return error;
        if (!embedded_subscription(g->shard, req->protocols.items[0].metadata, &subscription))
                return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
        if (id.len == 0)
                id = shard_new_member_id(g->shard, req->group_instance_id.len >= 0 ? req->group_instance_id
                                                                                   : call->client_id);
        res->member_id = group_call_copy(call, id);
        /* KIP-394: a client that retries without an ID would leave a member behind each time. */
        if (req->member_id.len == 0 && req->group_instance_id.len < 0 && call->version >= 4) {
                res->error_code = KAFKA_MEMBER_ID_REQUIRED;
                return KAFKA_NONE;
        }
        if (m && !wire_str_same(m->id, id))
                consumer_replace_instance(g, m, id);
        m = update_member(g, call, id, &subscription);
        if (!m)
                return KAFKA_COORDINATOR_NOT_AVAILABLE;
        take_step(g, m, call, &subscription);
        return KAFKA_NONE;
}

static int16_t identify(struct group *g, struct wire_str member_id, struct wire_str instance_id,
                        int32_t generation, struct consumer_member **ret)
{
        struct consumer_member *m = consumer_find_member(g, member_id, instance_id);

        if (m && !wire_str_same(m->id, member_id))
                return KAFKA_FENCED_INSTANCE_ID;
        if (!m || !m->metadata.classic)
                return KAFKA_UNKNOWN_MEMBER_ID;
        if (generation != m->progress.epoch)
                return KAFKA_ILLEGAL_GENERATION;
        *ret = m;
        return KAFKA_NONE;
}

static int16_t request_rejoin(struct group *g, struct consumer_member *m)
{
        if (m->step_end_ms == 0)
                expect_step(g, m);
        return KAFKA_REBALANCE_IN_PROGRESS;
}

int16_t mixed_sync(struct group *g, struct group_call *call)
{
        const struct sync_group_request *req = call->request;
        struct sync_group_response *res = call->response;
        struct consumer_member *m;
        int16_t error = identify(g, req->member_id, req->group_instance_id, req->generation_id, &m);

        if (error != KAFKA_NONE)
                return error;
        renew_session(g, m);
        /* A member that must revoke stays in its old epoch, and learns here what to give up. Any other member
         * in an old epoch would start on an outdated assignment, or joined before the upgrade. */
        if (m->progress.epoch != g->consumer->target_epoch && m->progress.state != MEMBER_UNREVOKED)
                return request_rejoin(g, m);
        if ((req->protocol_type.len >= 0 && !wire_str_equal(req->protocol_type, CONSUMER_PROTOCOL_TYPE)) ||
            (req->protocol_name.len >= 0 && !wire_str_same(req->protocol_name, protocol_of(m))))
                return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
        m->step_end_ms = 0;
        res->protocol_type = wire_str(CONSUMER_PROTOCOL_TYPE);
        res->protocol_name = group_call_copy(call, protocol_of(m));
        res->assignment = group_call_copy_bytes(call, embedded_encode(g->shard, m->progress.assigned));
        return KAFKA_NONE;
}

/* An eager member stops reading to rejoin, so it does that once, when all that it waits for is free. */
static bool can_acquire_the_rest(struct group *g, const struct consumer_member *m)
{
        for (int32_t i = 0; i < m->target.n; i++)
                if (!partition_set_find(m->progress.assigned, &m->target.items[i].id) &&
                    consumer_count_holders(g, &m->target.items[i].id) > 0)
                        return false;
        return true;
}

int16_t mixed_heartbeat(struct group *g, struct group_call *call)
{
        const struct heartbeat_request *req = call->request;
        struct consumer_member *m;
        int16_t error = identify(g, req->member_id, req->group_instance_id, req->generation_id, &m);

        if (error != KAFKA_NONE)
                return error;
        renew_session(g, m);
        consumer_update_target(g);
        if (m->progress.epoch != g->consumer->target_epoch || m->progress.state == MEMBER_UNREVOKED ||
            (m->progress.state == MEMBER_UNRELEASED && can_acquire_the_rest(g, m)))
                return request_rejoin(g, m);
        return KAFKA_NONE;
}
