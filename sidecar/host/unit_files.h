/* A service's files as they are on disk, for a generator, which cannot query systemd. Any thread. */
#pragma once

#include <jansson.h>

#include "base/util.h"

/* Appends {"path", "text"} to the array @files, unless the file is unreadable. -ENOMEM. */
int unit_files_add(json_t *files, const char *path) must_check;
/* The members "FragmentPath" and "Files" of unit_load(), by the search rules of systemd.unit(5), but without
 * aliases and the output of generators. NULL if there is no unit file. */
json_t *unit_files_find(const char *name);
/* Whether the service has Stepdown's drop-in. */
bool unit_files_have_hook(const char *name);
