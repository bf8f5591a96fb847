#include "server/coordinator_topic.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/replication_core.h"
#include "config/remembered_core.h"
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

struct coordinator_topic {
        struct server *server;
        enum internal_topic which;
        const char *name;
        const struct coordinator_topic_config *config;
        struct loop_timer *timer;
        char segment_bytes[24], min_isr[12];
        atomic_bool want_posted;
        struct loop_task want_task;
        bool wanted, needs_compaction;
        enum { SYNC_SETTLED, SYNC_WANTED, SYNC_READING } sync;
        struct mirror_fetch fetch; /* while SYNC_READING */
        int64_t next_growth_ms;

        struct uuid id; /* of the topic whose partition count the coordinator has */
        bool reading;

        /* A round of ApiVersions requests precedes the creation, because a dead broker stays registered. */
        struct peers peers;
        int32_t n_asked, n_waiting, n_responded;
        int32_t trial_factor; /* of a creation in flight that counts on offline brokers; 0: none */
};

static _Atomic int32_t *partition_count(const struct coordinator_topic *t)
{
        return &t->server->coordinators[t->which]->n_partitions;
}

static int32_t setting(const struct coordinator_topic *t, const char *key)
{
        return (int32_t)remembered_number(t->server->config, &t->server->remembered, key);
}

static int32_t full_factor(const struct coordinator_topic *t)
{
        return setting(t, t->which == INTERNAL_OFFSETS ? "offsets.topic.replication.factor"
                                                       : "transaction.state.log.replication.factor");
}

/* Once the topic has all its replicas. */
static int32_t full_min_isr(const struct coordinator_topic *t)
{
        return t->which == INTERNAL_OFFSETS
                       ? replication_min_isr(t->server->replication_defaults.min_isr, full_factor(t))
                       : setting(t, "transaction.state.log.min.isr");
}

/* While the topic has fewer replicas than configured, one of them must still be able to stop. */
static struct wire_str min_isr_for(struct coordinator_topic *t, int32_t factor)
{
        int32_t min_isr = MIN(full_min_isr(t), factor);

        if (factor < full_factor(t))
                min_isr = MIN(min_isr, MAX(factor - 1, 1));
        (void)snprintf(t->min_isr, sizeof(t->min_isr), "%" PRId32, min_isr);
        return wire_str(t->min_isr);
}

static void retry_later(struct coordinator_topic *t)
{
        if (!loop_timer_armed(t->timer))
                loop_timer_arm(t->timer, RETRY_MS, 0);
}

static bool exists(const struct coordinator_topic *t)
{
        return metadata_cache_partition_count(t->server->metadata, wire_str(t->name)) > 0;
}

/* Each caller repeats its request until it sees the effect. */
static void send_to_controller(struct coordinator_topic *t, int16_t key, const void *body)
{
        (void)!controller_link_request(t->server->link, wire_api_find(key), 0, body, REQUEST_TIMEOUT_MS, NULL,
                                       NULL);
        retry_later(t);
}

static void create(struct coordinator_topic *t, int32_t factor);

static void on_trial(int r, const void *response, struct arena *arena, void *userdata)
{
        const struct create_topics_response *res = response;
        struct coordinator_topic *t = userdata;
        const int32_t factor = t->trial_factor;

        (void)arena;
        t->trial_factor = 0;
        if (t->server->state >= SERVER_STOPPING)
                return;
        retry_later(t);
        if (r == 0 && res->topics.n == 1 &&
            res->topics.items[0].error_code == KAFKA_INVALID_REPLICATION_FACTOR)
                create(t, factor - 1);
}

/* Only the controller knows which brokers are expected back, so @factor falls only when it is rejected. */
static void create(struct coordinator_topic *t, int32_t factor)
{
        struct create_topics_request_config configs[] = {
                {wire_str("flush.messages"), wire_str("1")}, /* only if it is wanted */
                {wire_str("cleanup.policy"), wire_str("compact")},
                {wire_str("compression.type"),
                 wire_str(t->which == INTERNAL_OFFSETS ? "producer" : "uncompressed")},
                {wire_str("segment.bytes"), wire_str(t->segment_bytes)},
                /* The rest is for __transaction_state only. */
                {wire_str("unclean.leader.election.enable"), wire_str("false")},
                {wire_str("min.insync.replicas"), min_isr_for(t, factor)},
        };
        int32_t first = t->sync == SYNC_SETTLED;
        int32_t end = t->which == INTERNAL_OFFSETS ? 4 : (int32_t)ARRAY_SIZE(configs);
        struct create_topics_request_topic topic = {
                .name = wire_str(t->name),
                .num_partitions = t->config->num_partitions,
                .replication_factor = (int16_t)factor,
                .configs = {configs + first, end - first},
        };
        const struct create_topics_request req = {.topics = {&topic, 1}, .timeout_ms = REQUEST_TIMEOUT_MS};

        if (factor <= t->n_asked)
                server_auto_create(&req, t->server);
        else if (controller_link_request(t->server->link, wire_api_find(KEY_CREATE_TOPICS), 7, &req,
                                         REQUEST_TIMEOUT_MS, on_trial, t) == 0)
                t->trial_factor = factor;
}

/* If the online brokers could not write to the full topic, it starts with them alone and grows. */
static int32_t first_factor(const struct coordinator_topic *t)
{
        return MIN(full_factor(t), t->n_asked < full_min_isr(t) ? t->n_asked : INT32_MAX);
}

static void on_versions(int r, const void *response, struct arena *arena, void *userdata)
{
        struct coordinator_topic *t = userdata;

        (void)response;
        (void)arena;
        t->n_responded += r == 0;
        if (--t->n_waiting > 0 || t->server->state >= SERVER_STOPPING)
                return;
        retry_later(t);
        if (!exists(t) && t->n_responded == t->n_asked)
                create(t, first_factor(t));
}

static void ask_versions(struct coordinator_topic *t, const struct metadata_response *m)
{
        t->n_asked = m->brokers.n;
        t->n_responded = 0;
        for (int32_t i = 0; i < m->brokers.n; i++)
                t->n_waiting += peers_request(&t->peers, m->brokers.items[i].node_id, KEY_API_VERSIONS, 0,
                                              &(struct api_versions_request){0}, on_versions, t) == 0;
        retry_later(t);
}

static void on_assignment(const struct zk_result *res, void *userdata)
{
        cleanup_with(znode_topic_done) struct znode_topic z = {0};
        struct coordinator_topic *t = userdata;

        t->reading = false;
        if (t->server->state >= SERVER_STOPPING)
                return;
        retry_later(t);
        if (res->r < 0 || znode_topic_decode(res->data, res->data_len, &z) < 0 || !exists(t))
                return;
        if (uuid_is_zero(&z.id) || uuid_equal(&z.id, &t->id))
                *partition_count(t) = (int32_t)z.n_partitions;
}

/* The count comes from ZooKeeper. Metadata can list only some of a topic's partitions for a moment, and with
 * a wrong count state would be stored where no coordinator looks for it. */
static void track_partition_count(struct coordinator_topic *t)
{
        struct server *s = t->server;
        int32_t listed = metadata_cache_partition_count(s->metadata, wire_str(t->name));
        int32_t known = *partition_count(t);
        char path[ZNODE_PATH_SIZE];
        struct uuid id = {0};

        (void)metadata_cache_topic_id(s->metadata, wire_str(t->name), &id);
        if (listed > 0 ? listed <= known && uuid_equal(&id, &t->id) : known <= 0)
                return;
        t->id = id;
        t->wanted = false;
        *partition_count(t) = PARTITIONS_UNKNOWN;
        znode_path_topic(t->name, path);
        if (listed > 0 && !t->reading)
                t->reading = zk_get(s->zk, s->control_loop, path, NULL, on_assignment, t) == 0;
        retry_later(t);
}

static void alter_configs(struct coordinator_topic *t,
                          struct incremental_alter_configs_request_config *configs, int32_t n)
{
        struct incremental_alter_configs_request_resource topic = {
                RESOURCE_TOPIC, wire_str(t->name), {configs, n}};

        send_to_controller(t, KEY_INCREMENTAL_ALTER_CONFIGS,
                           &(struct incremental_alter_configs_request){.resources = {&topic, 1}});
}

static void enable_compaction(struct coordinator_topic *t)
{
        struct incremental_alter_configs_request_config configs[] = {
                {.name = wire_str("cleanup.policy"), .value = wire_str("compact")},
                {.name = wire_str("segment.bytes"), .value = wire_str(t->segment_bytes)},
        };

        alter_configs(t, configs, ARRAY_SIZE(configs));
}

static void on_sync_setting(void *userdata)
{
        cleanup_with(settings_view_done) struct settings_view v = {0};
        const struct layer_view *own = &v.layers[LAYER_TOPIC];
        struct incremental_alter_configs_request_config setting = {.name = wire_str("flush.messages"),
                                                                   .value = wire_str("1")};
        struct coordinator_topic *t = userdata;
        int r;

        t->sync = SYNC_WANTED;
        if (t->server->state >= SERVER_STOPPING)
                return;
        retry_later(t);
        r = settings_view_take(mirror_lock(t->server->mirror), t->name, &v);
        mirror_unlock(t->server->mirror);
        if (r < 0 || own->error < 0)
                return;
        if (znode_config_get(&own->config, "flush.messages")) {
                t->sync = SYNC_SETTLED; /* any other value is the operator's choice */
                return;
        }
        slog_notice("txn-state-synced",
                    "setting flush.messages=1 on a coordinator's topic, because another topic has it",
                    SL_STR("topic", t->name));
        alter_configs(t, &setting, 1);
}

/* The broker's subscription covers only the topics that it hosts. */
static void read_sync_setting(struct coordinator_topic *t)
{
        t->fetch = (struct mirror_fetch){.topics = (char **)&t->name,
                                         .n_topics = 1,
                                         .loop = t->server->control_loop,
                                         .done = {.fn = on_sync_setting, .userdata = t}};
        mirror_fetch(t->server->mirror, &t->fetch);
        t->sync = SYNC_READING;
        retry_later(t);
}

static bool uses_rack(const struct metadata_response *m, const int32_t *ids, int32_t n, struct wire_str rack)
{
        for (int32_t i = 0; rack.len > 0 && i < m->brokers.n; i++)
                if (ids_contain(ids, n, m->brokers.items[i].node_id) && m->brokers.items[i].rack.len > 0 &&
                    wire_str_compare(m->brokers.items[i].rack, rack) == 0)
                        return true;
        return false;
}

/* The first round takes only unused racks. Rotating by partition spreads the new replicas, and the preferred
 * leaders. */
static void choose_replicas(const struct metadata_response *m, const struct metadata_response_partition *p,
                            int32_t *ids, int32_t factor)
{
        int32_t n = p->replica_nodes.n, preferred;

        memcpy(ids, p->replica_nodes.items, (size_t)n * sizeof(*ids));
        for (int32_t i = 0; n < factor; i++) {
                const struct metadata_response_broker *b =
                        &m->brokers.items[(p->partition_index + i) % m->brokers.n];

                if (!ids_contain(ids, n, b->node_id) && (i >= m->brokers.n || !uses_rack(m, ids, n, b->rack)))
                        ids[n++] = b->node_id;
        }
        preferred = ids[p->partition_index % factor];
        ids[p->partition_index % factor] = ids[0];
        ids[0] = preferred;
}

/* A client may arrive while only the first broker of a cluster is up (KAFKA-3959). */
static void add_replicas(struct coordinator_topic *t, const struct metadata_response *m, struct arena *a)
{
        const struct metadata_response_topic *current = &m->topics.items[0];
        int32_t factor = MIN(full_factor(t), m->brokers.n);
        struct alter_partition_reassignments_request_topic topic = {
                wire_str(t->name),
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
        /* The last step would leave a restarting broker, and perhaps its rack, out for good. */
        if (factor == full_factor(t) && !controller_expects_no_broker(t->server->controller))
                return;
        if (clock_mono_ms() < t->next_growth_ms)
                return;
        t->next_growth_ms = clock_mono_ms() + REQUEST_TIMEOUT_MS;
        slog_notice("offsets-topic-growing",
                    "adding replicas to a coordinator's topic, up to its configured replication factor",
                    SL_STR("topic", t->name), SL_INT("partitions", topic.partitions.n),
                    SL_INT("replicas", factor));
        if (t->which == INTERNAL_TRANSACTIONS)
                alter_configs(
                        t,
                        &(struct incremental_alter_configs_request_config){
                                .name = wire_str("min.insync.replicas"), .value = min_isr_for(t, factor)},
                        1);
        send_to_controller(
                t, KEY_ALTER_PARTITION_REASSIGNMENTS,
                &(struct alter_partition_reassignments_request){REQUEST_TIMEOUT_MS, true, {&topic, 1}});
}

static int on_timer(struct loop *l, void *userdata)
{
        cleanup_with(arena_donep) struct arena a = {0};
        struct coordinator_topic *t = userdata;
        struct server *s = t->server;
        struct metadata_request_topic name = {.name = wire_str(t->name)};
        struct metadata_response m;

        if (s->state >= SERVER_STOPPING || t->n_waiting > 0 || t->trial_factor > 0)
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
        if (exists(t) && t->sync == SYNC_WANTED)
                read_sync_setting(t);
        if (exists(t) && m.controller_id == s->config->broker_id)
                add_replicas(t, &m, &a);
        return 0;
}

static void on_wanted(void *userdata)
{
        struct coordinator_topic *t = userdata;

        atomic_store(&t->want_posted, false);
        if (t->wanted || exists(t))
                return;
        t->wanted = true;
        loop_timer_arm(t->timer, 0, 0);
}

void coordinator_topic_want(struct coordinator_topic *t)
{
        if (!atomic_exchange(&t->want_posted, true))
                loop_post_task(t->server->control_loop, &t->want_task);
}

void coordinator_topic_on_metadata(struct coordinator_topic *t)
{
        track_partition_count(t);
        if (exists(t))
                retry_later(t);
}

void coordinator_topic_adjust_config(struct coordinator_topic *t, struct log_config *c)
{
        t->needs_compaction = !(c->cleanup & CLEANUP_COMPACT);
        c->max_message_bytes = MAX(c->max_message_bytes, GROUP_BATCH_MAX_BYTES);
        if (!t->needs_compaction)
                return;
        c->cleanup = CLEANUP_COMPACT;
        slog_notice("offsets-topic-repaired",
                    "setting cleanup.policy=compact on a coordinator's topic, because retention would delete "
                    "its state",
                    SL_STR("topic", t->name));
        retry_later(t);
}

void coordinator_topic_want_synced(struct coordinator_topic *t)
{
        if (t->sync != SYNC_SETTLED)
                return;
        t->sync = SYNC_WANTED;
        loop_timer_arm(t->timer, 0, 0);
}

int coordinator_topic_new(struct server *s, enum internal_topic which, struct coordinator_topic **ret)
{
        cleanup_with(freep) struct coordinator_topic *t = calloc(1, sizeof(*t));
        int r = t ? loop_add_timer(s->control_loop, on_timer, t, &t->timer) : -ENOMEM;

        if (r < 0)
                return r;
        t->server = s;
        t->which = which;
        t->name = internal_topic_names[which];
        t->config = which == INTERNAL_OFFSETS ? &s->config->offsets_topic : &s->config->transactions_topic;
        t->want_task = (struct loop_task){.fn = on_wanted, .userdata = t};
        t->peers = (struct peers){.loop = s->control_loop, .metadata = s->metadata};
        (void)snprintf(t->segment_bytes, sizeof(t->segment_bytes), "%" PRId64, t->config->segment_bytes);
        *ret = TAKE_PTR(t);
        return 0;
}

struct coordinator_topic *coordinator_topic_free(struct coordinator_topic *t)
{
        if (!t)
                return NULL;
        peers_close(&t->peers);
        loop_timer_remove(t->timer);
        free(t);
        return NULL;
}
