/* Routes requests, notifications and timers to the hosts. */
#include "group/coordinator.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>

#include "base/clock.h"
#include "group/group.h"
#include "group/group_metrics.h"
#include "group/host.h"
#include "replica/metadata_cache.h"
#include "wire/internal_topics.h"
#include "wire/list_groups.h"

#define POLL_MS 250 /* for deadlines of held replies, and for the end of fencing, which nobody announces */

struct group_coordinator {
        struct replica_manager *replicas;
        struct metadata_cache *metadata;
        struct loop *loop;
        struct loop_timer *timer;
        int64_t timer_ms, next_expiry_ms;
        struct group_env env;
        struct map *hosts; /* by partition */
        _Atomic int32_t n_partitions;

        pthread_mutex_t lock;
        struct buf changed; /* lock: partition numbers; the task is posted while it is not empty */
        struct loop_task changed_task;
};

static int add_topic(struct wire_str name, const struct uuid *id, int32_t n_partitions, void *catalog)
{
        return catalog_add(catalog, &(struct catalog_topic){name, *id, n_partitions});
}

static int forget_deleted_topics(struct group_coordinator *c, const struct catalog *now)
{
        cleanup_with(map_freep) struct map *deleted = map_new();

        if (!deleted)
                return -ENOMEM;
        map_for_each (struct catalog_topic, before, c->env.catalog->by_name) {
                const struct catalog_topic *t = catalog_find(now, before->name);
                bool survives = t && (uuid_equal(&t->id, &before->id) || uuid_is_zero(&before->id));

                if (!survives && map_put_str(deleted, before->name.data, before) < 0)
                        return -ENOMEM;
        }
        map_for_each (struct host, h, c->hosts)
                if (map_count(deleted) > 0 && h->state == HOST_ACTIVE) {
                        shard_forget_topics(h->shard, deleted);
                        host_flush(h);
                }
        return 0;
}

/* With a partial catalog, groups would rebalance away from topics that this broker has yet to hear of. */
static void update_catalog(struct group_coordinator *c)
{
        cleanup_with(catalog_freep) struct catalog *next = NULL;
        uint64_t version = metadata_cache_topics_version(c->metadata) + 1;

        if (map_count(c->hosts) == 0) {
                c->env.catalog = catalog_free(c->env.catalog);
                return;
        }
        if (c->env.catalog ? c->env.catalog->version == version
                           : metadata_cache_is_filling(c->metadata, c->env.now_ms))
                return;
        next = catalog_new(version);
        if (!next || metadata_cache_each_topic(c->metadata, add_topic, next) < 0 ||
            (c->env.catalog && forget_deleted_topics(c, next) < 0))
                return; /* the next event tries again */
        catalog_free(c->env.catalog);
        c->env.catalog = TAKE_PTR(next);
}

static void begin_event(struct group_coordinator *c)
{
        c->env.now_ms = clock_mono_ms();
        c->env.real_ms = clock_real_ms();
        update_catalog(c);
}

static void end_event(struct group_coordinator *c)
{
        int64_t now_ms = c->env.now_ms, due_ms = MIN(timer_wheel_next_ms(&c->env.timers), c->next_expiry_ms);
        int32_t loading = 0;

        if (!c->env.catalog)
                update_catalog(c);
        map_for_each (struct host, h, c->hosts) {
                loading += h->state != HOST_ACTIVE;
                if (h->state == HOST_LOADING && c->env.catalog)
                        due_ms = now_ms;
                else if (h->state != HOST_ACTIVE || !list_empty(&h->held))
                        due_ms = MIN(due_ms, now_ms + POLL_MS);
        }
        group_metrics_publish(&c->env, loading);
        if (loop_timer_armed(c->timer) && c->timer_ms <= due_ms)
                return;
        c->timer_ms = due_ms;
        loop_timer_arm(c->timer, MAX(due_ms - now_ms, INT64_C(0)), 0);
}

/* The up-to-date host of a partition; NULL if this broker does not lead it. */
static struct host *find_host(struct group_coordinator *c, int32_t partition)
{
        struct host *h = map_get_int(c->hosts, partition);
        struct internal_log *log;

        if (h && host_refresh(h))
                return h;
        host_free(map_remove_int(c->hosts, partition));
        if (internal_log_open(c->replicas, OFFSETS_TOPIC, partition, &log) < 0)
                return NULL;
        h = host_new(&c->env, partition, log);
        return h && host_refresh(h) && map_put_int(c->hosts, partition, h) == 0 ? h : host_free(h);
}

static int on_timer(struct loop *l, void *userdata)
{
        struct group_coordinator *c = userdata;
        bool expire;

        (void)l;
        begin_event(c);
        expire = c->env.now_ms >= c->next_expiry_ms;
        if (expire)
                c->next_expiry_ms = c->env.now_ms + c->env.options.retention_check_interval_ms;
        map_for_each (struct host, h, c->hosts) {
                if (!host_refresh(h))
                        continue; /* its notification removes it */
                if (h->state == HOST_LOADING && c->env.catalog) {
                        host_load(h);
                } else if (h->state == HOST_ACTIVE && expire) {
                        shard_expire(h->shard);
                        host_flush(h);
                }
        }
        for (struct shard *s; (s = shard_run_timer(&c->env));)
                host_flush(s->userdata);
        end_event(c);
        return 0;
}

static void on_changed(void *userdata)
{
        cleanup_with(buf_donep) struct buf changed = {0};
        struct group_coordinator *c = userdata;

        pthread_mutex_lock(&c->lock);
        changed = buf_take(&c->changed);
        pthread_mutex_unlock(&c->lock);
        begin_event(c);
        for (size_t i = 0; i < changed.len / sizeof(int32_t); i++)
                find_host(c, ((int32_t *)changed.data)[i]);
        end_event(c);
}

void group_coordinator_notify(struct group_coordinator *c, int32_t partition)
{
        pthread_mutex_lock(&c->lock);
        /* If this fails, the partition's next request notices the change. */
        if (buf_append(&c->changed, &partition, sizeof(partition)) == 0 &&
            c->changed.len == sizeof(partition))
                loop_post_task(c->loop, &c->changed_task);
        pthread_mutex_unlock(&c->lock);
}

static void list_groups(struct group_coordinator *c, struct group_call *call)
{
        struct list_groups_response *res = call->response;

        res->groups.items = CALL_NEW(call, list_groups_response_group, (int32_t)c->env.n_groups);
        map_for_each (struct host, h, c->hosts) {
                if (h->state != HOST_ACTIVE)
                        res->error_code = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
                else if (!call->failed)
                        shard_list(h->shard, call);
        }
}

/* While the topic is deferred nothing can have been committed. Consumers with a group ID and assign() then
 * work as they do with the older brokers: they fetch no offset, and their commits fail without a retry. */
static int16_t error_without_host(struct group_coordinator *c, int32_t n_partitions, int16_t key)
{
        if (n_partitions > 0)
                return KAFKA_NOT_COORDINATOR;
        if (metadata_cache_partition_count(c->metadata, wire_str(OFFSETS_TOPIC)) > 0)
                return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
        if (n_partitions == OFFSETS_TOPIC_UNKNOWN)
                return KAFKA_NOT_COORDINATOR;
        return key == KEY_OFFSET_FETCH ? KAFKA_NONE : KAFKA_INVALID_REQUEST;
}

static void route(struct group_coordinator *c, struct group_part *p)
{
        int32_t n = group_coordinator_partitions(c);
        struct host *h = n > 0 ? find_host(c, internal_topic_partition_for(p->group_id, n)) : NULL;

        if (h && !p->call->failed)
                host_handle(h, p);
        else
                group_part_finish(p, error_without_host(c, n, p->call->key));
}

static void on_request(void *userdata)
{
        struct group_request *r = userdata;
        struct group_coordinator *c = r->coordinator;

        begin_event(c);
        r->unanswered = r->call.n_parts + 1;
        if (r->call.key == KEY_LIST_GROUPS)
                list_groups(c, &r->call);
        for (int32_t i = 0; i < r->call.n_parts; i++)
                if (r->call.parts[i].denied) {
                        group_part_refuse(&r->call.parts[i], KAFKA_GROUP_AUTHORIZATION_FAILED);
                        r->unanswered--;
                } else {
                        route(c, &r->call.parts[i]);
                }
        end_event(c);
        if (--r->unanswered == 0)
                r->done(r);
}

void group_coordinator_submit(struct group_coordinator *c, struct group_request *r)
{
        r->coordinator = c;
        r->task = (struct loop_task){.fn = on_request, .userdata = r};
        loop_post_task(c->loop, &r->task);
}

void group_coordinator_each(struct group_coordinator *c, void (*fn)(const struct group *g, void *userdata),
                            void *userdata)
{
        map_for_each (struct host, h, c->hosts)
                if (h->state == HOST_ACTIVE)
                        map_for_each (struct group, g, h->shard->groups)
                                fn(g, userdata);
}

void group_coordinator_set_partitions(struct group_coordinator *c, int32_t n)
{
        atomic_store(&c->n_partitions, n);
}

int32_t group_coordinator_partitions(const struct group_coordinator *c)
{
        return atomic_load(&c->n_partitions);
}

int group_coordinator_new(struct loop *loop, const struct group_options *o, struct replica_manager *replicas,
                          struct metadata_cache *metadata, struct group_coordinator **ret)
{
        struct group_coordinator *c = calloc(1, sizeof(*c));
        int r;

        if (!c)
                return -ENOMEM;
        c->replicas = replicas;
        c->metadata = metadata;
        c->loop = loop;
        c->env.options = *o;
        c->next_expiry_ms = clock_mono_ms() + o->retention_check_interval_ms;
        c->lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
        c->changed_task = (struct loop_task){.fn = on_changed, .userdata = c};
        c->hosts = map_new();
        timer_wheel_init(&c->env.timers, clock_mono_ms());
        r = c->hosts ? uuid_random(&c->env.next_member_id) : -ENOMEM;
        if (r == 0)
                r = loop_add_timer(loop, on_timer, c, &c->timer);
        if (r < 0) {
                group_coordinator_free(c);
                return r;
        }
        group_metrics_register();
        *ret = c;
        return 0;
}

struct group_coordinator *group_coordinator_free(struct group_coordinator *c)
{
        if (!c)
                return NULL;
        map_for_each (struct host, h, c->hosts)
                host_free(h);
        map_free(c->hosts);
        catalog_free(c->env.catalog);
        loop_timer_remove(c->timer);
        buf_done(&c->changed);
        pthread_mutex_destroy(&c->lock);
        free(c);
        return NULL;
}
