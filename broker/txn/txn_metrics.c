#include "txn/txn_metrics.h"

#include "base/metrics.h"

METRIC_GAUGE(ids, "stepdown_transactional_ids", "Transactional IDs that this broker coordinates");
METRIC_GAUGE(unfinished, "stepdown_transactions_open",
             "Transactions that are open or waiting for their markers");
METRIC_GAUGE(partitions_loading, "stepdown_transaction_partitions_loading",
             "Led partitions of __transaction_state that are not served yet");
METRIC_COUNTER(commits, "stepdown_transactions_committed_total", "Transactions committed");
METRIC_COUNTER(aborts, "stepdown_transactions_aborted_total", "Transactions aborted, for any reason");
METRIC_COUNTER(timeouts, "stepdown_transactions_timed_out_total", "Transactions that exceeded their timeout");

void txn_metrics_register(void)
{
        struct metric *all[] = {&ids, &unfinished, &partitions_loading, &commits, &aborts, &timeouts};

        for (size_t i = 0; i < ARRAY_SIZE(all); i++)
                metrics_register(all[i]);
}

void txn_metrics_publish(const struct txn_env *env, int32_t loading)
{
        metric_set(&ids, env->n_ids);
        metric_set(&unfinished, env->n_open);
        metric_set(&partitions_loading, loading);
        metric_set(&commits, env->commits);
        metric_set(&aborts, env->aborts);
        metric_set(&timeouts, env->timeouts);
}
