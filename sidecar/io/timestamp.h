/* Parses RFC 3339 timestamps. It reads no clock. */
#pragma once

#include <stdint.h>

#include "base/util.h"

/* Milliseconds since 1970. The seconds, the whole time of day and the zone, which defaults to UTC, may be
 * omitted. -EINVAL leaves *@ret_ms unchanged. */
int parse_timestamp(const char *text, int64_t *ret_ms) must_check;
