/* Comparators for qsort() and bsearch(). */
#pragma once

#include <stdint.h>

static inline int compare_int32(const void *a, const void *b)
{
        const int32_t x = *(const int32_t *)a, y = *(const int32_t *)b;

        return (x > y) - (x < y);
}

static inline int compare_int64(const void *a, const void *b)
{
        const int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

        return (x > y) - (x < y);
}
