/* As much of the Kubernetes API as restarting the pods of a StatefulSet takes.
 *
 * The API server and the credentials come from the --kube-* options, from the pod that this process runs in,
 * or from a kubeconfig. A token file is reread for each request: the kubelet renews it. On its loop's thread.
 */
#pragma once

#include <jansson.h>

#include "base/loop.h"
#include "cli/roll/kube_login.h"
#include "cli/roll/roll_options.h"

#define KUBE_PODS_MAX 256

struct kube_target {
        char server[320], namespace[64], set[254];
        const char *token_file, *ca_file; /* "": none */
        struct kube_login *login;         /* with a kubeconfig, instead of these two */
};

struct kube_set {                    /* a StatefulSet */
        char uid[64], revision[254]; /* revision: that new pods get */
        char selector[1000];         /* as a labelSelector of a query */
        bool on_delete;
        bool stale; /* its controller has not seen the latest spec, so the revision may be an old one */
};

struct kube_pod {
        char name[254], uid[64], owner[64], revision[254], address[64];
        char namespace[64], subdomain[64];
        bool leaving, running;
        char stuck[200]; /* why it will not run by itself, e.g. "ImagePullBackOff: …"; "" */
};

/* Do the server and the credentials come from a kubeconfig? */
bool kube_uses_kubeconfig(const struct roll_options *o);
/* -EINVAL and a sentence in @error: something is missing or malformed. Release it with kube_target_done(). */
int kube_target_init(struct kube_target *t, const struct roll_options *o, char error[400]) must_check;
void kube_target_done(struct kube_target *t);

/* Members that are missing make it -EBADMSG. */
int kube_parse_set(const json_t *o, struct kube_set *ret) must_check;
int kube_parse_pod(const json_t *o, struct kube_pod *ret) must_check;
/* Is @host, by which a broker is registered, this pod: its address, or its name in a headless service? */
bool kube_pod_is_at(const struct kube_pod *p, const char *host);
/* Whether @host is a cluster DNS name in a namespace other than this pod's. */
bool kube_pod_is_foreign_host(const struct kube_pod *p, const char *host);

struct kube_reply {
        int error;          /* no reply: -errno */
        int status;         /* of HTTP */
        const json_t *body; /* NULL: it is no JSON object */
        char message[300];  /* what the server says, or why it does not */
        bool retry;         /* a 401 that a new credential may resolve */
};
struct kube_call;
typedef void (*kube_reply_fn)(const struct kube_reply *r, void *userdata);

/* One request; @body is released. @fn is called once, later, unless the call is freed. May block on a
 * credential plugin. -errno and @why. */
int kube_call_new(struct loop *loop, const struct kube_target *t, const char *method, const char *path,
                  json_t *body, kube_reply_fn fn, void *userdata, struct kube_call **ret, struct reason *why)
        must_check;
struct kube_call *kube_call_free(struct kube_call *c); /* not inside its @fn */

/* Blocks: the set, once its status is current, and its pods. CLI use before there is a loop. -errno and a
 * sentence in @error. */
int kube_find_pods(const struct kube_target *t, struct kube_set *ret_set, struct kube_pod *ret_pods,
                   int32_t *ret_n, char error[400]) must_check;
