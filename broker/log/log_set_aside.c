/* See log_set_aside.h. */
#include "log/log_set_aside.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fs.h"
#include "log/log_damage_internal.h"
#include "wire/crc32c.h"
#include "wire/cursor.h"

#define STRAY_TAIL (1 + 32 + sizeof("-stray") - 1)

/* @unique is 0 for the directory that a restart must find again. A long topic name is shortened, so the
 * digits also hold the checksum of the whole name. */
static int stray_path(const struct partition_log *l, uint64_t unique, char out[PATH_MAX])
{
        const char *slash = strrchr(l->dir, '/'), *name = slash ? slash + 1 : l->dir;
        const char *partition = strrchr(name, '-');
        size_t topic_len;
        int n;

        if (!partition)
                return -EINVAL;
        topic_len = MIN((size_t)(partition - name), NAME_MAX - STRAY_TAIL - strlen(partition));
        n = snprintf(out, PATH_MAX, "%.*s%s.%024" PRIx64 "%08" PRIx32 "-stray",
                     (int)(name + topic_len - l->dir), l->dir, partition, unique,
                     crc32c(0, name, strlen(name)));
        return n < 0 || n >= PATH_MAX ? -ENAMETOOLONG : 0;
}

static int link_into(const char *dir, const char *path)
{
        char target[PATH_MAX];

        if (snprintf(target, sizeof(target), "%s%s", dir, strrchr(path, '/')) >= (int)sizeof(target))
                return -ENAMETOOLONG;
        return link(path, target) < 0 && errno != ENOENT ? -errno : 0; /* a damaged log may lack files */
}

/* All other files can be rebuilt from these. */
static int link_files(const struct partition_log *l, const char *dir)
{
        char path[PATH_MAX];
        int r;

        if (mkdir(dir, 0755) < 0)
                return -errno;
        r = log_path(l, PARTITION_METADATA, path);
        if (r == 0)
                r = link_into(dir, path);
        for (size_t i = 0; r == 0 && i < l->segments.n; i++) {
                r = segment_own_path(l->segments.items[i], SEGMENT_SUFFIX_LOG, path);
                if (r == 0)
                        r = link_into(dir, path);
        }
        if (r == 0)
                r = fs_sync_dir(dir);
        if (r < 0)
                (void)!log_dir_remove(dir); /* the first error is the one to report */
        return r;
}

static int empty(struct partition_log *l, int64_t refilled_offset)
{
        int r;

        atomic_store(&l->refilled_offset, MAX(atomic_load(&l->refilled_offset), refilled_offset));
        r = log_unlink_all(l);
        if (r < 0 || l->purge.offset == 0)
                return r;
        r = partition_log_adopt_purge(l, (struct log_purge){0});
        return r < 0 ? log_fail(l, r) : 0;
}

int partition_log_set_aside(struct partition_log *l)
{
        char dir[PATH_MAX];

        if (atomic_load(&l->failed))
                return -EIO;
        if (stray_path(l, 0, dir) == 0 && link_files(l, dir) == 0)
                atomic_store(&l->has_set_aside, true);
        return empty(l, atomic_load(&l->end_offset));
}

int partition_log_set_aside_foreign(struct partition_log *l, char ret_dir[4096])
{
        struct uuid unique = {0};
        int r = atomic_load(&l->failed) ? -EIO : uuid_random(&unique);

        if (r == 0)
                r = stray_path(l, load_be64(unique.bytes), ret_dir);
        if (r == 0)
                r = link_files(l, ret_dir);
        if (r == 0)
                r = empty(l, 0);
        return r < 0 ? r : log_forget_topic_id(l);
}

void log_find_set_aside(struct partition_log *l)
{
        char dir[PATH_MAX];

        atomic_store(&l->has_set_aside, stray_path(l, 0, dir) == 0 && access(dir, F_OK) == 0);
}

bool partition_log_has_set_aside(const struct partition_log *l)
{
        return atomic_load(&l->has_set_aside);
}

void partition_log_drop_set_aside(struct partition_log *l, bool is_complete)
{
        bool is_disk_full = l->space && atomic_load(&l->space->full);
        char dir[PATH_MAX];

        if ((is_complete || is_disk_full) && atomic_exchange(&l->has_set_aside, false) &&
            stray_path(l, 0, dir) == 0)
                (void)!log_dir_remove(dir); /* the next start finds what stays */
}
