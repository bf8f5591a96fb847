#include "backup/lineage_core.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>

#include "base/json_get.h"

#define NUMBER_MAX (INT64_MAX / 2)

void lineage_name_writer(int32_t broker, const struct uuid *random, char ret[LINEAGE_WRITER_SIZE])
{
        char text[UUID_TEXT_SIZE];

        uuid_format(random, text);
        (void)snprintf(ret, LINEAGE_WRITER_SIZE, "%" PRId32 ":%.11s", broker, text);
}

void lineage_done(struct lineage *l)
{
        json_decref(l->writers);
        *l = (struct lineage){0};
}

void lineage_assign(struct lineage *to, const struct lineage *from)
{
        json_incref(from->writers);
        json_decref(to->writers);
        *to = *from;
}

json_t *lineage_to_json(const struct lineage *l)
{
        return json_pack("{s:i, s:[s,I], s:[s,I], s:I, s:O}", "version", 1, "head", l->head.writer,
                         (json_int_t)l->head.number, "change", l->change.writer, (json_int_t)l->change.number,
                         "digest", (json_int_t)l->digest, "writers", l->writers);
}

static bool is_number(const json_t *v)
{
        return json_is_integer(v) && json_integer_value(v) >= 0 && json_integer_value(v) <= NUMBER_MAX;
}

static bool parse_step(const json_t *pair, struct lineage_step *ret)
{
        const json_t *writer = json_array_get(pair, 0), *number = json_array_get(pair, 1);

        if (!json_is_string(writer) || json_string_length(writer) >= sizeof(ret->writer) ||
            !is_number(number))
                return false;
        (void)snprintf(ret->writer, sizeof(ret->writer), "%s", json_string_value(writer));
        ret->number = json_integer_value(number);
        return true;
}

struct lineage lineage_from_json(const json_t *o)
{
        struct lineage l = {.writers = json_object_get(o, "writers"),
                            .digest = json_get_int(o, "digest", -1)};
        bool valid = json_get_int(o, "version", 0) == 1 && parse_step(json_object_get(o, "head"), &l.head) &&
                     parse_step(json_object_get(o, "change"), &l.change);
        const char *writer;
        json_t *number;

        json_object_foreach(l.writers, writer, number)
        {
                valid = valid && is_number(number) && json_integer_value(number) <= l.head.number;
        }
        if (!valid || !lineage_includes(&l, &l.head))
                return (struct lineage){0};
        json_incref(l.writers);
        return l;
}

bool lineage_includes(const struct lineage *l, const struct lineage_step *step)
{
        return step->number > 0 && json_get_int(l->writers, step->writer, 0) >= step->number;
}

bool lineage_excludes(const struct lineage *l, const struct lineage_step *step)
{
        const char *writer;
        size_t n_later = 0;
        json_t *number;

        if (!l->writers || step->number == 0 || lineage_includes(l, step))
                return false;
        json_object_foreach(l->writers, writer, number)
        {
                n_later += json_integer_value(number) >= step->number;
        }
        return n_later < LINEAGE_MAX_WRITERS - 1; /* the content's writer stays at any age */
}

bool lineage_has_own_step(const struct lineage *l, int32_t broker, const struct lineage *other)
{
        char prefix[LINEAGE_WRITER_SIZE];
        const size_t len = (size_t)snprintf(prefix, sizeof(prefix), "%" PRId32 ":", broker);
        const char *writer;
        json_t *number;

        json_object_foreach(l->writers, writer, number)
        {
                if (strncmp(writer, prefix, len) == 0 &&
                    json_get_int(other->writers, writer, 0) < json_integer_value(number))
                        return true;
        }
        return false;
}

bool lineage_records(const struct lineage *l, int64_t digest)
{
        return l->change.number > 0 && l->digest == digest;
}

/* The writer of the content stays, however many brokers have started since. */
static void forget_oldest(struct lineage *l)
{
        const char *writer, *oldest = NULL;
        int64_t lowest = INT64_MAX;
        json_t *number;

        json_object_foreach(l->writers, writer, number)
        {
                if (json_integer_value(number) < lowest && strcmp(writer, l->change.writer) != 0) {
                        lowest = json_integer_value(number);
                        oldest = writer;
                }
        }
        (void)json_object_del(l->writers, oldest);
}

static int note_step(json_t *writers, const char *writer, int64_t number)
{
        if (json_get_int(writers, writer, 0) >= number)
                return 0;
        return json_object_set_new(writers, writer, json_integer(number)) < 0 ? -ENOMEM : 0;
}

static int unshare_writers(struct lineage *l)
{
        json_t *copy = l->writers ? json_copy(l->writers) : json_object();

        if (!copy)
                return -ENOMEM;
        json_decref(l->writers);
        l->writers = copy;
        return 0;
}

int lineage_extend(struct lineage *l, const char *writer)
{
        int r = unshare_writers(l) ?: note_step(l->writers, writer, l->head.number + 1);

        assert(strlen(writer) < sizeof(l->head.writer));
        if (r < 0)
                return r;
        (void)snprintf(l->head.writer, sizeof(l->head.writer), "%s", writer);
        l->head.number++;
        while (json_object_size(l->writers) > LINEAGE_MAX_WRITERS)
                forget_oldest(l);
        assert(lineage_includes(l, &l->head));
        return 0;
}

int lineage_record(struct lineage *l, const char *writer, int64_t digest)
{
        int r = lineage_extend(l, writer);

        if (r < 0)
                return r;
        l->change = l->head;
        l->digest = digest;
        return 0;
}

int lineage_merge(struct lineage *l, const struct lineage *other)
{
        int r = unshare_writers(l);
        const char *writer;
        json_t *number;

        json_object_foreach(other->writers, writer, number)
        {
                r = r ?: note_step(l->writers, writer, json_integer_value(number));
        }
        if (r == 0 && other->head.number > l->head.number)
                l->head = other->head;
        return r;
}
