#include "client/kpool.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>

#include "base/clock.h"
#include "client/kclient_internal.h"
#include "wire/api_versions.h"
#include "wire/error.h"

#define KEYS     128
#define WATCH_MS 600000 /* by default, Kafka closes the connection as idle after this time */

struct connection {
        struct list node;
        struct kclient *client;
        bool negotiated;
        struct api_versions_response_api_key versions[KEYS]; /* max_version -1: not offered */
        struct exchange *watched;                            /* of kpool_run_and_watch(), until its timeout */
        const struct wire_api *abandoned; /* afterwards; the connection takes no more requests */
        int late_result;
};

struct kpool {
        struct loop *loop;
        struct loop_timer *timer;
        const char *client_id;
        struct identity *identity;
        const atomic_bool *cancelled;
        struct list connections;
        struct arena *arena;
        int64_t deadline_ms, received_bytes;
        size_t pending;
};

struct exchange {
        struct kpool *pool;
        struct connection *connection;
        struct kpool_call *call;
        int16_t version;
        bool watch;
};

static void connection_free(struct connection *c)
{
        list_remove(&c->node);
        (void)kclient_free(c->client);
        free(c);
}

static struct connection *connection_find(struct kpool *p, const char *host, uint16_t port,
                                          const struct wire_api *abandoned)
{
        list_for_each (it, &p->connections) {
                struct connection *c = list_entry(it, struct connection, node);

                if (c->abandoned == abandoned && c->client->port == port &&
                    strcmp(c->client->host, host) == 0)
                        return c;
        }
        return NULL;
}

static struct connection *connection_get(struct kpool *p, const char *host, uint16_t port)
{
        const struct kclient_options options = {
                .client_id = p->client_id, .identity = p->identity, .fail_fast = true, .mostly_idle = true};
        struct connection *c = connection_find(p, host, port, NULL);

        if (c)
                return c;
        c = calloc(1, sizeof(*c));
        if (!c || kclient_new(p->loop, host, port, &options, &c->client) < 0) {
                free(c);
                return NULL;
        }
        list_push_back(&p->connections, &c->node);
        return c;
}

/* A broker that closed its connection may return as another version. */
static void drop_closed(struct kpool *p)
{
        list_for_each_safe (it, tmp, &p->connections) {
                struct connection *c = list_entry(it, struct connection, node);

                if (!c->abandoned && !kclient_connected(c->client))
                        connection_free(c);
        }
}

void kpool_close_idle(struct kpool *p)
{
        list_for_each_safe (it, tmp, &p->connections) {
                struct connection *c = list_entry(it, struct connection, node);

                if (!c->abandoned)
                        connection_free(c);
        }
}

static void drop_all(struct kpool *p)
{
        list_for_each_safe (it, tmp, &p->connections)
                connection_free(list_entry(it, struct connection, node));
}

void kpool_set_identity(struct kpool *p, struct identity *id)
{
        drop_all(p);
        p->identity = id;
}

bool kpool_peer_validity(struct kpool *p, const struct kpool_call *call, struct validity *ret)
{
        const struct connection *c = connection_find(p, call->host, call->port, NULL);

        return c && tls_stream_peer_validity(c->client->tls, ret);
}

static bool is_local(int fd)
{
        union {
                struct sockaddr any;
                struct sockaddr_in v4;
                struct sockaddr_in6 v6;
        } own = {0}, peer = {0};
        socklen_t own_len = sizeof(own), peer_len = sizeof(peer);

        if (getsockname(fd, &own.any, &own_len) < 0 || getpeername(fd, &peer.any, &peer_len) < 0)
                return false;
        if (peer.any.sa_family == AF_INET6)
                return IN6_ARE_ADDR_EQUAL(&own.v6.sin6_addr, &peer.v6.sin6_addr);
        return own.v4.sin_addr.s_addr == peer.v4.sin_addr.s_addr ||
               ntohl(peer.v4.sin_addr.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
}

static enum contact contact_of(const struct connection *c, int result)
{
        switch (result) {
        case 0:
        case -EPROTONOSUPPORT:
                return CONTACT_RESPONDS;
        case -EKEYREJECTED:
                if (kclient_peer_has_expired())
                        return CONTACT_EXPIRED;
                return c->client->denied ? CONTACT_REJECTS_LOGIN : CONTACT_RESET;
        case -ECONNRESET:
        case -EBADMSG:
        case -EMSGSIZE:
        case -EPROTO:
                return CONTACT_RESET;
        case -ECONNREFUSED:
                return CONTACT_REFUSED;
        case -ETIMEDOUT:
                return c->client->accepted ? CONTACT_HANGS : CONTACT_NO_REPLY;
        case -EHOSTUNREACH:
        case -ENETUNREACH:
                return c->client->resolved ? CONTACT_NO_ROUTE : CONTACT_NO_REPLY;
        default:
                return CONTACT_UNKNOWN;
        }
}

static void finish(struct exchange *x, int result)
{
        x->call->result = result;
        x->call->contact = x->connection ? contact_of(x->connection, result) : CONTACT_UNKNOWN;
        if (--x->pool->pending == 0)
                loop_stop(x->pool->loop);
}

/* Without a sink, decoded strings point into the frame, so it is copied into the arena. */
static int decode(struct exchange *x, const struct wire_message *m, const struct wire_sink *sink,
                  const uint8_t *frame, size_t len, void *ret)
{
        const void *data =
                sink ? (const void *)frame : arena_strndup(x->pool->arena, (const char *)frame, len);
        int32_t correlation_id;

        if (!data)
                return -ENOMEM;
        x->pool->received_bytes += (int64_t)len;
        return wire_decode_response_into(m, x->version, data, len, x->pool->arena, sink, &correlation_id,
                                         ret);
}

static void submit(struct exchange *x, const struct wire_api *api, const void *body, kclient_raw_fn fn)
{
        int64_t left_ms = MAX(x->pool->deadline_ms - clock_mono_ms(), INT64_C(0));
        int r = kclient_request_raw(x->connection->client, api, x->version, body, left_ms, fn, x);

        if (r < 0)
                finish(x, r);
}

static void on_response(int r, const uint8_t *frame, size_t len, void *userdata)
{
        struct exchange *x = userdata;

        if (r == 0) {
                x->call->local = is_local(x->connection->client->fd);
                r = decode(x, x->call->api->response, x->call->sink, frame, len, x->call->response);
        }
        finish(x, r);
}

/* The connection outlives the exchange, so it is the callback's argument. */
static void on_watched(int r, const uint8_t *frame, size_t len, void *userdata)
{
        struct connection *c = userdata;

        c->late_result = r == 0 ? 0 : -ECONNRESET;
        if (c->watched)
                on_response(r, frame, len, TAKE_PTR(c->watched));
}

static void submit_watched(struct exchange *x)
{
        struct connection *c = x->connection;
        int r = kclient_request_raw(c->client, x->call->api, x->version, x->call->body, WATCH_MS, on_watched,
                                    c);

        if (r < 0) {
                finish(x, r);
                return;
        }
        c->watched = x;
        loop_timer_arm(x->pool->timer, MAX(x->pool->deadline_ms - clock_mono_ms(), INT64_C(0)), 0);
}

static void abandon_if_late(struct kpool *p)
{
        list_for_each (it, &p->connections) {
                struct connection *c = list_entry(it, struct connection, node);

                if (c->watched && !loop_timer_armed(p->timer)) {
                        c->abandoned = c->watched->call->api;
                        c->late_result = c->watched->call->result = -EINPROGRESS;
                        c->watched = NULL;
                        p->pending--;
                }
        }
}

/* The highest version in the range that both sides know; -1 if there is none. */
static int16_t pick_version(const struct connection *c, const struct wire_api *api, int min, int max)
{
        const struct api_versions_response_api_key *offered = &c->versions[api->key];

        max = MIN(MIN(max, offered->max_version), wire_max_version(api->request));
        return (int16_t)(max < MAX(MAX(min, offered->min_version), wire_min_version(api->request)) ? -1
                                                                                                   : max);
}

static void send_request(struct exchange *x)
{
        struct kpool_call *call = x->call;

        x->version = call->max_version;
        if (!call->skips_negotiation)
                x->version = pick_version(x->connection, call->api, call->min_version, call->max_version);
        call->version = x->version;
        if (x->version < 0)
                finish(x, -EPROTONOSUPPORT);
        else if (x->watch)
                submit_watched(x);
        else
                submit(x, call->api, call->body, on_response);
}

static void on_versions(int r, const uint8_t *frame, size_t len, void *userdata);

static void ask_versions(struct exchange *x)
{
        const struct api_versions_request req = {.client_software_name = wire_str("stepdown"),
                                                 .client_software_version = wire_str(STEPDOWN_VERSION),
                                                 .cluster_id = WIRE_NULL_STR,
                                                 .node_id = -1};

        submit(x, wire_api_find(KEY_API_VERSIONS), &req, on_versions);
}

/* A broker that rejects version 0 of ApiVersions names the versions that it accepts (KIP-511). */
static void ask_versions_again(struct exchange *x)
{
        int16_t version = pick_version(x->connection, wire_api_find(KEY_API_VERSIONS), 1, INT16_MAX);

        if (x->version > 0 || version < 0) {
                finish(x, -EPROTONOSUPPORT);
                return;
        }
        x->version = version;
        ask_versions(x);
}

static void on_versions(int r, const uint8_t *frame, size_t len, void *userdata)
{
        struct exchange *x = userdata;
        struct api_versions_response res = {0};

        if (r == 0)
                r = decode(x, &api_versions_response_wire, NULL, frame, len, &res);
        if (r < 0 || (res.error_code != KAFKA_NONE && res.error_code != KAFKA_UNSUPPORTED_VERSION)) {
                finish(x, r < 0 ? r : -EPROTO);
                return;
        }
        for (int key = 0; key < KEYS; key++)
                x->connection->versions[key].max_version = -1;
        for (int32_t i = 0; i < res.api_keys.n; i++)
                if (res.api_keys.items[i].api_key >= 0 && res.api_keys.items[i].api_key < KEYS)
                        x->connection->versions[res.api_keys.items[i].api_key] = res.api_keys.items[i];
        x->connection->negotiated = res.error_code == KAFKA_NONE;
        if (x->connection->negotiated)
                send_request(x);
        else
                ask_versions_again(x);
}

static void begin(struct kpool *p, struct kpool_call *call, bool watch, struct exchange *x)
{
        *x = (struct exchange){.pool = p,
                               .watch = watch,
                               .call = call,
                               .connection = connection_get(p, call->host, call->port)};
        if (!x->connection)
                finish(x, -ENOMEM);
        else if (x->connection->negotiated || call->skips_negotiation)
                send_request(x);
        else
                ask_versions(x);
}

static void run(struct kpool *p, struct kpool_call *calls, size_t n, bool watch, int64_t timeout_ms,
                struct arena *arena)
{
        struct exchange *exchanges = arena_alloc(arena, n + 1, sizeof(*exchanges));
        /* One iteration notices the connections that brokers have closed since the last call. */
        int r = exchanges ? kpool_pause(p, 0) : -ENOMEM;

        for (size_t i = 0; i < n; i++)
                calls[i].result = r;
        if (r < 0)
                return;
        drop_closed(p);
        p->arena = arena;
        p->deadline_ms = clock_mono_ms() + timeout_ms;
        p->pending = n;
        for (size_t i = 0; i < n; i++)
                begin(p, &calls[i], watch, &exchanges[i]);
        while (p->pending > 0) {
                if (atomic_load(p->cancelled) || loop_run(p->loop) < 0)
                        drop_all(p); /* fails the pending requests */
                abandon_if_late(p);
        }
        loop_timer_disarm(p->timer);
}

void kpool_run(struct kpool *p, struct kpool_call *calls, size_t n, int64_t timeout_ms, struct arena *arena)
{
        run(p, calls, n, false, timeout_ms, arena);
}

void kpool_run_and_watch(struct kpool *p, struct kpool_call *call, int64_t timeout_ms, struct arena *arena)
{
        run(p, call, 1, true, timeout_ms, arena);
}

int kpool_collect(struct kpool *p, const struct kpool_call *call)
{
        struct connection *c = connection_find(p, call->host, call->port, call->api);
        int r;

        if (!c)
                return -ENOENT;
        r = kpool_pause(p, 0) < 0 ? -EINPROGRESS : c->late_result;
        if (r != -EINPROGRESS)
                connection_free(c);
        return r;
}

int64_t kpool_received_bytes(const struct kpool *p)
{
        return p->received_bytes;
}

int kpool_pause(struct kpool *p, int64_t ms)
{
        loop_timer_arm(p->timer, ms, 0);
        while (loop_timer_armed(p->timer))
                if (atomic_load(p->cancelled) || loop_run(p->loop) < 0)
                        return -ECANCELED;
        return 0;
}

static int on_pause_end(struct loop *l, void *userdata)
{
        (void)userdata;
        loop_stop(l);
        return 0;
}

struct kpool *kpool_new(struct loop *loop, const char *client_id, const atomic_bool *cancelled)
{
        cleanup_with(freep) struct kpool *p = calloc(1, sizeof(*p));

        if (!p)
                return NULL;
        *p = (struct kpool){.loop = loop, .client_id = client_id, .cancelled = cancelled};
        list_init(&p->connections);
        return loop_add_timer(loop, on_pause_end, p, &p->timer) < 0 ? NULL : TAKE_PTR(p);
}

struct kpool *kpool_free(struct kpool *p)
{
        if (!p)
                return NULL;
        drop_all(p);
        (void)loop_timer_remove(p->timer);
        free(p);
        return NULL;
}
