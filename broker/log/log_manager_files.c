/* The small files of a log directory: .lock, meta.properties, the clean-shutdown marker; and deleted logs. */
#include "log/log_manager_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "base/parse.h"
#include "base/slog.h"
#include "log/log_dir.h"
#include "log/meta_properties.h"

#define SMALL_FILE_MAX 65536

int manager_error(char **ret_error, int error, const char *fmt, ...)
{
        va_list ap;

        if (!ret_error)
                return error;
        va_start(ap, fmt);
        if (vasprintf(ret_error, fmt, ap) < 0)
                *ret_error = NULL;
        va_end(ap);
        return error;
}

int manager_path(const struct managed_dir *d, const char *name, const char *file, char out[4096])
{
        int n = snprintf(out, PATH_MAX, "%s/%s%s%s", d->path, name, file ? "/" : "", file ? file : "");

        return n < 0 || n >= PATH_MAX ? -ENAMETOOLONG : 0;
}

int manager_lock_dir(struct managed_dir *d, char **ret_error)
{
        char path[PATH_MAX];
        int r = manager_path(d, LOCK_FILE, NULL, path);

        if (r < 0)
                return r;
        d->lock_fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0644);
        if (d->lock_fd < 0)
                return manager_error(ret_error, -errno, "%s: %s", path, strerror(errno));
        /* Apache Kafka takes a record lock and older Stepdown brokers take flock(). Neither sees the other.
         */
        if (flock(d->lock_fd, LOCK_EX | LOCK_NB) == 0 &&
            fcntl(d->lock_fd, F_OFD_SETLK, &(struct flock){.l_type = F_WRLCK}) == 0)
                return 0;
        if (errno != EWOULDBLOCK && errno != EACCES)
                return manager_error(ret_error, -errno, "%s: %s", path, strerror(errno));
        return manager_error(ret_error, -EBUSY,
                             "%s is locked: another broker runs on this directory; stop that Stepdown or "
                             "Kafka process, or change log.dirs",
                             path);
}

/* --- meta.properties --- */

struct meta {
        int32_t version, broker_id;
        char cluster_id[256];
};

static int parse_property(char *line, struct meta *m)
{
        char *value = strchr(line, '=');

        if (line[0] == '#' || line[0] == '\0')
                return 0;
        if (!value)
                return -EBADMSG;
        *value++ = '\0';
        if (strcmp(line, "version") == 0)
                return parse_int32(value, 0, INT32_MAX, &m->version);
        if (strcmp(line, "broker.id") == 0)
                return parse_int32(value, 0, INT32_MAX, &m->broker_id);
        if (strcmp(line, "cluster.id") == 0) {
                if (strlen(value) >= sizeof(m->cluster_id))
                        return -EBADMSG;
                (void)snprintf(m->cluster_id, sizeof(m->cluster_id), "%s", value); /* it fits */
        }
        return 0; /* Kafka may have written more than we know */
}

/* -ENOENT: no file. */
static int read_meta(const char *path, struct meta *ret)
{
        cleanup_with(buf_donep) struct buf text = {0};
        struct meta m = {.version = -1, .broker_id = -1};
        char *rest;
        int r;

        buf_init(&text, 0);
        r = fs_read_file(path, SMALL_FILE_MAX, &text);
        if (r < 0)
                return r;
        if (!buf_cstr(&text))
                return -ENOMEM;
        rest = (char *)text.data;
        for (char *line; (line = strsep(&rest, "\n"));) {
                line[strcspn(line, "\r")] = '\0';
                r = parse_property(line, &m);
                if (r < 0)
                        return -EBADMSG;
        }
        *ret = m;
        return 0;
}

int32_t meta_properties_broker_id(const char *dir)
{
        char path[PATH_MAX];
        struct meta meta;

        (void)snprintf(path, sizeof(path), "%s/" META_FILE, dir);
        return read_meta(path, &meta) == 0 ? meta.broker_id : -1;
}

void meta_properties_cluster_id(const char *dir, char ret[256])
{
        struct meta meta = {0};
        char path[PATH_MAX];

        (void)snprintf(path, sizeof(path), "%s/" META_FILE, dir);
        (void)read_meta(path, &meta); /* it leaves `meta` unchanged if it fails */
        memcpy(ret, meta.cluster_id, sizeof(meta.cluster_id));
}

int manager_write_meta(const struct log_manager *m, const struct managed_dir *d)
{
        cleanup_with(buf_donep) struct buf text = {0};
        char path[PATH_MAX];
        int r = manager_path(d, META_FILE, NULL, path);

        buf_init(&text, 0);
        if (r == 0)
                r = buf_printf(&text, "#\n#\nversion=0\nbroker.id=%" PRId32 "\n", m->broker_id);
        if (r == 0 && m->cluster_id[0] != '\0')
                r = buf_printf(&text, "cluster.id=%s\n", m->cluster_id);
        return r < 0 ? r : fs_write_atomic(path, text.data, text.len);
}

static int compare_meta(const struct log_manager *m, const char *path, const struct meta *meta,
                        char **ret_error)
{
        if (meta->version != 0)
                return manager_error(ret_error, -EINVAL,
                                     "%s has version=%" PRId32
                                     ", only version=0 (ZooKeeper mode) is supported",
                                     path, meta->version);
        if (meta->broker_id != m->broker_id)
                return manager_error(ret_error, -EINVAL,
                                     "%s has broker.id=%" PRId32 ", but the configuration has %" PRId32
                                     ": set broker.id=%" PRId32
                                     ", or point log.dirs at this broker's own directory",
                                     path, meta->broker_id, m->broker_id, meta->broker_id);
        if (m->cluster_id[0] != '\0' && meta->cluster_id[0] != '\0' &&
            strcmp(m->cluster_id, meta->cluster_id) != 0)
                return manager_error(
                        ret_error, -EINVAL,
                        "%s has cluster.id=%s, but ZooKeeper has %s: the directory belongs to another "
                        "cluster; check zookeeper.connect, or point log.dirs at an empty directory",
                        path, meta->cluster_id, m->cluster_id);
        return 0;
}

int manager_check_meta(struct log_manager *m, struct managed_dir *d, char **ret_error)
{
        struct meta meta;
        char path[PATH_MAX];
        int r = manager_path(d, META_FILE, NULL, path);

        if (r == 0)
                r = read_meta(path, &meta);
        d->meta_stale = r == -ENOENT || (r == 0 && meta.cluster_id[0] == '\0');
        if (r == -ENOENT)
                return 0;
        if (r < 0)
                return manager_error(ret_error, r, "%s cannot be read: %s", path, strerror(-r));
        r = compare_meta(m, path, &meta, ret_error);
        if (r < 0 || m->cluster_id[0] != '\0' || meta.cluster_id[0] == '\0')
                return r;
        free(m->cluster_id);
        m->cluster_id = strdup(meta.cluster_id);
        return m->cluster_id ? 0 : -ENOMEM;
}

/* --- clean-shutdown marker --- */

int manager_take_marker(struct managed_dir *d)
{
        char path[PATH_MAX];
        struct stat st;
        int r = manager_path(d, CLEAN_MARKER, NULL, path);

        if (r < 0)
                return r;
        d->closed_by_kafka = stat(path, &st) == 0 && st.st_size > 0;
        d->clean = unlink(path) == 0;
        if (!d->clean)
                return errno == ENOENT ? 0 : -errno;
        /* Gone for good before anything is written: a marker that comes back after a crash would hide that
         * there is something to recover (KAFKA-10471). */
        return fs_sync_dir(d->path);
}

/* --- deleted logs --- */

int manager_doom_dir(struct log_manager *m, const char *path)
{
        char *copy = strdup(path), **grown = NULL;

        pthread_mutex_lock(&m->lock);
        if (copy)
                grown = realloc(m->doomed.dirs, (m->doomed.n + 1) * sizeof(*grown));
        if (grown) {
                m->doomed.dirs = grown;
                m->doomed.dirs[m->doomed.n++] = copy;
        }
        pthread_mutex_unlock(&m->lock);
        if (grown)
                return 0;
        free(copy);
        return log_dir_remove(path);
}

struct doomed_dirs manager_take_doomed(struct log_manager *m)
{
        struct doomed_dirs taken;

        pthread_mutex_lock(&m->lock);
        taken = m->doomed;
        m->doomed = (struct doomed_dirs){0};
        pthread_mutex_unlock(&m->lock);
        return taken;
}

void manager_remove_dirs(const struct doomed_dirs *doomed)
{
        for (size_t i = 0; i < doomed->n; i++) {
                int r = log_dir_remove(doomed->dirs[i]);

                if (r < 0)
                        slog_warning("log-delete-failed", "a deleted log's files remain until the next start",
                                     SL_STR("dir", doomed->dirs[i]), SL_ERR(r));
        }
}

void manager_forget_dirs(struct doomed_dirs *doomed)
{
        for (size_t i = 0; i < doomed->n; i++)
                free(doomed->dirs[i]);
        free(doomed->dirs);
        *doomed = (struct doomed_dirs){0};
}
