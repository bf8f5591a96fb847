/* What is left to protect when systemd runs the stop hook, by the hook's environment and the host's model. */
#pragma once

#include "drain/sidecar_config.h"

enum main_exit { MAIN_NOT_EXITED, MAIN_SUCCEEDED, MAIN_FAILED };

/* Zeroed, it proves nothing. */
struct stop_subject {
        int64_t pid; /* its exit ends the wait; 0: none is known */
        enum main_exit main_exit;
        bool kafka_is_dead;
};

struct stop_subject stop_subject_find(void);
/* Whether the broker has exited, so that a wait would only delay its restart. @config NULL: not read yet. */
bool stop_subject_is_gone(const struct stop_subject *s, const struct sidecar_config *config);
