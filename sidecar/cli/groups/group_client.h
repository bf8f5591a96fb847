/* Requests about consumer groups. Responses live until cluster_close(). Functions return a negative errno for
 * cluster_fail(). Main thread. */
#pragma once

#include "cli/kafka/cluster.h"

#define OFFSET_UNKNOWN     (-1)
#define TIMESTAMP_LATEST   (-1)
#define TIMESTAMP_EARLIEST (-2)

/* Records the message for cluster_fail(), and returns an error that exits with CLI_FAILED. */
int group_fail(struct cluster *c, const char *format, ...) printf_like(2, 3);
/* Sleeps briefly, unless @deadline_ms has passed. */
bool group_may_retry(int64_t deadline_ms);

struct group_query {
        int16_t key, max_version;
        const void *body;
        int16_t (*error_of)(const void *response);
};
/* Sends a request to the group's coordinator, and follows it through moves until --timeout.
 * -ENOENT: the group does not exist. */
int group_ask(struct cluster *c, const char *group, const struct group_query *q, void **ret) must_check;

struct offset_lookup {
        struct wire_str topic; /* NUL-terminated */
        int32_t partition;
        bool answered;
        int64_t offset; /* OFFSET_UNKNOWN if unanswered, or if no record is that recent */
};
int group_compare_partitions(const void *left, const void *right); /* of lookups, for qsort() */
/* ListOffsets for sorted @items. Partitions whose leader does not answer stay unanswered. */
int group_look_up_offsets(struct cluster *c, int64_t timestamp, struct offset_lookup *items, size_t n)
        must_check;
