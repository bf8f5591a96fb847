#include "doctor/findings.h"

#include <assert.h>
#include <errno.h>
#include <stdarg.h>
#include <string.h>

#include "base/text.h"

#define MERGED_MAX (FINDINGS_MAX - 8) /* leaves room for the checks of the host */

static const char *const result_names[N_FINDING_RESULTS] = {"ok", "warning", "unknown", "failed"};

const char *finding_result_name(enum finding_result result)
{
        return result_names[result];
}

/* The first free item if there is none of that name. */
static struct finding *find(struct findings *f, const char *name)
{
        struct finding *item = f->items;

        while (item < f->items + f->n && strcmp(item->name, name) != 0)
                item++;
        return item;
}

void findings_add(struct findings *f, const char *name, enum finding_result result, const char *fix,
                  const char *format, ...)
{
        struct finding *item = find(f, name);
        char message[sizeof(item->message)];
        va_list args;

        if (item == f->items + f->n) {
                assert(f->n < FINDINGS_MAX);
                f->n++;
        } else if (item->result > result) {
                return;
        }
        va_start(args, format);
        (void)vsnprintf(message, sizeof(message), format, args);
        va_end(args);
        item->result = result;
        item->is_outage = false;
        text_copy(item->name, sizeof(item->name), name);
        text_copy(item->message, sizeof(item->message), message);
        text_copy(item->fix, sizeof(item->fix), fix);
}

int findings_count(const struct findings *f, enum finding_result result)
{
        int n = 0;

        for (int i = 0; i < f->n; i++)
                n += f->items[i].result == result;
        return n;
}

bool findings_are_protected(const struct findings *f)
{
        return f->n > 0 && findings_count(f, FINDING_FAILED) == 0;
}

bool findings_blame_outage(const struct findings *f)
{
        int outages = 0;

        for (int i = 0; i < f->n; i++)
                outages += f->items[i].is_outage;
        return outages > 0 && outages == findings_count(f, FINDING_FAILED);
}

json_t *findings_to_json(const struct findings *f)
{
        json_auto_t *list = json_array();

        for (const struct finding *item = f->items; item < f->items + f->n; item++)
                if (json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:s, s:o*}", "name", item->name,
                                                          "result", result_names[item->result], "message",
                                                          item->message, "fix", item->fix, "outage",
                                                          item->is_outage ? json_true() : NULL)) < 0)
                        return NULL;
        return json_pack("{s:b, s:o, s:I, s:O}", "protected", findings_are_protected(f), "broker",
                         f->broker < 0 ? json_null() : json_integer(f->broker), "checked_ms",
                         (json_int_t)f->checked_real_ms, "findings", list);
}

/* A name becomes a metric's label. */
static int merge_one(struct findings *f, json_t *item)
{
        const char *name, *result, *message, *fix;

        if (f->n >= MERGED_MAX ||
            json_unpack(item, "{s:s, s:s, s:s, s:s}", "name", &name, "result", &result, "message", &message,
                        "fix", &fix) < 0 ||
            name[strspn(name, "abcdefghijklmnopqrstuvwxyz_")] != '\0')
                return -EBADMSG;
        for (enum finding_result r = 0; r < N_FINDING_RESULTS; r++) {
                if (strcmp(result, result_names[r]) == 0) {
                        struct finding *merged = find(f, name);

                        findings_add(f, name, r, fix, "%s", message);
                        if (r == FINDING_FAILED)
                                merged->is_outage = json_is_true(json_object_get(item, "outage"));
                        return 0;
                }
        }
        return -EBADMSG;
}

int findings_merge(struct findings *f, const json_t *document)
{
        const json_t *list = json_object_get(document, "findings"),
                     *broker = json_object_get(document, "broker");
        int r = json_array_size(list) > 0 ? 0 : -EBADMSG;

        for (size_t i = 0; r == 0 && i < json_array_size(list); i++)
                r = merge_one(f, json_array_get(list, i));
        if (f->broker < 0 && json_is_integer(broker) && json_integer_value(broker) >= 0 &&
            json_integer_value(broker) <= INT32_MAX)
                f->broker = (int32_t)json_integer_value(broker);
        return r;
}
