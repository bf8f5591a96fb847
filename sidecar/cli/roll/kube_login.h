/* The TLS settings and credentials of a kubeconfig context, in the form that the HTTP client takes.
 *
 * Inline certificates and keys are kept in anonymous memory files, so no secret is written to a file system.
 * As with kubectl, credentials are not sent over plain HTTP, and a static token or certificate disables the
 * credential plugin. Main thread. */
#pragma once

#include "cli/roll/kubeconfig.h"
#include "io/http_client.h"

struct kube_login;

/* @token_file and @ca_file, unless NULL, replace the context's user and its certificate authority. They
 * must outlive the login. -EINVAL and @why. */
int kube_login_new(const struct kubeconfig *k, const char *token_file, const char *ca_file,
                   struct kube_login **ret, struct reason *why) must_check;
struct kube_login *kube_login_free(struct kube_login *l);

/* For one request. Rereads the token file, and blocks on the plugin if its credential is missing or about to
 * expire. *ret is valid until the next call. -EINVAL and @why. */
int kube_login_identify(struct kube_login *l, struct http_identity *ret, struct reason *why) must_check;
/* Reports the HTTP status of a response. A 401 discards the plugin's credential; the result is true if a
 * retry is worthwhile, because the previous response was not a 401 too. */
bool kube_login_on_status(struct kube_login *l, int status);
