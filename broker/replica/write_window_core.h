/* How far writes with acks=all may run ahead of a partition's followers. Pure; the caller holds the
 * partition's lock.
 *
 * A producer that is faster than replication builds a queue. Inside the log, that queue would count as the
 * followers' lag, and a successor would have to copy it first. So a write waits outside the log while the
 * window is full. Writes with acks=0 or acks=1 neither wait nor count, because they were not promised to the
 * followers.
 *
 * Such producers also use up the bandwidth that a restarted follower needs in order to catch up. If one
 * outside the ISR only keeps pace with them, the window therefore admits half of what it copies, until it has
 * rejoined or its time is over.
 *
 * Invariant: `reserved_bytes` is never negative. */
#pragma once

#include "replica/leader_core.h"
#include "replica/uncommitted_core.h"

/* Zeroed, it is empty. */
struct write_window {
        struct uncommitted uncommitted;
        int64_t reserved_bytes; /* of writes that have waited, and will be appended in a moment */
        int64_t pressure_until_ms[PRESSURE_QUEUE + 1]; /* each was seen shortly before this */
        struct {
                int32_t follower;
                int64_t until_ms;                 /* 0: no follower is being let in */
                int64_t leader_end, follower_end; /* when that began */
                int64_t written;                  /* records with acks=all since */
        } rejoin;
};

/* The size of the window for followers that fetch @fetch_max_bytes at a time. The functions below take
 * it as @limit_bytes, and raise it for the larger turns of a distant follower. */
int64_t write_window_limit(int32_t fetch_max_bytes);

/* Leadership begins. Reservations stay, because their writes still return them. */
void write_window_begin_term(struct write_window *w);
/* Whether a write of @bytes with acks=all may be appended. A window that is not full admits any size. */
bool write_window_has_room(const struct write_window *w, const struct leader *l, int64_t limit_bytes,
                           int64_t bytes, int64_t now_ms);
/* Keeps room for a write that has waited, so that later ones cannot overtake it. Negative: returns it. */
void write_window_reserve(struct write_window *w, int64_t bytes);
void write_window_on_pressure(struct write_window *w, enum pressure pressure, int64_t now_ms);
/* The highest of the last few seconds. */
enum pressure write_window_pressure(const struct write_window *w, int64_t now_ms);
/* A write has extended the log from @first_offset to the leader's present log end. */
void write_window_on_append(struct write_window *w, const struct leader *l, int64_t limit_bytes,
                            int64_t first_offset, int64_t bytes, bool is_acks_all);

/* After leader_on_fetch(), with the lap that it reports. */
void write_window_on_lap(struct write_window *w, const struct leader *l, int32_t follower_id,
                         const struct lap_result *lap, int64_t now_ms);
/* Whether room can appear although the high watermark stands still: with a fetch, or as time passes. */
static inline bool write_window_awaits_follower(const struct write_window *w)
{
        return w->rejoin.until_ms != 0;
}
/* Periodically. */
void write_window_on_tick(struct write_window *w, const struct leader *l, int64_t now_ms);
