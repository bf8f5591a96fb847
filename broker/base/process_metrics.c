#include "base/process_metrics.h"

#include <dirent.h>
#include <inttypes.h>
#include <malloc.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/metrics.h"
#include "base/util.h"

/* The @n-th field of /proc/self/stat, counted as in proc(5); 0 when it cannot be had. */
static int64_t stat_field(int n)
{
        char text[1024];
        const char *at;
        int64_t value = 0;
        FILE *f = fopen("/proc/self/stat", "re");

        if (!f)
                return 0;
        at = fgets(text, sizeof(text), f);
        (void)fclose(f);                 /* only read */
        at = at ? strrchr(at, ')') : at; /* the second field may hold anything */
        for (int i = 2; at && i < n; i++)
                at = strchr(at + 1, ' ');
        if (at)
                (void)sscanf(at, "%" SCNd64, &value); /* else 0 */
        return value;
}

static int64_t cpu_us(void *userdata)
{
        struct rusage u;

        (void)userdata;
        if (getrusage(RUSAGE_SELF, &u) < 0)
                return 0;
        return (u.ru_utime.tv_sec + u.ru_stime.tv_sec) * INT64_C(1000000) + u.ru_utime.tv_usec +
               u.ru_stime.tv_usec;
}

static int64_t start_time_s;

/* The kernel counts from the machine's start. Asked once: a clock that is set or slewed would move it, and a
 * start that moves is a restart to those who watch. */
static int64_t find_start_time_s(void)
{
        int64_t age_ms = clock_boot_ms() - stat_field(22) * 1000 / sysconf(_SC_CLK_TCK);

        return (clock_real_ms() - age_ms) / 1000;
}

static int64_t started_s(void *userdata)
{
        (void)userdata;
        return start_time_s;
}

static int64_t resident_bytes(void *userdata)
{
        (void)userdata;
        return stat_field(24) * sysconf(_SC_PAGESIZE);
}

static int64_t threads(void *userdata)
{
        (void)userdata;
        return stat_field(20);
}

static int64_t open_fds(void *userdata)
{
        DIR *dir = opendir("/proc/self/fd");
        int64_t n = 0;

        (void)userdata;
        if (!dir)
                return -1;
        for (const struct dirent *e = readdir(dir); e; e = readdir(dir))
                n += e->d_name[0] != '.';
        (void)closedir(dir); /* only read */
        return n - 1;        /* without the one for looking */
}

static int64_t max_fds(void *userdata)
{
        struct rlimit l;

        (void)userdata;
        return getrlimit(RLIMIT_NOFILE, &l) < 0 ? -1 : (int64_t)l.rlim_cur;
}

static int64_t heap_used(void *userdata)
{
        struct mallinfo2 i = mallinfo2();

        (void)userdata;
        return (int64_t)(i.uordblks + i.hblkhd);
}

static int64_t heap_free(void *userdata)
{
        (void)userdata;
        return (int64_t)mallinfo2().fordblks;
}

#define GAUGE(metric_name, metric_help, function)                                                            \
        {                                                                                                    \
                .type = METRIC_T_CALLBACK, .name = metric_name, .help = metric_help, .read = function        \
        }
#define HEAP(state, function)                                                                                \
        {                                                                                                    \
                .type = METRIC_T_CALLBACK, .name = "stepdown_heap_bytes",                                    \
                .help = "Heap memory; free is retained by malloc() for reuse",                               \
                .labels = "state=\"" state "\"", .read = function                                            \
        }

static struct metric rows[] = {
        {.type = METRIC_T_SECONDS,
         .name = "process_cpu_seconds_total",
         .help = "CPU time used by this process",
         .read = cpu_us},
        GAUGE("process_start_time_seconds", "Unix time when this process started", started_s),
        GAUGE("process_resident_memory_bytes", "Resident memory of this process", resident_bytes),
        GAUGE("process_threads", "Threads of this process", threads),
        GAUGE("process_open_fds", "Open file descriptors", open_fds),
        GAUGE("process_max_fds", "Limit on open file descriptors", max_fds),
        HEAP("used", heap_used),
        HEAP("free", heap_free),
};

void process_metrics_register(void)
{
        start_time_s = find_start_time_s();
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
                metrics_register(&rows[i]);
}
