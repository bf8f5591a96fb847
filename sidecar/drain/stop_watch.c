#include "drain/stop_watch.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>

#include "base/slog.h"
#include "drain/drain_record.h"
#include "host/unit_files.h"

#define RECORDS "/var/lib/stepdown/"

/* systemd removes the link after the unit's last hook. Unlike D-Bus, it cannot block the loop. False if the
 * invocation is unknown. */
static bool read_invocation(const char *unit, char *ret, size_t size)
{
        char path[PATH_MAX];
        ssize_t len;

        (void)snprintf(path, sizeof(path), "/run/systemd/units/invocation:%s", unit);
        len = readlink(path, ret, size - 1);
        ret[MAX(len, (ssize_t)0)] = '\0';
        return len > 0 || errno == ENOENT;
}

/* A later invocation may have replaced the record between two polls. */
static bool is_unchanged(const struct stat *a, const struct stat *b)
{
        return a->st_ino == b->st_ino && a->st_mtim.tv_sec == b->st_mtim.tv_sec &&
               a->st_mtim.tv_nsec == b->st_mtim.tv_nsec;
}

/* A hook may then have run without leaving a record. */
static bool is_disk_full(const char *record)
{
        char directory[PATH_MAX];
        struct statvfs disk;

        (void)snprintf(directory, sizeof(directory), "%.*s", (int)(strrchr(record, '/') - record), record);
        return statvfs(directory, &disk) == 0 &&
               (disk.f_bavail == 0 || (disk.f_files > 0 && disk.f_favail == 0));
}

void stop_watch_poll(struct stop_watch *w, const struct sidecar_config *config, const char *served,
                     const char *path)
{
        struct stop_watch now = {0};
        bool has_left_trace;
        int r = 0;

        if (strncmp(config->result_file, RECORDS, strlen(RECORDS)) != 0 ||
            !unit_files_have_hook(config->broker_unit) ||
            !read_invocation(config->broker_unit, now.invocation, sizeof(now.invocation)) ||
            (stat(config->result_file, &now.record) < 0 && errno != ENOENT)) {
                *w = (struct stop_watch){0};
                return;
        }
        if (strcmp(now.invocation, w->invocation) == 0)
                return;
        has_left_trace = !is_unchanged(&w->record, &now.record) ||
                         drain_record_is_of(config->result_file, w->invocation) ||
                         strcmp(served, w->invocation) == 0;
        if (w->invocation[0] && !has_left_trace && !is_disk_full(config->result_file))
                r = drain_record_no_hook(path);
        if (r < 0)
                slog_warning("result-not-written", "cannot write the stop record", SL_STR("path", path),
                             SL_ERR(r));
        *w = now;
}
