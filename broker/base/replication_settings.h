/* The settings of a topic that acknowledgements, elections and stops depend on. They are resolved in
 * mirror/effective_core.h. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct replication_settings {
        int32_t min_isr;
        bool min_isr_unknown; /* it is only the last value, or a default */
        bool sets_min_isr;    /* the topmost layer does */
        bool unclean;
        const char *invalid; /* a key with an invalid value in the topmost layer, or NULL */
};
