/* A ruling in documents and records: the members `ruling`, `ruling_cause` and `gap`. Pure; any thread. */
#pragma once

#include <jansson.h>

#include "stop/ruling_core.h"

/* Adds the members to @object and returns it. Without memory, it releases @object and returns NULL. */
json_t *ruling_add_json(json_t *object, struct ruling ruling);
/* RULING_NONE if @object has no ruling. Of a later release's names, an unknown decision means to wait, and
 * an unknown gap is GAP_UNSAFE. */
struct ruling ruling_from_json(const json_t *object);
