/* The cluster's topics as the group coordinator sees them: a snapshot that is replaced as a whole.
 * Not thread-safe. */
#pragma once

#include "base/arena.h"
#include "base/buf.h"
#include "base/map.h"
#include "wire/types.h"

struct catalog_topic {
        struct wire_str name;
        struct uuid id;
        int32_t n_partitions;
        uint64_t serial; /* set by the catalog; a topic that has appeared later has a higher one */
};

struct catalog {
        uint64_t version; /* never 0 */
        struct map *by_name, *by_id;
        struct buf by_serial; /* of struct catalog_topic *, ascending */
        struct arena arena;
};

struct catalog *catalog_new(uint64_t version); /* NULL on out of memory */
struct catalog *catalog_free(struct catalog *c);
DEFINE_FREEP(struct catalog, catalog_free)
int catalog_add(struct catalog *c, const struct catalog_topic *t) must_check; /* copies @t; -ENOMEM */
const struct catalog_topic *catalog_find(const struct catalog *c, struct wire_str name);
const struct catalog_topic *catalog_find_id(const struct catalog *c, const struct uuid *id);
bool catalog_has_partition(const struct catalog *c, struct wire_str topic, int32_t partition);

/* Gives the topics that @before has too the serials that they have there. Call it last. */
void catalog_inherit(struct catalog *c, const struct catalog *before);
/* The topic with the lowest serial above @serial, or NULL. */
const struct catalog_topic *catalog_after(const struct catalog *c, uint64_t serial);
