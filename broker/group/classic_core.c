/* The phases of a classic rebalance, and their timeouts. */
#include "group/classic.h"

#include <assert.h>

#include "group/silence.h"
#include "wire/sync_group.h"

static const struct {
        const char *name;
        unsigned next;
} states[N_CLASSIC_STATES] = {
        [CLASSIC_EMPTY] = {"Empty", 1U << CLASSIC_PREPARING},
        [CLASSIC_PREPARING] = {"PreparingRebalance", 1U << CLASSIC_EMPTY | 1U << CLASSIC_COMPLETING},
        [CLASSIC_COMPLETING] = {"CompletingRebalance", 1U << CLASSIC_PREPARING | 1U << CLASSIC_STABLE},
        [CLASSIC_STABLE] = {"Stable", 1U << CLASSIC_PREPARING},
};

const char *classic_state_name(enum classic_state state)
{
        return states[state].name;
}

static void check(const struct classic *c)
{
        size_t n_joined = 0;

        map_for_each (struct classic_member, m, c->members) {
                n_joined += m->join != NULL;
                assert(c->state != CLASSIC_EMPTY);
                assert(!m->join || c->state == CLASSIC_PREPARING);
                assert(!m->sync || c->state == CLASSIC_COMPLETING);
                assert(c->state == CLASSIC_PREPARING ||
                       (c->leader && classic_metadata(m, c->protocol).len >= 0));
        }
        assert(n_joined == c->n_joined);
}

static void set_state(struct group *g, enum classic_state to)
{
        assert(states[g->classic->state].next & 1U << to);
        g->classic->state = to;
        g->changed_real_ms = group_env(g)->real_ms;
        if (!g->shard->failed)
                check(g->classic);
}

void classic_renew_session(struct group *g, struct classic_member *m)
{
        silence_renew(g, m->id, &m->session, m->session_timeout_ms);
}

static void start_phase(struct group *g)
{
        int32_t timeout_ms = 1;

        map_for_each (struct classic_member, m, g->classic->members)
                timeout_ms = MAX(timeout_ms, m->rebalance_timeout_ms);
        g->classic->phase_end_ms = group_env(g)->now_ms + timeout_ms;
        group_wake_by(g, g->classic->phase_end_ms);
}

/* A member votes for its first protocol that all members support. */
static struct wire_str vote_of(struct group *g, const struct classic_member *m)
{
        for (int32_t i = 0; i < m->protocols.n; i++)
                if (classic_supporters(g, m->protocols.items[i].name) == map_count(g->classic->members))
                        return m->protocols.items[i].name;
        return WIRE_NULL_STR;
}

struct wire_str classic_vote(struct group *g)
{
        const struct classic_member *leader = g->classic->leader;
        int32_t votes[GROUP_PROTOCOLS_MAX] = {0}, best = 0;

        map_for_each (struct classic_member, m, g->classic->members) {
                struct wire_str vote = vote_of(g, m);

                for (int32_t i = 0; i < leader->protocols.n; i++)
                        votes[i] += wire_str_same(leader->protocols.items[i].name, vote);
        }
        for (int32_t i = 1; i < leader->protocols.n; i++)
                if (votes[i] > votes[best])
                        best = i;
        return leader->protocols.items[best].name;
}

void classic_reply_join(struct group *g, struct classic_member *m, struct group_part *p)
{
        const struct classic *c = g->classic;
        struct group_call *call = p->call;
        struct join_group_response *res = call->response;

        res->generation_id = c->generation;
        res->protocol_type = group_call_copy(call, c->protocol_type);
        res->protocol_name = group_call_copy(call, c->protocol);
        res->leader = group_call_copy(call, c->leader->id);
        res->member_id = group_call_copy(call, m->id);
        classic_renew_session(g, m);
        shard_reply(g->shard, p, KAFKA_NONE);
        if (m != c->leader)
                return;
        res->members.items = CALL_NEW(call, join_group_response_member, (int32_t)map_count(c->members));
        if (!res->members.items)
                return;
        map_for_each (struct classic_member, other, c->members)
                res->members.items[res->members.n++] = (struct join_group_response_member){
                        .member_id = group_call_copy(call, other->id),
                        .group_instance_id = group_call_copy(call, other->instance_id),
                        .metadata = group_call_copy_bytes(call, classic_metadata(other, c->protocol)),
                };
}

void classic_reply_sync(struct group *g, struct classic_member *m, struct group_part *p)
{
        struct sync_group_response *res = p->call->response;

        res->protocol_type = group_call_copy(p->call, g->classic->protocol_type);
        res->protocol_name = group_call_copy(p->call, g->classic->protocol);
        res->assignment = group_call_copy_bytes(p->call, classic_assignment(m));
        classic_renew_session(g, m);
        shard_reply(g->shard, p, KAFKA_NONE);
}

void classic_rebalance(struct group *g, const char *reason, struct wire_str member_id)
{
        if (g->classic->state == CLASSIC_PREPARING)
                return;
        map_for_each (struct classic_member, m, g->classic->members) {
                m->owes_sync = false;
                if (m->sync) {
                        shard_reply(g->shard, TAKE_PTR(m->sync), KAFKA_REBALANCE_IN_PROGRESS);
                        classic_renew_session(g, m);
                }
        }
        group_note_rebalance(g, reason, member_id);
        set_state(g, CLASSIC_PREPARING);
        start_phase(g);
}

static void expire_member(struct group *g, struct classic_member *m, const char *reason)
{
        group_env(g)->expired_members++;
        classic_rebalance(g, reason, m->id);
        classic_drop_member(g, m, KAFKA_UNKNOWN_MEMBER_ID);
}

static void next_generation(struct group *g)
{
        struct classic *c = g->classic;

        c->awaits_election = false;
        c->generation = c->generation < INT32_MAX ? c->generation + 1 : 1;
        classic_set_protocol(g, c->protocol_type, c->leader ? classic_vote(g) : WIRE_NULL_STR);
        if (!c->leader) {
                set_state(g, CLASSIC_EMPTY);
                classic_store(g);
                return;
        }
        map_for_each (struct classic_member, m, c->members) {
                classic_assign(g, m, WIRE_NULL_BYTES);
                m->owes_sync = true;
                if (m->join)
                        classic_reply_join(g, m, TAKE_PTR(m->join));
        }
        c->n_joined = 0;
        set_state(g, CLASSIC_COMPLETING);
        start_phase(g);
}

static bool join_phase_is_over(const struct classic *c, int64_t now_ms)
{
        if (now_ms >= c->phase_end_ms || map_count(c->members) == 0)
                return true;
        if (c->hold_until_ms > 0)
                return now_ms >= c->hold_until_ms;
        return c->n_joined == map_count(c->members) && map_count(c->invited) == 0;
}

void classic_advance(struct group *g)
{
        struct classic *c = g->classic;

        if (c->state != CLASSIC_PREPARING || !join_phase_is_over(c, group_env(g)->now_ms))
                return;
        c->hold_until_ms = 0;
        /* Static members that missed the rebalance stay until their sessions end (KIP-345). */
        map_for_each (struct classic_member, m, c->members) {
                if (!m->join && m->instance_id.len < 0)
                        expire_member(g, m, "rebalance timeout");
                else if (m->join && (!c->leader || !c->leader->join))
                        c->leader = m;
        }
        if (c->n_joined == 0 && map_count(c->members) > 0)
                start_phase(g);
        else
                next_generation(g);
}

void classic_stabilize(struct group *g)
{
        map_for_each (struct classic_member, m, g->classic->members)
                if (m->sync)
                        classic_reply_sync(g, m, TAKE_PTR(m->sync));
        set_state(g, CLASSIC_STABLE);
        classic_store(g);
}

static void expire_invitations(struct group *g)
{
        size_t cursor = 0, len;
        const void *id;
        void *deadline;

        while (map_next(g->classic->invited, &cursor, &id, &len, &deadline)) {
                if (*(int64_t *)deadline <= group_env(g)->now_ms)
                        classic_uninvite(g, (struct wire_str){id, (int32_t)len});
                else
                        group_wake_by(g, *(int64_t *)deadline);
        }
}

void classic_on_timer(struct group *g)
{
        struct classic *c = g->classic;
        int64_t now_ms = group_env(g)->now_ms;

        expire_invitations(g);
        /* Marked first, because the first removal starts a rebalance, which clears owes_sync. */
        map_for_each (struct classic_member, m, c->members)
                if (m->owes_sync && now_ms >= c->phase_end_ms)
                        m->session.end_ms = -1;
        map_for_each (struct classic_member, m, c->members) {
                if (m->join || m->sync)
                        continue;
                if (m->session.end_ms <= now_ms)
                        expire_member(g, m,
                                      m->session.end_ms < 0 ? "no SyncGroup within the rebalance timeout"
                                                            : "session timeout");
                else
                        group_wake_by(g, m->session.end_ms);
        }
        classic_advance(g);
        if (c->phase_end_ms > now_ms)
                group_wake_by(g, c->phase_end_ms);
        if (c->hold_until_ms > now_ms)
                group_wake_by(g, c->hold_until_ms);
}
