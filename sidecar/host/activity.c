#include "host/activity.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/parse.h"

#define FIELD "rchar: "

/* The first line of /proc/PID/io; see proc(5). -1 if it cannot be read, as for another user's process. */
static int64_t count_bytes_read(int64_t pid)
{
        char path[64], line[64] = "";
        int64_t bytes;
        bool has_line;
        FILE *f;

        (void)snprintf(path, sizeof(path), "/proc/%" PRId64 "/io", pid);
        f = fopen(path, "re");
        if (!f)
                return -1;
        has_line = fgets(line, sizeof(line), f) && strncmp(line, FIELD, strlen(FIELD)) == 0;
        (void)fclose(f);
        line[strcspn(line, "\n")] = '\0';
        return has_line && parse_int64(line + strlen(FIELD), 0, INT64_MAX, &bytes) == 0 ? bytes : -1;
}

bool activity_has_paused(struct activity *last, int64_t pid)
{
        const struct activity before = *last;

        *last = (struct activity){.pid = pid, .bytes_read = pid > 0 ? count_bytes_read(pid) : -1};
        /* A kernel that does not count reports 0, which no running broker has. */
        return last->bytes_read > 0 && before.pid == pid && before.bytes_read == last->bytes_read;
}
