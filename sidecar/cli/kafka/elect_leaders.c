/* Sends ElectLeaders to the controller. */
#include "cli/kafka/elect_leaders.h"

#include <errno.h>
#include <string.h>

#include "cli/kafka/hidden_topics.h"
#include "cli/kafka/partition_choice.h"
#include "cli/kafka/successors.h"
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

static int elect_batch(struct cluster *c, enum elect_type type, const struct znode_partition_list *partitions,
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

/* A response for all partitions leaves out those that needed no election. */
static void drop_unneeded(struct elect_leaders_response_replica_election_result *t)
{
        int32_t kept = 0;

        for (int32_t i = 0; i < t->partition_result.n; i++)
                if (t->partition_result.items[i].error_code != KAFKA_ELECTION_NOT_NEEDED)
                        t->partition_result.items[kept++] = t->partition_result.items[i];
        t->partition_result.n = kept;
}

/* The result for a partition that no request has named. */
static int report_behind(struct arena *a, const struct znode_partition *p, const char *why,
                         struct elect_leaders_response_replica_election_result *ret)
{
        struct elect_leaders_response_partition_result *result = arena_alloc(a, 1, sizeof(*result));
        const char *topic = arena_strndup(a, p->topic, strlen(p->topic));

        if (!result || !topic)
                return -ENOMEM;
        *result = (struct elect_leaders_response_partition_result){
                .partition_id = p->partition,
                .error_code = KAFKA_PREFERRED_LEADER_NOT_AVAILABLE,
                .error_message = wire_str(why)};
        *ret = (struct elect_leaders_response_replica_election_result){wire_str(topic), {result, 1}};
        return 0;
}

/* Joins the responses. An election can be repeated, so a batch that fails as a whole fails the call. @guard:
 * of successors_metadata(), or NULL. */
static int elect_in_batches(struct cluster *c, enum elect_type type, const struct znode_partition_list *l,
                            bool is_all, const struct metadata_response *guard,
                            const struct elect_leaders_response **ret)
{
        struct elect_leaders_response *joined = arena_alloc(&c->arena, 1, sizeof(*joined));
        struct elect_leaders_response_replica_election_result *topics =
                arena_alloc(&c->arena, l->n + 1, sizeof(*topics));
        struct znode_partition_list rest = {0}; /* of the batch, to be measured again */
        int16_t error = KAFKA_NONE;
        size_t n = 0;

        if (!joined || !topics)
                return -ENOMEM;
        for (size_t at = 0; at < l->n && error == KAFKA_NONE; at += rest.n > 0 ? 0 : PARTITIONS_PER_REQUEST) {
                const struct znode_partition_list batch = rest.n > 0 ? rest : partitions_batch(l, at);
                const struct elect_leaders_response *res = &(struct elect_leaders_response){0};
                struct successors s = {.ready = batch};
                int r = guard ? successors_split(c, guard, &batch, &s) : 0;

                if (r == 0 && s.ready.n > 0)
                        r = elect_batch(c, type, &s.ready, &res);
                rest = s.ready.n > 0 ? s.behind : (struct znode_partition_list){0};
                for (size_t i = 0; r == 0 && rest.n == 0 && i < s.behind.n && n < l->n; i++)
                        r = report_behind(&c->arena, &s.behind.items[i], s.why[i], &topics[n++]);
                if (r != 0)
                        return r;
                error = res->error_code;
                for (int32_t i = 0; i < res->replica_election_results.n && n < l->n; i++)
                        topics[n++] = res->replica_election_results.items[i];
        }
        for (size_t i = 0; is_all && i < n; i++)
                drop_unneeded(&topics[i]);
        *joined = (struct elect_leaders_response){.error_code = error,
                                                  .replica_election_results = {topics, (int32_t)n}};
        *ret = joined;
        return 0;
}

/* A topic that ACLs hide cannot be measured, and must not pass for one that needs no election. The search can
 * block on a disk, so a user who may describe all topics is spared it. */
static int require_all_topics(struct cluster *c, const struct metadata_response *all)
{
        struct metadata_response *m;
        int r = cluster_metadata(c, "", &m); /* only the ACL for all topics covers this name */

        if (r == 0 && m->topics.n == 1 && m->topics.items->error_code == KAFKA_TOPIC_AUTHORIZATION_FAILED)
                return hidden_topics_check(c, all);
        return r;
}

int elect_leaders(struct cluster *c, enum elect_type type, const struct znode_partition_list *partitions,
                  const struct elect_leaders_response **ret)
{
        cleanup_with(znode_partitions_done) struct znode_partition_list all = {0};
        struct metadata_response *m = NULL;
        /* An unclean election replaces no leader, and its user has accepted the loss. */
        int r = type == ELECT_PREFERRED ? successors_metadata(c, &m) : 0;

        if (r == 0 && m && !partitions)
                r = require_all_topics(c, m);
        if (r == 0 && m && !partitions)
                r = partitions_choose(m, NULL, -1, &all);
        if (r != 0)
                return r;
        if (m || (partitions && partitions->n > PARTITIONS_PER_REQUEST))
                return elect_in_batches(c, type, partitions ?: &all, !partitions, m, ret);
        /* Only a request without a list reaches the topics that ACLs hide, so that is tried first. */
        r = elect_batch(c, type, partitions, ret);
        if (r != 0 || partitions || (*ret)->error_code != KAFKA_POLICY_VIOLATION)
                return r;
        r = cluster_metadata(c, NULL, &m);
        if (r == 0)
                r = partitions_choose(m, NULL, -1, &all);
        return r < 0 || all.n == 0 ? r : elect_in_batches(c, type, &all, true, NULL, ret);
}
