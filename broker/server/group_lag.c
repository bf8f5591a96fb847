#include "server/group_lag.h"

#include <errno.h>
#include <inttypes.h>

#include "base/clock.h"
#include "base/metrics.h"
#include "group/offsets.h"
#include "server/peers.h"
#include "server/server_internal.h"
#include "wire/list_offsets.h"

#define SERIES_MAX   10000
#define LATEST       (-1)
#define ABANDONED_MS (6 * INT64_C(3600000)) /* without members, as in the alert StepdownGroupFallsBehind */

struct topic_ends {
        struct wire_str name;
        int32_t n;
        struct {
                int32_t leader;
                int64_t offset; /* -1: unknown */
        } partitions[];
};

struct group_lag {
        struct server *server;
        struct loop_timer *timer;
        struct peers peers;
        /* The current round. */
        struct arena arena;
        struct map *topics, *leaders;
        int32_t n_waiting, n_series;
        bool with_members; /* which groups are being printed */
        struct buf lag_rows, member_rows;
        int64_t largest_lag; /* of the groups that are not abandoned; -1: none is known */
        size_t n_members;
};

METRIC_TABLE(lag_metric, "stepdown_group_lag",
             "Records between a group's committed offsets and the end of a topic");
METRIC_TABLE(members_metric, "stepdown_group_members", "Members of a group");

static void add_topic(struct group_lag *l, struct wire_str name)
{
        int32_t n = metadata_cache_partition_count(l->server->metadata, name);
        struct topic_ends *t =
                n > 0 ? arena_alloc(&l->arena, 1, sizeof(*t) + (size_t)n * sizeof(*t->partitions)) : NULL;
        struct metadata_leader leader;

        if (!t)
                return;
        t->name = wire_str(arena_strndup(&l->arena, name.data, (size_t)name.len));
        for (; t->n < n; t->n++) {
                t->partitions[t->n].offset = -1;
                t->partitions[t->n].leader = metadata_cache_leader(l->server->metadata, name, t->n, &leader)
                                                     ? leader.leader_id
                                                     : -1;
                (void)!map_put_int(l->leaders, t->partitions[t->n].leader, &t->partitions[t->n].leader);
        }
        /* After any failure the lag stays unknown. */
        if (t->name.data)
                (void)!map_put_str(l->topics, t->name.data, t);
}

static void collect_topics(const struct group *g, void *userdata)
{
        struct group_lag *l = userdata;

        for (int32_t i = 0; i < g->n_topics; i++)
                if (!find_named(l->topics, g->topics[i]->name))
                        add_topic(l, g->topics[i]->name);
}

/* -1 if any partition's end is unknown: a partial sum would hide lag. */
static int64_t lag_of(const struct group_lag *l, const struct group *g, const struct topic_offsets *offsets)
{
        const struct topic_ends *t = find_named(l->topics, offsets->name);
        int64_t lag = 0;

        for (int32_t i = 0; i < offsets->n; i++) {
                const struct committed *c = &offsets->items[i];

                if (offsets_is_obsolete(g, offsets->name, c))
                        return -1;
                if (!t || c->partition < 0 || c->partition >= t->n || t->partitions[c->partition].offset < 0)
                        return -1;
                if (c->offset >= 0)
                        lag += MAX(t->partitions[c->partition].offset - c->offset, INT64_C(0));
        }
        return lag;
}

static void print_group(const struct group *g, void *userdata)
{
        cleanup_with(buf_donep) struct buf label = {0};
        struct group_lag *l = userdata;

        if ((group_size(g) > 0) != l->with_members || l->n_series++ >= SERIES_MAX ||
            metrics_escape_label(g->id.data, (size_t)g->id.len, &label) < 0 || !buf_cstr(&label))
                return;
        (void)!buf_printf(&l->member_rows, "%s{group=\"%s\"} %zu\n", members_metric.name, label.data,
                          group_size(g));
        l->n_members += group_size(g);
        for (int32_t i = 0; i < g->n_topics; i++) {
                int64_t lag = lag_of(l, g, g->topics[i]);

                if (l->with_members || clock_real_ms() - g->changed_real_ms < ABANDONED_MS)
                        l->largest_lag = MAX(l->largest_lag, lag);
                if (lag >= 0 && l->n_series++ < SERIES_MAX)
                        (void)!buf_printf(&l->lag_rows, "%s{group=\"%s\",topic=\"%s\"} %" PRId64 "\n",
                                          lag_metric.name, label.data, g->topics[i]->name.data, lag);
        }
}

/* Groups with members come first, so that abandoned ones cannot crowd them out. */
static void publish(struct group_lag *l)
{
        struct buf largest_lag = {0}, all_members = {0};

        l->n_series = 0;
        l->n_members = 0;
        l->largest_lag = -1;
        l->with_members = true;
        group_coordinator_each(l->server->groups, print_group, l);
        l->with_members = false;
        group_coordinator_each(l->server->groups, print_group, l);
        if (l->largest_lag >= 0)
                (void)!buf_printf(&largest_lag, "%s %" PRId64 "\n", lag_metric.name, l->largest_lag);
        (void)!buf_printf(&all_members, "%s %zu\n", members_metric.name, l->n_members);
        metric_set_named_rows(&lag_metric, &l->lag_rows, &largest_lag);
        metric_set_named_rows(&members_metric, &l->member_rows, &all_members);
        map_clear(l->topics);
        map_clear(l->leaders);
        arena_done(&l->arena);
}

static void on_ends(int r, const void *response, struct arena *arena, void *userdata)
{
        const struct list_offsets_response *res = response;
        struct group_lag *l = userdata;

        (void)arena;
        for (int32_t i = 0; r == 0 && i < res->topics.n; i++) {
                struct topic_ends *t = find_named(l->topics, res->topics.items[i].name);

                for (int32_t k = 0; t && k < res->topics.items[i].partitions.n; k++) {
                        const struct list_offsets_response_partition *p =
                                &res->topics.items[i].partitions.items[k];

                        if (p->error_code == KAFKA_NONE && p->partition_index >= 0 &&
                            p->partition_index < t->n)
                                t->partitions[p->partition_index].offset = p->offset;
                }
        }
        if (--l->n_waiting == 0)
                publish(l);
}

static int ask_leader(struct group_lag *l, int32_t leader)
{
        cleanup_with(arena_donep) struct arena a = {0};
        struct list_offsets_request req = {
                .replica_id = -1,
                .topics.items = WIRE_NEW(&a, list_offsets_request_topic, map_count(l->topics))};

        map_for_each (struct topic_ends, t, l->topics) {
                struct list_offsets_request_topic topic = {
                        t->name, {WIRE_NEW(&a, list_offsets_request_partition, (size_t)t->n), 0}};

                if (!req.topics.items || !topic.partitions.items)
                        return -ENOMEM;
                for (int32_t i = 0; i < t->n; i++)
                        if (t->partitions[i].leader == leader)
                                topic.partitions.items[topic.partitions.n++] =
                                        (struct list_offsets_request_partition){i, -1, LATEST, 1};
                if (topic.partitions.n > 0)
                        req.topics.items[req.topics.n++] = topic;
        }
        return peers_request(&l->peers, leader, KEY_LIST_OFFSETS, 5, &req, on_ends, l);
}

static int on_timer(struct loop *loop, void *userdata)
{
        struct group_lag *l = userdata;

        (void)loop;
        if (l->n_waiting > 0)
                return 0;
        peers_close(&l->peers);
        group_coordinator_each(l->server->groups, collect_topics, l);
        map_for_each (int32_t, leader, l->leaders)
                l->n_waiting += ask_leader(l, *leader) == 0;
        if (l->n_waiting == 0)
                publish(l);
        return 0;
}

int group_lag_new(struct server *s, struct group_lag **ret)
{
        int64_t interval_ms = s->config->group_lag_interval_ms;
        struct group_lag *l = malloc(sizeof(*l));

        if (!l)
                return -ENOMEM;
        *l = (struct group_lag){.server = s,
                                .peers = {.loop = s->group_loop, .metadata = s->metadata},
                                .topics = map_new(),
                                .leaders = map_new()};
        if (!l->topics || !l->leaders || loop_add_timer(s->group_loop, on_timer, l, &l->timer) < 0) {
                group_lag_free(l);
                return -ENOMEM;
        }
        metrics_register(&lag_metric);
        metrics_register(&members_metric);
        if (interval_ms > 0)
                loop_timer_arm(l->timer, interval_ms, interval_ms);
        *ret = l;
        return 0;
}

struct group_lag *group_lag_free(struct group_lag *l)
{
        if (!l)
                return NULL;
        peers_close(&l->peers);
        loop_timer_remove(l->timer);
        map_free(l->topics);
        map_free(l->leaders);
        free(l);
        return NULL;
}
