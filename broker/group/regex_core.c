#include "group/regex.h"

#include <errno.h>
#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include "group/options.h"

#define REGEX_WORKSPACE      8192
#define REGEX_SUBMATCHES_MAX 16 /* per name; only lookarounds and recursion start one */

struct regex {
        pcre2_code *code;
        pcre2_match_data *data;
        pcre2_match_context *limits;
};

int regex_new(struct wire_str pattern, struct regex **ret)
{
        cleanup_with(regex_freep) struct regex *re = NULL;
        uint32_t back_references = 0;
        size_t error_at;
        int error;

        if (pattern.len <= 0 || pattern.len > GROUP_REGEX_MAX_BYTES)
                return -EINVAL;
        re = calloc(1, sizeof(*re));
        if (!re)
                return -ENOMEM;
        re->code = pcre2_compile((PCRE2_SPTR)pattern.data, (size_t)pattern.len,
                                 PCRE2_ANCHORED | PCRE2_NO_AUTO_POSSESS, &error, &error_at, NULL);
        if (!re->code)
                return error == PCRE2_ERROR_HEAP_FAILED ? -ENOMEM : -EINVAL;
        if (pcre2_pattern_info(re->code, PCRE2_INFO_BACKREFMAX, &back_references) < 0 || back_references > 0)
                return -EINVAL;
        re->data = pcre2_match_data_create(1, NULL);
        re->limits = pcre2_match_context_create(NULL);
        if (!re->data || !re->limits)
                return -ENOMEM;
        pcre2_set_match_limit(re->limits, REGEX_SUBMATCHES_MAX);
        *ret = TAKE_PTR(re);
        return 0;
}

struct regex *regex_free(struct regex *re)
{
        if (!re)
                return NULL;
        pcre2_code_free(re->code);
        pcre2_match_data_free(re->data);
        pcre2_match_context_free(re->limits);
        free(re);
        return NULL;
}

/* Like the RE2 engine that Kafka uses, the DFA matcher does not backtrack. */
int regex_matches(struct regex *re, struct wire_str name)
{
        int workspace[REGEX_WORKSPACE];
        int r = pcre2_dfa_match(re->code, (PCRE2_SPTR)name.data, (size_t)name.len, 0, 0, re->data, re->limits,
                                workspace, ARRAY_SIZE(workspace));

        if (r < 0)
                return r == PCRE2_ERROR_NOMATCH ? 0 : -EINVAL;
        return pcre2_get_ovector_pointer(re->data)[1] == (size_t)name.len; /* the longest match comes first */
}
