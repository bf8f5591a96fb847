/* See log_purge.h. */
#include "log/log_purge.h"

#include <errno.h>
#include <limits.h>
#include <sys/random.h>

#include "base/fs.h"
#include "log/checked_file.h"
#include "log/log_damage_internal.h"

#define PURGE_STATE "purge-state"

enum { STORED_OFFSET, STORED_ID, STORED_COMPACTED, N_STORED };

static int write_locked(struct partition_log *l, struct log_purge purge, bool sync)
{
        const int64_t values[N_STORED] = {[STORED_OFFSET] = purge.offset,
                                          [STORED_ID] = purge.id,
                                          [STORED_COMPACTED] = log_dirty_offset(l)};
        char path[PATH_MAX];
        int r = atomic_load(&l->gone) ? -ESTALE : log_path(l, PURGE_STATE, path);

        if (r == 0)
                r = checked_file_write(path, values, N_STORED);
        if (r == 0 && sync)
                r = checked_file_sync(path);
        if (r < 0)
                return r;
        l->stored_purge = purge;
        atomic_store(&l->has_purge_file, true);
        return 0;
}

static int draw_id(struct log_purge *purge)
{
        return getrandom(&purge->id, sizeof(purge->id), 0) == sizeof(purge->id) ? 0 : -EIO;
}

int64_t log_dirty_offset(const struct partition_log *l)
{
        return MIN(atomic_load(&l->clean_offset), atomic_load(&l->recompact_offset));
}

void log_refresh_purge(struct partition_log *l)
{
        pthread_mutex_lock(&l->purge_lock);
        (void)write_locked(l, l->stored_purge, false); /* the next start then assumes the worst */
        pthread_mutex_unlock(&l->purge_lock);
}

int log_prepare_purge(struct partition_log *l, uint64_t generation, int64_t offset, struct log_purge *ret)
{
        struct log_purge next = {0};
        int r = draw_id(&next);

        pthread_mutex_lock(&l->purge_lock);
        pthread_mutex_lock(&l->lock);
        if (generation != l->generation)
                r = -ESTALE;
        pthread_mutex_unlock(&l->lock);
        next.offset = MAX(offset, l->stored_purge.offset);
        if (r == 0)
                r = write_locked(l, next, true);
        pthread_mutex_unlock(&l->purge_lock);
        if (r == 0)
                r = fs_sync_dir(l->dir);
        if (r == 0)
                *ret = next;
        return r;
}

int log_load_purge(struct partition_log *l, int64_t hw)
{
        int64_t values[N_STORED] = {0}, compacted = atomic_load(&l->clean_offset);
        bool is_lost, is_outdated;
        char path[PATH_MAX];
        int r = log_path(l, PURGE_STATE, path);

        if (r == 0)
                r = checked_file_read(path, N_STORED, values);
        if (r < 0 && r != -ENOENT && r != -EBADMSG)
                return r;
        l->purge = l->stored_purge = (struct log_purge){values[STORED_OFFSET], values[STORED_ID]};
        atomic_store(&l->has_purge_file, r == 0);
        is_lost = r == -EBADMSG || (r == -ENOENT && log_has_gaps_mark(l));
        is_outdated = compacted > MAX(values[STORED_COMPACTED], atomic_load(&l->start_offset));
        if (!is_lost && !is_outdated)
                return 0;
        if (r == 0) /* a repair may have restored old values after the cleaner checkpoint was written */
                atomic_store(&l->recompact_offset, values[STORED_COMPACTED]);
        /* Apache Kafka, or whatever stored the log without this file, may have purged anything that was
         * committed. */
        l->purge.offset = MAX(l->purge.offset, hw);
        l->purge.offset = MAX(l->purge.offset, compacted);
        r = draw_id(&l->purge);
        l->stored_purge = l->purge;
        if (r == 0)
                log_refresh_purge(l);
        return r;
}

struct log_purge partition_log_purge(const struct partition_log *l)
{
        return l->purge;
}

int partition_log_adopt_purge(struct partition_log *l, struct log_purge source)
{
        int r;

        pthread_mutex_lock(&l->purge_lock);
        /* A new file may be lost, but an outdated one must not return. */
        r = write_locked(l, source, atomic_load(&l->has_purge_file));
        pthread_mutex_unlock(&l->purge_lock);
        if (r == 0)
                l->purge = source;
        return log_storage_error(l, r);
}

void partition_log_limit_purge(struct partition_log *l)
{
        if (l->purge.offset <= atomic_load(&l->end_offset))
                return;
        l->purge.offset = atomic_load(&l->end_offset);
        pthread_mutex_lock(&l->purge_lock);
        l->stored_purge = l->purge;
        pthread_mutex_unlock(&l->purge_lock);
        log_refresh_purge(l);
}

void partition_log_set_shared_offset(struct partition_log *l, int64_t offset)
{
        l->shared_offset = offset;
}

int64_t partition_log_purge_delay_ms(const struct partition_log *l)
{
        return l->config.delete_retention_ms;
}
