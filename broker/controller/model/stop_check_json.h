/* A stop check as the admin API reports it. The broker and the sidecar's Kafka driver share these formats.
 * Any thread. Each function returns a new reference, or NULL if out of memory. */
#pragma once

#include <jansson.h>

#include "controller/model/stop_check_core.h"
#include "stop/ruling_json.h"

json_t *json_of_ids(const int32_t *ids, int32_t n);
/* Adds to @check what follows from @sum and @facts, including the ruling for a stop with default settings. It
 * takes the reference to @check. */
json_t *stop_check_add_json(json_t *check, const struct stop_check *sum, const struct stop_facts *facts);
/* The member `risks` of a drain response: the counts, and one list with the worst risks first. */
json_t *stop_check_summary_json(const struct stop_check *sum);
/* Explains the cause `spare_behind` by one partition, and names the ways out. */
json_t *stop_check_behind_text(const struct stop_check_item *item);
