#include "group/assignor.h"

#define PASSES_MAX                                                                                           \
        32 /* chains of overlapping subscriptions converge slowly; any pass leaves a valid result */

void assign_range(struct assignor_topic *topics, size_t n_topics)
{
        for (struct assignor_topic *t = topics; t < topics + n_topics; t++) {
                int32_t partition = 0;

                for (int32_t i = 0; i < t->n_subscribers; i++)
                        for (int32_t n = t->n_partitions / t->n_subscribers +
                                         (i < t->n_partitions % t->n_subscribers);
                             n > 0; n--)
                                t->owners[partition++] = t->subscribers[i];
        }
}

static int compare_members(const void *a, const void *b)
{
        return *(const int32_t *)a - *(const int32_t *)b;
}

/* Gives each unowned partition to the least loaded subscriber, and each one whose owner has more than @keep
 * if that narrows their difference. Returns whether anything moved. */
static bool level_topic(struct assignor_topic *t, int32_t *loads, int32_t keep)
{
        int32_t lowest = INT32_MAX, at = 0;
        bool moved = false;

        for (int32_t i = 0; i < t->n_subscribers; i++)
                lowest = MIN(lowest, loads[t->subscribers[i]]);
        for (int32_t p = t->n_partitions - 1; p >= 0; p--) { /* as in Kafka, owners keep their lowest */
                int32_t *owner = &t->owners[p];

                /* No load falls to `lowest`, so one cursor finds the minimum in amortized constant time. */
                while (loads[t->subscribers[at]] > lowest) {
                        at = (at + 1) % t->n_subscribers;
                        lowest += at == 0;
                }
                if (*owner != NO_OWNER && loads[*owner] <= MAX(keep, lowest + 1))
                        continue;
                if (*owner != NO_OWNER)
                        loads[*owner]--;
                *owner = t->subscribers[at];
                loads[*owner]++;
                moved = true;
        }
        return moved;
}

static bool level(struct assignor_topic *topics, size_t n_topics, int32_t *loads, int32_t keep)
{
        bool moved = false;

        for (size_t i = 0; i < n_topics; i++)
                moved |= level_topic(&topics[i], loads, keep);
        return moved;
}

void assign_uniform(struct assignor_topic *topics, size_t n_topics, int32_t *loads, int32_t n_members)
{
        int32_t total = 0;

        for (struct assignor_topic *t = topics; t < topics + n_topics; t++) {
                total += t->n_partitions;
                for (int32_t *owner = t->owners; owner < t->owners + t->n_partitions; owner++) {
                        if (bsearch(owner, t->subscribers, (size_t)t->n_subscribers, sizeof(*owner),
                                    compare_members))
                                loads[*owner]++;
                        else
                                *owner = NO_OWNER;
                }
        }
        /* In this order nobody gives up a partition only to receive another. */
        level(topics, n_topics, loads, INT32_MAX);
        level(topics, n_topics, loads, total / n_members + 1);
        level(topics, n_topics, loads, total / n_members);
        for (int pass = 0; pass < PASSES_MAX; pass++)
                if (!level(topics, n_topics, loads, 0))
                        break;
}
