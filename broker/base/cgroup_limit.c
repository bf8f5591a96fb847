#include "base/cgroup_limit.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/fs.h"
#include "base/util.h"

/* Each line is "ID:CONTROLLERS:PATH". That of version 2 has no controllers. */
static char *find_cgroup(char *lines, const char *controller)
{
        for (char *line = strsep(&lines, "\n"); line; line = strsep(&lines, "\n")) {
                const char *id = strsep(&line, ":"), *controllers = strsep(&line, ":");

                if (id && line && line[0] == '/' && strcmp(controllers, controller) == 0)
                        return line;
        }
        return NULL;
}

static const char *read_text(const char *path, struct buf *text)
{
        return fs_read_file(path, PATH_MAX, text) < 0 ? NULL : buf_cstr(text);
}

int64_t cgroup_limit(const char *root, const char *controller, const char *name,
                     int64_t (*parse)(const char *text))
{
        cleanup_with(buf_donep) struct buf lines = {0};
        int64_t least = INT64_MAX;
        char path[PATH_MAX];
        char *cgroup = NULL;

        if (snprintf(path, sizeof(path), "%s/proc/self/cgroup", root) < (int)sizeof(path) &&
            read_text(path, &lines))
                cgroup = find_cgroup((char *)lines.data, controller);
        while (cgroup) {
                cleanup_with(buf_donep) struct buf text = {0};
                char *end = strrchr(cgroup, '/');

                if (snprintf(path, sizeof(path), "%s/sys/fs/cgroup/%s%s/%s", root, controller, cgroup, name) <
                            (int)sizeof(path) &&
                    read_text(path, &text))
                        least = MIN(least, parse(buf_cstr(&text)));
                if (!end)
                        break;
                *end = '\0';
        }
        return least;
}

/* A number, or "max". */
static int64_t parse_bytes(const char *text)
{
        int64_t bytes;

        return sscanf(text, "%" SCNd64, &bytes) == 1 && bytes > 0 ? bytes : INT64_MAX;
}

int64_t cgroup_usable_memory(const char *root)
{
        int64_t pages = sysconf(_SC_PHYS_PAGES), least = pages > 0 ? pages * getpagesize() : INT64_MAX;
        const int64_t limits[] = {cgroup_limit(root, "", "memory.max", parse_bytes),
                                  cgroup_limit(root, "", "memory.high", parse_bytes),
                                  cgroup_limit(root, "memory", "memory.limit_in_bytes", parse_bytes)};

        for (size_t i = 0; i < ARRAY_SIZE(limits); i++)
                least = MIN(least, limits[i]);
        return least;
}
