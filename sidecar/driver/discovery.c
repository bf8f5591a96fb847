#include "driver/discovery.h"

#include <inttypes.h>
#include <string.h>

#include "base/parse.h"
#include "client/kpool.h"
#include "driver/endpoints.h"
#include "driver/kafka/view_core.h"
#include "wire/describe_configs.h"

/* If it passes, the Kafka driver still refuses to open a second slot. */
#define TIMEOUT_MS 4000

struct search {
        struct kpool *pool;
        struct arena arena;
        struct metadata_response metadata;
};

struct server {
        char host[256];
        uint16_t port;
        bool local;
};

static int ask(struct search *s, struct server *to, int16_t key, int16_t version, const void *body,
               void *response)
{
        struct kpool_call call = {.host = to->host,
                                  .port = to->port,
                                  .api = wire_api_find(key),
                                  .min_version = version,
                                  .max_version = version,
                                  .body = body,
                                  .response = response};

        kpool_run(s->pool, &call, 1, TIMEOUT_MS, &s->arena);
        to->local = call.local;
        return call.result;
}

static bool find_controller(const struct metadata_response *m, struct server *ret)
{
        for (const struct metadata_response_broker *b = m->brokers.items; b < m->brokers.items + m->brokers.n;
             b++) {
                if (b->node_id == m->controller_id && b->host.len > 0) {
                        (void)snprintf(ret->host, sizeof(ret->host), "%.*s", b->host.len, b->host.data);
                        ret->port = (uint16_t)b->port;
                        return true;
                }
        }
        return false;
}

/* Empty if the broker reports no value, as Apache Kafka does for keys that it does not know. */
static void get_setting(const struct describe_configs_response_result *r, const char *key, char ret[256])
{
        ret[0] = '\0';
        for (const struct describe_configs_response_config *c = r->configs.items;
             c < r->configs.items + r->configs.n; c++)
                if (wire_str_equal(c->name, key) && c->value.len > 0)
                        (void)snprintf(ret, 256, "%.*s", c->value.len, c->value.data);
}

static bool is_loopback(const char *host)
{
        return strncmp(host, "127.", 4) == 0 || strcmp(host, "::1") == 0 || strcmp(host, "localhost") == 0;
}

static void format_endpoint(const struct describe_configs_response_result *r, const struct server *at,
                            char ret[ENDPOINT_SIZE])
{
        char listener[256], certificate[256], host[256] = "", address[HOST_PORT_SIZE];
        int32_t number;
        uint16_t port;

        get_setting(r, "admin.advertised", listener);
        if (!listener[0])
                get_setting(r, "admin.listener", listener);
        get_setting(r, "admin.tls.cert.file", certificate);
        if (listener[0] == ':' && parse_int32(listener + 1, 1, UINT16_MAX, &number) == 0)
                port = (uint16_t)number;
        else if (parse_host_port(listener, host, &port) < 0)
                return;
        /* Another host's loopback address would reach whichever broker runs on this one. */
        if (is_loopback(host) && !at->local)
                return;
        format_host_port(!host[0] || strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0 ? at->host
                                                                                             : host,
                         port, address);
        (void)snprintf(ret, ENDPOINT_SIZE, "%s://%s", certificate[0] ? "https" : "http", address);
}

/* A broker describes only its own settings, which also reveals its ID. Returns that, or -1. */
static int32_t describe(struct search *s, struct server *at, char ret_endpoint[ENDPOINT_SIZE])
{
        struct wire_str keys[] = {wire_str("admin.listener"), wire_str("admin.advertised"),
                                  wire_str("admin.tls.cert.file")};
        struct describe_configs_request_resource resources[KAFKA_NODES_MAX];
        struct describe_configs_request req = {
                .resources = {resources, MIN(s->metadata.brokers.n, KAFKA_NODES_MAX)}};
        struct describe_configs_response res;
        char names[KAFKA_NODES_MAX][12];

        for (int32_t i = 0; i < req.resources.n; i++) {
                (void)snprintf(names[i], sizeof(names[i]), "%" PRId32, s->metadata.brokers.items[i].node_id);
                resources[i] = (struct describe_configs_request_resource){
                        CONFIG_ENTITY_BROKER, wire_str(names[i]), {keys, ARRAY_SIZE(keys)}};
        }
        if (ask(s, at, KEY_DESCRIBE_CONFIGS, 1, &req, &res) < 0)
                return -1;
        for (int32_t i = 0; i < res.results.n; i++) {
                for (int32_t b = 0; res.results.items[i].error_code == 0 && b < req.resources.n; b++) {
                        if (wire_str_equal(res.results.items[i].resource_name, names[b])) {
                                format_endpoint(&res.results.items[i], at, ret_endpoint);
                                return s->metadata.brokers.items[b].node_id;
                        }
                }
        }
        return -1;
}

static int search(struct search *s, const char *bootstrap, struct discovery *ret, struct reason *why)
{
        char own[ENDPOINT_SIZE] = "", controllers[ENDPOINT_SIZE] = "";
        struct api_versions_response versions;
        struct server first, controller;
        int r = -EHOSTUNREACH;

        while (r < 0 && bootstrap_next(&bootstrap, first.host, &first.port) > 0)
                r = ask(s, &first, KEY_API_VERSIONS, 0, &(struct api_versions_request){0}, &versions);
        if (r < 0 || versions_offer(&versions, KEY_DESCRIBE_QUORUM) ||
            ask(s, &first, KEY_METADATA, 4, &(struct metadata_request){0}, &s->metadata) < 0)
                return 0;
        if (!find_controller(&s->metadata, &controller))
                controller = first;
        if (ask(s, &controller, KEY_API_VERSIONS, 0, &(struct api_versions_request){0}, &versions) < 0 ||
            !versions_are_stepdowns(&versions))
                return 0;
        ret->broker = describe(s, &first, own);
        (void)describe(s, &controller, controllers);
        if (ret->broker < 0 || (!own[0] && !controllers[0]))
                return reason_set(
                        why, "this is a Stepdown cluster, but its admin listener is unknown or accepts only "
                             "local connections: use --endpoints, or grant the ACL DescribeConfigs on the "
                             "cluster and set admin.listener");
        (void)snprintf(ret->endpoints, sizeof(ret->endpoints), "%s%s%s", own,
                       own[0] && controllers[0] ? "," : "", controllers);
        return 1;
}

int discover_stepdown(const char *bootstrap, struct discovery *ret, struct reason *why)
{
        static const atomic_bool never;
        cleanup_with(loop_freep) struct loop *loop = NULL;
        struct search s = {0};
        int r = loop_new("discovery", &loop);

        reason_format(why, "out of memory");
        s.pool = r == 0 ? kpool_new(loop, "stepdown-sidecar", &never) : NULL;
        r = s.pool ? search(&s, bootstrap, ret, why) : -ENOMEM;
        (void)kpool_free(s.pool);
        arena_done(&s.arena);
        return r;
}
