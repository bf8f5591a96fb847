/* Converts untrusted YAML, or JSON, to a jansson tree. Any thread. */
#pragma once

#include <jansson.h>

#include "base/reason.h"

/* Reads the first document. Scalars become strings, except for null. An empty document is null. Depth and
 * alias expansion are limited. @is_strict rejects repeated keys and further documents. -EINVAL and @why,
 * which names the line but never quotes it. */
int yaml_to_json(const void *text, size_t len, bool is_strict, json_t **ret, struct reason *why) must_check;
