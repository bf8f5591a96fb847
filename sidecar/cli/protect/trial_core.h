/* The trial: a temporary unit that runs the stop hook of Kafka's unit as a dry run, with that unit's user,
 * environment and sandbox. Pure. */
#pragma once

#include "base/buf.h"
#include "base/reason.h"
#include "doctor/findings.h"

/* -EINVAL: the hooks would give root's rights to Kafka's user, so they must be neither installed nor tried.
 */
int trial_check_rights(const json_t *unit, struct reason *why) must_check;
/* The text of that unit, for a @unit from unit_load() whose first stop command is the hook. -ENOMEM. */
int trial_write_unit(const json_t *unit, struct buf *out) must_check;
/* Adds the check "sandbox", after all others. @trial: the temporary unit after its run, as from unit_load();
 * NULL if it could not be run. */
void trial_judge(const json_t *unit, const json_t *trial, struct findings *f);
