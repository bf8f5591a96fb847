#include "group/catalog.h"

#include <errno.h>
#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include "group/options.h"

#define REGEX_WORKSPACE      8192
#define REGEX_SUBMATCHES_MAX 16 /* per name; only lookarounds and recursion start one */

struct catalog *catalog_new(uint64_t version)
{
        struct catalog *c = calloc(1, sizeof(*c));

        if (!c)
                return NULL;
        *c = (struct catalog){.version = version, .by_name = map_new(), .by_id = map_new()};
        return c->by_name && c->by_id ? c : catalog_free(c);
}

struct catalog *catalog_free(struct catalog *c)
{
        if (!c)
                return NULL;
        map_free(c->by_name);
        map_free(c->by_id);
        arena_done(&c->arena);
        free(c);
        return NULL;
}

int catalog_add(struct catalog *c, const struct catalog_topic *t)
{
        struct catalog_topic *copy = arena_alloc(&c->arena, 1, sizeof(*copy));
        const char *name = arena_strndup(&c->arena, t->name.data, (size_t)t->name.len);
        int r;

        if (!copy || !name)
                return -ENOMEM;
        *copy = *t;
        copy->name.data = name;
        r = map_set(c->by_name, name, (size_t)t->name.len, copy, NULL);
        return r < 0 ? r : map_set(c->by_id, &t->id, sizeof(t->id), copy, NULL);
}

const struct catalog_topic *catalog_find(const struct catalog *c, struct wire_str name)
{
        return name.len > 0 ? map_get(c->by_name, name.data, (size_t)name.len) : NULL;
}

const struct catalog_topic *catalog_find_id(const struct catalog *c, const struct uuid *id)
{
        return map_get(c->by_id, id, sizeof(*id));
}

bool catalog_has_partition(const struct catalog *c, struct wire_str topic, int32_t partition)
{
        const struct catalog_topic *t = catalog_find(c, topic);

        return t && partition >= 0 && partition < t->n_partitions;
}

DEFINE_FREEP(pcre2_code, pcre2_code_free_8)
DEFINE_FREEP(pcre2_match_data, pcre2_match_data_free_8)
DEFINE_FREEP(pcre2_match_context, pcre2_match_context_free_8)

/* Like the RE2 engine that Kafka uses, the DFA matcher does not backtrack. */
static int match_all(const struct catalog *c, const pcre2_code *code, struct map *matches)
{
        cleanup_with(pcre2_match_data_free_8p) pcre2_match_data *data = pcre2_match_data_create(1, NULL);
        cleanup_with(pcre2_match_context_free_8p) pcre2_match_context *limits =
                pcre2_match_context_create(NULL);
        int workspace[REGEX_WORKSPACE];

        if (!data || !limits)
                return -ENOMEM;
        pcre2_set_match_limit(limits, REGEX_SUBMATCHES_MAX);
        map_for_each (struct catalog_topic, t, c->by_name) {
                int r = pcre2_dfa_match(code, (PCRE2_SPTR)t->name.data, (size_t)t->name.len, 0, 0, data,
                                        limits, workspace, ARRAY_SIZE(workspace));

                if (r < 0 && r != PCRE2_ERROR_NOMATCH)
                        return -EINVAL;
                /* The longest match comes first. */
                if (r >= 0 && pcre2_get_ovector_pointer(data)[1] == (size_t)t->name.len &&
                    map_set(matches, t->name.data, (size_t)t->name.len, t, NULL) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int catalog_match(const struct catalog *c, struct wire_str regex, struct map *matches)
{
        cleanup_with(pcre2_code_free_8p) pcre2_code *code = NULL;
        uint32_t back_references = 0;
        size_t error_at;
        int error;

        if (regex.len <= 0 || regex.len > GROUP_REGEX_MAX_BYTES)
                return -EINVAL;
        code = pcre2_compile((PCRE2_SPTR)regex.data, (size_t)regex.len,
                             PCRE2_ANCHORED | PCRE2_NO_AUTO_POSSESS, &error, &error_at, NULL);
        if (!code)
                return error == PCRE2_ERROR_HEAP_FAILED ? -ENOMEM : -EINVAL;
        if (pcre2_pattern_info(code, PCRE2_INFO_BACKREFMAX, &back_references) < 0 || back_references > 0)
                return -EINVAL;
        return matches ? match_all(c, code, matches) : 0;
}
