/* stepdown cluster: brokers, controller and the health of partitions, as the controller sees them. */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/parse.h"
#include "base/text.h"
#include "cli/common/admin_ask.h"
#include "cli/common/json_out.h"
#include "cli/common/table.h"
#include "cli/common/terminal.h"
#include "cli/common/verbs.h"
#include "cli/drain/document_print.h"
#include "cli/kafka/log_dirs.h"
#include "drain/drain_status.h"

#define CURSOR_HOME "\033[H"
#define ERASE_BELOW "\033[J"

struct options {
        struct admin_options where;
        bool disks, watch;
        int64_t interval_ms;
};

static const struct cli_option options[] = {
        {"disks", CLI_FLAG, offsetof(struct options, disks), NULL,
         "also show the disk use of each log directory, through the Kafka listeners", 0, 0},
        {"watch", CLI_FLAG, offsetof(struct options, watch), NULL, "repeat until interrupted", 0, 0},
        {"interval", CLI_DURATION_MS, offsetof(struct options, interval_ms), "TIME",
         "pause between the queries of --watch (default 2s)", 0, 0},
        ADMIN_OPTIONS(struct options, where),
};

static void print_broker(const struct doc_member *b, int32_t controller)
{
        const char *state = b->drain_state, *fault = b->health.fault;
        char address[HOST_PORT_SIZE], rack[256];

        if (!state[0] || strcmp(state, "none") == 0)
                state = fault ? "" : "serving";
        text_copy(rack, sizeof(rack), b->rack);
        format_host_port(b->host, (uint16_t)MAX(b->port, 0), address);
        printf("%6d%s  %-24s %-24s %8s %9s  %s%s%s%s%s\n", b->id, b->id == controller ? "*" : " ", address,
               b->roles ?: b->admin ?: "", COUNT_TEXT(b->leaders), COUNT_TEXT(b->replicas), state,
               state[0] && fault ? ", " : "", fault ? fault : "", rack[0] ? ", rack " : "", rack);
}

static void print_waiting(const struct cluster_doc *c)
{
        size_t n_missing = 0;

        if (c->waiting.n == 0)
                return;
        printf("\nOffline partitions that wait for a broker which may hold acknowledged records:\n");
        for (size_t i = 0; i < c->waiting.n; i++) {
                printf("  %s-%d waits for broker ", c->waiting.items[i].topic, c->waiting.items[i].partition);
                print_ids(c->waiting.items[i].awaited, ", ");
                puts(c->waiting.items[i].logs_missing ? " (running without its log)" : "");
                n_missing += c->waiting.items[i].logs_missing;
        }
        if (c->waiting_total > (int64_t)c->waiting.n)
                printf("  and %zu more\n", (size_t)c->waiting_total - c->waiting.n);
        if (n_missing > 0)
                puts("If a broker runs without its log, stop it, mount its volume and start it again.");
        if (n_missing < c->waiting.n)
                printf("Start %s brokers. ", n_missing > 0 ? "the other" : "those");
        printf("To elect the most complete online replica instead, accepting data loss:\n"
               "  stepdown unclean-election --topic=%s --partition=%d   (or --all)\n",
               c->waiting.items[0].topic, c->waiting.items[0].partition);
}

static void print_cluster(const struct cluster_doc *c)
{
        printf("cluster %s: %s topics, %s partitions, %s under-replicated, %s offline\n", c->cluster_id,
               COUNT_TEXT(c->topics), COUNT_TEXT(c->partitions), COUNT_TEXT(cluster_doc_count_degraded(c)),
               COUNT_TEXT(c->offline));
        if (c->reassigning > 0)
                printf("a reassignment of %d partition%s is running: see stepdown reassign --list\n",
                       c->reassigning, c->reassigning == 1 ? "" : "s");
        printf("broker   address                  %s                     leaders  replicas  state   (* "
               "controller)\n",
               c->brokers.n > 0 && c->brokers.items[0].roles ? "roles" : "admin");
        for (size_t i = 0; i < c->brokers.n; i++)
                print_broker(&c->brokers.items[i], c->common.controller);
        for (size_t i = 0; i < c->down.n; i++)
                printf("%6d   down\n", c->down.items[i]);
        for (size_t i = 0; i < c->brokers.n; i++)
                print_fault(c->brokers.items[i].id, &c->brokers.items[i].health);
        print_slot(&c->common);
        print_staleness(&c->common, "");
        print_waiting(c);
}

static const char *kafka_addresses(const struct cluster_doc *c, struct buf *out)
{
        for (size_t i = 0; i < c->brokers.n; i++) {
                const struct doc_member *b = &c->brokers.items[i];
                char address[HOST_PORT_SIZE];

                if (b->port <= 0 || (b->roles && !strstr(b->roles, "broker")))
                        continue;
                format_host_port(b->host, (uint16_t)b->port, address);
                if (buf_printf(out, "%s%s", out->len > 0 ? "," : "", address) < 0)
                        break;
        }
        return buf_cstr(out) ?: "";
}

static int show_disks(const struct options *o, const struct document *d)
{
        cleanup_with(buf_donep) struct buf addresses = {0};
        const struct cluster_options where = {
                .bootstrap = o->where.target.bootstrap ?: kafka_addresses(&d->cluster, &addresses),
                .command_config = o->where.target.command_config ? "" : NULL, /* it is loaded already */
                .timeout_ms = o->where.timeout_ms,
        };
        cleanup_with(cluster_closep) struct cluster c = {0};
        cleanup_with(log_dirs_done) struct log_dirs dirs = {0};
        struct metadata_response *m;
        int r = cluster_open(&c, "cluster", &where);

        if (r != CLI_OK)
                return r;
        r = cluster_metadata(&c, "", &m);
        if (r == 0)
                r = log_dirs_ask(&c, m, NULL, &dirs);
        if (r == 0 && json_object_set(d->json, "log_dirs", dirs.rows) < 0)
                r = -ENOMEM;
        if (r < 0)
                return cluster_fail(&c, r);
        if (o->where.json)
                json_out_print(json_incref(d->json));
        putchar('\n');
        TABLE_PRINT(dirs.rows, "broker", "directory", "logs_bytes", "free_bytes", "total_bytes",
                    "used_percent", "error");
        return CLI_OK;
}

static int show(const struct options *o, bool redraws)
{
        cleanup_with(document_done) struct document d = {0};
        struct admin_options where = o->where;
        int r;

        where.json &= !o->disks; /* the document is not complete yet */
        r = admin_ask_document(
                "cluster", &where,
                (struct driver_request){.op = DRIVER_CLUSTER, .broker = -1, .with_reassignments = true}, &d);
        /* Also after a failure: the previous state must not pass for the current one. */
        if (redraws)
                printf(ERASE_BELOW "\n");
        if (r != CLI_OK)
                return r;
        print_cluster(&d.cluster);
        if (json_is_null(json_object_get(d.json, "zookeeper_available")))
                printf("ZooKeeper's state is unknown; `stepdown check` tests it through a broker\n");
        return o->disks ? show_disks(o, &d) : CLI_OK;
}

static int watch(const struct options *o)
{
        bool redraws = terminal_is_live(STDOUT_FILENO);
        char now[32];

        for (bool first = true;; first = false) {
                /* The top line stays empty, for an error message. */
                if (redraws)
                        printf("%s", first ? CURSOR_HOME ERASE_BELOW : CURSOR_HOME);
                (void)fflush(stdout);
                if (show(o, redraws) == CLI_USAGE && first)
                        return CLI_USAGE;
                format_time_utc(clock_real_ms(), now);
                printf("as of %.19sZ\n\n", now);
                if (fflush(stdout) != 0)
                        return CLI_OK; /* main() reports the error */
                (void)poll(NULL, 0, (int)MIN(o->interval_ms, (int64_t)INT32_MAX));
        }
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        struct options o = {.where = ADMIN_DEFAULTS, .interval_ms = 2000};
        int r;

        if (!cli_begin(self, argc, argv, &o, NULL, &r))
                return r;
        if (o.watch && o.where.json)
                return cli_usage(self, "--json prints one document, so it cannot be combined with --watch");
        if (o.interval_ms < 100)
                return cli_usage(self, "--interval must be at least 100ms");
        return o.watch ? watch(&o) : show(&o, false);
}

const struct cli_verb cli_verb_cluster = {
        .name = "cluster",
        .synopsis = "[--disks] [--watch | --json] [--endpoints URL,… | --bootstrap-server HOST:PORT,…]",
        .summary = "show the brokers, the controller and partition health",
        .details = "Queries the active controller through any broker's admin listener, or Apache Kafka\n"
                   "through any of its brokers.",
        .examples = "stepdown cluster --watch --bootstrap-server kafka1:9092",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = cli_common_exits,
        .run = run,
};
