#include "health/health_core.h"

#include <assert.h>

#define CUT_OFF_TICKS  2  /* the reports of different brokers arrive up to one tick apart */
#define ALONE_TICKS    3  /* two whole ticks, in which the others notice a fault that they share */
#define RECOVERY_TICKS 4  /* doubled for each relapse */
#define RELAPSES_MAX   3  /* a longer wait would cost more availability than flapping does */
#define STABLE_TICKS   64 /* of service, after which a fault is no relapse */
#define SLOW_WEIGHT    4  /* a slow tick outweighs this many fast ones */
#define SLOW_ENTER     (2 * SLOW_WEIGHT)

static void count_ticks(struct health *h, const struct health_facts *f)
{
        h->link_ticks = f->isolation != ISOLATION_NONE ? MIN(h->link_ticks + 1, CUT_OFF_TICKS) : 0;
        h->cut_off_ticks = f->isolation >= ISOLATION_SHARED ? MIN(h->cut_off_ticks + 1, CUT_OFF_TICKS) : 0;
        h->blamed_ticks = f->isolation == ISOLATION_BLAMED ? MIN(h->blamed_ticks + 1, CUT_OFF_TICKS) : 0;
        h->slowness = f->disk_slow ? MIN(h->slowness + SLOW_WEIGHT, SLOW_ENTER) : MAX(h->slowness - 1, 0);
        if (!h->stepped_down && h->relapses > 0 && ++h->sound_ticks >= STABLE_TICKS)
                h->relapses = 0;
}

static enum health_state observe(const struct health *h, const struct health_facts *f)
{
        if (f->disk_wait_ticks >= HEALTH_TIMEOUT_TICKS)
                return HEALTH_DISK_HUNG;
        if (f->isolation >= ISOLATION_SHARED && h->cut_off_ticks >= CUT_OFF_TICKS)
                return HEALTH_ISOLATED;
        if (f->disk_full)
                return HEALTH_DISK_FULL;
        if (f->disk_failed)
                return HEALTH_DISK_FAILED;
        if (f->damaged_replicas > 0)
                return HEALTH_REPLICAS_DAMAGED;
        /* One slow probe may be a pause of the process. */
        if (h->slowness >= (h->state == HEALTH_DISK_SLOW ? 1 : SLOW_ENTER))
                return HEALTH_DISK_SLOW;
        return HEALTH_HEALTHY;
}

/* Stepping down for a fault that all brokers share would only collect all leadership on the broker that
 * notices it last, and shrink every ISR to that broker. Isolation is already a comparison with the others. */
static void consider_stepping_down(struct health *h, const struct health_facts *f, bool tick)
{
        bool alone = health_is_sick(h->state) && !health_is_sick(f->best_peer);

        h->alone_ticks = alone ? MIN(h->alone_ticks + tick, ALONE_TICKS) : 0;
        if (h->state == HEALTH_ISOLATED ? h->blamed_ticks < CUT_OFF_TICKS : h->alone_ticks < ALONE_TICKS)
                return;
        h->stepped_down = true;
        h->alone_ticks = h->clear_ticks = h->sound_ticks = 0;
}

/* The sick state stays until the fault has been gone for a while, so that leadership does not flap. */
static void consider_returning(struct health *h, enum health_state seen, bool tick)
{
        h->recovering = !health_is_sick(seen);
        h->clear_ticks = h->recovering ? h->clear_ticks + tick : 0;
        if (h->recovering && h->clear_ticks < RECOVERY_TICKS << h->relapses)
                return;
        h->state = seen;
        if (!h->recovering)
                return;
        h->stepped_down = h->recovering = false;
        h->relapses = MIN(h->relapses + 1, RELAPSES_MAX);
}

static enum candidacy candidacy_of(const struct health *h, const struct health_facts *f)
{
        enum isolation link = h->link_ticks >= CUT_OFF_TICKS ? f->isolation : ISOLATION_NONE;

        /* With a failed directory a broker keeps leading the partitions in its other directories. */
        if (h->stepped_down || (h->state == HEALTH_DISK_FAILED && f->best_peer < HEALTH_DISK_FAILED))
                return CANDIDACY_YIELDS;
        /* A leader that cannot reach the controller could never shrink its ISRs. */
        if (link == ISOLATION_BYPASSED)
                return CANDIDACY_YIELDS;
        return link == ISOLATION_SPLIT ? CANDIDACY_IN_TURNS : CANDIDACY_FULL;
}

void health_step(struct health *h, const struct health_facts *f, bool tick)
{
        enum health_state seen;

        if (tick)
                count_ticks(h, f);
        seen = observe(h, f);
        if (h->stepped_down) {
                consider_returning(h, seen, tick);
        } else {
                h->state = seen;
                consider_stepping_down(h, f, tick);
        }
        h->candidacy = candidacy_of(h, f);
        assert(!h->stepped_down || health_is_sick(h->state));
        assert(!h->recovering || h->stepped_down);
}
