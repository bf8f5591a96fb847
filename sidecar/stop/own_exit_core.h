/* What a drain itself sees of its node, as an observation for stop/exits_core.h. Pure; any thread.
 *
 * These exits need no ruling, because a dead or hung node may be the reason why there is none. */
#pragma once

#include "stop/machine_core.h"

/* The observation after a request to the node. `probe` of @d says how it has ended. */
struct exit_observation own_exit_observe(const struct stop_machine *d);
/* The judgement of the drain's last observation. */
enum exit_finding own_exit_judge(const struct stop_machine *d, int64_t now_ms);
/* See exit_explain(). */
void own_exit_explain(const struct stop_machine *d, int64_t now_ms, struct reason *ret);
