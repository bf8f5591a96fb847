#include "log/log_cut.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>

#include "base/fs.h"
#include "base/slog.h"
#include "log/partition_log_internal.h"

#define CUT_SUFFIX ".cut"
#define STEP_BYTES (INT64_C(1) << 20)

/* An earlier start may have cut other records at the same offset. */
static int append_rest(struct segment *s, int64_t position, const char *path)
{
        cleanup_with(closep) int fd = file_cache_open(path, O_WRONLY | O_CREAT);
        cleanup_with(buf_donep) struct buf bytes = {0};
        int r = 0;

        if (fd < 0)
                return fd;
        off_t before = lseek(fd, 0, SEEK_END);

        if (before < 0)
                return -errno;
        for (; r == 0 && position < s->size; position += STEP_BYTES) {
                bytes.len = 0;
                r = segment_read(s, position, (size_t)MIN(s->size - position, STEP_BYTES), &bytes);
                if (r == 0)
                        r = fs_write_full(fd, bytes.data, bytes.len);
        }
        if (r < 0) {
                (void)!ftruncate(fd, before); /* the logs need the space */
                return r;
        }
        return file_sync(fd) ?: fs_sync_dir(s->dir);
}

void log_save_cut(struct segment *s, int64_t position, int64_t offset)
{
        char path[PATH_MAX];
        int r = segment_path(s->dir, offset, CUT_SUFFIX, path) ?: append_rest(s, position, path);

        if (r < 0)
                slog_error("log-cut-not-saved", "cannot keep the synced bytes behind a corrupt batch",
                           SL_STR("dir", s->dir), SL_ERR(r));
        else
                slog_warning(
                        "log-cut-saved",
                        "kept the synced bytes behind a corrupt batch; delete the file once you know that "
                        "you do not need its records",
                        SL_STR("file", path), SL_INT("bytes", s->size - position));
}

int64_t partition_log_take_committed_end(struct partition_log *l)
{
        return atomic_exchange(&l->committed_end, 0);
}

int64_t partition_log_trusted_end(const struct partition_log *l)
{
        return MAX(MIN(l->suspect_offset, partition_log_end_offset(l)), partition_log_start_offset(l));
}

int64_t partition_log_take_trusted_end(struct partition_log *l)
{
        int64_t end = partition_log_trusted_end(l);

        l->suspect_offset = INT64_MAX;
        return end;
}
