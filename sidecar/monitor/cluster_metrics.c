#include "monitor/cluster_metrics.h"

#include <inttypes.h>

#include "base/metrics.h"

enum series {
        READABLE,
        CONTROLLER,
        SLOT_READABLE,
        PARTITIONS,
        UNDER_REPLICATED,
        UNDER_MIN_ISR,
        OFFLINE,
        NODE_UP,
        NODE_LEADERS,
        NODE_BEHIND,
        NODE_FAILED,
        SLOT_HOLDER,
        N_SERIES
};

#define TABLE(metric_name, text) {.type = METRIC_T_TABLE, .name = (metric_name), .help = (text)}
static struct metric tables[N_SERIES] = {
        [READABLE] = TABLE("stepdown_cluster_readable", "1 if the last query of the cluster succeeded"),
        [CONTROLLER] = TABLE("stepdown_cluster_controller_available", "1 if an active controller responds"),
        [SLOT_READABLE] = TABLE("stepdown_cluster_slot_readable", "1 if the drain slot can be read"),
        [PARTITIONS] = TABLE("stepdown_cluster_partitions", "Partitions of the cluster"),
        [UNDER_REPLICATED] = TABLE("stepdown_cluster_under_replicated_partitions",
                                   "Partitions with a replica outside the ISR, unless it is being added"),
        [UNDER_MIN_ISR] = TABLE("stepdown_cluster_under_min_isr_partitions",
                                "Under-replicated partitions with a leader that reject acks=all"),
        [OFFLINE] = TABLE("stepdown_cluster_offline_partitions", "Partitions without a leader"),
        [NODE_UP] = TABLE("stepdown_cluster_node_up",
                          "1 if the node is registered and responds, or is a voter that keeps up"),
        [NODE_LEADERS] = TABLE("stepdown_cluster_node_leaders", "Partitions that the node leads"),
        [NODE_BEHIND] = TABLE("stepdown_cluster_node_lagging_replicas",
                              "Replicas of the node that are outside the ISR"),
        [NODE_FAILED] = TABLE("stepdown_cluster_node_failed_replicas",
                              "Replicas of the node in an offline log directory"),
        [SLOT_HOLDER] = TABLE("stepdown_cluster_slot_holder", "1 for each node that holds the drain slot"),
};

/* Without memory the series is absent. */
static void add(struct buf *rows, enum series s, int64_t value)
{
        if (value != DOC_UNKNOWN)
                (void)!buf_printf(&rows[s], "%s %" PRId64 "\n", tables[s].name, value);
}

static void add_for_node(struct buf *rows, enum series s, int32_t node, int64_t value)
{
        if (value != DOC_UNKNOWN)
                (void)!buf_printf(&rows[s], "%s{node_id=\"%" PRId32 "\"} %" PRId64 "\n", tables[s].name, node,
                                  value);
}

static void add_state(struct buf *rows, const struct cluster_doc *c)
{
        add(rows, SLOT_READABLE, !c->common.slot_unreadable);
        add(rows, PARTITIONS, c->partitions);
        add(rows, UNDER_REPLICATED, cluster_doc_count_degraded(c));
        add(rows, UNDER_MIN_ISR, c->under_min_isr);
        add(rows, OFFLINE, c->offline);
        for (const struct doc_member *b = c->brokers.items; b < c->brokers.items + c->brokers.n; b++) {
                add_for_node(rows, NODE_UP, b->id, !b->silent);
                add_for_node(rows, NODE_LEADERS, b->id, b->leaders);
                add_for_node(rows, NODE_BEHIND, b->id, b->behind);
                add_for_node(rows, NODE_FAILED, b->id, b->failed);
        }
        for (size_t i = 0; i < c->down.n; i++)
                add_for_node(rows, NODE_UP, c->down.items[i], 0);
        for (size_t i = 0; i < c->common.holders.n; i++)
                add_for_node(rows, SLOT_HOLDER, c->common.holders.items[i].broker, 1);
}

void cluster_metrics_set(const struct cluster_doc *c)
{
        struct buf rows[N_SERIES] = {0};

        add(rows, READABLE, c != NULL);
        if (c)
                add(rows, CONTROLLER, c->common.freshness == DOC_CURRENT);
        /* Without a controller no ISR shrinks, so the brokers' metadata would look healthy. */
        if (c && c->common.freshness == DOC_CURRENT)
                add_state(rows, c);
        for (size_t i = 0; i < N_SERIES; i++) {
                metric_set_rows(&tables[i], &rows[i]);
                metrics_register(&tables[i]);
                buf_done(&rows[i]);
        }
}
