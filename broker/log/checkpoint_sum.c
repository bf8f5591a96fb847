/* See checkpoint_sum.h. */
#include "log/checkpoint_sum.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/fs.h"
#include "log/checked_file.h"
#include "wire/crc32c.h"

enum { SUM_MODIFIED_NS, SUM_CRC, N_SUM_VALUES };

static bool sum_path_of(const char *path, char out[PATH_MAX])
{
        return snprintf(out, PATH_MAX, "%s.sum", path) < PATH_MAX;
}

static int64_t modified_ns(const struct stat *st)
{
        return (int64_t)((uint64_t)st->st_mtim.tv_sec * 1000000000 + (uint64_t)st->st_mtim.tv_nsec);
}

void checkpoint_sum_write(const char *path, const void *data, size_t len)
{
        int64_t sum[N_SUM_VALUES] = {[SUM_CRC] = crc32c(0, data, len)};
        char sum_path[PATH_MAX];
        struct stat st;

        if (!sum_path_of(path, sum_path) || stat(path, &st) < 0)
                return;
        st.st_mtim.tv_sec--; /* file times are coarse, and the next write must not get the same one */
        if (utimensat(AT_FDCWD, path, (const struct timespec[2]){st.st_atim, st.st_mtim}, 0) < 0)
                return;
        sum[SUM_MODIFIED_NS] = modified_ns(&st);
        (void)!checked_file_write(sum_path, sum, N_SUM_VALUES); /* see the header */
}

bool checkpoint_sum_fails(const char *path)
{
        cleanup_with(buf_donep) struct buf text = {0};
        int64_t sum[N_SUM_VALUES];
        char sum_path[PATH_MAX];
        struct stat st;

        if (!sum_path_of(path, sum_path) || checked_file_read(sum_path, N_SUM_VALUES, sum) < 0)
                return false;
        if (stat(path, &st) < 0 || modified_ns(&st) != sum[SUM_MODIFIED_NS])
                return false;
        return fs_read_file(path, (size_t)st.st_size, &text) == 0 &&
               crc32c(0, text.data, text.len) != sum[SUM_CRC];
}
