/* ListGroups, DescribeGroups and ConsumerGroupDescribe. */
#include <strings.h>

#include "group/classic.h"
#include "group/consumer.h"
#include "group/requests.h"
#include "wire/consumer_group_describe.h"
#include "wire/describe_groups.h"
#include "wire/list_groups.h"

enum { MEMBER_TYPE_CLASSIC, MEMBER_TYPE_CONSUMER };

size_t group_size(const struct group *g)
{
        if (g && g->classic)
                return map_count(g->classic->members);
        return g && g->consumer ? map_count(g->consumer->members) : 0;
}

static struct wire_str state_of(const struct group *g)
{
        if (g->consumer)
                return wire_str(consumer_state_name(g->consumer));
        return wire_str(classic_state_name(g->classic ? g->classic->state : CLASSIC_EMPTY));
}

static struct wire_str protocol_type_of(const struct group *g)
{
        return g->classic ? g->classic->protocol_type : wire_str(g->consumer ? "consumer" : "");
}

static bool passes(struct wire_str value, const struct wire_str *filter, int32_t n)
{
        for (int32_t i = 0; value.len > 0 && i < n; i++)
                if (filter[i].len == value.len &&
                    strncasecmp(filter[i].data, value.data, (size_t)value.len) == 0)
                        return true;
        return n == 0;
}

void shard_list(struct shard *s, struct group_call *c)
{
        const struct list_groups_request *req = c->request;
        struct list_groups_response *res = c->response;

        map_for_each (struct group, g, s->groups) {
                struct wire_str state = state_of(g), type = wire_str(g->consumer ? "consumer" : "classic");

                if (passes(state, req->states_filter.items, req->states_filter.n) &&
                    passes(type, req->types_filter.items, req->types_filter.n))
                        res->groups.items[res->groups.n++] = (struct list_groups_response_group){
                                group_call_copy(c, g->id), group_call_copy(c, protocol_type_of(g)), state,
                                type};
        }
}

static void describe_classic(struct group_call *call, const struct classic *c,
                             struct describe_groups_response_group *res)
{
        res->members.items = CALL_NEW(call, describe_groups_response_member, (int32_t)map_count(c->members));
        if (!res->members.items)
                return;
        if (c->state == CLASSIC_STABLE)
                res->protocol_data = group_call_copy(call, c->protocol);
        map_for_each (struct classic_member, m, c->members) {
                struct describe_groups_response_member *to = &res->members.items[res->members.n++];

                to->member_id = group_call_copy(call, m->id);
                to->group_instance_id = group_call_copy(call, m->instance_id);
                to->client_id = group_call_copy(call, m->client_id);
                to->client_host = group_call_copy(call, m->client_host);
                if (c->state != CLASSIC_STABLE)
                        continue;
                to->member_metadata = group_call_copy_bytes(call, classic_metadata(m, c->protocol));
                to->member_assignment = group_call_copy_bytes(call, classic_assignment(m));
        }
}

int16_t handle_describe(struct shard *s, struct group *g, struct group_part *p)
{
        struct describe_groups_response *all = p->call->response;
        struct describe_groups_response_group *res = &all->groups.items[p->index];

        (void)s;
        if (!g || g->consumer) {
                res->group_state = wire_str("Dead");
                if (p->call->version < 6)
                        return KAFKA_NONE;
                res->error_message = wire_str(g ? "not a classic group" : "the group does not exist");
                return KAFKA_GROUP_ID_NOT_FOUND;
        }
        res->group_state = state_of(g);
        res->protocol_type = group_call_copy(p->call, protocol_type_of(g));
        if (g->classic)
                describe_classic(p->call, g->classic, res);
        return KAFKA_NONE;
}

static struct described_assignment describe_partitions(struct group_call *call, const struct catalog *catalog,
                                                       struct partition_set set)
{
        struct stored_partitions *topics = NULL;
        int32_t n = partition_set_format(set, false, call->arena, &topics);
        struct described_assignment a = {{CALL_NEW(call, described_topic_partitions, n), 0}};

        call->failed |= n < 0;
        for (int32_t i = 0; !call->failed && i < n; i++) {
                const struct catalog_topic *t = catalog_find_id(catalog, &topics[i].topic_id);

                if (t)
                        a.topic_partitions.items[a.topic_partitions.n++] =
                                (struct described_topic_partitions){
                                        t->id,
                                        group_call_copy(call, t->name),
                                        {topics[i].partitions.items, topics[i].partitions.n}};
        }
        return a;
}

static struct consumer_group_describe_response_member
describe_member(struct group_call *call, const struct catalog *catalog, const struct consumer_member *m)
{
        const struct member_metadata_value *v = &m->metadata;
        struct wire_str *names = group_call_alloc(call, (size_t)v->subscribed_topic_names.n, sizeof(*names));

        for (int32_t i = 0; names && i < v->subscribed_topic_names.n; i++)
                names[i] = group_call_copy(call, v->subscribed_topic_names.items[i]);
        return (struct consumer_group_describe_response_member){
                .member_id = group_call_copy(call, m->id),
                .instance_id = group_call_copy(call, v->instance_id),
                .rack_id = group_call_copy(call, v->rack_id),
                .member_epoch = m->progress.epoch,
                .client_id = group_call_copy(call, v->client_id),
                .client_host = group_call_copy(call, v->client_host),
                .subscribed_topic_names = {names, v->subscribed_topic_names.n},
                .subscribed_topic_regex = group_call_copy(call, v->subscribed_topic_regex),
                .assignment = describe_partitions(call, catalog, m->progress.assigned),
                .target_assignment = describe_partitions(call, catalog, m->target),
                .member_type = v->classic ? MEMBER_TYPE_CLASSIC : MEMBER_TYPE_CONSUMER,
        };
}

int16_t handle_consumer_describe(struct shard *s, struct group *g, struct group_part *p)
{
        struct consumer_group_describe_response *all = p->call->response;
        struct consumer_group_describe_response_group *res = &all->groups.items[p->index];

        if (!g || !g->consumer) {
                res->error_message =
                        wire_str(g ? "not a group of the consumer protocol" : "the group does not exist");
                return KAFKA_GROUP_ID_NOT_FOUND;
        }
        res->group_state = state_of(g);
        res->group_epoch = g->consumer->epoch;
        res->assignment_epoch = g->consumer->target_epoch;
        res->assignor_name = wire_str(consumer_assignor(g->consumer));
        res->members.items =
                CALL_NEW(p->call, consumer_group_describe_response_member, (int32_t)group_size(g));
        if (res->members.items)
                map_for_each (struct consumer_member, m, g->consumer->members)
                        res->members.items[res->members.n++] = describe_member(p->call, s->env->catalog, m);
        return KAFKA_NONE;
}
