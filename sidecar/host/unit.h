/* A systemd service as its manager reports it over the system D-Bus. It needs no privileges. Any thread.
 *
 * A unit is a JSON object with systemd's own property names. Command lists such as ExecStop are arrays of
 * argument arrays, structures are arrays, booleans are numbers, and InvocationID is in hexadecimal. See
 * host/unit_core.h for what to read from it. */
#pragma once

#include <jansson.h>

#include "base/reason.h"
#include "host/privilege.h"

/* Blocks for at most five seconds per request. The member "Files" lists the unit file and its drop-ins, in
 * systemd's order, as {"path", "text"}; unreadable ones are left out.
 * "ExecStopRuns" has the last run of each stop command, as {"started_us", "succeeded"}.
 * "After" includes the services behind active UNIT_OUTLAST targets.
 * -ENOENT: no such service; -EHOSTDOWN: systemd does not run here; other -errno: D-Bus failed. */
int unit_load(const char *name, json_t **ret, struct reason *why) must_check;
/* Adds to "Before" the units that follow @unit only through others. An order after any of them would be a
 * cycle. -errno: D-Bus failed. */
int unit_complete_before(json_t *unit, struct reason *why) must_check;

struct unit_user {
        uid_t uid;
        gid_t gid;
};

/* The user and group that the unit's commands run as. -ESRCH if either does not exist. */
int unit_find_user(const json_t *unit, struct unit_user *ret) must_check;
/* The same with their supplementary groups. Main thread. */
int unit_find_account(const json_t *unit, struct account *ret) must_check;
