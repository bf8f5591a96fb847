/* Open addressing with linear probing; the hash is SipHash-2-4 with 128 bits of output. A table that grows
 * exists twice for a moment, so the keys are spread over several, which grow one at a time. */
#include "log/key_offsets_core.h"

#include <endian.h>
#include <errno.h>
#include <string.h>

#define N_TABLES    16u
#define FIRST_SLOTS 16u

struct __attribute__((packed, aligned(4))) slot {
        uint64_t hash[2];
        uint32_t distance; /* from the first offset, + 1; 0: free */
};

struct table {
        size_t n_slots, n;
        struct slot *slots;
};

struct key_offsets {
        uint64_t secret[2];
        int64_t first_offset; /* -1: there is no key yet */
        size_t max_slots;     /* of one table */
        struct table tables[N_TABLES];
};

/* --- the hash --- */

static uint64_t rotate(uint64_t v, int bits)
{
        return v << bits | v >> (64 - bits);
}

static void sip_rounds(uint64_t v[4], int n)
{
        while (n-- > 0) {
                v[0] += v[1];
                v[2] += v[3];
                v[1] = rotate(v[1], 13) ^ v[0];
                v[3] = rotate(v[3], 16) ^ v[2];
                v[0] = rotate(v[0], 32);
                v[2] += v[1];
                v[0] += v[3];
                v[1] = rotate(v[1], 17) ^ v[2];
                v[3] = rotate(v[3], 21) ^ v[0];
                v[2] = rotate(v[2], 32);
        }
}

static void sip_word(uint64_t v[4], uint64_t word)
{
        v[3] ^= word;
        sip_rounds(v, 2);
        v[0] ^= word;
}

static void sip_hash(const uint64_t secret[2], const uint8_t *p, size_t len, uint64_t ret[2])
{
        uint64_t v[4] = {secret[0] ^ UINT64_C(0x736f6d6570736575),
                         secret[1] ^ UINT64_C(0x646f72616e646f6d) ^ 0xee,
                         secret[0] ^ UINT64_C(0x6c7967656e657261), secret[1] ^ UINT64_C(0x7465646279746573)};
        uint64_t word, last = (uint64_t)len << 56;

        for (; len >= 8; p += 8, len -= 8) {
                memcpy(&word, p, 8);
                sip_word(v, le64toh(word));
        }
        for (size_t i = 0; i < len; i++)
                last |= (uint64_t)p[i] << (8 * i);
        sip_word(v, last);
        v[2] ^= 0xee;
        sip_rounds(v, 4);
        ret[0] = v[0] ^ v[1] ^ v[2] ^ v[3];
        v[1] ^= 0xdd;
        sip_rounds(v, 4);
        ret[1] = v[0] ^ v[1] ^ v[2] ^ v[3];
}

/* --- the table --- */

struct key_offsets *key_offsets_new(size_t max_bytes, const uint64_t secret[2])
{
        cleanup_with(key_offsets_freep) struct key_offsets *m = calloc(1, sizeof(*m));

        if (!m)
                return NULL;
        memcpy(m->secret, secret, sizeof(m->secret));
        m->first_offset = -1;
        m->max_slots = MIN(MAX(max_bytes / (N_TABLES + 1) / sizeof(struct slot), (size_t)FIRST_SLOTS),
                           (size_t)UINT32_MAX);
        for (struct table *t = m->tables; t < m->tables + N_TABLES; t++) {
                *t = (struct table){.n_slots = FIRST_SLOTS,
                                    .slots = calloc(FIRST_SLOTS, sizeof(struct slot))};
                if (!t->slots)
                        return NULL;
        }
        return TAKE_PTR(m);
}

struct key_offsets *key_offsets_free(struct key_offsets *m)
{
        for (size_t i = 0; m && i < N_TABLES; i++)
                free(m->tables[i].slots);
        free(m);
        return NULL;
}

/* Where the hash is, or the free slot where it would be. */
static struct slot *find(const struct table *t, uint64_t first, uint64_t second)
{
        size_t i = (size_t)((first >> 32) * t->n_slots >> 32);

        while (t->slots[i].distance != 0 && (t->slots[i].hash[0] != first || t->slots[i].hash[1] != second))
                i = i + 1 < t->n_slots ? i + 1 : 0;
        return &t->slots[i];
}

static int grow(struct table *t, size_t max_slots)
{
        struct table grown = {.n_slots = MIN(t->n_slots * 2, max_slots), .n = t->n};

        if (t->n_slots == max_slots)
                return -ENOSPC;
        grown.slots = calloc(grown.n_slots, sizeof(*grown.slots));
        if (!grown.slots)
                return -ENOMEM;
        for (const struct slot *s = t->slots; s < t->slots + t->n_slots; s++)
                if (s->distance != 0)
                        *find(&grown, s->hash[0], s->hash[1]) = *s;
        free(t->slots);
        *t = grown;
        return 0;
}

int key_offsets_put(struct key_offsets *m, const void *key, size_t len, int64_t offset)
{
        uint64_t hash[2];
        struct table *t;
        struct slot *s;

        if (m->first_offset < 0)
                m->first_offset = offset;
        if (offset - m->first_offset >= UINT32_MAX)
                return -ENOSPC;
        sip_hash(m->secret, key, len, hash);
        t = &m->tables[hash[1] % N_TABLES];
        s = find(t, hash[0], hash[1]);
        if (s->distance == 0 && t->n >= t->n_slots * 17 / 20) {
                int r = grow(t, m->max_slots);

                if (r < 0)
                        return r;
                s = find(t, hash[0], hash[1]);
        }
        t->n += s->distance == 0;
        *s = (struct slot){.hash = {hash[0], hash[1]}, .distance = (uint32_t)(offset - m->first_offset + 1)};
        return 0;
}

int64_t key_offsets_get(const struct key_offsets *m, const void *key, size_t len)
{
        uint32_t distance;
        uint64_t hash[2];

        sip_hash(m->secret, key, len, hash);
        distance = find(&m->tables[hash[1] % N_TABLES], hash[0], hash[1])->distance;
        return distance > 0 ? m->first_offset + distance - 1 : -1;
}
