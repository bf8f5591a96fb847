/* The offsets that a log directory remembers of its partitions, one text file a kind. */
#include "log/log_manager_internal.h"
#include "log/partition_log_internal.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "base/slog.h"
#include "log/checkpoint.h"
#include "log/checkpoint_sum.h"
#include "log/log_dir.h"

static const struct {
        const char *file;
        const char *without; /* what happens when the operator removes a malformed one */
} kinds[N_CHECKPOINTS] = {
        [CHECKPOINT_RECOVERY] = {"recovery-point-offset-checkpoint",
                                 "every log is then scanned as after a crash"},
        [CHECKPOINT_HW] = {"replication-offset-checkpoint",
                           "every high watermark then starts at 0 and is restored from the leaders"},
        [CHECKPOINT_START] = {"log-start-offset-checkpoint", "recently deleted records may then reappear"},
        [CHECKPOINT_CLEANER] = {"cleaner-offset-checkpoint", "compacted logs are then compacted once more"},
};

/* --- reading --- */

struct reading {
        struct managed_dir *dir;
        enum checkpoint_kind kind;
};

static int on_offset(const char *topic, int32_t partition, int64_t offset, void *userdata)
{
        struct reading *reading = userdata;
        struct saved_offsets *s;
        char name[512];

        if (snprintf(name, sizeof(name), "%s-%" PRId32, topic, partition) >= (int)sizeof(name))
                return -EBADMSG;
        s = map_get_str(reading->dir->saved, name);
        if (!s) {
                int r;

                s = calloc(1, sizeof(*s));
                if (!s)
                        return -ENOMEM;
                r = map_put_str(reading->dir->saved, name, s);
                if (r < 0) {
                        free(s);
                        return r;
                }
        }
        s->at[reading->kind] = offset;
        return 0;
}

/* Apache Kafka creates these files empty, and may never write them. An empty file means the same as none. */
static bool is_unused(const char *path)
{
        struct stat st;

        return stat(path, &st) == 0 && S_ISREG(st.st_mode) && st.st_size == 0;
}

int manager_read_checkpoints(struct managed_dir *d, char **ret_error)
{
        char path[PATH_MAX];

        d->saved = map_new();
        if (!d->saved)
                return -ENOMEM;
        for (size_t i = 0; i < N_CHECKPOINTS; i++) {
                struct reading reading = {.dir = d, .kind = (enum checkpoint_kind)i};
                int line = 0, r = manager_path(d, kinds[i].file, NULL, path);

                if (r == 0 && checkpoint_sum_fails(path))
                        slog_warning("checkpoint-ignored",
                                     "a checkpoint fails its checksum and is ignored; check the disk",
                                     SL_STR("file", path), SL_STR("effect", kinds[i].without));
                else if (r == 0 && !is_unused(path))
                        r = checkpoint_read_offsets(path, on_offset, &reading, &line);
                if (r == -EBADMSG)
                        return manager_error(ret_error, r,
                                             "%s is malformed in line %d: repair it, or remove it (%s)", path,
                                             line, kinds[i].without);
                if (r < 0 && r != -ENOENT)
                        return manager_error(ret_error, r, "%s: %s", path, strerror(-r));
                d->written[i] = r == 0;
        }
        return 0;
}

void manager_forget_saved(struct managed_dir *d, const char *doomed)
{
        size_t n = strlen(doomed) - MIN(strlen(doomed), LOG_DELETED_TAIL), cursor = 0, len;
        struct saved_offsets *s = map_get(d->saved, doomed, n);
        const void *name;
        void *value;

        if (s)
                *s = (struct saved_offsets){0};
        while (n == NAME_MAX - LOG_DELETED_TAIL && map_next(d->saved, &cursor, &name, &len, &value))
                if (len > n && memcmp(name, doomed, n) == 0) /* its name was shortened */
                        *(struct saved_offsets *)value = (struct saved_offsets){0};
}

/* --- writing --- */

/* Is there anything to say of @l? The first two files name every partition (KAFKA-769, 851, 858, 1647). */
static bool offset_of(const struct managed_log *l, enum checkpoint_kind kind, int64_t *ret)
{
        switch (kind) {
        case CHECKPOINT_HW:
                /* Until the partition has a leader, this is the evidence that an empty log once had records.
                 */
                *ret = partition_log_end_offset(l->log) == partition_log_start_offset(l->log)
                               ? MAX(l->hw, atomic_load(&l->log->committed_end))
                               : l->hw;
                return true;
        case CHECKPOINT_START:
                *ret = partition_log_start_offset(l->log);
                return partition_log_start_is_inside(l->log);
        case CHECKPOINT_CLEANER:
                *ret = partition_log_clean_offset(l->log);
                return *ret > 0;
        default:
                *ret = partition_log_recovery_point(l->log);
                return true;
        }
}

/* Lines of @d's partitions; *ret_n: how many. */
static int collect(struct log_manager *m, const struct managed_dir *d, enum checkpoint_kind kind,
                   struct buf *out, size_t *ret_n)
{
        size_t cursor = 0;
        void *value;
        int r = 0;

        *ret_n = 0;
        pthread_mutex_lock(&m->lock);
        while (r == 0 && map_next(m->logs, &cursor, NULL, NULL, &value)) {
                struct managed_log *l = value;
                int64_t offset;

                if (l->dir != d || !offset_of(l, kind, &offset))
                        continue;
                r = checkpoint_add_offset(out, l->topic, l->partition, offset);
                (*ret_n)++;
        }
        pthread_mutex_unlock(&m->lock);
        return r;
}

int manager_write_checkpoint(struct log_manager *m, struct managed_dir *d, enum checkpoint_kind kind)
{
        cleanup_with(buf_donep) struct buf text = {0}, lines = {0};
        char path[PATH_MAX];
        size_t n = 0;
        int r = manager_path(d, kinds[kind].file, NULL, path);

        buf_init(&text, 0);
        buf_init(&lines, 0);
        if (r == 0)
                r = collect(m, d, kind, &lines, &n);
        if (r < 0 || (n == 0 && !d->written[kind]))
                return r; /* no file says the same */
        r = checkpoint_begin(&text, n);
        if (r == 0)
                r = buf_append(&text, lines.data, lines.len);
        if (r == 0)
                r = fs_write_atomic(path, text.data, text.len);
        if (r == 0)
                checkpoint_sum_write(path, text.data, text.len);
        d->written[kind] = r == 0 ? n > 0 : d->written[kind];
        return r;
}
