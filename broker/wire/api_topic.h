/* A topic that a LeaderAndIsr request names, as api/ passes it to the reader of topic configurations. */
#pragma once

#include <stdbool.h>

#include "base/uuid.h"

struct api_topic {
        const char *name;
        struct uuid id; /* zero: not told. What is remembered of another topic of that name does not count */
        bool fresh;     /* just created, which says the same */
};
