/* ListOffsets for a selection of the view's partitions. */
#include "base/compare.h"
#include "driver/kafka/kafka.h"
#include "wire/error.h"
#include "wire/list_offsets.h"

#define LATEST      (-1)
#define EARLIEST    (-2)
#define ANY_REPLICA (-2) /* a follower responds too, and the latest offset is the log's end */

ptrdiff_t offsets_query_find(const struct offsets_query *q, const struct kafka_partition *p)
{
        int32_t key = p ? (int32_t)(p - q->view->partitions) : -1;
        const int32_t *found = bsearch(&key, q->indexes, (size_t)q->n, sizeof(key), compare_int32);

        return found ? found - q->indexes : -1;
}

static void read_offsets(const struct offsets_query *q, const struct list_offsets_response *res, int64_t *ret)
{
        for (int32_t i = 0; i < res->topics.n; i++) {
                const struct list_offsets_response_topic *t = &res->topics.items[i];

                for (int32_t j = 0; j < t->partitions.n; j++) {
                        const struct list_offsets_response_partition *a = &t->partitions.items[j];
                        ptrdiff_t at =
                                offsets_query_find(q, view_partition(q->view, t->name, a->partition_index));

                        if (at >= 0 && a->error_code == KAFKA_NONE)
                                ret[at] = a->offset;
                }
        }
}

int kafka_list_offsets(struct kafka *k, const struct offsets_query *q, const struct kafka_node *to,
                       enum offsets_kind kind, int64_t *ret)
{
        KAFKA_SCRATCH(k);
        bool of_leader = kind == OFFSETS_LEADER_END;
        size_t capacity = (size_t)MIN(q->n, to->replicas) + 1;
        struct list_offsets_request_partition *partitions =
                arena_alloc(&k->arena, capacity, sizeof(*partitions));
        struct list_offsets_request_topic *topics = arena_alloc(&k->arena, capacity, sizeof(*topics));
        struct list_offsets_request req = {.replica_id = ANY_REPLICA, .topics.items = topics};
        struct list_offsets_response res = {0};
        const struct kafka_topic *last = NULL;
        int r;

        if (!partitions || !topics)
                return -ENOMEM;
        for (int32_t i = 0; i < q->n; i++) {
                const struct kafka_partition *p = &q->view->partitions[q->indexes[i]];

                if (!partition_is_on(p, to->id) || (of_leader && p->m->leader_id != to->id))
                        continue;
                if (p->topic != last)
                        topics[req.topics.n++] = (struct list_offsets_request_topic){wire_str(p->topic->name),
                                                                                     {partitions, 0}};
                last = p->topic;
                topics[req.topics.n - 1].partitions.n++;
                *partitions++ = (struct list_offsets_request_partition){
                        p->m->partition_index, -1, kind == OFFSETS_LOG_START ? EARLIEST : LATEST, 1};
        }
        r = req.topics.n > 0 ? kafka_ask(k, to, KEY_LIST_OFFSETS, &req, &res) : 0;
        if (r == 0)
                read_offsets(q, &res, ret);
        return r;
}
