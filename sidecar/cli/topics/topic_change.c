#include "cli/topics/topic_change.h"

#include <string.h>

#include "base/clock.h"

#define POLL_US 200000

static bool matches(const struct topic_change *t, const struct metadata_response_topic *now)
{
        if (t->partitions > 0 && now->partitions.n != t->partitions)
                return false;
        if (t->replication_factor > 0 && now->partitions.items[0].replica_nodes.n != t->replication_factor)
                return false;
        for (size_t i = 0; t->assignment && i < t->assignment->n_partitions; i++) {
                const struct znode_assignment *a = &t->assignment->partitions[i];
                const struct metadata_response_partition *p = cluster_partition(now, a->partition);

                if (a->n_replicas > 0 &&
                    (!p || (size_t)p->replica_nodes.n != a->n_replicas ||
                     memcmp(p->replica_nodes.items, a->replicas, a->n_replicas * sizeof(*a->replicas)) != 0))
                        return false;
        }
        return true;
}

int topic_change_send(struct cluster *c, struct topic_change *t, void **ret_response)
{
        int r;

        t->attempts = (struct kafka_admin_attempts){.topic = t->topic};
        c->kafka.attempts = &t->attempts;
        r = kafka_admin_ask_controller(&c->kafka, t->api, t->max_version, t->request, t->is_moved,
                                       ret_response);
        c->kafka.attempts = NULL;
        return r;
}

bool topic_change_was_applied(struct cluster *c, const struct topic_change *t)
{
        int64_t deadline_ms = clock_mono_ms() + c->o->timeout_ms;
        const struct metadata_response_topic *before;

        if (t->attempts.sent < 2)
                return false;
        before = cluster_topic(t->attempts.before, t->topic);
        if (t->deleted)
                return before != NULL;
        if (before && (t->api->key == KEY_CREATE_TOPICS || before->partitions.n >= t->partitions))
                return false;
        do {
                const struct metadata_response_topic *now = NULL;
                struct metadata_response *m;

                if (cluster_metadata(c, t->topic, &m) == 0)
                        now = cluster_topic(m, t->topic);
                if (now && now->partitions.n >= MAX(t->partitions, 1))
                        return matches(t, now);
                (void)usleep(POLL_US);
        } while (clock_mono_ms() < deadline_ms);
        return false;
}
