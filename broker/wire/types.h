/* The C types that wire messages are made of. Strings, bytes and records are slices of the request buffer
 * (decode) or of caller's memory (encode); arrays live in the request's arena. Nothing here is owned. */
#pragma once

#include <stdint.h>
#include <string.h>

#include "base/uuid.h"

struct wire_str {
        const char *data; /* not NUL-terminated */
        int32_t len;      /* -1: null */
};

struct wire_bytes { /* bytes and records */
        const uint8_t *data;
        int32_t len; /* -1: null */
};

/* Field of a message struct: an array of @type. n == -1: null. */
#define WIRE_ARRAY(type)                                                                                     \
        struct {                                                                                             \
                type *items;                                                                                 \
                int32_t n;                                                                                   \
        }

#define WIRE_NULL_STR   ((struct wire_str){.data = NULL, .len = -1})
#define WIRE_NULL_BYTES ((struct wire_bytes){.data = NULL, .len = -1})

static inline struct wire_str wire_str(const char *s)
{
        return s ? (struct wire_str){.data = s, .len = (int32_t)strlen(s)} : WIRE_NULL_STR;
}

static inline bool wire_str_equal(struct wire_str a, const char *s)
{
        return a.len >= 0 && (size_t)a.len == strlen(s) && memcmp(a.data, s, (size_t)a.len) == 0;
}

/* Byte order. Null sorts before the empty string. */
static inline int wire_str_compare(struct wire_str a, struct wire_str b)
{
        int order = a.len > 0 && b.len > 0 ? memcmp(a.data, b.data, (size_t)MIN(a.len, b.len)) : 0;

        return order != 0 ? order : (a.len > b.len) - (a.len < b.len);
}

static inline bool wire_str_same(struct wire_str a, struct wire_str b)
{
        return a.len == b.len && wire_str_compare(a, b) == 0;
}

static inline struct wire_str wire_bytes_as_str(struct wire_bytes b)
{
        return (struct wire_str){.data = (const char *)b.data, .len = b.len};
}

static inline struct wire_bytes wire_str_as_bytes(struct wire_str s)
{
        return (struct wire_bytes){.data = (const uint8_t *)s.data, .len = s.len};
}
