#include "cli/roll/kube_api.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/json_get.h"
#include "base/text.h"
#include "base/fs.h"
#include "io/http_client.h"
#include "kube/pod_core.h"

#define STALE_POLLS   120
#define STALE_POLL_US 250000
#define IN_POD        "/var/run/secrets/kubernetes.io/serviceaccount/"
#define BODY_BYTES    ((size_t)16 << 20)
#define TOKEN_MAX     16384

/* --- where --- */

static bool is_name(const char *s, size_t max)
{
        return s[0] && strlen(s) <= max && strspn(s, "abcdefghijklmnopqrstuvwxyz0123456789-.") == strlen(s);
}

/* The file's first line; -ENOENT, -EINVAL (none, or more than one). */
static int read_line(const char *path, char *out, size_t size)
{
        cleanup_with(buf_donep) struct buf b = {0};
        const char *text;
        size_t len;
        int r;

        buf_init(&b, size + 8);
        r = fs_read_file(path, size, &b);
        if (r < 0)
                return r;
        text = buf_cstr(&b);
        if (!text)
                return -ENOMEM;
        len = strcspn(text, "\r\n");
        if (len == 0 || len >= size || text[len + strspn(text + len, "\r\n")] != '\0')
                return -EINVAL;
        memcpy(out, text, len);
        out[len] = '\0';
        return 0;
}

static int find_server(struct kube_target *t, const char *server, char error[400])
{
        const char *host = getenv("KUBERNETES_SERVICE_HOST"), *port = getenv("KUBERNETES_SERVICE_PORT");

        if (server)
                (void)snprintf(t->server, sizeof(t->server), "%s", server);
        else if (host && port)
                (void)snprintf(t->server, sizeof(t->server),
                               strchr(host, ':') ? "https://[%s]:%s" : "https://%s:%s", host, port);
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
        if (!namespace && read_line(IN_POD "namespace", t->namespace, sizeof(t->namespace)) < 0)
        namespace = "default";
        if (namespace)
                (void)snprintf(t->namespace, sizeof(t->namespace), "%s", namespace);
        (void)snprintf(t->set, sizeof(t->set), "%s", set);
        if (!is_name(t->namespace, 63) || !is_name(t->set, 253)) {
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
        struct kube_set s = {0};
        const char *key;
        int r = 0;

        text_copy(s.uid, sizeof(s.uid), text_at(o, "metadata", "uid"));
        text_copy(s.revision, sizeof(s.revision), text_at(o, "status", "updateRevision"));
        s.on_delete = strcmp(text_at(json_object_get(o, "spec"), "updateStrategy", "type"), "OnDelete") == 0;
        s.stale = json_integer_value(json_object_get(json_object_get(o, "status"), "observedGeneration")) <
                  json_integer_value(json_object_get(json_object_get(o, "metadata"), "generation"));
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

/* What Kubernetes goes on trying, and nobody expects to succeed. */
static void find_stuck_container(const json_t *statuses, struct kube_pod *p)
{
        static const char *const reasons[] = {
                "CrashLoopBackOff",     "ImagePullBackOff",  "InvalidImageName", "CreateContainerConfigError",
                "CreateContainerError", "RunContainerError", "ErrImageNeverPull"};
        const json_t *item;
        size_t i;

        json_array_foreach(statuses, i, item)
        {
                const json_t *waiting = json_object_get(json_object_get(item, "state"), "waiting");
                const char *reason = json_get_text(waiting, "reason");
                const char *message = json_get_text(waiting, "message");

                for (size_t k = 0; k < ARRAY_SIZE(reasons); k++)
                        if (strcmp(reason, reasons[k]) == 0)
                                (void)snprintf(p->stuck, sizeof(p->stuck), "%.40s: %.140s", reason, message);
        }
}

/* A native sidecar is an init container: the broker's own waits behind it, and says nothing but that. */
static void find_stuck(const json_t *status, struct kube_pod *p)
{
        const json_t *item;
        size_t i;

        find_stuck_container(json_object_get(status, "initContainerStatuses"), p);
        find_stuck_container(json_object_get(status, "containerStatuses"), p);
        json_array_foreach(json_object_get(status, "conditions"), i, item)
        {
                const char *reason = json_get_text(item, "reason");
                const char *message = json_get_text(item, "message");

                if (strcmp(reason, "Unschedulable") == 0)
                        (void)snprintf(p->stuck, sizeof(p->stuck), "Unschedulable: %.140s", message);
        }
}

int kube_parse_pod(const json_t *o, struct kube_pod *ret)
{
        const json_t *metadata = json_object_get(o, "metadata"), *owner;
        struct kube_pod p = {0};
        size_t i;

        text_copy(p.name, sizeof(p.name), text_at(o, "metadata", "name"));
        text_copy(p.namespace, sizeof(p.namespace), text_at(o, "metadata", "namespace"));
        text_copy(p.subdomain, sizeof(p.subdomain), text_at(o, "spec", "subdomain"));
        text_copy(p.uid, sizeof(p.uid), text_at(o, "metadata", "uid"));
        text_copy(p.revision, sizeof(p.revision), text_at(metadata, "labels", "controller-revision-hash"));
        text_copy(p.address, sizeof(p.address), text_at(o, "status", "podIP"));
        json_array_foreach(json_object_get(metadata, "ownerReferences"), i, owner)
        {
                const char *uid = json_string_value(json_object_get(owner, "uid"));

                if (uid && json_is_true(json_object_get(owner, "controller")))
                        text_copy(p.owner, sizeof(p.owner), uid);
        }
        p.leaving = json_is_string(json_object_get(metadata, "deletionTimestamp"));
        p.running = strcmp(text_at(o, "status", "phase"), "Running") == 0;
        find_stuck(json_object_get(o, "status"), &p);
        if (!is_name(p.name, 253) || !p.uid[0])
                return -EBADMSG;
        *ret = p;
        return 0;
}

bool kube_pod_is_foreign_host(const struct kube_pod *p, const char *host)
{
        return host_is_in_other_namespace(host, p->subdomain, p->namespace);
}

bool kube_pod_is_at(const struct kube_pod *p, const char *host)
{
        size_t len = strlen(p->name);

        if (p->address[0] && strcmp(p->address, host) == 0)
                return true;
        return strncmp(host, p->name, len) == 0 && (host[len] == '\0' || host[len] == '.') &&
               !kube_pod_is_foreign_host(p, host);
}

/* --- requests --- */

struct kube_call {
        struct http_client *client;
        struct http_call *call;
        struct kube_login *login;
        kube_reply_fn fn;
        void *userdata;
};

static void on_reply(const struct http_reply *r, void *userdata)
{
        struct kube_call *c = userdata;
        cleanup_with(json_decrefp) json_t *body =
                r->error < 0 ? NULL : json_loadb(r->body, r->body_len, 0, NULL);
        struct kube_reply reply = {
                .error = r->error, .status = r->status, .body = json_is_object(body) ? body : NULL};
        const char *message = json_get_text(reply.body, "message");

        c->call = NULL;
        reply.retry = c->login && kube_login_on_status(c->login, r->status);
        if (r->error < 0)
                (void)snprintf(reply.message, sizeof(reply.message),
                               "the API server is not responding: %.200s", r->detail);
        else
                text_copy(reply.message, sizeof(reply.message), message);
        if (r->status >= 400 && !reply.message[0])
                (void)snprintf(reply.message, sizeof(reply.message), "HTTP %d", r->status);
        c->fn(&reply, c->userdata);
}

static int begin_call(struct kube_call *c, struct loop *loop, const struct kube_target *t, const char *method,
                      const char *path, const json_t *body, struct reason *why)
{
        static const struct http_limits limits = {
                .connect_ms = 5000, .total_ms = 30000, .body_bytes = BODY_BYTES, .redirects = 3};
        cleanup_with(freep) char *text = body ? json_dumps(body, JSON_COMPACT) : NULL, *url = NULL;
        char token[TOKEN_MAX] = "";
        struct http_identity who = {.token = token, .ca = t->ca_file};
        int r = 0;

        if (t->login)
                r = kube_login_identify(t->login, &who, why);
        else if (t->token_file[0])
                r = read_line(t->token_file, token, sizeof(token));
        if (r == 0)
                r = http_client_new(loop, &limits, &who, &c->client);
        explicit_bzero(token, sizeof(token));
        if (r < 0)
                return r;
        if ((body && !text) || asprintf(&url, "%s%s", t->server, path) < 0) {
                url = NULL;
                return -ENOMEM;
        }
        return http_client_call(c->client, method, url, text, on_reply, c, &c->call);
}

int kube_call_new(struct loop *loop, const struct kube_target *t, const char *method, const char *path,
                  json_t *body, kube_reply_fn fn, void *userdata, struct kube_call **ret, struct reason *why)
{
        struct kube_call *c = calloc(1, sizeof(*c));
        int r = -ENOMEM;

        why->text[0] = '\0';
        if (c) {
                *c = (struct kube_call){.login = t->login, .fn = fn, .userdata = userdata};
                r = begin_call(c, loop, t, method, path, body, why);
        }
        if (r < 0 && !why->text[0])
                reason_format(why, "%s", strerrordesc_np(-r));
        json_decref(body);
        if (r == 0)
                *ret = c;
        else
                (void)kube_call_free(c);
        return r;
}

struct kube_call *kube_call_free(struct kube_call *c)
{
        if (!c)
                return NULL;
        (void)http_client_free(c->client);
        free(c);
        return NULL;
}

/* --- blocking --- */

struct waiting {
        struct loop *loop;
        struct kube_reply reply;
        json_t *body;
};

static void on_waited(const struct kube_reply *r, void *userdata)
{
        struct waiting *w = userdata;

        w->reply = *r;
        w->body = r->body ? json_incref((json_t *)r->body) : NULL;
        loop_stop(w->loop);
}

/* The body of a 200, or NULL and why not. */
static json_t *get(const struct kube_target *t, const char *path, char error[400])
{
        struct kube_call *call = NULL;
        struct waiting w = {0};
        struct reason why = {0};
        int r;

        r = loop_new("kube", &w.loop);
        if (r == 0)
                r = kube_call_new(w.loop, t, "GET", path, NULL, on_waited, &w, &call, &why);
        if (r == 0)
                r = loop_run(w.loop);
        (void)kube_call_free(call);
        (void)loop_free(w.loop);
        if (r == 0 && w.reply.error == 0 && w.reply.status == 200 && w.body)
                return w.body;
        json_decref(w.body);
        (void)snprintf(error, 400, "%.100s: %.280s", t->server,
                       why.text[0] ? why.text
                       : r < 0     ? strerrordesc_np(-r)
                                   : w.reply.message);
        return NULL;
}

static int take_pods(const json_t *body, const struct kube_set *set, struct kube_pod *ret, int32_t *ret_n)
{
        const json_t *items = json_object_get(body, "items"), *item;
        int32_t n = 0;
        size_t i;

        json_array_foreach(items, i, item)
        {
                if (n == KUBE_PODS_MAX || kube_parse_pod(item, &ret[n]) < 0)
                        return -EBADMSG;
                n += strcmp(ret[n].owner, set->uid) == 0;
        }
        *ret_n = n;
        return json_is_array(items) ? 0 : -EBADMSG;
}

/* -EIO with a message in @error, or -EBADMSG. */
static int get_current_set(const struct kube_target *t, struct kube_set *ret, char error[400])
{
        char path[400];

        (void)snprintf(path, sizeof(path), "/apis/apps/v1/namespaces/%s/statefulsets/%s", t->namespace,
                       t->set);
        for (int i = 0; i < STALE_POLLS; i++) {
                cleanup_with(json_decrefp) json_t *body = get(t, path, error);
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

int kube_find_pods(const struct kube_target *t, struct kube_set *ret_set, struct kube_pod *ret_pods,
                   int32_t *ret_n, char error[400])
{
        char path[1600];
        json_t *body;
        int r;

        r = get_current_set(t, ret_set, error);
        if (r == -EIO)
                return r;
        if (r == 0) {
                (void)snprintf(path, sizeof(path), "/api/v1/namespaces/%s/pods?labelSelector=%s",
                               t->namespace, ret_set->selector);
                body = get(t, path, error);
                if (!body)
                        return -EIO;
                r = take_pods(body, ret_set, ret_pods, ret_n);
                json_decref(body);
        }
        if (r < 0)
                (void)snprintf(error, 400, "%.100s: the response is not a valid StatefulSet or pod list",
                               t->server);
        return r;
}
