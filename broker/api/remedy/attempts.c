#include "api/remedy/attempts.h"

#include <string.h>

static uint64_t add_bytes(uint64_t hash, const void *data, size_t len)
{
        const uint8_t *p = data;

        for (size_t i = 0; i < len; i++)
                hash = (hash ^ p[i]) * UINT64_C(0x100000001b3); /* FNV-1a */
        return hash;
}

static uint64_t hash_of(const struct attempt_key *key)
{
        const uint32_t numbers[] = {(uint32_t)key->partition, key->detail, (uint32_t)key->name.len};
        uint8_t bytes[sizeof(numbers)];
        uint64_t hash;

        memcpy(bytes, numbers, sizeof(bytes));
        hash = add_bytes(UINT64_C(0xcbf29ce484222325), bytes, sizeof(bytes));
        hash = add_bytes(hash, key->name.data, (size_t)MAX(key->name.len, 0));
        hash = add_bytes(hash, key->client, strlen(key->client));
        /* The last bytes, which tell connections apart, have not reached the bits that select a bucket. */
        return (hash ^ hash >> 29) * UINT64_C(0xbf58476d1ce4e5b9) | 1;
}

/* The entry of @hash, or else a zeroed one that it may take. NULL: its bucket is full. */
static struct attempt_entry *find(struct attempts *a, enum attempt_kind kind, uint64_t hash, int64_t now_ms)
{
        struct attempt_entry *bucket = a->buckets[kind][(hash >> 32) % ATTEMPTS_BUCKETS], *vacant = NULL;

        for (struct attempt_entry *e = bucket; e < bucket + ATTEMPTS_BUCKET_SIZE; e++) {
                if (e->hash != 0 && now_ms - e->last_ms >= ATTEMPTS_FORGET_MS)
                        *e = (struct attempt_entry){0};
                if (e->hash == hash)
                        return e;
                if (e->hash == 0)
                        vacant = e;
        }
        return vacant;
}

struct attempt_count attempts_add(struct attempts *a, const struct attempt_key *key, int64_t now_ms)
{
        uint64_t hash = hash_of(key);
        struct attempt_count count = {0};
        struct attempt_entry *e;

        pthread_mutex_lock(&a->lock);
        e = find(a, key->kind, hash, now_ms);
        if (e) {
                int64_t span_ms = e->hash == hash ? e->count.span_ms + now_ms - e->last_ms : 0;

                count.n = MIN(e->count.n, INT32_MAX - 1) + 1;
                count.span_ms = (int32_t)MIN(span_ms, (int64_t)INT32_MAX);
                *e = (struct attempt_entry){.hash = hash, .last_ms = now_ms, .count = count};
        }
        pthread_mutex_unlock(&a->lock);
        return count;
}

bool attempts_take(struct attempts *a, const struct attempt_key *key, int32_t span_ms, int64_t now_ms)
{
        uint64_t hash = hash_of(key);
        struct attempt_entry *e;
        bool is_due;

        pthread_mutex_lock(&a->lock);
        e = find(a, key->kind, hash, now_ms);
        is_due = e && e->hash == hash && e->count.span_ms >= span_ms;
        if (is_due)
                *e = (struct attempt_entry){0};
        pthread_mutex_unlock(&a->lock);
        return is_due;
}
