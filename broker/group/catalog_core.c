#include "group/catalog.h"

#include <assert.h>
#include <errno.h>

struct catalog *catalog_new(uint64_t version)
{
        struct catalog *c = calloc(1, sizeof(*c));

        if (!c)
                return NULL;
        *c = (struct catalog){.version = version, .by_name = map_new(), .by_id = map_new()};
        return c->by_name && c->by_id ? c : catalog_free(c);
}

struct catalog *catalog_free(struct catalog *c)
{
        if (!c)
                return NULL;
        map_free(c->by_name);
        map_free(c->by_id);
        buf_done(&c->by_serial);
        arena_done(&c->arena);
        free(c);
        return NULL;
}

int catalog_add(struct catalog *c, const struct catalog_topic *t)
{
        struct catalog_topic *copy = arena_alloc(&c->arena, 1, sizeof(*copy));
        const char *name = arena_strndup(&c->arena, t->name.data, (size_t)t->name.len);
        int r;

        if (!copy || !name)
                return -ENOMEM;
        *copy = *t;
        copy->name.data = name;
        copy->serial = c->version << 32 | map_count(c->by_name);
        r = buf_append(&c->by_serial, &copy, sizeof(struct catalog_topic *))
                    ?: map_set(c->by_name, name, (size_t)t->name.len, copy, NULL);
        return r < 0 ? r : map_set(c->by_id, &t->id, sizeof(t->id), copy, NULL);
}

const struct catalog_topic *catalog_find(const struct catalog *c, struct wire_str name)
{
        return name.len > 0 ? map_get(c->by_name, name.data, (size_t)name.len) : NULL;
}

const struct catalog_topic *catalog_find_id(const struct catalog *c, const struct uuid *id)
{
        return map_get(c->by_id, id, sizeof(*id));
}

bool catalog_has_partition(const struct catalog *c, struct wire_str topic, int32_t partition)
{
        const struct catalog_topic *t = catalog_find(c, topic);

        return t && partition >= 0 && partition < t->n_partitions;
}

static struct catalog_topic **in_order(const struct catalog *c, size_t *ret_n)
{
        *ret_n = c->by_serial.len / sizeof(struct catalog_topic *);
        return (struct catalog_topic **)c->by_serial.data;
}

static int compare_serials(const void *left, const void *right)
{
        const struct catalog_topic *a = *(struct catalog_topic *const *)left,
                                   *b = *(struct catalog_topic *const *)right;

        return (a->serial > b->serial) - (a->serial < b->serial);
}

void catalog_inherit(struct catalog *c, const struct catalog *before)
{
        size_t n;
        struct catalog_topic **all = in_order(c, &n);

        assert(c->version > before->version);
        for (size_t i = 0; i < n; i++) {
                const struct catalog_topic *old = catalog_find(before, all[i]->name);

                if (old && uuid_equal(&old->id, &all[i]->id))
                        all[i]->serial = old->serial;
        }
        if (n > 0)
                qsort(all, n, sizeof(struct catalog_topic *), compare_serials);
}

const struct catalog_topic *catalog_after(const struct catalog *c, uint64_t serial)
{
        size_t n, low = 0;
        struct catalog_topic **all = in_order(c, &n);

        for (size_t high = n; low < high;) {
                size_t middle = low + (high - low) / 2;

                if (all[middle]->serial > serial)
                        high = middle;
                else
                        low = middle + 1;
        }
        return low < n ? all[low] : NULL;
}
