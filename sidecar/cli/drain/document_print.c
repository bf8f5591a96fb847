#include "cli/drain/document_print.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/text.h"
#include "drain/drain_status.h"
#include "driver/forecast_core.h"

#define LISTED ((size_t)10) /* --json has up to 100 */

const char *count_text(int64_t n, char out[24])
{
        if (n == DOC_UNKNOWN)
                return "-";
        (void)snprintf(out, 24, "%" PRId64, n);
        return out;
}

void print_ids(struct doc_ids ids, const char *separator)
{
        for (size_t i = 0; i < ids.n; i++)
                printf("%s%d", i > 0 ? separator : "", ids.items[i]);
}

void print_partitions(const struct doc_partition *listed, size_t n, int64_t total, bool as_risk)
{
        n = MIN(n, LISTED);
        for (size_t i = 0; i < n; i++) {
                const struct doc_partition *p = &listed[i];

                printf("    [%s,%d] leader %d isr ", p->topic, p->partition, p->leader);
                print_ids(p->isr, ",");
                if (as_risk) {
                        printf(" replicas ");
                        print_ids(p->replicas, ",");
                        printf(" min.insync.replicas %s%s", COUNT_TEXT(p->min_isr),
                               p->already ? ", so already" : "");
                }
                printf("\n");
        }
        if (total > (int64_t)n)
                printf("    and %" PRId64 " more\n", total - (int64_t)n);
}

void print_fault(int32_t broker, const struct doc_health *health)
{
        if (health->fault)
                printf("broker %d is unhealthy (%s)%s: %s\n", broker, health->fault,
                       health->stepped_down ? " and has stepped down" : "", health->cause);
        for (size_t i = 0; i < health->slow_followers.n; i++)
                printf("broker %d is a slow follower of broker %d: check its link and its disk\n",
                       health->slow_followers.items[i], broker);
}

void print_demotions(const struct demotions *list, int32_t broker)
{
        for (int32_t i = 0; list && i < list->n; i++) {
                const struct broker_demotion *d = &list->items[i];
                char until[32];

                if (broker >= 0 && d->broker != broker)
                        continue;
                printf("broker %d is %s", d->broker, d->leaving ? "leaving and counts as gone" : "demoted");
                if (d->duration_ms > 0) {
                        format_time_utc(d->since_ms + d->duration_ms, until);
                        printf(" until %.19sZ", until);
                }
                printf("%s%s%s%s\n", d->requested_by[0] ? "; requested by " : "", d->requested_by,
                       d->reason[0] ? "; reason: " : "", d->reason);
        }
}

void print_slot(const struct doc_common *c)
{
        char queue[FORECAST_TEXT_SIZE];

        print_demotions(c->demotions, -1);
        if (c->cluster_shutdown)
                printf("cluster shutdown in progress: no broker waits for the drain slot\n");
        if (c->slot_unreadable)
                printf("drain slot: unknown, because it cannot be read\n");
        for (size_t i = 0; i < c->holders.n; i++) {
                const struct doc_drain *h = &c->holders.items[i];
                char until[32], by[DRAIN_TEXT_MAX], reason[DRAIN_TEXT_MAX];

                text_copy(by, sizeof(by), h->requested_by);
                text_copy(reason, sizeof(reason), h->reason);
                printf("drain slot: held by broker %s (%s)", COUNT_TEXT(h->broker), h->state);
                if (h->expires_ms > 0) {
                        format_time_utc(h->expires_ms, until);
                        printf(", lease expires %.19sZ", until);
                }
                printf("%s%s%s%s\n", by[0] ? "; requested by " : "", by, reason[0] ? "; reason: " : "",
                       reason);
        }
        forecast_queue_text(&c->queue, queue);
        if (queue[0])
                printf("waiting: %s\n", queue);
}

void print_staleness(const struct doc_common *c, const char *indent)
{
        if (c->freshness == DOC_NO_CONTROLLER)
                printf("%s%s: this is the last known state\n", indent, stop_cause_text(CAUSE_NO_CONTROLLER));
        else if (c->freshness == DOC_NO_ZOOKEEPER)
                printf("%sthe controller cannot reach ZooKeeper: this is the last known state\n", indent);
}
