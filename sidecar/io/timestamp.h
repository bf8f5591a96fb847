/* Parses RFC 3339 timestamps, as Kubernetes writes them. It reads no clock. */
#pragma once

#include <stdint.h>

#include "base/util.h"

/* Milliseconds since 1970, without the fraction of a second. -EINVAL leaves *@ret_ms unchanged. */
int parse_timestamp(const char *text, int64_t *ret_ms) must_check;
