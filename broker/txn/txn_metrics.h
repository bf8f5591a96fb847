/* The transaction coordinator's metrics. */
#pragma once

#include "txn/shard.h"

void txn_metrics_register(void);
void txn_metrics_publish(const struct txn_env *env, int32_t loading);
