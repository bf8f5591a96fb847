/* The idempotent producers that replicas remember: DescribeProducers, and trimming them to their budget. */
#include "replica/replica_internal.h"

#include <errno.h>

#include "base/clock.h"
#include "base/metrics.h"
#include "log/log_producers.h"
#include "log/producer_state_core.h"
#include "wire/describe_producers.h"

/* A request may name a partition any number of times. */
#define RESPONSE_PRODUCERS_MAX 1000000

METRIC_GAUGE(entries, "stepdown_producer_entries",
             "Producers that local replicas remember, once per replica");
METRIC_GAUGE(entry_limit, "stepdown_producer_entry_limit", "The budget for stepdown_producer_entries");
METRIC_COUNTER(evictions, "stepdown_producer_evictions_total",
               "Producer entries that a limit removed before they expired");
METRIC_COUNTER(idle_evictions, "stepdown_producer_idle_evictions_total",
               "Those of the evictions whose producer is known to have been idle for five minutes");

static void add_producer(const struct producer_summary *p, void *userdata)
{
        struct describe_producers_response_partition *to = userdata;

        to->active_producers.items[to->active_producers.n++] = (struct describe_producers_response_producer){
                .producer_id = p->id,
                .producer_epoch = p->epoch,
                .last_sequence = p->last_sequence,
                .last_timestamp = p->last_append_ms,
                .coordinator_epoch = p->coordinator_epoch,
                .current_txn_start_offset = p->txn_first_offset};
}

static int list_producers(const struct producer_state *s, size_t *room, struct arena *a,
                          struct describe_producers_response_partition *to)
{
        size_t n = s ? producer_state_count(s) : 0;

        if (n > *room) {
                to->error_code = KAFKA_INVALID_REQUEST;
                to->error_message = wire_str("more than a million producers; request fewer partitions");
        } else if (n > 0) {
                *room -= n;
                to->active_producers.items = WIRE_NEW(a, describe_producers_response_producer, n);
                if (!to->active_producers.items)
                        return -ENOMEM;
                producer_state_each(s, add_producer, to);
        }
        return 0;
}

static int describe(struct replica_manager *m, struct wire_str topic, size_t *room, struct arena *a,
                    struct describe_producers_response_partition *to)
{
        cleanup_with(partition_unrefp) struct partition *p = replica_find(m, topic, to->partition_index);
        int r = 0;

        if (!p) {
                to->error_code = replica_missing_error(m, topic, to->partition_index);
                if (!topic_name_valid(topic))
                        to->error_code = KAFKA_INVALID_TOPIC_EXCEPTION;
                return 0;
        }
        pthread_mutex_lock(&p->lock);
        if (p->log)
                r = list_producers(partition_log_producers(p->log), room, a, to);
        else
                to->error_code = KAFKA_STORAGE_ERROR;
        pthread_mutex_unlock(&p->lock);
        return r;
}

int replica_manager_describe_producers(struct replica_manager *m,
                                       const struct describe_producers_request *req, struct arena *a,
                                       struct describe_producers_response *ret)
{
        size_t room = RESPONSE_PRODUCERS_MAX;

        ret->topics.items = WIRE_NEW(a, describe_producers_response_topic, (size_t)req->topics.n);
        if (!ret->topics.items)
                return -ENOMEM;
        for (int32_t i = 0; i < req->topics.n; i++) {
                const struct describe_producers_request_topic *t = &req->topics.items[i];
                struct describe_producers_response_topic *to = &ret->topics.items[ret->topics.n++];

                to->name = t->name;
                to->partitions.n = t->partition_indexes.n;
                to->partitions.items =
                        WIRE_NEW(a, describe_producers_response_partition, (size_t)to->partitions.n);
                if (!to->partitions.items)
                        return -ENOMEM;
                for (int32_t k = 0; k < to->partitions.n; k++) {
                        to->partitions.items[k].partition_index = t->partition_indexes.items[k];
                        if (describe(m, t->name, &room, a, &to->partitions.items[k]) < 0)
                                return -ENOMEM;
                }
        }
        return 0;
}

/* Lowers a common limit step by step, so the replicas with the most producers are trimmed first. */
static int64_t trim(const struct replica_snapshot *s, int64_t idle_since_ms)
{
        const struct producer_budget *budget = log_producer_budget();
        int64_t keep = PRODUCERS_MAX, share = producer_budget_share(budget), n = 0;

        while (keep > share && producer_budget_needs_trim(budget)) {
                keep = MAX(keep * 3 / 4, share);
                for (size_t i = 0; i < s->n && producer_budget_needs_trim(budget); i++) {
                        struct partition *p = s->items[i];

                        pthread_mutex_lock(&p->lock);
                        if (p->log)
                                n += (int64_t)partition_log_evict_producers(p->log, (size_t)keep,
                                                                            idle_since_ms);
                        pthread_mutex_unlock(&p->lock);
                }
        }
        return n;
}

int replica_producers_on_timer(struct loop *l, void *userdata)
{
        struct replica_manager *m = userdata;
        struct producer_budget *budget = log_producer_budget();
        struct replica_snapshot s;

        (void)l;
        if (producer_budget_needs_trim(budget) && replica_snapshot(m, &s) == 0) {
                atomic_store(&budget->n_logs, (int64_t)s.n);
                /* An idle producer has no batch left to retry, so forgetting it cannot cause a duplicate. */
                metric_add(&idle_evictions, trim(&s, clock_retention_start_ms() - PRODUCER_IDLE_MS));
                (void)trim(&s, INT64_MAX);
                replica_snapshot_free(&s);
        }
        return 0;
}

void replica_producers_take_metrics(void)
{
        const struct producer_budget *budget = log_producer_budget();

        metric_set(&entries, atomic_load(&budget->n_entries));
        metric_set(&entry_limit, budget->max_entries);
        metric_set(&evictions, atomic_load(&budget->n_evicted));
}

void replica_producers_register_metrics(void)
{
        metrics_register(&entries);
        metrics_register(&entry_limit);
        metrics_register(&evictions);
        metrics_register(&idle_evictions);
}
