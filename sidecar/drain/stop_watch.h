/* Reports a stop during which systemd could start none of the unit's hooks, as when its sandbox names a
 * missing path. Only the sidecar is outside that sandbox. Loop's thread.
 *
 * It applies to units that `stepdown protect` has set up, because each of their invocations ends with a stop
 * record. */
#pragma once

#include <sys/stat.h>

#include "drain/sidecar_config.h"

/* Zero it. */
struct stop_watch {
        char invocation[40]; /* of the unit; empty while it is inactive */
        struct stat record;  /* when it was first seen */
};

/* Call it periodically. It logs such a stop, and writes its record to @path. @served: the invocation of the
 * last hook that has used the sidecar. */
void stop_watch_poll(struct stop_watch *w, const struct sidecar_config *config, const char *served,
                     const char *path);
