/* Units, processes and settings as JSON literals in which ' stands for ". */
#pragma once

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "host/server_core.h"

static inline json_t *json_of(const char *literal)
{
        cleanup_with(freep) char *text = strdup(literal);
        json_t *j;

        for (char *c = strchr(text, '\''); c; c = strchr(c, '\''))
                *c = '"';
        j = json_loads(text, 0, NULL);
        assert_non_null(j);
        return j;
}

static inline void assert_json(const json_t *j, const char *literal)
{
        json_auto_t *expected = json_of(literal);
        cleanup_with(freep) char *is = json_dumps(j, JSON_SORT_KEYS),
                                 *should = json_dumps(expected, JSON_SORT_KEYS);

        assert_non_null(is);
        assert_string_equal(is, should);
}

static inline json_t *settings_of(const char *properties)
{
        cleanup_with(freep) char *text = strdup(properties);
        struct reason why;
        json_t *settings = NULL;

        assert_int_equal(server_settings_parse(text, &settings, &why), 0);
        return settings;
}

static inline void assert_contains(const char *text, const char *part)
{
        if (!strstr(text, part))
                fail_msg("'%s' is missing from:\n%s", part, text);
}
