/* The topics that a broker's stop makes unavailable or unwritable, as the controller last reported them.
 * A plain value that may be copied; zeroed means unknown. Any thread. */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define AFFECTED_NAMES_BYTES 32768

struct affected_topics {
        bool known;      /* false if no controller responded, or it does not report them */
        int32_t omitted; /* topics whose names did not fit */
        /* Space-separated; topic names contain no spaces. */
        char unavailable[AFFECTED_NAMES_BYTES], unwritable[AFFECTED_NAMES_BYTES];
};

/* Adds @name to the unwritable or else the unavailable topics, or counts it if that list is full. */
void affected_topics_add(struct affected_topics *t, const char *name, bool is_readable);
/* Reads the member affected_topics of @parent. A missing or malformed member yields unknown. */
void affected_topics_from_json(const json_t *parent, struct affected_topics *ret);
/* The value of that member: JSON null if unknown, NULL if out of memory. */
json_t *affected_topics_to_json(const struct affected_topics *t);
