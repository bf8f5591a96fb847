/* As much of the Kubernetes API as restarting the pods of a StatefulSet takes.
 *
 * Where nothing else is said the API server, its certificate authority, the token and the namespace are those
 * that Kubernetes gives to a pod. The token is read anew for each request: the kubelet renews it. On its
 * loop's thread. */
#pragma once

#include <jansson.h>

#include "base/loop.h"

#define KUBE_PODS_MAX 256

struct kube_target {
        char server[320], namespace[64], set[254];
        const char *token_file, *ca_file; /* "": none */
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

/* NULL: what a pod has. -EINVAL and a sentence in @error: something is missing or malformed. */
int kube_target_init(struct kube_target *t, const char *server, const char *namespace, const char *set,
                     const char *token_file, const char *ca_file, char error[400]) must_check;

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
};
struct kube_call;
typedef void (*kube_reply_fn)(const struct kube_reply *r, void *userdata);

/* One request; @body is released. @fn is called once, later, unless the call is freed. -errno. */
int kube_call_new(struct loop *loop, const struct kube_target *t, const char *method, const char *path,
                  json_t *body, kube_reply_fn fn, void *userdata, struct kube_call **ret) must_check;
struct kube_call *kube_call_free(struct kube_call *c); /* not inside its @fn */

/* Blocks: the set, once its status is current, and its pods. CLI use before there is a loop. -errno and a
 * sentence in @error. */
int kube_find_pods(const struct kube_target *t, struct kube_set *ret_set, struct kube_pod *ret_pods,
                   int32_t *ret_n, char error[400]) must_check;
