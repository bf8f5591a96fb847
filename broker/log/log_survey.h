/* Lists the replicas in a log directory without opening or changing it. It reads no segment, so a copy of the
 * directory may omit them. Any thread. */
#pragma once

#include "base/uuid.h"

struct surveyed_log {
        char topic[256];
        int32_t partition;
        struct uuid topic_id; /* zero: not stored, or unreadable */
        int32_t leader_epoch; /* the last one; -1 in the same cases */
};

/* A negative result of @fn ends the survey. -errno if @dir cannot be listed. */
int log_survey(const char *dir, int (*fn)(const struct surveyed_log *log, void *userdata), void *userdata)
        must_check;
