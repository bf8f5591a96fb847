/* See log_start.h. */
#include "log/log_start.h"

#include <assert.h>
#include <errno.h>

#include "log/log_manager_internal.h"
#include "log/partition_log_internal.h"

struct pending_start {
        struct partition_log *log; /* a reference */
        int64_t offset;
};

int64_t partition_log_stored_start(const struct partition_log *l)
{
        int64_t stored = atomic_load(&l->stored_start), start = atomic_load(&l->start_offset);

        return MIN(stored, start);
}

int partition_log_prepare_start(struct partition_log *l)
{
        int64_t start = atomic_load(&l->start_offset);

        if (atomic_load(&l->stored_start) >= start || atomic_load(&l->failed))
                return 0;
        /* The disk was full when the start moved. */
        if (l->epochs_unwritten) {
                int r = log_storage_error(l, log_write_epochs(l));

                if (r < 0)
                        return r;
        }
        pthread_mutex_lock(&l->lock);
        l->prepared_start = start;
        pthread_mutex_unlock(&l->lock);
        return 1;
}

void log_lower_stored_start(struct partition_log *l, int64_t offset)
{
        pthread_mutex_lock(&l->lock);
        l->prepared_start = MIN(l->prepared_start, offset);
        if (atomic_load(&l->stored_start) > offset)
                atomic_store(&l->stored_start, offset);
        pthread_mutex_unlock(&l->lock);
}

/* Appends a struct pending_start to @out for each prepared log of @d. */
static int collect(struct log_manager *m, const struct managed_dir *d, struct buf *out)
{
        int r = 0;

        pthread_mutex_lock(&m->lock);
        map_for_each (struct managed_log, l, m->logs) {
                struct pending_start p = {.log = l->log};

                if (r < 0 || l->dir != d || atomic_load(&l->log->failed))
                        continue;
                pthread_mutex_lock(&l->log->lock);
                p.offset = l->log->prepared_start;
                pthread_mutex_unlock(&l->log->lock);
                if (p.offset <= atomic_load(&l->log->stored_start))
                        continue;
                r = buf_append(out, &p, sizeof(p));
                if (r == 0)
                        (void)partition_log_ref(l->log);
        }
        pthread_mutex_unlock(&m->lock);
        return r;
}

static int sync_log(struct partition_log *l)
{
        int r = log_sync_names(l);

        /* A deleted log has no records that could return, and a failed one must not hold up the others. */
        if (r == 0 || atomic_load(&l->gone))
                return 0;
        r = log_storage_error(l, r);
        return r == -EIO ? 0 : r;
}

static void note_stored(const struct pending_start *p)
{
        struct partition_log *l = p->log;

        assert(p->offset > 0);
        pthread_mutex_lock(&l->lock);
        /* A truncation may have lowered the start meanwhile. */
        if (!atomic_load(&l->failed))
                atomic_store(&l->stored_start, MIN(p->offset, l->prepared_start));
        pthread_mutex_unlock(&l->lock);
}

static int store_dir(struct log_manager *m, struct managed_dir *d)
{
        cleanup_with(buf_donep) struct buf list = {0};
        int r = collect(m, d, &list);
        const struct pending_start *pending = (const struct pending_start *)list.data;
        const size_t n = list.len / sizeof(*pending);

        for (size_t i = 0; r == 0 && i < n; i++)
                r = sync_log(pending[i].log);
        if (r == 0 && n > 0) {
                r = manager_write_checkpoint(m, d, CHECKPOINT_START);
                r = r < 0 ? manager_fail_running(m, d, r) : 0;
        }
        for (size_t i = 0; i < n; i++) {
                if (r == 0 && !atomic_load(&d->failed))
                        note_stored(&pending[i]);
                (void)partition_log_unref(pending[i].log);
        }
        return r;
}

int log_manager_store_starts(struct log_manager *m)
{
        bool has_doomed;
        int first;

        pthread_mutex_lock(&m->lock);
        has_doomed = m->doomed.n > 0;
        pthread_mutex_unlock(&m->lock);
        /* While a deleted log's directory is there, a start after a crash ignores the checkpoints of a new
         * log with its name. This removes it, and the checkpoint's sync makes that last. */
        first = has_doomed ? log_manager_write_recovery_points(m) : 0;
        if (first < 0)
                return first;
        for (size_t i = 0; i < m->n_dirs; i++) {
                int r = store_dir(m, &m->dirs[i]);

                first = first < 0 ? first : r;
        }
        return first;
}
