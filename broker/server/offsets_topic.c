#include "server/offsets_topic.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/clock.h"
#include "server/peers.h"
#include "server/server_internal.h"
#include "wire/alter_partition_reassignments.h"
#include "wire/api_versions.h"
#include "wire/create_topics.h"
#include "wire/error.h"
#include "wire/incremental_alter_configs.h"
#include "wire/internal_topics.h"
#include "wire/metadata.h"
#include "zk/znode.h"

#define RETRY_MS           1000
#define REQUEST_TIMEOUT_MS 10000
#define RESOURCE_TOPIC     2

struct offsets_topic {
        struct server *server;
        struct loop_timer *timer;
        char segment_bytes[24];
        atomic_bool want_posted;
        struct loop_task want_task;
        bool wanted, needs_compaction;
        int64_t next_growth_ms;

        struct uuid id; /* of the topic whose partition count the coordinator has */
        bool reading;

        /* A round of ApiVersions requests precedes the creation. */
        struct peers peers;
        int32_t n_asked, n_waiting, n_capable, n_outdated;
};

static void retry_later(struct offsets_topic *t)
{
        if (!loop_timer_armed(t->timer))
                loop_timer_arm(t->timer, RETRY_MS, 0);
}

static bool exists(const struct offsets_topic *t)
{
        return metadata_cache_partition_count(t->server->metadata, wire_str(OFFSETS_TOPIC)) > 0;
}

/* Each caller repeats its request until it sees the effect. */
static void send_to_controller(struct offsets_topic *t, int16_t key, const void *body)
{
        (void)!controller_link_request(t->server->link, wire_api_find(key), 0, body, REQUEST_TIMEOUT_MS, NULL,
                                       NULL);
        retry_later(t);
}

static void create(struct offsets_topic *t)
{
        const struct broker_config *c = t->server->config;
        struct create_topics_request_config configs[] = {
                {wire_str("cleanup.policy"), wire_str("compact")},
                {wire_str("compression.type"), wire_str("producer")},
                {wire_str("segment.bytes"), wire_str(t->segment_bytes)},
        };
        struct create_topics_request_topic topic = {
                .name = wire_str(OFFSETS_TOPIC),
                .num_partitions = c->offsets_topic_num_partitions,
                .replication_factor = (int16_t)MIN(c->offsets_topic_replication_factor, t->n_asked),
                .configs = {configs, ARRAY_SIZE(configs)},
        };

        group_coordinator_set_partitions(t->server->groups, OFFSETS_TOPIC_UNKNOWN);
        server_auto_create(
                &(struct create_topics_request){.topics = {&topic, 1}, .timeout_ms = REQUEST_TIMEOUT_MS},
                t->server);
}

/* Once the topic exists, a broker without a coordinator stops serving consumers that use assign(). */
static void defer(struct offsets_topic *t)
{
        if (group_coordinator_partitions(t->server->groups) != OFFSETS_TOPIC_DEFERRED)
                slog_notice("groups-deferred",
                            "consumer groups become available when all brokers are upgraded",
                            SL_INT("outdated_brokers", t->n_outdated));
        group_coordinator_set_partitions(t->server->groups, OFFSETS_TOPIC_DEFERRED);
}

static void on_versions(int r, const void *response, struct arena *arena, void *userdata)
{
        const struct api_versions_response *res = response;
        struct offsets_topic *t = userdata;
        bool capable = false;

        (void)arena;
        for (int32_t i = 0; r == 0 && i < res->api_keys.n; i++)
                capable |= res->api_keys.items[i].api_key == KEY_SYNC_GROUP;
        t->n_capable += capable;
        t->n_outdated += r == 0 && !capable;
        if (--t->n_waiting > 0 || t->server->state >= SERVER_STOPPING)
                return;
        retry_later(t);
        if (!exists(t) && t->n_capable == t->n_asked)
                create(t);
        else if (!exists(t) && t->n_outdated > 0)
                defer(t);
}

static void ask_versions(struct offsets_topic *t, const struct metadata_response *m)
{
        t->n_asked = m->brokers.n;
        t->n_capable = t->n_outdated = 0;
        for (int32_t i = 0; i < m->brokers.n; i++)
                t->n_waiting += peers_request(&t->peers, m->brokers.items[i].node_id, KEY_API_VERSIONS, 0,
                                              &(struct api_versions_request){0}, on_versions, t) == 0;
        retry_later(t);
}

static void on_assignment(const struct zk_result *res, void *userdata)
{
        cleanup_with(znode_topic_done) struct znode_topic z = {0};
        struct offsets_topic *t = userdata;

        t->reading = false;
        if (t->server->state >= SERVER_STOPPING)
                return;
        retry_later(t);
        if (res->r < 0 || znode_topic_decode(res->data, res->data_len, &z) < 0 || !exists(t))
                return;
        if (uuid_is_zero(&z.id) || uuid_equal(&z.id, &t->id))
                group_coordinator_set_partitions(t->server->groups, (int32_t)z.n_partitions);
}

/* The count comes from ZooKeeper. Metadata can list only some of a topic's partitions for a moment, and with
 * a wrong count a group's offsets would be stored where nobody looks for them. */
static void track_partition_count(struct offsets_topic *t)
{
        struct server *s = t->server;
        int32_t listed = metadata_cache_partition_count(s->metadata, wire_str(OFFSETS_TOPIC));
        int32_t known = group_coordinator_partitions(s->groups);
        char path[ZNODE_PATH_SIZE];
        struct uuid id = {0};

        (void)metadata_cache_topic_id(s->metadata, wire_str(OFFSETS_TOPIC), &id);
        if (listed > 0 ? listed <= known && uuid_equal(&id, &t->id) : known <= 0)
                return;
        t->id = id;
        t->wanted = false;
        group_coordinator_set_partitions(s->groups, OFFSETS_TOPIC_UNKNOWN);
        znode_path_topic(OFFSETS_TOPIC, path);
        if (listed > 0 && !t->reading)
                t->reading = zk_get(s->zk, s->control_loop, path, NULL, on_assignment, t) == 0;
        retry_later(t);
}

static void enable_compaction(struct offsets_topic *t)
{
        struct incremental_alter_configs_request_config configs[] = {
                {.name = wire_str("cleanup.policy"), .value = wire_str("compact")},
                {.name = wire_str("segment.bytes"), .value = wire_str(t->segment_bytes)},
        };
        struct incremental_alter_configs_request_resource topic = {
                RESOURCE_TOPIC, wire_str(OFFSETS_TOPIC), {configs, ARRAY_SIZE(configs)}};

        send_to_controller(t, KEY_INCREMENTAL_ALTER_CONFIGS,
                           &(struct incremental_alter_configs_request){.resources = {&topic, 1}});
}

/* Rotating by partition spreads the new replicas, and the preferred leaders. */
static void choose_replicas(const struct metadata_response *m, const struct metadata_response_partition *p,
                            int32_t *ids, int32_t factor)
{
        int32_t n = p->replica_nodes.n, preferred;

        memcpy(ids, p->replica_nodes.items, (size_t)n * sizeof(*ids));
        for (int32_t i = p->partition_index; n < factor; i++)
                if (!ids_contain(ids, n, m->brokers.items[i % m->brokers.n].node_id))
                        ids[n++] = m->brokers.items[i % m->brokers.n].node_id;
        preferred = ids[p->partition_index % factor];
        ids[p->partition_index % factor] = ids[0];
        ids[0] = preferred;
}

/* A client may arrive while only the first broker of a cluster is up (KAFKA-3959). */
static void add_replicas(struct offsets_topic *t, const struct metadata_response *m, struct arena *a)
{
        const struct metadata_response_topic *current = &m->topics.items[0];
        int32_t factor = MIN(t->server->config->offsets_topic_replication_factor, m->brokers.n);
        struct alter_partition_reassignments_request_topic topic = {
                wire_str(OFFSETS_TOPIC),
                {WIRE_NEW(a, alter_partition_reassignments_request_partition, (size_t)current->partitions.n),
                 0}};

        for (int32_t i = 0; topic.partitions.items && i < current->partitions.n; i++) {
                const struct metadata_response_partition *p = &current->partitions.items[i];
                int32_t *ids = p->leader_id >= 0 && p->replica_nodes.n < factor
                                       ? arena_alloc(a, (size_t)factor, sizeof(*ids))
                                       : NULL;

                if (!ids)
                        continue;
                choose_replicas(m, p, ids, factor);
                topic.partitions.items[topic.partitions.n++] =
                        (struct alter_partition_reassignments_request_partition){p->partition_index,
                                                                                 {ids, factor}};
        }
        if (topic.partitions.n == 0)
                return;
        retry_later(t);
        if (clock_mono_ms() < t->next_growth_ms)
                return;
        t->next_growth_ms = clock_mono_ms() + REQUEST_TIMEOUT_MS;
        slog_notice("offsets-topic-growing",
                    "adding replicas to __consumer_offsets, up to offsets.topic.replication.factor",
                    SL_INT("partitions", topic.partitions.n), SL_INT("replicas", factor));
        send_to_controller(
                t, KEY_ALTER_PARTITION_REASSIGNMENTS,
                &(struct alter_partition_reassignments_request){REQUEST_TIMEOUT_MS, true, {&topic, 1}});
}

static int on_timer(struct loop *l, void *userdata)
{
        cleanup_with(arena_donep) struct arena a = {0};
        struct offsets_topic *t = userdata;
        struct server *s = t->server;
        struct metadata_request_topic name = {.name = wire_str(OFFSETS_TOPIC)};
        struct metadata_response m;

        if (s->state >= SERVER_STOPPING || t->n_waiting > 0)
                return 0;
        peers_close(&t->peers);
        track_partition_count(t);
        if (metadata_cache_is_filling(s->metadata, loop_now_ms(l)) ||
            metadata_cache_fill_response(s->metadata, &(struct metadata_request){.topics = {&name, 1}}, 12,
                                         &a, &m) < 0) {
                retry_later(t);
                return 0;
        }
        if (!exists(t) && t->wanted)
                ask_versions(t, &m);
        if (exists(t) && t->needs_compaction)
                enable_compaction(t);
        if (exists(t) && m.controller_id == s->config->broker_id)
                add_replicas(t, &m, &a);
        return 0;
}

static void on_wanted(void *userdata)
{
        struct offsets_topic *t = userdata;

        atomic_store(&t->want_posted, false);
        if (t->wanted || exists(t))
                return;
        t->wanted = true;
        loop_timer_arm(t->timer, 0, 0);
}

void offsets_topic_want(struct offsets_topic *t)
{
        if (!atomic_exchange(&t->want_posted, true))
                loop_post_task(t->server->control_loop, &t->want_task);
}

void offsets_topic_on_metadata(struct offsets_topic *t)
{
        track_partition_count(t);
        if (exists(t))
                retry_later(t);
}

void offsets_topic_adjust_config(struct offsets_topic *t, struct log_config *c)
{
        t->needs_compaction = !(c->cleanup & CLEANUP_COMPACT);
        c->max_message_bytes = MAX(c->max_message_bytes, GROUP_BATCH_MAX_BYTES);
        if (!t->needs_compaction)
                return;
        c->cleanup = CLEANUP_COMPACT;
        slog_notice("offsets-topic-repaired", "setting cleanup.policy=compact on __consumer_offsets, because "
                                              "retention would delete committed offsets");
        retry_later(t);
}

int offsets_topic_new(struct server *s, struct offsets_topic **ret)
{
        cleanup_with(freep) struct offsets_topic *t = calloc(1, sizeof(*t));
        int r = t ? loop_add_timer(s->control_loop, on_timer, t, &t->timer) : -ENOMEM;

        if (r < 0)
                return r;
        t->server = s;
        t->want_task = (struct loop_task){.fn = on_wanted, .userdata = t};
        t->peers = (struct peers){.loop = s->control_loop, .metadata = s->metadata};
        (void)snprintf(t->segment_bytes, sizeof(t->segment_bytes), "%" PRId64,
                       s->config->offsets_topic_segment_bytes);
        *ret = TAKE_PTR(t);
        return 0;
}

struct offsets_topic *offsets_topic_free(struct offsets_topic *t)
{
        if (!t)
                return NULL;
        peers_close(&t->peers);
        loop_timer_remove(t->timer);
        free(t);
        return NULL;
}
