#include "drain/main_process.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/fs.h"
#include "host/listener.h"

#define STAT_BYTES    2048
#define PARENTS_MAX   8
#define START_MS      10000 /* between the start of the service and that of the broker in it */
#define PARENT_FIELD  4
#define STARTED_FIELD 22

/* A field of /proc/PID/stat, see proc(5). The second, a name in parentheses, may hold anything. */
static int read_stat(int64_t pid, int field, int64_t *ret)
{
        cleanup_with(buf_donep) struct buf b = {0};
        const char *text, *at;
        char path[64];
        int r;

        (void)snprintf(path, sizeof(path), "/proc/%" PRId64 "/stat", pid);
        buf_init(&b, STAT_BYTES);
        r = fs_read_file(path, STAT_BYTES - 1, &b);
        if (r < 0)
                return r;
        text = buf_cstr(&b);
        at = text ? strrchr(text, ')') : NULL;
        for (int i = 2; at && i < field; i++)
                at = strchr(at + 1, ' ');
        if (!at)
                return -EBADMSG;
        *ret = strtoll(at + 1, NULL, 10);
        return 0;
}

static bool is_within(int64_t pid, int64_t main_pid)
{
        for (int i = 0; i < PARENTS_MAX && pid > 1; i++) {
                if (pid == main_pid)
                        return true;
                if (read_stat(pid, PARENT_FIELD, &pid) < 0)
                        return false;
        }
        return false;
}

enum main_process main_process_is(int64_t main_pid, int64_t pid, int64_t started_real_ms)
{
        int64_t ticks, age_ms;
        bool as_old;

        if (main_pid == 0 || pid == 0 || started_real_ms == 0 ||
            read_stat(main_pid, STARTED_FIELD, &ticks) < 0)
                return MAIN_PROCESS_UNKNOWN;
        age_ms = clock_boot_ms() - ticks * 1000 / sysconf(_SC_CLK_TCK);
        as_old = llabs(age_ms - (clock_real_ms() - started_real_ms)) < START_MS;
        if (as_old != is_within(pid, main_pid))
                return MAIN_PROCESS_UNKNOWN;
        return as_old ? MAIN_PROCESS_OWN : MAIN_PROCESS_OTHER;
}

int64_t process_start_ticks(int64_t pid)
{
        int64_t ticks;

        return read_stat(pid, STARTED_FIELD, &ticks) < 0 ? 0 : ticks;
}

struct node_probe main_process_probe(int64_t main_pid, enum contact contact, struct activity *last)
{
        struct node_probe p = {.contact = contact};

        /* The same wrong port may be configured on every host. */
        if (contact == CONTACT_REFUSED && !listener_is_open(main_pid))
                p.host = HOST_FINDS_NO_LISTENER;
        if (contact_is_silence(contact) && activity_has_paused(last, main_pid))
                p.host = HOST_FINDS_FROZEN;
        return p;
}
