/* Whether a starting broker has received all partitions, which can take several UpdateMetadata requests.
 * Pure. Once the list is proven complete, it stays so: later requests only change it. */
#pragma once

#include "wire/update_metadata.h"

/* Zeroed: nothing has arrived. */
struct filling {
        bool expects_topics; /* the broker has logs, or has received partitions */
        bool is_complete;
        int64_t assumed_ms; /* from when the list counts as complete without proof; 0: never */
};

/* A request with @n_partitions has been applied. @backlog: enum metadata_backlog. */
void filling_note_update(struct filling *f, int8_t backlog, int64_t n_partitions, int64_t now_ms);
bool filling_is_complete(const struct filling *f, int64_t now_ms);
