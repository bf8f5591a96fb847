/* The coordinator's metrics. Updated on its loop. */
#pragma once

#include "group/shard.h"

void group_metrics_register(void);
void group_metrics_publish(const struct group_env *env, int32_t loading);
void group_metrics_observe_load(int64_t us);
