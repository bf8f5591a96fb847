/* Clients that keep a partition at a broker which does not lead it.
 *
 * librdkafka (2.0.2 to at least 2.16) compares what Metadata says with the leader that it knows of, not with
 * the broker where it keeps the partition. When the two have come apart (docs/internals/decisions/0013), it
 * is refused here for ever, asks who leads, and hears no news. To learn that nobody leads, for once, makes it
 * let go.
 *
 * Remembers refusals in a table of fixed size. When a bucket is full, only its last entry is replaced, so the
 * others become due and make room. [any thread] */
#pragma once

#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>

#include "wire/types.h"

#define STRAYS_BUCKETS     1024
#define STRAYS_BUCKET_SIZE 8

struct stray {
        uint64_t who; /* a hash of connection, topic and partition; 0: free */
        int64_t first_ms, last_ms;
};

struct strays {
        pthread_mutex_t lock;
        struct stray buckets[STRAYS_BUCKETS][STRAYS_BUCKET_SIZE];
        _Atomic int64_t seen_ms; /* when somebody was last refused for so long that he is one */
};

void strays_init(struct strays *s); /* @s is zero: most of it never becomes memory */
void strays_done(struct strays *s);
/* @peer's request for this partition was refused, for another broker leads it. Returns for how long it
 * has been refused. */
int64_t strays_refused(struct strays *s, const char *peer, struct wire_str topic, int32_t partition,
                       int64_t now_ms);
/* May strays_take() have a reason to say true? */
bool strays_any(const struct strays *s, int64_t now_ms);
/* Is @peer to hear that nobody leads this partition? True once; then only after as long again. */
bool strays_take(struct strays *s, const char *peer, struct wire_str topic, int32_t partition,
                 int64_t now_ms);
