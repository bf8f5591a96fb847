#include "cli/roll/probe_topic.h"

#include <string.h>

#include "base/json_get.h"
#include "cli/kafka/kafka_admin.h"
#include "cli/roll/probe_traffic.h"
#include "wire/create_topics.h"
#include "wire/delete_topics.h"
#include "wire/error.h"

#define TIMEOUT_MS 15000

static int find_bootstrap(const struct roll_options *o, const struct sidecar_config *config, json_t *probe)
{
        cleanup_with(buf_donep) struct buf list = {0};
        const char *given = o->target.bootstrap;

        /* A resumed roll keeps its list if the cluster cannot provide one now. */
        if (!given && target_brokers("roll", config, &list) < 0)
                return json_object_get(probe, "bootstrap") ? CLI_OK : CLI_UNAVAILABLE;
        return json_object_set_new(probe, "bootstrap", json_string(given ?: buf_cstr(&list))) < 0 ? CLI_FAILED
                                                                                                  : CLI_OK;
}

/* A replica on a broker that has stepped down or is drained would stay out of sync. */
static int32_t list_places(struct kafka_admin *k, const struct metadata_response *m, struct roll *roll,
                           struct probe_place ret[PROBE_BROKERS_MAX])
{
        int32_t n = 0;

        for (const struct metadata_response_broker *b = m->brokers.items;
             b < m->brokers.items + m->brokers.n && n < PROBE_BROKERS_MAX; b++) {
                const struct roll_broker *known = roll_find(roll, b->node_id);
                const char *rack =
                        b->rack.len > 0 ? arena_strndup(&k->arena, b->rack.data, (size_t)b->rack.len) : NULL;

                if (!known || !(known->now.stepped_down || known->now.draining))
                        ret[n++] = (struct probe_place){b->node_id, rack ? rack : ""};
        }
        return n;
}

static int create(struct kafka_admin *k, const char *name, const struct probe_place *places, int32_t n)
{
        /* With min.insync.replicas=1, this topic never delays a stop that the others allow. */
        struct create_topics_request_config configs[] = {{wire_str("min.insync.replicas"), wire_str("1")},
                                                         {wire_str("cleanup.policy"), wire_str("delete")}};
        struct create_topics_request_assignment assignments[PROBE_BROKERS_MAX];
        struct create_topics_request_topic topic = {
                wire_str(name), -1, -1, {assignments, n}, {configs, ARRAY_SIZE(configs)}};
        int32_t replicas[PROBE_BROKERS_MAX][PROBE_REPLICAS];
        const struct create_topics_response_topic *result;
        struct create_topics_response *res;
        int r;

        for (int32_t i = 0; i < n; i++)
                assignments[i] = (struct create_topics_request_assignment){
                        i, {replicas[i], probe_assign(places, n, i, replicas[i])}};
        r = kafka_admin_ask_controller(k, wire_api_find(KEY_CREATE_TOPICS), 7,
                                       &(struct create_topics_request){{&topic, 1}, TIMEOUT_MS, false},
                                       kafka_admin_creation_moved, (void **)&res);
        if (r < 0 || res->topics.n != 1)
                return r < 0 ? r : -EBADMSG;
        result = res->topics.items;
        if (result->error_code == KAFKA_NONE)
                return 0;
        (void)snprintf(k->error, sizeof(k->error), "%s %.*s", kafka_error_name(result->error_code),
                       MIN(MAX(result->error_message.len, 0), 300), result->error_message.data ?: "");
        return -EPERM;
}

static int ensure_topic(const char *name, struct roll_record *record)
{
        cleanup_with(kafka_admin_donep) struct kafka_admin k = {0};
        struct probe_place places[PROBE_BROKERS_MAX];
        struct metadata_response *m;
        int r;

        kafka_admin_init(&k, json_get_text(record->probe, "bootstrap"), TIMEOUT_MS);
        r = kafka_admin_metadata(&k, name, &m);
        if (r < 0)
                return cli_fail(CLI_UNAVAILABLE, "roll",
                                "cannot probe: %s; name a Kafka listener with --bootstrap-server, "
                                "and its settings with --command-config",
                                k.error);
        if (m->topics.n == 1 && m->topics.items->partitions.n > 0)
                return CLI_OK;
        r = create(&k, name, places, list_places(&k, m, &record->roll, places));
        if (r == 0)
                return json_object_set_new(record->probe, "created", json_string(name)) < 0 ? CLI_FAILED
                                                                                            : CLI_OK;
        return cli_fail(CLI_FAILED, "roll",
                        "cannot create topic %s: %s; allow it, or name a topic with a partition "
                        "per broker in --probe-topic",
                        name, k.error[0] ? k.error : strerrordesc_np(-r));
}

/* A Stepdown cluster's admin API needs no client settings, so none may have been loaded yet. */
static int log_in(const struct roll_options *o, const struct sidecar_config *config)
{
        if (config->broker_kind == BROKER_KAFKA || o->target.bootstrap)
                return CLI_OK;
        return target_log_in("roll", NULL) < 0 || (o->statefulset && target_check_operator("roll") < 0)
                       ? CLI_USAGE
                       : CLI_OK;
}

int probe_topic_prepare(const struct roll_options *o, const struct sidecar_config *config,
                        struct roll_record *record)
{
        int status;

        if (!o->probe && !record->probe)
                return CLI_OK;
        status = log_in(o, config);
        if (!o->probe || o->abort)
                return CLI_OK;
        if (!record->probe && !(record->probe = json_object()))
                return CLI_FAILED;
        if (status == CLI_OK)
                status = find_bootstrap(o, config, record->probe);
        if (status == CLI_OK)
                status = ensure_topic(o->probe_topic, record);
        return o->resume && json_object_get(record->probe, "bootstrap") ? CLI_OK : status;
}

void probe_topic_remove(const struct roll_record *record)
{
        cleanup_with(kafka_admin_donep) struct kafka_admin k = {0};
        struct wire_str name = wire_str(json_get_text(record->probe, "created"));
        const struct delete_topics_request req = {.topic_names = {&name, 1}, .timeout_ms = TIMEOUT_MS};
        struct delete_topics_response *res;
        const char *why = k.error;

        if (name.len <= 0)
                return;
        kafka_admin_init(&k, json_get_text(record->probe, "bootstrap"), TIMEOUT_MS);
        if (kafka_admin_ask_controller(&k, wire_api_find(KEY_DELETE_TOPICS), 5, &req,
                                       kafka_admin_deletion_moved, (void **)&res) == 0 &&
            res->responses.n == 1) {
                int16_t code = res->responses.items->error_code;

                if (code == KAFKA_NONE || code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION)
                        return;
                why = kafka_error_name(code);
        }
        (void)fprintf(stderr, "stepdown roll: cannot delete topic %s (%s); delete it yourself\n", name.data,
                      why);
}
