/* A stop check as the admin API reports it. The broker and the sidecar's Kafka driver share these formats.
 * Any thread. Each function returns a new reference, or NULL if out of memory. */
#pragma once

#include <jansson.h>

#include "controller/model/stop_check_core.h"

json_t *json_of_ids(const int32_t *ids, int32_t n);
/* The member `risks` of a check: one object per risk. */
json_t *stop_check_risks_json(const struct stop_check *sum);
/* The member `risks` of a drain response: the counts, and one list with the worst risks first. */
json_t *stop_check_summary_json(const struct stop_check *sum);
