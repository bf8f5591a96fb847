/* Finds the programs of a local cluster. Main thread. */
#pragma once

#include <limits.h>

#include "base/util.h"

#define DEV_ZOOKEEPER_JAR "/usr/share/java/zookeeper.jar"

struct dev_programs { /* absolute paths */
        char java[PATH_MAX], broker[PATH_MAX], sidecar[PATH_MAX];
};

/* Prefers the broker and sidecar that were built or installed with this program to those in $PATH.
 * -ENOENT after a line on stderr that explains what to install. */
int dev_programs_find(struct dev_programs *ret) must_check;
