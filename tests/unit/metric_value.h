/* What /metrics shows, for unit tests; behind cmocka's header. */
#pragma once

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/metrics.h"

/* @row: the name, with the labels in braces if there are any. -1: there is no such row. */
static inline int64_t metric_value(const char *row)
{
        cleanup_with(buf_donep) struct buf text = {0};
        char begins[1024];
        const char *at;

        (void)snprintf(begins, sizeof(begins), "\n%s ", row);
        assert_int_equal(metrics_print(true, &text), 0);
        at = strstr(buf_cstr(&text), begins);
        return at ? strtoll(at + strlen(begins), NULL, 10) : -1;
}
