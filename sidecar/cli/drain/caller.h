/* Which caller a run of `stepdown drain` is, by its options, its environment, systemd's jobs and its pod's
 * fate. */
#pragma once

#include "base/systemd_jobs.h"
#include "cli/drain/drain_session.h"
#include "kube/fate_core.h"

/* Its whole request. @jobs: zeroed outside a service's stop. */
struct stop_request caller_request(const struct drain_session_options *o, const struct sidecar_config *config,
                                   struct systemd_jobs jobs, enum pod_fate fate);
