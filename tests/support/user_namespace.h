/* Lets a test mount file systems without being root. */
#pragma once

#include <fcntl.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <unistd.h>

static inline bool user_namespace_map(const char *path, unsigned id)
{
        int fd = open(path, O_WRONLY | O_CLOEXEC);
        bool done = fd >= 0 && dprintf(fd, "%u %u 1", id, id) > 0;

        return fd >= 0 && close(fd) == 0 && done;
}

/* Keeps the process's IDs. Call it before other threads exist. If it fails, so does the mount. */
static inline bool user_namespace_enter(void)
{
        unsigned uid = geteuid(), gid = getegid();
        int fd;

        if (uid == 0 || unshare(CLONE_NEWUSER) < 0)
                return false;
        fd = open("/proc/self/setgroups", O_WRONLY | O_CLOEXEC);
        if (fd < 0)
                return false;
        (void)dprintf(fd, "deny"); /* without it, the group cannot be mapped */
        (void)close(fd);
        return user_namespace_map("/proc/self/uid_map", uid) && user_namespace_map("/proc/self/gid_map", gid);
}
