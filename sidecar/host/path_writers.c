#include "host/path_writers.h"

#include <endian.h>
#include <errno.h>
#include <limits.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>

#define LINKS_MAX       40 /* as the kernel */
#define ACL_ENTRIES_MAX 1024

static int add(struct path_writers *w, enum writer_kind kind, id_t id, const char *where)
{
        if (kind == WRITER_USER && id == 0)
                return 0;
        for (int i = 0; i < w->n; i++)
                if (w->items[i].kind == kind && w->items[i].id == id)
                        return 0;
        if (w->n == PATH_WRITERS_MAX)
                return -E2BIG;
        w->items[w->n] = (struct path_writer){.kind = kind, .id = id};
        (void)snprintf(w->items[w->n++].where, sizeof(w->items[0].where), "%.199s", where);
        return 0;
}

/* With an ACL, the group's write bit means that some entry of the ACL may write, not that the group may. */
static int add_group_class(struct path_writers *w, const char *path, const struct stat *st)
{
        struct {
                struct posix_acl_xattr_header header;
                struct posix_acl_xattr_entry entries[ACL_ENTRIES_MAX];
        } acl;
        ssize_t size = getxattr(path, "system.posix_acl_access", &acl, sizeof(acl));
        int r = 0;

        if (size < 0)
                return errno == ENODATA || errno == ENOTSUP ? add(w, WRITER_GROUP, st->st_gid, path) : -errno;
        if ((size_t)size <= sizeof(acl.header) || le32toh(acl.header.a_version) != POSIX_ACL_XATTR_VERSION)
                return -EBADMSG;
        for (size_t i = 0; r == 0 && i < ((size_t)size - sizeof(acl.header)) / sizeof(acl.entries[0]); i++) {
                const struct posix_acl_xattr_entry *e = &acl.entries[i];
                int tag = le16toh(e->e_perm) & ACL_WRITE ? le16toh(e->e_tag) : 0;

                if (tag == ACL_USER || tag == ACL_GROUP)
                        r = add(w, tag == ACL_USER ? WRITER_USER : WRITER_GROUP, le32toh(e->e_id), path);
                else if (tag == ACL_GROUP_OBJ)
                        r = add(w, WRITER_GROUP, st->st_gid, path);
        }
        return r;
}

/* The kubelet gives the directory of a ConfigMap or a Secret the mode 0777, and mounts it read-only in every
 * container. On a host, a read-only mount proves nothing, because the same files may be mounted again. */
static bool is_pods_read_only_volume(const char *path)
{
        struct statvfs fs;

        return getenv("KUBERNETES_SERVICE_HOST") && statvfs(path, &fs) == 0 && (fs.f_flag & ST_RDONLY);
}

static bool is_sticky_directory(const struct stat *st)
{
        return S_ISDIR(st->st_mode) && (st->st_mode & S_ISVTX);
}

static int add_component(struct path_writers *w, const char *path, const struct stat *st)
{
        int r = add(w, WRITER_USER, st->st_uid, path);
        /* The mode of a link is unused, and writing to /dev/null or a terminal does not change what is read.
         * In a sticky directory, only the owners of the directory and of a file can replace that file. */
        bool only_owner_counts = S_ISLNK(st->st_mode) || S_ISCHR(st->st_mode) || is_sticky_directory(st);

        if (only_owner_counts || is_pods_read_only_volume(path))
                return r;
        if (r == 0 && (st->st_mode & S_IWGRP))
                r = add_group_class(w, path, st);
        return r == 0 && (st->st_mode & S_IWOTH) ? add(w, WRITER_EVERYONE, 0, path) : r;
}

/* Replaces @link, which ends at @end of @path, with its target. */
static int follow_link(char path[PATH_MAX], size_t end, const char *link)
{
        char target[PATH_MAX] = "", joined[PATH_MAX];
        int directory_len;

        if (readlink(link, target, sizeof(target) - 1) < 0)
                return -errno;
        directory_len = target[0] == '/' ? 0 : (int)(strrchr(link, '/') + 1 - link);
        if (snprintf(joined, sizeof(joined), "%.*s%s%s", directory_len, link, target, path + end) >= PATH_MAX)
                return -ENAMETOOLONG;
        memcpy(path, joined, sizeof(joined));
        return 0;
}

static int make_absolute(const char *path, char ret[PATH_MAX])
{
        bool is_relative = path[0] != '/';
        char cwd[PATH_MAX] = "";

        if (is_relative && !getcwd(cwd, sizeof(cwd)))
                return -errno;
        if (snprintf(ret, PATH_MAX, "%s%s%s", cwd, is_relative ? "/" : "", path) >= PATH_MAX)
                return -ENAMETOOLONG;
        return 0;
}

/* Whether other users can create the missing @path, although they can replace nothing beside it. */
static bool others_can_create(char *path)
{
        struct stat parent;

        strrchr(path, '/')[1] = '\0';
        return stat(path, &parent) < 0 ||
               (is_sticky_directory(&parent) && (parent.st_mode & (S_IWGRP | S_IWOTH)));
}

static int add_components(const char *path, struct path_writers *ret)
{
        char whole[PATH_MAX] = "", prefix[PATH_MAX];
        int links = 0, r = make_absolute(path, whole);
        struct stat st;

        if (r == 0)
                r = lstat("/", &st) < 0 ? -errno : add_component(ret, "/", &st);
        for (size_t end = 0; r == 0 && whole[end];) {
                end += 1 + strcspn(whole + end + 1, "/");
                (void)snprintf(prefix, sizeof(prefix), "%.*s", (int)end, whole);
                r = lstat(prefix, &st) < 0 ? -errno : add_component(ret, prefix, &st);
                if (r == -ENOENT)
                        return others_can_create(prefix) ? -ENOENT : 0;
                if (r < 0 || !S_ISLNK(st.st_mode))
                        continue;
                r = ++links > LINKS_MAX ? -ELOOP : follow_link(whole, end, prefix);
                end = 0;
        }
        return r;
}

/* A file from memfd_create() has the mode 0777, but no name that another user could open. */
static bool is_memory_file(const char *path)
{
        char target[sizeof("/memfd:")] = "";

        return readlink(path, target, sizeof(target) - 1) > 0 && strcmp(target, "/memfd:") == 0;
}

int path_find_writers(const char *path, struct path_writers *ret)
{
        struct stat st;
        int r;

        ret->n = 0;
        r = add_components(path, ret);
        /* The text of a link in /proc need not lead to its file, which may have been deleted or replaced. */
        if (r < 0 || stat(path, &st) < 0 || !S_ISREG(st.st_mode))
                return r;
        return is_memory_file(path) ? add(ret, WRITER_USER, st.st_uid, path) : add_component(ret, path, &st);
}
