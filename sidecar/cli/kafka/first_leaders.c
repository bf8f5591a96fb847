#include "cli/kafka/first_leaders.h"

#include <poll.h>
#include <stdio.h>

#include "base/clock.h"
#include "cli/kafka/zk_cluster.h"

#define FIRST_PAUSE_MS 5
#define MAX_PAUSE_MS   500

enum leader_progress { ALL_LED, LEADERS_DUE, STALLED, NO_CONTROLLER };

static bool is_due(const struct metadata_response *m, const struct metadata_response_partition *p)
{
        bool has_state = p->leader_epoch >= 0, has_online_replica = false;

        for (int32_t i = 0; i < p->replica_nodes.n; i++)
                has_online_replica |= cluster_is_live(m, p->replica_nodes.items[i]);
        return !has_state && has_online_replica;
}

static enum leader_progress read_progress(struct cluster *c, const char *topic, int32_t first)
{
        cleanup_with(arena_donep) struct arena arena = {0};
        const struct metadata_response_topic *t;
        struct metadata_response *m;
        enum leader_progress progress = ALL_LED;

        arena_init(&arena, 0);
        if (zk_cluster_metadata(c->zk, topic, &arena, &m, c->error) < 0)
                return STALLED;
        if (m->controller_id < 0)
                return NO_CONTROLLER;
        t = &m->topics.items[0];
        for (int32_t i = 0; i < t->partitions.n; i++) {
                const struct metadata_response_partition *p = &t->partitions.items[i];

                if (p->partition_index < first || p->leader_id >= 0)
                        continue;
                if (is_due(m, p))
                        return LEADERS_DUE;
                progress = STALLED;
        }
        return progress;
}

void first_leaders_wait(struct cluster *c, const char *topic, int32_t first)
{
        int64_t until_ms = clock_mono_ms() + c->o->timeout_ms;
        int pause_ms = FIRST_PAUSE_MS;
        enum leader_progress progress;

        while ((progress = read_progress(c, topic, first)) == LEADERS_DUE && clock_mono_ms() < until_ms) {
                (void)poll(NULL, 0, pause_ms);
                pause_ms = MIN(2 * pause_ms, MAX_PAUSE_MS);
        }
        if (progress == LEADERS_DUE || progress == STALLED)
                (void)fprintf(stderr,
                              "stepdown %s: warning: the new partitions may have no leader yet; check with "
                              "`stepdown topics describe %s`\n",
                              c->verb, topic);
}
