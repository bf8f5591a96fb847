/* See segment_age.h. */
#include "log/segment_age.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>

#include "base/clock.h"

static int stat_log(const struct segment *s, struct stat *ret)
{
        char path[PATH_MAX];
        int r = segment_own_path(s, SEGMENT_SUFFIX_LOG, path);

        return r == 0 && stat(path, ret) < 0 ? -errno : r;
}

int segment_written_ms(const struct segment *s, int64_t *ret)
{
        struct stat st = {0};
        int r = stat_log(s, &st);

        if (r == 0)
                *ret = ((int64_t)st.st_mtim.tv_sec * 1000) + (st.st_mtim.tv_nsec / 1000000);
        return r;
}

void segment_inherit_age(const struct segment *from, const struct segment *to)
{
        char path[PATH_MAX];
        struct stat st = {0};

        if (stat_log(from, &st) == 0 && segment_own_path(to, SEGMENT_SUFFIX_LOG, path) == 0)
                (void)utimensat(AT_FDCWD, path, (const struct timespec[2]){st.st_atim, st.st_mtim}, 0);
}

int segment_age(struct segment *s, bool active, int64_t now_ms, int64_t span_ms, enum age *ret)
{
        const int64_t later_ms = clock_retention_start_ms();
        const struct age_limit limit = {.cutoff_ms = now_ms - span_ms, .latest_ms = MAX(now_ms, later_ms)};
        int64_t newest_ms = s->max_timestamp, written_ms = 0;
        int r = active ? 0 : segment_read_max_timestamp(s, &newest_ms);

        assert(span_ms >= 0);
        /* Most segments need no look at their inode, which may not be cached. */
        if (r == 0 && !age_timestamp_is_young(limit, newest_ms))
                r = segment_written_ms(s, &written_ms);
        if (r == 0)
                *ret = age_of_segment(limit, newest_ms, written_ms);
        return r;
}
