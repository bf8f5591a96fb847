#include "host/listener.h"

#include <dirent.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/json_get.h"
#include "host/model.h"
#include "host/server_expand.h"

#define TCP_LISTEN "0A"

static bool describe_broker(const json_t *process, struct server_node *ret)
{
        json_auto_t *written = NULL, *environment = NULL, *settings = NULL;
        char hostname[256] = "";
        struct reason why;

        /* Another user's process could name a file that only this user may read, or one that blocks. */
        if (!host_is_kafka(process) || json_get_int(process, "uid", -1) != geteuid() ||
            kafka_process_settings(process, &written, &why) < 0)
                return false;
        environment = kafka_process_environment(process);
        if (server_settings_expand(written, environment, process, &settings, &why) < 0 ||
            gethostname(hostname, sizeof(hostname) - 1) < 0)
                return false;
        return server_node_derive(settings, hostname, ret, &why) == 0 && ret->is_broker;
}

bool listener_of_kafka(int32_t id, char ret[HOST_PORT_SIZE])
{
        json_auto_t *processes = host_processes();

        for (size_t i = 0; i < json_array_size(processes); i++) {
                struct server_node node;

                if (describe_broker(json_array_get(processes, i), &node) &&
                    (id < 0 || node.id < 0 || node.id == id)) {
                        memcpy(ret, node.address, HOST_PORT_SIZE);
                        return true;
                }
        }
        return false;
}

static bool has_descriptor(int64_t pid, const char *inode)
{
        char path[64], wanted[64], target[64];
        bool found = false;
        DIR *dir;

        (void)snprintf(path, sizeof(path), "/proc/%" PRId64 "/fd", pid);
        (void)snprintf(wanted, sizeof(wanted), "socket:[%s]", inode);
        dir = opendir(path);
        if (!dir)
                return false;
        for (const struct dirent *e; !found && (e = readdir(dir));) {
                ssize_t len = readlinkat(dirfd(dir), e->d_name, target, sizeof(target));

                found = len == (ssize_t)strlen(wanted) && memcmp(target, wanted, (size_t)len) == 0;
        }
        (void)closedir(dir);
        return found;
}

/* @table: a file in the format of /proc/net/tcp, see proc(5). */
static bool listens_in(int64_t pid, const char *table)
{
        char path[64], line[512], state[3], inode[21];
        bool found = false;
        FILE *f;

        (void)snprintf(path, sizeof(path), "/proc/%" PRId64 "/net/%s", pid, table);
        f = fopen(path, "re");
        if (!f)
                return false;
        while (!found && fgets(line, sizeof(line), f))
                if (sscanf(line, "%*s %*s %*s %2s %*s %*s %*s %*s %*s %20s", state, inode) == 2 &&
                    strcmp(state, TCP_LISTEN) == 0)
                        found = has_descriptor(pid, inode);
        (void)fclose(f);
        return found;
}

bool listener_is_open(int64_t pid)
{
        return pid > 0 && (listens_in(pid, "tcp") || listens_in(pid, "tcp6"));
}
