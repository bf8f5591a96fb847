#include "cli/kafka/kafka_admin.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "base/parse.h"
#include "client/identity.h"
#include "wire/api_versions.h"
#include "wire/create_topics.h"
#include "wire/delete_topics.h"
#include "wire/error.h"

#define CLIENT_ID     "stepdown-cli"
#define RETRY_WAIT_MS 200
#define THERE_MS      5000

void kafka_admin_init(struct kafka_admin *k, const char *bootstrap, int64_t timeout_ms)
{
        memset(k, 0, sizeof(*k));
        k->guessed = !bootstrap;
        k->bootstrap = bootstrap ? bootstrap : "127.0.0.1:9092";
        k->timeout_ms = timeout_ms;
        arena_init(&k->arena, 0);
}

void kafka_admin_done(struct kafka_admin *k)
{
        k->pool = kpool_free(k->pool);
        k->loop = loop_free(k->loop);
        arena_done(&k->arena);
}

bool kafka_admin_logs_in_with(int mechanism)
{
        cleanup_with(identity_unrefp) struct identity *id = identity_get();

        return id && id->sasl && find_name(sasl_mechanism_names, wire_str(id->sasl->mechanism)) == mechanism;
}

int kafka_admin_open_pool(struct kafka_admin *k)
{
        static const atomic_bool never_cancelled;
        int r = k->loop ? 0 : loop_new("kafka-admin", &k->loop);

        if (r < 0)
                return r;
        if (!k->pool)
                k->pool = kpool_new(k->loop, CLIENT_ID, &never_cancelled);
        return k->pool ? 0 : -ENOMEM;
}

/* At the highest version up to c.max_version that both sides know, over a connection that stays open. */
static int call(struct kafka_admin *k, const char *host, uint16_t port, int64_t timeout_ms,
                struct kpool_call c)
{
        int r = kafka_admin_open_pool(k);

        if (r < 0)
                return r;
        c.host = host;
        c.port = port;
        kpool_run(k->pool, &c, 1, timeout_ms, &k->arena);
        return c.result;
}
#define REQUEST(api_, version_, body_, response_, ...)                                                       \
        ((struct kpool_call){.api = (api_),                                                                  \
                             .max_version = (version_),                                                      \
                             .body = (body_),                                                                \
                             .response = (response_),                                                        \
                             __VA_ARGS__})

/* -EINVAL if an item is not host:port. */
static int count_addresses(struct kafka_admin *k)
{
        const char *list = k->bootstrap, *item;
        char host[256];
        uint16_t port;
        int n = 0, r;

        for (item = list; (r = bootstrap_next(&list, host, &port)) > 0; item = list)
                n++;
        if (r == 0)
                return n;
        item += strspn(item, ", \t\r\n");
        (void)snprintf(k->error, sizeof(k->error), "'%.*s' in --bootstrap is not host:port",
                       (int)MIN(list - item, (ptrdiff_t)300), item);
        return r;
}

static int64_t ms_left(int64_t until_ms)
{
        return MAX(until_ms - clock_mono_ms(), INT64_C(1));
}

/* -EAGAIN: the broker is starting. It then lists no brokers, or disconnects if the request names topics. */
static int ask_metadata(struct kafka_admin *k, const char *host, uint16_t port,
                        const struct metadata_request *req, int64_t timeout_ms, struct metadata_response *res)
{
        static const struct metadata_request no_topics;
        const struct wire_api *api = wire_api_find(KEY_METADATA);
        int64_t until_ms = clock_mono_ms() + timeout_ms;
        int r = call(k, host, port, timeout_ms, REQUEST(api, 12, req, res));

        /* A listener that requires TLS or SASL disconnects too, but does so for every request. */
        if (r == -ECONNRESET && req->topics.n != 0 &&
            call(k, host, port, ms_left(until_ms), REQUEST(api, 12, &no_topics, res)) == 0)
                return -EAGAIN;
        return r == 0 && res->brokers.n == 0 ? -EAGAIN : r;
}

static int ask_bootstrap(struct kafka_admin *k, const struct metadata_request *req, int64_t until_ms,
                         struct metadata_response *res)
{
        char host[256], at[HOST_PORT_SIZE], tried[300] = "", starting[HOST_PORT_SIZE] = "";
        int left = count_addresses(k), last = -ENOENT;
        const char *list = k->bootstrap;
        uint16_t port;

        if (left < 0)
                return left;
        for (; left > 0 && bootstrap_next(&list, host, &port) > 0; left--) {
                /* One that hangs leaves time for those behind it. */
                last = ask_metadata(k, host, port, req, ms_left(until_ms) / left, res);
                if (last == 0)
                        return 0;
                if (last == -EAGAIN)
                        format_host_port(host, port, starting);
                format_host_port(host, port, at);
                (void)snprintf(tried, sizeof(tried), "%.200s: %s", at, kclient_explain(host, port, last));
        }
        if (starting[0]) {
                (void)snprintf(k->error, sizeof(k->error),
                               "the broker at %.200s has no cluster metadata yet; wait until it has started, "
                               "or use another broker",
                               starting);
                return -EAGAIN;
        }
        if (last == -EKEYREJECTED)
                (void)snprintf(k->error, sizeof(k->error), "cannot log in to %s", tried);
        else
                (void)snprintf(k->error, sizeof(k->error), "no broker at %.100s responded (last: %.270s)%s",
                               k->bootstrap, tried[0] ? tried : "the list is empty",
                               k->guessed ? "; specify a broker with --bootstrap or $STEPDOWN_BOOTSTRAP, "
                                            "or start a local cluster with stepdown dev up"
                                          : "");
        return last;
}

/* Returns false, without pausing, if the retry would have no time to get a response. The error of the last
 * attempt then stands, which says more than a timeout. */
static bool pause_before_retry(int64_t until_ms)
{
        const struct timespec pause = {.tv_nsec = RETRY_WAIT_MS * 1000L * 1000L};

        if (ms_left(until_ms) < 2 * RETRY_WAIT_MS)
                return false;
        (void)nanosleep(&pause, NULL);
        return true;
}

static int metadata_until(struct kafka_admin *k, const char *topic, int64_t until_ms,
                          struct metadata_response **ret)
{
        struct metadata_request_topic one = {.name = wire_str(topic ? topic : "")};
        const struct wire_api *api = wire_api_find(KEY_METADATA);
        struct metadata_response *res = arena_alloc(&k->arena, 1, sizeof(*res));
        struct metadata_request req;
        int r;

        if (!res)
                return -ENOMEM;
        wire_init(api->request, &req);
        req.allow_auto_topic_creation = false;
        req.topics.items = topic ? &one : NULL;
        req.topics.n = topic ? 1 : -1;
        do
                r = ask_bootstrap(k, &req, until_ms, res);
        while (r == -EAGAIN && pause_before_retry(until_ms));
        if (r == 0)
                *ret = res;
        return r;
}

int kafka_admin_metadata(struct kafka_admin *k, const char *topic, struct metadata_response **ret)
{
        return metadata_until(k, topic, clock_mono_ms() + k->timeout_ms, ret);
}

static const struct metadata_response_broker *controller_of(const struct metadata_response *m)
{
        for (int32_t i = 0; i < m->brokers.n; i++)
                if (m->brokers.items[i].node_id == m->controller_id)
                        return &m->brokers.items[i];
        return NULL;
}

static int find_controller(struct kafka_admin *k, int64_t until_ms, int32_t *ret_id, char host[256],
                           uint16_t *ret_port)
{
        const struct metadata_response_broker *b;
        struct metadata_response *m;
        int r;

        if (k->attempts && k->attempts->sent == 0) {
                r = metadata_until(k, k->attempts->topic, until_ms, &m);
                if (r < 0)
                        return r;
                k->attempts->before = m;
        }
        /* No topic is named "": that response has only the brokers and the controller, even a drained one. */
        r = metadata_until(k, "", until_ms, &m);
        if (r < 0)
                return r;
        b = controller_of(m);
        if (!b) {
                (void)snprintf(k->error, sizeof(k->error), "the cluster has no active controller");
                return -EAGAIN;
        }
        (void)snprintf(host, 256, "%.*s", (int)b->host.len, b->host.data);
        *ret_id = b->node_id;
        *ret_port = (uint16_t)b->port;
        return 0;
}

int kafka_admin_controller(struct kafka_admin *k, int32_t *ret_id, char host[256], uint16_t *ret_port)
{
        return find_controller(k, clock_mono_ms() + k->timeout_ms, ret_id, host, ret_port);
}

static void did_not_answer(struct kafka_admin *k, const struct wire_api *api, const char *who,
                           const char *host, uint16_t port, int r)
{
        char at[HOST_PORT_SIZE];

        format_host_port(host, port, at);
        if (r == -EPROTONOSUPPORT)
                (void)snprintf(k->error, sizeof(k->error), "%s at %.200s does not support %s", who, at,
                               api->name);
        else
                (void)snprintf(k->error, sizeof(k->error), "%s at %.200s did not respond: %s", who, at,
                               kclient_explain(host, port, r));
}

/* Brokers name a controller that was killed, hangs, or has lost its power until its session has expired. So
 * it is asked something harmless first: what it has not been asked yet can be asked of the next one. */
static int is_there(struct kafka_admin *k, const char *host, uint16_t port, int64_t until_ms)
{
        const struct wire_api *api = wire_api_find(KEY_API_VERSIONS);
        void *response = arena_alloc(&k->arena, 1, wire_struct_size(api->response));
        struct api_versions_request req;

        if (!response)
                return -ENOMEM;
        wire_init(api->request, &req);
        return call(k, host, port, MIN(ms_left(until_ms), (int64_t)THERE_MS),
                    REQUEST(api, 0, &req, response, .skips_negotiation = true));
}

/* 0; -EAGAIN: no controller yet, it moved, or it is not there; else -errno. */
static int ask_once(struct kafka_admin *k, const struct wire_api *api, int16_t max_version, const void *body,
                    bool (*is_moved)(const void *response), int64_t until_ms, void *response)
{
        char host[256], who[64];
        bool there;
        uint16_t port;
        int32_t id;
        int r;

        r = find_controller(k, until_ms, &id, host, &port);
        if (r < 0)
                return r;
        r = is_there(k, host, port, until_ms);
        there = r == 0;
        if (there && k->attempts)
                k->attempts->sent++;
        if (there)
                r = call(k, host, port, ms_left(until_ms), REQUEST(api, max_version, body, response));
        if (r < 0) {
                (void)snprintf(who, sizeof(who), "the controller, broker %d,", id);
                did_not_answer(k, api, who, host, port, r);
                return !there && (r == -ECONNREFUSED || r == -ETIMEDOUT || r == -ECONNRESET) ? -EAGAIN : r;
        }
        if (is_moved && is_moved(response)) {
                (void)snprintf(k->error, sizeof(k->error), "broker %d is no longer the controller", id);
                return -EAGAIN;
        }
        return 0;
}

int kafka_admin_ask_broker(struct kafka_admin *k, const struct metadata_response_broker *b,
                           const struct wire_api *api, int16_t max_version, const void *body,
                           void **ret_response)
{
        void *response = arena_alloc(&k->arena, 1, wire_struct_size(api->response));
        char host[256], who[32];
        int r;

        if (!response)
                return -ENOMEM;
        (void)snprintf(host, sizeof(host), "%.*s", (int)MAX(b->host.len, 0),
                       b->host.len > 0 ? b->host.data : "");
        (void)snprintf(who, sizeof(who), "broker %d", b->node_id);
        r = call(k, host, (uint16_t)b->port, k->timeout_ms, REQUEST(api, max_version, body, response));
        if (r < 0)
                did_not_answer(k, api, who, host, (uint16_t)b->port, r);
        else
                *ret_response = response;
        return r;
}

int kafka_admin_ask_each(struct kafka_admin *k, const struct metadata_response *m, struct kpool_call *calls,
                         int64_t timeout_ms)
{
        struct kpool_call *sent = arena_alloc(&k->arena, (size_t)m->brokers.n, sizeof(*sent));
        size_t n = 0;

        for (int32_t i = 0; i < m->brokers.n; i++) {
                const struct metadata_response_broker *b = &m->brokers.items[i];

                if (!calls[i].body)
                        continue;
                calls[i].host = arena_strndup(&k->arena, b->host.data, (size_t)b->host.len);
                calls[i].port = (uint16_t)b->port;
                calls[i].response = arena_alloc(&k->arena, 1, wire_struct_size(calls[i].api->response));
                if (!sent || !calls[i].host || !calls[i].response)
                        return -ENOMEM;
                sent[n++] = calls[i];
        }
        if (n > 0)
                kpool_run(k->pool, sent, n, timeout_ms, &k->arena);
        for (int32_t i = 0; i < m->brokers.n; i++) {
                char who[32];

                if (calls[i].body)
                        calls[i] = *sent++;
                if (calls[i].result == 0)
                        continue;
                (void)snprintf(who, sizeof(who), "broker %d", m->brokers.items[i].node_id);
                did_not_answer(k, calls[i].api, who, calls[i].host, calls[i].port, calls[i].result);
                calls[i].response = NULL;
        }
        return 0;
}

int kafka_admin_ask_at(struct kafka_admin *k, const char *host, uint16_t port, const struct wire_api *api,
                       int16_t version, const void *body, void **ret_response)
{
        void *response = arena_alloc(&k->arena, 1, wire_struct_size(api->response));
        int r;

        if (!response)
                return -ENOMEM;
        r = call(k, host, port, k->timeout_ms,
                 REQUEST(api, version, body, response, .skips_negotiation = true));
        if (r < 0)
                did_not_answer(k, api, "the controller", host, port, r);
        else
                *ret_response = response;
        return r;
}

int kafka_admin_ask_controller(struct kafka_admin *k, const struct wire_api *api, int16_t max_version,
                               const void *body, bool (*is_moved)(const void *response), void **ret_response)
{
        void *response = arena_alloc(&k->arena, 1, wire_struct_size(api->response));
        int64_t until_ms = clock_mono_ms() + k->timeout_ms;
        int r;

        if (!response)
                return -ENOMEM;
        do
                r = ask_once(k, api, max_version, body, is_moved, until_ms, response);
        while (r == -EAGAIN && pause_before_retry(until_ms));
        if (r == 0)
                *ret_response = response;
        return r;
}

bool kafka_admin_creation_moved(const void *response)
{
        const struct create_topics_response *res = response;

        return res->topics.n > 0 && res->topics.items[0].error_code == KAFKA_NOT_CONTROLLER;
}

bool kafka_admin_deletion_moved(const void *response)
{
        const struct delete_topics_response *res = response;

        return res->responses.n > 0 && res->responses.items[0].error_code == KAFKA_NOT_CONTROLLER;
}
