/* Sends ElectLeaders to the controller. */
#include "cli/kafka/elect_leaders.h"

#include <errno.h>

#include "cli/kafka/partition_choice.h"
#include "wire/error.h"

#define MAX_VERSION 2

static bool moved(const void *response)
{
        const struct elect_leaders_response *res = response;

        if (res->error_code == KAFKA_NOT_CONTROLLER)
                return true;
        return res->replica_election_results.n > 0 &&
               res->replica_election_results.items[0].partition_result.n > 0 &&
               res->replica_election_results.items[0].partition_result.items[0].error_code ==
                       KAFKA_NOT_CONTROLLER;
}

bool elect_error_is_retriable(int16_t error)
{
        switch (error) {
        case KAFKA_PREFERRED_LEADER_NOT_AVAILABLE:
        case KAFKA_ELIGIBLE_LEADERS_NOT_AVAILABLE:
        case KAFKA_LEADER_NOT_AVAILABLE:
        case KAFKA_REQUEST_TIMED_OUT:
        case KAFKA_NOT_CONTROLLER:
                return true;
        default:
                return false;
        }
}

static int fill_partitions(const struct znode_partition_list *l, struct arena *a,
                           struct elect_leaders_request *req)
{
        if (!l) {
                req->topic_partitions.n = -1;
                return 0;
        }
        req->topic_partitions.items = arena_alloc(a, l->n + 1, sizeof(*req->topic_partitions.items));
        if (!req->topic_partitions.items)
                return -ENOMEM;
        for (size_t i = 0, run; i < l->n; i += run) {
                struct elect_leaders_request_topic_partitions *t =
                        &req->topic_partitions.items[req->topic_partitions.n++];

                run = partitions_run(l, i);
                t->topic = wire_str(l->items[i].topic);
                t->partitions.items = arena_alloc(a, run, sizeof(int32_t));
                if (!t->partitions.items)
                        return -ENOMEM;
                for (size_t k = 0; k < run; k++)
                        t->partitions.items[t->partitions.n++] = l->items[i + k].partition;
        }
        return 0;
}

int elect_leaders(struct cluster *c, enum elect_type type, const struct znode_partition_list *partitions,
                  const struct elect_leaders_response **ret)
{
        struct elect_leaders_request req;
        void *response;
        int r;

        wire_init(&elect_leaders_request_wire, &req);
        req.election_type = (int8_t)type;
        req.timeout_ms = (int32_t)MIN(c->kafka.timeout_ms, (int64_t)INT32_MAX);
        r = fill_partitions(partitions, &c->arena, &req);
        if (r == 0)
                r = kafka_admin_ask_controller(&c->kafka, wire_api_find(KEY_ELECT_LEADERS), MAX_VERSION, &req,
                                               moved, &response);
        if (r == 0)
                *ret = response;
        return r;
}
