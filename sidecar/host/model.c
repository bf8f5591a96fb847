#include "host/model.h"

#include <ctype.h>
#include <dirent.h>
#include <inttypes.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <systemd/sd-login.h>

#include "base/fs.h"
#include "base/json_get.h"
#include "host/cgroup_core.h"
#include "host/server_core.h"
#include "host/unit_files.h"

#define FILE_BYTES ((size_t)4 << 20) /* Kafka's class path names every jar */

static const char *read_proc(int64_t pid, const char *name, struct buf *out, int *ret_error)
{
        char path[64];

        (void)snprintf(path, sizeof(path), "/proc/%" PRId64 "/%s", pid, name);
        *ret_error = fs_read_file(path, FILE_BYTES, out);
        return *ret_error < 0 ? NULL : buf_cstr(out);
}

/* The strings of a file that separates them with NULs. */
static json_t *read_words(int64_t pid, const char *name, int *ret_error)
{
        cleanup_with(buf_donep) struct buf content = {0};
        const char *text = read_proc(pid, name, &content, ret_error);
        json_t *words = text ? json_array() : NULL;

        for (size_t at = 0; words && at < content.len; at += strlen(text + at) + 1)
                (void)json_array_append_new(words, json_string_nocheck(text + at));
        return words;
}

/* False if it is unknown. @ret is empty for a process outside all units. */
static bool find_unit(int64_t pid, char ret[UNIT_NAME_SIZE])
{
        cleanup_with(buf_donep) struct buf content = {0};
        cleanup_with(freep) char *unit = NULL;
        int r = sd_pid_get_unit((pid_t)pid, &unit);

        (void)snprintf(ret, UNIT_NAME_SIZE, "%s", r < 0 ? "" : unit);
        if (r >= 0 || r == -ENODATA || r == -ENXIO)
                return true;
        /* libsystemd also reads /proc/1, which hidepid= and ProtectProc= hide. */
        return cgroup_find_unit(read_proc(pid, "cgroup", &content, &r) ?: "", ret);
}

static void add_unit(int64_t pid, json_t *process)
{
        char unit[UNIT_NAME_SIZE];
        bool is_known = find_unit(pid, unit);
        bool is_service = is_known && strcmp(strrchr(unit, '.') ?: "", ".service") == 0;

        (void)json_object_update_new(process, json_pack("{s:s, s:b, s:b}", "unit", is_service ? unit : "",
                                                        "hooked", is_service && unit_files_have_hook(unit),
                                                        "unit_is_unknown", !is_known));
}

static json_t *cwd_of(int64_t pid)
{
        char path[64], target[PATH_MAX];
        ssize_t n;

        (void)snprintf(path, sizeof(path), "/proc/%" PRId64 "/cwd", pid);
        n = readlink(path, target, sizeof(target));
        return json_stringn_nocheck(target, n < 0 ? 0 : (size_t)n);
}

/* The first value of a line of /proc/PID/status, or -1. *ret_more: another value follows. */
static int64_t status_field(const char *status, const char *label, bool *ret_more)
{
        const char *at = status ? strstr(status, label) : NULL;
        char *end = NULL;
        int64_t value = at ? strtoll(at + strlen(label), &end, 10) : -1;

        *ret_more = end && *end == '\t';
        return value;
}

/* Any user can start such a program under the name of a JVM, and it then shows another user's ID. */
static bool is_set_id(int64_t pid)
{
        char path[64];
        struct stat st;

        (void)snprintf(path, sizeof(path), "/proc/%" PRId64 "/exe", pid);
        if (stat(path, &st) < 0)
                return errno == ENOENT; /* it has exited, and may have been one */
        return st.st_mode & (S_ISUID | S_ISGID);
}

/* NULL if the process has exited, or is a kernel thread. */
static json_t *describe_unread(int64_t pid, int error)
{
        if (error == 0 || error == -ENOENT || error == -ESRCH)
                return NULL;
        return json_pack("{s:I, s:b}", "pid", (json_int_t)pid, "is_unreadable", true);
}

static json_t *read_process(int64_t pid)
{
        cleanup_with(buf_donep) struct buf content = {0};
        int error;
        json_auto_t *arguments = read_words(pid, "cmdline", &error);
        json_auto_t *process = host_process_parse(arguments);
        const char *status = process ? read_proc(pid, "status", &content, &error) : NULL;
        bool more, contained;
        json_int_t uid = status_field(status, "\nUid:", &more), gid = status_field(status, "\nGid:", &more),
                   parent = status_field(status, "\nPPid:", &more);

        (void)status_field(status, "\nNSpid:", &contained);
        if (uid < 0 || gid < 0)
                return describe_unread(pid, error);
        if (json_object_get(process, "kind") && is_set_id(pid))
                (void)json_object_del(process, "kind");
        if (json_object_update_new(process, json_pack("{s:I, s:I, s:I, s:I, s:o, s:b}", "pid",
                                                      (json_int_t)pid, "parent", parent, "uid", uid, "gid",
                                                      gid, "cwd", cwd_of(pid), "contained", contained)) < 0)
                return NULL;
        add_unit(pid, process);
        return TAKE_PTR(process);
}

json_t *host_processes(void)
{
        json_t *list = json_array();
        DIR *proc = opendir("/proc");
        const struct dirent *entry;
        int64_t pid;

        while (proc && (entry = readdir(proc)))
                if (parse_int64(entry->d_name, 1, INT32_MAX, &pid) == 0 && pid != getpid())
                        (void)json_array_append_new(list, read_process(pid)); /* rejects NULL */
        if (proc)
                (void)closedir(proc);
        return list;
}

json_t *kafka_process_environment(const json_t *process)
{
        json_auto_t *words = read_words(json_get_int(process, "pid", 0), "environ", &(int){0});
        json_t *environment = words ? json_object() : NULL;

        for (size_t i = 0; i < json_array_size(words); i++)
                (void)server_settings_assign(environment, json_string_value(json_array_get(words, i)));
        return environment;
}

int kafka_process_settings(const json_t *process, json_t **ret, struct reason *why)
{
        cleanup_with(freep) char *path = server_command_path(process, json_get_text(process, "properties"));
        cleanup_with(buf_donep) struct buf text = {0};
        json_auto_t *settings = NULL;
        struct reason cause = {"out of memory"};
        int r = path ? fs_read_text(path, FILE_BYTES, &text) : -ENOMEM;

        if (r < 0)
                reason_format(&cause, "%s", fs_text_error(r));
        else
                r = server_settings_parse((char *)text.data, &settings, &cause);
        if (r == 0 && json_object_update(settings, json_object_get(process, "overrides")) < 0)
                r = -ENOMEM;
        if (r < 0) {
                reason_format(why, "cannot read %s: %.300s", json_get_text(process, "properties"),
                              cause.text);
                return r;
        }
        *ret = TAKE_PTR(settings);
        return 0;
}

void kafka_cluster_id_clean(char id[KAFKA_CLUSTER_ID_SIZE])
{
        id[KAFKA_CLUSTER_ID_SIZE - 1] = '\0';
        for (char *c = id; *c; c++)
                if (!isalnum((unsigned char)*c) && *c != '-')
                        *c = '_';
}

void kafka_process_cluster(const json_t *process, const json_t *settings, char ret[KAFKA_CLUSTER_ID_SIZE])
{
        const char *logs =
                server_setting(settings, "log.dirs", server_setting(settings, "log.dir", "/tmp/kafka-logs"));
        cleanup_with(freep) char *list = strdup(server_setting(settings, "metadata.log.dir", logs));
        char *rest = list;

        ret[0] = '\0';
        while (rest && !ret[0]) {
                const char *directory = strsep(&rest, ",");
                json_auto_t *file =
                        json_pack("{s:o, s:s, s:{}}", "properties",
                                  json_sprintf("%s/meta.properties", directory + strspn(directory, " \t")),
                                  "cwd", json_get_text(process, "cwd"), "overrides");
                json_auto_t *meta = NULL;
                struct reason ignored;

                if (file && kafka_process_settings(file, &meta, &ignored) == 0)
                        (void)snprintf(ret, KAFKA_CLUSTER_ID_SIZE, "%s",
                                       server_setting(meta, "cluster.id", ""));
        }
        kafka_cluster_id_clean(ret);
}
