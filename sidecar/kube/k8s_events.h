/* Drains as events of the sidecar's pod, which outlive it: DrainStarted, DrainProgress, Drained,
 * DrainIncomplete (L7, D12). They need a token that may create events; nothing else depends on them. On the
 * loop's thread only. */
#pragma once

#include "base/loop.h"
#include "drain/drain_status.h"
#include "drain/sidecar_config.h"

struct k8s_events;

/* @config must outlive it. -EINVAL with a sentence in *ret_error (the caller's); -ENOMEM. */
int k8s_events_new(struct loop *loop, const struct sidecar_config *config, struct k8s_events **ret,
                   char **ret_error) must_check;
struct k8s_events *k8s_events_free(struct k8s_events *e);
DEFINE_FREEP(struct k8s_events, k8s_events_free)
/* Call on every change and now and then in between; progress is told every half minute. */
void k8s_events_change(struct k8s_events *e, const struct stop_status *s, enum drain_phase from);
/* Any other event of the pod. @type is "Normal" or "Warning". */
void k8s_events_post(struct k8s_events *e, const char *reason, const char *type, const char *message);
bool k8s_events_pending(const struct k8s_events *e); /* told, and not yet answered */
