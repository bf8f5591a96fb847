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
#include "kube/api_server.h"
#include "kube/pod_core.h"

#define KUBE_PODS_MAX 256

struct kube_target {
        char server[320], namespace[64], set[254];
        const char *token_file, *ca_file; /* "": none */
        struct kube_login *login;         /* with a kubeconfig, instead of these two */
};

struct kube_set {                    /* a StatefulSet */
        char uid[64], revision[254]; /* revision: that new pods get */
        char selector[1000];         /* as a labelSelector of a query */
        struct ordinals ordinals;
        int64_t generation;
        /* From the Helm chart's annotations; "" without them. */
        char job[64];       /* the Job that checks this revision */
        char zookeeper[64]; /* the StatefulSet of the release's own ensemble */
        bool on_delete;
        bool stale; /* its controller has not seen the latest spec, so the revision may be an old one */
};

struct kube_pods {
        json_t *json; /* owns their texts */
        struct pod items[KUBE_PODS_MAX];
        int32_t n;
};

static inline void kube_pods_done(struct kube_pods *pods)
{
        json_decref(TAKE_PTR(pods->json));
}

/* By the status of a deletion or eviction with a UID. A 409 means that a successor has the pod's name. */
static inline bool kube_pod_is_removed(int status)
{
        return (status >= 200 && status <= 202) || status == 404 || status == 409;
}

/* Do the server and the credentials come from a kubeconfig? */
bool kube_uses_kubeconfig(const struct roll_options *o);
/* -EINVAL and a sentence in @error: something is missing or malformed. Release it with kube_target_done(). */
int kube_target_init(struct kube_target *t, const struct roll_options *o, char error[400]) must_check;
void kube_target_done(struct kube_target *t);

/* Members that are missing make it -EBADMSG. */
int kube_parse_set(const json_t *o, struct kube_set *ret) must_check;

/* A client that @t must outlive. Its calls may block on a credential plugin. -ENOMEM. */
int kube_target_open(const struct kube_target *t, struct loop *loop, struct api_server **ret) must_check;

struct kube_response {
        int status;     /* 0: there is none */
        json_t *object; /* the caller's; NULL after a failure */
};

/* Blocks: one request, which is retried for a few seconds. Without an object, @error has a sentence. */
struct kube_response kube_call(const struct kube_target *t, const char *method, const char *path,
                               const json_t *body, char error[400]) must_check;
/* Blocks: the set, once its status is current, and its pods. CLI use before there is a loop. -errno and a
 * sentence in @error. */
int kube_find_pods(const struct kube_target *t, struct kube_set *ret_set, struct kube_pods *ret_pods,
                   char error[400]) must_check;
/* Blocks: deletes that very pod, and no successor. It may be gone already. -EIO and a sentence in @error. */
int kube_delete_pod(const struct kube_target *t, const struct pod *pod, char error[400]) must_check;
