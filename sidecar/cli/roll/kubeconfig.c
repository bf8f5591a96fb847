#include "cli/roll/kubeconfig.h"

#include <libgen.h>
#include <limits.h>
#include <string.h>

#include "base/fs.h"
#include "cli/common/yaml_json.h"

#define FILE_BYTES ((size_t)16 << 20)

enum use { TEXT, PATH, UNSUPPORTED };

/* Like kubectl, the reader ignores members that it does not know. */
static const struct member {
        const char *kind, *name;
        enum use use;
} members[] = {
        {"context", "cluster", TEXT},
        {"context", "user", TEXT},
        {"context", "namespace", TEXT},
        {"cluster", "server", TEXT},
        {"cluster", "certificate-authority", PATH},
        {"cluster", "certificate-authority-data", TEXT},
        {"cluster", "insecure-skip-tls-verify", TEXT},
        {"cluster", "proxy-url", UNSUPPORTED},
        {"cluster", "tls-server-name", UNSUPPORTED},
        {"user", "client-certificate", PATH},
        {"user", "client-certificate-data", TEXT},
        {"user", "client-key", PATH},
        {"user", "client-key-data", TEXT},
        {"user", "token", TEXT},
        {"user", "tokenFile", PATH},
        {"user", "auth-provider", UNSUPPORTED},
        {"user", "username", UNSUPPORTED},
        {"user", "password", UNSUPPORTED},
        {"user", "as", UNSUPPORTED},
        {"user", "as-uid", UNSUPPORTED},
        {"user", "as-groups", UNSUPPORTED},
        {"user", "as-user-extra", UNSUPPORTED},
};

const char *kubeconfig_text(const json_t *o, const char *key)
{
        const char *text = json_string_value(json_object_get(o, key));

        return text && text[0] ? text : NULL;
}

bool kubeconfig_flag(const json_t *o, const char *key)
{
        const char *text = kubeconfig_text(o, key);

        return text &&
               (strcasecmp(text, "true") == 0 || strcasecmp(text, "yes") == 0 || strcasecmp(text, "on") == 0);
}

static int resolve_path(json_t *o, const char *key, const char *dir)
{
        const char *path = kubeconfig_text(o, key);
        char resolved[2 * PATH_MAX];

        if (!path || path[0] == '/')
                return 0;
        (void)snprintf(resolved, sizeof(resolved), "%s/%s", dir, path);
        return json_object_set_new(o, key, json_string_nocheck(resolved));
}

static int resolve_paths(json_t *body, const char *kind, const char *dir)
{
        json_t *exec = json_object_get(body, "exec");
        const char *command = kubeconfig_text(exec, "command");

        for (const struct member *m = members; m < members + ARRAY_SIZE(members); m++)
                if (m->use == PATH && strcmp(m->kind, kind) == 0 && resolve_path(body, m->name, dir) < 0)
                        return -ENOMEM;
        /* A bare command is searched in $PATH. */
        return command && strchr(command, '/') ? resolve_path(exec, "command", dir) : 0;
}

/* Adds the file's list of @kind to merged[kind], an object of bodies by name. */
static int merge_list(json_t *merged, const json_t *file, const char *kind, const char *dir,
                      struct reason *why)
{
        json_auto_t *named = json_object();
        const json_t *list;
        char plural[16];

        (void)snprintf(plural, sizeof(plural), "%ss", kind);
        list = json_object_get(file, plural);
        if (list && !json_is_null(list) && !json_is_array(list))
                return reason_set(why, "%s must be a list", plural);
        for (size_t i = 0; i < json_array_size(list); i++) {
                const char *name = kubeconfig_text(json_array_get(list, i), "name");
                json_t *body = json_object_get(json_array_get(list, i), kind);

                if (!name)
                        continue;
                if (json_object_get(named, name))
                        return reason_set(why, "%s '%.200s' is defined twice; remove one", kind, name);
                if (body && !json_is_null(body) && !json_is_object(body))
                        return reason_set(why, "%s '%.200s' must be a mapping", kind, name);
                if (resolve_paths(body, kind, dir) < 0 ||
                    json_object_set(named, name, body ?: json_null()) < 0)
                        return reason_set(why, "out of memory");
        }
        if (json_object_update_missing(json_object_get(merged, kind), named) < 0)
                return reason_set(why, "out of memory");
        return 0;
}

static int merge_text(json_t *merged, const void *text, size_t len, const char *dir, struct reason *why)
{
        static const char *const kinds[] = {"cluster", "user", "context"};
        json_auto_t *file = NULL;
        int r = yaml_to_json(text, len, false, &file, why);

        if (r == 0 && !json_is_object(file) && !json_is_null(file))
                return reason_set(why, "expected a mapping with clusters, users and contexts");
        for (size_t i = 0; r == 0 && i < ARRAY_SIZE(kinds); i++)
                r = merge_list(merged, file, kinds[i], dir, why);
        if (r == 0 && !kubeconfig_text(merged, "current") && kubeconfig_text(file, "current-context") &&
            json_object_set(merged, "current", json_object_get(file, "current-context")) < 0)
                return reason_set(why, "out of memory");
        return r;
}

static int merge_file(json_t *merged, const char *path, struct reason *why)
{
        cleanup_with(buf_donep) struct buf text = {0};
        const char *earlier = kubeconfig_text(merged, "files");
        cleanup_with(freep) char *cwd = path[0] == '/' ? NULL : getcwd(NULL, 0);
        char absolute[2 * PATH_MAX];
        cleanup_with(buf_donep) struct buf files = {0};
        struct reason problem;
        int r = fs_read_text(path, FILE_BYTES, &text);

        if (r < 0)
                return reason_set(why, "cannot read kubeconfig %.300s: %s", path, fs_text_error(r));
        /* Symbolic links stay unresolved: kubectl looks for relative paths beside the link. */
        (void)snprintf(absolute, sizeof(absolute), "%s%s%s", cwd ?: "", cwd ? "/" : "", path);
        if (buf_printf(&files, "%s%s%s", earlier ?: "", earlier ? ":" : "", absolute) < 0 ||
            json_object_set_new(merged, "files", json_stringn_nocheck((const char *)files.data, files.len)) <
                    0)
                return reason_set(why, "out of memory");
        if (merge_text(merged, text.data, text.len, dirname(absolute), &problem) < 0)
                return reason_set(why, "kubeconfig %.300s: %.400s", path, problem.text);
        return 0;
}

static int merge_files(json_t *merged, const char *files, bool may_be_missing, struct reason *why)
{
        cleanup_with(freep) char *copy = strdup(files);
        char *rest = copy;

        if (access(files, F_OK) == 0) /* one path, which may contain ':' */
                return merge_file(merged, files, why);
        for (const char *path; (path = strsep(&rest, ":"));) {
                if (!path[0] || (may_be_missing && access(path, F_OK) < 0 && errno == ENOENT))
                        continue;
                if (merge_file(merged, path, why) < 0)
                        return -EINVAL;
        }
        if (!kubeconfig_text(merged, "files"))
                return reason_set(why, "no kubeconfig at '%.300s': set --kubeconfig or --kube-server", files);
        return 0;
}

static int find_entry(const json_t *merged, const char *kind, const char *name, json_t **ret,
                      struct reason *why)
{
        json_t *body = json_object_get(json_object_get(merged, kind), name);

        if (!body)
                return reason_set(why, "the kubeconfig has no %s '%.200s'; see kubectl config get-%ss", kind,
                                  name, kind);
        for (const struct member *m = members; m < members + ARRAY_SIZE(members); m++) {
                const json_t *v = strcmp(m->kind, kind) == 0 ? json_object_get(body, m->name) : NULL;
                bool is_list_or_mapping = json_array_size(v) > 0 || json_object_size(v) > 0;

                if (m->use == UNSUPPORTED && (is_list_or_mapping || json_string_length(v) > 0))
                        return reason_set(
                                why,
                                "kubeconfig %s '%.200s': %s is not supported; use another --context, or "
                                "run kubectl proxy and pass its URL as --kube-server",
                                kind, name, m->name);
                if (is_list_or_mapping)
                        return reason_set(why, "kubeconfig %s '%.200s': %s must be a single value", kind,
                                          name, m->name);
        }
        *ret = body;
        return 0;
}

static int check_cluster(const json_t *cluster, const char *name, struct reason *why)
{
        const char *server = kubeconfig_text(cluster, "server");

        /* Error messages print the server, so it must not hold a password. */
        if (!server || (strncmp(server, "https://", 8) != 0 && strncmp(server, "http://", 7) != 0) ||
            strchr(server, '@'))
                return reason_set(why, "kubeconfig cluster '%.200s': server must be https://host:port", name);
        if (kubeconfig_flag(cluster, "insecure-skip-tls-verify") &&
            (kubeconfig_text(cluster, "certificate-authority") ||
             kubeconfig_text(cluster, "certificate-authority-data")))
                return reason_set(why,
                                  "kubeconfig cluster '%.200s' has both a certificate authority and "
                                  "insecure-skip-tls-verify; remove one",
                                  name);
        return 0;
}

static int select_context(const json_t *merged, const char *name, struct kubeconfig *ret, struct reason *why)
{
        json_t *context = NULL, *cluster = NULL, *user = NULL, *origin;
        const char *cluster_name, *user_name;

        if (!name || !name[0])
                name = kubeconfig_text(merged, "current");
        if (!name)
                return reason_set(why, "the kubeconfig has no current-context: set --context");
        if (find_entry(merged, "context", name, &context, why) < 0)
                return -EINVAL;
        cluster_name = kubeconfig_text(context, "cluster") ?: "";
        user_name = kubeconfig_text(context, "user");
        if (find_entry(merged, "cluster", cluster_name, &cluster, why) < 0 ||
            check_cluster(cluster, cluster_name, why) < 0 ||
            (user_name && find_entry(merged, "user", user_name, &user, why) < 0))
                return -EINVAL;
        origin = json_pack("{s:s, s:s, s:O*}", "context", name, "namespace",
                           kubeconfig_text(context, "namespace") ?: "default", "files",
                           json_object_get(merged, "files"));
        if (!origin)
                return reason_set(why, "out of memory");
        *ret = (struct kubeconfig){
                .cluster = json_incref(cluster), .user = json_incref(user), .origin = origin};
        return 0;
}

static json_t *merged_new(void)
{
        return json_pack("{s:{}, s:{}, s:{}}", "cluster", "user", "context");
}

int kubeconfig_load(const char *files, const char *context, struct kubeconfig *ret, struct reason *why)
{
        const char *variable = getenv("KUBECONFIG");
        json_auto_t *merged = merged_new();
        char in_home[PATH_MAX];
        int r;

        (void)snprintf(in_home, sizeof(in_home), "%s/.kube/config", getenv("HOME") ?: "");
        if (files)
                r = merge_files(merged, files, false, why);
        else
                r = merge_files(merged, variable && variable[0] ? variable : in_home, true, why);
        return r < 0 ? r : select_context(merged, context, ret, why);
}

int kubeconfig_parse(const void *text, size_t len, const char *dir, struct kubeconfig *ret,
                     struct reason *why)
{
        json_auto_t *merged = merged_new();
        int r = merge_text(merged, text, len, dir, why);

        return r < 0 ? r : select_context(merged, NULL, ret, why);
}

void kubeconfig_done(struct kubeconfig *k)
{
        json_decref(k->cluster);
        json_decref(k->user);
        json_decref(k->origin);
        *k = (struct kubeconfig){0};
}
