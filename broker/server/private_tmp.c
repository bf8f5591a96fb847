#include "server/private_tmp.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/parse.h"

/* The mount on which @dir is, or would be created. -1: unknown. */
static int64_t find_mount(struct wire_str dir)
{
        char copy[PATH_MAX], *path = copy;
        struct statx s;

        (void)snprintf(copy, sizeof(copy), "%.*s", dir.len, dir.data);
        while (statx(AT_FDCWD, path, 0, STATX_MNT_ID, &s) < 0) {
                if (errno != ENOENT || strcmp(path, ".") == 0 || strcmp(path, "/") == 0)
                        return -1;
                path = dirname(path);
        }
        return s.stx_mask & STATX_MNT_ID ? (int64_t)s.stx_mnt_id : -1;
}

/* systemd mounts /tmp/systemd-private-BOOT-UNIT-RANDOM/tmp, and likewise in /var/tmp. A line of mountinfo
 * starts with the mount's ID, its parent's, the device, and the mounted directory. */
static bool is_private(int64_t mount_id)
{
        FILE *f = fopen("/proc/self/mountinfo", "re");
        cleanup_with(freep) char *line = NULL;
        bool found = false;
        size_t size = 0;

        if (!f)
                return false;
        while (!found && getline(&line, &size, f) > 0) {
                char *rest = line, *fields[4];
                int64_t id;

                for (size_t i = 0; i < ARRAY_SIZE(fields); i++)
                        fields[i] = strsep(&rest, " ");
                found = fields[3] && parse_int64(fields[0], 0, INT64_MAX, &id) == 0 && id == mount_id &&
                        strstr(fields[3], "/systemd-private-");
        }
        (void)fclose(f); /* it was only read */
        return found;
}

int private_tmp_check(const struct broker_config *c, char **error)
{
        struct wire_str dir;
        int64_t pid;

        /* A broker that another service starts, such as a CI runner, keeps its logs across its own restarts.
         */
        if (parse_int64(getenv("SYSTEMD_EXEC_PID") ?: "", 1, INT32_MAX, &pid) < 0 || pid != getpid())
                return 0;
        for (const char *list = c->log_dirs; list_next_item(&list, ',', &dir);)
                if (is_private(find_mount(dir)))
                        return config_problem(error,
                                              "log.dirs: %.*s is in the unit's private temporary directory, "
                                              "which systemd deletes at every stop; set log.dirs to a "
                                              "permanent directory, such as /var/lib/stepdown-broker/data",
                                              dir.len, dir.data);
        return 0;
}
