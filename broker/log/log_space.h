/* What the logs of one log directory share with the probe that watches its free space. Any thread. */
#pragma once

#include <stdatomic.h>

struct log_space {
        /* Set by the probe. Appends fail with -ENOSPC, so that the remaining space serves deletions. */
        atomic_bool full;
        /* Set by an append that the file system rejected, cleared by the probe. */
        atomic_bool exhausted;
};
