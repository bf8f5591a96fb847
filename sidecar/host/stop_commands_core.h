/* Compares the stop commands that Stepdown has read from a unit's files with those that systemd reports.
 * Pure. */
#pragma once

#include <jansson.h>

#include "base/reason.h"

/* -EINVAL if a copy of the commands in the files of @unit, which is from unit_load(), might lose one. */
int stop_commands_check(const json_t *unit, struct reason *why) must_check;
