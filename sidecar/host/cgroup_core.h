/* The systemd unit of a process, from the text of /proc/PID/cgroup. Pure. */
#pragma once

#include "base/util.h"

#define UNIT_NAME_SIZE 256

/* Copies the name of the service or scope to @ret. False if the text does not show one, as in a container
 * that sees its host's hierarchy. */
bool cgroup_find_unit(const char *text, char ret[UNIT_NAME_SIZE]);
