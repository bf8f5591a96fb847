#include "cli/roll/kube_api.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/json_get.h"
#include "base/text.h"
#include "io/http_client.h"
#include "kube/api_retry_core.h"
#include "kube/pod_core.h"

#define STALE_POLLS   120
#define STALE_POLL_US 250000
#define IN_POD        "/var/run/secrets/kubernetes.io/serviceaccount/"
#define RETRIES_MS    6000 /* an operator may be waiting for the error */
#define RETRY_US      500000
#define CALL_MS       30000

/* --- where --- */

static int find_server(struct kube_target *t, const char *server, char error[400])
{
        if (server)
                (void)snprintf(t->server, sizeof(t->server), "%s", server);
        else
                (void)api_server_in_pod(t->server);
        while (t->server[0] && t->server[strlen(t->server) - 1] == '/')
                t->server[strlen(t->server) - 1] = '\0';
        if (strncmp(t->server, "https://", 8) == 0 || strncmp(t->server, "http://", 7) == 0)
                return 0;
        (void)snprintf(error, 400, "--kube-server '%.200s' is not https://host:port", t->server);
        return -EINVAL;
}

bool kube_uses_kubeconfig(const struct roll_options *o)
{
        bool in_pod = getenv("KUBERNETES_SERVICE_HOST") && getenv("KUBERNETES_SERVICE_PORT");

        return o->kubeconfig || o->context || (!o->kube_server && !in_pod);
}

static int init_names(struct kube_target *t, const char *server, const char *namespace, const char *set,
                      char error[400])
{
        int r = find_server(t, server, error);

        if (r < 0)
                return r;
        if (!namespace && api_read_line(IN_POD "namespace", t->namespace, sizeof(t->namespace)) < 0)
        namespace = "default";
        if (namespace)
                (void)snprintf(t->namespace, sizeof(t->namespace), "%s", namespace);
        (void)snprintf(t->set, sizeof(t->set), "%s", set);
        if (!kube_is_name(t->namespace) || !kube_is_name(t->set)) {
                (void)snprintf(error, 400, "'%.63s/%.253s' is not a valid namespace and StatefulSet name",
                               t->namespace, t->set);
                return -EINVAL;
        }
        return 0;
}

static int init_from_kubeconfig(struct kube_target *t, const struct roll_options *o, char error[400])
{
        cleanup_with(kubeconfig_done) struct kubeconfig k = {0};
        struct reason why;

        if (kubeconfig_load(o->kubeconfig, o->context, &k, &why) < 0 ||
            kube_login_new(&k, o->kube_token_file, o->kube_ca_file, &t->login, &why) < 0) {
                text_copy(error, 400, why.text);
                return -EINVAL;
        }
        return init_names(t, kubeconfig_text(k.cluster, "server"),
                          o->namespace ?: kubeconfig_text(k.origin, "namespace"), o->statefulset, error);
}

int kube_target_init(struct kube_target *t, const struct roll_options *o, char error[400])
{
        int r;

        *t = (struct kube_target){0};
        if (kube_uses_kubeconfig(o)) {
                r = init_from_kubeconfig(t, o, error);
                if (r < 0)
                        kube_target_done(t);
                return r;
        }
        t->token_file = o->kube_token_file ?: o->kube_server ? "" : IN_POD "token";
        t->ca_file = o->kube_ca_file ?: o->kube_server ? "" : IN_POD "ca.crt";
        return init_names(t, o->kube_server, o->namespace, o->statefulset, error);
}

void kube_target_done(struct kube_target *t)
{
        t->login = kube_login_free(t->login);
}

/* --- objects --- */

static const char *text_at(const json_t *o, const char *a, const char *b)
{
        return json_get_text(json_object_get(o, a), b);
}

int kube_parse_set(const json_t *o, struct kube_set *ret)
{
        json_t *labels = json_object_get(json_object_get(json_object_get(o, "spec"), "selector"),
                                         "matchLabels"),
               *v;
        const json_t *notes = json_object_get(json_object_get(o, "metadata"), "annotations");
        struct kube_set s = {0};
        const char *key;
        int r = 0;

        text_copy(s.uid, sizeof(s.uid), text_at(o, "metadata", "uid"));
        text_copy(s.revision, sizeof(s.revision), text_at(o, "status", "updateRevision"));
        text_copy(s.job, sizeof(s.job), json_get_text(notes, "stepdown/roll-job"));
        text_copy(s.zookeeper, sizeof(s.zookeeper), json_get_text(notes, "stepdown/zookeeper"));
        s.generation = json_get_int(json_object_get(o, "metadata"), "generation", 0);
        s.ordinals = statefulset_ordinals(o);
        s.on_delete = strcmp(text_at(json_object_get(o, "spec"), "updateStrategy", "type"), "OnDelete") == 0;
        s.stale = json_integer_value(json_object_get(json_object_get(o, "status"), "observedGeneration")) <
                  s.generation;
        json_object_foreach(labels, key, v)
        {
                if (r == 0 && s.selector[0])
                        r = http_append_escaped(s.selector, sizeof(s.selector), ",");
                if (r == 0)
                        r = http_append_escaped(s.selector, sizeof(s.selector), key);
                if (r == 0)
                        r = http_append_escaped(s.selector, sizeof(s.selector), "=");
                if (r == 0)
                        r = json_is_string(v) ? http_append_escaped(s.selector, sizeof(s.selector),
                                                                    json_string_value(v))
                                              : -EBADMSG;
        }
        if (r < 0 || !s.uid[0] || (!s.revision[0] && !s.stale) || !s.selector[0])
                return -EBADMSG;
        *ret = s;
        return 0;
}

/* --- requests --- */

static int identify(void *login, struct http_identity *ret, struct reason *why)
{
        return kube_login_identify(login, ret, why);
}

int kube_target_open(const struct kube_target *t, struct loop *loop, struct api_server **ret)
{
        const struct api_access access = {.url = t->server,
                                          .timeout_ms = CALL_MS,
                                          .token_file = t->token_file ?: "",
                                          .ca_file = t->ca_file ?: "",
                                          .identify = t->login ? identify : NULL,
                                          .userdata = t->login};

        return api_server_open(loop, &access, ret);
}

/* --- blocking --- */

struct waiting {
        struct loop *loop;
        struct kube_response response;
        struct reason why;
};

static void on_waited(const struct api_reply *r, void *userdata)
{
        struct waiting *w = userdata;

        w->response = (struct kube_response){r->status, json_incref(r->object)};
        w->why = r->why;
        loop_stop(w->loop);
}

struct kube_response kube_call(const struct kube_target *t, const char *method, const char *path,
                               const json_t *body, char error[400])
{
        const int64_t limit_ms = clock_mono_ms() + RETRIES_MS;
        struct waiting w = {.why = {"out of memory"}};
        struct api_server *api = NULL;
        struct api_retry retry = {0};
        bool sends = loop_new("kube", &w.loop) == 0 && kube_target_open(t, w.loop, &api) == 0;

        while (sends) {
                if (api_server_call(api, method, path, body, on_waited, &w, NULL) < 0) {
                        reason_format(&w.why, "%s", api_server_error(api));
                        break;
                }
                sends = loop_run(w.loop) == 0 && clock_mono_ms() < limit_ms &&
                        api_retry_judge(&retry, w.response.status, clock_mono_ms()) == API_RETRY;
                if (sends)
                        (void)usleep(RETRY_US);
        }
        (void)api_server_free(api);
        (void)loop_free(w.loop);
        if (!w.response.object)
                (void)snprintf(error, 400, "%.100s: %.280s", t->server, w.why.text);
        return w.response;
}

static int take_pods(const struct kube_set *set, struct kube_pods *ret)
{
        const json_t *items = json_object_get(ret->json, "items"), *item;
        size_t i;

        json_array_foreach(items, i, item)
        {
                if (ret->n == KUBE_PODS_MAX || pod_parse(item, &ret->items[ret->n]) < 0)
                        return -EBADMSG;
                ret->n += strcmp(ret->items[ret->n].owner, set->uid) == 0;
        }
        return json_is_array(items) ? 0 : -EBADMSG;
}

/* -EIO with a message in @error, or -EBADMSG. */
static int get_current_set(const struct kube_target *t, struct kube_set *ret, char error[400])
{
        char path[400];

        (void)snprintf(path, sizeof(path), "/apis/apps/v1/namespaces/%s/statefulsets/%s", t->namespace,
                       t->set);
        for (int i = 0; i < STALE_POLLS; i++) {
                cleanup_with(json_decrefp) json_t *body = kube_call(t, "GET", path, NULL, error).object;
                int r = body ? kube_parse_set(body, ret) : -EIO;

                if (r < 0 || !ret->stale)
                        return r;
                (void)usleep(STALE_POLL_US);
        }
        (void)snprintf(error, 400,
                       "Kubernetes has not processed the last change of StatefulSet %s: check "
                       "kube-controller-manager and retry",
                       t->set);
        return -EIO;
}

int kube_find_pods(const struct kube_target *t, struct kube_set *ret_set, struct kube_pods *ret_pods,
                   char error[400])
{
        char path[1600];
        int r;

        r = get_current_set(t, ret_set, error);
        if (r == -EIO)
                return r;
        if (r == 0) {
                (void)snprintf(path, sizeof(path), "/api/v1/namespaces/%s/pods?labelSelector=%s",
                               t->namespace, ret_set->selector);
                ret_pods->json = kube_call(t, "GET", path, NULL, error).object;
                if (!ret_pods->json)
                        return -EIO;
                r = take_pods(ret_set, ret_pods);
        }
        if (r < 0)
                (void)snprintf(error, 400, "%.100s: the response is not a valid StatefulSet or pod list",
                               t->server);
        return r;
}

int kube_delete_pod(const struct kube_target *t, const struct pod *pod, char error[400])
{
        json_auto_t *options = json_pack("{s:{s:s}}", "preconditions", "uid", pod->uid);
        struct kube_response r = {0};
        char path[400];

        (void)snprintf(error, 400, "out of memory");
        (void)snprintf(path, sizeof(path), "/api/v1/namespaces/%s/pods/%s", t->namespace, pod->name);
        if (options)
                r = kube_call(t, "DELETE", path, options, error);
        json_decref(r.object);
        return kube_pod_is_removed(r.status) ? 0 : -EIO;
}
