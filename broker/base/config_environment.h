/* Warns of environment variables that look like settings but have no effect. They are never errors, because a
 * process inherits variables that are not meant for it, and an environment that once started it must keep
 * doing so. No value is logged, since it may be a secret. Main thread. */
#pragma once

#include "base/config.h"

struct config_environment {
        const struct config_row *rows;
        size_t n_rows;
        const char *prefix;
        const struct config_dialect *dialect; /* with one, Kafka's variables are examined too; may be NULL */
        const char *others; /* shell patterns, separated by '|', for the variables of other programs; may be
                               NULL */
};

/* Logs each variable of this process that has a fault. */
void config_environment_warn(const struct config_environment *e);
/* The variable that sets @key, or NULL if there is no memory. The caller frees it. */
char *config_variable_name(const char *prefix, const char *key) must_check;
