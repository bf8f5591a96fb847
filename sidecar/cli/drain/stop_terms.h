/* What a drain's caller intends, and how long it can wait, by its options, its environment, systemd's
 * jobs and its pod's fate. */
#pragma once

#include "base/systemd_jobs.h"
#include "cli/drain/drain_session.h"
#include "kube/fate_core.h"

/* o->request with its intent, its host's scope and its terms. @jobs: zeroed outside a service's stop. */
struct stop_request stop_terms_apply(const struct drain_session_options *o,
                                     const struct sidecar_config *config, struct systemd_jobs jobs,
                                     enum pod_fate fate);
