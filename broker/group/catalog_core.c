#include "group/catalog.h"

#include <errno.h>

#include "group/regex.h"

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
        r = map_set(c->by_name, name, (size_t)t->name.len, copy, NULL);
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

int catalog_match(const struct catalog *c, struct wire_str regex, struct map *matches)
{
        cleanup_with(regex_freep) struct regex *re = NULL;
        int r = regex_new(regex, &re);

        if (r < 0 || !matches)
                return r;
        map_for_each (struct catalog_topic, t, c->by_name) {
                r = regex_matches(re, t->name);
                if (r > 0)
                        r = map_set(matches, t->name.data, (size_t)t->name.len, t, NULL);
                if (r < 0)
                        return r;
        }
        return 0;
}
