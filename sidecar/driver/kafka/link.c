/* Requests to Kafka's brokers: addresses, versions and the wording of errors. */
#include <inttypes.h>
#include <string.h>

#include "base/parse.h"
#include "base/slog.h"
#include "base/text.h"
#include "driver/kafka/kafka.h"
#include "wire/api_versions.h"
#include "wire/describe_configs.h"
#include "wire/error.h"

#define METADATA_TOPIC "__cluster_metadata"

/* A minimum is the first version with a guarantee that the driver relies on. */
static const struct {
        int16_t key, min, max;
} versions[] = {
        {KEY_PRODUCE, 3, 9},
        {KEY_FETCH, 4, 12},       /* later ones need topic IDs */
        {KEY_LIST_OFFSETS, 5, 7}, /* a new leader does not report an outdated high watermark */
        {KEY_METADATA, 7, 12},    /* creates no topic, and lists offline replicas */
        {KEY_CREATE_TOPICS, 2, 7},
        {KEY_DELETE_RECORDS, 0, 2},
        {KEY_DESCRIBE_CONFIGS, 1, 4},
        {KEY_DESCRIBE_LOG_DIRS, 1, 5}, /* 5 reports cordoned directories */
        {KEY_ELECT_LEADERS, 1, 2},
        {KEY_ALTER_PARTITION_REASSIGNMENTS, 0, 1},
        {KEY_LIST_PARTITION_REASSIGNMENTS, 0, 0},
        {KEY_DESCRIBE_QUORUM, 0, 2},
        {KEY_DESCRIBE_CLUSTER, 1, 2}, /* describes controllers */
        {KEY_API_VERSIONS, 0, 3},
        {KEY_INCREMENTAL_ALTER_CONFIGS, 0, 1},
        {KEY_DESCRIBE_TOPIC_PARTITIONS, 0, 0},
};

static struct describe_quorum_request_partition metadata_partition;
static struct describe_quorum_request_topic metadata_topic = {
        {.data = METADATA_TOPIC, .len = sizeof(METADATA_TOPIC) - 1}, {&metadata_partition, 1}};
const struct describe_quorum_request kafka_quorum_request = {{&metadata_topic, 1}};

static void add_address(struct kafka *k, const char *host, uint16_t port)
{
        for (int i = 0; i < k->n_addresses; i++)
                if (k->addresses[i].port == port && strcmp(k->addresses[i].host, host) == 0)
                        return;
        if (k->n_addresses == KAFKA_ADDRESSES_MAX)
                return;
        (void)snprintf(k->addresses[k->n_addresses].host, sizeof(k->addresses[0].host), "%s", host);
        k->addresses[k->n_addresses++].port = port;
}

int kafka_parse_bootstrap(struct kafka *k, const char *list)
{
        char host[256];
        uint16_t port;
        int r;

        while ((r = bootstrap_next(&list, host, &port)) > 0)
                add_address(k, host, port);
        return r < 0 || k->n_addresses == 0 ? -EINVAL : 0;
}

int kafka_error(struct kafka *k, int16_t code, const char *request, const char *operation, const char *topic)
{
        if (code == KAFKA_NONE)
                return 0;
        if (code == KAFKA_CLUSTER_AUTHORIZATION_FAILED || code == KAFKA_TOPIC_AUTHORIZATION_FAILED)
                return kafka_fail(k, -EACCES, "Kafka denied %s: grant this user the ACL %s on %s%s", request,
                                  operation, topic ? "topic " : "the cluster", topic ? topic : "");
        return kafka_fail(k, -EREMOTEIO, "%s%s%s failed with %s", request, topic ? " for topic " : "",
                          topic ? topic : "", kafka_error_name(code));
}

void kafka_warn(struct kafka *k, const char *consequence)
{
        if (strcmp(k->warned.text, k->reply->why.text) != 0)
                slog_warning("kafka-request-failed", consequence, SL_STR("why", k->reply->why.text));
        k->warned = k->reply->why;
}

struct kpool_call kafka_call_at(const char *host, uint16_t port, int16_t key, const void *body,
                                void *response)
{
        struct kpool_call call = {.host = host, .port = port, .body = body, .response = response};

        call.api = key == KEY_DESCRIBE_QUORUM ? &describe_quorum_api : wire_api_find(key);
        for (size_t i = 0; i < ARRAY_SIZE(versions); i++) {
                if (versions[i].key == key) {
                        call.min_version = versions[i].min;
                        call.max_version = versions[i].max;
                }
        }
        return call;
}

/* A terminating pod's advertised name may no longer resolve, so the local broker is reached locally. */
struct kpool_call kafka_call(const struct kafka *k, const struct kafka_node *to, int16_t key,
                             const void *body, void *response)
{
        if (to->id == k->local_id)
                return kafka_call_at(k->addresses[0].host, k->addresses[0].port, key, body, response);
        return kafka_call_at(to->host, to->port, key, body, response);
}

struct kafka_address kafka_address_of(const struct kafka *k, const struct kafka_node *n)
{
        const struct kpool_call call = kafka_call(k, n, KEY_API_VERSIONS, NULL, NULL);
        struct kafka_address at = {.port = call.port};

        (void)snprintf(at.host, sizeof(at.host), "%s", call.host);
        return at;
}

int kafka_result(struct kafka *k, const struct kpool_call *call)
{
        char address[HOST_PORT_SIZE];

        if (call->result == 0)
                return 0;
        k->reply->probe.contact = call->contact;
        format_host_port(call->host, call->port, address);
        if (call->result == -EPROTONOSUPPORT)
                return kafka_fail(
                        k, call->result,
                        "%s does not support %s; use a broker listener of Kafka 2.4 or later, not a "
                        "controller listener",
                        address, call->api->name);
        /* The operation's own errors have other meanings. */
        return kafka_fail(k, call->result == -EACCES || call->result == -EAGAIN ? -EIO : call->result,
                          "%s: %s", address, kclient_explain(call->host, call->port, call->result));
}

static int run(struct kafka *k, struct kpool_call *call)
{
        kpool_run(k->pool, call, 1, k->timeout_ms, &k->arena);
        return kafka_result(k, call);
}

int kafka_ask(struct kafka *k, const struct kafka_node *to, int16_t key, const void *body, void *response)
{
        struct kpool_call call = kafka_call(k, to, key, body, response);

        return run(k, &call);
}

struct api_versions_request kafka_versions_request(void)
{
        return (struct api_versions_request){.client_software_name = wire_str("stepdown"),
                                             .client_software_version = wire_str("1"),
                                             .cluster_id = WIRE_NULL_STR,
                                             .node_id = -1};
}

int kafka_ask_versions(struct kafka *k, const struct kafka_node *n, struct api_versions_response *ret)
{
        const struct api_versions_request req = kafka_versions_request();
        int r = kafka_ask(k, n, KEY_API_VERSIONS, &req, ret);

        return r < 0 ? r : kafka_error(k, ret->error_code, "ApiVersions", "Describe", NULL);
}

const struct kafka_node *kafka_controller(struct kafka *k)
{
        const struct kafka_view *v = &k->round->view;
        /* Brokers forward requests to a KRaft controller. */
        const struct kafka_node *to = v->kraft || v->migrating ? k->round->via : view_node(v, v->controller);

        if (v->controller_available && to)
                return to;
        reason_format(&k->reply->why, "%s", stop_cause_text(CAUSE_NO_CONTROLLER));
        return NULL;
}

int kafka_ask_controller(struct kafka *k, int16_t key, const void *body, void *response)
{
        const struct kafka_node *to = kafka_controller(k);

        return to ? kafka_ask(k, to, key, body, response) : -EHOSTDOWN;
}

const char *kafka_broker_setting(struct kafka *k, const struct kafka_node *n, const char *name)
{
        struct wire_str key = wire_str(name), value;
        struct describe_configs_request_resource resource = {CONFIG_ENTITY_BROKER,
                                                             .configuration_keys = {&key, 1}};
        struct describe_configs_response res;
        char id[12];

        (void)snprintf(id, sizeof(id), "%" PRId32, n->id);
        resource.resource_name = wire_str(id);
        if (kafka_ask(k, n, KEY_DESCRIBE_CONFIGS,
                      &(struct describe_configs_request){.resources = {&resource, 1}}, &res) < 0 ||
            res.results.n != 1 || res.results.items->configs.n != 1)
                return NULL;
        value = res.results.items->configs.items->value;
        return value.len > 0 ? arena_strndup(&k->arena, value.data, (size_t)value.len) : NULL;
}

/* A broker describes only its own configuration. */
static int probe_local_id(struct kafka *k)
{
        const struct kafka_view *v = &k->round->view;
        struct describe_configs_request_resource resources[KAFKA_NODES_MAX];
        struct describe_configs_request req = {.resources = {resources, v->n_nodes}};
        struct describe_configs_response res;
        struct kpool_call call =
                kafka_call_at(k->addresses[0].host, k->addresses[0].port, KEY_DESCRIBE_CONFIGS, &req, &res);
        struct wire_str key = wire_str("broker.id");
        char names[KAFKA_NODES_MAX][12];
        int r;

        for (int32_t i = 0; i < v->n_nodes; i++) {
                (void)snprintf(names[i], sizeof(names[i]), "%" PRId32, v->nodes[i].id);
                resources[i] = (struct describe_configs_request_resource){
                        CONFIG_ENTITY_BROKER, wire_str(names[i]), {&key, 1}};
        }
        r = run(k, &call);
        for (int32_t i = 0; r == 0 && i < res.results.n; i++) {
                const struct describe_configs_response_result *result = &res.results.items[i];

                if (result->error_code == KAFKA_CLUSTER_AUTHORIZATION_FAILED)
                        return kafka_error(k, result->error_code, "DescribeConfigs", "DescribeConfigs", NULL);
                for (int32_t n = 0; result->error_code == KAFKA_NONE && n < v->n_nodes; n++)
                        if (wire_str_equal(result->resource_name, names[n]))
                                k->local_id = v->nodes[n].id;
        }
        return r;
}

/* A list that every host shares must not make them all take its first broker for their own. */
static void find_local_id(struct kafka *k, bool on_this_host)
{
        const struct kafka_view *v = &k->round->view;

        if (!on_this_host) {
                reason_format(&k->local_why, "the first bootstrap server, %s, is not on this host",
                              k->addresses[0].host);
                return;
        }
        for (int32_t i = 0; i < v->n_nodes; i++)
                if (v->nodes[i].port == k->addresses[0].port &&
                    strcmp(v->nodes[i].host, k->addresses[0].host) == 0)
                        k->local_id = v->nodes[i].id;
        if (k->local_id < 0 && probe_local_id(k) == -EACCES)
                k->local_why = k->reply->why;
}

static bool is_loopback_name(const char *host)
{
        return strcmp(host, "localhost") == 0 || strcmp(host, "127.0.0.1") == 0 || strcmp(host, "::1") == 0;
}

/* "localhost:PORT" means this host's broker, but fails if its certificate lacks that name or its listener is
 * bound to another address. It is then the broker that advertises the same port at an address of this host.
 */
static void find_local_id_by_advertised_name(struct kafka *k)
{
        const struct kafka_view *v = &k->round->view;
        struct kpool_call *calls = arena_alloc(&k->arena, KAFKA_NODES_MAX, sizeof(*calls));
        struct api_versions_response *responses = arena_alloc(&k->arena, KAFKA_NODES_MAX, sizeof(*responses));
        const struct kafka_node *asked[KAFKA_NODES_MAX], *found = NULL;
        const struct api_versions_request request = kafka_versions_request();
        size_t n = 0, n_local = 0;

        for (const struct kafka_node *node = v->nodes; calls && responses && node < v->nodes + v->n_nodes;
             node++) {
                if (!node->registered || node->port != k->addresses[0].port)
                        continue;
                calls[n] = kafka_call_at(node->host, node->port, KEY_API_VERSIONS, &request, &responses[n]);
                asked[n++] = node;
        }
        if (n > 0)
                kpool_run(k->pool, calls, n, k->timeout_ms, &k->arena);
        for (size_t i = 0; i < n; i++) {
                if (calls[i].result == 0 && calls[i].local) {
                        found = asked[i];
                        n_local++;
                }
        }
        /* With several, the address does not say which one is meant. */
        if (n_local != 1)
                return;
        k->local_id = found->id;
        (void)snprintf(k->addresses[0].host, sizeof(k->addresses[0].host), "%s", found->host);
}

/* An address that is not configured may have passed to another cluster since it was learned. */
static int check_metadata(struct kafka *k, const struct kpool_call *call, const struct metadata_response *m)
{
        if (m->brokers.n == 0)
                return kafka_fail(k, -EHOSTDOWN, "%s has no metadata yet", call->host);
        if (k->next_address >= k->n_configured && k->cluster_id[0] &&
            !wire_str_equal(m->cluster_id, k->cluster_id))
                return kafka_fail(k, -ENXIO, "%s belongs to another cluster now", call->host);
        return 0;
}

/* Tries every address once. After a success, *@call is the one that has responded. */
static int ask_any_address(struct kafka *k, const struct metadata_request *req, struct kpool_call *call,
                           struct metadata_response *ret)
{
        enum contact best = CONTACT_UNKNOWN;
        struct reason rejection = {0};
        int first_error = -EHOSTUNREACH;

        for (int tried = 0; tried < k->n_addresses; tried++) {
                int r;

                *call = kafka_call_at(k->addresses[k->next_address].host, k->addresses[k->next_address].port,
                                      KEY_METADATA, req, ret);
                r = run(k, call) ?: check_metadata(k, call, ret);
                if (r == 0)
                        return 0;
                if (k->next_address == 0) {
                        first_error = r;
                        k->round->first_address = (struct node_probe){
                                .contact = call->result == 0 ? CONTACT_UNKNOWN : call->contact,
                                .is_outside = call->result == 0};
                }
                best = MAX(best, call->contact);
                if (r == -EKEYREJECTED)
                        rejection = k->reply->why;
                k->next_address = (k->next_address + 1) % k->n_addresses;
        }
        /* Another host's closed port must not hide a wrong password. */
        if (rejection.text[0])
                k->reply->why = rejection;
        k->reply->probe.contact = best;
        return first_error;
}

int kafka_bootstrap(struct kafka *k, struct metadata_response *ret)
{
        struct metadata_request_topic topic = {.name = wire_str(k->topic)};
        const struct metadata_request req = {.topics = {&topic, 1}};
        struct kafka_view *v = &k->round->view;
        bool seeks_local = k->next_address == 0 && k->request->broker < 0 && k->local_id < 0;
        struct kpool_call call = {0};
        int r = ask_any_address(k, &req, &call, ret);

        if (r < 0)
                return r;
        k->round->local_responds = k->next_address == 0 && call.local;
        if (view_set_brokers(v, ret) < 0)
                return kafka_fail(k, -EACCES, "the cluster has more than %d nodes", KAFKA_NODES_MAX);
        for (int32_t i = 0; i < v->n_nodes; i++)
                if (v->nodes[i].registered)
                        add_address(k, v->nodes[i].host, v->nodes[i].port);
        text_copy(k->cluster_id, sizeof(k->cluster_id), v->cluster_id);
        if (k->request->op == DRIVER_UPKEEP)
                kafka_remember_brokers(k);
        if (k->next_address == 0 && k->local_id < 0 && !k->local_why.text[0])
                find_local_id(k, call.local);
        else if (k->next_address != 0 && seeks_local && is_loopback_name(k->addresses[0].host))
                find_local_id_by_advertised_name(k);
        return 0;
}
