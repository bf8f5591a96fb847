/* Loading what a read attempt has missed into the page cache (log/read_attempt.h). A load holds no lock of
 * its log, so that appends, truncation and deletion never wait for it. Any thread. */
#pragma once

#include "log/read_attempt.h"

/* Lets a miss of records cover @bytes of them, and perhaps as many again that nobody waits for. */
void cache_miss_widen(struct cache_miss *miss, int64_t bytes, bool reads_ahead);
/* Of the log's directory. NULL if it has none, and then no attempt misses. */
struct dir_readers *cache_load_readers(const struct partition_log *l);
/* An upper bound for a load at @offset. Under the partition's lock. */
int64_t cache_load_most_bytes(const struct partition_log *l, int64_t offset);

/* Takes over @miss and queues it with the readers of its log directory, one of which then calls @done. A
 * failed load shows in the next attempt. -errno: @done will not be called. */
int cache_load_start(struct cache_miss *miss, void (*done)(void *userdata), void *userdata) must_check;

/* For a background scan: calls @read in attempts until one does not miss, loading on the calling thread in
 * between, and returns its last result. The records that had to be loaded leave the cache again. */
int cache_load_for_scan(int (*read)(void *userdata), void *userdata) must_check;

void cache_load_register_metrics(void);
