#include "replica/write_window_core.h"

#include <assert.h>
#include <string.h>

/* A follower that has not fetched for this long is not about to rejoin. */
#define SILENCE_MS 1000
/* A producer that is held back for many partitions visits each only every few seconds. */
#define SATURATION_MS 5000
/* 8 KiB of the default window. A producer with a queue fills more than half of each batch, and those of Java
 * have 16 KiB. */
#define LIGHT_DIVISOR 320

int64_t write_window_limit(int32_t fetch_max_bytes)
{
        /* One fetch is on its way while the next is ready. A span that is partly committed counts in full. */
        return (int64_t)fetch_max_bytes * 5 / 2;
}

void write_window_begin_term(struct write_window *w)
{
        *w = (struct write_window){.reserved_bytes = w->reserved_bytes};
}

static int64_t size_for_followers(const struct leader *l, int64_t limit_bytes)
{
        for (const struct leader_replica *r = l->replicas; r < l->replicas + l->n_replicas; r++)
                if (r->in_isr && r->link)
                        limit_bytes = MAX(limit_bytes, write_window_limit(r->link->turn_bytes));
        return limit_bytes;
}

static bool is_full(const struct write_window *w, const struct leader *l, int64_t limit_bytes)
{
        struct copying_backlog backlog = {0};

        uncommitted_add_to(&w->uncommitted, l->hw, &backlog);
        /* A lone leader's high watermark waits only for its disk, which gains from large syncs. */
        return backlog.queued + w->reserved_bytes >= size_for_followers(l, limit_bytes) &&
               leader_maximal_isr_size(l) > 1;
}

/* The follower that is being let in, or NULL. */
static const struct leader_replica *rejoining(const struct write_window *w, const struct leader *l,
                                              int64_t now_ms)
{
        const struct leader_replica *r =
                now_ms < w->rejoin.until_ms ? leader_find_replica(l, w->rejoin.follower) : NULL;

        if (!r || r->in_isr || r->in_proposal || r->draining || now_ms - r->confirmed_ms > SILENCE_MS)
                return NULL;
        return r;
}

static bool outruns_rejoining(const struct write_window *w, const struct leader *l, int64_t now_ms)
{
        const struct leader_replica *r = rejoining(w, l, now_ms);
        int64_t copied, others;

        /* At the log end it has nothing more to copy, so only its admission could end the wait. */
        if (!r || r->leo >= l->leo)
                return false;
        copied = r->leo - w->rejoin.follower_end;
        /* Writes with acks=1 take their share of its pace first, but must not shut acks=all out. */
        others = MIN(l->leo - w->rejoin.leader_end - w->rejoin.written, copied / 2);
        return w->rejoin.written > (copied - others) / 2;
}

bool write_window_has_room(const struct write_window *w, const struct leader *l, int64_t limit_bytes,
                           int64_t bytes, int64_t now_ms)
{
        /* It takes little from a rejoining follower, and would pay for the others at each of its partitions.
         */
        bool is_light = bytes < limit_bytes / LIGHT_DIVISOR;

        return !is_full(w, l, limit_bytes) && (is_light || !outruns_rejoining(w, l, now_ms));
}

void write_window_reserve(struct write_window *w, int64_t bytes)
{
        w->reserved_bytes += bytes;
        assert(w->reserved_bytes >= 0);
}

void write_window_on_pressure(struct write_window *w, enum pressure pressure, int64_t now_ms)
{
        w->pressure_until_ms[pressure] = now_ms + SATURATION_MS;
}

enum pressure write_window_pressure(const struct write_window *w, int64_t now_ms)
{
        if (now_ms < w->pressure_until_ms[PRESSURE_QUEUE])
                return PRESSURE_QUEUE;
        return now_ms < w->pressure_until_ms[PRESSURE_WAITS] ? PRESSURE_WAITS : PRESSURE_NONE;
}

void write_window_on_append(struct write_window *w, const struct leader *l, int64_t limit_bytes,
                            int64_t first_offset, int64_t bytes, bool is_acks_all)
{
        assert(first_offset < l->leo);
        uncommitted_on_append(&w->uncommitted, l->hw, l->leo, bytes, is_acks_all,
                              size_for_followers(l, limit_bytes));
        if (is_acks_all)
                w->rejoin.written += l->leo - first_offset;
}

static bool deserves_way(const struct leader *l, const struct leader_replica *r, const struct lap_result *lap,
                         int64_t now_ms)
{
        /* A steady producer that uses most of a link looks saturated too, but it leaves the rest free. */
        bool gains_alone =
                lap->written < lap->copied - lap->copied / 10 || (r->link && !r->link->is_trailing);
        /* The producers pay for twice as long as a lap takes, so that must be bounded. */
        bool is_too_far = now_ms - lap->began_ms > l->lag_max_ms;
        /* Its link is idle for a moment when it changes connections, just after it has left the ISR as slow.
         */
        bool is_slow = leader_is_outpaced(l, r) || (r->link && r->link->slow_ms > 0);
        /* Other leaders share its link, and would get what the producers gave up. */
        bool is_crowded = lap->written > lap->copied + lap->copied / 2;

        /* The partition does not miss a new replica, which may be throttled. A slow follower would hold the
         * producers to its own pace, first here and then in the ISR. */
        return !r->in_isr && !r->added && !is_slow && !is_crowded && !gains_alone && !is_too_far;
}

void write_window_on_lap(struct write_window *w, const struct leader *l, int32_t follower_id,
                         const struct lap_result *lap, int64_t now_ms)
{
        const struct leader_replica *r = leader_find_replica(l, follower_id);
        int64_t took_ms = now_ms - lap->began_ms;

        /* Producers that are not held back already would only fill their buffers, and then time out. */
        if (lap->copied == 0 || !r || write_window_pressure(w, now_ms) == PRESSURE_NONE ||
            rejoining(w, l, now_ms) || !deserves_way(l, r, lap, now_ms))
                return;
        w->rejoin.follower = follower_id;
        w->rejoin.until_ms = now_ms + 3 * took_ms + SILENCE_MS;
        w->rejoin.follower_end = r->leo;
        w->rejoin.leader_end = l->leo;
        w->rejoin.written = 0;
}

void write_window_on_tick(struct write_window *w, const struct leader *l, int64_t now_ms)
{
        if (!rejoining(w, l, now_ms))
                memset(&w->rejoin, 0, sizeof(w->rejoin));
}
