#include "cli/reassign/reassign_kafka.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cli/kafka/partition_choice.h"
#include "cli/kafka/successors.h"
#include "wire/alter_partition_reassignments.h"
#include "wire/error.h"

#define ALTER_MAX_VERSION 1

/* --- alter --- */

static bool alter_moved(const void *response)
{
        return ((const struct alter_partition_reassignments_response *)response)->error_code ==
               KAFKA_NOT_CONTROLLER;
}

static int fill_topic(struct arena *a, const struct znode_partition *items, size_t n, bool cancel,
                      struct alter_partition_reassignments_request_topic *t)
{
        t->name = wire_str(items[0].topic);
        t->partitions.items = WIRE_NEW(a, alter_partition_reassignments_request_partition, n);
        if (!t->partitions.items)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++) {
                struct alter_partition_reassignments_request_partition *p =
                        &t->partitions.items[t->partitions.n++];

                p->partition_index = items[i].partition;
                if (cancel)
                        continue; /* null replicas, the default */
                p->replicas.items = items[i].replicas;
                p->replicas.n = (int32_t)items[i].n_replicas;
        }
        return 0;
}

static int take_result(struct cluster *c, const struct znode_partition_list *l, const char *topic,
                       const struct alter_partition_reassignments_response_partition *p,
                       struct reassign_result *ret)
{
        const struct znode_partition *found = partitions_find(l, topic, p->partition_index);
        struct reassign_result *out = found ? &ret[found - l->items] : NULL;

        if (!out)
                return 0; /* not asked for */
        out->error = p->error_code;
        if (p->error_message.len > 0) {
                out->message = arena_strndup(&c->arena, p->error_message.data, (size_t)p->error_message.len);
                return out->message ? 0 : -ENOMEM;
        }
        return 0;
}

static int take_results(struct cluster *c, const struct znode_partition_list *l,
                        const struct alter_partition_reassignments_response *res, struct reassign_result *ret)
{
        int r = 0;

        if (res->error_code != KAFKA_NONE)
                return cluster_rejected(c, res->error_code, res->error_message);
        for (size_t i = 0; i < l->n; i++) /* until its answer is found */
                ret[i] = (struct reassign_result){.error = KAFKA_UNKNOWN_SERVER_ERROR,
                                                  .message = "missing from the controller's response"};
        for (int32_t i = 0; r == 0 && i < res->responses.n; i++) {
                const struct alter_partition_reassignments_response_topic *t = &res->responses.items[i];
                char *topic = arena_strndup(&c->arena, t->name.data, (size_t)MAX(t->name.len, 0));

                r = topic ? 0 : -ENOMEM;
                for (int32_t k = 0; r == 0 && k < t->partitions.n; k++)
                        r = take_result(c, l, topic, &t->partitions.items[k], ret);
        }
        return r;
}

/* A cancellation removes the replicas that are being added, and one of them may lead already. */
static int require_original_replicas(struct cluster *c, const struct znode_partition_list *l)
{
        struct znode_partition_list back = {.items = arena_alloc(&c->arena, l->n + 1, sizeof(*back.items))};
        struct reassign_moving *all = NULL;
        size_t n = 0;
        struct metadata_response *kafka = NULL;
        int r = back.items ? successors_metadata(c, &kafka) : -ENOMEM;

        if (r < 0 || !kafka)
                return r;
        r = cluster_moving(c, &all, &n);
        for (size_t i = 0; r == 0 && i < l->n; i++) {
                struct znode_partition p = {.topic = l->items[i].topic, .partition = l->items[i].partition};
                const struct reassign_moving *m = reassign_moving_find(all, n, p.topic, p.partition);

                if (!m)
                        continue;
                p.replicas = m->replicas;
                p.n_replicas = reassign_moving_side(m, MOVING_ORIGIN, p.replicas);
                back.items[back.n++] = p;
        }
        return r < 0 ? r : successors_require(c, CHANGE_TO_ASSIGNED, &back);
}

static int alter_batch(struct cluster *c, const struct znode_partition_list *l, bool cancel, bool keep_factor,
                       struct reassign_result *ret)
{
        const struct wire_api *api = wire_api_find(KEY_ALTER_PARTITION_REASSIGNMENTS);
        struct alter_partition_reassignments_request req;
        void *response;
        int r = 0;

        wire_init(api->request, &req);
        req.timeout_ms = (int32_t)MIN(c->o->timeout_ms, (int64_t)INT32_MAX);
        req.allow_replication_factor_change = !keep_factor;
        req.topics.items = arena_alloc(&c->arena, l->n + 1, sizeof(*req.topics.items));
        if (!req.topics.items)
                return -ENOMEM;
        for (size_t i = 0, run; r == 0 && i < l->n; i += run) {
                run = partitions_run(l, i);
                r = fill_topic(&c->arena, &l->items[i], run, cancel, &req.topics.items[req.topics.n++]);
        }
        if (r == 0)
                r = cancel ? require_original_replicas(c, l) : successors_require(c, CHANGE_TO_ASSIGNED, l);
        if (r == 0)
                r = kafka_admin_ask_controller(&c->kafka, api, ALTER_MAX_VERSION, &req, alter_moved,
                                               &response);
        return r < 0 ? r : take_results(c, l, response, ret);
}

static int alter(struct cluster *c, const struct znode_partition_list *l, bool cancel, bool keep_factor,
                 struct reassign_result *ret)
{
        if (l->n <= PARTITIONS_PER_REQUEST)
                return alter_batch(c, l, cancel, keep_factor, ret);
        for (size_t at = 0; at < l->n; at += PARTITIONS_PER_REQUEST) {
                const struct znode_partition_list batch = partitions_batch(l, at);
                int r = alter_batch(c, &batch, cancel, keep_factor, ret + at);

                if (r < 0 && at > 0)
                        (void)fprintf(stderr,
                                      "stepdown %s: the controller had already processed the first %zu of "
                                      "%zu partitions\n",
                                      c->verb, at, l->n);
                if (r < 0)
                        return r;
        }
        return 0;
}

int reassign_kafka_alter(struct cluster *c, const struct znode_partition_list *l, bool cancel,
                         struct reassign_result *ret)
{
        return alter(c, l, cancel, false, ret);
}

int reassign_kafka_move(struct cluster *c, const struct znode_partition_list *l, struct reassign_result *ret)
{
        int r = alter(c, l, false, true, ret);

        return r == -EINVAL ? alter(c, l, false, false, ret) : r; /* version 0 cannot encode the flag */
}

/* --- list --- */

int reassign_kafka_list(struct cluster *c, struct znode_partition_list *l)
{
        struct znode_partition *items;
        struct reassign_moving *all;
        size_t n;
        int r;

        r = cluster_moving(c, &all, &n);
        if (r < 0)
                return r;
        items = reallocarray(l->items, l->n + n + 1, sizeof(*items));
        if (!items)
                return -ENOMEM;
        l->items = items;
        for (size_t i = 0; i < n; i++, l->n++) {
                items[l->n] = (struct znode_partition){.topic = strdup(all[i].topic),
                                                       .partition = all[i].partition};
                if (!items[l->n].topic)
                        return -ENOMEM;
        }
        return 0;
}
