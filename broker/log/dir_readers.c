#include "log/dir_readers.h"

#include <errno.h>
#include <stdatomic.h>

#include "base/cgroup_limit.h"

#define MEMORY_PARTS 16 /* the rest is for the process, the logs' tails and responses that are being sent */
#define CLIENT_SLOTS 256
#define CLIENT_MS    5000
#define REPLAY_MS    10000
#define MEMORY_MS    10000 /* a container can be resized while it runs */

struct dir_readers {
        struct disk_queue *lanes[N_READ_LANES];
        int64_t configured_memory, n_dirs;
        atomic_bool cancelling;
        _Atomic int64_t budget, budget_until_ms, replaying_until_ms;
        _Atomic int64_t client_until_ms[CLIENT_SLOTS]; /* by a hash of the connection */
};

struct dir_readers *dir_readers_new(void)
{
        static const int threads[N_READ_LANES] = {[READ_LANE_NAMES] = 2,
                                                  [READ_LANE_SMALL] = 2,
                                                  [READ_LANE_FOLLOWERS] = 2,
                                                  [READ_LANE_CONSUMERS] = 4,
                                                  [READ_LANE_LAST_PAGES] = 1};
        struct dir_readers *r = calloc(1, sizeof(*r));

        if (!r)
                return NULL;
        r->n_dirs = 1;
        for (int i = 0; i < N_READ_LANES; i++) {
                r->lanes[i] = disk_queue_new("disk-read", threads[i]);
                if (!r->lanes[i])
                        return dir_readers_free(r);
        }
        return r;
}

/* The end of a job can submit another to any lane. The second round finds one that was submitted just before
 * the flag was set. */
static void cancel_lanes(struct dir_readers *r)
{
        r->cancelling = true;
        for (int i = 0; i < 2 * N_READ_LANES; i++)
                if (r->lanes[i % N_READ_LANES])
                        disk_queue_cancel(r->lanes[i % N_READ_LANES]);
}

struct dir_readers *dir_readers_free(struct dir_readers *r)
{
        if (!r)
                return NULL;
        cancel_lanes(r);
        for (int i = 0; i < N_READ_LANES; i++)
                (void)disk_queue_free(r->lanes[i]);
        free(r);
        return NULL;
}

void dir_readers_share_memory(struct dir_readers *r, int64_t configured_memory, size_t n_dirs)
{
        r->configured_memory = configured_memory;
        r->n_dirs = (int64_t)n_dirs;
}

int dir_readers_submit(struct dir_readers *r, enum read_lane lane, struct disk_job *job)
{
        return r->cancelling ? -ECANCELED : disk_queue_submit(r->lanes[lane], job);
}

void dir_readers_cancel(struct dir_readers *r)
{
        cancel_lanes(r);
        r->cancelling = false;
}

static int64_t budget_of(struct dir_readers *r, int64_t now_ms)
{
        if (now_ms >= r->budget_until_ms) {
                int64_t memory = cgroup_usable_memory("");

                r->budget = MIN(memory, r->configured_memory ?: INT64_MAX) / MEMORY_PARTS / r->n_dirs;
                r->budget_until_ms = now_ms + MEMORY_MS;
        }
        return r->budget;
}

int64_t dir_readers_window(struct dir_readers *r, uint64_t connection, int64_t now_ms)
{
        int64_t n_clients = 0, share;

        r->client_until_ms[(connection * UINT64_C(0x9e3779b97f4a7c15) >> 32) % CLIENT_SLOTS] =
                now_ms + CLIENT_MS;
        for (size_t i = 0; i < CLIENT_SLOTS; i++)
                n_clients += now_ms < r->client_until_ms[i];
        share = budget_of(r, now_ms) / MAX(n_clients, INT64_C(1));
        return MIN(MAX(share, READ_WINDOW_MIN_BYTES), READ_WINDOW_MAX_BYTES);
}

void dir_readers_note_replay(struct dir_readers *r, int64_t now_ms)
{
        r->replaying_until_ms = now_ms + REPLAY_MS;
}

bool dir_readers_is_replaying(const struct dir_readers *r, int64_t now_ms)
{
        return r && now_ms < r->replaying_until_ms;
}
