/* The follower's side of the replication throttle (KIP-73).
 *
 * Throttled replicas that a reassignment is adding, and that are not in sync yet, share one lane per leader.
 * That lane has one request in flight, sends it when the token bucket allows, and asks for no more than the
 * bucket holds. Records are paid for when they arrive, so a leader that is slow or throttled itself withholds
 * no tokens from the other leaders.
 *
 * A replica is in sync when it has everything up to the leader's high watermark. Only a response tells the
 * high watermark, so a replica's first request is a probe: it is never delayed and asks for few bytes. */
#include "replica/fetcher_internal.h"

#include <errno.h>

static struct throttle *throttle_of(const struct fetcher *f)
{
        return &f->owner->m->throttles[THROTTLE_FOLLOWER];
}

bool fetch_entry_is_throttled(const struct fetch_entry *e)
{
        return throttle_is_on(throttle_of(e->f)) && e->p->adding &&
               atomic_load_explicit(&e->p->follower_throttled, memory_order_relaxed);
}

void fetch_entry_charge(const struct fetch_entry *e, int64_t bytes)
{
        if (e->lane == LANE_THROTTLED || e->probing)
                throttle_settle(throttle_of(e->f), 0, bytes);
}

/* An entry normally changes lanes when records arrive. With a rate of zero none would. */
static void release_unthrottled(struct fetch_lane *lane, struct list *entries)
{
        list_for_each_safe (it, next, entries) {
                struct fetch_entry *e = list_entry(it, struct fetch_entry, node);

                if (fetch_entry_is_throttled(e))
                        continue;
                fetch_entry_ready(e);
                fetcher_arm(lane->f, 0);
        }
}

int32_t fetch_lane_allowance(struct fetch_lane *lane)
{
        int32_t most = lane->f->owner->m->options.replica_fetch_response_max_bytes;
        struct throttle *t = throttle_of(lane->f);
        int64_t allowed;

        if (lane->id != LANE_THROTTLED || most == 0)
                return most;
        allowed = throttle_available(t, most);
        if (allowed > 0)
                return (int32_t)allowed;
        release_unthrottled(lane, &lane->ready);
        release_unthrottled(lane, &lane->members);
        fetcher_arm(lane->f, MAX(throttle_wait_ms(t, most), (int64_t)1));
        return -EAGAIN;
}
