/* What the Kafka driver of broker 1 sees in a scenario. The driver's real core draws the conclusions, so a
 * scenario cannot claim an exit that no cluster would give. README.md lists the words. One thread. */
#pragma once

#include "driver/kafka/step_core.h"

/* A new driver, which remembers nothing, before a healthy cluster. */
void scene_view_begin(void);
/* The cluster is healthy again. The driver keeps what it has observed. */
void scene_view_heal(void);
/* Applies one word of a `cluster` line. Returns false if it does not describe the view. */
bool scene_view_apply(const char *word);
/* Lets the driver observe the cluster, and adds the causes of its exits to @facts. */
void scene_view_add_exits(const struct stop_request *ask, const struct stop_attempt *attempt,
                          struct wait_budgets budgets, bool is_gate, int64_t now_ms,
                          struct stop_facts *facts);
