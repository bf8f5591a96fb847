#include "cli/kafka/first_leaders.h"

#include <poll.h>
#include <stdio.h>

#include "base/clock.h"
#include "cli/kafka/zk_cluster.h"

#define FIRST_PAUSE_MS 5
#define MAX_PAUSE_MS   500

static bool is_due(const struct metadata_response *m, const struct metadata_response_partition *p)
{
        bool has_state = p->leader_epoch >= 0, has_online_replica = false;

        for (int32_t i = 0; i < p->replica_nodes.n; i++)
                has_online_replica |= cluster_is_live(m, p->replica_nodes.items[i]);
        return !has_state && has_online_replica && m->controller_id >= 0;
}

/* The number of partitions that are about to get a leader, or -errno. */
static int count_due(struct cluster *c, const char *topic, int32_t first)
{
        cleanup_with(arena_donep) struct arena arena = {0};
        const struct metadata_response_topic *t;
        struct metadata_response *m;
        int n = 0, r;

        arena_init(&arena, 0);
        r = zk_cluster_metadata(c->zk, topic, &arena, &m, c->error);
        if (r < 0)
                return r;
        t = &m->topics.items[0];
        for (int32_t i = 0; i < t->partitions.n; i++)
                n += t->partitions.items[i].partition_index >= first && is_due(m, &t->partitions.items[i]);
        return n;
}

void first_leaders_wait(struct cluster *c, const char *topic, int32_t first)
{
        int64_t until_ms = clock_mono_ms() + c->o->timeout_ms;
        int pause_ms = FIRST_PAUSE_MS, due;

        while ((due = count_due(c, topic, first)) > 0 && clock_mono_ms() < until_ms) {
                (void)poll(NULL, 0, pause_ms);
                pause_ms = MIN(2 * pause_ms, MAX_PAUSE_MS);
        }
        if (due != 0)
                (void)fprintf(stderr,
                              "stepdown %s: warning: the new partitions may have no leader yet; check with "
                              "`stepdown topics describe %s`\n",
                              c->verb, topic);
}
