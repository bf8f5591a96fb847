#include "group/group_metrics.h"

#include "base/metrics.h"

METRIC_GAUGE(groups, "stepdown_groups", "Groups that this broker coordinates");
METRIC_GAUGE(offsets, "stepdown_group_offsets", "Committed offsets in memory");
METRIC_GAUGE(bytes, "stepdown_group_state_bytes", "Memory counted against group.coordinator.max.bytes");
METRIC_GAUGE(partitions_loading, "stepdown_group_partitions_loading",
             "Led partitions of __consumer_offsets that are not served yet");
METRIC_COUNTER(rebalances, "stepdown_group_rebalances_total", "Rebalances started");
METRIC_COUNTER(commits, "stepdown_group_offset_commits_total", "Partition offsets committed");
METRIC_COUNTER(expired, "stepdown_group_members_expired_total",
               "Members removed by a session or rebalance timeout");
METRIC_HISTOGRAM(load_time, "stepdown_group_load_seconds", "Time to load a partition of __consumer_offsets");

void group_metrics_register(void)
{
        struct metric *all[] = {&groups,     &offsets, &bytes,   &partitions_loading,
                                &rebalances, &commits, &expired, &load_time};

        for (size_t i = 0; i < ARRAY_SIZE(all); i++)
                metrics_register(all[i]);
}

void group_metrics_publish(const struct group_env *env, int32_t loading)
{
        metric_set(&groups, env->n_groups);
        metric_set(&offsets, env->n_offsets);
        metric_set(&bytes, env->bytes);
        metric_set(&partitions_loading, loading);
        metric_set(&rebalances, env->rebalances);
        metric_set(&commits, env->commits);
        metric_set(&expired, env->expired_members);
}

void group_metrics_observe_load(int64_t us)
{
        metric_observe_us(&load_time, us);
}
