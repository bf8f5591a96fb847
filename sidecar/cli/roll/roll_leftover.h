/* The drains that earlier Jobs of the chart have left behind, as when their pods were killed. Such a drain
 * keeps its broker out of every ISR until its lease expires. Blocks; main thread. */
#pragma once

#include "base/reason.h"
#include "drain/sidecar_config.h"

/* Undoes them. No earlier Job may still run, and no broker's pod may be terminating: its hook would take the
 * undo for the end of its wait. -EHOSTUNREACH and @why if the cluster does not respond. */
int roll_leftovers_undo(const struct sidecar_config *config, struct reason *why) must_check;
