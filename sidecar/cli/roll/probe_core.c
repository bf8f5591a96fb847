#include "cli/roll/probe_core.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/compare.h"

#define WEIGHT_MAX  (PROBE_SAMPLES / 3) /* so that a single pause never becomes the baseline */
#define OVERDUE_MS  1000
#define LAG_MS      10000 /* twice the default of auto.commit.interval.ms */
#define LAG_RECORDS 100

void probe_window_add(struct probe_window *w, int64_t us, int64_t now_ms)
{
        /* A slow request also stands for those that it kept from being sent. Otherwise a broker that is
         * paused most of the time would be judged by the moments in which it runs. */
        int64_t weight = MIN(MAX(us / 1000 / PROBE_PERIOD_MS, INT64_C(1)), (int64_t)WEIGHT_MAX);

        assert(us >= 0);
        if (w->count == 0)
                w->first_ms = now_ms;
        while (weight-- > 0)
                w->us[w->count++ % PROBE_SAMPLES] = us;
        w->last_ms = now_ms;
}

int64_t probe_window_median(const struct probe_window *w, int64_t now_ms)
{
        const size_t n = PROBE_SAMPLES;
        int64_t sorted[PROBE_SAMPLES];

        if (w->count < PROBE_SAMPLES || w->last_ms - w->first_ms < PROBE_WINDOW_MS)
                return PROBE_UNKNOWN;
        memcpy(sorted, w->us, sizeof(sorted));
        qsort(sorted, n, sizeof(*sorted), compare_int64);
        /* Old samples say nothing about a broker that has stopped responding since. */
        return now_ms - w->last_ms > OVERDUE_MS + 2 * sorted[n / 2] / 1000 ? PROBE_UNKNOWN : sorted[n / 2];
}

/* The lower median of the known baselines, or 0. */
static int64_t typical_baseline_us(const struct probe_reading *readings, int32_t n)
{
        int64_t typical_us = 0;
        int32_t known = 0;

        for (int32_t i = 0; i < n; i++)
                known += readings[i].baseline_us >= 0;
        for (int32_t i = 0; i < n; i++) {
                int32_t lower = 0;

                for (int32_t k = 0; k < n; k++)
                        lower += readings[k].baseline_us >= 0 &&
                                 readings[k].baseline_us < readings[i].baseline_us;
                if (lower <= (known - 1) / 2)
                        typical_us = MAX(typical_us, readings[i].baseline_us);
        }
        return typical_us;
}

static int64_t excess_us(const struct probe_reading *r)
{
        return r->us < 0 ? INT64_MAX : r->us - r->limit_us;
}

const struct probe_reading *probe_find_slow(struct probe_reading *readings, int32_t n, int64_t slack_ms,
                                            int32_t suspect)
{
        int64_t typical_us = typical_baseline_us(readings, n);
        const struct probe_reading *worst = NULL, *suspected = NULL;

        for (struct probe_reading *r = readings; r < readings + n; r++) {
                /* A broker that was down or led nothing before the roll is held to its peers' level. */
                r->limit_us = 2 * MAX(r->baseline_us, typical_us) + MIN(slack_ms, (int64_t)INT32_MAX) * 1000;
                if (excess_us(r) <= 0)
                        continue;
                if (r->broker == suspect)
                        suspected = r;
                if (!worst || excess_us(r) > excess_us(worst))
                        worst = r;
        }
        return suspected ? suspected : worst;
}

bool probe_group_keeps_up(int64_t lag, int64_t records, int64_t span_ms)
{
        if (lag < 0)
                return false;
        return lag <= LAG_RECORDS ||
               (span_ms > 0 && (double)(lag - LAG_RECORDS) <= (double)records * LAG_MS / (double)span_ms);
}

int32_t probe_assign(const struct probe_place *places, int32_t n, int32_t leader, int32_t ret[PROBE_REPLICAS])
{
        const struct probe_place *chosen[PROBE_REPLICAS];
        int32_t count = 0;

        assert(leader >= 0 && leader < n);
        /* Other racks come first, so that this topic never makes the stop of a whole rack unsafe. */
        for (int32_t i = 0; i < 2 * n && count < PROBE_REPLICAS; i++) {
                const struct probe_place *next = &places[(leader + i) % n];
                bool fits = true;

                for (int32_t k = 0; k < count; k++)
                        fits &= chosen[k] != next && (i >= n || strcmp(chosen[k]->rack, next->rack) != 0);
                if (fits) {
                        chosen[count] = next;
                        ret[count++] = next->broker;
                }
        }
        return count;
}
