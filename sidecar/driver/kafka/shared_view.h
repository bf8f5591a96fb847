/* What the Kafka drivers of one process have last downloaded about a large cluster. Thread-safe.
 *
 * A sidecar runs several drivers, so that a slow query cannot delay a stop. They share one download, and no
 * function here blocks. pace_core.h decides how long a download is reused. */
#pragma once

#include "driver/kafka/pace_core.h"

struct download {
        char cluster_id[256];
        int64_t ended_ms, bytes;
};

/* Allocate it with shared_view_new(). It does not change after shared_view_publish(). */
struct shared_view {
        struct download download;
        struct snapshot snapshot;
        int32_t responded[KAFKA_NODES_MAX], n_responded;
        int references;
};

/* NULL if out of memory. */
struct shared_view *shared_view_new(void);
/* Accepts and returns NULL. */
struct shared_view *shared_view_unref(struct shared_view *v);
/* A reference to the process's view if it satisfies @need, otherwise NULL. */
struct shared_view *shared_view_find(const char *cluster_id, enum view_need need);
/* Replaces the process's view. NULL drops it, to make room for the next one. */
void shared_view_publish(struct shared_view *v);
/* Whether the last published view was large enough to be reused. */
bool shared_view_is_large(void);

/* Concurrent downloads add up in memory. Returns false if the caller should wait for another one, which it
 * never does if it @insists or the cluster is small. After true, call shared_download_end(). */
bool shared_download_begin(bool insists);
void shared_download_end(void);

/* A broker's own count of its partitions. */
void shared_own_publish(const struct download *d, int32_t broker, const struct kafka_tally *tally);
bool shared_own_find(const char *cluster_id, int32_t broker, struct kafka_tally *ret);
void shared_own_forget(void);
