/* A ruling in documents and records: the members `ruling`, `ruling_cause` and `gap`. Pure; any thread. */
#pragma once

#include <jansson.h>

#include "controller/model/ruling_core.h"

/* These return NULL for CAUSE_NONE and GAP_NONE. */
const char *stop_cause_name(enum stop_cause cause);
const char *stop_gap_name(enum stop_gap gap);
const char *stop_gap_text(enum stop_gap gap);
/* A name that is missing or unknown counts as CAUSE_CLUSTER_HEALTH, for which a stop waits. */
enum stop_cause stop_cause_parse(const char *name);

/* Adds the members to @object and returns it. Without memory, it releases @object and returns NULL. */
json_t *ruling_add_json(json_t *object, struct ruling ruling);
/* RULING_NONE if @object has no ruling, as from an earlier release. Of a later release's names, an unknown
 * decision means to wait, and an unknown gap is GAP_UNSAFE. */
struct ruling ruling_from_json(const json_t *object);
