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
        bool all;
};

#define AT(m) offsetof(struct options, m)

static const struct cli_option options[] = {
        {"topic", CLI_STRING, AT(topic), "TOPIC", "the offline partitions of one topic", 0, 0},
        {"partition", CLI_INT32, AT(partition), "P", "with --topic: only this partition", 0, INT32_MAX},
        {"all", CLI_FLAG, AT(all), NULL, "all offline partitions", 0, 0},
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
        {CLI_INCOMPLETE, "a partition has no online replica; start one and retry"},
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

static int elect(struct cluster *c, const struct options *o)
{
        cleanup_with(znode_partitions_done) struct znode_partition_list list = {0};
        const struct elect_leaders_response *res;
        struct metadata_response *m;
        int r;

        r = cluster_metadata(c, o->topic, &m);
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
        .synopsis = "--topic TOPIC [--partition P] | --all [OPTIONS]",
        .summary = "elect leaders for offline partitions, accepting data loss",
        .details = "Elects the online replica with the most complete log. Records that only offline brokers "
                   "hold are\nlost. Partitions that have a leader are not changed.",
        .examples = "stepdown unclean-election --topic orders --partition 3",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
};
