/* A fake disk with nothing cached and reads that do not return, for LD_PRELOAD. While the file named by
 * $COLD_DISK exists, files whose paths match the pattern in it have no resident page, and reading them
 * blocks. As in Linux, mincore() itself never blocks. With "uncached:" before the pattern, reads succeed and
 * leave nothing cached, as on ZFS. With "failing:" they return EIO. */
#undef _FORTIFY_SOURCE

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/syscall.h>
#include <unistd.h>

#define POLL_US   5000
#define CACHESTAT 451

enum mode { WARM, BLOCKING, UNCACHED, FAILING };

static _Thread_local int mapped_fd = -1;

static enum mode mode_of(int fd)
{
        char text[256] = "", link[64], path[PATH_MAX] = "";
        const char *name = getenv("COLD_DISK"), *colon;
        int control = name ? open(name, O_RDONLY | O_CLOEXEC) : -1;

        if (control < 0)
                return WARM;
        (void)!read(control, text, sizeof(text) - 1);
        (void)close(control);
        (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
        colon = strchr(text, ':');
        if (readlink(link, path, sizeof(path) - 1) < 0 || fnmatch(colon ? colon + 1 : text, path, 0) != 0)
                return WARM;
        if (!colon)
                return BLOCKING;
        return text[0] == 'u' ? UNCACHED : FAILING;
}

static int await_disk(int fd)
{
        enum mode mode;

        while ((mode = mode_of(fd)) == BLOCKING)
                (void)usleep(POLL_US);
        errno = EIO;
        return mode == FAILING ? -1 : 0;
}

/* The C library has no function for cachestat(). Its first result is the number of cached pages. */
long syscall(long number, ...)
{
        long (*real)(long, ...), r;
        void *a[6];
        va_list arguments;

        va_start(arguments, number);
        for (int i = 0; i < 6; i++)
                a[i] = va_arg(arguments, void *);
        va_end(arguments);
        *(void **)&real = dlsym(RTLD_NEXT, "syscall");
        r = real(number, a[0], a[1], a[2], a[3], a[4], a[5]);
        if (number == CACHESTAT && r == 0 && mode_of((int)(long)a[0]) != WARM)
                *(long long *)a[2] = 0;
        return r;
}

void *mmap(void *address, size_t len, int protection, int flags, int fd, off_t offset)
{
        void *(*real)(void *, size_t, int, int, int, off_t);

        *(void **)&real = dlsym(RTLD_NEXT, "mmap64");
        mapped_fd = fd;
        return real(address, len, protection, flags, fd, offset);
}

int mincore(void *address, size_t len, unsigned char *resident)
{
        if (mode_of(mapped_fd) == WARM)
                return (int)syscall(SYS_mincore, address, len, resident);
        memset(resident, 0, len / (size_t)getpagesize());
        return 0;
}

ssize_t pread(int fd, void *data, size_t len, off_t offset)
{
        return await_disk(fd) < 0 ? -1 : syscall(SYS_pread64, fd, data, len, offset);
}

ssize_t sendfile(int socket, int fd, off_t *offset, size_t len)
{
        return await_disk(fd) < 0 ? -1 : syscall(SYS_sendfile, socket, fd, offset, len);
}
