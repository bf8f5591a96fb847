/* Gives a topic the replicas that it lacks only because the cluster had too few brokers when it was created,
 * as while a new cluster starts, or while a broker is offline for long. */
#include "base/clock.h"
#include "base/replication_core.h"
#include "base/slog.h"
#include "controller/topics/topic_admin.h"
#include "wire/error.h"

#define CHECK_INTERVAL_MS 1000
#define MAX_MOVING        100 /* partitions, which bounds the copying that nobody has asked for */

static bool are_all_serving(const struct roster *roster)
{
        for (int32_t i = 0; i < roster->n; i++)
                if (roster->items[i].presence != PRESENCE_SERVING)
                        return false;
        return true;
}

/* Returns whether it has begun a reassignment. */
static bool grow(struct controller *c, struct ctx_partition *p, const struct roster *roster, int32_t factor)
{
        int32_t ids[REPLICATION_SAFE_FACTOR];
        char error[256];

        /* Without a leader there is nothing to copy from. */
        if (p->n_slots == 0 || p->n_slots >= factor || p->reassigning || p->want ||
            !ctx_partition_online(&c->ctx, p))
                return false;
        for (uint16_t i = 0; i < p->n_slots; i++) {
                ids[i] = p->slots[i].broker_id;
                /* The reassignment would wait for that replica, and stand in the way of its removal. */
                if (!p->slots[i].broker->alive)
                        return false;
        }
        roster_extend(roster, p->number, ids, p->n_slots, factor);
        return reassign_want(c, p, ids, factor, error) == KAFKA_NONE;
}

static int count_moving(struct controller *c)
{
        int n = 0;

        for (const struct list *it = c->moving.next; it != &c->moving && n < MAX_MOVING; it = it->next)
                n++;
        return n;
}

void replica_growth_tick(struct controller *c)
{
        const struct roster *roster = ctl_is_active(c) ? roster_current(c) : NULL;
        int64_t now_ms = clock_real_ms();
        int32_t factor;
        int room;

        /* While a broker restarts, the new replicas would leave it, and perhaps its rack, out for good. */
        if (!roster || loop_now_ms(c->loop) < c->topics->next_growth_ms || !are_all_serving(roster))
                return;
        c->topics->next_growth_ms = loop_now_ms(c->loop) + CHECK_INTERVAL_MS;
        factor = MIN(replication_default_factor(c->default_factor, roster->n),
                     MIN(roster->n, REPLICATION_SAFE_FACTOR));
        room = factor > 1 ? MAX_MOVING - count_moving(c) : 0;
        map_for_each (struct ctx_topic, t, c->ctx.topics) {
                bool grows = now_ms < t->grows_until_ms && !t->deleting;
                int n = 0;

                for (int32_t i = 0; grows && i < t->n_partitions && n < room; i++)
                        n += t->partitions[i] && grow(c, t->partitions[i], roster, factor);
                if (n == 0)
                        continue;
                room -= n;
                slog_notice("topic-growing",
                            "adding replicas to a topic that was created while the cluster had fewer brokers",
                            SL_STR("topic", t->name), SL_INT("partitions", n), SL_INT("replicas", factor));
                ctl_progress(c);
        }
}
