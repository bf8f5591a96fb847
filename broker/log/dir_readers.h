/* The threads that read one log directory for its clients, and the budget for what they load ahead of the
 * responses (docs/internals/storage.md). Any thread. */
#pragma once

#include "log/disk_queue.h"

/* Each has a queue and threads of its own, so that none waits behind another. */
enum read_lane {
        READ_LANE_NAMES, /* only opens a file, whose contents may well be cached */
        READ_LANE_SMALL, /* indexes and batch headers */
        READ_LANE_FOLLOWERS,
        READ_LANE_CONSUMERS,
        READ_LANE_LAST_PAGES, /* no client waits for these */
        N_READ_LANES
};

#define READ_WINDOW_MIN_BYTES (INT64_C(256) * 1024)
#define READ_WINDOW_MAX_BYTES (INT64_C(16) * 1024 * 1024)

struct dir_readers;

/* NULL: out of memory. */
struct dir_readers *dir_readers_new(void);
/* Cancels the jobs and joins the threads. Accepts NULL. */
struct dir_readers *dir_readers_free(struct dir_readers *r);
/* The directory is one of @n_dirs of a broker with @configured_memory bytes; 0: unknown. Call before use. */
void dir_readers_share_memory(struct dir_readers *r, int64_t configured_memory, size_t n_dirs);
/* As disk_queue_submit() and disk_queue_cancel(). */
int dir_readers_submit(struct dir_readers *r, enum read_lane lane, struct disk_job *job) must_check;
void dir_readers_cancel(struct dir_readers *r);

/* How many bytes the client on @connection may have loaded or loading, and not yet sent. All clients that
 * have asked in the last few seconds get the same share of the budget. */
int64_t dir_readers_window(struct dir_readers *r, uint64_t connection, int64_t now_ms);

/* A cold range of records is about to be loaded. */
void dir_readers_note_replay(struct dir_readers *r, int64_t now_ms);
/* Whether that has happened in the last ten seconds. Any other read may then take long.
 * Accepts NULL. */
bool dir_readers_is_replaying(const struct dir_readers *r, int64_t now_ms);
