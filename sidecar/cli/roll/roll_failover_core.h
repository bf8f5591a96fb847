/* Tells the controller failover that a roll causes from an outage. It changes only what is reported: the roll
 * waits for a controller in either case. Pure. */
#pragma once

#include "cli/roll/roll_core.h"

/* A failover that takes longer is reported as an outage. */
#define ROLL_FAILOVER_MS   5000
#define ROLL_FAILOVER_TEXT "the controller is moving, as planned"

/* Does no controller respond because the roll has just taken the controller's broker down? */
bool roll_failover_is_planned(const struct roll *r, int64_t now_ms);
