#include "cli/roll/kube_login.h"

#include <gnutls/gnutls.h>
#include <string.h>
#include <sys/mman.h>

#include "base/clock.h"
#include "base/fs.h"
#include "cli/roll/kube_exec.h"

#define FILE_BYTES     (1 << 20)
#define RENEW_EARLY_MS 10000

struct pem {
        const char *path; /* NULL: none */
        int fd;           /* of the memory file, or -1 */
        char fd_path[32];
};

struct kube_login {
        struct kubeconfig config;
        struct pem ca, cert, key;
        const char *token_file;
        struct buf token;
        bool has_plugin, rejected;
        struct kube_credential credential; /* from the plugin */
};

static int pem_store(struct pem *p, const void *data, size_t len, struct reason *why)
{
        int r;

        /* The descriptor is reused, because a request that is still connecting holds its path. */
        if (p->fd < 0)
                p->fd = memfd_create("kubeconfig", MFD_CLOEXEC);
        r = p->fd < 0 || ftruncate(p->fd, 0) < 0 ? -errno : fs_pwrite_full(p->fd, data, len, 0);
        if (r < 0)
                return reason_set(why, "cannot keep a certificate in memory: %s", strerror(-r));
        (void)snprintf(p->fd_path, sizeof(p->fd_path), "/proc/self/fd/%d", p->fd);
        p->path = p->fd_path;
        return 0;
}

/* From the member @key, a path, or from KEY-data. */
static int pem_load(struct pem *p, const json_t *o, const char *key, struct reason *why)
{
        gnutls_datum_t decoded;
        const char *data;
        char data_key[48];
        int r;

        (void)snprintf(data_key, sizeof(data_key), "%s-data", key);
        data = kubeconfig_text(o, data_key);
        p->path = kubeconfig_text(o, key);
        if (data && p->path)
                return reason_set(why, "the kubeconfig has both %s and %s; remove one", key, data_key);
        if (p->path && access(p->path, R_OK) < 0)
                return reason_set(why, "cannot read the kubeconfig's %s %.300s: %s", key, p->path,
                                  strerror(errno));
        if (!data)
                return 0;
        if (gnutls_base64_decode2(&(gnutls_datum_t){(unsigned char *)data, (unsigned)strlen(data)},
                                  &decoded) < 0)
                return reason_set(why, "the kubeconfig's %s is not base64", data_key);
        r = pem_store(p, decoded.data, decoded.size, why);
        gnutls_free(decoded.data);
        return r;
}

static int load_user(struct kube_login *l, struct reason *why)
{
        const json_t *user = l->config.user, *exec = json_object_get(user, "exec");

        if (pem_load(&l->cert, user, "client-certificate", why) < 0 ||
            pem_load(&l->key, user, "client-key", why) < 0)
                return -EINVAL;
        if (l->cert.path && !l->key.path)
                return reason_set(why,
                                  "the kubeconfig's client certificate needs client-key or client-key-data");
        l->token_file = kubeconfig_text(user, "tokenFile");
        l->has_plugin = exec && !json_is_null(exec) && !l->cert.path && !l->token_file &&
                        !kubeconfig_text(user, "token");
        return 0;
}

int kube_login_new(const struct kubeconfig *k, const char *token_file, const char *ca_file,
                   struct kube_login **ret, struct reason *why)
{
        bool use_user = !token_file && strncmp(kubeconfig_text(k->cluster, "server"), "https:", 6) == 0;
        struct kube_login *l = malloc(sizeof(*l));

        if (!l)
                return reason_set(why, "out of memory");
        *l = (struct kube_login){
                .config = {.cluster = json_incref(k->cluster),
                           .user = use_user ? json_incref(k->user) : NULL},
                .ca = {.path = ca_file, .fd = -1},
                .cert.fd = -1,
                .key.fd = -1,
                .token_file = token_file,
        };
        if ((!ca_file && pem_load(&l->ca, k->cluster, "certificate-authority", why) < 0) ||
            (use_user && load_user(l, why) < 0)) {
                (void)kube_login_free(l);
                return -EINVAL;
        }
        *ret = l;
        return 0;
}

struct kube_login *kube_login_free(struct kube_login *l)
{
        if (!l)
                return NULL;
        closep(&l->ca.fd);
        closep(&l->cert.fd);
        closep(&l->key.fd);
        buf_done(&l->token);
        json_decref(l->credential.status);
        kubeconfig_done(&l->config);
        free(l);
        return NULL;
}

static int run_plugin(struct kube_login *l, struct kube_credential *ret, struct reason *why)
{
        cleanup_with(buf_donep) struct buf ca = {0};
        gnutls_datum_t encoded = {0};
        int r;

        if (l->ca.path && l->ca.path[0] &&
            (fs_read_file(l->ca.path, FILE_BYTES, &ca) < 0 ||
             gnutls_base64_encode2(&(gnutls_datum_t){ca.data, (unsigned)ca.len}, &encoded) < 0))
                return reason_set(why, "cannot read the certificate authority %.300s", l->ca.path);
        r = kube_exec_run(&l->config, (const char *)encoded.data, ret, why);
        gnutls_free(encoded.data);
        return r;
}

static int renew(struct kube_login *l, struct reason *why)
{
        json_auto_t *status = NULL;
        struct kube_credential fresh = {0};
        const char *cert, *key;

        if (run_plugin(l, &fresh, why) < 0)
                return -EINVAL;
        status = fresh.status;
        cert = kubeconfig_text(status, "clientCertificateData");
        key = kubeconfig_text(status, "clientKeyData");
        l->cert.path = l->key.path = NULL;
        if (cert && key &&
            (pem_store(&l->cert, cert, strlen(cert), why) < 0 ||
             pem_store(&l->key, key, strlen(key), why) < 0))
                return -EINVAL;
        json_decref(l->credential.status);
        l->credential = (struct kube_credential){.status = TAKE_PTR(status), .expires_ms = fresh.expires_ms};
        return 0;
}

/* Leaves the token, or "", in l->token. */
static int load_token(struct kube_login *l, struct reason *why)
{
        const char *given = kubeconfig_text(l->has_plugin ? l->credential.status : l->config.user, "token");
        struct buf *t = &l->token;
        int r = -ENOENT;

        t->len = 0;
        if (l->token_file && l->token_file[0]) {
                r = fs_read_text(l->token_file, FILE_BYTES, t);
                if (r < 0 && !given)
                        return reason_set(why, "cannot read the token file %.300s: %s", l->token_file,
                                          fs_text_error(r));
        }
        if (r < 0) {
                t->len = 0;
                r = given ? buf_append_str(t, given) : 0;
        }
        while (t->len > 0 && t->data[t->len - 1] <= ' ')
                t->len--;
        for (size_t i = 0; i < t->len; i++)
                if (t->data[i] < ' ')
                        return reason_set(why,
                                          "the Kubernetes token must be one line without control characters");
        return r < 0 || !buf_cstr(t) ? reason_set(why, "out of memory") : 0;
}

int kube_login_identify(struct kube_login *l, struct http_identity *ret, struct reason *why)
{
        if (l->has_plugin && clock_real_ms() + RENEW_EARLY_MS >= l->credential.expires_ms &&
            renew(l, why) < 0)
                return -EINVAL;
        if (load_token(l, why) < 0)
                return -EINVAL;
        *ret = (struct http_identity){
                .token = (const char *)l->token.data,
                .ca = l->ca.path,
                .cert = l->cert.path,
                .key = l->cert.path ? l->key.path : NULL,
                .insecure = !l->ca.path && kubeconfig_flag(l->config.cluster, "insecure-skip-tls-verify"),
        };
        return 0;
}

bool kube_login_on_status(struct kube_login *l, int status)
{
        bool first = !l->rejected;

        l->rejected = status == 401;
        if (l->rejected)
                l->credential.expires_ms = 0;
        return l->has_plugin && l->rejected && first;
}
