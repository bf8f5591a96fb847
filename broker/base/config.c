/* Three passes: collect the text of each key from the file, the environment and the overrides (the last one
 * wins and remembers where it stood), then parse each text by its row, then store. Sentences name place,
 * thing and fix. */
#include "base/config.h"

#include <ctype.h>
#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <yaml.h>

#include "base/buf.h"
#include "base/config_environment.h"
#include "base/config_loader.h"
#include "base/fs.h"
#include "base/parse.h"
#include "base/properties.h"
#include "base/slog.h"
#include "base/text.h"

#define LINE_FORM      "write lines of the form 'key: value', with a space after the colon"
#define FILE_MAX_BYTES ((size_t)1024 * 1024) /* a thousand times what there is to say */
#define MAX_PROBLEMS   100

static void add_problem(char **error, const char *fmt, va_list ap) printf_like(2, 0);

static void add_problem(char **error, const char *fmt, va_list ap)
{
        char *line, *all;

        if (!error || vasprintf(&line, fmt, ap) < 0)
                return;
        if (asprintf(&all, "%s%s%s", *error ? *error : "", *error ? "\n" : "", line) >= 0) {
                free(*error);
                *error = all;
        }
        free(line);
}

int config_problem(char **error, const char *fmt, ...)
{
        va_list ap;

        va_start(ap, fmt);
        add_problem(error, fmt, ap);
        va_end(ap);
        return -EINVAL;
}

void config_print_problems(const char *program, const char *error)
{
        for (const char *at = error ? error : "out of memory"; *at; at += *at == '\n') {
                int n = (int)strcspn(at, "\n");

                (void)fprintf(stderr, "%s: %.*s\n", program, n, at);
                at += n;
        }
}

int loader_fail(struct loader *l, const char *fmt, ...)
{
        va_list ap;

        va_start(ap, fmt);
        add_problem(&l->error, fmt, ap);
        va_end(ap);
        l->n_problems++;
        return -EINVAL;
}

/* --- finding rows --- */

static const char *nearest_key(const struct loader *l, const char *key)
{
        size_t best = SIZE_MAX;
        const char *found = NULL;

        for (size_t i = 0; i < l->n_rows; i++)
                config_nearer(key, l->rows[i].key, &best, &found);
        return found;
}

static void say_ignored(const char *origin, const char *key, const char *why)
{
        slog_notice("config-key-ignored", "this setting has no effect", SL_STR("key", key),
                    SL_STR("origin", origin), SL_STR("why", why));
}

/* Whether the dialect has dealt with the key. */
static bool take_foreign(struct loader *l, const char *origin, const char *key, const char *text)
{
        const char *why = "";
        enum config_key_class kind = l->dialect ? l->dialect->classify(key, text, &why) : CONFIG_KEY_UNKNOWN;

        if (kind == CONFIG_KEY_IGNORED)
                say_ignored(origin, key, why);
        if (kind == CONFIG_KEY_REJECTED)
                (void)loader_fail(l, "%s: '%s' is not supported: %s", origin, key, why);
        return kind != CONFIG_KEY_UNKNOWN;
}

/* Kafka passes unknown keys of its file to plugins, so only a probable misspelling is an error there. */
static void take_unknown(struct loader *l, const char *origin, const char *key, bool in_properties)
{
        const char *near = nearest_key(l, key);

        if (near)
                (void)loader_fail(l, "%s: unknown key '%s'; did you mean '%s'?", origin, key, near);
        else if (in_properties)
                say_ignored(origin, key, "Kafka does not know it either; it may belong to a plugin");
        else
                (void)loader_fail(l, "%s: unknown key '%s'; the man page lists the valid keys", origin, key);
}

static int set_text(struct loader *l, size_t row, const char *origin, const char *text)
{
        cleanup_with(freep) char *t = strdup(text), *o = strdup(origin);

        if (!t || !o)
                return -ENOMEM;
        free(l->settings[row].text);
        free(l->settings[row].origin);
        l->settings[row].text = TAKE_PTR(t);
        l->settings[row].origin = TAKE_PTR(o);
        return 0;
}

static int add_prefixed(struct loader *l, size_t row, const char *key, const char *text)
{
        return buf_printf((struct buf *)((char *)l->target + l->rows[row].offset), "%s%c%s%c", key, '\0',
                          text, '\0');
}

static bool gives_way(const struct config_row *row, const char *text)
{
        return row->default_may_repeat && text && strcasecmp(row->default_text, text) == 0;
}

int loader_take(struct loader *l, const char *origin, size_t line, const char *key, const char *text)
{
        size_t row = 0;

        if (l->n_problems >= MAX_PROBLEMS)
                return loader_fail(l, "%s: too many problems; the rest was not read", origin);
        while (row < l->n_rows && fnmatch(l->rows[row].key, key, 0) != 0)
                row++;
        if ((row == l->n_rows || l->rows[row].type == CONFIG_PREFIXED) && take_foreign(l, origin, key, text))
                return 0;
        if (row == l->n_rows) {
                take_unknown(l, origin, key, l->properties && line > 0);
                return 0;
        }
        if (l->rows[row].type == CONFIG_PREFIXED)
                return add_prefixed(l, row, key, text);
        if (line > 0 && l->settings[row].text && gives_way(&l->rows[row], text))
                return 0;
        if (line > 0 && l->settings[row].text && !l->properties &&
            !gives_way(&l->rows[row], l->settings[row].text)) {
                (void)loader_fail(l, "%s: '%s' is already set in line %zu; remove one of them", origin, key,
                                  l->settings[row].line);
                return 0;
        }
        l->settings[row].line = line;
        return set_text(l, row, origin, text);
}

/* --- the file --- */

struct yaml_reader {
        struct buf text;
        yaml_parser_t parser;
        yaml_event_t event;
        bool has_event;
        char *origin; /* file and line of the event */
};

static void reader_done(struct yaml_reader *y)
{
        if (y->has_event)
                yaml_event_delete(&y->event);
        yaml_parser_delete(&y->parser);
        buf_done(&y->text);
        free(y->origin);
}

/* The parser says the line of everything but of bytes that are no text. */
static size_t problem_line(const struct yaml_reader *y)
{
        const yaml_parser_t *p = &y->parser;
        size_t line = 1;

        if (p->error != YAML_READER_ERROR)
                return p->problem_mark.line + 1;
        for (size_t i = 0; i < MIN(p->problem_offset, y->text.len); i++)
                line += y->text.data[i] == '\n';
        return line;
}

/* What was begun, and is at fault, may stand lines above: a quote that nothing closes. */
static int fail_yaml(struct loader *l, const struct yaml_reader *y)
{
        const yaml_parser_t *p = &y->parser;
        const char *problem = p->problem ? p->problem : "unreadable";

        if (p->error == YAML_READER_ERROR)
                return loader_fail(l, "%s:%zu: not valid UTF-8: %s", l->path, problem_line(y), problem);
        if (!p->context)
                return loader_fail(l, "%s:%zu: not valid YAML: %s; " LINE_FORM, l->path, problem_line(y),
                                   problem);
        return loader_fail(l, "%s:%zu: not valid YAML: %s %s that began in line %zu; " LINE_FORM, l->path,
                           problem_line(y), problem, p->context, p->context_mark.line + 1);
}

static int next_event(struct loader *l, struct yaml_reader *y)
{
        if (y->has_event)
                yaml_event_delete(&y->event);
        y->has_event = false;
        if (!yaml_parser_parse(&y->parser, &y->event))
                return y->parser.error == YAML_MEMORY_ERROR ? -ENOMEM : fail_yaml(l, y);
        y->has_event = true;
        free(y->origin);
        if (asprintf(&y->origin, "%s:%zu", l->path, y->event.start_mark.line + 1) < 0) {
                y->origin = NULL;
                return -ENOMEM;
        }
        return 0;
}

static const char *scalar_text(const struct yaml_reader *y)
{
        return (const char *)y->event.data.scalar.value;
}

/* A list of scalars becomes "a,b,c", which is how Kafka's properties write lists. */
static int read_list(struct loader *l, struct yaml_reader *y, const char *key, struct buf *out)
{
        int r;

        for (;;) {
                r = next_event(l, y);
                if (r < 0)
                        return r;
                if (y->event.type == YAML_SEQUENCE_END_EVENT)
                        return 0;
                if (y->event.type != YAML_SCALAR_EVENT)
                        return loader_fail(l, "%s: the list of '%s' may hold plain values only", y->origin,
                                           key);
                r = out->len > 0 ? buf_append(out, ",", 1) : 0;
                if (r == 0)
                        r = buf_append_str(out, scalar_text(y));
                if (r < 0)
                        return r;
        }
}

static int read_value(struct loader *l, struct yaml_reader *y, const char *key, struct buf *out)
{
        int r;

        r = next_event(l, y);
        if (r < 0)
                return r;
        switch (y->event.type) {
        case YAML_SCALAR_EVENT:
                return buf_append_str(out, scalar_text(y));
        case YAML_SEQUENCE_START_EVENT:
                return read_list(l, y, key, out);
        case YAML_MAPPING_START_EVENT:
                return loader_fail(
                        l, "%s: '%s' holds a nested mapping; write flat keys such as '%s.name: value'",
                        y->origin, key, key);
        default:
                return loader_fail(l, "%s: '%s' needs a plain value or a list of them", y->origin, key);
        }
}

static int read_pair(struct loader *l, struct yaml_reader *y)
{
        cleanup_with(buf_donep) struct buf value = {0};
        cleanup_with(freep) char *origin = NULL, *key = NULL;
        size_t line = y->event.start_mark.line + 1;
        int r;

        if (y->event.type != YAML_SCALAR_EVENT)
                return loader_fail(l, "%s: a key must be a plain word", y->origin);
        key = strdup(scalar_text(y));
        origin = strdup(y->origin); /* the key's line, whatever the value spans */
        r = key && origin ? read_value(l, y, key, &value) : -ENOMEM;
        if (r < 0)
                return r;
        return buf_cstr(&value) ? loader_take(l, origin, line, key, buf_cstr(&value)) : -ENOMEM;
}

/* Inside the document: one mapping, or nothing at all. */
static int read_document(struct loader *l, struct yaml_reader *y)
{
        int r;

        r = next_event(l, y);
        if (r < 0)
                return r;
        if (y->event.type == YAML_SCALAR_EVENT && *scalar_text(y) == '\0')
                return 0;
        if (y->event.type != YAML_MAPPING_START_EVENT)
                return loader_fail(l, "%s: no settings; " LINE_FORM "%s", y->origin,
                                   l->dialect ? ", or name the file *.properties for Kafka's format" : "");
        for (;;) {
                r = next_event(l, y);
                if (r < 0)
                        return r;
                if (y->event.type == YAML_MAPPING_END_EVENT)
                        return 0;
                r = read_pair(l, y);
                if (r < 0)
                        return r;
        }
}

static int read_stream(struct loader *l, struct yaml_reader *y)
{
        bool seen = false;
        int r;

        for (;;) {
                r = next_event(l, y);
                if (r < 0)
                        return r;
                if (y->event.type == YAML_STREAM_END_EVENT)
                        return 0;
                if (y->event.type != YAML_DOCUMENT_START_EVENT)
                        continue;
                if (seen)
                        return loader_fail(l, "%s: a second YAML document; put all keys into one", y->origin);
                seen = true;
                r = read_document(l, y);
                if (r < 0)
                        return r;
        }
}

static int read_path(struct loader *l)
{
        cleanup_with(reader_done) struct yaml_reader y = {0};
        int r;

        if (!yaml_parser_initialize(&y.parser))
                return -ENOMEM;
        buf_init(&y.text, 0);
        l->properties = l->dialect && fnmatch("*.properties", l->path, FNM_CASEFOLD) == 0;
        r = fs_read_text(l->path, FILE_MAX_BYTES, &y.text);
        if (r < 0) {
                (void)loader_fail(l, "%s: cannot be read: %s", l->path, fs_text_error(r));
                return r == -EILSEQ ? -EINVAL : r;
        }
        if (l->properties)
                return config_read_properties(l, (char *)y.text.data);
        yaml_parser_set_input_string(&y.parser, y.text.data, y.text.len);
        return read_stream(l, &y);
}

/* --- environment and flags --- */

static int read_environment(struct loader *l)
{
        for (size_t i = 0; i < l->n_rows; i++) {
                cleanup_with(freep) char *name = config_variable_name(l->env_prefix, l->rows[i].key),
                                         *origin = NULL;
                const char *value;
                int r;

                if (!name)
                        return -ENOMEM;
                value = getenv(name);
                if (!value)
                        continue;
                if (asprintf(&origin, "environment variable %s", name) < 0) {
                        origin = NULL;
                        return -ENOMEM;
                }
                r = set_text(l, i, origin, value);
                if (r < 0)
                        return r;
        }
        return 0;
}

static int read_override(struct loader *l, const char *override)
{
        const char *equals = strchr(override, '=');
        cleanup_with(freep) char *key = NULL;

        if (!equals || equals == override) {
                (void)loader_fail(l, "--set %s: write it as --set key=value", override);
                return 0;
        }
        key = strndup(override, (size_t)(equals - override));
        if (!key)
                return -ENOMEM;
        if (!config_key_is_secret(key))
                return loader_take(l, "--set", 0, key, equals + 1);
        (void)loader_fail(
                l, "--set %s: other users can read process arguments; put secrets in the configuration file",
                key);
        return 0;
}

/* --- values --- */

static void int_bounds(const struct config_row *row, int64_t *ret_min, int64_t *ret_max)
{
        bool bounded = row->min != 0 || row->max != 0;
        bool narrow = row->type == CONFIG_INT32;

        *ret_min = bounded ? row->min : narrow ? INT32_MIN : row->type == CONFIG_DURATION_MS ? 0 : INT64_MIN;
        *ret_max = bounded ? row->max : narrow ? INT32_MAX : INT64_MAX;
        if (narrow) {
                *ret_min = MAX(*ret_min, (int64_t)INT32_MIN);
                *ret_max = MIN(*ret_max, (int64_t)INT32_MAX);
        }
}

static int store_int(struct loader *l, const struct config_row *row, const char *origin, const char *text,
                     void *to)
{
        int64_t min, max, v;
        int r;

        int_bounds(row, &min, &max);
        r = properties_int64(text, min, max, &v);
        if (r < 0 && fnmatch("*.ms", row->key, 0) == 0 && fnmatch("[0-9]*[a-zA-Z]", text, 0) == 0)
                return loader_fail(l, "%s: '%s' is '%s', but must be milliseconds, without a unit", origin,
                                   row->key, text);
        if (r < 0)
                return loader_fail(
                        l, "%s: '%s' is '%s', but must be a whole number from %" PRId64 " to %" PRId64,
                        origin, row->key, text, min, max);
        if (row->type == CONFIG_INT32)
                *(int32_t *)to = (int32_t)v;
        else
                *(int64_t *)to = v;
        return 0;
}

/* A bare number is seconds on the command line and milliseconds in Kafka's files, so its author may have
 * meant either. */
static int require_unit(struct loader *l, const struct config_row *row, const char *origin, const char *text)
{
        int64_t n;

        if (parse_int64(text, 1, INT64_MAX, &n) < 0 || config_key_has_unit(row->key))
                return 0;
        return loader_fail(l,
                           "%s: '%s' is '%s', which has no unit; write %" PRId64 "s for seconds, or %" PRId64
                           "ms for milliseconds",
                           origin, row->key, text, n, n);
}

/* Kafka writes "no limit" as -1: a bare negative number is taken where the row's range includes it. */
static int store_duration(struct loader *l, const struct config_row *row, const char *origin,
                          const char *text, void *to)
{
        int64_t min, max, v;
        int r;

        r = require_unit(l, row, origin, text);
        if (r < 0)
                return r;
        int_bounds(row, &min, &max);
        r = parse_duration_ms(text, 1, &v);
        if (r == -EINVAL)
                r = properties_int64(text, min, max, &v);
        if (r < 0 || v < min || v > max)
                return loader_fail(
                        l,
                        "%s: '%s' is '%s', but must be a duration such as 250ms, 30s, 25min or 1h, from "
                        "%" PRId64 " to %" PRId64 " milliseconds",
                        origin, row->key, text, min, max);

        *(int64_t *)to = v;
        return 0;
}

static int store_bool(struct loader *l, const struct config_row *row, const char *origin, const char *text,
                      void *to)
{
        if (parse_bool(text, to) < 0 && properties_bool(text, to) < 0)
                return loader_fail(l, "%s: '%s' is '%s', but must be true or false", origin, row->key, text);
        return 0;
}

static int store_enum(struct loader *l, const struct config_row *row, const char *origin, const char *text,
                      void *to)
{
        cleanup_with(buf_donep) struct buf all = {0};
        int r;

        for (int i = 0; row->choices[i]; i++)
                if (strcasecmp(text, row->choices[i]) == 0) {
                        *(int *)to = i;
                        return 0;
                }
        for (int i = 0; row->choices[i]; i++) {
                r = buf_printf(&all, "%s%s", i > 0 ? ", " : "", row->choices[i]);
                if (r < 0)
                        return r;
        }
        return loader_fail(l, "%s: '%s' is '%s', but must be one of: %s", origin, row->key, text,
                           buf_cstr(&all) ? buf_cstr(&all) : "");
}

static int store_string(struct loader *l, const struct config_row *row, const char *origin, const char *text,
                        void *to)
{
        char *copy = strdup(text);

        (void)l, (void)row, (void)origin; /* any text will do */
        if (!copy)
                return -ENOMEM;
        free(*(char **)to);
        *(char **)to = copy;
        return 0;
}

static const struct {
        const char *name;
        int (*store)(struct loader *l, const struct config_row *row, const char *origin, const char *text,
                     void *to);
} types[] = {
        [CONFIG_STRING] = {"text", store_string},
        [CONFIG_INT32] = {"int", store_int},
        [CONFIG_INT64] = {"int", store_int},
        [CONFIG_BOOL] = {"bool", store_bool},
        [CONFIG_DURATION_MS] = {"duration", store_duration},
        [CONFIG_ENUM] = {"choice", store_enum},
        [CONFIG_PREFIXED] = {"text", NULL},
};

static int missing(struct loader *l, const struct config_row *row)
{
        cleanup_with(freep) char *env = l->env_prefix ? config_variable_name(l->env_prefix, row->key) : NULL;
        bool properties = l->properties ||
                          (l->dialect && l->path && fnmatch("*.properties", l->path, FNM_CASEFOLD) == 0);

        return loader_fail(l, "%s: required key '%s' is missing (%s); add '%s%s…'%s%s",
                           l->path ? l->path : "configuration", row->key,
                           row->help ? row->help : "no default", row->key, properties ? "=" : ": ",
                           env ? " or set " : "", env ? env : "");
}

static int store_row(struct loader *l, const struct config_row *row, const struct config_text *s)
{
        void *to = (char *)l->target + row->offset;
        char respelled[CONFIG_RESPELLED_SIZE];
        const char *text =
                s->text && l->dialect ? l->dialect->respell(row->key, s->text, respelled) : s->text;
        int r = text ? types[row->type].store(l, row, s->origin, text, to) : -EINVAL;

        if (r != -EINVAL)
                return r;
        if (row->default_text)
                return types[row->type].store(l, row, "default", row->default_text, to);
        if (!text)
                (void)missing(l, row);
        return row->type == CONFIG_STRING ? store_string(l, row, "default", "", to) : 0;
}

static int load(struct loader *l, const struct config_sources *from)
{
        const char *const *overrides = from->overrides;
        int r = l->path ? read_path(l) : 0;

        if (from->salvages && r != -ENOMEM)
                r = 0;

        if (r == 0 && l->env_prefix)
                r = read_environment(l);
        for (; r == 0 && overrides && *overrides; overrides++)
                r = read_override(l, *overrides);
        for (size_t i = 0; r == 0 && i < l->n_rows; i++)
                if (l->rows[i].type != CONFIG_PREFIXED)
                        r = store_row(l, &l->rows[i], &l->settings[i]);
        return r;
}

int config_read(const struct config_row *rows, size_t n_rows, const struct config_sources *from, void *target,
                struct config_outcome *outcome, char **ret_error)
{
        struct loader l = {.rows = rows,
                           .n_rows = n_rows,
                           .path = from->path,
                           .env_prefix = from->env_prefix,
                           .dialect = from->dialect,
                           .target = target};
        int r;

        l.settings = calloc(n_rows, sizeof(*l.settings));
        if (!l.settings)
                return -ENOMEM;
        r = load(&l, from);
        outcome->properties = l.properties;
        outcome->filled = r == 0;
        if (r == 0 && l.n_problems > 0)
                r = -EINVAL;
        if (r < 0 && ret_error)
                *ret_error = l.error ? TAKE_PTR(l.error) : strdup(strerror(-r));
        free(l.error);
        for (size_t i = 0; i < n_rows; i++) {
                if (outcome->given)
                        outcome->given[i] = l.settings[i].text;
                free(l.settings[i].text);
                free(l.settings[i].origin);
        }
        free(l.settings);
        return r;
}

void config_done(const struct config_row *rows, size_t n_rows, void *target)
{
        for (size_t i = 0; i < n_rows; i++)
                if (rows[i].type == CONFIG_STRING) {
                        char **p = (char **)((char *)target + rows[i].offset);

                        free(*p);
                        *p = NULL;
                } else if (rows[i].type == CONFIG_PREFIXED) {
                        buf_done((struct buf *)((char *)target + rows[i].offset));
                }
}

size_t config_row_text(const struct config_row *row, const void *target, char *out, size_t size)
{
        const void *at = (const char *)target + row->offset;
        const char *text;
        int n;

        switch (row->type) {
        case CONFIG_INT32:
                n = snprintf(out, size, "%" PRId32, *(const int32_t *)at);
                break;
        case CONFIG_INT64:
        case CONFIG_DURATION_MS:
                n = snprintf(out, size, "%" PRId64, *(const int64_t *)at);
                break;
        case CONFIG_BOOL:
                n = snprintf(out, size, "%s", *(const bool *)at ? "true" : "false");
                break;
        case CONFIG_ENUM:
                n = snprintf(out, size, "%s", row->choices[*(const int *)at]);
                break;
        default:
                text = row->type == CONFIG_PREFIXED || config_key_is_secret(row->key) ? NULL
                                                                                      : *(char *const *)at;
                n = snprintf(out, size, "%s", text ? text : "");
                break;
        }
        return n < 0 ? 0 : MIN((size_t)n, size - 1);
}

static void print_range(const struct config_row *row)
{
        int64_t min, max;

        if (row->type == CONFIG_ENUM) {
                for (int i = 0; row->choices[i]; i++)
                        printf("%s%s", i > 0 ? "|" : " ", row->choices[i]);
                return;
        }
        if (row->type == CONFIG_STRING || row->type == CONFIG_BOOL || (row->min == 0 && row->max == 0))
                return;
        int_bounds(row, &min, &max);
        printf(" %" PRId64 "..", min);
        if (max != INT64_MAX)
                printf("%" PRId64, max);
}

void config_print_help(const struct config_row *rows, size_t n_rows)
{
        for (size_t i = 0; i < n_rows; i++) {
                const struct config_row *row = &rows[i];

                printf("%s (%s", row->key, types[row->type].name);
                print_range(row);
                if (!row->default_text)
                        printf(", required");
                else
                        printf(", default %s", *row->default_text ? row->default_text : "empty");
                printf("%s)\n    ", row->reloadable ? ", reloadable" : "");
                text_print_wrapped(stdout, 4, 4, row->help ? row->help : "");
        }
}
