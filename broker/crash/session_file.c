#include "crash/session_file.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "base/json_get.h"

#define BOOT_ID_BYTES 36
#define ORIGIN_SIZE   96

static const char *path_in(const char *dir, char path[PATH_MAX])
{
        return snprintf(path, PATH_MAX, "%s/.session", dir) < PATH_MAX ? path : "";
}

static int origin_of(int fd, char origin[ORIGIN_SIZE])
{
        cleanup_with(closep) int boot_fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
        char boot_id[BOOT_ID_BYTES + 1] = "";
        struct stat st;

        if (boot_fd < 0 || fs_pread_full(boot_fd, boot_id, BOOT_ID_BYTES, 0) < 0 || fstat(fd, &st) < 0)
                return -ENOTSUP;
        (void)snprintf(origin, ORIGIN_SIZE, "%s:%ju:%ju", boot_id, (uintmax_t)st.st_dev,
                       (uintmax_t)st.st_ino);
        return 0;
}

void session_file_remove(const char *dir)
{
        char path[PATH_MAX];

        (void)unlink(path_in(dir, path)); /* a file that stays names a session that has ended */
}

int session_file_create(const char *dir)
{
        cleanup_with(closep) int fd = -1;
        char path[PATH_MAX];

        session_file_remove(dir);
        fd = open(path_in(dir, path), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        /* A traditional record lock would be released if any other descriptor of the file were closed. */
        if (fd < 0 || fcntl(fd, F_OFD_SETLK, &(struct flock){.l_type = F_WRLCK}) < 0)
                return -errno;
        return TAKE_FD(fd);
}

int session_file_write(int fd, const struct ticket *t)
{
        json_auto_t *o = ticket_to_json(t);
        char origin[ORIGIN_SIZE], text[TICKET_TEXT_MAX];
        int r = origin_of(fd, origin);

        if (r < 0)
                return r;
        memset(text, ' ', sizeof(text)); /* so that one write replaces a longer ticket */
        if (json_object_set_new(o, "origin", json_string(origin)) < 0 ||
            json_dumpb(o, text, sizeof(text), JSON_COMPACT) == 0)
                return -ENOMEM;
        return fs_pwrite_full(fd, text, sizeof(text), 0);
}

int session_file_of_dead(const char *dir, struct ticket *ret)
{
        char path[PATH_MAX], origin[ORIGIN_SIZE], text[TICKET_TEXT_MAX];
        cleanup_with(closep) int fd =
                open(path_in(dir, path), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
        struct flock lock = {.l_type = F_RDLCK};
        json_auto_t *o = NULL;
        struct stat st;

        if (fd < 0 || fstat(fd, &st) < 0)
                return -errno;
        /* Another user could have written any session and any origin. */
        if (st.st_uid != geteuid())
                return -EPERM;
        /* The lock is tested after the read, because the writer takes it before it writes. */
        if (fs_pread_full(fd, text, sizeof(text), 0) < 0)
                return -EBADMSG;
        if (fcntl(fd, F_OFD_GETLK, &lock) < 0 || lock.l_type != F_UNLCK)
                return -EBUSY;
        o = json_loadb(text, sizeof(text), 0, NULL);
        if (!o)
                return -EBADMSG;
        /* A copy is unlocked while its writer lives, and another kernel may not know the writer's lock. */
        if (origin_of(fd, origin) < 0 || !json_has_text(o, "origin", origin))
                return -EXDEV;
        return ticket_from_json(o, ret);
}
