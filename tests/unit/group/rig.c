#include "rig.h"

#include <stdio.h>

#include "base/slog.h"
#include "tests/support/alloc_torture.h"

#define REQUIRE(condition) ((condition) ? (void)0 : (fprintf(stderr, "rig: %s\n", #condition), abort()))

struct exchange {
        struct group_call call;
        int32_t unanswered;
};

static void *allocate(struct rig *r, size_t size)
{
        void *p = arena_alloc(&r->arena, 1, size + 1);

        REQUIRE(p);
        return p;
}

static struct wire_bytes keep(struct rig *r, struct wire_bytes b)
{
        return b.len <= 0 ? b
                          : (struct wire_bytes){memcpy(allocate(r, (size_t)b.len), b.data, (size_t)b.len),
                                                b.len};
}

static size_t log_size(const struct rig *r)
{
        return r->log.len / sizeof(struct record_spec);
}

static void answer(struct rig *r, int16_t error)
{
        struct group_part *p = list_entry(r->held.next, struct group_part, wait.node);
        struct exchange *x = container_of(p->call, struct exchange, call);
        cleanup_with(buf_donep) struct buf out = {0};

        list_remove(&p->wait.node);
        if (error != KAFKA_NONE)
                group_part_refuse(p, error);
        if (--x->unanswered == 0 && !x->call.failed)
                REQUIRE(wire_encode(wire_api_find(x->call.key)->response, x->call.version, x->call.response,
                                    &out) == 0);
}

static void unload(struct rig *r)
{
        r->shard = shard_free(r->shard, &r->held);
        while (!list_empty(&r->held))
                answer(r, KAFKA_NOT_COORDINATOR);
        REQUIRE(r->env.bytes == 0 && r->env.n_groups == 0 && r->env.n_offsets == 0);
}

void rig_move(struct rig *r, bool truncate)
{
        cleanup_with(map_freep) struct map *latest = map_new();
        struct record_spec *log = (struct record_spec *)r->log.data;

        unload(r);
        if (truncate)
                r->log.len = r->n_replicated * sizeof(*log);
        r->shard = shard_new(&r->env);
        for (size_t i = 0; i < r->n_replicated; i++)
                REQUIRE(map_set(latest, log[i].key.data, (size_t)log[i].key.len, &log[i], NULL) == 0);
        for (size_t i = 0; i < log_size(r); i++)
                if (i >= r->n_replicated ||
                    map_get(latest, log[i].key.data, (size_t)log[i].key.len) == &log[i])
                        REQUIRE(shard_replay(r->shard,
                                             &(struct record_batch){.max_timestamp = log[i].timestamp_ms},
                                             &(struct record){.key = log[i].key, .value = log[i].value}) ==
                                0);
        shard_activate(r->shard);
}

void rig_set_topics(struct rig *r, int32_t a_partitions, int32_t b_partitions)
{
        struct catalog *c = catalog_new(r->env.catalog ? r->env.catalog->version + 1 : 1);

        REQUIRE(catalog_add(c, &(struct catalog_topic){wire_str("a"), {{'a'}}, a_partitions, 0}) == 0);
        REQUIRE(b_partitions == 0 ||
                catalog_add(c, &(struct catalog_topic){wire_str("b"), {{'b'}}, b_partitions, 0}) == 0);
        catalog_free(r->env.catalog);
        r->env.catalog = c;
}

static enum successors successors_of(const struct shard *s)
{
        return container_of(s->env, struct rig, env)->successors;
}

void rig_init(struct rig *r)
{
        *r = (struct rig){.env = {.now_ms = 1, .real_ms = 1700000000000, .successors = successors_of}};
        r->env.options = (struct group_options){
                .min_session_timeout_ms = 6000,
                .max_session_timeout_ms = 1800000,
                .initial_rebalance_delay_ms = RIG_DELAY_MS,
                .consumer_session_timeout_ms = RIG_SESSION_MS,
                .consumer_heartbeat_interval_ms = 1000,
                .max_size = 100,
                .consumer_max_size = 100,
                .migration_policy = MIGRATION_BIDIRECTIONAL,
                .max_groups = 100,
                .offset_metadata_max_bytes = 8,
                .max_bytes = 1 << 24,
                .retention_minutes = RIG_RETENTION_MS / 60000,
        };
        slog_set_level(SLOG_ERROR);
        timer_wheel_init(&r->env.timers, r->env.now_ms);
        list_init(&r->held);
        rig_set_topics(r, RIG_PARTITIONS, 0);
        r->shard = shard_new(&r->env);
}

void rig_done(struct rig *r)
{
        unload(r);
        catalog_free(r->env.catalog);
        buf_done(&r->log);
        arena_done(&r->arena);
}

void rig_replicate(struct rig *r)
{
        r->n_replicated = log_size(r);
        while (!list_empty(&r->held))
                answer(r, KAFKA_NONE);
}

void rig_flush(struct rig *r)
{
        const struct record_spec *records = (struct record_spec *)r->shard->records.data;

        if (r->shard->failed) {
                rig_move(r, false);
                return;
        }
        for (size_t i = 0; i < r->shard->records.len / sizeof(*records); i++) {
                const struct record_spec copy = {records[i].timestamp_ms, keep(r, records[i].key),
                                                 keep(r, records[i].value)};

                REQUIRE(buf_append(&r->log, &copy, sizeof(copy)) == 0);
        }
        shard_clear_records(r->shard);
        list_splice_back(&r->held, &r->shard->replies);
        if (!r->lagging || r->n_replicated == log_size(r))
                rig_replicate(r);
}

void rig_advance(struct rig *r, int64_t ms)
{
        r->env.now_ms += ms;
        r->env.real_ms += ms;
        while (shard_run_timer(&r->env))
                rig_flush(r);
}

struct group_call *rig_send_bytes(struct rig *r, int16_t key, int16_t version, const void *data, size_t len)
{
        const struct wire_message *m = wire_api_find(key)->request;
        void *request = allocate(r, wire_struct_size(m));
        struct exchange *x = allocate(r, sizeof(*x));

        if (wire_decode(m, version, keep(r, (struct wire_bytes){data, (int32_t)len}).data, len, &r->arena,
                        request) < 0)
                return NULL;
        x->call = (struct group_call){.key = key,
                                      .version = version,
                                      .request = request,
                                      .client_id = wire_str("c"),
                                      .client_host = wire_str("/h"),
                                      .rights = r->rights,
                                      .arena = &r->arena};
        REQUIRE(group_call_prepare(&x->call) == 0);
        x->unanswered = x->call.n_parts;
        for (int32_t i = 0; i < x->call.n_parts; i++) {
                torture_arm(r->fail_allocation);
                shard_handle(r->shard, &x->call.parts[i]);
                REQUIRE(torture_disarm() || !r->shard->failed);
                r->fail_allocation = 0;
                rig_flush(r);
        }
        return &x->call;
}

struct group_call *rig_send(struct rig *r, int16_t key, int16_t version, const void *request)
{
        cleanup_with(buf_donep) struct buf out = {0};
        struct group_call *c;

        REQUIRE(wire_encode(wire_api_find(key)->request, version, request, &out) == 0);
        c = rig_send_bytes(r, key, version, out.data, out.len);
        REQUIRE(c);
        return c;
}

int16_t rig_error(const struct group_call *c)
{
        const struct offset_commit_response *commit = c->response;

        if (container_of(c, struct exchange, call)->unanswered > 0)
                return UNANSWERED;
        if (c->failed)
                return KAFKA_NETWORK_EXCEPTION;
        return c->key == KEY_OFFSET_COMMIT ? commit->topics.items[0].partitions.items[0].error_code
                                           : *c->parts[0].error;
}

struct join_group_request rig_join_request(struct wire_str member_id, const char *instance_id)
{
        static const uint8_t subscribes_to_a[] = {0, 0, 0, 0, 0, 1, 0, 1, 'a', 0, 0, 0, 0};
        static struct join_group_request_protocol range = {{"range", 5},
                                                           {subscribes_to_a, sizeof(subscribes_to_a)}};

        return (struct join_group_request){wire_str("g"), RIG_SESSION_MS,        RIG_REBALANCE_MS,
                                           member_id,     wire_str(instance_id), wire_str("consumer"),
                                           {&range, 1},   WIRE_NULL_STR};
}

struct consumer_group_heartbeat_request rig_beat_request(struct rig *r, struct wire_str member_id,
                                                         int32_t epoch, unsigned owned)
{
        static struct wire_str topic = {"a", 1};
        struct topic_id_partitions *t = allocate(r, sizeof(*t));

        *t = (struct topic_id_partitions){{{'a'}}, {allocate(r, 8 * sizeof(int32_t)), 0}};
        for (int32_t p = 0; p < 8; p++)
                if (owned & 1U << p)
                        t->partitions.items[t->partitions.n++] = p;
        return (struct consumer_group_heartbeat_request){
                wire_str("g"),    member_id,   epoch,         WIRE_NULL_STR, WIRE_NULL_STR,
                RIG_REBALANCE_MS, {&topic, 1}, WIRE_NULL_STR, WIRE_NULL_STR, {t, owned != 0}};
}

unsigned rig_mask(const struct consumer_group_assignment *a)
{
        const struct topic_id_partitions *t = a->topic_partitions.items;
        unsigned mask = 0;

        for (int32_t i = 0; a->topic_partitions.n > 0 && t->topic_id.bytes[0] == 'a' && i < t->partitions.n;
             i++)
                mask |= 1U << t->partitions.items[i];
        return mask;
}

struct group_call *rig_sync(struct rig *r, const struct join_group_response *joined)
{
        int32_t n = joined->skip_assignment ? 0 : joined->members.n;
        struct sync_group_request_assignment *all = allocate(r, (size_t)n * sizeof(*all));
        uint8_t *masks = allocate(r, (size_t)n);

        for (int32_t i = 0; i < n; i++) {
                all[i] = (struct sync_group_request_assignment){joined->members.items[i].member_id,
                                                                {&masks[i], 1}};
                for (int32_t p = i; p < RIG_PARTITIONS; p += n)
                        masks[i] |= (uint8_t)(1U << p);
        }
        return rig_send(r, KEY_SYNC_GROUP, 5,
                        &(struct sync_group_request){wire_str("g"),
                                                     joined->generation_id,
                                                     joined->member_id,
                                                     WIRE_NULL_STR,
                                                     joined->protocol_type,
                                                     joined->protocol_name,
                                                     {all, n}});
}

struct group_call *rig_heartbeat(struct rig *r, struct wire_str member_id, int32_t generation)
{
        return rig_send(r, KEY_HEARTBEAT, 4,
                        &(struct heartbeat_request){wire_str("g"), generation, member_id, WIRE_NULL_STR});
}

struct group_call *rig_commit(struct rig *r, struct wire_str member_id, int32_t generation, int32_t partition,
                              int64_t offset)
{
        struct offset_commit_request_partition p = {partition, offset, 7, -1, wire_str("m")};
        struct offset_commit_request_topic t = {.name = wire_str("a"), .partitions = {&p, 1}};

        return rig_send(r, KEY_OFFSET_COMMIT, 9,
                        &(struct offset_commit_request){
                                wire_str("g"), generation, member_id, WIRE_NULL_STR, -1, {&t, 1}});
}

int64_t rig_committed(struct rig *r, int32_t partition)
{
        struct offset_fetch_request_topic t = {.name = wire_str("a"), .partition_indexes = {&partition, 1}};
        const struct offset_fetch_response *res =
                rig_send(r, KEY_OFFSET_FETCH, 7,
                         &(struct offset_fetch_request){.group_id = wire_str("g"), .topics = {&t, 1}})
                        ->response;

        REQUIRE(res->error_code == KAFKA_NONE);
        return res->topics.items[0].partitions.items[0].committed_offset;
}
