/* Whether Kubernetes will admit a pod's replacement, by a dry run of its creation. Pure. */
#pragma once

#include <jansson.h>

enum trial_result {
        TRIAL_ADMITTED,
        TRIAL_UNKNOWN, /* the dry run cannot tell, as without the right to create pods */
        TRIAL_REFUSED,
};

/* The pod that @statefulset would create in place of @old. The caller owns it. NULL without a template, or if
 * out of memory. */
json_t *pod_trial_build(const json_t *statefulset, const json_t *old);
/* By the @status and the @message of the response. @old still counts toward the quotas, and will not then. */
enum trial_result pod_trial_judge(int status, const char *message, const json_t *old);
