/* Counts how often, and for how long, a client has asked this broker for something that has moved. It is the
 * remedies' only table of clients.
 *
 * The table has a fixed size, and an entry ends after ATTEMPTS_FORGET_MS without an attempt. No entry evicts
 * another: an attempt that finds no room is not counted, and its client gets Kafka's response. Each kind has
 * its own buckets, so that many consumers leave room for a producer. Any thread may call these functions. */
#pragma once

#include <pthread.h>
#include <stdint.h>

#include "wire/types.h"

#define ATTEMPTS_BUCKETS     2048
#define ATTEMPTS_BUCKET_SIZE 8
#define ATTEMPTS_FORGET_MS   5000 /* a client that has not found the leader retries sooner */

enum attempt_kind {
        ATTEMPT_STRAY,
        ATTEMPT_REDIRECTED,
        ATTEMPT_BATCH,
        ATTEMPT_FORWARDED,
        ATTEMPT_COMMIT,
        N_ATTEMPT_KINDS
};

struct attempt_key {
        enum attempt_kind kind;
        const char *client;
        struct wire_str name; /* of the topic or the group */
        int32_t partition;
        uint32_t detail; /* tells further attempts of one kind apart */
};

struct attempt_count {
        int32_t n, span_ms; /* the second is from the first attempt to the latest */
};

struct attempts { /* zeroed, apart from the lock */
        pthread_mutex_t lock;
        struct attempt_entry {
                uint64_t hash; /* 0: free */
                int64_t last_ms;
                struct attempt_count count;
        } buckets[N_ATTEMPT_KINDS][ATTEMPTS_BUCKETS][ATTEMPTS_BUCKET_SIZE];
};

/* Adds an attempt, and returns the new count. It is zero if there is no room. */
struct attempt_count attempts_add(struct attempts *a, const struct attempt_key *key, int64_t now_ms);
/* Removes the entry if it spans at least @span_ms, and returns whether it did. */
bool attempts_take(struct attempts *a, const struct attempt_key *key, int32_t span_ms, int64_t now_ms);
