/* Why this host's broker is out of reach: probes that tell its faults from those of Stepdown's settings. */
#include <string.h>

#include "base/clock.h"
#include "base/parse.h"
#include "client/login.h"
#include "driver/kafka/kafka.h"
#include "host/listener.h"

#define PROBE_MS 5000

/* Only on that listener does an expired certificate keep a restarted broker from rejoining its peers. Another
 * one may be Stepdown's alone. */
static bool is_inter_broker_port(int32_t broker, uint16_t port)
{
        char address[HOST_PORT_SIZE], host[256];
        uint16_t own_port;

        return listener_of_kafka(broker, address) > 0 && parse_host_port(address, host, &own_port) == 0 &&
               own_port == port;
}

bool kafka_met_expiry(const struct kafka *k, const struct kpool_call *call)
{
        if (call->result != -EKEYREJECTED || !kclient_peer_has_expired())
                return false;
        return k->request->op == DRIVER_OWN_STATUS && k->request->local_stop &&
               is_inter_broker_port(k->request->broker, call->port);
}

bool kafka_has_expired(struct kafka *k, const struct kafka_node *n)
{
        const struct api_versions_request request = kafka_versions_request();
        struct api_versions_response ignored;
        struct kpool_call call = kafka_call(k, n, KEY_API_VERSIONS, &request, &ignored);

        if (!login_is_needed() || clock_mono_ms() < k->probe_after_ms)
                return k->has_expired;
        kpool_run(k->probe_pool, &call, 1, k->timeout_ms, &k->arena);
        k->has_expired = kafka_met_expiry(k, &call);
        k->probe_after_ms = k->has_expired ? 0 : clock_mono_ms() + PROBE_MS;
        kpool_close_idle(k->probe_pool);
        (void)!kafka_result(k, &call); /* sets the message */
        return k->has_expired;
}

static bool responds_at(struct kafka *k, const char *host, uint16_t port)
{
        const struct api_versions_request request = kafka_versions_request();
        struct api_versions_response ignored;
        struct kpool_call call = kafka_call_at(host, port, KEY_API_VERSIONS, &request, &ignored);

        if (port == k->addresses[0].port && strcmp(host, k->addresses[0].host) == 0)
                return false;
        kpool_run(k->probe_pool, &call, 1, k->timeout_ms, &k->arena);
        /* A broker that rejects the login, or the protocol, has responded too. */
        return call.result == 0 || call.result == -EKEYREJECTED || call.result == -ECONNRESET ||
               call.result == -EBADMSG || call.result == -EMSGSIZE;
}

/* Finds a broker whose file no longer says where it listens. Its JVM may also listen as a controller, or for
 * JMX, so only a response that offers Produce counts. A certificate may require the name @host. */
static bool serves_on_a_socket(struct kafka *k, int64_t pid, const char *host, char ret[HOST_PORT_SIZE])
{
        const struct api_versions_request request = kafka_versions_request();
        struct listener_socket sockets[LISTENER_SOCKETS_MAX];
        struct api_versions_response responses[2 * LISTENER_SOCKETS_MAX];
        struct kpool_call calls[2 * LISTENER_SOCKETS_MAX];
        size_t n_sockets = listener_sockets(pid, sockets), n = 0;

        for (const struct listener_socket *s = sockets; s < sockets + n_sockets; s++) {
                calls[n] = kafka_call_at(s->host, s->port, KEY_API_VERSIONS, &request, &responses[n]);
                n++;
                if (strcmp(host, s->host) == 0)
                        continue;
                calls[n] = kafka_call_at(host, s->port, KEY_API_VERSIONS, &request, &responses[n]);
                n++;
        }
        kpool_run(k->probe_pool, calls, n, k->timeout_ms, &k->arena);
        for (size_t i = 0; i < n; i++) {
                if (calls[i].result == 0 && versions_offer(&responses[i], KEY_PRODUCE)) {
                        (void)snprintf(ret, HOST_PORT_SIZE, "port %d", calls[i].port);
                        return true;
                }
        }
        return false;
}

bool kafka_listens_elsewhere(struct kafka *k, int error)
{
        char address[HOST_PORT_SIZE], host[256];
        int64_t pid = listener_of_kafka(k->request->broker, address);
        uint16_t port;
        bool found;

        if (pid == 0 || parse_host_port(address, host, &port) < 0)
                return false;
        found = responds_at(k, host, port);
        /* A broker that is cut off still responds on the loopback address. */
        if (!found && error == -ECONNREFUSED)
                found = serves_on_a_socket(k, pid, host, address);
        kpool_close_idle(k->probe_pool);
        if (found)
                reason_format(&k->reply->why,
                              "Kafka responds at %s, but not at bootstrap.servers: run stepdown protect, or "
                              "correct that key",
                              address);
        return found;
}
