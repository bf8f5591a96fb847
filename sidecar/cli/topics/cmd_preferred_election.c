/* stepdown preferred-election: leadership back to each partition's first replica (R53–R56).
 *
 * Over Kafka's protocol the controller answers for each partition. Through ZooKeeper it works as the tool of
 * Kafka 0.8: the list is written for the controller to find, and the tool leaves (R54). */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cli/kafka/cluster.h"
#include "cli/kafka/elect_leaders.h"
#include "cli/kafka/json_file.h"
#include "cli/common/json_out.h"
#include "cli/kafka/partition_choice.h"
#include "cli/common/verbs.h"
#include "cli/kafka/successors.h"
#include "cli/kafka/zk_cluster.h"
#include "wire/error.h"

#define DOING "preferred replica leader election"

struct election_options {
        struct cluster_options where;
        const char *file, *topic;
        int32_t partition;
};

#define AT(m) offsetof(struct election_options, m)

static const struct cli_option options[] = {
        {"path-to-json-file", CLI_STRING, AT(file), "FILE",
         "the partitions, as {\"partitions\":[{\"topic\":\"t\",\"partition\":0}]} (default: all)", 0, 0},
        {"topic", CLI_STRING, AT(topic), "TOPIC", "all partitions of one topic", 0, 0},
        {"partition", CLI_INT32, AT(partition), "P", "with --topic: only this partition", 0, INT32_MAX},
        FORCE_MOVE_OPTION(AT(where.force)),
        CLUSTER_OPTIONS(struct election_options, where),
};

static const struct cli_exit_row exits[] = {
        {CLI_OK, "success; with --zookeeper: submitted to the controller"},
        {CLI_FAILED, "rejected, or a partition does not exist; the others were processed"},
        {CLI_USAGE, ""},
        {CLI_UNAVAILABLE, ""},
        {CLI_INCOMPLETE, "a preferred replica is not in sync; retry when it is"},
        {0, NULL},
};

struct election {
        struct cluster *c;
        const struct election_options *o;
        struct znode_partition_list list;
        size_t skipped;
        bool all;        /* nobody named partitions */
        json_t *results; /* of each partition, for --json */
        int status;
};

/* Keep the worst: a refusal outweighs "try again", which outweighs success. */
static void worsen(struct election *e, int status)
{
        if (e->status == CLI_OK || status == CLI_FAILED)
                e->status = status;
}

/* The request was taken; what became of each partition. */
static int report(struct election *e)
{
        if (e->o->where.json)
                json_out_print(
                        json_pack("{s:O, s:I}", "partitions", e->results, "skipped", (json_int_t)e->skipped));
        return e->status;
}

/* --- over Kafka's protocol --- */

static void report_one(struct election *e, struct wire_str topic,
                       const struct elect_leaders_response_partition_result *p)
{
        bool needed = p->error_code != KAFKA_ELECTION_NOT_NEEDED,
             failed = needed && p->error_code != KAFKA_NONE;
        json_t *o;

        if (failed) {
                (void)fprintf(stderr,
                              "stepdown preferred-election: partition [%.*s,%d] keeps its leader: %s%s%.*s\n",
                              (int)topic.len, topic.data, p->partition_id, kafka_error_name(p->error_code),
                              p->error_message.len > 0 ? ": " : "", (int)MAX(p->error_message.len, 0),
                              p->error_message.len > 0 ? p->error_message.data : "");
                worsen(e, elect_error_is_retriable(p->error_code) ? CLI_INCOMPLETE : CLI_FAILED);
        }
        o = json_pack("{s:o, s:i, s:s}", "topic", json_out_str(topic), "partition", (int)p->partition_id,
                      "result",
                      !needed  ? "already-preferred"
                      : failed ? "failed"
                               : "elected");
        if (failed)
                (void)json_object_set_new(o, "error", json_string(kafka_error_name(p->error_code)));
        (void)json_array_append_new(e->results, o);
}

/* What the controller was asked for and did not fail to do, in the old tool's words. */
static void print_started(const struct election *e, const struct elect_leaders_response *res)
{
        const char *comma = "";

        printf("Successfully started preferred replica election for partitions ");
        for (int32_t i = 0; i < res->replica_election_results.n; i++) {
                const struct elect_leaders_response_replica_election_result *t =
                        &res->replica_election_results.items[i];

                for (int32_t k = 0; k < t->partition_result.n; k++) {
                        int16_t error = t->partition_result.items[k].error_code;

                        if (error != KAFKA_NONE && error != KAFKA_ELECTION_NOT_NEEDED)
                                continue;
                        printf("%s[%.*s,%d]", comma, (int)t->topic.len, t->topic.data,
                               t->partition_result.items[k].partition_id);
                        comma = ", ";
                }
        }
        puts(*comma ? "" : e->all && e->status == CLI_OK ? "(each has its preferred leader)" : "(none)");
}

static int refused(const char *why)
{
        puts("Failed to start preferred replica election");
        (void)fflush(stdout);
        return cli_fail(CLI_FAILED, "preferred-election", "%s", why);
}

static int by_kafka(struct election *e)
{
        const struct elect_leaders_response *res;
        int r;

        r = elect_leaders(e->c, ELECT_PREFERRED, e->all ? NULL : &e->list, &res);
        if (r < 0)
                return cluster_fail(e->c, r);
        if (res->error_code != KAFKA_NONE)
                return refused(kafka_error_name(res->error_code));
        for (int32_t i = 0; i < res->replica_election_results.n; i++)
                for (int32_t k = 0; k < res->replica_election_results.items[i].partition_result.n; k++)
                        report_one(e, res->replica_election_results.items[i].topic,
                                   &res->replica_election_results.items[i].partition_result.items[k]);
        print_started(e, res);
        return report(e);
}

/* --- through ZooKeeper --- */

static int in_progress(struct election *e)
{
        struct znode_partition_list now = {0};

        if (zk_cluster_submitted(e->c->zk, ZNODE_PREFERRED_ELECTION, &now) < 0)
                now = (struct znode_partition_list){0};
        (void)fprintf(stderr, "Preferred replica leader election currently in progress for ");
        partitions_print(&now, stderr);
        (void)fprintf(stderr, ". Aborting operation\n");
        znode_partitions_done(&now);
        return CLI_FAILED;
}

static int by_zookeeper(struct election *e)
{
        int r;

        r = successors_require(e->c, CHANGE_TO_PREFERRED, &e->list);
        if (r == -EBUSY)
                return cli_fail(CLI_INCOMPLETE, "preferred-election", "%s", e->c->error);
        if (r < 0)
                return cluster_fail(e->c, r);
        r = zk_cluster_submit(e->c->zk, ZNODE_PREFERRED_ELECTION, &e->list, e->c->error);
        if (r == -EEXIST) {
                puts("Failed to start preferred replica election");
                (void)fflush(stdout);
                return in_progress(e);
        }
        if (r < 0)
                return cluster_fail(e->c, r);
        for (size_t i = 0; i < e->list.n; i++)
                (void)json_array_append_new(
                        e->results, json_pack("{s:s, s:i, s:s}", "topic", e->list.items[i].topic, "partition",
                                              (int)e->list.items[i].partition, "result", "submitted"));
        printf("Successfully started preferred replica election for partitions ");
        partitions_print(&e->list, stdout);
        putchar('\n');
        return report(e);
}

/* --- which partitions --- */

static int choose(struct election *e)
{
        struct metadata_response *m;
        int r;

        e->all = !e->o->file && !e->o->topic;
        if (e->all && !e->c->zk)
                return CLI_OK;
        r = cluster_metadata(e->c, e->o->topic, &m);
        if (r == 0 && e->o->topic && !cluster_topic(m, e->o->topic))
                return cli_fail(CLI_FAILED, "preferred-election", "topic %s doesn't exist!", e->o->topic);
        if (r == 0 && !e->o->file)
                r = partitions_choose(m, e->o->topic, e->o->partition, &e->list);
        if (r < 0)
                return cluster_fail(e->c, r);
        e->skipped = partitions_drop_unknown(&e->list, m, DOING);
        partitions_sort(&e->list);
        if (e->list.n == 0)
                return refused("there is no partition to elect a leader for");
        if (e->skipped > 0)
                worsen(e, CLI_FAILED);
        return CLI_OK;
}

/* Before anything is asked: a malformed file needs no cluster. */
static int read_file(struct election *e)
{
        char error[JSON_FILE_TEXT_SIZE];

        if (!e->o->file || json_file_partitions(e->o->file, false, &e->list, error) == 0)
                return CLI_OK;
        return cli_fail(CLI_USAGE, "preferred-election", "%s", error);
}

static int elect(struct election *e)
{
        int status;

        status = choose(e);
        if (status != CLI_OK)
                return status;
        e->results = json_array();
        status = e->c->zk ? by_zookeeper(e) : by_kafka(e);
        json_decref(e->results);
        return status;
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        struct election_options o = {.where = CLUSTER_DEFAULTS, .partition = -1};
        cleanup_with(cluster_closep) struct cluster c = {0};
        struct election e = {.c = &c, .o = &o};
        int r;

        if (!cli_begin(self, argc, argv, &o, NULL, &r))
                return r;
        if (o.file && o.topic)
                return cli_usage(self, "specify either --path-to-json-file or --topic");
        if (o.partition >= 0 && !o.topic)
                return cli_usage(self, "--partition requires --topic");
        r = read_file(&e);
        if (r == CLI_OK)
                r = cluster_open(&c, self->name, &o.where);
        if (r == CLI_OK)
                r = elect(&e);
        znode_partitions_done(&e.list);
        return r;
}

const struct cli_verb cli_verb_preferred_election = {
        .name = "preferred-election",
        .synopsis = "[--path-to-json-file FILE | --topic TOPIC [--partition P]] [OPTIONS]",
        .summary = "move leadership back to each partition's preferred replica",
        .details = "A replica that is not in sync does not become leader; retry when it is.",
        .examples = "stepdown preferred-election --topic orders",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
};
