/* The limits that this process's cgroups set. @root: "", or where a test keeps its /proc and /sys. */
#pragma once

#include <stdint.h>

/* Reads the file @name with @parse in the process's cgroup and its ancestors, and returns the lowest limit,
 * or INT64_MAX if there is none. @controller: of version 1, or "" for version 2. */
int64_t cgroup_limit(const char *root, const char *controller, const char *name,
                     int64_t (*parse)(const char *text));
/* The bytes that it can use, page cache included: the machine's memory, or less if a cgroup says so. */
int64_t cgroup_usable_memory(const char *root);
