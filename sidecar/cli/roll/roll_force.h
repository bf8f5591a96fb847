/* Lets `stepdown drain --force` and `--status` reach a `stepdown restart` that waits on the same host.
 *
 * A forced restart abandons its own drain and restarts the unit. It passes the force on to the unit's hook,
 * so that the stop is the same as a forced `systemctl restart`, whatever the cluster's state. The force
 * lapses with the restart. On its loop's thread only. */
#pragma once

#include "cli/roll/roll_drain.h"

struct roll_force;

/* @key: see force_line.h. The arguments must outlive it. It changes @roll between two looks. -ENOMEM. */
int roll_force_new(struct loop *loop, const char *key, struct roll *roll, struct roll_drains *drains,
                   const struct roll_backend_events *events, struct roll_force **ret) must_check;
/* Call it after each change of the roll. It stops listening once there is no stop left to force. */
void roll_force_update(struct roll_force *f);
struct roll_force *roll_force_free(struct roll_force *f);
