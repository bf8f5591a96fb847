/* The limits that this process's cgroups set. @root: "", or where a test keeps its /proc and /sys. */
#pragma once

#include <stdint.h>

/* The least that @parse makes of the file @name, from the process's cgroup up to the top, because a slice may
 * have a limit too. @controller: of version 1, or "" for version 2. INT64_MAX: there is none. */
int64_t cgroup_limit(const char *root, const char *controller, const char *name,
                     int64_t (*parse)(const char *text));
/* The bytes that it can use, page cache included: the machine's memory, or less if a cgroup says so. */
int64_t cgroup_usable_memory(const char *root);
