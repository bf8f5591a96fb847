/* A partition's view of the damage in its log: noticing it, and reading with all checks. */
#include "replica/partition_internal.h"

#include <errno.h>

#include "base/slog.h"
#include "log/cache_load.h"
#include "log/log_damage.h"
#include "wire/record_batch.h"

void partition_update_damage(struct partition *p)
{
        bool damaged = p->log && (p->replaces_damage || partition_log_is_damaged(p->log));

        if (atomic_exchange(&p->damaged, damaged) == damaged)
                return;
        atomic_store(&p->repaired, !damaged);
        if (!damaged && p->log)
                slog_notice("log-repaired", "a log is no longer damaged", SL_STR("topic", p->topic),
                            SL_INT("partition", p->index));
        if (p->env->damage_changed)
                p->env->damage_changed(p->env->userdata, damaged);
}

struct partition_log *partition_ref_log(struct partition *p)
{
        struct partition_log *log;

        pthread_mutex_lock(&p->lock);
        log = p->log && p->role != REPLICA_OFFLINE ? partition_log_ref(p->log) : NULL;
        pthread_mutex_unlock(&p->lock);
        return log;
}

int partition_check_read(struct partition *p, int32_t leader_epoch, int64_t offset, struct buf *out,
                         size_t *n)
{
        size_t start = out->len - *n;

        /* A new leader may have had the log truncated since the read, and its epochs with it. */
        if (!p->log || p->leader_epoch != leader_epoch) {
                out->len = start;
                *n = 0;
                return -ESTALE;
        }
        *n = partition_log_check_batches(p->log, offset, out->data + start, *n);
        if (start + *n == out->len)
                return 0;
        out->len = start + *n;
        partition_update_damage(p);
        return *n > 0 ? 0 : -EBADMSG;
}

struct verified_read {
        struct partition *p;
        int64_t *offset;
        size_t max_bytes;
        struct buf *out;
};

static int read_verified(struct partition *p, int64_t *offset, size_t max_bytes, struct buf *out)
{
        struct record_batch_iter it;
        struct record_batch b;
        int32_t leader_epoch;
        int64_t bound;
        size_t n = 0;
        int r;

        pthread_mutex_lock(&p->lock);
        if (!p->log || p->role == REPLICA_OFFLINE) {
                pthread_mutex_unlock(&p->lock);
                return 0;
        }
        leader_epoch = p->leader_epoch;
        bound = p->hw; /* what lies above may be truncated before it is checked */
        pthread_rwlock_rdlock(&p->reading);
        pthread_mutex_unlock(&p->lock);
        r = partition_log_read(p->log, *offset, bound, max_bytes, true, out, &n);
        if (r == -EIO)
                partition_log_note_unreadable(p->log, *offset);
        pthread_rwlock_unlock(&p->reading);

        pthread_mutex_lock(&p->lock);
        if (r == 0 && n > 0)
                r = partition_check_read(p, leader_epoch, *offset, out, &n);
        if (r < 0)
                partition_update_damage(p);
        pthread_mutex_unlock(&p->lock);
        if (r < 0)
                return r;
        for (it = record_batch_iter(out->data + out->len - n, n); record_batch_iter_next(&it, &b) > 0;)
                *offset = record_batch_last_offset(&b) + 1;
        return n > 0;
}

static int attempt_read(void *userdata)
{
        const struct verified_read *v = userdata;

        return read_verified(v->p, v->offset, v->max_bytes, v->out);
}

int partition_read_verified(struct partition *p, int64_t *offset, size_t max_bytes, struct buf *out)
{
        return cache_load_for_scan(attempt_read, &(struct verified_read){p, offset, max_bytes, out});
}
