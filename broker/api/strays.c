#include "api/strays.h"

/* A client that is well takes the new leader from its next Metadata, after some milliseconds. */
#define PATIENCE_MS 2000
/* Who was not refused for so long has found the leader; one that has not comes again several times a second.
 */
#define FORGET_MS 5000

static uint64_t add_bytes(uint64_t hash, const void *data, size_t len)
{
        const uint8_t *p = data;

        for (size_t i = 0; i < len; i++)
                hash = (hash ^ p[i]) * UINT64_C(0x100000001b3); /* FNV-1a */
        return hash;
}

static uint64_t hash_of(const char *peer, struct wire_str topic, int32_t partition)
{
        uint64_t hash = add_bytes(UINT64_C(0xcbf29ce484222325), &partition, sizeof(partition));

        if (topic.len > 0)
                hash = add_bytes(hash, topic.data, (size_t)topic.len);
        for (; *peer; peer++)
                hash = add_bytes(hash, peer, 1);
        return hash | 1;
}

/* The entry of @who, or else the one that it may take. */
static struct stray *slot_of(struct strays *s, uint64_t who, int64_t now_ms)
{
        struct stray *bucket = s->buckets[(who >> 32) % STRAYS_BUCKETS], *vacant = NULL;

        for (size_t i = 0; i < STRAYS_BUCKET_SIZE; i++) {
                if (bucket[i].who == who)
                        return &bucket[i];
                if (!vacant && (bucket[i].who == 0 || now_ms - bucket[i].last_ms >= FORGET_MS))
                        vacant = &bucket[i];
        }
        return vacant ?: &bucket[STRAYS_BUCKET_SIZE - 1];
}

void strays_init(struct strays *s)
{
        s->seen_ms = INT64_MIN / 2;
        pthread_mutex_init(&s->lock, NULL);
}

void strays_done(struct strays *s)
{
        pthread_mutex_destroy(&s->lock);
}

int64_t strays_refused(struct strays *s, const char *peer, struct wire_str topic, int32_t partition,
                       int64_t now_ms)
{
        uint64_t who = hash_of(peer, topic, partition);
        struct stray *slot;
        int64_t refused_ms;

        pthread_mutex_lock(&s->lock);
        slot = slot_of(s, who, now_ms);
        if (slot->who != who || now_ms - slot->last_ms >= FORGET_MS)
                *slot = (struct stray){.who = who, .first_ms = now_ms};
        slot->last_ms = now_ms;
        refused_ms = now_ms - slot->first_ms;
        if (refused_ms >= PATIENCE_MS)
                s->seen_ms = now_ms;
        pthread_mutex_unlock(&s->lock);
        return refused_ms;
}

bool strays_any(const struct strays *s, int64_t now_ms)
{
        return now_ms - s->seen_ms < FORGET_MS;
}

bool strays_take(struct strays *s, const char *peer, struct wire_str topic, int32_t partition, int64_t now_ms)
{
        uint64_t who = hash_of(peer, topic, partition);
        struct stray *slot;
        bool astray;

        pthread_mutex_lock(&s->lock);
        slot = slot_of(s, who, now_ms);
        astray = slot->who == who && now_ms - slot->last_ms < FORGET_MS &&
                 slot->last_ms - slot->first_ms >= PATIENCE_MS;
        if (astray)
                *slot = (struct stray){0};
        pthread_mutex_unlock(&s->lock);
        return astray;
}
