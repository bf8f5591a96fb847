/* Whether a segment is older than a limit, such as retention.ms. Pure.
 *
 * A segment's age counts from when this broker stored its last record, which is its file's modification time.
 * Producers choose the records' timestamps, so these never shorten its life. They can lengthen it, because
 * the broker's clock may have been behind when it wrote the file. A time in the future is evidently wrong,
 * and is ignored. All times are milliseconds since 1970. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct age_limit {
        int64_t cutoff_ms; /* a segment whose times lie before it is old */
        int64_t latest_ms; /* the present by the latest clock that the broker knows */
};

enum age {
        AGE_YOUNG,
        AGE_OLD,
        AGE_UNKNOWN, /* the segment has no time that is not in the future */
};

/* Whether a segment whose largest timestamp is @newest_ms (-1: none) is young, whenever it was written. */
bool age_timestamp_is_young(struct age_limit limit, int64_t newest_ms);
enum age age_of_segment(struct age_limit limit, int64_t newest_ms, int64_t written_ms);
