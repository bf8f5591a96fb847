/* The members of a classic group, and its record. */
#include "group/classic.h"

#define VALUE_VERSION 3 /* what Kafka 3.9 writes */

struct classic *classic_get(struct group *g)
{
        struct classic *c = g->classic;

        if (c)
                return c;
        c = g->classic = shard_checked(g->shard, calloc(1, sizeof(*c)));
        if (!c)
                return NULL;
        *c = (struct classic){.protocol_type = wire_str(""),
                              .protocol = WIRE_NULL_STR,
                              .members = map_new(),
                              .instances = map_new(),
                              .invited = map_new(),
                              .supporters = map_new()};
        if (!c->members || !c->instances || !c->invited || !c->supporters)
                classic_free(g);
        g->shard->failed |= !g->classic;
        return g->classic;
}

void classic_free(struct group *g)
{
        struct classic *c = g->classic;

        if (!c)
                return;
        map_for_each (struct classic_member, m, c->members)
                classic_drop_member(g, m, KAFKA_NOT_COORDINATOR);
        map_for_each (int64_t, deadline, c->invited) {
                group_env(g)->bytes -= MEMBER_OVERHEAD_BYTES;
                free(deadline);
        }
        map_free(c->members);
        map_free(c->instances);
        map_free(c->invited);
        map_free(c->supporters);
        arena_done(&c->arena);
        free(TAKE_PTR(g->classic));
}

void classic_delete(struct group *g)
{
        if (g->classic)
                shard_write(g->shard, RECORD_CLASSIC_GROUP, &(struct group_metadata_key){g->id}, NULL, 0);
        classic_free(g);
}

void classic_set_protocol(struct group *g, struct wire_str type, struct wire_str name)
{
        struct classic *c = g->classic;
        struct arena old = c->arena;

        arena_init(&c->arena, 0);
        c->protocol_type = shard_copy(g->shard, &c->arena, type);
        c->protocol = shard_copy(g->shard, &c->arena, name);
        arena_done(&old);
}

struct wire_bytes classic_metadata(const struct classic_member *m, struct wire_str protocol)
{
        for (int32_t i = 0; i < m->protocols.n; i++)
                if (wire_str_same(m->protocols.items[i].name, protocol))
                        return m->protocols.items[i].metadata;
        return WIRE_NULL_BYTES;
}

size_t classic_supporters(struct group *g, struct wire_str protocol)
{
        return shard_tally(g->shard, g->classic->supporters, protocol.data, (size_t)protocol.len, 0);
}

static void count_member(struct group *g, const struct classic_member *m, int delta)
{
        for (int32_t i = 0; i < m->protocols.n; i++) {
                struct wire_str name = m->protocols.items[i].name;

                shard_tally(g->shard, g->classic->supporters, name.data, (size_t)name.len, delta);
        }
        g->classic->member_bytes += delta * (int64_t)m->arena.used_bytes;
        group_env(g)->bytes += delta * (int64_t)(MEMBER_OVERHEAD_BYTES + m->arena.held_bytes);
}

static struct classic_member *copy_member(struct shard *s, const struct classic_member *from)
{
        struct classic_member *m = shard_checked(s, calloc(1, sizeof(*m)));

        if (!m)
                return NULL;
        m->id = shard_copy(s, &m->arena, from->id);
        m->instance_id = shard_copy(s, &m->arena, from->instance_id);
        m->client_id = shard_copy(s, &m->arena, from->client_id);
        m->client_host = shard_copy(s, &m->arena, from->client_host);
        m->session_timeout_ms = from->session_timeout_ms;
        m->rebalance_timeout_ms =
                from->rebalance_timeout_ms < 0 ? from->session_timeout_ms : from->rebalance_timeout_ms;
        m->protocols.items =
                shard_checked(s, WIRE_NEW(&m->arena, join_group_request_protocol, (size_t)from->protocols.n));
        for (int32_t i = 0; m->protocols.items && i < from->protocols.n; i++) {
                const struct join_group_request_protocol *p = &from->protocols.items[i];

                if (classic_metadata(m, p->name).len >= 0)
                        continue;
                m->protocols.items[m->protocols.n].name = shard_copy(s, &m->arena, p->name);
                m->protocols.items[m->protocols.n++].metadata =
                        wire_str_as_bytes(shard_copy(s, &m->arena, wire_bytes_as_str(p->metadata)));
        }
        return m;
}

struct classic_member *classic_put_member(struct group *g, const struct classic_member *from,
                                          struct classic_member *old, int16_t old_error)
{
        struct classic_member *m = copy_member(g->shard, from);
        struct classic *c = g->classic;

        if (!m)
                return NULL;
        if (!c->leader || c->leader == old)
                c->leader = m;
        if (old) {
                m->assignment = buf_take(&old->assignment);
                classic_drop_member(g, old, old_error);
        }
        count_member(g, m, 1);
        if (!g->shard->failed && shard_put(g->shard, c->members, m->id, m) &&
            (m->instance_id.len < 0 || shard_put(g->shard, c->instances, m->instance_id, m)))
                return m;
        classic_drop_member(g, m, KAFKA_NONE);
        return NULL;
}

void classic_drop_member(struct group *g, struct classic_member *m, int16_t error)
{
        struct classic *c = g->classic;

        if (m->join) {
                c->n_joined--;
                shard_reply(g->shard, m->join, error);
        }
        if (m->sync)
                shard_reply(g->shard, m->sync, error);
        if (c->leader == m)
                c->leader = NULL;
        remove_named(c->members, m->id, m);
        remove_named(c->instances, m->instance_id, m);
        count_member(g, m, -1);
        classic_assign(g, m, WIRE_NULL_BYTES);
        arena_done(&m->arena);
        free(m);
}

void classic_assign(struct group *g, struct classic_member *m, struct wire_bytes assignment)
{
        group_env(g)->bytes -= (int64_t)m->assignment.cap;
        buf_done(&m->assignment);
        if (assignment.len > 0)
                g->shard->failed |= buf_append(&m->assignment, assignment.data, (size_t)assignment.len) < 0;
        group_env(g)->bytes += (int64_t)m->assignment.cap;
}

void classic_invite(struct group *g, struct wire_str member_id, int64_t deadline_ms)
{
        int64_t *deadline = shard_checked(g->shard, malloc(sizeof(*deadline)));

        if (g->shard->failed || !shard_put(g->shard, g->classic->invited, member_id, deadline)) {
                free(deadline);
                return;
        }
        *deadline = deadline_ms;
        group_env(g)->bytes += MEMBER_OVERHEAD_BYTES;
        group_wake_by(g, deadline_ms);
}

bool classic_uninvite(struct group *g, struct wire_str member_id)
{
        int64_t *deadline = find_named(g->classic->invited, member_id);

        if (!deadline)
                return false;
        remove_named(g->classic->invited, member_id, deadline);
        group_env(g)->bytes -= MEMBER_OVERHEAD_BYTES;
        free(deadline);
        return true;
}

void classic_store(struct group *g)
{
        const struct classic *c = g->classic;
        struct group_metadata_value v = {
                .protocol_type = c->protocol_type,
                .generation = c->generation,
                .protocol = c->protocol,
                .leader = c->leader && !c->awaits_election ? c->leader->id : WIRE_NULL_STR,
                .current_state_timestamp = g->changed_real_ms,
                .members.items = shard_scratch(g->shard, map_count(c->members), sizeof(*v.members.items)),
        };

        if (!v.members.items)
                return;
        map_for_each (struct classic_member, m, c->members)
                v.members.items[v.members.n++] = (struct group_metadata_value_member){
                        .member_id = m->id,
                        .group_instance_id = m->instance_id,
                        .client_id = m->client_id,
                        .client_host = m->client_host,
                        .rebalance_timeout = m->rebalance_timeout_ms,
                        .session_timeout = m->session_timeout_ms,
                        .subscription = classic_metadata(m, c->protocol),
                        .assignment = classic_assignment(m),
                };
        shard_write(g->shard, RECORD_CLASSIC_GROUP, &(struct group_metadata_key){g->id}, &v, VALUE_VERSION);
}

static void replay_member(struct group *g, const struct group_metadata_value *v,
                          const struct group_metadata_value_member *stored)
{
        struct join_group_request_protocol protocol = {v->protocol, stored->subscription};
        const struct classic_member from = {
                .id = stored->member_id,
                .instance_id = stored->group_instance_id,
                .client_id = stored->client_id,
                .client_host = stored->client_host,
                .protocols = {&protocol, 1},
                .session_timeout_ms = stored->session_timeout,
                .rebalance_timeout_ms = stored->rebalance_timeout,
        };
        struct classic_member *m =
                classic_put_member(g, &from, find_named(g->classic->members, from.id), KAFKA_NONE);

        if (!m)
                return;
        classic_assign(g, m, stored->assignment);
        if (wire_str_same(m->id, v->leader))
                g->classic->leader = m;
}

void classic_replay(struct group *g, const struct group_metadata_value *v)
{
        struct classic *c;

        classic_free(g);
        c = v ? classic_get(g) : NULL;
        if (!c)
                return;
        g->changed_real_ms = v->current_state_timestamp;
        c->generation = v->generation;
        classic_set_protocol(g, v->protocol_type, v->protocol);
        for (int32_t i = 0; v->protocol.len >= 0 && i < v->members.n; i++)
                replay_member(g, v, &v->members.items[i]);
        c->awaits_election = map_count(c->members) > 0 && v->leader.len < 0;
        c->state = map_count(c->members) > 0 ? CLASSIC_STABLE : CLASSIC_EMPTY;
}
