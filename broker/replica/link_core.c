#include "replica/link_core.h"

#include <assert.h>

#define FULL_PERCENT 80
#define GAIN_DIVISOR 16
/* The round trip is an estimate, so it explains at most nine tenths of a response's time. */
#define LEAST_BUSY_DIVISOR 10
/* With turns that take four round trips, the link is idle for only a fifth of the time. */
#define ROUND_TRIPS_PER_TURN 4
#define NEAR_US              2000 /* less is the noise of a busy host */

struct link *links_get(struct links *all, int32_t follower_id)
{
        int64_t key = (int64_t)follower_id + 1;

        assert(follower_id >= 0);
        for (int64_t i = 0; i < LINKS_MAX; i++) {
                struct link *k = &all->items[(key + i) % LINKS_MAX];
                int64_t found = atomic_load(&k->key);

                if (found == 0 && atomic_compare_exchange_strong(&k->key, &found, key))
                        return k;
                if (found == key)
                        return k;
        }
        return NULL;
}

struct link_response link_on_send(const struct link *k, int64_t bytes, int64_t now_us)
{
        return (struct link_response){.bytes = bytes, .sent_us = now_us, .busy_before_us = k->busy_us};
}

static int32_t turn_bytes(const struct link *k, int32_t most)
{
        int64_t round_trip_us = k->round_trip_us;
        double bytes = (double)k->speed * (double)round_trip_us / 1e6 * ROUND_TRIPS_PER_TURN;

        return round_trip_us < NEAR_US ? 0 : (int32_t)MIN(bytes, (double)most);
}

/* One noisy period must neither condemn a follower nor start the wait for a slow one again. A new leader
 * epoch, as in a move, makes it pause for a moment, so a link that is nearly full loses little. */
static int64_t slowness_of(bool was_outpaced, int64_t busy_us, int64_t length_us)
{
        int64_t missing_us = length_us / 100 * FULL_PERCENT - busy_us;

        if (!was_outpaced)
                return -2 * length_us;
        return missing_us <= 0 ? length_us : -MIN(4 * missing_us, 2 * length_us);
}

/* Over all partitions, because what the producers leave free may go to any of them. A stall or a burst must
 * not pass for a full link, so the verdict takes a while. It also outlasts the first gains that it brings. */
static void judge_gain(struct link *k, int64_t length_ms, int64_t limit_ms)
{
        bool gains = k->written < k->copied - k->copied / GAIN_DIVISOR;

        k->trailing_ms =
                MIN(MAX(k->trailing_ms + (gains ? -length_ms / 2 : length_ms), INT64_C(0)), limit_ms);
        k->copied -= k->copied / 4;
        k->written -= k->written / 4;
        /* In sync it copies exactly what is written, which says nothing about its next return. */
        if (!atomic_exchange(&k->was_outside, false))
                k->trailing_ms = k->copied = k->written = 0;
        k->is_trailing = k->trailing_ms > 0 && (k->trailing_ms >= limit_ms || k->is_trailing);
}

static void end_period(struct link *k, struct link_limits limits, int64_t now_us)
{
        int64_t length_us = now_us - k->period.began_us;
        /* A response that began in an earlier period brings more than fits, which stands in for the next one.
         */
        int64_t busy_us = MIN(k->busy_us - k->period.busy_before_us, length_us);
        int64_t slow_ms = k->slow_ms;

        if (busy_us > 0)
                k->speed = MAX((int64_t)((double)k->period.bytes * 1e6 / (double)busy_us), INT64_C(1));
        k->is_full = busy_us >= length_us / 100 * FULL_PERCENT;
        k->turn_bytes = turn_bytes(k, limits.response_bytes);
        slow_ms += slowness_of(atomic_exchange(&k->was_outpaced, false), busy_us, length_us) / 1000;
        k->slow_ms = MIN(MAX(slow_ms, INT64_C(0)), limits.lag_max_ms);
        k->is_condemned = slow_ms >= limits.lag_max_ms || (k->is_condemned && slow_ms > 0);
        judge_gain(k, MIN(length_us, LINK_PERIOD_US) / 1000, limits.lag_max_ms / 4);
        k->period.began_us = now_us;
        k->period.busy_before_us += busy_us;
        k->period.previous_longest_us = k->period.longest_us;
        k->period.bytes = k->period.longest_us = 0;
}

/* A response counts only when it has arrived. If a quick connection ended the periods while a long response
 * is on its way, the link would look idle in most of them. */
static bool ends_period(const struct link *k, int64_t took_us, int64_t now_us)
{
        int64_t length_us = now_us - k->period.began_us, long_us = k->period.previous_longest_us;

        if (took_us >= long_us / 2)
                return length_us >= MAX(LINK_PERIOD_US, long_us / 10 * 9);
        return length_us >= LINK_PERIOD_US + long_us / 4 * 5;
}

void link_on_fetch(struct link *k, const struct link_response *previous, struct link_limits limits,
                   int64_t now_us)
{
        int64_t took_us = previous->bytes > 0 && !previous->may_be_throttled ? now_us - previous->sent_us : 0;

        assert(previous->bytes >= 0 && previous->busy_before_us <= k->busy_us);
        k->period.bytes += previous->bytes;
        /* After so long the follower has been absent, or has had nothing to follow here. As a measurement it
         * would condemn a healthy link for as long again, and the lag limit has dealt with a real one. */
        if (took_us > limits.lag_max_ms * 1000)
                took_us = 0;
        if (took_us > 0) {
                int64_t busy_us = MAX(took_us - k->round_trip_us, took_us / LEAST_BUSY_DIVISOR);

                /* The follower's other connections may have counted some of this time already. */
                k->busy_us = MAX((int64_t)k->busy_us, previous->busy_before_us + busy_us);
                k->period.longest_us = MAX(k->period.longest_us, took_us);
        }
        if (ends_period(k, took_us, now_us))
                end_period(k, limits, now_us);
}

bool link_is_notably_slow(const struct link *k, int64_t lag_max_ms, int64_t now_ms)
{
        /* Only fetches end a period, so the figures of a follower that is gone stay as they were. */
        return k->slow_ms > lag_max_ms / 4 && now_ms - k->fetched_ms <= lag_max_ms;
}
