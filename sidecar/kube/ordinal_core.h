/* The admission of a sidecar's gate, which knows a pod's broker by its ordinal and reads nothing from
 * Kubernetes. Pure. admission_core.c calls these if the policy names a StatefulSet. Each sets `verdict`
 * before it returns ADMISSION_ANSWER. */
#pragma once

#include "kube/admission_core.h"

enum admission_action ordinal_begin(struct admission *a);
/* As admission_on_reply(). */
enum admission_action ordinal_on_reply(struct admission *a, enum admission_action action,
                                       const struct controller_result *r, bool give_up);
