/* stepdown topics list | describe | create | delete (R57, R58). */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/replication_core.h"
#include "cli/kafka/cluster.h"
#include "cli/kafka/config_change.h"
#include "cli/kafka/cluster_roster.h"
#include "cli/kafka/first_leaders.h"
#include "cli/kafka/placement.h"
#include "cli/kafka/setting_list.h"
#include "cli/topics/partitions_add.h"
#include "cli/topics/topic_change.h"
#include "cli/topics/topic_report.h"
#include "cli/topics/topics_list.h"
#include "cli/common/verbs.h"
#include "cli/kafka/zk_cluster.h"
#include "wire/create_topics.h"
#include "wire/delete_topics.h"
#include "wire/error.h"
#include "wire/internal_topics.h"

struct topics_options {
        struct cluster_options where;
        const char *topic, *assignment;
        struct cli_list config;
        int32_t partitions, replication_factor; /* 0: not given */
        bool under_replicated, under_min_isr, unavailable, if_not_exists, if_exists, force;
};

#define AT(m) offsetof(struct topics_options, m)

static const struct cli_option options[] = {
        {"topic", CLI_STRING, AT(topic), "TOPIC", "the topic (default for list and describe: all topics)", 0,
         0},
        {"under-replicated-partitions", CLI_FLAG, AT(under_replicated), NULL,
         "list only partitions with fewer replicas in sync than their replication factor", 0, 0},
        {"under-min-isr-partitions", CLI_FLAG, AT(under_min_isr), NULL,
         "list only partitions with fewer replicas in sync than min.insync.replicas", 0, 0},
        {"unavailable-partitions", CLI_FLAG, AT(unavailable), NULL,
         "list only partitions without a live leader; with the options above: those matching any", 0, 0},
        {"partitions", CLI_INT32, AT(partitions), "N",
         "create: number of partitions (default: the broker's num.partitions; with --zookeeper: 1); alter: "
         "their number afterwards",
         1, 1000000},
        {"partition", CLI_REJECTED, .arg = "--partitions"},
        {"replication-factor", CLI_INT32, AT(replication_factor), "N",
         "create: replication factor (default: the cluster's default.replication.factor)", 1, 32767},
        {"replica", CLI_REJECTED, .arg = "--replication-factor"},
        {"replica-assignment-list", CLI_STRING, AT(assignment), "1:2,2:3",
         "create: broker IDs of each partition's replicas, the preferred leader first", 0, 0},
        {"config", CLI_LIST, AT(config), "KEY=VALUE,…", "create: topic configuration; may be repeated", 0, 0},
        {"if-not-exists", CLI_FLAG, AT(if_not_exists), NULL,
         "create: succeed, and change nothing, if the topic exists", 0, 0},
        {"if-exists", CLI_FLAG, AT(if_exists), NULL, "delete: succeed if the topic does not exist", 0, 0},
        {"force", CLI_FLAG, AT(force), NULL, "delete: also an internal topic, such as __consumer_offsets", 0,
         0},
        CLUSTER_OPTIONS(struct topics_options, where),
};

static int report(const struct topics_options *o, const char *doing, int16_t error, struct wire_str why)
{
        static const char doomed[] = "marked for deletion"; /* Kafka's words too */

        /* A topic that is being deleted is not the one that the script needs. */
        if (o->if_not_exists && error == KAFKA_TOPIC_ALREADY_EXISTS &&
            !(why.len > 0 && memmem(why.data, (size_t)why.len, doomed, strlen(doomed))))
                return topic_report_unchanged(&o->where, o->topic, "already exists");
        if (o->if_exists && error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION)
                return topic_report_unchanged(&o->where, o->topic, "does not exist");
        return topic_report(&o->where, o->topic, doing, error, why, NULL);
}

/* What the command line says of a topic. */
struct wanted {
        struct znode_topic assignment; /* no partitions: not given by hand */
        struct znode_config config;
};

/* CLI_OK, or a status after a line on stderr. */
static int read_wanted(struct cluster *c, const struct topics_options *o, struct wanted *ret)
{
        int r = 0;

        if (o->assignment && (o->partitions || o->replication_factor))
                return cli_fail(CLI_USAGE, "topics",
                                "--replica-assignment-list cannot be combined with a "
                                "partition count or replication factor");
        if (o->assignment)
                r = placement_parse(&c->arena, o->assignment, 0, &ret->assignment);
        if (r == -EINVAL)
                return topic_report_bad_assignment("topics", o->assignment);
        if (r == 0)
                r = setting_list_parse(&c->arena, "topics: --config", &o->config, &ret->config);
        return r == 0 ? CLI_OK : r == -EINVAL ? CLI_USAGE : cluster_fail(c, r);
}

static int report_created(struct cluster *c, const struct topics_options *o, const struct wanted *w,
                          int32_t replicas)
{
        for (size_t i = 0; i < w->config.n; i++)
                config_warn_of_min_isr(c, w->config.entries[i].key, w->config.entries[i].value, replicas);
        return report(o, "creation", KAFKA_NONE, WIRE_NULL_STR);
}

/* --- create over Kafka's protocol --- */

static int fill_topic(struct arena *a, const struct topics_options *o, const struct wanted *w,
                      struct create_topics_request_topic *t)
{
        t->name = wire_str(o->topic);
        t->num_partitions = o->partitions ? o->partitions : -1;
        t->replication_factor = (int16_t)(o->replication_factor ? o->replication_factor : -1);
        t->assignments.items = arena_alloc(a, w->assignment.n_partitions + 1, sizeof(*t->assignments.items));
        t->configs.items = arena_alloc(a, w->config.n + 1, sizeof(*t->configs.items));
        if (!t->assignments.items || !t->configs.items)
                return -ENOMEM;
        for (size_t i = 0; i < w->assignment.n_partitions; i++) {
                const struct znode_assignment *p = &w->assignment.partitions[i];
                struct create_topics_request_assignment *out = &t->assignments.items[t->assignments.n++];

                out->partition_index = p->partition;
                out->broker_ids.items = p->replicas;
                out->broker_ids.n = (int32_t)p->n_replicas;
        }
        for (size_t i = 0; i < w->config.n; i++)
                t->configs.items[t->configs.n++] =
                        (struct create_topics_request_config){.name = wire_str(w->config.entries[i].key),
                                                              .value = wire_str(w->config.entries[i].value)};
        return 0;
}

static int create_by_kafka(struct cluster *c, const struct topics_options *o, const struct wanted *w)
{
        struct create_topics_request_topic topic = {0};
        const struct wire_api *api = wire_api_find(KEY_CREATE_TOPICS);
        const struct create_topics_response *res;
        struct create_topics_request req;
        struct topic_change change = {
                .topic = o->topic,
                .api = api,
                .max_version = 7,
                .request = &req,
                .is_moved = kafka_admin_creation_moved,
                .partitions = o->assignment ? (int32_t)w->assignment.n_partitions : o->partitions,
                .replication_factor = o->replication_factor,
                .assignment = &w->assignment,
        };
        void *response;
        int r;

        wire_init(api->request, &req);
        req.timeout_ms = (int32_t)MIN(o->where.timeout_ms, (int64_t)INT32_MAX);
        req.topics.items = &topic;
        req.topics.n = 1;
        r = fill_topic(&c->arena, o, w, &topic);
        if (r == 0)
                r = topic_change_send(c, &change, &response);
        if (r < 0)
                return cluster_fail(c, r);
        res = response;
        if (res->topics.n != 1)
                return cluster_fail(c, -EBADMSG);
        if (res->topics.items[0].error_code == KAFKA_TOPIC_ALREADY_EXISTS &&
            topic_change_was_applied(c, &change))
                return report_created(c, o, w, o->replication_factor);
        if (res->topics.items[0].error_code == KAFKA_NONE)
                return report_created(c, o, w, res->topics.items[0].replication_factor);
        return report(o, "creation", res->topics.items[0].error_code, res->topics.items[0].error_message);
}

/* --- create through ZooKeeper --- */

static int place(struct cluster *c, const struct topics_options *o, const struct metadata_response *m,
                 struct wanted *w, char error[ASSIGNMENT_TEXT_SIZE])
{
        struct assignment_request request = {.n_partitions = o->partitions ? o->partitions : 1};
        cleanup_with(roster_done) struct roster roster = {0};
        int32_t min_isr = 1, factor = o->replication_factor;
        int r;

        r = cluster_roster_read(c, m, o->topic, &w->config, &roster, &min_isr);
        if (r < 0)
                return r;
        if (o->assignment)
                return placement_check(&w->assignment, &roster, error);
        r = factor > 0 ? 0 : cluster_roster_default_factor(c, &factor);
        if (r < 0)
                return r;
        request.replication_factor = replication_default_factor(factor, roster.n);
        placement_random_start(&request);
        r = placement_make(&c->arena, &roster, &request, min_isr, &w->assignment, error);
        w->assignment.grows_until_ms = replication_growth_end_ms(factor, roster.n, false, clock_real_ms());
        return r;
}

/* Only names with one of these characters can collide with others, so that only they need to know all topics.
 */
static bool may_collide(const char *topic)
{
        return strpbrk(topic, "._");
}

static int collision(const struct metadata_response *m, const char *topic, char error[ASSIGNMENT_TEXT_SIZE])
{
        for (int32_t i = 0; may_collide(topic) && i < m->topics.n; i++)
                if (topic_names_collide(m->topics.items[i].name.data, topic)) {
                        (void)snprintf(error, ASSIGNMENT_TEXT_SIZE,
                                       "topic %s collides with existing topics: %s", topic,
                                       m->topics.items[i].name.data);
                        return -EINVAL;
                }
        return 0;
}

static int create_by_zookeeper(struct cluster *c, const struct topics_options *o, struct wanted *w)
{
        char error[ASSIGNMENT_TEXT_SIZE] = "";
        struct metadata_response *m;
        int r;

        if (topic_name_check(o->topic, strlen(o->topic), error) < 0)
                return report(o, "creation", KAFKA_INVALID_TOPIC_EXCEPTION, wire_str(error));
        r = cluster_metadata(c, may_collide(o->topic) ? NULL : o->topic, &m);
        if (r < 0)
                return cluster_fail(c, r);
        r = cluster_topic(m, o->topic) ? -EEXIST : collision(m, o->topic, error);
        if (r == 0)
                r = place(c, o, m, w, error);
        if (r == 0)
                r = uuid_random(&w->assignment.id);
        if (r == 0)
                r = zk_cluster_create_topic(c->zk, o->topic, &w->assignment, &w->config);
        if (r == 0)
                first_leaders_wait(c, o->topic, 0);
        if (r == -EEXIST) {
                (void)snprintf(error, sizeof(error), "topic %s %s", o->topic,
                               zk_cluster_is_deleting(c->zk, o->topic, &c->arena) ? "is marked for deletion"
                                                                                  : "already exists");
                return report(o, "creation", KAFKA_TOPIC_ALREADY_EXISTS, wire_str(error));
        }
        if (r == -EINVAL && error[0])
                return report(o, "creation", KAFKA_INVALID_REQUEST, wire_str(error));
        return r < 0 ? cluster_fail(c, r)
                     : report_created(c, o, w, (int32_t)w->assignment.partitions[0].n_replicas);
}

static int create(struct cluster *c, const struct topics_options *o)
{
        struct wanted w = {0};
        int status;

        status = read_wanted(c, o, &w);
        if (status != CLI_OK)
                return status;
        return c->zk ? create_by_zookeeper(c, o, &w) : create_by_kafka(c, o, &w);
}

/* --- delete --- */

/* With ZooKeeper, a deletion completes only when every replica is deleted. Returns false if none is offline.
 */
static bool explain_pending_deletion(struct cluster *c, const struct topic_change *change)
{
        const struct metadata_response *m = change->attempts.before;
        const struct metadata_response_topic *t =
                m && change->attempts.sent > 0 ? cluster_topic(m, change->topic) : NULL;
        char offline[200] = "", one[24];

        for (int32_t i = 0; t && i < t->partitions.n; i++)
                for (int32_t k = 0; k < t->partitions.items[i].replica_nodes.n; k++) {
                        int32_t id = t->partitions.items[i].replica_nodes.items[k];
                        size_t len = strlen(offline);

                        (void)snprintf(one, sizeof(one), "broker %d, ", id);
                        if (!cluster_is_live(m, id) && !strstr(offline, one) &&
                            len + strlen(one) < sizeof(offline))
                                memcpy(offline + len, one, strlen(one) + 1);
                }
        if (offline[0])
                (void)snprintf(c->error, sizeof(c->error),
                               "the deletion waits for offline replicas on %sand completes when they are "
                               "back; until then the name cannot be reused",
                               offline);
        return offline[0];
}

/* NULL: it is no internal topic. */
static const char *loss_of_internal_topic(const char *topic)
{
        static const char *const losses[][2] = {
                {OFFSETS_TOPIC, "the committed offsets of every consumer group"},
                {TRANSACTIONS_TOPIC,
                 "the state of every transaction; open ones then block read_committed consumers"},
                {"__stepdown", "the drain slot and the saved replica orders"},
        };

        for (size_t i = 0; i < ARRAY_SIZE(losses); i++)
                if (strcmp(topic, losses[i][0]) == 0)
                        return losses[i][1];
        return NULL;
}

static int delete_by_kafka(struct cluster *c, const struct topics_options *o)
{
        struct wire_str name = wire_str(o->topic);
        const struct wire_api *api = wire_api_find(KEY_DELETE_TOPICS);
        const struct delete_topics_response *res;
        struct delete_topics_request req;
        struct topic_change change = {
                .topic = o->topic,
                .api = api,
                .max_version = 5,
                .request = &req,
                .is_moved = kafka_admin_deletion_moved,
                .deleted = true,
        };
        void *response;
        int r;

        wire_init(api->request, &req);
        /* Shorter than the command's timeout, so that a waiting controller can be told from a dead one. */
        req.timeout_ms = (int32_t)MIN(o->where.timeout_ms - MIN(o->where.timeout_ms / 2, INT64_C(4000)),
                                      (int64_t)INT32_MAX);
        req.topic_names.items = &name;
        req.topic_names.n = 1;
        r = topic_change_send(c, &change, &response);
        if (r < 0)
                return cluster_fail(c, r);
        res = response;
        if (res->responses.n != 1)
                return cluster_fail(c, -EBADMSG);
        if (res->responses.items[0].error_code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION &&
            topic_change_was_applied(c, &change))
                return report(o, "deletion", KAFKA_NONE, WIRE_NULL_STR);
        if (res->responses.items[0].error_code == KAFKA_REQUEST_TIMED_OUT) {
                if (!explain_pending_deletion(c, &change))
                        (void)snprintf(
                                c->error, sizeof(c->error),
                                "the deletion has not completed in time; check for offline brokers with "
                                "stepdown cluster, and for moving replicas with stepdown reassign --list");
                return cluster_fail(c, -ETIMEDOUT);
        }
        return report(o, "deletion", res->responses.items[0].error_code,
                      res->responses.items[0].error_message);
}

/* The controller deletes it some time later; asking twice is no error. */
static int delete_by_zookeeper(struct cluster *c, const struct topics_options *o)
{
        struct metadata_response *m;
        int r;

        r = cluster_metadata(c, o->topic, &m);
        if (r < 0)
                return cluster_fail(c, r);
        if (!cluster_topic(m, o->topic))
                return report(o, "deletion", KAFKA_UNKNOWN_TOPIC_OR_PARTITION, WIRE_NULL_STR);
        r = zk_cluster_delete_topic(c->zk, o->topic);
        if (r < 0 && r != -EEXIST)
                return cluster_fail(c, r);
        return report(o, "deletion", KAFKA_NONE, WIRE_NULL_STR);
}

/* --- the verb --- */

static int list(struct cluster *c, const struct topics_options *o, bool heading)
{
        const struct topics_list_options l = {.topic = o->topic,
                                              .under_replicated = o->under_replicated,
                                              .under_min_isr = o->under_min_isr,
                                              .unavailable = o->unavailable,
                                              .heading = heading,
                                              .json = o->where.json};

        return topics_list(c, &l);
}

static int alter(const struct cli_verb *self, const struct topics_options *o)
{
        if (o->config.n > 0)
                return cli_usage(self, "change a topic's settings with stepdown configs alter");
        if (o->replication_factor)
                return cli_usage(self, "change the replication factor with stepdown rebalance --topic");
        if (o->assignment)
                return cli_usage(self, "place new partitions with stepdown partitions add");
        if (!o->topic || !o->partitions || o->under_replicated || o->under_min_isr || o->unavailable ||
            o->if_exists || o->if_not_exists || o->force)
                return cli_usage(self,
                                 "alter takes a topic and --partitions, and no option of the other actions");
        return partitions_extend(self->name, &o->where, o->topic, o->partitions);
}

static int act(const struct cli_verb *self, const char *action, struct topics_options *o)
{
        cleanup_with(cluster_closep) struct cluster c = {0};
        bool lists = strcmp(action, "list") == 0 || strcmp(action, "describe") == 0;
        bool creates = strcmp(action, "create") == 0;
        int status;

        if (!lists && !creates && strcmp(action, "delete") != 0)
                return cli_usage(self, "specify an action: list, describe, create, alter or delete");
        if (!lists && !o->topic)
                return cli_usage(self, "%s requires a topic", action);
        if ((o->if_not_exists && !creates) || (o->if_exists && (lists || creates)))
                return cli_usage(self,
                                 "--if-not-exists applies only to create, and --if-exists only to delete");
        /* Ignoring one would delete a whole topic where the user has named a part of it. */
        if (!lists && !creates &&
            (o->partitions || o->replication_factor || o->assignment || o->config.n > 0 ||
             o->under_replicated || o->under_min_isr || o->unavailable))
                return cli_usage(self,
                                 "delete removes the whole topic, and takes no option of create or list");
        if (o->force && (lists || creates))
                return cli_usage(self, "--force applies only to delete");
        if (!lists && !creates && !o->force && loss_of_internal_topic(o->topic))
                return cli_fail(CLI_FAILED, self->name, "deleting %s deletes %s; add --force to do that",
                                o->topic, loss_of_internal_topic(o->topic));
        status = cluster_open(&c, self->name, &o->where);
        if (status != CLI_OK)
                return status;
        if (lists)
                return list(&c, o, action[0] == 'd');
        if (creates)
                return create(&c, o);
        return c.zk ? delete_by_zookeeper(&c, o) : delete_by_kafka(&c, o);
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        struct topics_options o = {.where = CLUSTER_DEFAULTS};
        int n = 0, r;

        if (!cli_begin(self, argc, argv, &o, &n, &r))
                return r;
        if (n > 1)
                return cli_usage(self, "too many arguments");
        if (o.under_min_isr && o.where.zookeeper)
                return cli_usage(self,
                                 "only the brokers know min.insync.replicas, so use --bootstrap-server");
        return n > 0 && strcmp(argv[1], "alter") == 0 ? alter(self, &o) : act(self, n > 0 ? argv[1] : "", &o);
}

const struct cli_verb cli_verb_topics = {
        .name = "topics",
        .synopsis = "list|describe|create|alter|delete [TOPIC] [OPTIONS]",
        .summary = "list, describe, create, extend and delete topics",
        .details =
                "list prints one line per partition: topic, partition, leader, replicas, in-sync replicas.\n"
                "describe adds the start offset, the end offset and the size of the leader's log.",
        .examples = "stepdown topics create orders --partitions 12 --replication-factor 3\n"
                    "stepdown topics list --under-replicated-partitions",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = topic_report_exits,
        .run = run,
        .actions = "list|describe|create|alter|delete",
};
