/* Lenient access to the members of a JSON object, which may be NULL. A member of another type counts as
 * missing. Input that a verdict rests on needs a parser that validates it instead. Pure. */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

/* "" if it is missing. @o owns the text. */
static inline const char *json_get_text(const json_t *o, const char *key)
{
        return json_string_value(json_object_get(o, key)) ?: "";
}

static inline bool json_has_text(const json_t *o, const char *key, const char *text)
{
        return strcmp(json_get_text(o, key), text) == 0;
}

static inline int64_t json_get_int(const json_t *o, const char *key, int64_t missing)
{
        const json_t *v = json_object_get(o, key);

        return json_is_integer(v) ? json_integer_value(v) : missing;
}

static inline bool json_get_flag(const json_t *o, const char *key)
{
        return json_is_true(json_object_get(o, key));
}
