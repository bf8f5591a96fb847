#include "driver/check_facts_core.h"

#include <inttypes.h>
#include <string.h>

static bool is_avoidable(const struct doc_partition *p)
{
        return !p->already && p->wait != STOP_WAIT_NEVER;
}

/* The totals do not say how far `already` and `never` overlap, so they count only beyond the list. */
static int64_t estimate_avoidable(const struct doc_risk *risk)
{
        int64_t n = 0;

        for (size_t i = 0; i < risk->listed.n; i++)
                n += is_avoidable(&risk->listed.items[i]);
        if ((size_t)risk->partitions == risk->listed.n)
                return n;
        return MAX(n, (int64_t)risk->partitions - risk->already - risk->by_wait[STOP_WAIT_NEVER]);
}

static struct stop_check sum_of(const struct check_doc *c)
{
        const struct doc_risk *offline = &c->risks[STOP_UNAVAILABLE], *below = &c->risks[STOP_BELOW_MIN_ISR];
        int64_t never = (int64_t)offline->by_wait[STOP_WAIT_NEVER] + below->by_wait[STOP_WAIT_NEVER];
        struct stop_check sum = {.gate = c->waiting_for, .doomed = c->too_few_replicas};

        if (sum.gate == DOC_UNKNOWN)
                sum.gate = (int32_t)MIN(estimate_avoidable(offline) + estimate_avoidable(below),
                                        (int64_t)INT32_MAX);
        if (sum.doomed == DOC_UNKNOWN)
                sum.doomed = (int32_t)MIN(never, (int64_t)INT32_MAX);
        for (enum stop_risk k = 0; k < N_STOP_RISKS; k++) {
                int32_t unnamed = sum.by_risk[k] = c->risks[k].partitions;

                for (enum stop_wait w = 0; w < N_STOP_WAITS; w++) {
                        sum.by_wait[k][w] = c->risks[k].by_wait[w];
                        unnamed -= sum.by_wait[k][w];
                }
                /* A cure that this release does not know may need an operator. */
                sum.by_wait[k][STOP_WAIT_OFFLINE] += unnamed;
        }
        return sum;
}

struct stop_facts check_facts(const struct check_doc *c)
{
        const struct stop_check sum = sum_of(c);
        struct stop_facts f = stop_facts_of_partitions(&sum);
        bool has_rival = c->draining.n > 0 || c->common.holders.n > 0;

        if (c->common.freshness != DOC_CURRENT)
                f.cure[CAUSE_NO_CONTROLLER] = STOP_WAIT_CATCH_UP;
        if (c->budget_why && strcmp(c->budget_why, "too_short") == 0)
                f.cure[CAUSE_BUDGET] = STOP_WAIT_NEVER;
        if (!c->needs_no_slot && (c->draining.n > 0 || c->waits_for_slot))
                f.cure[has_rival ? CAUSE_SLOT_HELD : CAUSE_QUEUED] = STOP_WAIT_DRAINED;
        if (c->common.cluster_shutdown)
                f.cure[CAUSE_CLUSTER_SHUTDOWN] = STOP_WAIT_DRAINED;
        for (size_t i = 0; i < c->conditions.n; i++) {
                const struct doc_condition *k = &c->conditions.items[i];

                f.cure[k->cause] = MAX(f.cure[k->cause], k->wait);
        }
        /* Only the ruling shows some causes, such as returning leaders and those of a later release. */
        if (c->ruling.cause != CAUSE_NONE && f.cure[c->ruling.cause] == STOP_WAIT_NOTHING)
                f.cure[c->ruling.cause] =
                        c->ruling.decision == RULING_REJECT ? STOP_WAIT_NEVER : STOP_WAIT_CATCH_UP;
        return f;
}

static const struct doc_partition *first_avoidable(const struct doc_risk *risk)
{
        for (size_t i = 0; i < risk->listed.n; i++)
                if (is_avoidable(&risk->listed.items[i]))
                        return &risk->listed.items[i];
        return NULL;
}

static void explain_replicas(const struct check_doc *c, struct reason *ret)
{
        const struct doc_partition *p = first_avoidable(&c->risks[STOP_UNAVAILABLE])
                                                ?: first_avoidable(&c->risks[STOP_BELOW_MIN_ISR]);
        struct reason example = {""};
        int32_t n = sum_of(c).gate;

        if (p)
                reason_format(&example, ", e.g. [%.249s,%" PRId32 "]", p->topic, p->partition);
        reason_format(ret, "%" PRId32 " partition%s would be offline or below min.insync.replicas%.300s", n,
                      n == 1 ? "" : "s", example.text);
}

void check_explain(const struct check_doc *c, enum stop_cause cause, struct reason *ret)
{
        for (size_t i = 0; i < c->conditions.n; i++)
                if (c->conditions.items[i].cause == cause) {
                        reason_format(ret, "%s", c->conditions.items[i].message);
                        return;
                }
        if (cause == CAUSE_REPLICAS)
                explain_replicas(c, ret);
        else if (cause == CAUSE_NO_CONTROLLER && c->common.freshness == DOC_NO_ZOOKEEPER)
                reason_format(ret, "the controller cannot reach ZooKeeper");
        else if (cause == CAUSE_SINGLE_REPLICA)
                reason_format(ret, "%" PRId32 " partitions have their only replica on this broker",
                              c->risks[STOP_SINGLE_REPLICA].partitions);
        else if (cause == CAUSE_TOO_FEW_REPLICAS)
                reason_format(ret,
                              "%" PRId32
                              " partitions have too few replicas to survive any stop of this broker",
                              sum_of(c).doomed);
        else if (cause == CAUSE_BUDGET)
                reason_format(ret, "its drain would take about %" PRId64 " s, longer than --deadline allows",
                              (c->estimate.ms + 999) / 1000);
        else
                reason_format(ret, "%s", stop_cause_text(cause) ?: "");
}

struct layout_flaw layout_judge(const struct stop_facts *facts)
{
        static const struct layout_flaw flaws[] = {
                {CAUSE_TOO_FEW_REPLICAS, true, "give those topics more replicas than min.insync.replicas"},
                {CAUSE_QUORUM_UNKNOWN, true, "upgrade Kafka"},
                /* An operator who runs something without redundancy has accepted its outages. */
                {CAUSE_TOO_FEW_VOTERS, false, "run at least three controllers"},
                {CAUSE_SINGLE_REPLICA, false, "add replicas; stepdown check lists the partitions"},
        };

        for (size_t i = 0; i < ARRAY_SIZE(flaws); i++)
                if (facts->cure[flaws[i].cause] != STOP_WAIT_NOTHING)
                        return flaws[i];
        return (struct layout_flaw){CAUSE_NONE, false, ""};
}
