/* What the readers of configuration sources share. Internal to base/config*.c. */
#pragma once

#include "base/config.h"

struct config_text {
        char *text;   /* NULL: not given */
        char *origin; /* "/etc/x.yaml:12", "environment variable X", "--set" */
        size_t line;  /* in the file, 0 elsewhere */
};

struct loader {
        const struct config_row *rows;
        size_t n_rows;
        const char *path, *env_prefix;
        const struct config_dialect *dialect;
        struct config_text *settings; /* one per row */
        bool properties;              /* the file's format */
        char *error;
        size_t n_problems;
        void *target;
};

/* Records a problem. Returns -EINVAL. */
int loader_fail(struct loader *l, const char *fmt, ...) printf_like(2, 3);
/* Takes one setting. @line is 0 outside a file. A problem with the setting is recorded and returns 0, so an
 * error means that reading must end. */
int loader_take(struct loader *l, const char *origin, size_t line, const char *key, const char *text)
        must_check;

/* Changes @text. */
int config_read_properties(struct loader *l, char *text) must_check;
