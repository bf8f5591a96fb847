#include "driver/affected_topics.h"

#include <string.h>

#include "base/text.h"
#include "base/util.h"

void affected_topics_add(struct affected_topics *t, const char *name, bool is_readable)
{
        char *out = is_readable ? t->unwritable : t->unavailable;
        size_t used = strlen(out);

        if (used + strlen(name) + 2 > AFFECTED_NAMES_BYTES) {
                t->omitted += t->omitted < INT32_MAX;
                return;
        }
        if (used > 0)
                out[used++] = ' ';
        text_copy(out + used, AFFECTED_NAMES_BYTES - used, name);
}

static bool add_names(struct affected_topics *t, const json_t *list, bool is_readable)
{
        for (size_t i = 0; i < json_array_size(list); i++) {
                const char *name = json_string_value(json_array_get(list, i));

                if (!name)
                        return false;
                affected_topics_add(t, name, is_readable);
        }
        return json_is_array(list);
}

void affected_topics_from_json(const json_t *parent, struct affected_topics *ret)
{
        const json_t *o = json_object_get(parent, "affected_topics");
        json_int_t omitted = json_integer_value(json_object_get(o, "omitted"));

        ret->omitted = (int32_t)omitted;
        ret->unavailable[0] = ret->unwritable[0] = '\0';
        ret->known = omitted >= 0 && omitted <= INT32_MAX &&
                     add_names(ret, json_object_get(o, "unavailable"), false) &&
                     add_names(ret, json_object_get(o, "unwritable"), true);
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
