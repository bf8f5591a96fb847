/* Log directories that fail (KIP-112), at the start or later: their logs are gone until a start finds them
 * sound, the others go on. */
#include "log/log_manager_internal.h"

#include <errno.h>
#include <string.h>

#include "base/slog.h"
#include "log/partition_log_internal.h"

bool manager_is_disk_error(int error)
{
        switch (error) {
        case 0:
        case -ENOMEM:
        case -EMFILE:
        case -ENFILE:
        case -ENOSPC: /* these pass */
        case -EDQUOT:
        case -EFBIG:
        case -EBUSY: /* and these are somebody's mistake, who has to hear of it: another broker runs there, */
        case -EINVAL:  /* the directory is another broker's, */
        case -EBADMSG: /* a file in it is malformed, */
        case -EPROTO:  /* a log is older than we can read, */
        case -EEXIST:  /* a partition is in two directories */
                return false;
        default:
                return true;
        }
}

static size_t count_sound(const struct log_manager *m)
{
        size_t n = 0;

        for (size_t i = 0; i < m->n_dirs; i++)
                n += !atomic_load(&m->dirs[i].failed);
        return n;
}

static void report(const struct managed_dir *d, const char *why, int error)
{
        slog_error("log-dir-failed", "a log directory is offline; repair it and restart the broker",
                   SL_MESSAGE_ID("6f0d3a3f8c534c24b1f1c7e5a8c1d9be"), SL_STR("dir", d->path),
                   SL_STR("why", why), SL_ERR(error));
}

int manager_fail_at_start(struct log_manager *m, struct managed_dir *d, int error, char **error_text)
{
        if (!manager_is_disk_error(error) || (count_sound(m) == 1 && !atomic_load(&d->failed)))
                return error;
        if (!atomic_exchange(&d->failed, true))
                report(d, *error_text ? *error_text : "", error);
        m->lost_logs = true;
        free(*error_text);
        *error_text = NULL;
        closep(&d->lock_fd); /* whoever repairs it may unmount it */
        return 0;
}

void manager_drop_failed(struct log_manager *m)
{
        size_t cursor = 0;
        void *value;

        while (map_next(m->logs, &cursor, NULL, NULL, &value)) {
                struct managed_log *l = value;

                if (!atomic_load(&l->dir->failed))
                        continue;
                (void)map_remove_str(m->logs, l->name); /* it is @l */
                managed_log_free(l);
        }
}

int manager_fail_running(struct log_manager *m, struct managed_dir *d, int error)
{
        size_t cursor = 0;
        void *value;

        if (!manager_is_disk_error(error))
                return error;
        if (atomic_exchange(&d->failed, true))
                return 0;
        report(d, "cannot write a checkpoint or create a log", error);
        pthread_mutex_lock(&m->lock);
        while (map_next(m->logs, &cursor, NULL, NULL, &value)) {
                struct managed_log *l = value;

                if (l->dir == d)
                        atomic_store(&l->log->failed, true); /* one line for all of them is enough */
        }
        pthread_mutex_unlock(&m->lock);
        return 0;
}

bool log_manager_dir_failed(const struct log_manager *m, size_t i)
{
        return i < m->n_dirs && atomic_load(&m->dirs[i].failed);
}

struct log_space *log_manager_dir_space(struct log_manager *m, size_t i)
{
        return &m->dirs[i].space;
}

bool log_manager_all_failed(const struct log_manager *m)
{
        return count_sound(m) == 0;
}

bool log_manager_lost_logs(const struct log_manager *m)
{
        return m->lost_logs;
}
