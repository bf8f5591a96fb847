/* See age_core.h. Pure. */
#include "log/age_core.h"

#include <assert.h>

/* A file may be written after the clock was read, and a file server has a clock of its own. */
#define FILE_TOLERANCE_MS INT64_C(3600000)

static bool is_credible(struct age_limit limit, int64_t newest_ms)
{
        return newest_ms >= 0 && newest_ms <= limit.latest_ms;
}

bool age_timestamp_is_young(struct age_limit limit, int64_t newest_ms)
{
        assert(limit.cutoff_ms <= limit.latest_ms);
        return is_credible(limit, newest_ms) && newest_ms >= limit.cutoff_ms;
}

enum age age_of_segment(struct age_limit limit, int64_t newest_ms, int64_t written_ms)
{
        /* The file may have been written by a clock that was behind, or restored without its time. */
        if (age_timestamp_is_young(limit, newest_ms))
                return AGE_YOUNG;
        /* The clock was ahead when the file was written. Waiting for that time could fill the disk. */
        if (written_ms - FILE_TOLERANCE_MS > limit.latest_ms)
                return is_credible(limit, newest_ms) ? AGE_OLD : AGE_UNKNOWN;
        /* Old and future timestamps say nothing about how long consumers have had the records. */
        return written_ms < limit.cutoff_ms ? AGE_OLD : AGE_YOUNG;
}
