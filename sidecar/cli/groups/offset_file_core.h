/* The CSV of Kafka's `kafka-consumer-groups --export`, also as a spreadsheet saves it. Pure.
 *
 * A row is "topic,partition,offset", or has a group in front if several groups were exported. */
#pragma once

#include "base/buf.h"
#include "base/reason.h"

struct offset_row {
        const char *topic;
        int32_t partition;
        int64_t offset;
};

/* Appends the `struct offset_row`s of @group to @out, sorted and each partition once. They point into @text,
 * which is changed. -EINVAL and @why, also if there is no such row. */
int offset_file_parse(char *text, const char *group, struct buf *out, struct reason *why) must_check;
