#include "group/migration.h"

#include <assert.h>

#include "group/classic.h"
#include "group/consumer.h"
#include "group/embedded.h"
#include "group/mixed.h"
#include "group/silence.h"

/* An upgrade writes each subscription twice, raw and parsed, and all into one batch. */
#define UPGRADE_MAX_BYTES (GROUP_MEMBERS_MAX_BYTES / 2)

static bool allows(const struct group *g, enum migration_policy direction)
{
        int policy = group_env(g)->options.migration_policy;

        return policy == MIGRATION_BIDIRECTIONAL || policy == (int)direction;
}

/* What a classic member has said and been told. */
struct standing {
        struct consumer_protocol_subscription subscription;
        struct consumer_protocol_assignment assignment;
};

static bool read_standing(struct shard *s, const struct classic_member *m, struct standing *ret)
{
        return embedded_subscription(s, m->protocols.items[0].metadata, &ret->subscription) &&
               embedded_assignment(s, classic_assignment(m), &ret->assignment);
}

/* The coordinator cannot produce the user data of an assignor such as Kafka Streams'. The standard assignors
 * need none, although some clients copy a subscription's into the assignment. During a rebalance there may be
 * no assignment to judge by. */
static bool needs_own_assignor(const struct classic_member *m, const struct standing *st)
{
        static const char *const standard[] = {"range", "roundrobin", "sticky", "cooperative-sticky"};

        for (size_t i = 0; i < ARRAY_SIZE(standard); i++)
                if (wire_str_equal(m->protocols.items[0].name, standard[i]))
                        return false;
        return (m->assignment.len > 0 ? st->assignment.user_data : st->subscription.user_data).len > 0;
}

static const char *find_obstacle(struct group *g)
{
        if (!allows(g, MIGRATION_UPGRADE))
                return "the group has classic members, and group.consumer.migration.policy forbids its "
                       "upgrade: change the policy, or stop all members first";
        if (!wire_str_equal(g->classic->protocol_type, CONSUMER_PROTOCOL_TYPE))
                return "the members of the group are not consumers: use another group.id";
        if (g->classic->member_bytes > UPGRADE_MAX_BYTES)
                return "the subscriptions of the classic members exceed 16 MiB: stop all members first";
        map_for_each (struct classic_member, m, g->classic->members) {
                struct standing st;

                if (!read_standing(g->shard, m, &st))
                        return "a classic member has a malformed subscription or assignment: stop all "
                               "members "
                               "first";
                if (needs_own_assignor(m, &st))
                        return "a classic member uses a custom assignor with user data: change to a standard "
                               "assignor first";
        }
        return NULL;
}

struct refusal migration_check_upgrade(struct group *g)
{
        const char *obstacle = find_obstacle(g);
        enum successors successors;

        if (obstacle)
                return (struct refusal){KAFKA_GROUP_ID_NOT_FOUND, obstacle};
        if (group_size(g) >= (size_t)group_env(g)->options.consumer_max_size)
                return (struct refusal){KAFKA_GROUP_MAX_SIZE_REACHED,
                                        "the group has reached group.consumer.max.size"};
        successors = group_env(g)->successors(g->shard);
        /* Such a coordinator would reject the classic members, and they would exit. */
        if (successors == SUCCESSORS_OLD)
                return (struct refusal){KAFKA_GROUP_ID_NOT_FOUND,
                                        "the group has classic members, and cannot be upgraded until every "
                                        "broker runs Stepdown 0.9 or later"};
        /* The broker is probably restarting. Clients retry after this error, and exit after the other. */
        if (successors == SUCCESSORS_UNKNOWN)
                return (struct refusal){KAFKA_COORDINATOR_LOAD_IN_PROGRESS,
                                        "the upgrade of the group waits for an offline replica of "
                                        "__consumer_offsets, whose release is unknown"};
        return (struct refusal){0};
}

int16_t migration_check_classic_joiner(struct group *g)
{
        static const int16_t errors[] = {[SUCCESSORS_MIX] = KAFKA_NONE,
                                         [SUCCESSORS_UNKNOWN] = KAFKA_COORDINATOR_LOAD_IN_PROGRESS,
                                         [SUCCESSORS_OLD] = KAFKA_INCONSISTENT_GROUP_PROTOCOL};

        /* As in Kafka, either direction admits classic members, which restart during an upgrade too. */
        if (group_env(g)->options.migration_policy == MIGRATION_DISABLED)
                return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
        /* A group that is mixed already gains nothing from a rejection. */
        if (g->consumer->n_classic > 0)
                return KAFKA_NONE;
        return errors[group_env(g)->successors(g->shard)];
}

/* Adds those of @topics that no member holds yet to the assignment and the target of @m. */
static void grant(struct group *g, struct consumer_member *m, const struct consumer_protocol_topic *topics,
                  int32_t n)
{
        const struct partition_set wanted = embedded_partitions(g->shard, topics, n, g->consumer->epoch);
        struct member_progress p = {
                .epoch = g->consumer->epoch,
                .previous_epoch = g->consumer->epoch,
                .assigned = partition_set_new(g->shard, (size_t)wanted.n + (size_t)m->progress.assigned.n)};

        if (g->shard->failed)
                return;
        for (int32_t i = 0; i < m->progress.assigned.n; i++)
                p.assigned.items[p.assigned.n++] = m->progress.assigned.items[i];
        for (int32_t i = 0; i < wanted.n; i++)
                if (consumer_count_holders(g, &wanted.items[i].id) == 0)
                        p.assigned.items[p.assigned.n++] = wanted.items[i];
        if (p.assigned.n == m->progress.assigned.n && p.epoch == m->progress.epoch)
                return;
        partition_set_sort(&p.assigned);
        consumer_store_target(g, m, p.assigned);
        consumer_store_progress(g, m, &p);
}

static void upgrade_member(struct group *g, struct classic_member *from, const struct standing *st)
{
        struct member_metadata_value v = {
                .instance_id = from->instance_id,
                .rack_id = st->subscription.rack_id,
                .client_id = from->client_id,
                .client_host = from->client_host,
                .rebalance_timeout_ms = from->rebalance_timeout_ms,
                .server_assignor = WIRE_NULL_STR,
                .classic = embedded_protocols(g->shard, from->session_timeout_ms, from->protocols.items,
                                              from->protocols.n),
        };
        struct consumer_member *m;

        consumer_update_names(g->shard, &v, st->subscription.topics.items, st->subscription.topics.n);
        consumer_store(g, RECORD_MEMBER_METADATA, from->id, &v);
        m = find_named(g->consumer->members, from->id);
        if (g->shard->failed)
                return;
        /* A request that waits has kept the session alive without renewing it. */
        if (from->join || from->sync)
                classic_renew_session(g, from);
        m->session = from->session;
        group_wake_by(g, m->session.end_ms);
        grant(g, m, st->assignment.assigned_partitions.items, st->assignment.assigned_partitions.n);
}

void migration_upgrade(struct group *g)
{
        struct shard *s = g->shard;
        struct classic *c = g->classic;
        const int32_t epoch = MAX(c->generation, 0);
        const size_t n_members = map_count(c->members);
        struct standing st;

        assert(!g->consumer && n_members > 0);
        s->indivisible = true;
        /* The tombstone comes first, because a replay drops one form when it meets a record of the other. */
        shard_write(s, RECORD_CLASSIC_GROUP, &(struct group_metadata_key){g->id}, NULL, 0);
        consumer_store(g, RECORD_GROUP_EPOCH, WIRE_NULL_STR, &(struct group_epoch_value){epoch, 0});
        consumer_store(g, RECORD_TARGET_EPOCH, WIRE_NULL_STR, &(struct target_epoch_value){epoch});
        map_for_each (struct classic_member, m, c->members)
                if (!s->failed && read_standing(s, m, &st))
                        upgrade_member(g, m, &st);
        /* A cooperative member reads the partitions that it last reported until it rejoins, even if they are
         * in no assignment. Assignments went first, because a report can be outdated. */
        map_for_each (struct classic_member, m, c->members) {
                if (!s->failed && read_standing(s, m, &st))
                        grant(g, find_named(g->consumer->members, m->id),
                              st.subscription.owned_partitions.items, st.subscription.owned_partitions.n);
                /* librdkafka passes a JoinGroup's REBALANCE_IN_PROGRESS to the application as an error. */
                classic_drop_member(g, m, m->join ? KAFKA_NOT_COORDINATOR : KAFKA_REBALANCE_IN_PROGRESS);
        }
        classic_free(g);
        if (s->failed)
                return;
        assert(g->consumer->n_classic == n_members);
        /* Every member must rejoin and report what it owns, before it is given an assignment. */
        consumer_raise_epoch(g, "upgrade to the consumer protocol", wire_str(""));
}

/* Returns a member if the group can become classic. A classic group has one generation, and a member in
 * another epoch would lose its partitions without a chance to commit. The members' next JoinGroup requests
 * bring them into one epoch. */
static const struct consumer_member *find_downgrade_model(struct group *g)
{
        const struct consumer_member *model = NULL;
        const struct classic_member_metadata *c;
        size_t bytes = 0;

        if (!g->consumer || g->consumer->n_classic != group_size(g) || !allows(g, MIGRATION_DOWNGRADE) ||
            group_size(g) > (size_t)group_env(g)->options.max_size)
                return NULL;
        map_for_each (struct consumer_member, m, g->consumer->members) {
                if (model && m->progress.epoch != model->progress.epoch)
                        return NULL;
                model = m;
                bytes += m->arena.used_bytes;
        }
        if (!model || bytes > GROUP_MEMBERS_MAX_BYTES)
                return NULL;
        c = model->metadata.classic;
        for (int32_t i = 0; i < c->supported_protocols.n; i++)
                if (mixed_all_support(g, c->supported_protocols.items[i].name))
                        return model;
        return NULL;
}

static void downgrade_member(struct group *g, const struct consumer_member *from)
{
        const struct member_metadata_value *v = &from->metadata;
        const int32_t n = v->classic->supported_protocols.n;
        struct join_group_request_protocol protocols[GROUP_PROTOCOLS_MAX];
        const struct classic_member model = {
                .id = from->id,
                .instance_id = v->instance_id,
                .client_id = v->client_id,
                .client_host = v->client_host,
                .protocols = {protocols, n},
                .session_timeout_ms = v->classic->session_timeout_ms,
                .rebalance_timeout_ms = v->rebalance_timeout_ms,
        };
        struct classic_member *m;

        assert(n > 0 && n <= GROUP_PROTOCOLS_MAX);
        for (int32_t i = 0; i < n; i++)
                protocols[i] = (struct join_group_request_protocol){
                        v->classic->supported_protocols.items[i].name,
                        v->classic->supported_protocols.items[i].metadata};
        m = classic_put_member(g, &model, NULL, KAFKA_NONE);
        if (!m)
                return;
        m->session = from->session;
        classic_assign(g, m, embedded_encode(g->shard, from->progress.assigned));
}

void migration_try_downgrade(struct group *g)
{
        const struct consumer_member *model = g->shard->failed ? NULL : find_downgrade_model(g);
        struct classic *c = model ? classic_get(g) : NULL;

        if (!c)
                return;
        g->shard->indivisible = true;
        c->generation = model->progress.epoch;
        map_for_each (struct consumer_member, m, g->consumer->members) {
                downgrade_member(g, m);
                consumer_store_removal(g, m);
        }
        consumer_delete(g);
        if (g->shard->failed)
                return;
        classic_set_protocol(g, wire_str(CONSUMER_PROTOCOL_TYPE), classic_vote(g));
        c->state = CLASSIC_STABLE; /* as the replay of the record would leave it */
        c->awaits_election = true;
        classic_store(g);
        migration_resume(g);
}

/* Only a leader notices new partitions, and no member knows that it leads until the group has rebalanced. */
void migration_resume(struct group *g)
{
        if (g->classic && g->classic->awaits_election)
                classic_rebalance(g, "downgrade to the classic protocol", wire_str(""));
}

bool migration_is_replaced(const struct group *g, struct wire_str member_id, struct wire_str instance_id)
{
        const struct classic_member *classic;
        const struct consumer_member *consumer;

        /* Without a member ID, the instance's own process is between two joins. */
        if (!g || instance_id.len < 0 || member_id.len <= 0)
                return false;
        classic = g->classic ? find_named(g->classic->instances, instance_id) : NULL;
        consumer = consumer_find_member(g, member_id, instance_id);
        return (classic && !wire_str_same(classic->id, member_id)) ||
               (consumer && !wire_str_same(consumer->id, member_id));
}
