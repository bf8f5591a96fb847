/* Open addressing with linear probing; the hash is SipHash-2-4 with 128 bits of output. */
#include "log/key_offsets_core.h"

#include <endian.h>
#include <errno.h>
#include <string.h>

#define FIRST_SLOTS 256u

struct slot {
        uint64_t hash[2];
        int64_t offset; /* + 1; 0: free */
};

struct key_offsets {
        uint64_t secret[2];
        size_t max_slots, n_slots, n; /* both sizes are powers of two */
        struct slot *slots;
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
        m->n_slots = m->max_slots = FIRST_SLOTS;
        while (m->max_slots * 2 * sizeof(struct slot) <= max_bytes)
                m->max_slots *= 2;
        m->slots = calloc(m->n_slots, sizeof(*m->slots));
        return m->slots ? TAKE_PTR(m) : NULL;
}

struct key_offsets *key_offsets_free(struct key_offsets *m)
{
        if (m)
                free(m->slots);
        free(m);
        return NULL;
}

/* Where @hash is, or the free slot where it would be. */
static struct slot *find(struct slot *slots, size_t n, const uint64_t hash[2])
{
        size_t i = (size_t)hash[0] & (n - 1);

        while (slots[i].offset != 0 && (slots[i].hash[0] != hash[0] || slots[i].hash[1] != hash[1]))
                i = (i + 1) & (n - 1);
        return &slots[i];
}

static int grow(struct key_offsets *m)
{
        struct slot *grown;

        if (m->n_slots == m->max_slots)
                return -ENOSPC;
        grown = calloc(m->n_slots * 2, sizeof(*grown));
        if (!grown)
                return -ENOMEM;
        for (size_t i = 0; i < m->n_slots; i++)
                if (m->slots[i].offset != 0)
                        *find(grown, m->n_slots * 2, m->slots[i].hash) = m->slots[i];
        free(m->slots);
        m->slots = grown;
        m->n_slots *= 2;
        return 0;
}

int key_offsets_put(struct key_offsets *m, const void *key, size_t len, int64_t offset)
{
        uint64_t hash[2];
        struct slot *s;
        int r;

        sip_hash(m->secret, key, len, hash);
        s = find(m->slots, m->n_slots, hash);
        if (s->offset == 0 && m->n >= m->n_slots / 4 * 3) {
                r = grow(m);
                if (r < 0)
                        return r;
                s = find(m->slots, m->n_slots, hash);
        }
        m->n += s->offset == 0;
        *s = (struct slot){.hash = {hash[0], hash[1]}, .offset = offset + 1};
        return 0;
}

int64_t key_offsets_get(const struct key_offsets *m, const void *key, size_t len)
{
        uint64_t hash[2];

        sip_hash(m->secret, key, len, hash);
        return find(m->slots, m->n_slots, hash)->offset - 1;
}
