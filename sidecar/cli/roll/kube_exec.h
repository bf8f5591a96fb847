/* Runs the credential plugin of a kubeconfig user (client.authentication.k8s.io v1 and v1beta1). The
 * plugin shares this process's standard error; its output never appears in a message. Main thread. */
#pragma once

#include "cli/roll/kubeconfig.h"

struct kube_credential {
        json_t *status;     /* token, or clientCertificateData and clientKeyData, or all; json_decref() it */
        int64_t expires_ms; /* wall clock; INT64_MAX: no expiry */
};

/* Blocks for at most a minute, or five if the plugin may prompt on the terminal. @ca_base64: the cluster's
 * certificate authority for provideClusterInfo, or NULL. -EINVAL and @why. */
int kube_exec_run(const struct kubeconfig *k, const char *ca_base64, struct kube_credential *ret,
                  struct reason *why) must_check;
/* Parses a plugin's output, which must be of @api_version. -EINVAL and @why. */
int kube_exec_parse(const void *text, size_t len, const char *api_version, struct kube_credential *ret,
                    struct reason *why) must_check;
