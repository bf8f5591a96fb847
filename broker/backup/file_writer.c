#include "backup/file_writer.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <pthread.h>

#include "backup/backup_core.h"
#include "base/fs.h"
#include "base/slog.h"
#include "base/thread.h"

#define RETRY_S 10
#define CLOSE_S 5

struct file_writer {
        char path[PATH_MAX];
        pthread_mutex_t lock; /* guards the members below */
        pthread_cond_t changed;
        struct buf waiting;
        int64_t keeps_serial; /* 0: the present file may be overwritten */
        bool closing;
        int users; /* the owner and the thread */
};

static struct timespec in_seconds(int seconds)
{
        struct timespec t;

        (void)clock_gettime(CLOCK_REALTIME, &t);
        t.tv_sec += seconds;
        return t;
}

static void unlock_and_leave(struct file_writer *w)
{
        bool was_last = --w->users == 0;

        pthread_cond_broadcast(&w->changed);
        pthread_mutex_unlock(&w->lock);
        if (was_last) {
                buf_done(&w->waiting);
                free(w);
        }
}

/* A copy, because not every file system has hard links. One that exists is from an earlier attempt. */
static int keep_present(const struct file_writer *w, int64_t serial)
{
        cleanup_with(buf_donep) struct buf text = {0};
        char path[PATH_MAX + 24];
        int r = fs_read_file(w->path, BACKUP_MAX_BYTES, &text);

        (void)snprintf(path, sizeof(path), "%s.%" PRId64, w->path, serial);
        if (r == -ENOENT || access(path, F_OK) == 0)
                return 0;
        return r ?: fs_write_private(path, text.data, text.len);
}

/* Releases the lock meanwhile. */
static int write_waiting(struct file_writer *w, bool logs_failure)
{
        cleanup_with(buf_donep) struct buf text = buf_take(&w->waiting);
        int64_t keeps_serial = w->keeps_serial;
        int r;

        pthread_mutex_unlock(&w->lock);
        r = keeps_serial > 0 ? keep_present(w, keeps_serial) : 0;
        if (r == 0)
                r = fs_write_private(w->path, text.data, text.len);
        if (r < 0 && logs_failure)
                slog_warning("metadata-backup-unwritten",
                             "cannot write the backup of ZooKeeper's metadata; retrying",
                             SL_STR("path", w->path), SL_ERR(r));
        pthread_mutex_lock(&w->lock);
        if (r == 0 && w->keeps_serial == keeps_serial)
                w->keeps_serial = 0;
        if (r < 0 && w->waiting.len == 0 && !w->closing) {
                const struct timespec until = in_seconds(RETRY_S);

                w->waiting = buf_take(&text);
                (void)pthread_cond_timedwait(&w->changed, &w->lock, &until);
        }
        return r;
}

static void *work(void *userdata)
{
        struct file_writer *w = userdata;
        int r = 0;

        (void)pthread_setname_np(pthread_self(), "backup-writer");
        pthread_mutex_lock(&w->lock);
        while (w->waiting.len > 0 || !w->closing) {
                if (w->waiting.len > 0)
                        r = write_waiting(w, r == 0);
                else
                        pthread_cond_wait(&w->changed, &w->lock);
        }
        unlock_and_leave(w);
        return NULL;
}

int file_writer_new(const char *dir, struct file_writer **ret)
{
        cleanup_with(freep) struct file_writer *w = malloc(sizeof(*w));
        int r;

        if (!w)
                return -ENOMEM;
        *w = (struct file_writer){
                .lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER, .users = 2};
        (void)snprintf(w->path, sizeof(w->path), "%s/" BACKUP_FILE, dir);
        r = thread_detached(work, w);
        if (r == 0)
                *ret = TAKE_PTR(w);
        return r;
}

int file_writer_submit(struct file_writer *w, const struct buf *text)
{
        int r;

        pthread_mutex_lock(&w->lock);
        buf_done(&w->waiting);
        r = buf_append(&w->waiting, text->data, text->len);
        pthread_cond_broadcast(&w->changed);
        pthread_mutex_unlock(&w->lock);
        return r;
}

void file_writer_keep_present(struct file_writer *w, int64_t serial)
{
        pthread_mutex_lock(&w->lock);
        w->keeps_serial = serial;
        pthread_mutex_unlock(&w->lock);
}

struct file_writer *file_writer_free(struct file_writer *w)
{
        const struct timespec until = in_seconds(CLOSE_S);
        int timed_out = 0;

        if (!w)
                return NULL;
        pthread_mutex_lock(&w->lock);
        w->closing = true;
        pthread_cond_broadcast(&w->changed);
        while (w->users > 1 && !timed_out)
                timed_out = pthread_cond_timedwait(&w->changed, &w->lock, &until);
        unlock_and_leave(w);
        return NULL;
}
