#include "principal/mapping.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <ctype.h>
#include <pcre2.h>
#include <string.h>
#include <unicase.h>

#include "principal/java_regex.h"

#define KEY            "ssl.principal.mapping.rules"
#define BLANKS         " \t\r\n"
#define NAME_MAX_BYTES 65536
#define MATCH_LIMIT    1000000 /* rules run on a network thread */

struct rule {
        struct rule *next;
        pcre2_code *pattern; /* NULL for DEFAULT */
        char *replacement;
        uint32_t n_groups;
        uint64_t unreliable_groups;
        char letter_case; /* 'L', 'U' or 0 */
};

struct principal_mapping {
        struct rule *rules;
        pcre2_match_context *limits;
};

/* Reads what follows a '$'. Returns the group's number, -ERANGE for a number that Kafka keeps as text, or
 * -EINVAL. As in Java, a number takes as many digits as still name a group. */
static int take_reference(const struct rule *rule, const char **text)
{
        const char *at = *text;
        char name[33];
        int group = 0, len = 0;

        if (sscanf(at, "{%32[A-Za-z0-9]}%n", name, &len) == 1 && len > 0) {
                *text += len;
                group = pcre2_substring_number_from_name(rule->pattern, (PCRE2_SPTR)name);
                return group < 0 ? -EINVAL : group;
        }
        while (isdigit((unsigned char)*at) && 10 * group + (*at - '0') <= (int)rule->n_groups)
                group = 10 * group + (*at++ - '0');
        if (at == *text)
                return isdigit((unsigned char)*at) && rule->n_groups > 0 ? -ERANGE : -EINVAL;
        *text = at;
        return group;
}

/* Without @offsets it only checks the references. */
static int expand(const struct rule *rule, const char *subject, const size_t *offsets, struct buf *out)
{
        int r = 0;

        for (const char *at = rule->replacement; r == 0 && *at;) {
                const char *c = at++;
                ssize_t group = *c == '$' ? take_reference(rule, &at) : -ERANGE;

                if (group == -ERANGE)
                        r = buf_append(out, *c == '\\' ? at++ : c, 1);
                else if (group < 0)
                        r = -EINVAL;
                else if (rule->unreliable_groups & JAVA_REGEX_GROUP(group))
                        r = -ENOTSUP;
                else if (offsets && offsets[2 * group] < offsets[2 * group + 1])
                        r = buf_append(out, subject + offsets[2 * group],
                                       offsets[2 * group + 1] - offsets[2 * group]);
        }
        return r;
}

/* The next '/' that is not escaped, or NULL. */
static const char *find_slash(const char *text)
{
        for (; *text && *text != '/'; text++)
                text += text[0] == '\\' && text[1];
        return *text ? text : NULL;
}

static int compile(struct rule *rule, const char *pattern, int len, struct reason *why)
{
        cleanup_with(buf_donep) struct buf scratch = {0};
        PCRE2_UCHAR message[128];
        size_t offset;
        struct reason cause;
        int error;

        if (java_regex_translate(pattern, (size_t)len, &scratch, &rule->unreliable_groups, &cause) < 0)
                return reason_set(why, KEY ": '%.*s' %.300s", MIN(len, 400), pattern, cause.text);
        rule->pattern = pcre2_compile(scratch.data, scratch.len, PCRE2_UTF, &error, &offset, NULL);
        if (!rule->pattern) {
                (void)pcre2_get_error_message(error, message, sizeof(message)); /* at worst truncated */
                return reason_set(
                        why, KEY ": '%.*s' is not a regular expression, or one that only Java supports: %s",
                        len, pattern, message);
        }
        error = pcre2_pattern_info(rule->pattern, PCRE2_INFO_CAPTURECOUNT, &rule->n_groups)
                        ?: expand(rule, NULL, NULL, &scratch);
        if (error == -ENOTSUP)
                return reason_set(why,
                                  KEY ": '%s' refers to a group that Stepdown cannot capture as Java does; "
                                      "move it out of its loop or lookaround",
                                  rule->replacement);
        if (error < 0)
                return reason_set(
                        why,
                        KEY ": '%s' refers to a group that its pattern lacks; write \\$ for a dollar sign",
                        rule->replacement);
        return 0;
}

static int parse_rule(const char **text, struct rule *rule, struct reason *why)
{
        const char *start = *text, *middle = find_slash(start), *end = middle ? find_slash(middle + 1) : NULL;
        const char *pattern = NULL;

        if (strncmp(start, "DEFAULT", strlen("DEFAULT")) == 0) {
                *text += strlen("DEFAULT");
        } else if (strncmp(start, "RULE:", strlen("RULE:")) == 0 && end) {
                pattern = start + strlen("RULE:");
                *text = end + 1;
                if (**text == 'L' || **text == 'U')
                        rule->letter_case = *(*text)++;
        }
        *text += strspn(*text, BLANKS);
        if (**text != ',' && **text != '\0')
                return reason_set(why,
                                  KEY ": cannot read '%.200s'; write DEFAULT or RULE:PATTERN/REPLACEMENT/, "
                                      "optionally followed by L or U",
                                  start);
        if (!pattern)
                return 0;
        rule->replacement = strndup(middle + 1, (size_t)(end - middle - 1));
        return rule->replacement ? compile(rule, pattern, (int)(middle - pattern), why)
                                 : reason_set(why, "out of memory");
}

static int on_callout(pcre2_callout_block *b, void *userdata)
{
        (void)userdata;
        return java_regex_can_evaluate(b->callout_number, (const char *)b->subject, b->current_position)
                       ? 0
                       : PCRE2_ERROR_CALLOUT;
}

/* 1: found; 0: no match. */
static int match(const struct principal_mapping *m, const struct rule *rule, const char *subject, size_t from,
                 uint32_t options, pcre2_match_data *found)
{
        int r = pcre2_match(rule->pattern, (PCRE2_SPTR)subject, PCRE2_ZERO_TERMINATED, from, options, found,
                            m->limits);

        /* An error must not count as a mismatch, because a later rule would give another identity. */
        return r > 0 ? 1 : r == PCRE2_ERROR_NOMATCH ? 0 : -EINVAL;
}

/* Kafka calls String.replaceAll(), so a pattern without anchors can be replaced more than once. */
static int replace_all(const struct principal_mapping *m, const struct rule *rule, const char *subject,
                       pcre2_match_data *found, struct buf *out)
{
        const size_t *offsets = pcre2_get_ovector_pointer(found);
        size_t len = strlen(subject), copied = 0, from = 0;
        int r = 0;

        while (r == 0 && from <= len && (r = match(m, rule, subject, from, 0, found)) > 0) {
                /* Java would continue between the two UTF-16 units of the next character. */
                if (offsets[0] == offsets[1] && (uint8_t)subject[offsets[1]] >= 0xf0)
                        return -EINVAL;
                r = buf_append(out, subject + copied, offsets[0] - copied);
                if (r == 0)
                        r = expand(rule, subject, offsets, out);
                copied = offsets[1];
                from = copied + (offsets[0] == offsets[1]);
                while (from < len && (subject[from] & 0xc0) == 0x80)
                        from++;
        }
        return r < 0 ? r : buf_append(out, subject + copied, len - copied + 1);
}

static int apply_rule(const struct principal_mapping *m, const struct rule *rule, const char *subject,
                      struct buf *out)
{
        pcre2_match_data *found;
        int r;

        if (!rule->pattern)
                return buf_append(out, subject, strlen(subject) + 1);
        found = pcre2_match_data_create_from_pattern(rule->pattern, NULL);
        r = found ? match(m, rule, subject, 0, PCRE2_ANCHORED | PCRE2_ENDANCHORED, found) : -ENOMEM;
        if (r >= 0)
                r = r > 0 ? replace_all(m, rule, subject, found, out) : -ENOENT;
        pcre2_match_data_free(found);
        return r;
}

/* @name includes its terminator. Like Java, libunistring has the case mappings that change the length. */
static char *take_in_case(struct buf *name, char letter_case)
{
        size_t len;

        if (!letter_case)
                return (char *)buf_take(name).data;
        return (char *)(letter_case == 'L' ? u8_tolower : u8_toupper)(name->data, name->len, NULL, NULL, NULL,
                                                                      &len);
}

int principal_mapping_apply(const struct principal_mapping *m, const char *subject, char **ret_user)
{
        cleanup_with(buf_donep) struct buf name = {.ceiling = NAME_MAX_BYTES};
        int r = -ENOENT;

        for (const struct rule *rule = m->rules; rule && r == -ENOENT; rule = rule->next) {
                r = apply_rule(m, rule, subject, &name);
                if (r == 0) {
                        *ret_user = take_in_case(&name, rule->letter_case);
                        return *ret_user ? 0 : -ENOMEM;
                }
        }
        return r;
}

int principal_mapping_new(const char *rules, struct principal_mapping **ret, struct reason *why)
{
        cleanup_with(principal_mapping_freep) struct principal_mapping *m = calloc(1, sizeof(*m));

        if (m)
                m->limits = pcre2_match_context_create(NULL);
        if (!m || !m->limits || pcre2_set_match_limit(m->limits, MATCH_LIMIT) < 0 ||
            pcre2_set_callout(m->limits, on_callout, NULL) < 0)
                return reason_set(why, "out of memory");
        for (struct rule **last = &m->rules; *(rules += strspn(rules, BLANKS ",")); last = &(*last)->next) {
                *last = calloc(1, sizeof(**last));
                if (!*last)
                        return reason_set(why, "out of memory");
                if (parse_rule(&rules, *last, why) < 0)
                        return -EINVAL;
        }
        *ret = TAKE_PTR(m);
        return 0;
}

struct principal_mapping *principal_mapping_free(struct principal_mapping *m)
{
        if (!m)
                return NULL;
        for (struct rule *rule = m->rules, *next; rule; rule = next) {
                next = rule->next;
                pcre2_code_free(rule->pattern);
                free(rule->replacement);
                free(rule);
        }
        pcre2_match_context_free(m->limits);
        free(m);
        return NULL;
}
