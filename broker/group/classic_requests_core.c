/* JoinGroup, SyncGroup, Heartbeat and LeaveGroup. */
#include "group/classic.h"
#include "group/consumer.h"
#include "group/mixed.h"
#include "group/requests.h"
#include "wire/heartbeat.h"
#include "wire/leave_group.h"
#include "wire/sync_group.h"

/* An instance ID alone identifies a member that restarts or that an operator removes. */
static struct classic_member *find_member(const struct group *g, struct wire_str member_id,
                                          struct wire_str instance_id)
{
        if (!g || !g->classic)
                return NULL;
        return instance_id.len >= 0 ? find_named(g->classic->instances, instance_id)
                                    : find_named(g->classic->members, member_id);
}

int16_t classic_identify(struct group *g, struct wire_str member_id, struct wire_str instance_id,
                         int32_t generation, struct classic_member **ret)
{
        struct classic_member *m = find_member(g, member_id, instance_id);

        if (!m)
                return KAFKA_UNKNOWN_MEMBER_ID;
        if (!wire_str_same(m->id, member_id))
                return KAFKA_FENCED_INSTANCE_ID;
        if (generation != g->classic->generation)
                return KAFKA_ILLEGAL_GENERATION;
        *ret = m;
        return KAFKA_NONE;
}

static int64_t protocol_bytes(const struct join_group_request_protocol *protocols, int32_t n)
{
        int64_t bytes = 0;

        for (int32_t i = 0; i < n; i++)
                bytes += (int64_t)protocols[i].name.len + protocols[i].metadata.len;
        return bytes;
}

static int16_t check_join_request(const struct group_options *o, const struct join_group_request *req)
{
        if (req->session_timeout_ms < o->min_session_timeout_ms ||
            req->session_timeout_ms > o->max_session_timeout_ms)
                return KAFKA_INVALID_SESSION_TIMEOUT;
        if (req->protocol_type.len == 0 || req->protocols.n == 0)
                return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
        if (req->protocols.n > GROUP_PROTOCOLS_MAX ||
            MAX(req->group_instance_id.len, req->protocol_type.len) > GROUP_NAME_MAX_BYTES)
                return KAFKA_INVALID_REQUEST;
        for (int32_t i = 0; i < req->protocols.n; i++)
                if (req->protocols.items[i].name.len > GROUP_NAME_MAX_BYTES)
                        return KAFKA_INVALID_REQUEST;
        return protocol_bytes(req->protocols.items, req->protocols.n) > GROUP_MEMBER_MAX_BYTES
                       ? KAFKA_MESSAGE_TOO_LARGE
                       : KAFKA_NONE;
}

/* Whether the request shares a protocol with all members other than @old, which it replaces. */
static bool is_compatible(struct group *g, const struct join_group_request *req,
                          const struct classic_member *old)
{
        if (group_size(g) == 0)
                return true;
        if (!g->classic || !wire_str_same(g->classic->protocol_type, req->protocol_type))
                return false;
        for (int32_t i = 0; i < req->protocols.n; i++) {
                struct wire_str name = req->protocols.items[i].name;

                if (classic_supporters(g, name) + (old && classic_metadata(old, name).len < 0) ==
                    group_size(g))
                        return true;
        }
        return false;
}

static bool has_room(struct shard *s, const struct group *g, const struct join_group_request *req,
                     const struct classic_member *old)
{
        int64_t growth = protocol_bytes(req->protocols.items, req->protocols.n) -
                         (old ? protocol_bytes(old->protocols.items, old->protocols.n) : 0);
        size_t max_size = (size_t)s->env->options.max_size;
        const struct classic *c = g ? g->classic : NULL;

        if (old && growth <= 0)
                return true;
        if (c && c->member_bytes + growth > GROUP_MEMBERS_MAX_BYTES)
                return false;
        if (c && !old &&
            (map_count(c->members) >= max_size ||
             (req->member_id.len == 0 && map_count(c->invited) >= max_size)))
                return false;
        return shard_has_room(s, g);
}

static int16_t check_join(struct shard *s, struct group *g, const struct join_group_request *req,
                          const struct classic_member *old)
{
        bool invited = g && g->classic && find_named(g->classic->invited, req->member_id);

        if (!is_compatible(g, req, old))
                return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
        if (req->member_id.len > 0 && !old && !invited)
                return KAFKA_UNKNOWN_MEMBER_ID;
        if (req->member_id.len > 0 && old && !wire_str_same(old->id, req->member_id))
                return KAFKA_FENCED_INSTANCE_ID;
        return has_room(s, g, req, old) ? KAFKA_NONE : KAFKA_GROUP_MAX_SIZE_REACHED;
}

static bool has_protocols(const struct classic_member *m, const struct join_group_request *req)
{
        if (m->protocols.n != req->protocols.n)
                return false;
        for (int32_t i = 0; i < req->protocols.n; i++) {
                const struct join_group_request_protocol *a = &m->protocols.items[i],
                                                         *b = &req->protocols.items[i];

                if (!wire_str_same(a->name, b->name) ||
                    !wire_str_same(wire_bytes_as_str(a->metadata), wire_bytes_as_str(b->metadata)))
                        return false;
        }
        return true;
}

/* A member that missed its JoinGroup response gets it again. A stable group's leader rejoins to reassign. */
static bool is_repeated_join(const struct classic *c, const struct join_group_request *req,
                             const struct classic_member *m)
{
        return m && req->member_id.len > 0 && has_protocols(m, req) &&
               (c->state == CLASSIC_COMPLETING || (c->state == CLASSIC_STABLE && m != c->leader));
}

static int16_t invite(struct group *g, struct group_part *p)
{
        const struct join_group_request *req = p->call->request;
        struct join_group_response *res = p->call->response;
        struct wire_str id = shard_new_member_id(g->shard, p->call->client_id);

        classic_invite(g, id, group_env(g)->now_ms + req->session_timeout_ms);
        res->error_code = KAFKA_MEMBER_ID_REQUIRED;
        res->member_id = group_call_copy(p->call, id);
        return KAFKA_NONE;
}

static struct classic_member *admit(struct group *g, const struct group_call *call,
                                    struct classic_member *old)
{
        const struct join_group_request *req = call->request;
        struct classic_member from = {
                .id = req->member_id,
                .instance_id = old ? old->instance_id : req->group_instance_id,
                .client_id = call->client_id,
                .client_host = call->client_host,
                .protocols = {req->protocols.items, req->protocols.n},
                .session_timeout_ms = req->session_timeout_ms,
                .rebalance_timeout_ms = req->rebalance_timeout_ms,
        };

        if (from.id.len == 0)
                from.id = shard_new_member_id(g->shard,
                                              from.instance_id.len >= 0 ? from.instance_id : call->client_id);
        classic_uninvite(g, from.id);
        if (g->classic->state == CLASSIC_EMPTY)
                classic_set_protocol(g, req->protocol_type, WIRE_NULL_STR);
        return classic_put_member(g, &from, old,
                                  req->member_id.len == 0 ? KAFKA_FENCED_INSTANCE_ID
                                                          : KAFKA_REBALANCE_IN_PROGRESS);
}

/* A static member that restarts keeps its assignment (KIP-345). If it leads, it must not compute a new one:
 * version 9 can say so (KIP-814), and older clients are told that their former ID still leads. */
static void resume_static(struct group *g, struct classic_member *m, struct group_part *p,
                          struct wire_str former_id)
{
        struct join_group_response *res = p->call->response;

        classic_store(g);
        classic_reply_join(g, m, p);
        if (m != g->classic->leader)
                return;
        res->skip_assignment = p->call->version >= 9;
        if (!res->skip_assignment) {
                res->leader = former_id;
                res->members.n = 0;
        }
}

static void await_rebalance(struct group *g, struct classic_member *m, struct group_part *p, bool is_new)
{
        const struct group_env *env = group_env(g);
        struct classic *c = g->classic;

        if (is_new && env->options.initial_rebalance_delay_ms > 0 &&
            (c->state == CLASSIC_EMPTY || c->hold_until_ms > 0)) {
                c->hold_until_ms = env->now_ms + env->options.initial_rebalance_delay_ms;
                group_wake_by(g, c->hold_until_ms);
        }
        m->join = p;
        c->n_joined++;
        classic_rebalance(g, is_new ? "member joined" : "member rejoined", m->id);
        classic_advance(g);
}

int16_t handle_join(struct shard *s, struct group *g, struct group_part *p)
{
        const struct join_group_request *req = p->call->request;
        struct classic_member *m = find_member(g, req->member_id, req->group_instance_id);
        struct wire_str former_id = group_call_copy(p->call, m ? m->id : WIRE_NULL_STR);
        int16_t error = check_join_request(&s->env->options, req);
        bool is_new = !m;

        if (error != KAFKA_NONE)
                return error;
        if (g && g->consumer && group_size(g) > 0)
                return mixed_join(g, p->call);
        error = check_join(s, g, req, m);
        if (error != KAFKA_NONE)
                return error;
        g = group_get(s, p->group_id);
        if (g)
                consumer_delete(g);
        if (!g || !classic_get(g))
                return KAFKA_COORDINATOR_NOT_AVAILABLE;
        if (req->member_id.len == 0 && req->group_instance_id.len < 0 && p->call->version >= 4)
                return invite(g, p);
        if (is_repeated_join(g->classic, req, m)) {
                classic_reply_join(g, m, p);
                return REPLY_DEFERRED;
        }
        m = admit(g, p->call, m);
        if (!m)
                return KAFKA_COORDINATOR_NOT_AVAILABLE;
        if (!is_new && req->member_id.len == 0 && g->classic->state == CLASSIC_STABLE &&
            wire_str_same(classic_vote(g), g->classic->protocol))
                resume_static(g, m, p, former_id);
        else
                await_rebalance(g, m, p, is_new);
        return REPLY_DEFERRED;
}

static bool contradicts(struct wire_str stated, struct wire_str actual)
{
        return stated.len >= 0 && !wire_str_same(stated, actual);
}

int16_t handle_sync(struct shard *s, struct group *g, struct group_part *p)
{
        const struct sync_group_request *req = p->call->request;
        struct classic_member *m;
        int16_t error;

        if (g && g->consumer)
                return mixed_sync(g, p->call);
        error = classic_identify(g, req->member_id, req->group_instance_id, req->generation_id, &m);
        if (error != KAFKA_NONE)
                return error;
        if (contradicts(req->protocol_type, g->classic->protocol_type) ||
            contradicts(req->protocol_name, g->classic->protocol))
                return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
        if (g->classic->state == CLASSIC_PREPARING)
                return KAFKA_REBALANCE_IN_PROGRESS;
        m->owes_sync = false;
        if (g->classic->state == CLASSIC_STABLE) {
                classic_reply_sync(g, m, p);
                return REPLY_DEFERRED;
        }
        if (m->sync)
                shard_reply(s, m->sync, KAFKA_REBALANCE_IN_PROGRESS);
        m->sync = p;
        if (m != g->classic->leader)
                return REPLY_DEFERRED;
        for (int32_t i = 0; i < req->assignments.n; i++) {
                m = find_named(g->classic->members, req->assignments.items[i].member_id);
                if (m)
                        classic_assign(g, m, req->assignments.items[i].assignment);
        }
        classic_stabilize(g);
        return REPLY_DEFERRED;
}

int16_t handle_heartbeat(struct shard *s, struct group *g, struct group_part *p)
{
        const struct heartbeat_request *req = p->call->request;
        struct classic_member *m;
        int16_t error;

        (void)s;
        if (g && g->consumer)
                return mixed_heartbeat(g, p->call);
        error = classic_identify(g, req->member_id, req->group_instance_id, req->generation_id, &m);
        if (error != KAFKA_NONE)
                return error;
        classic_renew_session(g, m);
        return g->classic->state == CLASSIC_PREPARING ? KAFKA_REBALANCE_IN_PROGRESS : KAFKA_NONE;
}

/* The sender is a classic member of a KIP-848 group, or an admin client that removes any member. */
static int16_t leave_consumer_group(struct group *g, struct wire_str member_id, struct wire_str instance_id)
{
        struct consumer_member *m = consumer_find_member(g, member_id, instance_id);

        if (!m)
                return KAFKA_UNKNOWN_MEMBER_ID;
        if (member_id.len > 0 && !wire_str_same(m->id, member_id))
                return KAFKA_FENCED_INSTANCE_ID;
        consumer_evict(g, m, m->metadata.classic ? "member left" : "member removed");
        return KAFKA_NONE;
}

static int16_t leave(struct group *g, struct wire_str member_id, struct wire_str instance_id)
{
        struct classic_member *m = find_member(g, member_id, instance_id);

        if (g && g->consumer)
                return leave_consumer_group(g, member_id, instance_id);
        if (!m)
                return g && g->classic && classic_uninvite(g, member_id) ? KAFKA_NONE
                                                                         : KAFKA_UNKNOWN_MEMBER_ID;
        if (member_id.len > 0 && !wire_str_same(m->id, member_id))
                return KAFKA_FENCED_INSTANCE_ID;
        classic_rebalance(g, "member left", m->id);
        classic_drop_member(g, m, KAFKA_UNKNOWN_MEMBER_ID);
        return KAFKA_NONE;
}

int16_t handle_leave(struct shard *s, struct group *g, struct group_part *p)
{
        const struct leave_group_request *req = p->call->request;
        struct leave_group_response *res = p->call->response;

        (void)s;
        if (p->call->version < 3)
                res->error_code = leave(g, req->member_id, WIRE_NULL_STR);
        res->members.items = CALL_NEW(p->call, leave_group_response_member, req->members.n);
        for (int32_t i = 0; res->members.items && i < req->members.n; i++) {
                const struct leave_group_request_member *m = &req->members.items[i];

                res->members.items[res->members.n++] = (struct leave_group_response_member){
                        m->member_id, m->group_instance_id, leave(g, m->member_id, m->group_instance_id)};
        }
        if (g && g->classic)
                classic_advance(g);
        return KAFKA_NONE;
}
