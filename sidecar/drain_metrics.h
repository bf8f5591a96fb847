/* The drain as metrics (L11): what drain_status.h says, in numbers. A count that nobody knows is not printed:
 * it is not 0 (L1). On the thread that owns the drain. */
#pragma once

#include "drain/drain_status.h"

void drain_metrics_init(void); /* once a process */
/* After each change; @from: the state before. */
void drain_metrics_note(const struct stop_status *s, enum drain_phase from);
/* Reads a stop record, so that an unprotected stop shows after a reboot, and if the hook ran without the
 * sidecar. */
void drain_metrics_recall(const char *path);
