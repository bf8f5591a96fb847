/* Routes requests, notifications and timers to the hosts. */
#include "group/coordinator.h"

#include <errno.h>
#include <stdatomic.h>

#include "base/clock.h"
#include "group/group.h"
#include "group/group_metrics.h"
#include "group/host.h"
#include "group/successors.h"
#include "replica/metadata_cache.h"
#include "replica/replica_manager.h"
#include "wire/internal_topics.h"
#include "wire/list_groups.h"

struct group_coordinator {
        struct metadata_cache *metadata;
        struct loop_timer *timer;
        int64_t timer_ms, next_expiry_ms;
        _Atomic int64_t retention_minutes;
        struct group_env env;
        struct mixing_brokers mixing;
        struct internal_hosts hosts;
};

static int add_topic(struct wire_str name, const struct uuid *id, int32_t n_partitions, void *catalog)
{
        return catalog_add(catalog, &(struct catalog_topic){name, *id, n_partitions, 0});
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
        map_for_each (struct internal_host, h, c->hosts.by_partition)
                if (map_count(deleted) > 0 && h->state == HOST_ACTIVE) {
                        shard_forget_topics(h->shard, deleted);
                        group_host_flush(h);
                }
        return 0;
}

/* With a partial catalog, groups would rebalance away from topics that this broker has yet to hear of. */
static void update_catalog(struct group_coordinator *c)
{
        cleanup_with(catalog_freep) struct catalog *next = NULL;
        uint64_t version = metadata_cache_topics_version(c->metadata) + 1;

        if (map_count(c->hosts.by_partition) == 0) {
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
        if (c->env.catalog)
                catalog_inherit(next, c->env.catalog);
        catalog_free(c->env.catalog);
        c->env.catalog = TAKE_PTR(next);
}

static enum successors successors_of(const struct shard *s)
{
        struct group_coordinator *c = container_of(s->env, struct group_coordinator, env);
        const struct internal_host *h = s->userdata;

        return successors_judge(&c->mixing, c->metadata, h->partition, c->env.now_ms);
}

static void begin_event(struct group_coordinator *c)
{
        c->env.now_ms = c->hosts.now_ms = clock_mono_ms();
        c->env.real_ms = clock_retention_start_ms();
        c->env.doubt_ms = MAX(c->env.real_ms - clock_expiry_ms(), INT64_C(0));
        c->env.options.retention_minutes = c->retention_minutes;
        update_catalog(c);
}

static void end_event(struct group_coordinator *c)
{
        int64_t now_ms = c->env.now_ms, due_ms = MIN(timer_wheel_next_ms(&c->env.timers), c->next_expiry_ms);

        if (!c->env.catalog)
                update_catalog(c);
        due_ms = MIN(due_ms, internal_hosts_due_ms(&c->hosts, c->env.catalog));
        group_metrics_publish(&c->env, internal_hosts_count_loading(&c->hosts));
        if (loop_timer_armed(c->timer) && c->timer_ms <= due_ms)
                return;
        c->timer_ms = due_ms;
        loop_timer_arm(c->timer, MAX(due_ms - now_ms, INT64_C(0)), 0);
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
        internal_hosts_poll(&c->hosts, c->env.catalog);
        map_for_each (struct internal_host, h, c->hosts.by_partition)
                if (h->state == HOST_ACTIVE && expire) {
                        shard_expire(h->shard);
                        group_host_flush(h);
                }
        for (struct shard *s; (s = shard_run_timer(&c->env));)
                group_host_flush(s->userdata);
        end_event(c);
        return 0;
}

static void on_notified(void *hosts)
{
        struct group_coordinator *c = container_of(hosts, struct group_coordinator, hosts);

        begin_event(c);
        successors_observe(&c->mixing, c->metadata);
        internal_hosts_take_notices(&c->hosts);
        end_event(c);
}

static void list_groups(struct group_coordinator *c, struct group_call *call)
{
        struct list_groups_response *res = call->response;

        res->groups.items = CALL_NEW(call, list_groups_response_group, (int32_t)c->env.n_groups);
        map_for_each (struct internal_host, h, c->hosts.by_partition) {
                if (h->state != HOST_ACTIVE)
                        res->error_code = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
                else if (!call->failed)
                        shard_list(h->shard, call);
        }
}

static int16_t error_without_host(struct group_coordinator *c, int32_t n_partitions)
{
        bool awaits_count = n_partitions == PARTITIONS_UNKNOWN &&
                            metadata_cache_partition_count(c->metadata, wire_str(OFFSETS_TOPIC)) > 0;

        return awaits_count ? KAFKA_COORDINATOR_LOAD_IN_PROGRESS : KAFKA_NOT_COORDINATOR;
}

static void route(struct group_coordinator *c, struct group_part *p)
{
        int32_t n = c->hosts.n_partitions;
        struct internal_host *h =
                n > 0 ? internal_hosts_find(&c->hosts, internal_topic_partition_for(p->group_id, n)) : NULL;

        if (h && !p->call->failed)
                internal_host_submit(h, &p->wait);
        else
                group_part_finish(p, error_without_host(c, n));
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
        loop_post_task(c->hosts.loop, &r->task);
}

struct marker_request {
        struct group_request request;
        struct group_part part;
        struct marker_write *write;
        int16_t error;
};

/* The sender expects a partition leader's errors. */
static void on_marker_done(struct group_request *r)
{
        cleanup_with(freep) struct marker_request *m = container_of(r, struct marker_request, request);
        bool final = m->error == KAFKA_NONE || m->error == KAFKA_INVALID_PRODUCER_EPOCH ||
                     m->error == KAFKA_TRANSACTION_COORDINATOR_FENCED;

        if (m->error == KAFKA_NONE && !m->write->marker.commit)
                replica_manager_sync_marker(r->coordinator->hosts.replicas, m->write);
        else
                m->write->done(m->write, final ? m->error : KAFKA_NOT_LEADER_OR_FOLLOWER);
}

static void on_marker(void *userdata)
{
        struct marker_request *m = userdata;
        struct group_coordinator *c = m->request.coordinator;
        struct internal_host *h;

        begin_event(c);
        h = internal_hosts_find(&c->hosts, m->write->partition);
        if (h)
                internal_host_submit(h, &m->part.wait);
        else
                group_part_finish(&m->part, KAFKA_NOT_COORDINATOR);
        end_event(c);
}

void group_coordinator_write_marker(struct group_coordinator *c, struct marker_write *w)
{
        struct marker_request *m = malloc(sizeof(*m));

        if (!m) {
                w->done(w, KAFKA_REQUEST_TIMED_OUT);
                return;
        }
        *m = (struct marker_request){
                .request = {.call = {.key = KEY_WRITE_TXN_MARKERS, .request = w},
                            .done = on_marker_done,
                            .coordinator = c,
                            .task = {.fn = on_marker, .userdata = m},
                            .unanswered = 1},
                .part = {.call = &m->request.call, .error = &m->error},
                .write = w,
        };
        loop_post_task(c->hosts.loop, &m->request.task);
}

void group_coordinator_each(struct group_coordinator *c, void (*fn)(const struct group *g, void *userdata),
                            void *userdata)
{
        map_for_each (struct internal_host, h, c->hosts.by_partition)
                if (h->state == HOST_ACTIVE)
                        map_for_each (struct group, g, ((struct shard *)h->shard)->groups)
                                fn(g, userdata);
}

struct internal_hosts *group_coordinator_hosts(struct group_coordinator *c)
{
        return &c->hosts;
}

void group_coordinator_set_retention(struct group_coordinator *c, int64_t minutes)
{
        c->retention_minutes = minutes;
}

int group_coordinator_new(struct loop *loop, const struct group_options *o, struct replica_manager *replicas,
                          struct metadata_cache *metadata, struct group_coordinator **ret)
{
        struct group_coordinator *c = calloc(1, sizeof(*c));
        int r;

        if (!c)
                return -ENOMEM;
        c->metadata = metadata;
        c->env.options = *o;
        c->env.successors = successors_of;
        c->retention_minutes = o->retention_minutes;
        c->next_expiry_ms = clock_mono_ms() + o->retention_check_interval_ms;
        timer_wheel_init(&c->env.timers, clock_mono_ms());
        r = internal_hosts_init(&c->hosts, &group_host_ops, &c->env, replicas, loop, on_notified);
        if (r == 0)
                r = uuid_random(&c->env.next_member_id);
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
        internal_hosts_done(&c->hosts);
        catalog_free(c->env.catalog);
        successors_done(&c->mixing);
        loop_timer_remove(c->timer);
        free(c);
        return NULL;
}
