/* How long the caller of a drain can wait, from its platform and the configuration. Pure. */
#pragma once

#include "drain/sidecar_config.h"

struct drain_caller {
        bool has_deadline; /* --deadline */
        bool before_stop;  /* SIGTERM follows, whatever the verdict */
        bool is_exec_stop;
        bool has_hard_limit; /* a reboot, a pod's termination, or a unit whose timeout cannot be extended */
};

struct drain_terms drain_terms_of(const struct sidecar_config *config, struct drain_caller caller);
/* The member `terms` of a request, a status and the saved drain. NULL if out of memory. */
json_t *drain_terms_to_json(struct drain_terms terms);
/* Reads that member of @parent. Without it, as from an earlier release, the deadline is fixed. */
struct drain_terms drain_terms_from_json(const json_t *parent);
