#include "group/pending.h"

#include <errno.h>

#include "wire/cursor.h"

#define PENDING_OVERHEAD_BYTES 64

struct pending_offset {
        struct wire_bytes value;
        struct group *group; /* NULL if the key is not an offset's */
        uint64_t sequence;   /* orders the offsets of different transactions */
};

static void drop(struct shard *s, struct map *held, const void *key, size_t key_len)
{
        struct pending_offset *p = map_remove(held, key, key_len);

        if (!p)
                return;
        s->env->bytes -= PENDING_OVERHEAD_BYTES + (int64_t)key_len + p->value.len;
        if (p->group)
                p->group->n_pending--;
        free(p);
}

static struct group *group_of(struct shard *s, struct wire_bytes key)
{
        struct offset_commit_key k;

        if (key.len < 2 || load_be16(key.data) > RECORD_OFFSET ||
            wire_decode(&offset_commit_key_wire, 0, key.data + 2, (size_t)key.len - 2, &s->scratch, &k) < 0)
                return NULL;
        return group_get(s, k.group);
}

void pending_add(struct shard *s, int64_t producer_id, struct wire_bytes key, struct wire_bytes value)
{
        struct map *held = map_get_int(s->transactions, producer_id);
        struct pending_offset *p;

        if (!held) {
                held = map_new();
                if (held && map_put_int(s->transactions, producer_id, held) < 0)
                        held = map_free(held);
        }
        if (!shard_checked(s, held) || value.len <= 0)
                return;
        drop(s, held, key.data, (size_t)key.len);
        p = shard_checked(s, malloc(sizeof(*p) + (size_t)value.len));
        if (!p || !shard_put(s, held, wire_bytes_as_str(key), p)) {
                free(p);
                return;
        }
        *p = (struct pending_offset){{memcpy(p + 1, value.data, (size_t)value.len), value.len},
                                     group_of(s, key),
                                     s->n_pending_added++};
        if (p->group)
                p->group->n_pending++;
        s->env->bytes += PENDING_OVERHEAD_BYTES + key.len + value.len;
}

/* Drops the offsets for @key that were added before the @sequence-th. */
static void drop_earlier(struct shard *s, struct wire_bytes key, uint64_t sequence)
{
        map_for_each (struct map, held, s->transactions) {
                const struct pending_offset *p = map_get(held, key.data, (size_t)key.len);

                if (p && p->sequence < sequence)
                        drop(s, held, key.data, (size_t)key.len);
        }
}

void pending_supersede(struct shard *s, struct wire_bytes key)
{
        drop_earlier(s, key, UINT64_MAX);
}

int pending_end(struct shard *s, int64_t producer_id, bool commit)
{
        struct map *held = map_remove_int(s->transactions, producer_id);
        struct pending_offset *p;
        size_t cursor = 0, len;
        const void *data;
        int r = 0;

        while (held && map_next(held, &cursor, &data, &len, (void **)&p)) {
                const struct wire_bytes key = {data, (int32_t)len};
                struct group *g = p->group;

                if (commit)
                        drop_earlier(s, key, p->sequence);
                if (commit && shard_apply_record(s, key, p->value, 0) < 0)
                        r = -EBADMSG;
                drop(s, held, data, len);
                group_free_if_unused(g);
        }
        map_free(held);
        return r;
}

bool pending_has(struct shard *s, struct wire_str group_id, struct wire_str topic, int32_t partition)
{
        struct wire_bytes key;

        if (map_count(s->transactions) == 0)
                return false;
        key = shard_encode(s, RECORD_OFFSET, &offset_commit_key_wire, 0,
                           &(struct offset_commit_key){group_id, topic, partition});
        map_for_each (struct map, held, s->transactions)
                if (!s->failed && map_get(held, key.data, (size_t)key.len))
                        return true;
        return false;
}

void pending_delete(struct shard *s, struct wire_str group_id, const struct map *topics)
{
        map_for_each (struct map, held, s->transactions) {
                struct offset_commit_key k;
                size_t cursor = 0, len;
                const void *key;
                void *value;

                while (map_next(held, &cursor, &key, &len, &value)) {
                        if (load_be16(key) != RECORD_OFFSET ||
                            wire_decode(&offset_commit_key_wire, 0, (const uint8_t *)key + 2, len - 2,
                                        &s->scratch, &k) < 0)
                                continue;
                        if (group_id.len >= 0 ? wire_str_same(k.group, group_id)
                                              : find_named(topics, k.topic) != NULL)
                                shard_write(s, RECORD_OFFSET, &k, NULL, 0); /* which supersedes it */
                }
        }
}

void pending_free(struct shard *s)
{
        size_t cursor = 0;
        const void *key;
        void *held;

        while (s->transactions && map_next(s->transactions, &cursor, &key, NULL, &held)) {
                int64_t producer_id;

                memcpy(&producer_id, key, sizeof(producer_id));
                pending_end(s, producer_id, false);
        }
        s->transactions = map_free(s->transactions);
}
