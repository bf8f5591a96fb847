/* DescribeLogDirs: how large the replicas here are, by log directory, and how much room there is (KIP-113,
 * KIP-827). */
#include "replica/replica_internal.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>

#include "wire/describe_log_dirs.h"

struct row {
        const struct partition *p; /* of the snapshot */
        size_t dir;
        int64_t bytes, lag;
};

struct rows {
        struct row *items;
        size_t n;
};

/* Of log.dirs, by the folder of a log in it. */
static size_t dir_of(const struct replica_manager *m, const char *folder)
{
        const char *dir;

        for (size_t i = 0; (dir = log_manager_dir(m->logs, i)); i++) {
                size_t len = strlen(dir);

                if (strncmp(folder, dir, len) == 0 && folder[len] == '/' && !strchr(folder + len + 1, '/'))
                        return i;
        }
        return SIZE_MAX;
}

static bool measure(const struct replica_manager *m, struct partition *p, struct row *ret)
{
        bool known;

        pthread_mutex_lock(&p->lock);
        known = p->log != NULL;
        if (known)
                *ret = (struct row){.p = p,
                                    .dir = dir_of(m, partition_log_dir(p->log)),
                                    .bytes = partition_log_size_bytes(p->log),
                                    .lag = MAX(p->hw - partition_log_end_offset(p->log), INT64_C(0))};
        pthread_mutex_unlock(&p->lock);
        return known;
}

static int by_place(const void *a, const void *b)
{
        const struct row *x = a, *y = b;
        int c = (x->dir > y->dir) - (x->dir < y->dir);

        if (c == 0)
                c = strcmp(x->p->topic, y->p->topic);
        return c ? c : (x->p->index > y->p->index) - (x->p->index < y->p->index);
}

/* --- which were asked for --- */

static int wanted_keys(const struct describe_log_dirs_request *req, struct map **ret)
{
        uint8_t key[TOPIC_NAME_SIZE + sizeof(int32_t)];
        int r = 0;

        *ret = map_new();
        if (!*ret)
                return -ENOMEM;
        for (int32_t i = 0; r == 0 && i < req->topics.n; i++) {
                const struct describe_log_dirs_request_topic *t = &req->topics.items[i];
                size_t len = (size_t)MAX(t->topic.len, 0);

                if (len == 0 || len >= TOPIC_NAME_SIZE)
                        continue; /* there is no such topic */
                memcpy(key, t->topic.data, len);
                for (int32_t k = 0; r == 0 && k < t->partitions.n; k++) {
                        memcpy(key + len, &t->partitions.items[k], sizeof(int32_t));
                        r = map_put(*ret, key, len + sizeof(int32_t), *ret);
                        r = r == -EEXIST ? 0 : r;
                }
        }
        return r;
}

static bool is_wanted(const struct map *wanted, const struct partition *p)
{
        uint8_t key[TOPIC_NAME_SIZE + sizeof(int32_t)];
        size_t len = strlen(p->topic);

        if (!wanted)
                return true;
        memcpy(key, p->topic, len);
        memcpy(key + len, &p->index, sizeof(int32_t));
        return map_get(wanted, key, len + sizeof(int32_t)) != NULL;
}

static int collect(const struct replica_manager *m, const struct describe_log_dirs_request *req,
                   const struct replica_snapshot *s, struct arena *a, struct rows *ret)
{
        struct map *wanted = NULL;
        int r = req->topics.n < 0 ? 0 : wanted_keys(req, &wanted);

        ret->items = arena_alloc(a, s->n + 1, sizeof(*ret->items));
        if (r == 0 && !ret->items)
                r = -ENOMEM;
        for (size_t i = 0; r == 0 && i < s->n; i++)
                if (is_wanted(wanted, s->items[i]))
                        ret->n += measure(m, s->items[i], &ret->items[ret->n]);
        (void)map_free(wanted);
        if (r == 0)
                qsort(ret->items, ret->n, sizeof(*ret->items), by_place);
        return r;
}

/* --- the answer --- */

/* How many rows from @at on are of the same directory, and of the same topic if @topic. */
static size_t run(const struct rows *rows, size_t at, bool topic)
{
        size_t n = 0;

        while (at + n < rows->n && rows->items[at + n].dir == rows->items[at].dir &&
               (!topic || strcmp(rows->items[at + n].p->topic, rows->items[at].p->topic) == 0))
                n++;
        return n;
}

static int put_topic(const struct row *rows, size_t n, struct arena *a,
                     struct describe_log_dirs_response_topic *ret)
{
        ret->partitions.items = WIRE_NEW(a, describe_log_dirs_response_partition, n);
        if (!ret->partitions.items || replica_copy_str(a, wire_str(rows->p->topic), &ret->name) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++)
                ret->partitions.items[ret->partitions.n++] =
                        (struct describe_log_dirs_response_partition){.partition_index = rows[i].p->index,
                                                                      .partition_size = rows[i].bytes,
                                                                      .offset_lag = rows[i].lag};
        return 0;
}

static int put_topics(const struct rows *rows, size_t at, size_t n, struct arena *a,
                      struct describe_log_dirs_response_result *ret)
{
        size_t topics = 0;
        int r = 0;

        for (size_t i = at; i < at + n; i += run(rows, i, true))
                topics++;
        ret->topics.items = WIRE_NEW(a, describe_log_dirs_response_topic, topics);
        if (!ret->topics.items)
                return -ENOMEM;
        for (size_t i = at, k; r == 0 && i < at + n; i += k) {
                k = run(rows, i, true);
                r = put_topic(&rows->items[i], k, a, &ret->topics.items[ret->topics.n++]);
        }
        return r;
}

/* Names it by its absolute path, and says what its volume holds. */
static int put_dir(const char *dir, bool failed, struct arena *a,
                   struct describe_log_dirs_response_result *ret)
{
        cleanup_with(freep) char *absolute = realpath(dir, NULL);
        struct statvfs v;

        if (failed || statvfs(dir, &v) < 0) {
                ret->error_code = KAFKA_STORAGE_ERROR;
        } else {
                ret->total_bytes = (int64_t)(v.f_blocks * v.f_frsize);
                ret->usable_bytes = (int64_t)(v.f_bavail * v.f_frsize);
        }
        return replica_copy_str(a, wire_str(absolute ? absolute : dir), &ret->log_dir);
}

int replica_manager_describe_log_dirs(struct replica_manager *m, const struct describe_log_dirs_request *req,
                                      struct arena *a, struct describe_log_dirs_response *ret)
{
        struct replica_snapshot s;
        struct rows rows = {0};
        size_t n_dirs = 0, at = 0;
        int r;

        while (log_manager_dir(m->logs, n_dirs))
                n_dirs++;
        wire_init(&describe_log_dirs_response_wire, ret);
        ret->results.items = WIRE_NEW(a, describe_log_dirs_response_result, n_dirs);
        if (!ret->results.items)
                return -ENOMEM;
        r = replica_snapshot(m, &s);
        if (r < 0)
                return r;
        r = collect(m, req, &s, a, &rows);
        for (size_t i = 0; r == 0 && i < n_dirs; i++) {
                struct describe_log_dirs_response_result *dir = &ret->results.items[ret->results.n++];
                size_t n = at < rows.n && rows.items[at].dir == i ? run(&rows, at, false) : 0;

                r = put_dir(log_manager_dir(m->logs, i), log_manager_dir_failed(m->logs, i), a, dir);
                if (r == 0)
                        r = put_topics(&rows, at, n, a, dir);
                at += n;
        }
        replica_snapshot_free(&s);
        return r;
}

/* By the name that DescribeLogDirs gives it, or the configured one. */
static size_t find_dir(const struct replica_manager *m, struct wire_str name)
{
        const char *dir;

        for (size_t i = 0; (dir = log_manager_dir(m->logs, i)); i++) {
                cleanup_with(freep) char *absolute = wire_str_equal(name, dir) ? NULL : realpath(dir, NULL);

                if (wire_str_equal(name, absolute ? absolute : dir))
                        return i;
        }
        return SIZE_MAX;
}

int16_t replica_manager_check_log_dir(struct replica_manager *m, struct wire_str topic, int32_t partition,
                                      struct wire_str dir)
{
        cleanup_with(partition_unrefp) struct partition *p = replica_find(m, topic, partition);
        size_t wanted = find_dir(m, dir);
        struct row row;

        if (wanted == SIZE_MAX)
                return KAFKA_LOG_DIR_NOT_FOUND;
        if (log_manager_dir_failed(m->logs, wanted))
                return KAFKA_STORAGE_ERROR;
        if (!p) /* Kafka's tool retries until a reassignment has created the replica */
                return replica_missing_error(m, topic, partition) == KAFKA_UNKNOWN_TOPIC_OR_PARTITION
                               ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION
                               : KAFKA_REPLICA_NOT_AVAILABLE;
        if (!measure(m, p, &row))
                return KAFKA_STORAGE_ERROR;
        return row.dir == wanted ? KAFKA_NONE : KAFKA_INVALID_REQUEST;
}
