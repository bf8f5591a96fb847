/* Reads and appends the records of slot_record.h. */
#include <inttypes.h>
#include <string.h>

#include "auth/security_settings.h"
#include "base/clock.h"
#include "driver/kafka/kafka.h"
#include "wire/create_topics.h"
#include "wire/delete_records.h"
#include "wire/describe_configs.h"
#include "wire/error.h"
#include "wire/fetch.h"
#include "wire/list_offsets.h"
#include "wire/produce.h"
#include "wire/record_batch.h"

#define LATEST      (-1)
#define EARLIEST    (-2)
#define FETCH_BYTES (1024 * 1024)
#define TRIM_EVERY  256  /* records */
#define ELECTION_MS 2000 /* how long a read waits for a new leader */
#define RETRY_MS    100

static const struct {
        const char *name, *value;
        const char *accepted; /* NULL: any value */
} settings[] = {
        {"cleanup.policy", "delete", "delete"}, /* compaction could keep a void record and drop a valid one */
        {"retention.ms", "-1", "-1"},
        {"retention.bytes", "-1", "-1"},
        {"message.timestamp.type", "LogAppendTime", "LogAppendTime"},
        {"unclean.leader.election.enable", "false", "false"},
        {"compression.type", "uncompressed", "uncompressed,producer"},
        {"max.message.bytes", "4194304", NULL},
        {"segment.bytes", "16777216", NULL},
};

static int malformed(struct kafka *k)
{
        return kafka_fail(k, -EBADMSG, "invalid response for topic " SLOT_TOPIC);
}

/* --- reading --- */

static int list_offset(struct kafka *k, int64_t which, int64_t *ret)
{
        struct list_offsets_request_partition partition = {.current_leader_epoch = -1, .timestamp = which};
        struct list_offsets_request_topic topic = {wire_str(SLOT_TOPIC), {&partition, 1}};
        const struct list_offsets_request req = {.replica_id = -1, .topics = {&topic, 1}};
        struct list_offsets_response res;
        int r = kafka_ask(k, k->round->slot_leader, KEY_LIST_OFFSETS, &req, &res);

        if (r < 0)
                return r;
        if (res.topics.n != 1 || res.topics.items->partitions.n != 1)
                return malformed(k);
        *ret = res.topics.items->partitions.items->offset;
        r = kafka_error(k, res.topics.items->partitions.items->error_code, "ListOffsets", "Describe",
                        SLOT_TOPIC);
        return r == 0 && *ret < 0 ? malformed(k) : r;
}

static int fetch(struct kafka *k, int64_t offset, struct arena *arena, struct wire_bytes *ret)
{
        struct fetch_request_partition partition;
        struct fetch_request_topic topic = {.topic = wire_str(SLOT_TOPIC), .partitions = {&partition, 1}};
        struct fetch_request req = {0};
        struct fetch_response res;
        struct kpool_call call = kafka_call(k, k->round->slot_leader, KEY_FETCH, &req, &res);

        wire_init_struct(&fetch_request_partition_wire, &partition);
        partition.fetch_offset = offset;
        partition.partition_max_bytes = FETCH_BYTES;
        wire_init(&fetch_request_wire, &req);
        req.topics.items = &topic;
        req.topics.n = 1;
        kpool_run(k->pool, &call, 1, k->timeout_ms, arena);
        if (call.result < 0)
                return kafka_result(k, &call);
        if (res.responses.n != 1 || res.responses.items->partitions.n != 1)
                return malformed(k);
        *ret = res.responses.items->partitions.items->records;
        return kafka_error(k, res.responses.items->partitions.items->error_code, "Fetch", "Read", SLOT_TOPIC);
}

/* The driver writes one uncompressed record per batch. Anything else is foreign. */
static int parse_batch(struct kafka *k, const struct record_batch *b, struct slot_state *state,
                       struct buf *orders)
{
        struct record_iter it = record_iter(b);
        struct record record;
        int r;

        if (record_batch_check(b) < 0)
                return malformed(k);
        if (record_batch_codec(b) != RECORD_NONE || record_batch_is_control(b) || b->n_records != 1 ||
            record_iter_next(&it, &record) != 1)
                return 0;
        r = slot_record_parse(record.value, b->base_offset, b->max_timestamp, state, orders, &k->arena);
        if (r == -EPROTONOSUPPORT)
                return kafka_fail(k, -EACCES,
                                  "a later version of Stepdown wrote topic " SLOT_TOPIC ": upgrade this one");
        return r;
}

/* Applies the records in [@from, @to). Returns 1 if one of them was valid. */
static int scan(struct kafka *k, int64_t from, int64_t to, struct slot_state *state, struct buf *orders)
{
        int found = 0;

        while (from < to) {
                cleanup_with(arena_donep) struct arena arena = {0};
                struct wire_bytes records = {0};
                struct record_batch_iter it;
                struct record_batch b;
                int64_t before = from;
                int r = fetch(k, from, &arena, &records);

                it = record_batch_iter(records.data, (size_t)MAX(records.len, 0));
                while (r >= 0 && from < to && record_batch_iter_next(&it, &b) > 0) {
                        r = parse_batch(k, &b, state, orders);
                        found |= r > 0;
                        from = MAX(from, MIN(record_batch_last_offset(&b), to) + 1);
                }
                if (r < 0 || from == before)
                        return r < 0 ? r : malformed(k);
        }
        return found;
}

/* The last record is usually valid, so the search runs backward in growing windows. */
static int read_state(struct kafka *k)
{
        struct kafka_round *round = k->round;
        int64_t start = 0, to;
        int r = list_offset(k, EARLIEST, &start);

        if (r == 0)
                r = list_offset(k, LATEST, &round->slot_end);
        memset(&round->slot, 0, sizeof(round->slot));
        to = round->slot_end;
        /* A user who may not read must not take the slot of a new topic. */
        if (r == 0 && to == start)
                r = fetch(k, to, &k->arena, &(struct wire_bytes){0});
        for (int64_t window = 1; r == 0 && to > start; window = MIN(window * 8, INT64_C(4096))) {
                int64_t from = MAX(start, to - window);

                r = scan(k, from, to, &round->slot, NULL);
                to = from;
        }
        return MIN(r, 0);
}

static int read_at_leader(struct kafka *k, const struct metadata_response *m)
{
        const struct metadata_response_topic *t = m->topics.items;
        struct kafka_round *round = k->round;
        int r;

        if (m->topics.n != 1)
                return malformed(k);
        if (t->error_code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
                memset(&round->slot, 0, sizeof(round->slot));
                round->access = SLOT_ABSENT;
                k->slot_topic_verified = false;
                return 0;
        }
        if (t->error_code == KAFKA_TOPIC_AUTHORIZATION_FAILED)
                return kafka_fail(k, -EACCES,
                                  "ACLs hide topic " SLOT_TOPIC
                                  ": grant this user the ACL Describe on all topics");
        round->slot_leader = NULL;
        for (int32_t i = 0; i < t->partitions.n; i++)
                if (t->partitions.items[i].partition_index == 0)
                        round->slot_leader = view_node(&round->view, t->partitions.items[i].leader_id);
        if (!round->slot_leader || !round->slot_leader->registered)
                return kafka_fail(k, -EREMOTEIO, "topic " SLOT_TOPIC " has no leader");
        r = read_state(k);
        if (r == 0)
                round->access = SLOT_READ;
        return r;
}

int slot_read(struct kafka *k)
{
        int64_t until_ms = clock_mono_ms() + ELECTION_MS;
        struct metadata_response m;
        int r;

        k->round->access = SLOT_UNREADABLE;
        do {
                r = kafka_bootstrap(k, &m);
                if (r < 0)
                        return r;
                r = read_at_leader(k, &m);
                if (r == 0 || r == -EACCES || r == -ENOMEM)
                        return r;
        } while (r == -EREMOTEIO && clock_mono_ms() < until_ms && kpool_pause(k->pool, RETRY_MS) == 0);
        memset(&k->round->slot, 0, sizeof(k->round->slot));
        k->round->slot_trouble = k->reply->why;
        k->next_address = (k->next_address + 1) % k->n_addresses; /* its metadata may be outdated */
        return 0;
}

int slot_read_orders(struct kafka *k, struct buf *ret)
{
        int64_t start = 0;
        int r = list_offset(k, EARLIEST, &start);

        if (r == 0)
                r = scan(k, MAX(start, k->round->slot.orders_from), k->round->slot_end, NULL, ret);
        return MIN(r, 0);
}

/* --- writing --- */

int slot_create(struct kafka *k)
{
        struct create_topics_request_config configs[ARRAY_SIZE(settings) + 1];
        struct create_topics_request_topic topic = {
                .name = wire_str(SLOT_TOPIC), .num_partitions = 1, .configs = {configs, ARRAY_SIZE(configs)}};
        const struct create_topics_request req = {.topics = {&topic, 1},
                                                  .timeout_ms = (int32_t)k->timeout_ms};
        struct create_topics_response res;
        int r;

        for (int32_t i = 0; i < k->round->view.n_nodes; i++)
                if (node_is_broker(&k->round->view.nodes[i]) && topic.replication_factor < 3)
                        topic.replication_factor++;
        for (size_t i = 0; i < ARRAY_SIZE(settings); i++)
                configs[i] = (struct create_topics_request_config){wire_str(settings[i].name),
                                                                   wire_str(settings[i].value)};
        configs[ARRAY_SIZE(settings)] = (struct create_topics_request_config){
                wire_str("min.insync.replicas"), wire_str(topic.replication_factor == 3 ? "2" : "1")};
        r = kafka_ask_controller(k, KEY_CREATE_TOPICS, &req, &res);
        if (r < 0 || res.topics.n != 1)
                return r < 0 ? r : malformed(k);
        if (res.topics.items->error_code == KAFKA_TOPIC_ALREADY_EXISTS)
                return 0;
        return kafka_error(k, res.topics.items->error_code, "CreateTopics", "Create", SLOT_TOPIC);
}

static int verify_setting(struct kafka *k, const struct describe_configs_response_config *c)
{
        char value[64];

        (void)snprintf(value, sizeof(value), "%.*s", MAX(c->value.len, 0),
                       c->value.len > 0 ? c->value.data : "");
        for (size_t i = 0; i < ARRAY_SIZE(settings); i++)
                if (settings[i].accepted && wire_str_equal(c->name, settings[i].name) &&
                    !list_has(settings[i].accepted, ',', value))
                        return kafka_fail(k, -EACCES,
                                          "topic " SLOT_TOPIC
                                          " has %s=%s, which could lose the drain slot: set it to %s",
                                          settings[i].name, value, settings[i].value);
        return 0;
}

/* An administrator, or a consumer with automatic topic creation, may have created the topic. */
static int verify_topic(struct kafka *k)
{
        struct describe_configs_request_resource resource = {
                CONFIG_ENTITY_TOPIC, wire_str(SLOT_TOPIC), {NULL, -1}};
        struct describe_configs_response res;
        int r = kafka_ask(k, k->round->slot_leader, KEY_DESCRIBE_CONFIGS,
                          &(struct describe_configs_request){.resources = {&resource, 1}}, &res);

        if (r < 0 || res.results.n != 1)
                return r < 0 ? r : malformed(k);
        r = kafka_error(k, res.results.items->error_code, "DescribeConfigs", "DescribeConfigs", SLOT_TOPIC);
        for (int32_t i = 0; r == 0 && i < res.results.items->configs.n; i++)
                r = verify_setting(k, &res.results.items->configs.items[i]);
        k->slot_topic_verified = r == 0;
        return r;
}

static int produce(struct kafka *k, struct wire_bytes value, struct produce_response_partition *ret)
{
        const struct record_spec record = {
                .timestamp_ms = clock_real_ms(), .key = WIRE_NULL_BYTES, .value = value};
        cleanup_with(buf_donep) struct buf batch = {0};
        struct produce_request_partition partition = {0};
        struct produce_request_topic topic = {.name = wire_str(SLOT_TOPIC),
                                              .partition_data = {&partition, 1}};
        const struct produce_request req = {WIRE_NULL_STR, -1, (int32_t)k->timeout_ms, {&topic, 1}};
        struct produce_response res = {0};
        int r = record_batch_build(&RECORD_BATCH_SPEC_PLAIN, &record, 1, &batch);

        partition.records = (struct wire_bytes){batch.data, (int32_t)batch.len};
        if (r == 0)
                r = kafka_ask(k, k->round->slot_leader, KEY_PRODUCE, &req, &res);
        if (r < 0)
                return r;
        if (res.responses.n != 1 || res.responses.items->partition_responses.n != 1)
                return malformed(k);
        *ret = *res.responses.items->partition_responses.items;
        return kafka_error(k, ret->error_code, "Produce", "Write", SLOT_TOPIC);
}

/* Without the right to delete, the topic only grows. */
static void trim(struct kafka *k)
{
        const struct kafka_round *round = k->round;
        struct delete_records_request_partition partition = {.offset = round->slot_end - TRIM_EVERY};
        struct delete_records_request_topic topic = {wire_str(SLOT_TOPIC), {&partition, 1}};
        struct delete_records_response res;

        if (round->slot.has_orders)
                partition.offset = MIN(partition.offset, round->slot.orders_from);
        (void)!kafka_ask(k, round->slot_leader, KEY_DELETE_RECORDS,
                         &(struct delete_records_request){{&topic, 1}, 0}, &res);
}

static int append(struct kafka *k, int64_t not_before_ms, const struct replica_order *orders, size_t n)
{
        struct kafka_round *round = k->round;
        cleanup_with(freep) char *text =
                slot_record_format(&round->slot, round->slot_end, not_before_ms, orders, n);
        struct wire_bytes value = wire_str_as_bytes(wire_str(text));
        struct produce_response_partition res = {0};
        int r = text ? produce(k, value, &res) : -ENOMEM;

        if (r < 0)
                return r;
        if (res.base_offset != round->slot_end)
                return kafka_fail(k, -EAGAIN, "another client changed the drain slot");
        r = slot_record_parse(value, res.base_offset, res.log_append_time_ms, &round->slot, NULL, NULL);
        if (r == 0)
                return kafka_fail(k, -ETIME, "the drain slot's lease has not expired by the broker's clock");
        if (r > 0 && ++round->slot_end % TRIM_EVERY == 0)
                trim(k);
        return MIN(r, 0);
}

int slot_write(struct kafka *k, int64_t not_before_ms, const struct replica_order *orders, size_t n)
{
        int r = 0;

        if (k->round->access != SLOT_READ)
                return kafka_fail(k, -EREMOTEIO, "%s", k->round->slot_trouble.text);
        if (!k->slot_topic_verified)
                r = verify_topic(k);
        if (r == 0)
                r = append(k, not_before_ms, orders, n);
        if (r < 0) {
                k->round->access = SLOT_UNREADABLE;
                k->round->slot_trouble = k->reply->why;
                return r;
        }
        k->force_waits_until_ms = 0;
        return 0;
}
