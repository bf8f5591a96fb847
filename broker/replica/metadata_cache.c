/* Applying UpdateMetadata and the small look-ups. A reader-writer lock rather than snapshots: an update of
 * one partition would copy the map of them all. */
#include "replica/metadata_internal.h"

#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "wire/str_copy.h"
#include "wire/update_metadata.h"

bool topic_name_valid(struct wire_str name)
{
        static const char legal[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";

        if (name.len < 1 || name.len >= TOPIC_NAME_SIZE || wire_str_equal(name, ".") ||
            wire_str_equal(name, ".."))
                return false;
        for (int32_t i = 0; i < name.len; i++) {
                if (!name.data[i] || !strchr(legal, name.data[i]))
                        return false;
        }
        return true;
}

/* --- finding; the lock is held --- */

const struct metadata_broker *metadata_find_broker(const struct metadata_cache *m, int32_t id)
{
        for (int32_t i = 0; i < m->n_brokers; i++) {
                if (m->brokers[i].id == id)
                        return &m->brokers[i];
        }
        return NULL;
}

struct cached_topic *metadata_find_topic(const struct metadata_cache *m, struct wire_str name)
{
        return name.len > 0 ? map_get(m->topics, name.data, (size_t)name.len) : NULL;
}

/* Position of the first partition that is @partition or behind it. Partitions have consecutive numbers as a
 * rule, and then it is the number. */
static int32_t find_position(const struct cached_topic *t, int32_t partition)
{
        int32_t low = 0, high = t->n_partitions;

        if (partition < high && t->partitions[partition]->index == partition)
                return partition;
        if (high == 0 || t->partitions[high - 1]->index < partition)
                return high; /* they come in order */
        while (low < high) {
                int32_t middle = low + (high - low) / 2;

                if (t->partitions[middle]->index < partition)
                        low = middle + 1;
                else
                        high = middle;
        }
        return low;
}

const struct cached_partition *metadata_find_partition(const struct cached_topic *t, int32_t partition)
{
        int32_t at = partition < 0 ? t->n_partitions : find_position(t, partition);

        return at < t->n_partitions && t->partitions[at]->index == partition ? t->partitions[at] : NULL;
}

/* --- life --- */

static struct cached_topic *topic_free(struct cached_topic *t)
{
        if (!t)
                return NULL;
        for (int32_t i = 0; i < t->n_partitions; i++)
                free(t->partitions[i]);
        free(t->partitions);
        free(t);
        return NULL;
}
DEFINE_FREEP(struct cached_topic, topic_free)

struct metadata_cache *metadata_cache_free(struct metadata_cache *m)
{
        void *t;

        if (!m)
                return NULL;
        if (m->topics) {
                for (size_t c = 0; map_next(m->topics, &c, NULL, NULL, &t);)
                        (void)topic_free(t);
        }
        (void)map_free(m->topics);
        (void)map_free(m->topic_ids);
        free(m->brokers);
        free(m->listener);
        buf_done(&m->endpoints);
        buf_done(&m->suspect_endpoints);
        free(m->cluster_id);
        pthread_rwlock_destroy(&m->lock);
        free(m);
        return NULL;
}

int metadata_cache_new(const char *cluster_id, const char *listener, struct metadata_cache **ret)
{
        cleanup_with(metadata_cache_freep) struct metadata_cache *m = NULL;
        struct metadata_cache *fresh = calloc(1, sizeof(*fresh));
        int r;

        if (!fresh)
                return -ENOMEM;
        r = -pthread_rwlock_init(&fresh->lock, NULL);
        if (r < 0) {
                free(fresh);
                return r;
        }
        m = fresh;
        m->controller_id = -1;
        m->topics = map_new();
        m->topic_ids = map_new();
        m->listener = listener ? strdup(listener) : NULL;
        m->cluster_id = cluster_id ? strdup(cluster_id) : NULL;
        if (!m->topics || !m->topic_ids || (listener && !m->listener) || (cluster_id && !m->cluster_id))
                return -ENOMEM;
        *ret = TAKE_PTR(m);
        return 0;
}

void metadata_cache_set_cluster_id(struct metadata_cache *m, const char *cluster_id)
{
        char *copy = strdup(cluster_id);

        if (!copy)
                return; /* the old one is shown on */
        pthread_rwlock_wrlock(&m->lock);
        free(m->cluster_id);
        m->cluster_id = copy;
        pthread_rwlock_unlock(&m->lock);
}

/* --- applying --- */

static void set_endpoint(const struct metadata_cache *m, const struct update_metadata_request_live_broker *b,
                         int16_t version, struct metadata_broker *ret)
{
        const struct update_metadata_request_endpoint *e = NULL;

        if (version == 0) {
                wire_str_copy(ret->host, sizeof(ret->host), b->v0_host);
                ret->port = b->v0_port;
                return;
        }
        for (int32_t i = 0; i < b->endpoints.n; i++) {
                if (!e || (m->listener && wire_str_equal(b->endpoints.items[i].listener, m->listener)))
                        e = &b->endpoints.items[i];
        }
        if (e) {
                wire_str_copy(ret->host, sizeof(ret->host), e->host);
                ret->port = e->port;
                ret->several_listeners = b->endpoints.n > 1;
        }
}

static int compare_brokers(const void *a, const void *b)
{
        const struct metadata_broker *x = a, *y = b;

        return x->id < y->id ? -1 : x->id > y->id;
}

static int apply_endpoints(struct metadata_cache *m, const struct update_metadata_request *req)
{
        int r = 0;

        m->endpoints.len = 0;
        for (int32_t i = 0; i < req->live_brokers.n; i++) {
                const struct update_metadata_request_live_broker *b = &req->live_brokers.items[i];

                for (int32_t k = 0; r == 0 && k < b->endpoints.n; k++) {
                        struct cached_endpoint e = {.broker_id = b->id, .port = b->endpoints.items[k].port};

                        wire_str_copy(e.listener, sizeof(e.listener), b->endpoints.items[k].listener);
                        wire_str_copy(e.host, sizeof(e.host), b->endpoints.items[k].host);
                        r = buf_append(&m->endpoints, &e, sizeof(e));
                }
        }
        return r;
}

static int apply_brokers(struct metadata_cache *m, const struct update_metadata_request *req, int16_t version)
{
        int32_t n = MAX(req->live_brokers.n, 0);
        struct metadata_broker *brokers = calloc((size_t)n + 1, sizeof(*brokers));

        if (!brokers)
                return -ENOMEM;
        for (int32_t i = 0; i < n; i++) {
                const struct update_metadata_request_live_broker *b = &req->live_brokers.items[i];
                const struct metadata_broker *before = metadata_find_broker(m, b->id);

                brokers[i].id = b->id;
                brokers[i].is_stepdown = b->is_stepdown;
                brokers[i].is_after_0_8 = b->is_after_0_8;
                brokers[i].draining = b->draining;
                if (b->drained)
                        brokers[i].drained_ms =
                                before && before->drained_ms > 0 ? before->drained_ms : clock_mono_ms();
                wire_str_copy(brokers[i].rack, sizeof(brokers[i].rack), b->rack);
                set_endpoint(m, b, version, &brokers[i]);
        }
        qsort(brokers, (size_t)n, sizeof(*brokers), compare_brokers);
        free(m->brokers);
        m->brokers = brokers;
        m->n_brokers = n;
        return apply_endpoints(m, req);
}

static void copy_ids(int32_t **at, const int32_t *ids, int32_t n)
{
        if (n > 0)
                memcpy(*at, ids, (size_t)n * sizeof(int32_t));
        *at += n;
}

static struct cached_partition *partition_copy(const struct update_metadata_request_partition_state *s)
{
        int32_t n_replicas = MAX(s->replicas.n, 0), n_isr = MAX(s->isr.n, 0);
        int32_t n_offline = MAX(s->offline_replicas.n, 0);
        size_t n_ids = (size_t)n_replicas + (size_t)n_isr + (size_t)n_offline;
        struct cached_partition *p = malloc(sizeof(*p) + n_ids * sizeof(int32_t));
        int32_t *at;

        if (!p)
                return NULL;
        *p = (struct cached_partition){
                .index = s->partition_index,
                .leader = s->leader,
                .leader_epoch = s->leader_epoch,
                .controller_epoch = s->controller_epoch,
                .zk_version = s->zk_version,
                .n_replicas = n_replicas,
                .n_isr = n_isr,
                .n_offline = n_offline,
        };
        at = p->ids;
        copy_ids(&at, s->replicas.items, n_replicas);
        copy_ids(&at, s->isr.items, n_isr);
        copy_ids(&at, s->offline_replicas.items, n_offline);
        return p;
}

static int topic_new(struct metadata_cache *m, struct wire_str name, struct cached_topic **ret)
{
        cleanup_with(topic_freep) struct cached_topic *t = calloc(1, sizeof(*t) + (size_t)name.len + 1);
        int r;

        if (!t)
                return -ENOMEM;
        t->name_len = name.len;
        memcpy(t->name, name.data, (size_t)name.len);
        r = map_put(m->topics, t->name, (size_t)t->name_len, t);
        if (r < 0)
                return r;
        *ret = TAKE_PTR(t);
        return 0;
}

static int topic_set_id(struct metadata_cache *m, struct cached_topic *t, const struct uuid *id)
{
        if (uuid_is_zero(id) || uuid_equal(id, &t->id))
                return 0;
        t->id = *id;
        return map_set(m->topic_ids, id, sizeof(*id), t, NULL);
}

static int topic_reserve(struct cached_topic *t)
{
        int32_t capacity = MAX(t->capacity * 2, 4);
        struct cached_partition **p;

        if (t->n_partitions < t->capacity)
                return 0;
        p = reallocarray(t->partitions, (size_t)capacity, sizeof(struct cached_partition *));
        if (!p)
                return -ENOMEM;
        t->partitions = p;
        t->capacity = capacity;
        return 0;
}

/* The array holds what is known and not what could be: a number from outside must not size it. */
static void shift_partitions(struct cached_topic *t, int32_t from, int32_t by)
{
        memmove(&t->partitions[from + by], &t->partitions[from],
                (size_t)(t->n_partitions - from) * sizeof(struct cached_partition *));
        t->n_partitions += by;
}

static void forget_topic(struct metadata_cache *m, struct cached_topic *t)
{
        (void)map_remove(m->topics, t->name, (size_t)t->name_len);
        if (!uuid_is_zero(&t->id))
                (void)map_remove(m->topic_ids, &t->id, sizeof(t->id));
        (void)topic_free(t);
}

static void remove_partition(struct metadata_cache *m, struct cached_topic *t, int32_t index)
{
        int32_t at = find_position(t, index);

        if (at >= t->n_partitions || t->partitions[at]->index != index)
                return;
        free(t->partitions[at]);
        shift_partitions(t, at + 1, -1);
        if (t->n_partitions == 0)
                forget_topic(m, t);
}

static int put_partition(struct cached_topic *t, const struct update_metadata_request_partition_state *s)
{
        int32_t at = find_position(t, s->partition_index);
        struct cached_partition *p;
        int r;

        r = topic_reserve(t);
        if (r < 0)
                return r;
        p = partition_copy(s);
        if (!p)
                return -ENOMEM;
        if (at < t->n_partitions && t->partitions[at]->index == s->partition_index)
                free(t->partitions[at]);
        else
                shift_partitions(t, at, 1);
        t->partitions[at] = p;
        return 0;
}

static void note_progress(struct metadata_cache *m, const struct cached_partition *old,
                          const struct update_metadata_request_partition_state *s)
{
        bool same = old && old->n_replicas == s->replicas.n;

        for (int32_t i = 0; same && i < s->replicas.n; i++)
                same = old->ids[i] == s->replicas.items[i];
        m->progress.assignments_version += !same;
        m->progress.states_version++;
        m->progress.highest_leader_epoch = MAX(m->progress.highest_leader_epoch, s->leader_epoch);
}

static int apply_partition(struct metadata_cache *m, struct wire_str name, const struct uuid *id,
                           const struct update_metadata_request_partition_state *s)
{
        struct cached_topic *t = metadata_find_topic(m, name);
        /* A topic that was deleted and one made since under its name: what is said of one is not of the
         * other. */
        bool another = t && !uuid_is_zero(id) && !uuid_is_zero(&t->id) && !uuid_equal(id, &t->id);
        const struct cached_partition *old;
        uint64_t was_version;
        int r;

        if (name.len < 1 || s->partition_index < 0)
                return 0; /* nothing a client could ask for */
        old = t ? metadata_find_partition(t, s->partition_index) : NULL;
        was_version = m->progress.assignments_version;
        note_progress(m, another ? NULL : old, s);
        m->topics_version += !old || s->leader == LEADER_DELETED || !uuid_equal(id, &t->id);
        if (s->leader == LEADER_DELETED) {
                if (t && !another)
                        remove_partition(m, t, s->partition_index);
                return 0;
        }
        if (another) {
                forget_topic(m, t);
                t = NULL;
        }
        if (!t) {
                r = topic_new(m, name, &t);
                if (r < 0)
                        return r;
        }
        if (m->progress.assignments_version != was_version)
                t->assignments_version = m->progress.assignments_version;
        r = topic_set_id(m, t, id);
        return r < 0 ? r : put_partition(t, s);
}

static int apply_partitions(struct metadata_cache *m, const struct update_metadata_request *req)
{
        static const struct uuid no_id;
        int r = 0;

        for (int32_t i = 0; r == 0 && i < req->ungrouped_partition_states.n; i++)
                r = apply_partition(m, req->ungrouped_partition_states.items[i].topic_name, &no_id,
                                    &req->ungrouped_partition_states.items[i]);
        for (int32_t i = 0; r == 0 && i < req->topic_states.n; i++) {
                const struct update_metadata_request_topic_state *t = &req->topic_states.items[i];

                for (int32_t j = 0; r == 0 && j < t->partition_states.n; j++)
                        r = apply_partition(m, t->topic_name, &t->topic_id, &t->partition_states.items[j]);
        }
        return r;
}

static int64_t count_partitions(const struct update_metadata_request *req)
{
        int64_t n = req->ungrouped_partition_states.n;

        for (int32_t i = 0; i < req->topic_states.n; i++)
                n += req->topic_states.items[i].partition_states.n;
        return n;
}

int metadata_cache_apply(struct metadata_cache *m, const struct update_metadata_request *req, int16_t version)
{
        int64_t n = count_partitions(req);
        int r;

        pthread_rwlock_wrlock(&m->lock);
        m->controller_id = req->controller_id;
        r = apply_brokers(m, req, version);
        if (r == 0)
                r = apply_partitions(m, req);
        if (r == 0)
                filling_note_update(&m->filling, req->backlog, n, clock_mono_ms());
        metadata_review_suspect(m);
        pthread_rwlock_unlock(&m->lock);
        return r;
}

void metadata_cache_expect_topics(struct metadata_cache *m)
{
        pthread_rwlock_wrlock(&m->lock);
        m->filling.expects_topics = true;
        pthread_rwlock_unlock(&m->lock);
}

struct metadata_progress metadata_cache_progress(struct metadata_cache *m)
{
        struct metadata_progress progress;

        pthread_rwlock_rdlock(&m->lock);
        progress = m->progress;
        pthread_rwlock_unlock(&m->lock);
        return progress;
}

uint64_t metadata_cache_topics_version(struct metadata_cache *m)
{
        uint64_t version;

        pthread_rwlock_rdlock(&m->lock);
        version = m->topics_version;
        pthread_rwlock_unlock(&m->lock);
        return version;
}

int metadata_cache_each_topic(struct metadata_cache *m,
                              int (*fn)(struct wire_str name, const struct uuid *id, int32_t n_partitions,
                                        void *userdata),
                              void *userdata)
{
        int r = 0;

        pthread_rwlock_rdlock(&m->lock);
        map_for_each (struct cached_topic, t, m->topics)
                if (r >= 0)
                        r = fn((struct wire_str){t->name, t->name_len}, &t->id, t->n_partitions, userdata);
        pthread_rwlock_unlock(&m->lock);
        return r;
}

uint64_t metadata_cache_each_reassigned(struct metadata_cache *m, uint64_t since,
                                        void (*fn)(const char *topic, void *userdata), void *userdata)
{
        uint64_t version;

        pthread_rwlock_rdlock(&m->lock);
        version = m->progress.assignments_version;
        map_for_each (struct cached_topic, t, m->topics)
                if (t->assignments_version > since)
                        fn(t->name, userdata);
        pthread_rwlock_unlock(&m->lock);
        return version;
}

bool metadata_cache_is_filling(struct metadata_cache *m, int64_t now_ms)
{
        bool filling;

        pthread_rwlock_rdlock(&m->lock);
        filling = !filling_is_complete(&m->filling, now_ms);
        pthread_rwlock_unlock(&m->lock);
        return filling;
}

void metadata_cache_lead(struct metadata_cache *m, struct wire_str topic, int32_t partition, int32_t leader,
                         int32_t leader_epoch)
{
        struct cached_topic *t;
        int32_t at;

        pthread_rwlock_wrlock(&m->lock);
        t = metadata_find_topic(m, topic);
        at = t ? find_position(t, partition) : 0;
        if (t && at < t->n_partitions && t->partitions[at]->index == partition &&
            leader_epoch > t->partitions[at]->leader_epoch) {
                t->partitions[at]->leader = leader;
                t->partitions[at]->leader_epoch = leader_epoch;
        }
        pthread_rwlock_unlock(&m->lock);
}

/* --- look-ups --- */

bool metadata_cache_leader(struct metadata_cache *m, struct wire_str topic, int32_t partition,
                           struct metadata_leader *ret)
{
        const struct cached_topic *t;
        const struct cached_partition *p;
        const struct metadata_broker *b;

        pthread_rwlock_rdlock(&m->lock);
        t = metadata_find_topic(m, topic);
        p = t ? metadata_find_partition(t, partition) : NULL;
        if (p) {
                b = metadata_find_broker(m, p->leader);
                *ret = (struct metadata_leader){.leader_id = p->leader,
                                                .leader_epoch = p->leader_epoch,
                                                .n_replicas = p->n_replicas,
                                                .alive = b};
                if (b)
                        ret->broker = *b;
        }
        pthread_rwlock_unlock(&m->lock);
        return p;
}

int32_t metadata_cache_replica(struct metadata_cache *m, struct wire_str topic, int32_t partition,
                               int32_t index)
{
        const struct cached_topic *t;
        const struct cached_partition *p;
        int32_t id;

        pthread_rwlock_rdlock(&m->lock);
        t = metadata_find_topic(m, topic);
        p = t ? metadata_find_partition(t, partition) : NULL;
        id = p && index < p->n_replicas ? p->ids[index] : -1;
        pthread_rwlock_unlock(&m->lock);
        return id;
}

bool metadata_cache_broker(struct metadata_cache *m, int32_t id, struct metadata_broker *ret)
{
        const struct metadata_broker *b;

        pthread_rwlock_rdlock(&m->lock);
        b = metadata_find_broker(m, id);
        if (b)
                *ret = *b;
        pthread_rwlock_unlock(&m->lock);
        return b;
}

bool metadata_cache_is_draining(struct metadata_cache *m, int32_t id)
{
        struct metadata_broker b;

        return metadata_cache_broker(m, id, &b) && b.draining;
}

int32_t metadata_cache_find_draining(struct metadata_cache *m)
{
        int32_t id = -1;

        pthread_rwlock_rdlock(&m->lock);
        for (int32_t i = 0; i < m->n_brokers; i++)
                if (m->brokers[i].draining)
                        id = m->brokers[i].id;
        pthread_rwlock_unlock(&m->lock);
        return id;
}

int32_t metadata_cache_brokers(struct metadata_cache *m, struct metadata_broker *ret, int32_t max)
{
        int32_t n;

        pthread_rwlock_rdlock(&m->lock);
        n = m->n_brokers;
        if (n > 0 && max > 0)
                memcpy(ret, m->brokers, (size_t)MIN(n, max) * sizeof(*ret));
        pthread_rwlock_unlock(&m->lock);
        return n;
}

int metadata_cache_rack(struct metadata_cache *m, struct wire_str rack, struct arena *a, const int32_t **ret,
                        int32_t *ret_n)
{
        int32_t *ids, n = 0;

        pthread_rwlock_rdlock(&m->lock);
        ids = arena_alloc(a, (size_t)m->n_brokers + 1, sizeof(*ids));
        for (int32_t i = 0; ids && i < m->n_brokers; i++)
                if (!m->brokers[i].draining && wire_str_equal(rack, m->brokers[i].rack))
                        ids[n++] = m->brokers[i].id;
        pthread_rwlock_unlock(&m->lock);
        if (!ids)
                return -ENOMEM;
        *ret = ids;
        *ret_n = n;
        return 0;
}

bool metadata_cache_endpoint(struct metadata_cache *m, int32_t id, const char *listener, struct arena *a,
                             struct wire_str *ret_host, int32_t *ret_port)
{
        const char *host = NULL;

        pthread_rwlock_rdlock(&m->lock);
        for (size_t i = 0; !host && i < m->endpoints.len / sizeof(struct cached_endpoint); i++) {
                const struct cached_endpoint *e = (struct cached_endpoint *)m->endpoints.data + i;

                if (e->broker_id == id && strcmp(e->listener, listener) == 0) {
                        host = arena_strndup(a, e->host, strlen(e->host));
                        *ret_port = e->port;
                }
        }
        pthread_rwlock_unlock(&m->lock);
        *ret_host = wire_str(host);
        return host;
}

int32_t metadata_cache_controller_id(struct metadata_cache *m)
{
        int32_t id;

        pthread_rwlock_rdlock(&m->lock);
        id = m->controller_id;
        pthread_rwlock_unlock(&m->lock);
        return id;
}

bool metadata_cache_controller(struct metadata_cache *m, struct metadata_broker *ret)
{
        return metadata_cache_broker(m, metadata_cache_controller_id(m), ret);
}

void metadata_cache_retain(struct metadata_cache *m, const struct map *names)
{
        pthread_rwlock_wrlock(&m->lock);
        map_for_each (struct cached_topic, t, m->topics)
                if (!map_get(names, t->name, (size_t)t->name_len))
                        forget_topic(m, t);
        m->topics_version++;
        pthread_rwlock_unlock(&m->lock);
}

bool metadata_cache_topic_id(struct metadata_cache *m, struct wire_str topic, struct uuid *ret)
{
        const struct cached_topic *t;

        pthread_rwlock_rdlock(&m->lock);
        t = metadata_find_topic(m, topic);
        if (t)
                *ret = t->id;
        pthread_rwlock_unlock(&m->lock);
        return t;
}

bool metadata_cache_topic_name(struct metadata_cache *m, const struct uuid *id, char ret[TOPIC_NAME_SIZE])
{
        const struct cached_topic *t;

        pthread_rwlock_rdlock(&m->lock);
        t = map_get(m->topic_ids, id, sizeof(*id));
        if (t)
                wire_str_copy(ret, TOPIC_NAME_SIZE, (struct wire_str){.data = t->name, .len = t->name_len});
        pthread_rwlock_unlock(&m->lock);
        return t;
}

int32_t metadata_cache_partition_count(struct metadata_cache *m, struct wire_str topic)
{
        const struct cached_topic *t;
        int32_t n;

        pthread_rwlock_rdlock(&m->lock);
        t = metadata_find_topic(m, topic);
        n = t ? t->n_partitions : -1;
        pthread_rwlock_unlock(&m->lock);
        return n;
}

static void each_locked(struct metadata_cache *m,
                        void (*fn)(const struct metadata_partition *p, void *userdata), void *userdata)
{
        void *value;

        for (size_t c = 0; map_next(m->topics, &c, NULL, NULL, &value);) {
                const struct cached_topic *t = value;

                for (int32_t i = 0; i < t->n_partitions; i++) {
                        const struct cached_partition *p = t->partitions[i];

                        fn(
                                &(struct metadata_partition){
                                        .topic = t->name,
                                        .topic_id = t->id,
                                        .partition = p->index,
                                        .leader_id = p->leader,
                                        .leader_epoch = p->leader_epoch,
                                        .controller_epoch = p->controller_epoch,
                                        .partition_epoch = p->zk_version,
                                        .replicas = p->ids,
                                        .isr = p->ids + p->n_replicas,
                                        .offline = p->ids + p->n_replicas + p->n_isr,
                                        .n_replicas = p->n_replicas,
                                        .n_isr = p->n_isr,
                                        .n_offline = p->n_offline,
                                },
                                userdata);
                }
        }
}

void metadata_cache_each(struct metadata_cache *m,
                         void (*fn)(const struct metadata_partition *p, void *userdata), void *userdata)
{
        pthread_rwlock_rdlock(&m->lock);
        each_locked(m, fn, userdata);
        pthread_rwlock_unlock(&m->lock);
}

static void count_partition(const struct metadata_partition *p, void *userdata)
{
        struct metadata_counts *c = userdata;

        c->partitions++;
        c->leaderless += p->leader_id < 0;
        c->under_replicated += p->n_isr < p->n_replicas;
}

void metadata_cache_get_counts(struct metadata_cache *m, struct metadata_counts *ret)
{
        *ret = (struct metadata_counts){0};
        pthread_rwlock_rdlock(&m->lock);
        ret->brokers = m->n_brokers;
        ret->topics = (int32_t)map_count(m->topics);
        each_locked(m, count_partition, ret);
        pthread_rwlock_unlock(&m->lock);
}

bool metadata_cache_has_more_partitions(struct metadata_cache *m, size_t limit)
{
        size_t n = 0;
        void *value;

        pthread_rwlock_rdlock(&m->lock);
        for (size_t c = 0; n <= limit && map_next(m->topics, &c, NULL, NULL, &value);)
                n += (size_t)((const struct cached_topic *)value)->n_partitions;
        pthread_rwlock_unlock(&m->lock);
        return n > limit;
}
