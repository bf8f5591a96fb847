#include "replica/partition_table.h"

#include <errno.h>

#define BLOCK_PARTITIONS 32U

struct block {
        struct partition *partitions[BLOCK_PARTITIONS];
};

struct block_key {
        struct uuid id;
        uint32_t number;
};
_Static_assert(sizeof(struct block_key) == sizeof(struct uuid) + sizeof(uint32_t), "a key has no padding");

static struct block_key key_of(const struct uuid *id, int32_t index)
{
        return (struct block_key){.id = *id, .number = (uint32_t)index / BLOCK_PARTITIONS};
}

static struct block *find_block(const struct partition_table *t, const struct block_key *key)
{
        return t->blocks ? map_get(t->blocks, key, sizeof(*key)) : NULL;
}

static struct partition **place_in(struct block *b, int32_t index)
{
        return &b->partitions[(uint32_t)index % BLOCK_PARTITIONS];
}

struct partition *partition_table_get(const struct partition_table *t, const struct uuid *id, int32_t index)
{
        struct block_key key = key_of(id, index);
        struct block *b = find_block(t, &key);

        return b ? *place_in(b, index) : NULL;
}

int partition_table_set(struct partition_table *t, const struct uuid *id, int32_t index, struct partition *p)
{
        struct block_key key = key_of(id, index);
        struct block *b = find_block(t, &key);

        if (!t->blocks)
                t->blocks = map_new();
        if (!t->blocks)
                return -ENOMEM;
        if (!b) {
                b = calloc(1, sizeof(*b));
                if (!b || map_put(t->blocks, &key, sizeof(key), b) < 0) {
                        free(b);
                        return -ENOMEM;
                }
        }
        *place_in(b, index) = p;
        return 0;
}

void partition_table_remove(struct partition_table *t, const struct uuid *id, int32_t index)
{
        struct block_key key = key_of(id, index);
        struct block *b = find_block(t, &key);

        if (!b)
                return;
        *place_in(b, index) = NULL;
        for (size_t i = 0; i < BLOCK_PARTITIONS; i++)
                if (b->partitions[i])
                        return;
        free(map_remove(t->blocks, &key, sizeof(key)));
}

void partition_table_done(struct partition_table *t)
{
        map_for_each (struct block, b, t->blocks)
                free(b);
        t->blocks = map_free(t->blocks);
}
