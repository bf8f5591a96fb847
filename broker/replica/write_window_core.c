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

/* Forgets the committed spans, and returns the size of the others. */
static int64_t uncommitted_bytes(struct write_window *w, int64_t hw)
{
        int64_t bytes = 0;
        int kept = 0;

        for (int i = 0; i < w->n_spans; i++) {
                if (w->spans[i].end_offset <= hw)
                        continue;
                bytes += w->spans[i].bytes;
                w->spans[kept++] = w->spans[i];
        }
        w->n_spans = kept;
        return bytes;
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

bool write_window_has_room(struct write_window *w, const struct leader *l, int64_t limit_bytes, int64_t bytes,
                           int64_t now_ms)
{
        /* A lone leader's high watermark waits only for its disk, which gains from large syncs. */
        bool has_followers = leader_maximal_isr_size(l) > 1;
        bool is_full = has_followers && uncommitted_bytes(w, l->hw) + w->reserved_bytes >= limit_bytes;
        /* It takes little from a rejoining follower, and would pay for the others at each of its partitions.
         */
        bool is_light = bytes < limit_bytes / LIGHT_DIVISOR;

        return !is_full && (is_light || !outruns_rejoining(w, l, now_ms));
}

void write_window_reserve(struct write_window *w, int64_t bytes)
{
        w->reserved_bytes += bytes;
        assert(w->reserved_bytes >= 0);
}

void write_window_on_saturation(struct write_window *w, int64_t now_ms)
{
        w->saturated_until_ms = now_ms + SATURATION_MS;
}

void write_window_on_append(struct write_window *w, const struct leader *l, int64_t limit_bytes,
                            int64_t first_offset, int64_t bytes)
{
        bool extends_last;

        (void)uncommitted_bytes(w, l->hw); /* frees the committed spans */
        extends_last = w->n_spans == WRITE_WINDOW_SPANS ||
                       (w->n_spans > 0 && w->spans[w->n_spans - 1].bytes < limit_bytes / WRITE_WINDOW_SPANS);
        assert(first_offset < l->leo && (w->n_spans == 0 || w->spans[w->n_spans - 1].end_offset < l->leo));
        if (!extends_last)
                w->spans[w->n_spans++].bytes = 0;
        w->spans[w->n_spans - 1].end_offset = l->leo;
        w->spans[w->n_spans - 1].bytes += bytes;
        w->rejoin.written += l->leo - first_offset;
}

void write_window_on_lap(struct write_window *w, const struct leader *l, int32_t follower_id,
                         const struct lap_result *lap, int64_t now_ms)
{
        const struct leader_replica *r = leader_find_replica(l, follower_id);
        int64_t took_ms = now_ms - lap->began_ms;
        /* Producers that are not held back already would only fill their buffers, and then time out. */
        bool is_saturated = now_ms < w->saturated_until_ms;
        /* A steady producer that uses most of a link looks saturated too, but it leaves the rest free. */
        bool gains_alone = lap->written < lap->copied - lap->copied / 10;
        /* A slow follower would hold the producers to its own pace, first here and then in the ISR. */
        bool is_slow = lap->written > lap->copied + lap->copied / 2;
        /* The producers pay for twice as long as a lap takes, so that must be bounded. */
        bool is_too_far = took_ms > l->lag_max_ms;

        if (lap->copied == 0 || !r || r->in_isr || !is_saturated || gains_alone || is_slow || is_too_far ||
            rejoining(w, l, now_ms))
                return;
        w->rejoin.follower = follower_id;
        w->rejoin.until_ms = now_ms + 3 * took_ms + SILENCE_MS;
        w->rejoin.follower_end = r->leo;
        w->rejoin.leader_end = l->leo;
        w->rejoin.written = 0;
}

bool write_window_finds_bottleneck(struct write_window *w, const struct leader *l, int32_t follower_id,
                                   const struct lap_result *lap, int64_t now_ms)
{
        bool holds_back = lap->is_bottleneck && now_ms < w->saturated_until_ms;
        bool is_known = w->bottleneck.since_ms != 0 && w->bottleneck.follower == follower_id;

        if (lap->copied == 0)
                return false;
        if (holds_back != is_known) {
                w->bottleneck.follower = follower_id;
                w->bottleneck.since_ms = holds_back ? now_ms : 0;
                w->bottleneck.is_reported = false;
                return false;
        }
        if (!holds_back || w->bottleneck.is_reported || now_ms - w->bottleneck.since_ms < l->lag_max_ms)
                return false;
        w->bottleneck.is_reported = true;
        return true;
}

void write_window_on_tick(struct write_window *w, const struct leader *l, int64_t now_ms)
{
        if (!rejoining(w, l, now_ms))
                memset(&w->rejoin, 0, sizeof(w->rejoin));
}
