/* Tells the deletion of a topic from an election. Pure; any thread.
 *
 * A stop whose followers are behind takes a fall in its broker's leaders for an election that has dropped
 * records (stop/proof_core.h). The driver therefore remembers the topics of those leaders. Without that
 * memory, no fall is excused. */
#pragma once

#include <jansson.h>

#include "driver/kafka/view_core.h"

/* The number of replicated partitions that @broker leads, by topic. The caller owns it. NULL if out of
 * memory. */
json_t *exposure_list(const struct kafka_view *v, int32_t broker);
/* How many leaders of @list, which may be NULL, belong to topics that no longer exist. */
int32_t exposure_count_deleted(const struct kafka_view *v, json_t *list);
