/* The shape of each group API: which groups a request names and where their errors go. */
#include "group/call.h"

#include <errno.h>

#include "wire/consumer_group_describe.h"
#include "wire/consumer_group_heartbeat.h"
#include "wire/delete_groups.h"
#include "wire/describe_groups.h"
#include "wire/error.h"
#include "wire/heartbeat.h"
#include "wire/join_group.h"
#include "wire/leave_group.h"
#include "wire/offset_commit.h"
#include "wire/offset_delete.h"
#include "wire/offset_fetch.h"
#include "wire/sync_group.h"

void *group_call_alloc(struct group_call *c, size_t n, size_t size)
{
        void *p = arena_alloc(c->arena, MAX(n, (size_t)1), size);

        c->failed |= !p;
        return p;
}

void *group_call_new_array(struct group_call *c, const struct wire_struct *s, size_t n)
{
        void *p = wire_new_array(s, n, c->arena);

        c->failed |= !p;
        return p;
}

struct wire_str group_call_copy(struct group_call *c, struct wire_str s)
{
        char *p = s.len > 0 ? group_call_alloc(c, (size_t)s.len, 1) : NULL;

        if (!p)
                return s.len < 0 ? WIRE_NULL_STR : wire_str("");
        return (struct wire_str){memcpy(p, s.data, (size_t)s.len), s.len};
}

struct wire_bytes group_call_copy_bytes(struct group_call *c, struct wire_bytes b)
{
        return wire_str_as_bytes(group_call_copy(c, wire_bytes_as_str(b)));
}

static bool reserve_parts(struct group_call *c, int32_t n)
{
        c->parts = group_call_alloc(c, (size_t)n, sizeof(*c->parts));
        return !c->failed;
}

static void add_part(struct group_call *c, struct wire_str group_id, int16_t *error)
{
        if (!c->parts && !reserve_parts(c, 1))
                return;
        c->parts[c->n_parts] =
                (struct group_part){.call = c, .index = c->n_parts, .group_id = group_id, .error = error};
        list_init(&c->parts[c->n_parts++].wait.node);
}

static void prepare_commit(struct group_call *c)
{
        const struct offset_commit_request *req = c->request;
        struct offset_commit_response *res = c->response;

        res->topics.items = CALL_NEW(c, offset_commit_response_topic, req->topics.n);
        for (int32_t i = 0; !c->failed && i < req->topics.n; i++) {
                const struct offset_commit_request_topic *from = &req->topics.items[i];
                struct offset_commit_response_topic *to = &res->topics.items[res->topics.n++];

                to->name = from->name;
                to->topic_id = from->topic_id;
                to->partitions.items = CALL_NEW(c, offset_commit_response_partition, from->partitions.n);
                for (int32_t k = 0; !c->failed && k < from->partitions.n; k++)
                        to->partitions.items[to->partitions.n++].partition_index =
                                from->partitions.items[k].partition_index;
        }
        add_part(c, req->group_id, NULL);
}

/* Every requested partition starts out without an offset. */
static struct offset_fetch_response_topic *
fetched_topics(struct group_call *c, const struct offset_fetch_request_topic *from, int32_t n)
{
        struct offset_fetch_response_topic *to = CALL_NEW(c, offset_fetch_response_topic, n);

        for (int32_t i = 0; !c->failed && i < n; i++) {
                to[i].name = from[i].name;
                to[i].topic_id = from[i].topic_id;
                to[i].partitions.n = from[i].partition_indexes.n;
                to[i].partitions.items = CALL_NEW(c, offset_fetch_response_partition, to[i].partitions.n);
                for (int32_t k = 0; !c->failed && k < to[i].partitions.n; k++) {
                        to[i].partitions.items[k].partition_index = from[i].partition_indexes.items[k];
                        to[i].partitions.items[k].committed_offset = -1;
                }
        }
        return to;
}

static void prepare_fetch(struct group_call *c)
{
        const struct offset_fetch_request *req = c->request;
        struct offset_fetch_response *res = c->response;

        if (c->version < 8) {
                res->topics.items = fetched_topics(c, req->topics.items, req->topics.n);
                res->topics.n = MAX(req->topics.n, 0);
                add_part(c, req->group_id, &res->error_code);
                return;
        }
        res->groups.items = CALL_NEW(c, offset_fetch_response_group, req->groups.n);
        if (!reserve_parts(c, req->groups.n))
                return;
        for (int32_t i = 0; i < req->groups.n; i++) {
                const struct offset_fetch_request_group *from = &req->groups.items[i];
                struct offset_fetch_response_group *to = &res->groups.items[res->groups.n++];

                to->group_id = from->group_id;
                to->topics.items = fetched_topics(c, from->topics.items, from->topics.n);
                to->topics.n = MAX(from->topics.n, 0);
                add_part(c, to->group_id, &to->error_code);
        }
}

#define ONE_GROUP(api)                                                                                       \
        static void prepare_##api(struct group_call *c)                                                      \
        {                                                                                                    \
                const struct api##_request *req = c->request;                                                \
                struct api##_response *res = c->response;                                                    \
                                                                                                             \
                add_part(c, req->group_id, &res->error_code);                                                \
        }
ONE_GROUP(join_group)
ONE_GROUP(heartbeat)
ONE_GROUP(leave_group)
ONE_GROUP(sync_group)
ONE_GROUP(offset_delete)
ONE_GROUP(consumer_group_heartbeat)

#define MANY_GROUPS(api, ids, result)                                                                        \
        static void prepare_##api(struct group_call *c)                                                      \
        {                                                                                                    \
                const struct api##_request *req = c->request;                                                \
                struct api##_response *res = c->response;                                                    \
                                                                                                             \
                res->result##s.items = CALL_NEW(c, api##_response_##result, req->ids.n);                     \
                res->result##s.n = reserve_parts(c, req->ids.n) ? req->ids.n : 0;                            \
                for (int32_t i = 0; i < res->result##s.n; i++) {                                             \
                        res->result##s.items[i].group_id = req->ids.items[i];                                \
                        add_part(c, req->ids.items[i], &res->result##s.items[i].error_code);                 \
                }                                                                                            \
        }
MANY_GROUPS(describe_groups, groups, group)
MANY_GROUPS(delete_groups, groups_names, result)
MANY_GROUPS(consumer_group_describe, group_ids, group)

static void refuse_commit(struct group_part *p, int16_t error)
{
        struct offset_commit_response *res = p->call->response;

        for (int32_t i = 0; i < res->topics.n; i++)
                for (int32_t k = 0; k < res->topics.items[i].partitions.n; k++)
                        res->topics.items[i].partitions.items[k].error_code = error;
}

/* Some clients read only the group's error and some only the partitions'. Neither may see "no offset". */
static void refuse_fetched(struct offset_fetch_response_topic *topics, int32_t n, int16_t error)
{
        for (int32_t i = 0; i < n; i++)
                for (int32_t k = 0; k < topics[i].partitions.n; k++) {
                        struct offset_fetch_response_partition *q = &topics[i].partitions.items[k];

                        *q = (struct offset_fetch_response_partition){q->partition_index, -1, -1,
                                                                      wire_str(""), error};
                }
}

static void refuse_fetch(struct group_part *p, int16_t error)
{
        struct offset_fetch_response *res = p->call->response;

        if (p->call->version < 8)
                refuse_fetched(res->topics.items, res->topics.n, error);
        else
                res->groups.items[p->index].topics.n = 0;
}

static void refuse_whole(struct group_part *p, int16_t error)
{
        (void)error;
        wire_init(wire_api_find(p->call->key)->response, p->call->response);
}

static void refuse_join(struct group_part *p, int16_t error)
{
        const struct join_group_request *req = p->call->request;
        struct join_group_response *res = p->call->response;

        refuse_whole(p, error);
        res->member_id = req->member_id;
}

static const struct {
        void (*prepare)(struct group_call *c);
        void (*refuse)(struct group_part *p, int16_t error);
} shapes[] = {
        [KEY_OFFSET_COMMIT] = {prepare_commit, refuse_commit},
        [KEY_OFFSET_FETCH] = {prepare_fetch, refuse_fetch},
        [KEY_JOIN_GROUP] = {prepare_join_group, refuse_join},
        [KEY_HEARTBEAT] = {prepare_heartbeat, NULL},
        [KEY_LEAVE_GROUP] = {prepare_leave_group, refuse_whole},
        [KEY_SYNC_GROUP] = {prepare_sync_group, refuse_whole},
        [KEY_DESCRIBE_GROUPS] = {prepare_describe_groups, NULL},
        [KEY_DELETE_GROUPS] = {prepare_delete_groups, NULL},
        [KEY_OFFSET_DELETE] = {prepare_offset_delete, refuse_whole},
        [KEY_CONSUMER_GROUP_HEARTBEAT] = {prepare_consumer_group_heartbeat, refuse_whole},
        [KEY_CONSUMER_GROUP_DESCRIBE] = {prepare_consumer_group_describe, NULL},
};

int group_call_prepare(struct group_call *c)
{
        const struct wire_message *m = wire_api_find(c->key)->response;

        c->response = group_call_alloc(c, 1, wire_struct_size(m));
        if (!c->response)
                return -ENOMEM;
        wire_init(m, c->response);
        if (shapes[c->key].prepare)
                shapes[c->key].prepare(c);
        return c->failed ? -ENOMEM : 0;
}

void group_part_refuse(struct group_part *p, int16_t error)
{
        if (shapes[p->call->key].refuse)
                shapes[p->call->key].refuse(p, error);
        if (p->error)
                *p->error = error;
}
