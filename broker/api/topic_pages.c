/* DescribeTopicPartitions (75): what Metadata says of topics, sorted by name and in pages. */
#include "api/request.h"

#include <errno.h>

#include "api/guards.h"
#include "base/clock.h"
#include "replica/metadata_cache.h"
#include "wire/describe_topic_partitions.h"
#include "wire/metadata.h"

#define METADATA_VERSION 12
#define PAGE_PARTITIONS  2000 /* the default of Kafka's max.request.partition.size.limit */

static int compare_topics(const void *a, const void *b)
{
        return wire_str_compare(((const struct metadata_response_topic *)a)->name,
                                ((const struct metadata_response_topic *)b)->name);
}

static int read_metadata(struct api_request *r, struct metadata_response *ret)
{
        const struct describe_topic_partitions_request *req = r->body;
        struct metadata_request ask = {
                .topics = {WIRE_NEW(&r->arena, metadata_request_topic, (size_t)req->topics.n),
                           req->topics.n > 0 ? req->topics.n : -1}};
        const bool is_filling = metadata_cache_is_filling(r->api->env.metadata, clock_mono_ms());

        if (is_filling && ask.topics.n < 0) /* the missing topics would pass for deleted */
                return -EAGAIN;
        if (!ask.topics.items)
                return -ENOMEM;
        for (int32_t i = 0; i < req->topics.n; i++)
                ask.topics.items[i].name = req->topics.items[i].name;
        if (metadata_cache_fill_response(r->api->env.metadata, &ask, METADATA_VERSION, &r->arena, ret) < 0)
                return -ENOMEM;
        filter_metadata(r, &ask, ret);
        api_translate_metadata(r, ret);
        if (is_filling)
                metadata_admit_filling(ret);
        if (ret->topics.n > 1)
                qsort(ret->topics.items, (size_t)ret->topics.n, sizeof(*ret->topics.items), compare_topics);
        return 0;
}

static bool is_valid_cursor(const struct describe_topic_partitions_request *req)
{
        bool named = req->topics.n == 0;

        for (int32_t i = 0; i < req->topics.n; i++)
                named |= wire_str_compare(req->topics.items[i].name, req->cursor->topic_name) == 0;
        return named && req->cursor->partition_index >= 0;
}

/* Only the controller knows the eligible replicas. Their lists are empty, because Java fails on null. */
static int put_partitions(struct api_request *r, const struct metadata_response_partition *from, int32_t n,
                          struct describe_topic_partitions_response_topic *to)
{
        to->partitions.items = WIRE_NEW(&r->arena, describe_topic_partitions_response_partition, (size_t)n);
        if (!to->partitions.items)
                return -ENOMEM;
        for (const struct metadata_response_partition *p = from; p < from + n; p++)
                to->partitions.items[to->partitions.n++] =
                        (struct describe_topic_partitions_response_partition){
                                .partition_index = p->partition_index,
                                .leader_id = p->leader_id,
                                .leader_epoch = p->leader_epoch,
                                .replica_nodes = {p->replica_nodes.items, p->replica_nodes.n},
                                .isr_nodes = {p->isr_nodes.items, p->isr_nodes.n},
                                .offline_replicas = {p->offline_replicas.items, p->offline_replicas.n}};
        return 0;
}

static int fill_page(struct api_request *r, const struct metadata_response *m,
                     struct describe_topic_partitions_cursor *next,
                     struct describe_topic_partitions_response *res)
{
        const struct describe_topic_partitions_request *req = r->body;
        int32_t room = MAX(MIN(req->response_partition_limit, PAGE_PARTITIONS), 1);

        for (int32_t i = 0; i < m->topics.n && !res->next_cursor; i++) {
                const struct metadata_response_topic *t = &m->topics.items[i];
                int order = req->cursor ? wire_str_compare(t->name, req->cursor->topic_name) : 1;
                int32_t first = order == 0 ? MIN(req->cursor->partition_index, t->partitions.n) : 0;
                int32_t n = MIN(t->partitions.n - first, room);
                struct describe_topic_partitions_response_topic *to = &res->topics.items[res->topics.n];

                if (order < 0 || (i > 0 && compare_topics(t - 1, t) == 0))
                        continue;
                if (room == 0 || first + n < t->partitions.n) {
                        *next = (struct describe_topic_partitions_cursor){t->name, first + n};
                        res->next_cursor = next;
                }
                if (room == 0)
                        break;
                res->topics.n++;
                to->error_code = t->error_code;
                to->name = t->name;
                to->topic_id = t->topic_id;
                to->is_internal = t->is_internal;
                if (t->error_code != KAFKA_TOPIC_AUTHORIZATION_FAILED)
                        to->topic_authorized_operations = api_topic_rights(r, t->name);
                if (n > 0 && put_partitions(r, t->partitions.items + first, n, to) < 0)
                        return -ENOMEM;
                room -= n;
        }
        return 0;
}

static int respond(struct api_request *r, struct describe_topic_partitions_cursor *next,
                   struct describe_topic_partitions_response *res)
{
        const struct describe_topic_partitions_request *req = r->body;
        bool valid = !req->cursor || is_valid_cursor(req);
        struct metadata_response m = {0};
        int error = valid ? read_metadata(r, &m) : 0;

        if (error < 0)
                return error;
        res->topics.items = WIRE_NEW(&r->arena, describe_topic_partitions_response_topic,
                                     (size_t)MAX(m.topics.n, req->topics.n));
        if (!res->topics.items)
                return -ENOMEM;
        if (valid)
                return fill_page(r, &m, next, res);
        for (; res->topics.n < req->topics.n; res->topics.n++) {
                res->topics.items[res->topics.n].name = req->topics.items[res->topics.n].name;
                res->topics.items[res->topics.n].error_code = KAFKA_INVALID_REQUEST;
        }
        return 0;
}

void api_handle_describe_topic_partitions(struct api_request *r)
{
        struct describe_topic_partitions_response *res = api_response_new(r);
        struct describe_topic_partitions_cursor next;

        if (!res || respond(r, &next, res) < 0)
                api_abort(r);
        else
                api_reply(r, res);
}
