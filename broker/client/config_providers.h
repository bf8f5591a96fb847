/* A properties file whose values may refer to Kafka's file, directory and environment variable configuration
 * providers (KIP-297, KIP-421, KIP-887). Any thread. -EINVAL with a reason. */
#pragma once

#include <jansson.h>

#include "base/arena.h"
#include "base/reason.h"

/* The name of the file provider through which derived client settings refer to server.properties.
 * Like Kafka, it reads that file as ISO 8859-1. Every other file is UTF-8. */
#define SERVER_PROPERTIES_PROVIDER "broker"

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
        /* To resolve references as another process does. NULL: those of this process. */
        const json_t *environment;
        const char *directory;
        int n_references; /* resolved so far, which is limited */
};

/* The bytes of a text file, without a byte order mark. */
int property_read_text(const char *path, struct arena *arena, char **ret, struct reason *why) must_check;

/* Sets `last`. */
int property_file_load(struct property_file *f, const char *path, struct reason *why) must_check;
/* The last value of @key, with its references replaced; NULL if the key is absent. */
int property_file_get(struct property_file *f, const char *key, char **ret, struct reason *why) must_check;
