#include "log/log_manager.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "base/slog.h"
#include "log/dir_readers.h"
#include "log/log_dir.h"
#include "log/log_manager_internal.h"
#include "log/partition_log_internal.h"

#define ALL_CHECKPOINTS ((1u << N_CHECKPOINTS) - 1)
#define SYNC_SINGLY_MAX 32 /* more logs than this are synced with their whole file system */

/* --- life --- */

static void dir_done(struct managed_dir *d)
{
        d->readers = dir_readers_free(d->readers);
        d->writer = disk_queue_free(d->writer);
        size_t cursor = 0;
        void *saved;

        if (d->saved)
                while (map_next(d->saved, &cursor, NULL, NULL, &saved))
                        free(saved);
        d->saved = map_free(d->saved);
        closep(&d->lock_fd); /* releases the flock */
        free(d->path);
}

void log_manager_cancel_io(struct log_manager *m)
{
        for (size_t i = 0; i < m->n_dirs; i++) {
                dir_readers_cancel(m->dirs[i].readers);
                disk_queue_cancel(m->dirs[i].writer);
        }
}

struct log_manager *log_manager_free(struct log_manager *m)
{
        size_t cursor = 0;
        void *l;

        if (!m)
                return NULL;
        if (m->logs)
                while (map_next(m->logs, &cursor, NULL, NULL, &l))
                        managed_log_free(l);
        m->logs = map_free(m->logs);
        manager_forget_dirs(&m->doomed);
        for (size_t i = 0; i < m->n_dirs; i++)
                dir_done(&m->dirs[i]);
        free(m->dirs);
        free(m->cluster_id);
        (void)pthread_mutex_destroy(&m->lock);
        free(m);
        return NULL;
}

static int add_dir(struct log_manager *m, char *path)
{
        struct managed_dir *grown = realloc(m->dirs, (m->n_dirs + 1) * sizeof(*grown)), *d;

        if (!grown)
                return -ENOMEM;
        m->dirs = grown;
        d = &m->dirs[m->n_dirs];
        *d = (struct managed_dir){.lock_fd = -1, .path = strdup(path)};
        if (!d->path)
                return -ENOMEM;
        m->n_dirs++;
        d->readers = dir_readers_new();
        d->writer = disk_queue_new("disk-write", 1);
        return d->readers && d->writer ? 0 : -ENOMEM;
}

/* log.dirs: paths separated by commas, blanks around them ignored. */
static int add_dirs(struct log_manager *m, const struct log_manager_options *o, char **ret_error)
{
        cleanup_with(freep) char *copy = strdup(o->log_dirs);
        char *rest = copy;
        int r = copy ? 0 : -ENOMEM;

        for (char *path; r == 0 && (path = strsep(&rest, ","));) {
                size_t n;

                path += strspn(path, " \t");
                n = strlen(path);
                while (n > 1 && strchr(" \t/", path[n - 1]))
                        path[--n] = '\0';
                if (n > 0)
                        r = add_dir(m, path);
        }
        for (size_t i = 0; r == 0 && i < m->n_dirs; i++)
                dir_readers_share_memory(m->dirs[i].readers, o->memory_limit_bytes, m->n_dirs);
        if (r == 0 && m->n_dirs == 0)
                r = manager_error(ret_error, -EINVAL, "log.dirs is empty; specify a directory");
        return r;
}

/* Its lock is ours then, and would be taken for another broker's. */
static const struct managed_dir *named_before(const struct log_manager *m, const struct managed_dir *d)
{
        struct stat st, other;

        if (stat(d->path, &st) < 0)
                return NULL; /* to lock it says why */
        for (const struct managed_dir *o = m->dirs; o < d; o++)
                if (stat(o->path, &other) == 0 && other.st_dev == st.st_dev && other.st_ino == st.st_ino)
                        return o;
        return NULL;
}

static int prepare_dir(struct log_manager *m, struct managed_dir *d, char **ret_error)
{
        const struct managed_dir *same;
        int r = fs_mkdir_p(d->path, 0755);

        if (r < 0)
                return manager_error(ret_error, r, "%s: %s", d->path, strerror(-r));
        same = named_before(m, d);
        if (same)
                return manager_error(ret_error, -EINVAL, "log.dirs lists the same directory twice: %s and %s",
                                     same->path, d->path);
        r = manager_lock_dir(d, ret_error);
        return r < 0 ? r : manager_check_meta(m, d, ret_error);
}

/* ProtectSystem=strict makes a healthy disk read-only for the unit. systemd sets INVOCATION_ID. */
static void explain_read_only(const struct managed_dir *d, char **error_text)
{
        if (!getenv("INVOCATION_ID"))
                return;
        free(*error_text);
        (void)manager_error(error_text, -EROFS,
                            "%s: %s; if the disk is writable, allow the directory in the systemd unit: run "
                            "'install -d -o stepdown -g stepdown %s', then 'systemctl edit stepdown-broker' "
                            "and add the lines '[Service]' and 'ReadWritePaths=%s'",
                            d->path, strerror(EROFS), d->path, d->path);
}

static int prepare_dirs(struct log_manager *m, char **ret_error)
{
        int r = 0;

        for (size_t i = 0; r == 0 && i < m->n_dirs; i++) {
                r = prepare_dir(m, &m->dirs[i], ret_error);
                if (r == -EROFS)
                        explain_read_only(&m->dirs[i], ret_error);
                if (r < 0)
                        r = manager_fail_at_start(m, &m->dirs[i], r, ret_error);
        }
        /* All of them fit together: only now is anything written. */
        for (size_t i = 0; r == 0 && i < m->n_dirs; i++) {
                struct managed_dir *d = &m->dirs[i];

                if (atomic_load(&d->failed))
                        continue;
                r = manager_take_marker(d);
                if (r == 0 && d->meta_stale)
                        r = manager_write_meta(m, d);
                if (r < 0)
                        r = manager_fail_at_start(
                                m, d, manager_error(ret_error, r, "%s: %s", d->path, strerror(-r)),
                                ret_error);
        }
        return r;
}

static struct log_manager *manager_new(const struct log_manager_options *o, const char *cluster_id)
{
        struct log_manager *m = calloc(1, sizeof(*m));

        if (!m)
                return NULL;
        (void)pthread_mutex_init(&m->lock, NULL); /* cannot fail with default attributes */
        m->defaults = o->defaults;
        m->broker_id = o->broker_id;
        m->cluster_id = strdup(cluster_id ? cluster_id : "");
        m->logs = map_new();
        return m->cluster_id && m->logs ? m : log_manager_free(m);
}

int log_manager_open(const struct log_manager_options *o, const char *cluster_id, struct log_manager **ret,
                     char **ret_error)
{
        cleanup_with(log_manager_freep) struct log_manager *m = manager_new(o, cluster_id);
        char *error = NULL;
        int r;

        if (!m)
                return -ENOMEM;
        r = add_dirs(m, o, &error);
        if (r == 0)
                r = prepare_dirs(m, &error);
        if (r == 0)
                r = manager_load(m, o->recovery_threads, &error);
        if (r < 0) {
                if (!error)
                        (void)manager_error(&error, r, "%s: %s", o->log_dirs, strerror(-r));
                *ret_error = error;
                return r;
        }
        *ret = TAKE_PTR(m);
        return 0;
}

const char *log_manager_dir(const struct log_manager *m, size_t i)
{
        return i < m->n_dirs ? m->dirs[i].path : NULL;
}

const char *log_manager_cluster_id(const struct log_manager *m)
{
        return m->cluster_id;
}

int log_manager_set_cluster_id(struct log_manager *m, const char *cluster_id)
{
        char *copy;
        int r = 0;

        if (strcmp(m->cluster_id, cluster_id) == 0)
                return 0;
        if (m->cluster_id[0] != '\0')
                return -EEXIST;
        copy = strdup(cluster_id);
        if (!copy)
                return -ENOMEM;
        free(m->cluster_id);
        m->cluster_id = copy;
        for (size_t i = 0; r == 0 && i < m->n_dirs; i++)
                if (!atomic_load(&m->dirs[i].failed))
                        r = manager_write_meta(m, &m->dirs[i]);
        return r;
}

/* --- logs --- */

static struct managed_log *find(const struct log_manager *m, const char *topic, int32_t partition)
{
        char name[512];

        if (snprintf(name, sizeof(name), "%s-%d", topic, partition) >= (int)sizeof(name))
                return NULL;
        return map_get_str(m->logs, name);
}

/* NULL: all have failed, or are full. */
static struct managed_dir *emptiest(struct log_manager *m)
{
        struct managed_dir *best = NULL;

        for (size_t i = 0; i < m->n_dirs; i++)
                if (!atomic_load(&m->dirs[i].failed) && !m->dirs[i].full &&
                    (!best || m->dirs[i].n_partitions < best->n_partitions))
                        best = &m->dirs[i];
        return best;
}

static int create_in(struct log_manager *m, struct managed_dir *d, const char *topic, int32_t partition,
                     struct partition_log **ret)
{
        cleanup_with(managed_log_freep) struct managed_log *l = managed_log_new(d, topic, partition);
        char path[PATH_MAX];
        int r;

        if (!l)
                return -ENOMEM;
        l->continuity = (struct log_continuity){.epochs = MIN(d->history.n, 1), .damaged = true};
        r = manager_path(l->dir, l->name, NULL, path);
        if (r == 0)
                r = partition_log_open(path, &m->defaults, 0, false, &l->log);
        if (r < 0)
                return r;
        managed_log_attach(l);
        pthread_mutex_lock(&m->lock);
        r = map_put_str(m->logs, l->name, l);
        /* The directory may have failed since it was chosen, and its logs have been marked without this one.
         */
        if (atomic_load(&d->failed))
                atomic_store(&l->log->failed, true);
        pthread_mutex_unlock(&m->lock);
        if (r < 0)
                return r;
        l->dir->n_partitions++;
        *ret = l->log;
        l = NULL;
        return 0;
}

/* The disk of the emptiest directory may have failed since somebody has last written there, or be full, and
 * would be chosen again and again. */
static int create(struct log_manager *m, const char *topic, int32_t partition, struct partition_log **ret)
{
        struct managed_dir *d;
        int r = -EIO;

        if (!manager_topic_valid(topic) || partition < 0)
                return -EINVAL;
        for (size_t i = 0; i < m->n_dirs; i++)
                m->dirs[i].full = false;
        while (r < 0 && (d = emptiest(m))) {
                r = create_in(m, d, topic, partition, ret);
                d->full = fs_is_full(r);
                if (r == -EIO || r == -EROFS)
                        (void)!manager_fail_running(m, d, r); /* it is the disk's */
                else if (!d->full)
                        break;
        }
        return r;
}

int log_manager_get(struct log_manager *m, const char *topic, int32_t partition, bool create_it,
                    struct partition_log **ret)
{
        struct managed_log *l = find(m, topic, partition);

        if (!l)
                return create_it ? create(m, topic, partition, ret) : -ENOENT;
        *ret = l->log;
        return 0;
}

void log_manager_recreate(struct log_manager *m, const char *topic, int32_t partition)
{
        struct managed_dir *best = NULL;
        struct partition_log *l;

        for (struct managed_dir *d = m->dirs; d < m->dirs + m->n_dirs; d++)
                if (d->began_empty && !atomic_load(&d->failed) &&
                    (!best || d->n_partitions < best->n_partitions))
                        best = d;
        if (best && !find(m, topic, partition))
                (void)create_in(m, best, topic, partition, &l); /* log_manager_get() meets the error again */
}

int log_manager_delete(struct log_manager *m, const char *topic, int32_t partition)
{
        struct managed_log *l = find(m, topic, partition);
        char doomed[PATH_MAX];
        int r;

        if (!l)
                return -ENOENT;
        /* What is still there under its name is known, or the next attempt would take it for deleted, and a
         * new log of that name find it. */
        r = log_rename_deleted(l->log, doomed);
        if (r < 0)
                return r;
        pthread_mutex_lock(&m->lock);
        (void)map_remove_str(m->logs, l->name); /* it is @l */
        pthread_mutex_unlock(&m->lock);
        l->dir->n_partitions--;
        managed_log_free(l);
        return manager_doom_dir(m, doomed);
}

void log_manager_each(struct log_manager *m,
                      void (*fn)(const char *topic, int32_t partition, struct partition_log *l, void *ud),
                      void *userdata)
{
        size_t cursor = 0;
        void *value;

        while (map_next(m->logs, &cursor, NULL, NULL, &value)) {
                struct managed_log *l = value;

                fn(l->topic, l->partition, l->log, userdata);
        }
}

enum log_integrity log_manager_integrity(const struct log_manager *m, const char *topic, int32_t partition,
                                         int64_t in_sync_epoch)
{
        const struct managed_log *l = find(m, topic, partition);
        struct log_continuity continuity;

        if (!l)
                return LOG_DAMAGED;
        continuity = manager_continuity(l);
        return log_integrity_since(&l->dir->history, &continuity, in_sync_epoch);
}

bool log_manager_is_restored(const struct log_manager *m, const char *topic, int32_t partition,
                             int64_t in_sync_epoch)
{
        const struct managed_log *l = find(m, topic, partition);

        /* The directory's history says nothing about a log that was moved or copied there. */
        return l && !l->is_newcomer && epoch_history_skips(&l->dir->history, in_sync_epoch);
}

int log_manager_topic_id(const struct log_manager *m, const char *topic, int32_t partition, struct uuid *ret)
{
        const struct managed_log *l = find(m, topic, partition);

        return l ? partition_log_topic_id(l->log, ret) : -ENOENT;
}

int log_manager_set_topic_id(struct log_manager *m, const char *topic, int32_t partition,
                             const struct uuid *id)
{
        struct managed_log *l = find(m, topic, partition);

        return l ? partition_log_set_topic_id(l->log, id) : -ENOENT;
}

/* --- checkpoints --- */

int64_t log_manager_checkpointed_hw(const struct log_manager *m, const char *topic, int32_t partition)
{
        struct log_manager *locked = (struct log_manager *)m; /* only its mutex changes */
        const struct managed_log *l;
        int64_t hw;

        pthread_mutex_lock(&locked->lock);
        l = find(m, topic, partition);
        hw = l ? l->hw : 0;
        pthread_mutex_unlock(&locked->lock);
        return hw;
}

/* Checkpoints of the kinds whose bits are set, in every directory; the first error is returned. */
static int write_all(struct log_manager *m, unsigned kinds)
{
        int first = 0;

        for (size_t i = 0; i < m->n_dirs; i++) {
                struct managed_dir *d = &m->dirs[i];
                int r = 0;

                for (size_t kind = 0; r == 0 && kind < N_CHECKPOINTS && !atomic_load(&d->failed); kind++)
                        if (kinds & 1u << kind)
                                r = manager_write_checkpoint(m, d, (enum checkpoint_kind)kind);
                r = r < 0 ? manager_fail_running(m, d, r) : 0;
                first = first < 0 ? first : r;
        }
        return first;
}

static void note_checkpoints(struct log_manager *m)
{
        size_t cursor = 0;
        void *value;

        pthread_mutex_lock(&m->lock);
        while (map_next(m->logs, &cursor, NULL, NULL, &value))
                log_note_checkpoint(((struct managed_log *)value)->log);
        pthread_mutex_unlock(&m->lock);
}

/* A log that was cut has another start and recovery point, too: a start that believed the old ones would
 * delete what came since. All of them are written then, once for however many logs. */
int log_manager_write_hw_checkpoint(struct log_manager *m, const struct log_hw *hws, size_t n)
{
        int r;

        pthread_mutex_lock(&m->lock);
        for (size_t i = 0; i < n; i++) {
                struct managed_log *l = find(m, hws[i].topic, hws[i].partition);

                if (!l)
                        continue;
                l->hw = hws[i].hw;
                m->cut |= atomic_exchange(&l->log->cut, false);
        }
        pthread_mutex_unlock(&m->lock);
        if (!m->cut)
                return write_all(m, 1u << CHECKPOINT_HW);
        r = write_all(m, ALL_CHECKPOINTS);
        if (r < 0)
                return r;
        m->cut = false;
        note_checkpoints(m);
        return 0;
}

bool log_manager_has_cut(struct log_manager *m)
{
        size_t cursor = 0;
        void *value;
        bool cut;

        pthread_mutex_lock(&m->lock);
        cut = m->cut;
        while (!cut && map_next(m->logs, &cursor, NULL, NULL, &value))
                cut = atomic_load(&((struct managed_log *)value)->log->cut);
        pthread_mutex_unlock(&m->lock);
        return cut;
}

struct held_logs {
        struct partition_log **items; /* references */
        size_t n;
};

static void held_logs_donep(struct held_logs *h)
{
        for (size_t i = 0; i < h->n; i++)
                partition_log_unref(h->items[i]);
        free(h->items);
}

/* References to the logs that have something to be done at leisure. */
static int hold_rolled(struct log_manager *m, struct held_logs *ret)
{
        size_t cursor = 0;
        void *value;

        pthread_mutex_lock(&m->lock);
        ret->items = calloc(map_count(m->logs) + 1, sizeof(struct partition_log *));
        while (ret->items && map_next(m->logs, &cursor, NULL, NULL, &value)) {
                struct managed_log *l = value;

                if (partition_log_flush_wanted(l->log) || log_has_retired(l->log))
                        ret->items[ret->n++] = partition_log_ref(l->log);
        }
        pthread_mutex_unlock(&m->lock);
        return ret->items ? 0 : -ENOMEM;
}

/* Sealed segments are flushed (Kafka does so at each roll), so that the next start after a crash need not
 * read them; and the files of deleted ones unlinked. */
static int flush_rolled(struct log_manager *m)
{
        cleanup_with(held_logs_donep) struct held_logs rolled = {0};
        int r = hold_rolled(m, &rolled);

        for (size_t i = 0; r == 0 && i < rolled.n; i++) {
                struct partition_log *l = rolled.items[i];
                int flushed = partition_log_flush_wanted(l) ? partition_log_flush(l) : 0;

                if (flushed < 0) /* its recovery point stays */
                        slog_warning("log-flush-failed", "cannot flush a sealed segment; retrying",
                                     SL_STR("dir", l->dir), SL_ERR(flushed));
                (void)partition_log_reap(l); /* a number */
        }
        return r;
}

int log_manager_write_recovery_points(struct log_manager *m)
{
        struct doomed_dirs doomed = manager_take_doomed(m);
        int r;

        /* Their files first: on a full disk the checkpoints need the room. As long as a deleted log's
         * directory is there a start does not believe what the checkpoints say of a new log with its name. */
        for (size_t i = 0; i < doomed.n; i++)
                (void)!log_dir_empty(doomed.dirs[i]); /* an error comes again with the directory */
        r = flush_rolled(m);
        if (r == 0)
                r = write_all(m, ALL_CHECKPOINTS & ~(doomed.n > 0 ? 0 : 1u << CHECKPOINT_HW));
        if (r == 0)
                manager_remove_dirs(&doomed);
        for (size_t i = 0; r < 0 && i < doomed.n; i++)
                (void)!manager_doom_dir(m, doomed.dirs[i]); /* the next start finds it */
        manager_forget_dirs(&doomed);
        return r;
}

/* --- clean shutdown --- */

static size_t count_unsynced(struct log_manager *m, const struct managed_dir *d)
{
        size_t cursor = 0, n = 0;
        void *value;

        while (map_next(m->logs, &cursor, NULL, NULL, &value)) {
                const struct managed_log *l = value;

                n += l->dir == d && log_close_writes(l->log);
        }
        return n;
}

/* Close every log of @d; with @sync one by one, else the caller syncs the file system. Goes on after an
 * error, returns the first. */
static int close_logs(struct log_manager *m, const struct managed_dir *d, bool sync)
{
        size_t cursor = 0;
        void *value;
        int first = 0;

        while (map_next(m->logs, &cursor, NULL, NULL, &value)) {
                struct managed_log *l = value;
                int r;

                if (l->dir != d)
                        continue;
                r = partition_log_close(l->log);
                if (r == 0 && sync)
                        r = log_sync_closed(l->log);
                if (r < 0)
                        slog_error("log-close-failed",
                                   "this directory was not shut down cleanly; the next start will recover it",
                                   SL_STR("dir", d->path), SL_STR("log", l->name), SL_ERR(r));
                if (first == 0)
                        first = r;
        }
        return first;
}

static void mark_synced(struct log_manager *m, const struct managed_dir *d)
{
        size_t cursor = 0;
        void *value;

        while (map_next(m->logs, &cursor, NULL, NULL, &value)) {
                struct managed_log *l = value;

                if (l->dir == d)
                        log_mark_synced(l->log);
        }
}

/* Everything first, then the marker that says so. */
static int close_dir(struct log_manager *m, struct managed_dir *d)
{
        bool singly = count_unsynced(m, d) <= SYNC_SINGLY_MAX;
        char path[PATH_MAX];
        int r = atomic_load(&d->failed) ? -EIO : close_logs(m, d, singly);

        if (r < 0)
                return r;
        if (!singly && syncfs(d->lock_fd) < 0)
                return -errno;
        mark_synced(m, d);
        for (size_t kind = 0; r == 0 && kind < N_CHECKPOINTS; kind++)
                r = manager_write_checkpoint(m, d, (enum checkpoint_kind)kind);
        if (r == 0)
                r = manager_write_inventory(m, d);
        if (r == 0)
                r = manager_path(d, CLEAN_MARKER, NULL, path);
        return r < 0 ? r : fs_write_atomic(path, "", 0);
}

int log_manager_close_clean(struct log_manager *m)
{
        int first = 0;

        for (size_t i = 0; i < m->n_dirs; i++) {
                int r = close_dir(m, &m->dirs[i]);

                if (first == 0)
                        first = r;
        }
        log_manager_free(m);
        return first;
}
