#include "cli/kafka/moving.h"

#include <errno.h>
#include <string.h>

#include "cli/kafka/cluster.h"
#include "cli/kafka/zk_cluster.h"
#include "wire/error.h"
#include "wire/list_partition_reassignments.h"

#define LIST_MAX_VERSION 0

static bool list_moved(const void *response)
{
        return ((const struct list_partition_reassignments_response *)response)->error_code ==
               KAFKA_NOT_CONTROLLER;
}

static size_t count(const struct list_partition_reassignments_response *res)
{
        size_t n = 0;

        for (int32_t i = 0; i < res->topics.n; i++)
                n += (size_t)MAX(res->topics.items[i].partitions.n, 0);
        return n;
}

static int by_topic(const void *a, const void *b)
{
        const struct reassign_moving *x = a, *y = b;
        int c = strcmp(x->topic, y->topic);

        return c ? c : (x->partition > y->partition) - (x->partition < y->partition);
}

static int ask_controller(struct cluster *c, struct reassign_moving **ret, size_t *ret_n)
{
        const struct wire_api *api = wire_api_find(KEY_LIST_PARTITION_REASSIGNMENTS);
        const struct list_partition_reassignments_response *res;
        struct list_partition_reassignments_request req;
        void *response;
        struct reassign_moving *all;
        size_t n = 0;
        int r;

        wire_init(api->request, &req); /* null topics, the default: all of them */
        req.timeout_ms = (int32_t)MIN(c->o->timeout_ms, (int64_t)INT32_MAX);
        r = kafka_admin_ask_controller(&c->kafka, api, LIST_MAX_VERSION, &req, list_moved, &response);
        if (r < 0)
                return r;
        res = response;
        if (res->error_code != KAFKA_NONE)
                return cluster_rejected(c, res->error_code, res->error_message);
        all = arena_alloc(&c->arena, count(res) + 1, sizeof(*all));
        if (!all)
                return -ENOMEM;
        for (int32_t i = 0; i < res->topics.n; i++) {
                const struct list_partition_reassignments_response_topic *t = &res->topics.items[i];
                const char *topic = arena_strndup(&c->arena, t->name.data, (size_t)MAX(t->name.len, 0));

                if (!topic)
                        return -ENOMEM;
                for (int32_t k = 0; k < t->partitions.n; k++)
                        all[n++] = (struct reassign_moving){
                                .topic = topic,
                                .partition = t->partitions.items[k].partition_index,
                                .replicas = t->partitions.items[k].replicas.items,
                                .adding = t->partitions.items[k].adding_replicas.items,
                                .n_replicas = (size_t)MAX(t->partitions.items[k].replicas.n, 0),
                                .n_adding = (size_t)MAX(t->partitions.items[k].adding_replicas.n, 0),
                                .removing = t->partitions.items[k].removing_replicas.items,
                                .n_removing = (size_t)MAX(t->partitions.items[k].removing_replicas.n, 0),
                        };
        }
        *ret = all;
        *ret_n = n;
        return 0;
}

int cluster_moving(struct cluster *c, struct reassign_moving **ret, size_t *ret_n)
{
        int r = c->zk ? zk_cluster_moving(c->zk, &c->arena, ret, ret_n, c->error)
                      : ask_controller(c, ret, ret_n);

        if (r == 0 && *ret_n > 0)
                qsort(*ret, *ret_n, sizeof(**ret), by_topic);
        return r;
}

const struct reassign_moving *reassign_moving_find(const struct reassign_moving *all, size_t n,
                                                   const char *topic, int32_t partition)
{
        const struct reassign_moving key = {.topic = topic, .partition = partition};

        return n > 0 ? bsearch(&key, all, n, sizeof(*all), by_topic) : NULL;
}

size_t reassign_moving_side(const struct reassign_moving *m, enum moving_side side, int32_t *ret)
{
        const int32_t *others = side == MOVING_ORIGIN ? m->adding : m->removing;
        size_t n_others = side == MOVING_ORIGIN ? m->n_adding : m->n_removing, n = 0;

        for (size_t i = 0; i < m->n_replicas; i++)
                if (!ids_contain(others, (int64_t)n_others, m->replicas[i]))
                        ret[n++] = m->replicas[i];
        return n;
}

int reassign_moving_apply(struct arena *arena, const struct reassign_moving *all, size_t n,
                          enum moving_side side, struct metadata_response *m)
{
        for (size_t i = 0; i < n; i++) {
                const struct metadata_response_topic *t = cluster_topic(m, all[i].topic);
                const struct metadata_response_partition *found =
                        t ? cluster_partition(t, all[i].partition) : NULL;
                struct metadata_response_partition *p;

                if (!found)
                        continue;
                p = &t->partitions.items[found - t->partitions.items];
                p->replica_nodes.items = arena_alloc(arena, all[i].n_replicas + 1, sizeof(int32_t));
                if (!p->replica_nodes.items)
                        return -ENOMEM;
                p->replica_nodes.n = (int32_t)reassign_moving_side(&all[i], side, p->replica_nodes.items);
        }
        return 0;
}
