/* Zeroed memory for objects that live as long as one request. Release it with free(). NULL: out of memory. */
#pragma once

#include <stdlib.h>
#include <string.h>

#define ZALLOC_CACHED_BYTES 1024 /* the largest size in glibc's cache per thread */

/* Before glibc 2.41, calloc() bypasses that cache. The compiler would turn malloc() and memset() into it. */
static inline void *zalloc(size_t bytes)
{
        void *p;

        if (bytes > ZALLOC_CACHED_BYTES)
                return calloc(1, bytes);
        p = malloc(bytes);
        if (p)
                explicit_bzero(p, bytes);
        return p;
}
