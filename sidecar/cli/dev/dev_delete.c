#include "cli/dev/dev_delete.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

/* Returns -EBUSY at a mount point. */
static int delete_tree(int parent_fd, const char *name)
{
        cleanup_with(closep) int fd = -1;
        DIR *d;
        int r = 0;

        /* The kernel rejects a mount point, even a bind mount, before it checks for entries. */
        if (unlinkat(parent_fd, name, AT_REMOVEDIR) == 0 || errno == ENOENT)
                return 0;
        if (errno == ENOTDIR)
                return unlinkat(parent_fd, name, 0) < 0 ? -errno : 0;
        if (errno != ENOTEMPTY && errno != EEXIST)
                return -errno;
        fd = openat(parent_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        d = fd >= 0 ? fdopendir(fd) : NULL;
        if (!d)
                return -errno;
        for (const struct dirent *e; r == 0 && (e = readdir(d));)
                if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
                        r = delete_tree(fd, e->d_name);
        (void)TAKE_FD(fd); /* closedir() closes it */
        (void)closedir(d);
        return r == 0 && unlinkat(parent_fd, name, AT_REMOVEDIR) < 0 ? -errno : r;
}

static int delete_entry(const struct dev_cluster *c, const char *name)
{
        int r = delete_tree(c->lock_fd, name);

        if (r == -EBUSY)
                return dev_fail(r, "%s/%s contains a mount point; unmount it and retry", c->dir, name);
        return r < 0 ? dev_fail(r, "cannot delete %s/%s: %s", c->dir, name, strerror(-r)) : 0;
}

int dev_delete(const struct dev_cluster *c, int origin_fd)
{
        /* The last one is the proof that a retry needs. */
        const char *const names[] = {c->zookeeper.dir,     c->watcher.dir,        DEV_ROLL_FILE,
                                     DEV_ROLL_FILE ".tmp", DEV_ROLL_FILE ".lock", LOCAL_CLUSTER_FILE ".tmp",
                                     LOCAL_CLUSTER_FILE};
        int r = 0;

        for (int i = 0; r == 0 && i < c->n_brokers; i++)
                r = delete_entry(c, c->brokers[i].process.dir);
        for (size_t i = 0; r == 0 && i < ARRAY_SIZE(names); i++)
                r = delete_entry(c, names[i]);
        if (r == 0 && unlinkat(origin_fd, c->dir, AT_REMOVEDIR) < 0 && errno == ENOTEMPTY)
                (void)dev_fail(0, "%s remains, because it holds files that are not the cluster's", c->dir);
        return r;
}
