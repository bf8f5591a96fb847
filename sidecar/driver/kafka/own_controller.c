/* Asks this host's KRaft controller about the quorum at its own listener (KIP-919), and with the login that
 * it uses for its peers. Only a stop that gets no such report from a broker does this. */
#include <inttypes.h>
#include <string.h>

#include "base/json_get.h"
#include "base/parse.h"
#include "driver/kafka/kafka.h"
#include "host/listener.h"
#include "wire/describe_cluster.h"
#include "wire/error.h"

#define ENDPOINT_CONTROLLERS 2
#define VOTERS_MAX           16

static enum contact ask(struct kafka *k, const struct kafka_address *at, int16_t key, const void *body,
                        void *response)
{
        struct kpool_call call = kafka_call_at(at->host, at->port, key, body, response);

        kpool_run(k->probe_pool, &call, 1, k->timeout_ms, &k->arena);
        if (call.contact == CONTACT_EXPIRED)
                (void)!kafka_result(k, &call); /* sets the message */
        /* A request that is unsupported, or whose response is invalid, is no evidence. */
        return call.result == -EPROTONOSUPPORT || (call.result < 0 && call.contact == CONTACT_RESPONDS)
                       ? CONTACT_UNKNOWN
                       : call.contact;
}

static struct node_probe report_working(struct kafka *k, int32_t leader)
{
        reason_format(&k->reply->why,
                      "this controller reports that controller %" PRId32
                      " is active, but no broker can check this stop: start a broker, correct "
                      "bootstrap.servers, or declare a shutdown with stepdown drain --cluster-shutdown",
                      leader);
        return (struct node_probe){.contact = CONTACT_RESPONDS};
}

static struct node_probe report_outside(struct kafka *k, const char *why)
{
        reason_format(&k->reply->why, "controller %" PRId32 " %s", k->request->broker, why);
        return (struct node_probe){.contact = CONTACT_RESPONDS, .is_outside = true};
}

/* A connection to a host that has lost its network stays open, so only the leader can show that it is active.
 * Its silence proves nothing, and opens no exit. */
static struct node_probe ask_named_leader(struct kafka *k, const struct describe_cluster_response *cluster)
{
        for (int32_t i = 0; i < cluster->brokers.n; i++) {
                const struct describe_cluster_response_broker *b = &cluster->brokers.items[i];
                struct kafka_address at = {.port = (uint16_t)b->port};
                struct describe_quorum_response described = {0};

                if (b->broker_id != cluster->controller_id || b->host.len <= 0)
                        continue;
                (void)snprintf(at.host, sizeof(at.host), "%.*s", b->host.len, b->host.data);
                if (ask(k, &at, KEY_DESCRIBE_QUORUM, &kafka_quorum_request, &described) == CONTACT_RESPONDS &&
                    quorum_of(&described))
                        return report_working(k, b->broker_id);
        }
        reason_format(&k->reply->why,
                      "the last known leader, controller %" PRId32
                      ", does not confirm a quorum: bring the other controllers back, or use stepdown drain "
                      "--force",
                      cluster->controller_id);
        return (struct node_probe){.contact = CONTACT_RESPONDS};
}

static struct node_probe ask_about_quorum(struct kafka *k, const struct kafka_address *at, int64_t pid)
{
        const struct describe_cluster_request controllers = {.endpoint_type = ENDPOINT_CONTROLLERS};
        const struct describe_quorum_response_partition *quorum;
        struct describe_quorum_response described;
        struct describe_cluster_response cluster;
        enum contact contact = ask(k, at, KEY_DESCRIBE_QUORUM, &kafka_quorum_request, &described);

        if (contact != CONTACT_RESPONDS)
                return (struct node_probe){.contact = contact};
        quorum = quorum_of(&described);
        if (quorum && quorum_is_alone(quorum, k->client.budgets.silent_ms))
                return report_outside(k, "is the only voter, and no broker fetches from it");
        if (quorum)
                return report_working(k, quorum->leader_id);
        /* Only the active controller describes the quorum. Since Kafka 3.7, the others name it. */
        if (ask(k, at, KEY_DESCRIBE_CLUSTER, &controllers, &cluster) != CONTACT_RESPONDS ||
            cluster.error_code != KAFKA_NONE)
                return (struct node_probe){0};
        /* Kafka 4 keeps naming the last leader while its pre-votes fail. A follower of a live one has a
         * connection to it, over which it fetches. */
        if (cluster.controller_id < 0 || listener_only_accepts(pid))
                return report_outside(k, "has no quorum");
        return ask_named_leader(k, &cluster);
}

static size_t list_voters(struct kafka *k, const struct own_node *own, struct kafka_address ret[VOTERS_MAX])
{
        const char *fixed = json_get_text(own->settings, "controller.quorum.voters");
        const char *list =
                fixed[0] ? fixed : json_get_text(own->settings, "controller.quorum.bootstrap.servers");
        char *rest = arena_strndup(&k->arena, list, strlen(list)), *voter;
        size_t n = 0;

        while (n < VOTERS_MAX && (voter = strsep(&rest, ", \t"))) {
                const char *after_id = strchr(voter, '@');

                n += parse_host_port(after_id ? after_id + 1 : voter, ret[n].host, &ret[n].port) == 0;
        }
        return n;
}

struct node_probe kafka_probe_controller(struct kafka *k, const struct own_node *own)
{
        cleanup_with(identity_unrefp) struct identity *id = NULL;
        struct server_node listener;
        struct kafka_address at, voters[VOTERS_MAX];
        struct node_probe p;
        struct reason why;

        if (!own_node_controller(own, &listener) ||
            parse_host_port(listener.address, at.host, &at.port) < 0 ||
            own_node_identity(own, &listener, &id, &why) < 0)
                return (struct node_probe){0};
        kpool_set_identity(k->probe_pool, id);
        p = ask_about_quorum(k, &at, own->pid);
        if (p.contact == CONTACT_EXPIRED) {
                p.is_renewed = own_node_is_renewed(own, &listener);
                p.has_unrelated_absentee =
                        kafka_has_unrelated_absentee(k, voters, list_voters(k, own, voters), &at);
        }
        kpool_set_identity(k->probe_pool, NULL);
        /* The file may name a new port, while the process still serves on the old one. */
        if (p.contact == CONTACT_REFUSED && !listener_is_open(own->pid))
                p.host = HOST_FINDS_NO_LISTENER;
        return p;
}
