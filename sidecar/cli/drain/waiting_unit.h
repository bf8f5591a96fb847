/* On a host with several protected units, finds the one whose stop waits. Blocks; main thread. */
#pragma once

#include <limits.h>

#include "base/util.h"

/* If the stop of exactly one unit waits, and its configuration is not the default one, writes its path to
 * @path and sets *@ret to it. The default unit has precedence. Returns -ENOTUNIQ, and prints the choices, if
 * several others wait. */
int waiting_unit_find(char path[PATH_MAX], const char **ret) must_check;
