/* A disk that fails, for LD_PRELOAD: while the file named by $IO_FAULT exists, writing to any file whose path
 * contains what it holds is answered with EIO; or, where that begins with "full:", what follows with ENOSPC.
 * With "hang:" the write blocks for as long as the file exists. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FULL    "full:"
#define HANG    "hang:"
#define POLL_US 20000

ssize_t pwrite(int fd, const void *data, size_t n, off_t offset);

static bool read_pattern(char pattern[256])
{
        const char *path = getenv("IO_FAULT");
        int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
        ssize_t n = fd >= 0 ? read(fd, pattern, 255) : -1;

        if (fd >= 0)
                (void)close(fd);
        pattern[n > 0 ? n : 0] = '\0';
        return n > 0;
}

/* Of a write to @fd; 0: it does not fail; EAGAIN: it blocks. */
static int current_fault(int fd)
{
        char pattern[256], link[64], path[PATH_MAX];
        int saved = errno;
        bool full, hang;
        ssize_t n = -1;

        if (read_pattern(pattern)) {
                (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
                n = readlink(link, path, sizeof(path) - 1);
        }
        errno = saved;
        if (n < 0)
                return 0;
        path[n] = '\0';
        full = strncmp(pattern, FULL, strlen(FULL)) == 0;
        hang = strncmp(pattern, HANG, strlen(HANG)) == 0;
        if (!strstr(path, full || hang ? strchr(pattern, ':') + 1 : pattern))
                return 0;
        return full ? ENOSPC : hang ? EAGAIN : EIO;
}

static int fault_of(int fd)
{
        int fault;

        while ((fault = current_fault(fd)) == EAGAIN)
                (void)usleep(POLL_US);
        return fault;
}

ssize_t write(int fd, const void *data, size_t n)
{
        static ssize_t (*real)(int, const void *, size_t);
        int fault = fault_of(fd);

        if (!real)
                *(void **)&real = dlsym(RTLD_NEXT, "write");
        if (fault) {
                errno = fault;
                return -1;
        }
        return real(fd, data, n);
}

ssize_t pwrite(int fd, const void *data, size_t n, off_t offset)
{
        static ssize_t (*real)(int, const void *, size_t, off_t);
        int fault = fault_of(fd);

        if (!real)
                *(void **)&real = dlsym(RTLD_NEXT, "pwrite");
        if (fault) {
                errno = fault;
                return -1;
        }
        return real(fd, data, n, offset);
}
