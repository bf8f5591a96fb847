/* Keeps a string of a message for longer than the message's buffer. Pure. */
#pragma once

#include "wire/types.h"

/* Writes as much of @s as fits @size bytes, which is at least 1, and a NUL. Null becomes the empty string. */
static inline void wire_str_copy(char *to, size_t size, struct wire_str s)
{
        size_t n = s.len > 0 ? MIN((size_t)s.len, size - 1) : 0;

        if (n > 0)
                memcpy(to, s.data, n);
        to[n] = '\0';
}
