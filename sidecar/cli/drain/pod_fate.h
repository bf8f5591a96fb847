/* Reads what kube/fate_core.h judges, with the pod's service account. */
#pragma once

#include "drain/sidecar_config.h"
#include "kube/fate_core.h"

/* Blocks for some seconds at most. FATE_UNASKED without kubernetes.pod. A failure is FATE_UNKNOWN. */
enum pod_fate pod_fate_read(const struct sidecar_config *config);
