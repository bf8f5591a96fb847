/* The times by which age_core.h judges a segment. Any thread, unless a function says otherwise. */
#pragma once

#include "log/age_core.h"
#include "log/segment.h"

/* The modification time of its log file. -errno. */
int segment_written_ms(const struct segment *s, int64_t *ret) must_check;
/* Gives @to, which has been written to replace @from, the modification time of @from. If that fails, its
 * records only stay longer. */
void segment_inherit_age(const struct segment *from, const struct segment *to);
/* Whether @s is older than @span_ms at @now_ms. @active: it is the log's last segment. It needs the
 * partition's lock, and returns the errors of a read. */
int segment_age(struct segment *s, bool active, int64_t now_ms, int64_t span_ms, enum age *ret) must_check;
