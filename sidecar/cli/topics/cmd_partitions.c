/* stepdown partitions add (R59).
 *
 * Over Kafka's protocol the controller places the new partitions: it knows which brokers drain. Through
 * ZooKeeper they are placed here, as the tool of Kafka 0.8 does: they go on from where partition 0 began.
 * (The old tool took the id of that broker for its place in the sorted list; here it is the place.) */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cli/kafka/cluster.h"
#include "cli/common/json_out.h"
#include "cli/kafka/cluster_roster.h"
#include "cli/kafka/first_leaders.h"
#include "cli/kafka/moving.h"
#include "cli/kafka/placement.h"
#include "cli/topics/partitions_add.h"
#include "cli/topics/topic_change.h"
#include "cli/topics/topic_report.h"
#include "cli/common/verbs.h"
#include "cli/kafka/zk_cluster.h"
#include "wire/create_partitions.h"
#include "wire/error.h"
#include "wire/internal_topics.h"

#define MAX_VERSION 3

struct partitions_options {
        struct cluster_options where;
        const char *topic, *assignment;
        int32_t add, total;
};

#define AT(m) offsetof(struct partitions_options, m)

static const struct cli_option options[] = {
        {"topic", CLI_STRING, AT(topic), "TOPIC", "the topic, if not given as an argument", 0, 0},
        {"total", CLI_INT32, AT(total), "N", "how many partitions the topic has afterwards", 1, 1000000},
        {"partition", CLI_INT32, AT(add), "N", "how many partitions to add, instead of --total", 1, 1000000},
        {"partitions", CLI_REJECTED, .arg = "--total N for the count afterwards, or --partition N to add N"},
        {"replica-assignment-list", CLI_STRING, AT(assignment), "1:2,2:3",
         "broker IDs of each new partition's replicas, the preferred leader first", 0, 0},
        CLUSTER_OPTIONS(struct partitions_options, where),
};

static int failed(const struct partitions_options *o, int16_t error, struct wire_str why)
{
        return topic_report(&o->where, o->topic, "adding partitions", error, why, NULL);
}

static json_t *partition_json(const struct znode_assignment *p)
{
        json_t *j = json_pack("{s:i}", "partition", (int)p->partition);

        if (p->n_replicas > 0)
                (void)json_object_set_new(j, "replicas", json_of_ids(p->replicas, (int32_t)p->n_replicas));
        return j;
}

static int succeeded(const struct partitions_options *o, const struct znode_topic *added)
{
        json_t *list = json_array();

        for (size_t i = 0; i < added->n_partitions; i++)
                (void)json_array_append_new(list, partition_json(&added->partitions[i]));
        return topic_report(&o->where, o->topic, "adding partitions", KAFKA_NONE, WIRE_NULL_STR, list);
}

/* --- where they go --- */

/* @roster NULL: the controller checks the brokers. */
static int check_by_hand(const struct partitions_options *o, const struct znode_topic *t, int32_t factor,
                         const struct roster *roster, char error[ASSIGNMENT_TEXT_SIZE])
{
        if (t->n_partitions != (size_t)o->add) {
                (void)snprintf(error, ASSIGNMENT_TEXT_SIZE,
                               "%d partitions are to be added, but the replica assignment lists %zu", o->add,
                               t->n_partitions);
                return -EINVAL;
        }
        if (roster && placement_check(t, roster, error) < 0)
                return -EINVAL;
        if (t->partitions[0].n_replicas == (size_t)factor)
                return 0;
        (void)snprintf(error, ASSIGNMENT_TEXT_SIZE,
                       "the replication factor of the new partitions is %zu, but that of the topic is %d",
                       t->partitions[0].n_replicas, factor);
        return -EINVAL;
}

static uint32_t place_of(const struct roster *roster, int32_t id)
{
        for (int32_t i = 0; i < roster->n; i++)
                if (roster->items[i].broker >= id)
                        return (uint32_t)i;
        return 0;
}

static int leave_to_controller(struct arena *a, const struct partitions_options *o, int32_t first,
                               struct znode_topic *ret)
{
        ret->partitions = arena_alloc(a, (size_t)o->add, sizeof(*ret->partitions));
        if (!ret->partitions)
                return -ENOMEM;
        ret->n_partitions = (size_t)o->add;
        for (int32_t i = 0; i < o->add; i++)
                ret->partitions[i].partition = first + i;
        return 0;
}

static int place(struct cluster *c, const struct partitions_options *o, const struct metadata_response *m,
                 const struct metadata_response_topic *topic, struct znode_topic *ret,
                 char error[ASSIGNMENT_TEXT_SIZE])
{
        const struct metadata_response_partition *zero = cluster_partition(topic, 0);
        struct assignment_request request = {.n_partitions = o->add, .start_partition = topic->partitions.n};
        cleanup_with(roster_done) struct roster roster = {0};
        int32_t min_isr = 1;
        int r;

        if (!zero || zero->replica_nodes.n <= 0) {
                (void)snprintf(error, ASSIGNMENT_TEXT_SIZE, "the replicas of [%s,0] are not known yet; retry",
                               o->topic);
                return -EINVAL;
        }
        r = c->zk ? cluster_roster_read(c, m, o->topic, NULL, &roster, &min_isr) : 0;
        if (r < 0)
                return r;
        if (o->assignment) {
                r = placement_parse(&c->arena, o->assignment, topic->partitions.n, ret);
                return r < 0 ? r
                             : check_by_hand(o, ret, zero->replica_nodes.n, c->zk ? &roster : NULL, error);
        }
        if (!c->zk)
                return leave_to_controller(&c->arena, o, topic->partitions.n, ret);
        request.replication_factor = zero->replica_nodes.n;
        request.start_index = request.start_shift = place_of(&roster, zero->replica_nodes.items[0]);
        return placement_make(&c->arena, &roster, &request, min_isr, ret, error);
}

/* --- over Kafka's protocol --- */

static bool moved(const void *response)
{
        const struct create_partitions_response *res = response;

        return res->results.n > 0 && res->results.items[0].error_code == KAFKA_NOT_CONTROLLER;
}

static int fill_topic(struct arena *a, const struct partitions_options *o, const struct znode_topic *added,
                      struct create_partitions_request_topic *t)
{
        t->name = wire_str(o->topic);
        t->count = added->partitions[0].partition + (int32_t)added->n_partitions;
        t->assignments.n = -1; /* the controller chooses */
        if (!o->assignment)
                return 0;
        t->assignments.items = arena_alloc(a, added->n_partitions, sizeof(*t->assignments.items));
        if (!t->assignments.items)
                return -ENOMEM;
        for (size_t i = 0; i < added->n_partitions; i++) {
                t->assignments.items[i].broker_ids.items = added->partitions[i].replicas;
                t->assignments.items[i].broker_ids.n = (int32_t)added->partitions[i].n_replicas;
        }
        t->assignments.n = (int32_t)added->n_partitions;
        return 0;
}

static int by_kafka(struct cluster *c, const struct partitions_options *o, const struct znode_topic *added)
{
        const struct wire_api *api = wire_api_find(KEY_CREATE_PARTITIONS);
        struct create_partitions_request_topic topic = {0};
        const struct create_partitions_response *res;
        struct create_partitions_request req;
        struct topic_change change = {
                .topic = o->topic,
                .api = api,
                .max_version = MAX_VERSION,
                .request = &req,
                .is_moved = moved,
                .assignment = added,
        };
        void *response;
        int r;

        wire_init(api->request, &req);
        req.timeout_ms = (int32_t)MIN(o->where.timeout_ms, (int64_t)INT32_MAX);
        req.topics.items = &topic;
        req.topics.n = 1;
        r = fill_topic(&c->arena, o, added, &topic);
        change.partitions = topic.count;
        if (r == 0)
                r = topic_change_send(c, &change, &response);
        if (r < 0)
                return cluster_fail(c, r);
        res = response;
        if (res->results.n != 1)
                return cluster_fail(c, -EBADMSG);
        if (res->results.items[0].error_code == KAFKA_INVALID_PARTITIONS &&
            topic_change_was_applied(c, &change))
                return succeeded(o, added);
        if (res->results.items[0].error_code != KAFKA_NONE)
                return failed(o, res->results.items[0].error_code, res->results.items[0].error_message);
        return succeeded(o, added);
}

/* --- the verb --- */

static int add(struct cluster *c, struct partitions_options *o)
{
        const struct metadata_response_topic *topic;
        char error[ASSIGNMENT_TEXT_SIZE] = "";
        struct znode_topic added = {0};
        struct reassign_moving *moving = NULL;
        struct metadata_response *m = NULL;
        size_t n_moving = 0;
        int r;

        /* A controller would reject the request during a move. Without one, the target has the factor. */
        r = c->zk ? cluster_moving(c, &moving, &n_moving) : 0;
        if (r == 0)
                r = cluster_metadata(c, o->topic, &m);
        if (r == 0)
                r = reassign_moving_apply(&c->arena, moving, n_moving, MOVING_TARGET, m);
        if (r != 0)
                return cluster_fail(c, r);
        topic = cluster_topic(m, o->topic);
        if (!topic) {
                (void)snprintf(error, sizeof(error), "The topic %s does not exist", o->topic);
                return failed(o, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, wire_str(error));
        }
        if (topic->error_code == KAFKA_TOPIC_AUTHORIZATION_FAILED)
                return failed(o, topic->error_code, WIRE_NULL_STR);
        if (o->total)
                o->add = o->total - topic->partitions.n;
        if (o->add <= 0) {
                (void)snprintf(error, sizeof(error),
                               "the topic already has %d partitions, and partitions cannot be removed",
                               topic->partitions.n);
                return failed(o, KAFKA_INVALID_PARTITIONS, wire_str(error));
        }
        r = place(c, o, m, topic, &added, error);
        if (r == -EINVAL && error[0])
                return failed(o, KAFKA_INVALID_REPLICA_ASSIGNMENT, wire_str(error));
        if (r == -EINVAL)
                return topic_report_bad_assignment("partitions", o->assignment);
        if (r == 0 && !c->zk)
                return by_kafka(c, o, &added);
        if (r == 0)
                r = zk_cluster_add_partitions(c->zk, o->topic, &added, c->error);
        if (r == 0)
                first_leaders_wait(c, o->topic, topic->partitions.n);
        return r < 0 ? cluster_fail(c, r) : succeeded(o, &added);
}

static int open_and_add(const char *verb, struct partitions_options *o)
{
        cleanup_with(cluster_closep) struct cluster c = {0};

        /* A key's partition is its coordinator. With --zookeeper, no broker would reject this. */
        if (internal_topic_find(wire_str(o->topic)) < N_INTERNAL_TOPICS)
                return cli_fail(CLI_FAILED, verb,
                                "cannot add partitions to %s: its coordinators would lose their state",
                                o->topic);
        return cluster_open(&c, verb, &o->where) ?: add(&c, o);
}

int partitions_extend(const char *verb, const struct cluster_options *where, const char *topic, int32_t total)
{
        return open_and_add(verb,
                            &(struct partitions_options){.where = *where, .topic = topic, .total = total});
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        struct partitions_options o = {.where = CLUSTER_DEFAULTS};
        int n, r;

        if (!cli_begin(self, argc, argv, &o, &n, &r))
                return r;
        if (n < 1 || strcmp(argv[1], "add") != 0)
                return cli_usage(self, "specify the action: add");
        if (n > 1)
                return cli_usage(self, "too many arguments");
        if (o.add && o.total)
                return cli_usage(self, "specify either --total or --partition");
        if (!o.topic || (!o.add && !o.total)) {
                (void)fprintf(
                        stderr,
                        "*** Adding partitions changes which partition a key goes to: use this only when "
                        "the topic's data has no keys. ***\n");
                return cli_usage(self, "add requires a topic and --partition or --total");
        }
        return open_and_add(self->name, &o);
}

const struct cli_verb cli_verb_partitions = {
        .name = "partitions",
        .synopsis = "add [TOPIC] --total N | --partition N [--replica-assignment-list 1:2,2:3] [OPTIONS]",
        .summary = "add partitions to a topic",
        .details = "Use only for topics without keyed records: adding partitions changes the "
                   "key-to-partition mapping.\n"
                   "The new partitions have the replication factor of partition 0.",
        .examples = "stepdown partitions add orders --total 24",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = topic_report_exits,
        .run = run,
        .actions = "add",
};
