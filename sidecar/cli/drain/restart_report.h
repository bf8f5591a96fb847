/* `stepdown drain --clear-stale` for brokers whose drain survives a restart. Blocks; main thread. */
#pragma once

#include "drain/sidecar_config.h"

/* Tells the sidecar, which retries until it succeeds, and also tries once itself. @broker -1: the configured
 * one. @socket "": there is no sidecar. Returns 0 if either has it, or -errno with the cause in @why. */
int restart_report(const struct sidecar_config *config, const char *socket, int32_t broker,
                   struct reason *why) must_check;
