/* The cluster's topics as the group coordinator sees them: a snapshot that is replaced as a whole.
 * Not thread-safe. */
#pragma once

#include "base/arena.h"
#include "base/map.h"
#include "wire/types.h"

struct catalog_topic {
        struct wire_str name;
        struct uuid id;
        int32_t n_partitions;
};

struct catalog {
        uint64_t version; /* never 0 */
        struct map *by_name, *by_id;
        struct arena arena;
};

struct catalog *catalog_new(uint64_t version); /* NULL on out of memory */
struct catalog *catalog_free(struct catalog *c);
DEFINE_FREEP(struct catalog, catalog_free)
int catalog_add(struct catalog *c, const struct catalog_topic *t) must_check; /* copies @t; -ENOMEM */
const struct catalog_topic *catalog_find(const struct catalog *c, struct wire_str name);
const struct catalog_topic *catalog_find_id(const struct catalog *c, const struct uuid *id);
bool catalog_has_partition(const struct catalog *c, struct wire_str topic, int32_t partition);

/* Adds the topics whose whole name matches @regex to @matches, by name. With @matches NULL, only checks the
 * syntax. -EINVAL: invalid, too long or too expensive to evaluate; -ENOMEM. */
int catalog_match(const struct catalog *c, struct wire_str regex, struct map *matches) must_check;
