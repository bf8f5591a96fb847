#include "cli/groups/group_view.h"

#include <errno.h>

#include "cli/common/json_out.h"
#include "wire/consumer_group_describe.h"
#include "wire/consumer_protocol.h"
#include "wire/describe_groups.h"
#include "wire/error.h"
#include "wire/offset_fetch.h"

int group_view_add(struct cluster *c, struct group_view *v, struct group_row row)
{
        struct wire_str *topic = &row.committed.topic;

        topic->data = arena_strndup(&c->arena, topic->data, (size_t)topic->len);
        return topic->data ? buf_append(&v->rows, &row, sizeof(row)) : -ENOMEM;
}

void group_view_merge(struct group_view *v)
{
        struct group_row *rows = (struct group_row *)v->rows.data, *last = rows;

        if (group_view_size(v) == 0)
                return;
        qsort(rows, group_view_size(v), sizeof(*rows), group_compare_partitions);
        for (size_t i = 1; i < group_view_size(v); i++) {
                if (group_compare_partitions(last, &rows[i]) != 0)
                        *++last = rows[i];
                last->committed.offset = MAX(last->committed.offset, rows[i].committed.offset);
                last->member = last->member ? last->member : rows[i].member;
                last->selected |= rows[i].selected;
        }
        v->rows.len = (size_t)(last + 1 - rows) * sizeof(*rows);
}

static int add_member(struct group_view *v, struct wire_str id, struct wire_str instance_id,
                      struct wire_str client_id, struct wire_str host)
{
        json_t *member = json_pack("{s:o, s:o, s:o, s:o, s:i}", "member_id", json_out_str(id), "instance_id",
                                   json_out_str(instance_id), "client_id", json_out_str(client_id), "host",
                                   json_out_str(host), "partitions", 0);

        return json_array_append_new(v->members, member) < 0 ? -ENOMEM : 0;
}

/* To the member that was added last. */
static int assign(struct cluster *c, struct group_view *v, struct wire_str topic, const int32_t *partitions,
                  int32_t n)
{
        const json_t *member = json_array_get(v->members, json_array_size(v->members) - 1);
        json_t *count = json_object_get(member, "partitions");
        int r = 0;

        json_integer_set(count, json_integer_value(count) + n);
        for (int32_t i = 0; r == 0 && i < n; i++)
                r = group_view_add(
                        c, v,
                        (struct group_row){{topic, partitions[i], false, OFFSET_UNKNOWN}, member, false});
        return r;
}

static int summarize(struct group_view *v, struct wire_str id, const char *type, struct wire_str state,
                     struct wire_str assignor)
{
        v->summary = json_pack("{s:o, s:s, s:o, s:o}", "group", json_out_str(id), "type", type, "state",
                               json_out_str(state), "assignor", json_out_str(assignor));
        return v->summary ? 0 : -ENOMEM;
}

static int16_t classic_error(const void *response)
{
        const struct describe_groups_response *res = response;

        if (res->groups.n != 1)
                return KAFKA_UNKNOWN_SERVER_ERROR;
        if (res->groups.items->error_code == KAFKA_NONE &&
            wire_str_equal(res->groups.items->group_state, "Dead"))
                return KAFKA_GROUP_ID_NOT_FOUND;
        return res->groups.items->error_code;
}

static int load_classic(struct cluster *c, struct wire_str id, struct group_view *v)
{
        const struct describe_groups_request req = {.groups = {&id, 1}};
        const struct describe_groups_response_group *g;
        struct describe_groups_response *res;
        int r = group_ask(c, id.data, &(struct group_query){KEY_DESCRIBE_GROUPS, 5, &req, classic_error},
                          (void **)&res);

        if (r < 0)
                return r;
        g = res->groups.items;
        for (int32_t i = 0; r == 0 && i < g->members.n; i++) {
                const struct describe_groups_response_member *m = &g->members.items[i];
                struct consumer_protocol_assignment a;

                r = add_member(v, m->member_id, m->group_instance_id, m->client_id, m->client_host);
                if (!wire_str_equal(g->protocol_type, "consumer") ||
                    consumer_protocol_decode(&consumer_protocol_assignment_wire, m->member_assignment,
                                             &c->arena, &a) < 0)
                        continue;
                for (int32_t k = 0; r == 0 && k < a.assigned_partitions.n; k++) {
                        const struct consumer_protocol_topic *t = &a.assigned_partitions.items[k];

                        r = assign(c, v, t->topic, t->partitions.items, t->partitions.n);
                }
        }
        return r < 0 ? r : summarize(v, id, "classic", g->group_state, g->protocol_data);
}

static int16_t consumer_error(const void *response)
{
        const struct consumer_group_describe_response *res = response;

        if (res->groups.n != 1)
                return KAFKA_UNKNOWN_SERVER_ERROR;
        /* Kafka 3.9 advertises the API but disables the protocol. */
        return res->groups.items->error_code == KAFKA_UNSUPPORTED_VERSION ? KAFKA_GROUP_ID_NOT_FOUND
                                                                          : res->groups.items->error_code;
}

static int load_consumer(struct cluster *c, struct wire_str id, struct group_view *v)
{
        const struct consumer_group_describe_request req = {.group_ids = {&id, 1}};
        const struct consumer_group_describe_response_group *g;
        struct consumer_group_describe_response *res;
        int r = group_ask(c, id.data,
                          &(struct group_query){KEY_CONSUMER_GROUP_DESCRIBE, 1, &req, consumer_error},
                          (void **)&res);

        if (r < 0)
                return r == -EPROTONOSUPPORT ? -ENOENT : r;
        g = res->groups.items;
        for (int32_t i = 0; r == 0 && i < g->members.n; i++) {
                const struct consumer_group_describe_response_member *m = &g->members.items[i];

                r = add_member(v, m->member_id, m->instance_id, m->client_id, m->client_host);
                for (int32_t k = 0; r == 0 && k < m->assignment.topic_partitions.n; k++) {
                        const struct described_topic_partitions *t = &m->assignment.topic_partitions.items[k];

                        r = assign(c, v, t->topic_name, t->partitions.items, t->partitions.n);
                }
        }
        return r < 0 ? r : summarize(v, id, "consumer", g->group_state, g->assignor_name);
}

static int16_t fetch_error(const void *response)
{
        return ((const struct offset_fetch_response *)response)->error_code;
}

static int load_offsets(struct cluster *c, struct wire_str id, struct group_view *v)
{
        const struct offset_fetch_request req = {.group_id = id, .topics.n = -1};
        struct offset_fetch_response *res;
        int r = group_ask(c, id.data, &(struct group_query){KEY_OFFSET_FETCH, 7, &req, fetch_error},
                          (void **)&res);

        for (int32_t i = 0; r == 0 && i < res->topics.n; i++)
                for (int32_t k = 0; r == 0 && k < res->topics.items[i].partitions.n; k++) {
                        const struct offset_fetch_response_partition *p =
                                &res->topics.items[i].partitions.items[k];

                        r = group_view_add(c, v,
                                           (struct group_row){.committed = {res->topics.items[i].name,
                                                                            p->partition_index, true,
                                                                            p->committed_offset}});
                }
        return r;
}

int group_view_load(struct cluster *c, const char *group, struct group_view *v)
{
        int r;

        v->members = json_array();
        r = load_classic(c, wire_str(group), v);
        if (r == -ENOENT)
                r = load_consumer(c, wire_str(group), v);
        if (r == 0 || r == -ENOENT)
                r = load_offsets(c, wire_str(group), v);
        group_view_merge(v);
        return r;
}

int group_view_look_up(struct cluster *c, const struct group_view *v, int64_t timestamp,
                       struct offset_lookup **ret)
{
        const struct group_row *rows = (struct group_row *)v->rows.data;

        *ret = arena_alloc(&c->arena, group_view_size(v) + 1, sizeof(**ret));
        if (!*ret)
                return -ENOMEM;
        for (size_t i = 0; i < group_view_size(v); i++)
                (*ret)[i] = (struct offset_lookup){rows[i].committed.topic, rows[i].committed.partition,
                                                   false, OFFSET_UNKNOWN};
        return group_look_up_offsets(c, timestamp, *ret, group_view_size(v));
}

void group_view_done(struct group_view *v)
{
        json_decref(v->summary);
        json_decref(v->members);
        buf_done(&v->rows);
}
