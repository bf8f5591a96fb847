/* stepdown unclean-election: override the wait of offline partitions for a broker that will not return. */
#include <stdio.h>

#include "cli/kafka/elect_leaders.h"
#include "cli/common/json_out.h"
#include "cli/kafka/partition_choice.h"
#include "cli/common/verbs.h"
#include "wire/error.h"

struct options {
        struct cluster_options where;
        const char *topic;
        int32_t partition;
        bool all, execute;
};

#define AT(m) offsetof(struct options, m)

static const struct cli_option options[] = {
        {"topic", CLI_STRING, AT(topic), "TOPIC", "the offline partitions of one topic", 0, 0},
        {"partition", CLI_INT32, AT(partition), "P", "with --topic: only this partition", 0, INT32_MAX},
        {"all", CLI_FLAG, AT(all), NULL, "list all offline partitions, and whose records each would lose", 0,
         0},
        {"execute", CLI_FLAG, AT(execute), NULL, "with --all: elect their leaders", 0, 0},
        COMMAND_CONFIG_OPTION(AT(where.command_config)),
        BOOTSTRAP_OPTIONS(AT(where.bootstrap), true),
        {"timeout", CLI_DURATION_MS, AT(where.timeout_ms), "TIME", "request timeout (default 30s)", 0, 0},
        {"json", CLI_FLAG, AT(where.json), NULL, "print one JSON document", 0, 0},
};

static const struct cli_exit_row exits[] = {
        {CLI_OK, "every selected partition has a leader"},
        {CLI_FAILED, "the request was rejected, or a partition does not exist"},
        {CLI_USAGE, ""},
        {CLI_UNAVAILABLE, ""},
        {CLI_INCOMPLETE,
         "a partition has no online replica, or --all found offline partitions and lacks --execute"},
        {0, NULL},
};

static int report_partition(struct wire_str topic, const struct elect_leaders_response_partition_result *p,
                            json_t *results)
{
        const char *error = p->error_code == KAFKA_NONE ? NULL : kafka_error_name(p->error_code);

        if (p->error_code == KAFKA_ELECTION_NOT_NEEDED)
                return CLI_OK;
        (void)json_array_append_new(results, json_pack("{s:o, s:i, s:s, s:s*}", "topic", json_out_str(topic),
                                                       "partition", (int)p->partition_id, "result",
                                                       error ? "failed" : "elected", "error", error));
        if (!error) {
                printf("Elected a leader for %.*s-%d\n", (int)topic.len, topic.data, p->partition_id);
                return CLI_OK;
        }
        (void)fprintf(stderr, "stepdown unclean-election: cannot elect a leader for %.*s-%d: %s%s\n",
                      (int)topic.len, topic.data, p->partition_id, error,
                      p->error_code == KAFKA_ELIGIBLE_LEADERS_NOT_AVAILABLE
                              ? "; start a broker that hosts a replica"
                              : "");
        return elect_error_is_retriable(p->error_code) ? CLI_INCOMPLETE : CLI_FAILED;
}

static int report(const struct elect_leaders_response *res, bool json)
{
        cleanup_with(json_decrefp) json_t *results = json_array();
        int status = CLI_OK;

        if (res->error_code != KAFKA_NONE)
                return cli_fail(CLI_FAILED, "unclean-election", "the controller rejected the request: %s",
                                kafka_error_name(res->error_code));
        for (int32_t i = 0; i < res->replica_election_results.n; i++) {
                const struct elect_leaders_response_replica_election_result *t =
                        &res->replica_election_results.items[i];

                for (int32_t k = 0; k < t->partition_result.n; k++) {
                        int r = report_partition(t->topic, &t->partition_result.items[k], results);

                        if (status == CLI_OK || r == CLI_FAILED)
                                status = r;
                }
        }
        if (json_array_size(results) == 0)
                puts("No election is needed: every selected partition has a leader");
        if (json)
                json_out_print(json_pack("{s:O}", "partitions", results));
        return status;
}

static void print_ids(const char *before, const json_t *ids)
{
        printf("%s%s", before, json_array_size(ids) == 0 ? "none" : "");
        for (size_t i = 0; i < json_array_size(ids); i++)
                printf("%s%d", i > 0 ? "," : "", (int)json_integer_value(json_array_get(ids, i)));
}

static json_t *preview_partition(const struct metadata_response *m, struct wire_str topic,
                                 const struct metadata_response_partition *p)
{
        json_t *online = json_array(), *offline = json_array();

        for (int32_t i = 0; i < p->replica_nodes.n; i++) {
                int32_t id = p->replica_nodes.items[i];
                bool is_online = cluster_is_live(m, id) &&
                                 !ids_contain(p->offline_replicas.items, p->offline_replicas.n, id);

                (void)json_array_append_new(is_online ? online : offline, json_integer(id));
        }
        printf("%.*s-%d", (int)topic.len, topic.data, p->partition_index);
        if (json_array_size(online) == 0) {
                puts(" would stay offline: it has no online replica");
        } else {
                print_ids(" would lose the records that are not on its online replicas (", online);
                print_ids("); offline replicas: ", offline);
                putchar('\n');
        }
        return json_pack("{s:o, s:i, s:s, s:o, s:o}", "topic", json_out_str(topic), "partition",
                         (int)p->partition_index, "result", "planned", "online_replicas", online,
                         "offline_replicas", offline);
}

/* The status is no success, so that a script which lacks --execute does not take the partitions for online.
 */
static int preview(const struct metadata_response *m, bool json)
{
        cleanup_with(json_decrefp) json_t *results = json_array();

        for (const struct metadata_response_topic *t = m->topics.items; t < m->topics.items + m->topics.n;
             t++)
                for (int32_t i = 0; i < t->partitions.n; i++)
                        if (!cluster_is_live(m, t->partitions.items[i].leader_id))
                                (void)json_array_append_new(
                                        results, preview_partition(m, t->name, &t->partitions.items[i]));
        puts(json_array_size(results) == 0
                     ? "No election is needed: every selected partition has a leader"
                     : "Nothing was changed. To accept these losses, repeat the command with --execute.");
        if (json)
                json_out_print(json_pack("{s:O}", "partitions", results));
        return json_array_size(results) == 0 ? CLI_OK : CLI_INCOMPLETE;
}

static int elect(struct cluster *c, const struct options *o)
{
        cleanup_with(znode_partitions_done) struct znode_partition_list list = {0};
        const struct elect_leaders_response *res;
        struct metadata_response *m;
        int r;

        r = cluster_metadata(c, o->topic, &m);
        if (r == 0 && o->all && !o->execute)
                return preview(m, o->where.json);
        if (r == 0 && o->topic && !cluster_topic(m, o->topic))
                return cli_fail(CLI_FAILED, "unclean-election", "topic %s does not exist", o->topic);
        if (r == 0 && o->topic)
                r = partitions_choose(m, o->topic, o->partition, &list);
        if (r == 0)
                r = elect_leaders(c, ELECT_UNCLEAN, o->topic ? &list : NULL, &res);
        return r == 0 ? report(res, o->where.json) : cluster_fail(c, r);
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        struct options o = {.where = CLUSTER_DEFAULTS, .partition = -1};
        cleanup_with(cluster_closep) struct cluster c = {0};
        int r;

        if (!cli_begin(self, argc, argv, &o, NULL, &r))
                return r;
        if (o.all == (o.topic != NULL))
                return cli_usage(self, "specify either --topic or --all");
        if (o.partition >= 0 && !o.topic)
                return cli_usage(self, "--partition requires --topic");
        r = cluster_open(&c, self->name, &o.where);
        return r == CLI_OK ? elect(&c, &o) : r;
}

const struct cli_verb cli_verb_unclean_election = {
        .name = "unclean-election",
        .synopsis = "--topic TOPIC [--partition P] | --all [--execute] [OPTIONS]",
        .summary = "elect leaders for offline partitions, accepting data loss",
        .details = "Elects the online replica with the most complete log. Records that only offline brokers "
                   "hold are\nlost. Partitions that have a leader are not changed.",
        .examples = "stepdown unclean-election --topic orders --partition 3",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
};
