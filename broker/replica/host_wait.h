/* The part of a coordinator's request that waits in an internal host (replica/internal_host.h). */
#pragma once

#include "base/list.h"

struct host_wait {
        struct list node;
        int64_t required_offset, deadline_ms;
};
