/* See checked_file.h. */
#include "log/checked_file.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/fs.h"
#include "log/file_cache.h"
#include "wire/crc32c.h"
#include "wire/cursor.h"

#define CRC_BYTES sizeof(uint32_t)
#define MAX_BYTES (CHECKED_FILE_VALUES_MAX * sizeof(int64_t) + CRC_BYTES)

int checked_file_parse(const uint8_t *data, size_t len, size_t n, int64_t *ret)
{
        size_t body = n * sizeof(int64_t);

        if (len != body + CRC_BYTES || load_be32(data + body) != crc32c(0, data, body))
                return -EBADMSG;
        for (size_t i = 0; i < n; i++)
                ret[i] = (int64_t)load_be64(data + i * sizeof(int64_t));
        return 0;
}

int checked_file_read(const char *path, size_t n, int64_t *ret)
{
        cleanup_with(closep) int fd = file_cache_open(path, O_RDONLY);
        uint8_t bytes[MAX_BYTES + 1];
        ssize_t len;

        if (fd < 0)
                return fd;
        len = pread(fd, bytes, sizeof(bytes), 0);
        return len < 0 ? -errno : checked_file_parse(bytes, (size_t)len, n, ret);
}

int checked_file_write(const char *path, const int64_t *values, size_t n)
{
        cleanup_with(closep) int fd = file_cache_open(path, O_WRONLY | O_CREAT);
        size_t body = n * sizeof(int64_t);
        uint8_t bytes[MAX_BYTES] = {0};
        int r;

        assert(n <= CHECKED_FILE_VALUES_MAX);
        if (fd < 0)
                return fd;
        for (size_t i = 0; i < n; i++)
                store_be64(bytes + i * sizeof(int64_t), (uint64_t)values[i]);
        store_be32(bytes + body, crc32c(0, bytes, body));
        r = fs_pwrite_full(fd, bytes, body + CRC_BYTES, 0);
        return r == 0 && ftruncate(fd, (off_t)(body + CRC_BYTES)) < 0 ? -errno : r;
}

int checked_file_sync(const char *path)
{
        cleanup_with(closep) int fd = file_cache_open(path, O_RDONLY);

        return fd < 0 ? fd : file_sync(fd);
}
