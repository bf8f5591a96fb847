/* Table-driven YAML configuration: one flat map of keys to scalars (or lists of scalars, joined by ',').
 *
 * Kafka's own key names. A row names its member by offset; the same table prints the reference manual.
 * Unknown keys are errors that name file, line and the nearest known key. Environment variables
 * (prefix + key upper-cased, '.' and '-' as '_') override the file, flags `--set key=value` override both. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/util.h"

enum config_type {
        CONFIG_STRING,      /* char * (owned) */
        CONFIG_INT32,       /* int32_t, within min..max */
        CONFIG_INT64,       /* int64_t, within min..max */
        CONFIG_BOOL,        /* bool */
        CONFIG_DURATION_MS, /* int64_t; "30s"; a bare number only if it is 0, or the key names its unit */
        CONFIG_ENUM,        /* int; one of `choices` in any letter case; the index is stored */
        CONFIG_PREFIXED,    /* struct buf of "key\0value\0", later ones winning; the row's key ends in '*' */
};

struct config_row {
        const char *key;
        enum config_type type;
        size_t offset;
        const char *default_text; /* NULL: required */
        int64_t min, max; /* both 0: all that the type holds (durations: from 0); a negative min admits -1 for
                             "no limit" */
        const char *const *choices; /* NULL-terminated */
        bool reloadable;
        const char *help;
        /* A file may set the key twice if one line has the default, and the other line then applies. Files
         * that `stepdown protect` of 0.8 wrote have such lines, to which operators have added their own. */
        bool default_may_repeat;
};

enum config_key_class {
        CONFIG_KEY_UNKNOWN,
        CONFIG_KEY_IGNORED,
        CONFIG_KEY_HARMLESS, /* not supported, but the value asks for what happens anyway */
        CONFIG_KEY_REJECTED,
};

#define CONFIG_RESPELLED_SIZE 64

/* Another program's configuration language. With one, the file may also be in Java's properties format. */
struct config_dialect {
        /* For a key without a row of its own. */
        enum config_key_class (*classify)(const char *key, const char *value, const char **ret_reason);
        /* @value as the row reads it, possibly in @out, or NULL for the row's default. */
        const char *(*respell)(const char *key, const char *value, char out[CONFIG_RESPELLED_SIZE]);
};

/* Each member may be NULL. */
struct config_sources {
        const char *path, *env_prefix;
        const char *const *overrides; /* "key=value", NULL-terminated */
        const struct config_dialect *dialect;
        bool salvages; /* fill the target even if the file, or the rest of it, cannot be read */
};

struct config_outcome {
        bool *given;     /* the caller's array or NULL: for each row, whether a source sets it */
        bool properties; /* the file's format */
        bool filled; /* every member has a value, so further checks may run; an invalid one has its default */
};

/* Fills @target from the defaults, the file, the environment and the overrides. On failure returns -EINVAL or
 * -errno of the file, and *ret_error (if not NULL) gets an allocated line per problem. @target must be zeroed
 * before and be given to config_done() afterwards either way. */
int config_read(const struct config_row *rows, size_t n_rows, const struct config_sources *from, void *target,
                struct config_outcome *outcome, char **ret_error) must_check;
/* Adds a line to *@error, which is NULL at first; @error may be NULL. Returns -EINVAL. */
int config_problem(char **error, const char *fmt, ...) printf_like(2, 3);
/* Prints each line of @error on stderr, after the program's name. */
void config_print_problems(const char *program, const char *error);
void config_done(const struct config_row *rows, size_t n_rows, void *target);
/* Reference manual of the table on stdout: key, type, default, reloadable, help. */
void config_print_help(const struct config_row *rows, size_t n_rows);
/* A row's value as text that config_read() would read again, durations in milliseconds; the text's length
 * (cut off at @size). */
size_t config_row_text(const struct config_row *row, const void *target, char *out, size_t size);
/* Is @candidate likelier than what was found so far to be what the author of @key meant? Then *found becomes
 * it. *best: SIZE_MAX at first. A candidate with a different unit is never chosen. */
void config_nearer(const char *key, const char *candidate, size_t *best, const char **found);
/* Whether the name of @key includes a unit, such as "ms" or "bytes". */
bool config_key_has_unit(const char *key);
/* Whether the value of @key must stay out of process arguments and responses. */
bool config_key_is_secret(const char *key);
