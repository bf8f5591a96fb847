/* Why something failed, as a sentence for an operator. It never contains a secret. */
#pragma once

#include <errno.h>
#include <stdio.h>

struct reason {
        char text[768];
};

/* Formats the reason and yields -EINVAL. */
#define reason_set(why, ...) ((void)!snprintf((why)->text, sizeof((why)->text), __VA_ARGS__), -EINVAL)
