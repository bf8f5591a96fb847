/* Reads and appends the records of slot_record.h. */
#include <string.h>

#include "auth/security_settings.h"
#include "base/clock.h"
#include "base/parse.h"
#include "base/slog.h"
#include "driver/kafka/kafka.h"
#include "wire/create_topics.h"
#include "wire/delete_records.h"
#include "wire/describe_configs.h"
#include "wire/error.h"
#include "wire/fetch.h"
#include "wire/incremental_alter_configs.h"
#include "wire/list_offsets.h"
#include "wire/produce.h"
#include "wire/record_batch.h"

#define LATEST         (-1)
#define EARLIEST       (-2)
#define FETCH_BYTES    (1024 * 1024)
#define TRIM_AT        320 /* records */
#define TRIM_TO        256
#define TRIM_DENIED_MS (INT64_C(6) * 3600 * 1000)
#define LOOK_BACK      INT64_C(512) /* no writer that omits the demotions keeps more */
#define ELECTION_MS    2000         /* how long a read waits for a new leader */
#define APPENDS        6            /* of one record, while it collides only with void ones */
#define RETRY_MS       100
/* Sidecars renew the state every few minutes, so Kafka's default retention of a week cannot lose it. */
#define RETENTION_MIN_MS INT64_C(604800000)
#define REQUIRED_SETTINGS                                                                                    \
        "one partition, cleanup.policy=delete, retention.ms=-1 (or at least 604800000), "                    \
        "retention.bytes=-1, "                                                                               \
        "message.timestamp.type=LogAppendTime, unclean.leader.election.enable=false and "                    \
        "compression.type=producer"

#define FORMAT   "message.format.version"
#define MAGIC_AT 16 /* in a batch of any format */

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
        {FORMAT, "0.11.0", NULL}, /* only for a repair, because Kafka 4 rejects the key */
};

static int malformed(struct kafka *k)
{
        return kafka_fail(k, -EBADMSG, "invalid response for topic %s", k->topic);
}

/* Errors that recur until an operator changes a policy or a setting. */
static bool is_permanent(int16_t code)
{
        return code == KAFKA_POLICY_VIOLATION || code == KAFKA_INVALID_CONFIG ||
               code == KAFKA_INVALID_REQUEST || code == KAFKA_INVALID_TOPIC_EXCEPTION ||
               code == KAFKA_MESSAGE_TOO_LARGE || code == KAFKA_RECORD_LIST_TOO_LARGE ||
               code == KAFKA_INVALID_RECORD || code == KAFKA_UNSUPPORTED_FOR_MESSAGE_FORMAT;
}

/* --- reading --- */

static int list_offset(struct kafka *k, int64_t which, int64_t *ret)
{
        struct list_offsets_request_partition partition = {.current_leader_epoch = -1, .timestamp = which};
        struct list_offsets_request_topic topic = {wire_str(k->topic), {&partition, 1}};
        const struct list_offsets_request req = {.replica_id = -1, .topics = {&topic, 1}};
        struct list_offsets_response res;
        int r = kafka_ask(k, k->round->slot_leader, KEY_LIST_OFFSETS, &req, &res);

        if (r < 0)
                return r;
        if (res.topics.n != 1 || res.topics.items->partitions.n != 1)
                return malformed(k);
        *ret = res.topics.items->partitions.items->offset;
        r = kafka_error(k, res.topics.items->partitions.items->error_code, "ListOffsets", "Describe",
                        k->topic);
        return r == 0 && *ret < 0 ? malformed(k) : r;
}

static int fetch(struct kafka *k, int64_t offset, struct arena *arena, struct wire_bytes *ret)
{
        struct fetch_request_partition partition;
        struct fetch_request_topic topic = {.topic = wire_str(k->topic), .partitions = {&partition, 1}};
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
        return kafka_error(k, res.responses.items->partitions.items->error_code, "Fetch", "Read", k->topic);
}

/* The driver writes one uncompressed record per batch. Anything else is foreign. */
static int parse_batch(struct kafka *k, const struct record_batch *b, struct slot_state *state,
                       struct buf *orders)
{
        struct record_iter it = record_iter(b);
        struct record record;
        int r;

        if (record_batch_check(b) < 0) {
                k->round->step.slot_is_damaged = true;
                return kafka_fail(
                        k, -EBADMSG,
                        "topic %s has a corrupt record: delete the topic, and a sidecar creates it again",
                        k->topic);
        }
        if (record_batch_codec(b) != RECORD_NONE || record_batch_is_control(b) || b->n_records != 1 ||
            record_iter_next(&it, &record) != 1)
                return 0;
        r = slot_record_parse(record.value, b->base_offset, b->max_timestamp, state, orders, &k->arena);
        if (r > 0 && state && !state->demoted.missing)
                k->round->last_demoted = state->demoted;
        if (r == -EPROTONOSUPPORT)
                return kafka_fail(k, -EACCES, "a later version of Stepdown wrote topic %s: upgrade this one",
                                  k->topic);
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

                if (r == 0 && records.len > MAGIC_AT && ((const uint8_t *)records.data)[MAGIC_AT] < 2)
                        return kafka_fail(k, -EACCES,
                                          "topic %s has records in the message format of Kafka 0.10 or "
                                          "older: delete the topic, and a sidecar creates it again",
                                          k->topic);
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

/* The last stored record may lack the demotions. Finds them in the records from @start on; those from @to on
 * have been read. */
static int recover_demotions(struct kafka *k, int64_t start, int64_t to)
{
        struct slot_state *older = arena_alloc(&k->arena, 1, sizeof(*older));
        struct kafka_round *round = k->round;
        int r = older ? 0 : -ENOMEM;

        start = MAX(start, to - LOOK_BACK);
        for (int64_t window = 4; r >= 0 && round->last_demoted.missing && to > start; window *= 2) {
                r = scan(k, MAX(start, to - window), to, older, NULL);
                to -= window;
        }
        if (!round->last_demoted.missing)
                round->slot.demoted = round->last_demoted;
        round->slot.demoted.missing = true;
        return MIN(r, 0);
}

/* The last record is usually valid, so the search runs backward in growing windows. */
static int read_state(struct kafka *k)
{
        struct kafka_round *round = k->round;
        int64_t start = 0, to;
        int r = list_offset(k, EARLIEST, &start);

        if (r == 0)
                r = list_offset(k, LATEST, &round->step.slot_end);
        memset(&round->slot, 0, sizeof(round->slot));
        to = round->step.slot_end;
        round->last_demoted.missing = true;
        /* A user who may not read must not take the slot of a new topic. */
        if (r == 0 && to == start)
                r = fetch(k, to, &k->arena, &(struct wire_bytes){0});
        for (int64_t window = 1; r == 0 && to > start; window = MIN(window * 8, INT64_C(4096))) {
                int64_t from = MAX(start, to - window);

                r = scan(k, from, to, &round->slot, NULL);
                to = from;
        }
        return r > 0 && round->slot.demoted.missing ? recover_demotions(k, start, to) : MIN(r, 0);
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
                round->step.access = SLOT_ABSENT;
                k->slot_topic_verified = false;
                return 0;
        }
        if (t->error_code == KAFKA_TOPIC_AUTHORIZATION_FAILED)
                return kafka_fail(k, -EACCES,
                                  "ACLs hide topic %s: grant this user the ACL Describe on all topics",
                                  k->topic);
        if (is_permanent(t->error_code))
                return kafka_fail(k, -EACCES, "Kafka rejects topic %s with %s: correct drain.slot.topic",
                                  k->topic, kafka_error_name(t->error_code));
        round->slot_leader = NULL;
        for (int32_t i = 0; i < t->partitions.n; i++) {
                const struct metadata_response_partition *p = &t->partitions.items[i];

                if (p->partition_index != 0)
                        continue;
                if (p->error_code == KAFKA_LISTENER_NOT_FOUND)
                        return kafka_fail(k, -EREMOTEIO,
                                          "the leader of topic %s lacks the listener that Stepdown uses: run "
                                          "stepdown protect, or correct bootstrap.servers",
                                          k->topic);
                round->slot_leader = view_node(&round->view, p->leader_id);
                round->step.slot_lacks_replica =
                        p->leader_id >= 0 && p->offline_replicas.n > 0 && m->brokers.n > p->isr_nodes.n;
        }
        if (!round->slot_leader || !round->slot_leader->registered)
                return kafka_fail(k, -EREMOTEIO,
                                  "topic %s has no leader; start the brokers that hold its replicas",
                                  k->topic);
        r = read_state(k);
        if (r < 0)
                return r;
        round->step.access = SLOT_READ;
        k->slot_read_at = *round->slot_leader;
        k->slot_read_end = round->step.slot_end;
        return 0;
}

bool slot_is_unchanged(struct kafka *k)
{
        int64_t end = 0;

        k->round->slot_leader = &k->slot_read_at;
        return k->slot_read_at.port != 0 && list_offset(k, LATEST, &end) == 0 && end == k->slot_read_end;
}

int slot_read(struct kafka *k)
{
        int64_t until_ms = clock_mono_ms() + ELECTION_MS;
        struct metadata_response m;
        int r;

        k->round->step.access = SLOT_UNAVAILABLE;
        k->slot_read_at.port = 0;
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

int slot_read_orders(struct kafka *k)
{
        cleanup_with(buf_donep) struct buf saved = {0};
        struct step *s = &k->round->step;
        int64_t start = 0;
        int r = list_offset(k, EARLIEST, &start);

        if (r == 0)
                r = scan(k, MAX(start, s->slot->orders_from), s->slot_end, NULL, &saved);
        if (r < 0 || saved.len == 0)
                return MIN(r, 0);
        s->saved = arena_alloc(&k->arena, 1, saved.len);
        if (!s->saved)
                return -ENOMEM;
        memcpy(s->saved, saved.data, saved.len);
        s->n_saved = (int32_t)(saved.len / sizeof(*s->saved));
        return 0;
}

/* --- writing --- */

static int creation_result(struct kafka *k, const struct create_topics_response_topic *t)
{
        int length = MIN(MAX(t->error_message.len, 0), 200);
        const char *said = length > 0 ? t->error_message.data : "";

        if (t->error_code == KAFKA_NONE || t->error_code == KAFKA_TOPIC_ALREADY_EXISTS)
                return 0;
        if (is_permanent(t->error_code))
                return kafka_fail(
                        k, -EPERM,
                        "Kafka rejects topic %s with %s (%.*s): set drain.slot.topic to a name that it "
                        "allows, or create the topic with " REQUIRED_SETTINGS,
                        k->topic, kafka_error_name(t->error_code), length, said);
        if (t->error_code == KAFKA_INVALID_REPLICATION_FACTOR)
                return kafka_fail(k, -EREMOTEIO,
                                  "cannot create topic %s until more brokers are online (%.*s)", k->topic,
                                  length, said);
        return kafka_error(k, t->error_code, "CreateTopics", "Create", k->topic);
}

int slot_create(struct kafka *k, bool validate_only)
{
        const struct kafka_node *controller = kafka_controller(k);
        const struct kafka_view *v = &k->round->view;
        struct create_topics_request_config configs[ARRAY_SIZE(settings)];
        struct create_topics_request_topic topic = {
                .name = wire_str(k->topic), .num_partitions = 1, .configs = {configs, ARRAY_SIZE(configs)}};
        const struct create_topics_request req = {.topics = {&topic, 1},
                                                  .timeout_ms = (int32_t)k->timeout_ms / 2,
                                                  .validate_only = validate_only};
        struct create_topics_response res;
        int r;

        if (!controller)
                return -EHOSTDOWN;
        for (int32_t i = 0; i < v->n_nodes; i++)
                if (node_is_broker(&v->nodes[i]) && topic.replication_factor < 3)
                        topic.replication_factor++;
        for (size_t i = 0; i < ARRAY_SIZE(settings); i++)
                configs[i] = (struct create_topics_request_config){wire_str(settings[i].name),
                                                                   wire_str(settings[i].value)};
        /* It takes the place of the format. */
        configs[ARRAY_SIZE(settings) - 1] = (struct create_topics_request_config){
                wire_str("min.insync.replicas"), wire_str(topic.replication_factor == 3 ? "2" : "1")};
        r = v->n_topics > 0 ? kafka_probe_store(k, NULL, v->topics->name) : 0;
        /* A forwarded request waits in a queue, not on a thread. */
        if (r == 0)
                r = v->kraft || v->migrating
                            ? kafka_ask(k, controller, KEY_CREATE_TOPICS, &req, &res)
                            : kafka_ask_blocking(k, KAFKA_STORE, controller, KEY_CREATE_TOPICS, &req, &res);
        if (r < 0 || res.topics.n != 1)
                return r < 0 ? r : malformed(k);
        return creation_result(k, res.topics.items);
}

static bool is_acceptable(const struct describe_configs_response_config *c, char value[64])
{
        int64_t ms;

        (void)snprintf(value, 64, "%.*s", MAX(c->value.len, 0), c->value.len > 0 ? c->value.data : "");
        if (wire_str_equal(c->name, "retention.ms") &&
            parse_int64(value, RETENTION_MIN_MS, INT64_MAX, &ms) == 0)
                return true;
        /* Kafka 2 would convert the records to a format without the fields that a reader needs. */
        if (wire_str_equal(c->name, FORMAT))
                return strncmp(value, "0.", 2) != 0 || strncmp(value, "0.11", 4) == 0;
        for (size_t i = 0; i < ARRAY_SIZE(settings); i++)
                if (settings[i].accepted && wire_str_equal(c->name, settings[i].name))
                        return list_has(settings[i].accepted, ',', value);
        return true;
}

/* A topic with another name may be somebody else's, named by mistake. */
static bool may_repair(const struct kafka *k)
{
        return strcmp(k->topic, DRIVER_SLOT_TOPIC) == 0 &&
               (driver_op_is_drain(k->request->op) || k->request->op == DRIVER_UPKEEP);
}

static bool repair_settings(struct kafka *k, struct incremental_alter_configs_request_config *configs,
                            int32_t n)
{
        struct incremental_alter_configs_request_resource resource = {
                CONFIG_ENTITY_TOPIC, wire_str(k->topic), {configs, n}};
        const struct incremental_alter_configs_request req = {.resources = {&resource, 1}};
        struct incremental_alter_configs_response res;

        if (kafka_ask_blocking(k, KAFKA_STORE, k->round->slot_leader, KEY_INCREMENTAL_ALTER_CONFIGS, &req,
                               &res) < 0)
                return false;
        return res.responses.n == 1 && res.responses.items->error_code == KAFKA_NONE;
}

/* Names every wrong setting, so that one change repairs the topic. */
static int verify_settings(struct kafka *k, const struct describe_configs_response_result *result)
{
        struct incremental_alter_configs_request_config repairs[ARRAY_SIZE(settings)];
        char found[256] = "", wanted[256] = "", value[64];
        int32_t n_repairs = 0;

        for (size_t s = 0; s < ARRAY_SIZE(settings); s++) {
                for (int32_t i = 0; i < result->configs.n; i++) {
                        const struct describe_configs_response_config *c = &result->configs.items[i];
                        const char *comma = found[0] ? "," : "";

                        if (!wire_str_equal(c->name, settings[s].name) || is_acceptable(c, value))
                                continue;
                        (void)snprintf(found + strlen(found), sizeof(found) - strlen(found), "%s%s=%s", comma,
                                       settings[s].name, value);
                        (void)snprintf(wanted + strlen(wanted), sizeof(wanted) - strlen(wanted), "%s%s=%s",
                                       comma, settings[s].name, settings[s].value);
                        repairs[n_repairs++] = (struct incremental_alter_configs_request_config){
                                .name = wire_str(settings[s].name), .value = wire_str(settings[s].value)};
                        break;
                }
        }
        if (!found[0])
                return 0;
        if (may_repair(k) && repair_settings(k, repairs, n_repairs)) {
                slog_notice("slot-topic-repaired", "corrected the settings of the drain slot's topic",
                            SL_STR("topic", k->topic), SL_STR("settings", wanted));
                return kafka_fail(k, -EREMOTEIO, "the settings of topic %s have just been corrected",
                                  k->topic);
        }
        return kafka_fail(k, -EACCES, "topic %.100s has %s, which could lose the drain slot: set %s",
                          k->topic, found, wanted);
}

/* A setting that the broker does not report may have any value. */
static int require_settings(struct kafka *k, const struct describe_configs_response_result *result)
{
        for (size_t s = 0; s < ARRAY_SIZE(settings); s++) {
                bool is_missing = settings[s].accepted;

                for (int32_t i = 0; is_missing && i < result->configs.n; i++)
                        is_missing = !wire_str_equal(result->configs.items[i].name, settings[s].name);
                if (is_missing)
                        return kafka_fail(k, -EACCES,
                                          "Kafka reports no %s for topic %s, so it could lose the drain slot",
                                          settings[s].name, k->topic);
        }
        return 0;
}

/* An administrator, or a consumer with automatic topic creation, may have created the topic. */
static int verify_at(struct kafka *k, const struct kafka_node *n)
{
        struct describe_configs_request_resource resource = {
                CONFIG_ENTITY_TOPIC, wire_str(k->topic), {NULL, -1}};
        struct describe_configs_response res = {0};
        int r = kafka_probe_store(k, n, k->topic);

        if (r == 0)
                r = kafka_ask_blocking(k, KAFKA_STORE, n, KEY_DESCRIBE_CONFIGS,
                                       &(struct describe_configs_request){.resources = {&resource, 1}}, &res);
        if (r < 0 || res.results.n != 1)
                return r < 0 ? r : malformed(k);
        r = kafka_error(k, res.results.items->error_code, "DescribeConfigs", "DescribeConfigs", k->topic);
        return r < 0 ? r : verify_settings(k, res.results.items) ?: require_settings(k, res.results.items);
}

/* Each replica applies its own defaults. Without a view, only the leader is known. */
int slot_verify(struct kafka *k)
{
        const struct kafka_view *v = &k->round->view;
        const struct kafka_partition *p = view_slot_partition(v);
        int r;

        if (k->slot_topic_verified)
                return 0;
        r = verify_at(k, k->round->slot_leader);
        for (const struct kafka_node *n = v->nodes; r == 0 && p && n < v->nodes + v->n_nodes; n++)
                if (node_responds(n) && n != k->round->slot_leader && partition_is_on(p, n->id))
                        r = verify_at(k, n);
        k->slot_topic_verified = r == 0;
        return r;
}

static int produce(struct kafka *k, struct wire_bytes value, struct produce_response_partition *ret)
{
        const struct record_spec record = {
                .timestamp_ms = clock_real_ms(), .key = WIRE_NULL_BYTES, .value = value};
        cleanup_with(buf_donep) struct buf batch = {0};
        struct produce_request_partition partition = {0};
        struct produce_request_topic topic = {.name = wire_str(k->topic), .partition_data = {&partition, 1}};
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
        if (is_permanent(ret->error_code))
                return kafka_fail(k, -EPERM,
                                  "Kafka rejects records for topic %s with %s: give it "
                                  "max.message.bytes=4194304, " REQUIRED_SETTINGS,
                                  k->topic, kafka_error_name(ret->error_code));
        return kafka_error(k, ret->error_code, "Produce", "Write", k->topic);
}

/* Without the right to delete, the topic only grows. Kafka's authorizer logs every denial. */
static void trim(struct kafka *k)
{
        const struct kafka_round *round = k->round;
        struct delete_records_request_partition partition = {.offset = round->step.slot_end - TRIM_TO};
        struct delete_records_request_topic topic = {wire_str(k->topic), {&partition, 1}};
        struct delete_records_response res;
        int16_t code;

        if (round->slot.has_orders)
                partition.offset = MIN(partition.offset, round->slot.orders_from);
        if (kafka_ask(k, round->slot_leader, KEY_DELETE_RECORDS,
                      &(struct delete_records_request){{&topic, 1}, 0}, &res) < 0 ||
            res.topics.n != 1 || res.topics.items->partitions.n != 1)
                return;
        code = res.topics.items->partitions.items->error_code;
        if (code == KAFKA_TOPIC_AUTHORIZATION_FAILED || is_permanent(code))
                k->trim_after_ms = round->step.now_ms + TRIM_DENIED_MS;
}

static int conflict(struct kafka *k)
{
        return kafka_fail(k, -EAGAIN, "another client changed the drain slot");
}

/* A void record changes nothing, but takes the offset that other writers expect. If they all started again,
 * each one's record would void the next one's, indefinitely. */
static int skip_void_records(struct kafka *k)
{
        struct step *s = &k->round->step;
        int64_t end = 0;
        int r = list_offset(k, LATEST, &end);

        if (r == 0)
                r = scan(k, s->slot_end, end, NULL, NULL);
        if (r != 0)
                return r < 0 ? r : conflict(k);
        s->slot_end = MAX(s->slot_end, end);
        return 0;
}

/* Returns 1 if the record has landed at another offset. */
static int append(struct kafka *k, const struct replica_order *orders, size_t n)
{
        struct step *s = &k->round->step;
        cleanup_with(freep) char *text =
                slot_record_format(s->slot, s->slot_end, s->not_before_ms, orders, n);
        struct wire_bytes value = wire_str_as_bytes(wire_str(text));
        struct produce_response_partition res = {0};
        int r = text ? produce(k, value, &res) : -ENOMEM;

        if (r < 0)
                return r;
        if (res.log_append_time_ms <= 0) {
                k->slot_topic_verified = false;
                return kafka_fail(k, -EACCES, "topic %s needs message.timestamp.type=LogAppendTime",
                                  k->topic);
        }
        s->now_ms = clock_mono_ms();
        step_learn_time(s, res.log_append_time_ms);
        r = slot_record_parse(value, res.base_offset, res.log_append_time_ms, s->slot, NULL, &k->arena);
        if (r == 0 && res.base_offset != s->slot_end)
                return 1;
        if (r == 0)
                return conflict(k);
        if (r > 0 && ++s->slot_end - res.log_start_offset >= TRIM_AT && s->now_ms >= k->trim_after_ms)
                trim(k);
        return MIN(r, 0);
}

int slot_write(struct kafka *k, const struct replica_order *orders, size_t n)
{
        int r = slot_verify(k);

        for (int attempt = 1; r == 0 && attempt <= APPENDS; attempt++) {
                int64_t began_ms = clock_mono_ms(), spread_ms;
                struct uuid dice;

                r = skip_void_records(k);
                if (r == 0)
                        r = append(k, orders, n);
                if (r <= 0)
                        return r;
                /* Writers collide within the duration of an append, so a random multiple of it separates
                 * them. */
                spread_ms = MIN((clock_mono_ms() - began_ms + 1) << attempt, (int64_t)ELECTION_MS);
                r = uuid_random(&dice);
                if (r == 0)
                        r = kpool_pause(k->pool, 1 + spread_ms * dice.bytes[1] / UINT8_MAX);
        }
        return r < 0 ? r : conflict(k);
}
