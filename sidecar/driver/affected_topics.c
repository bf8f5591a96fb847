#include "driver/affected_topics.h"

#include <string.h>

#include "base/text.h"
#include "base/util.h"

static bool join_names(const json_t *list, char out[AFFECTED_NAMES_BYTES], int32_t *omitted)
{
        size_t used = 0;

        out[0] = '\0';
        for (size_t i = 0; i < json_array_size(list); i++) {
                const char *name = json_string_value(json_array_get(list, i));

                if (!name)
                        return false;
                if (used + strlen(name) + 2 > AFFECTED_NAMES_BYTES) {
                        *omitted += *omitted < INT32_MAX;
                        continue;
                }
                if (used > 0)
                        out[used++] = ' ';
                text_copy(out + used, AFFECTED_NAMES_BYTES - used, name);
                used += strlen(out + used);
        }
        return json_is_array(list);
}

void affected_topics_from_json(const json_t *parent, struct affected_topics *ret)
{
        const json_t *o = json_object_get(parent, "affected_topics");
        json_int_t omitted = json_integer_value(json_object_get(o, "omitted"));

        ret->omitted = (int32_t)omitted;
        ret->known = omitted >= 0 && omitted <= INT32_MAX &&
                     join_names(json_object_get(o, "unavailable"), ret->unavailable, &ret->omitted) &&
                     join_names(json_object_get(o, "unwritable"), ret->unwritable, &ret->omitted);
}

static json_t *split_names(const char *names)
{
        cleanup_with(json_decrefp) json_t *list = json_array();

        while (*names) {
                size_t len = strcspn(names, " ");

                if (json_array_append_new(list, json_stringn(names, len)) < 0)
                        return NULL;
                names += len + (names[len] == ' ');
        }
        return TAKE_PTR(list);
}

json_t *affected_topics_to_json(const struct affected_topics *t)
{
        if (!t->known)
                return json_null();
        return json_pack("{s:o, s:o, s:i}", "unavailable", split_names(t->unavailable), "unwritable",
                         split_names(t->unwritable), "omitted", (int)t->omitted);
}
