#include "cli/roll/kube_exec.h"

#include <string.h>
#include <time.h>

#include "base/process.h"
#include "io/timestamp.h"

#define GROUP          "client.authentication.k8s.io"
#define OUTPUT_BYTES   (1 << 20)
#define UNATTENDED_MS  60000
#define INTERACTIVE_MS 300000

int kube_exec_parse(const void *text, size_t len, const char *api_version, struct kube_credential *ret,
                    struct reason *why)
{
        json_auto_t *o = json_loadb(text, len, 0, NULL);
        json_t *status = json_object_get(o, "status");
        const char *expiry = kubeconfig_text(status, "expirationTimestamp");
        bool has_cert = kubeconfig_text(status, "clientCertificateData");
        bool has_key = kubeconfig_text(status, "clientKeyData");
        int64_t expires_ms = INT64_MAX;

        if (strcmp(kubeconfig_text(o, "kind") ?: "", "ExecCredential") != 0 ||
            strcmp(kubeconfig_text(o, "apiVersion") ?: "", api_version) != 0)
                return reason_set(why, "its output is not a JSON ExecCredential of %s", api_version);
        if (has_cert != has_key || (!has_cert && !kubeconfig_text(status, "token")))
                return reason_set(why, "it returned neither a token nor a certificate with its key");
        if (expiry && parse_timestamp(expiry, &expires_ms) < 0)
                return reason_set(why, "its expirationTimestamp is not an RFC 3339 time");
        *ret = (struct kube_credential){.status = json_incref(status), .expires_ms = expires_ms};
        return 0;
}

static int check_settings(const struct kubeconfig *k, const json_t *exec, bool *ret_interactive,
                          struct reason *why)
{
        const char *version = kubeconfig_text(exec, "apiVersion") ?: "";
        const char *mode = kubeconfig_text(exec, "interactiveMode") ?: "IfAvailable";
        const json_t *extensions = json_object_get(k->cluster, "extensions");

        if (strcmp(version, GROUP "/v1") != 0 && strcmp(version, GROUP "/v1beta1") != 0)
                return reason_set(why, "apiVersion '%.80s' is not supported; use " GROUP "/v1 or v1beta1",
                                  version);
        for (size_t i = 0; kubeconfig_flag(exec, "provideClusterInfo") && i < json_array_size(extensions);
             i++)
                if (strcmp(kubeconfig_text(json_array_get(extensions, i), "name") ?: "", GROUP "/exec") == 0)
                        return reason_set(why, "the cluster extension " GROUP "/exec is not supported");
        *ret_interactive = strcmp(mode, "Never") != 0 && isatty(STDIN_FILENO);
        if (strcmp(mode, "Always") == 0 && !*ret_interactive)
                return reason_set(why, "interactiveMode is Always, but standard input is not a terminal");
        return 0;
}

static json_t *exec_info(const struct kubeconfig *k, const json_t *exec, const char *ca_base64,
                         bool interactive)
{
        json_t *cluster = NULL;

        if (kubeconfig_flag(exec, "provideClusterInfo"))
                cluster = json_pack("{s:s, s:s*, s:b}", "server", kubeconfig_text(k->cluster, "server"),
                                    "certificate-authority-data", ca_base64, "insecure-skip-tls-verify",
                                    kubeconfig_flag(k->cluster, "insecure-skip-tls-verify"));
        return json_pack("{s:s, s:s, s:{s:b, s:o*}}", "kind", "ExecCredential", "apiVersion",
                         kubeconfig_text(exec, "apiVersion"), "spec", "interactive", interactive, "cluster",
                         cluster);
}

/* Replaces any earlier definition in @variables, an object of "NAME=VALUE" by name. */
static int set_variable(json_t *variables, const char *name, size_t name_len, const char *value)
{
        cleanup_with(buf_donep) struct buf b = {0};

        if (buf_printf(&b, "%.*s=%s", (int)name_len, name, value) < 0)
                return -ENOMEM;
        return json_object_setn_new_nocheck(variables, name, name_len,
                                            json_stringn_nocheck((char *)b.data, b.len));
}

/* An array of "NAME=VALUE", or NULL. */
static json_t *environment(const json_t *exec, const json_t *info)
{
        static const char info_name[] = "KUBERNETES_EXEC_INFO";
        cleanup_with(freep) char *info_text = json_dumps(info, JSON_COMPACT);
        json_auto_t *variables = json_object(), *list = json_array();
        const json_t *added = json_object_get(exec, "env");
        int r = info_text ? 0 : -ENOMEM;

        for (char **e = environ; r == 0 && *e; e++)
                if (strchr(*e, '='))
                        r = set_variable(variables, *e, strcspn(*e, "="), strchr(*e, '=') + 1);
        for (size_t i = 0; r == 0 && i < json_array_size(added); i++) {
                const char *name = kubeconfig_text(json_array_get(added, i), "name");

                if (name)
                        r = set_variable(variables, name, strlen(name),
                                         kubeconfig_text(json_array_get(added, i), "value") ?: "");
        }
        if (r == 0)
                r = set_variable(variables, info_name, strlen(info_name), info_text);
        for (void *it = json_object_iter(variables); r == 0 && it; it = json_object_iter_next(variables, it))
                r = json_array_append(list, json_object_iter_value(it));
        return r == 0 ? TAKE_PTR(list) : NULL;
}

/* A NULL-terminated vector that points to @first, if any, and into @list. */
static const char **to_vector(const char *first, const json_t *list)
{
        const char **v = calloc(json_array_size(list) + 2, sizeof(*v));
        size_t n = 0;

        if (v && first)
                v[n++] = first;
        for (size_t i = 0; v && i < json_array_size(list); i++)
                v[n++] = json_string_value(json_array_get(list, i)) ?: "";
        return v;
}

static int run_command(const json_t *exec, const json_t *env, bool interactive, struct buf *output,
                       struct reason *why)
{
        cleanup_with(freep) const char **argv =
                to_vector(kubeconfig_text(exec, "command"), json_object_get(exec, "args"));
        cleanup_with(freep) const char **envp = to_vector(NULL, env);
        const struct process_command c = {
                argv, envp, interactive, interactive ? INTERACTIVE_MS : UNATTENDED_MS, OUTPUT_BYTES, NULL};
        int r = argv && envp && env ? process_run(&c, output) : -ENOMEM;

        if (r == -ETIMEDOUT)
                return reason_set(why, "it did not finish within %d s", c.timeout_ms / 1000);
        if (r < 0)
                return reason_set(why, "cannot run it: %s. %.300s", strerror(-r),
                                  kubeconfig_text(exec, "installHint")
                                          ?: "Install it or correct the kubeconfig");
        if (r > 0)
                return reason_set(why, "it failed with exit status %d; check that kubectl can log in", r);
        return 0;
}

static int run_plugin(const struct kubeconfig *k, const json_t *exec, const char *ca_base64,
                      struct kube_credential *ret, struct reason *why)
{
        cleanup_with(buf_donep) struct buf output = {0};
        json_auto_t *info = NULL, *env = NULL;
        bool interactive = false;

        if (check_settings(k, exec, &interactive, why) < 0)
                return -EINVAL;
        info = exec_info(k, exec, ca_base64, interactive);
        env = environment(exec, info);
        if (run_command(exec, env, interactive, &output, why) < 0)
                return -EINVAL;
        return kube_exec_parse((const char *)output.data, output.len,
                               kubeconfig_text(exec, "apiVersion") ?: "", ret, why);
}

int kube_exec_run(const struct kubeconfig *k, const char *ca_base64, struct kube_credential *ret,
                  struct reason *why)
{
        const json_t *exec = json_object_get(k->user, "exec");
        const char *command = kubeconfig_text(exec, "command");
        struct reason problem;

        if (!command)
                return reason_set(why, "the kubeconfig user's exec has no command");
        if (run_plugin(k, exec, ca_base64, ret, &problem) < 0)
                return reason_set(why, "credential plugin %.200s: %.500s", command, problem.text);
        return 0;
}
