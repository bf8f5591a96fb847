/* A properties file whose values may refer to Kafka's file, directory and environment variable configuration
 * providers (KIP-297, KIP-421, KIP-887). Any thread. -EINVAL with a reason. */
#pragma once

#include "base/arena.h"
#include "base/reason.h"

struct property {
        const char *key, *value;
        struct property *earlier;
};

/* Everything that the functions below return lives in `arena`. */
struct property_file {
        struct arena *arena;
        struct property *last;
        /* Reads the files that providers name. Tests replace property_read_text(). */
        int (*read)(const char *path, struct arena *arena, char **ret, struct reason *why);
};

/* A text file as UTF-8. One that is not valid UTF-8 is read as ISO 8859-1, as Java reads properties. */
int property_read_text(const char *path, struct arena *arena, char **ret, struct reason *why) must_check;

/* Sets `last`. */
int property_file_load(struct property_file *f, const char *path, struct reason *why) must_check;
/* The last value of @key, with its references replaced; NULL if the key is absent. */
int property_file_get(const struct property_file *f, const char *key, char **ret, struct reason *why)
        must_check;
