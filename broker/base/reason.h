/* Why something failed, as a sentence for an operator. It never contains a secret. */
#pragma once

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/util.h"

struct reason {
        char text[768];
};

static inline printf_like(2, 3) void reason_format(struct reason *why, const char *format, ...)
{
        va_list args;

        va_start(args, format);
        (void)vsnprintf(why->text, sizeof(why->text), format, args);
        va_end(args);
}

/* Formats the reason, truncated if necessary, and yields -EINVAL. */
#define reason_set(why, ...) (reason_format((why), __VA_ARGS__), -EINVAL)
