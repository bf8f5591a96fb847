/* What /metrics says of the replicas here and of the disks under them. It is taken every few seconds on the
 * housekeeping thread, so that a scrape waits for no partition and no disk. */
#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/statvfs.h>

#include "base/clock.h"
#include "replica/backlog.h"
#include "replica/replica_internal.h"

METRIC_GAUGE(stalled, "stepdown_stable_offset_stalled_seconds",
             "Longest time that an open transaction has held the last stable offset of a led partition");

static const struct {
        const char *name, *help;
        size_t member; /* an int32_t of struct replica_counts */
} rows[] = {
        {"stepdown_replicas", "Replicas on this broker", offsetof(struct replica_counts, partitions)},
        {"stepdown_leaders", "Partitions that this broker leads", offsetof(struct replica_counts, led)},
        {"stepdown_under_replicated_partitions", "Under-replicated partitions that this broker leads",
         offsetof(struct replica_counts, under_replicated)},
        {"stepdown_under_min_isr_partitions",
         "Leader partitions below min.insync.replicas, which reject acks=all",
         offsetof(struct replica_counts, under_min_isr)},
        {"stepdown_at_min_isr_partitions", "Leader partitions at exactly min.insync.replicas",
         offsetof(struct replica_counts, at_min_isr)},
        {"stepdown_offline_replicas", "Local replicas that are offline after a disk failure",
         offsetof(struct replica_counts, offline)},
        {"stepdown_lagging_replicas",
         "Followed partitions that have not caught up since the fetcher last started",
         offsetof(struct replica_counts, lagging)},
        {"stepdown_truncation_refused_replicas",
         "Followers that stopped replicating to keep committed records that their leader lacks",
         offsetof(struct replica_counts, truncation_refused)},
};

struct dir_metrics {
        const char *path; /* the log manager's */
        struct buf labels;
        struct metric free, size, failed;
};

struct replica_metrics {
        struct metric counts[ARRAY_SIZE(rows)];
        struct dir_metrics *dirs;
        size_t n_dirs;
        struct catch_up series;
        pthread_mutex_t lock; /* guards the next */
        struct catch_up_forecast forecast;
        int64_t forecast_ms;
};

static int label_dir(struct buf *b, const char *path)
{
        int r;

        r = buf_append_str(b, "dir=\"");
        for (const char *c = path; *c && r == 0; c++)
                r = *c == '\n'                ? buf_append_str(b, "\\n")
                    : *c == '"' || *c == '\\' ? buf_printf(b, "\\%c", *c)
                                              : buf_append(b, c, 1);
        return r < 0 ? r : buf_append_str(b, "\"");
}

/* A volume that does not answer has no figures: neither is it full, nor has it the room of last week. */
static void take_dir(struct dir_metrics *d, bool failed)
{
        struct statvfs v;

        metric_set(&d->failed, failed);
        if (failed || statvfs(d->path, &v) < 0) {
                metrics_unregister(&d->free);
                metrics_unregister(&d->size);
                return;
        }
        metric_set(&d->free, (int64_t)(v.f_bavail * v.f_frsize));
        metric_set(&d->size, (int64_t)(v.f_blocks * v.f_frsize));
        metrics_register(&d->free);
        metrics_register(&d->size);
}

static int add_dir(struct dir_metrics *d, const char *path)
{
        const char *labels;
        int r;

        d->path = path;
        buf_init(&d->labels, 0);
        r = label_dir(&d->labels, path);
        labels = r == 0 ? buf_cstr(&d->labels) : NULL;
        if (!labels)
                return -ENOMEM;
        d->free = (struct metric){.type = METRIC_T_GAUGE,
                                  .name = "stepdown_log_dir_free_bytes",
                                  .help = "Free space on the volume of a log directory",
                                  .labels = labels};
        d->size = (struct metric){.type = METRIC_T_GAUGE,
                                  .name = "stepdown_log_dir_size_bytes",
                                  .help = "Size of the volume of a log directory",
                                  .labels = labels};
        d->failed = (struct metric){.type = METRIC_T_GAUGE,
                                    .name = "stepdown_log_dir_failed",
                                    .help = "1 if the log directory is offline after a disk failure",
                                    .labels = labels};
        metrics_register(&d->failed);
        return 0;
}

void replica_metrics_take(struct replica_manager *m)
{
        struct replica_metrics *x = m->metrics;
        struct catch_up_forecast forecast = replica_backlog_note(m, &x->series);
        struct replica_counts n;

        pthread_mutex_lock(&x->lock);
        x->forecast = forecast;
        x->forecast_ms = clock_mono_ms();
        pthread_mutex_unlock(&x->lock);
        replica_manager_get_counts(m, &n);
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
                metric_set(&x->counts[i], *(const int32_t *)((const char *)&n + rows[i].member));
        replica_producers_take_metrics();
        metric_set(&stalled, replica_stalled_ms(m, clock_mono_ms()) / 1000);
        for (size_t i = 0; i < x->n_dirs; i++)
                take_dir(&x->dirs[i], log_manager_dir_failed(m->logs, i));
}

struct catch_up_forecast replica_manager_catch_up(struct replica_manager *m)
{
        struct catch_up_forecast forecast;

        pthread_mutex_lock(&m->metrics->lock);
        forecast = catch_up_aged(m->metrics->forecast, clock_mono_ms() - m->metrics->forecast_ms);
        pthread_mutex_unlock(&m->metrics->lock);
        return forecast;
}

int replica_metrics_on_timer(struct loop *l, void *userdata)
{
        (void)l;
        replica_metrics_take(userdata);
        return 0;
}

int replica_metrics_new(const struct log_manager *logs, struct replica_metrics **ret)
{
        cleanup_with(replica_metrics_freep) struct replica_metrics *x = calloc(1, sizeof(*x));
        size_t n = 0;

        while (log_manager_dir(logs, n))
                n++;
        if (!x)
                return -ENOMEM;
        x->lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
        x->dirs = calloc(n + 1, sizeof(*x->dirs));
        if (!x->dirs)
                return -ENOMEM;
        while (x->n_dirs < n) {
                int r = add_dir(&x->dirs[x->n_dirs], log_manager_dir(logs, x->n_dirs));

                x->n_dirs++;
                if (r < 0)
                        return r;
        }
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                x->counts[i] =
                        (struct metric){.type = METRIC_T_GAUGE, .name = rows[i].name, .help = rows[i].help};
                metrics_register(&x->counts[i]);
        }
        metrics_register(&stalled);
        replica_producers_register_metrics();
        *ret = TAKE_PTR(x);
        return 0;
}

struct replica_metrics *replica_metrics_free(struct replica_metrics *x)
{
        if (!x)
                return NULL;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
                metrics_unregister(&x->counts[i]);
        for (size_t i = 0; i < x->n_dirs; i++) {
                metrics_unregister(&x->dirs[i].free);
                metrics_unregister(&x->dirs[i].size);
                metrics_unregister(&x->dirs[i].failed);
                buf_done(&x->dirs[i].labels);
        }
        free(x->dirs);
        free(x);
        return NULL;
}
