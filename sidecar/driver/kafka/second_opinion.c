/* Queries that check one node's word against that of its peers. */
#include <string.h>

#include "driver/kafka/kafka.h"
#include "host/address.h"

#define PEERS_MAX 32

static const struct metadata_request no_topics;

static const struct kafka_node *find_other(const struct kafka_view *v, const struct kafka_node *source,
                                           int32_t subject)
{
        for (int32_t i = 1; i < v->n_nodes; i++) {
                const struct kafka_node *n = &v->nodes[(source - v->nodes + i) % v->n_nodes];

                if (node_responds(n) && n->id != subject)
                        return n;
        }
        return NULL;
}

static bool lists(const struct metadata_response *m, int32_t id)
{
        for (int32_t i = 0; i < m->brokers.n; i++)
                if (m->brokers.items[i].node_id == id)
                        return true;
        return false;
}

static bool responds(struct kafka *k, const struct metadata_response_broker *b)
{
        const char *host = arena_strndup(&k->arena, b->host.data, (size_t)MAX(b->host.len, 0));
        struct metadata_response ignored;
        struct kpool_call call = kafka_call_at(host, (uint16_t)b->port, KEY_METADATA, &no_topics, &ignored);

        if (host)
                kpool_run(k->pool, &call, 1, k->timeout_ms, &k->arena);
        return contact_is_reaction(call.contact);
}

/* A KRaft broker can stop applying metadata while its heartbeats continue. It then omits a broker that has
 * registered since, and that broker's stop would pass for one of an offline node. */
const struct kafka_node *kafka_confirm_source(struct kafka *k, const struct kafka_node *source,
                                              int32_t subject)
{
        const struct kafka_node *other = find_other(&k->round->view, source, subject);
        struct metadata_response by_source, by_other;
        struct kpool_call calls[2];

        if (!other || !k->round->view.kraft)
                return source;
        calls[0] = kafka_call(k, source, KEY_METADATA, &no_topics, &by_source);
        calls[1] = kafka_call(k, other, KEY_METADATA, &no_topics, &by_other);
        kpool_run(k->pool, calls, 2, k->timeout_ms, &k->arena);
        if (calls[0].result < 0 || calls[1].result < 0)
                return source;
        for (int32_t i = 0; i < by_other.brokers.n; i++) {
                const struct metadata_response_broker *b = &by_other.brokers.items[i];

                /* A fenced broker can still list itself, and an outdated one can list a dead peer. */
                if (b->node_id != other->id && !lists(&by_source, b->node_id) && responds(k, b))
                        return other;
        }
        return source;
}

/* A controller that is cut off from ZooKeeper does not learn that it was replaced, and still responds. */
const struct kafka_node *kafka_confirm_controller(struct kafka *k, const struct kafka_node *named)
{
        const struct kafka_view *v = &k->round->view;
        const struct kafka_node *first = named ? find_other(v, named, -1) : NULL;
        const struct kafka_node *second = first ? find_other(v, first, named->id) : NULL;
        struct metadata_response by[2];
        struct kpool_call calls[2];

        if (!second)
                return named;
        calls[0] = kafka_call(k, first, KEY_METADATA, &no_topics, &by[0]);
        calls[1] = kafka_call(k, second, KEY_METADATA, &no_topics, &by[1]);
        kpool_run(k->pool, calls, 2, k->timeout_ms, &k->arena);
        if (calls[0].result < 0 || calls[1].result < 0 || lists(&by[0], named->id) ||
            lists(&by[1], named->id))
                return named;
        return view_node(v, by[0].controller_id);
}

static bool is_same_listener(const struct kafka_address *at, const struct kafka_address *own)
{
        enum place place = at->port == own->port ? address_place(at->host) : PLACE_UNKNOWN;

        return place == PLACE_HERE || place == PLACE_LOOPBACK;
}

/* Old connections would not show which certificates the nodes present. */
bool kafka_has_unrelated_absentee(struct kafka *k, const struct kafka_address *addresses, size_t n_addresses,
                                  const struct kafka_address *own)
{
        const struct api_versions_request request = kafka_versions_request();
        size_t n = 0, n_valid = 0, n_expired = 0;
        struct api_versions_response ignored;
        struct kpool_call calls[PEERS_MAX];

        for (const struct kafka_address *at = addresses; at < addresses + n_addresses && n < PEERS_MAX; at++)
                if (!is_same_listener(at, own))
                        calls[n++] = kafka_call_at(at->host, at->port, KEY_API_VERSIONS, &request, &ignored);
        kpool_run(k->probe_pool, calls, n, k->timeout_ms, &k->arena);
        kpool_close_idle(k->probe_pool);
        for (size_t i = 0; i < n; i++) {
                n_valid += calls[i].contact > CONTACT_EXPIRED;
                n_expired += calls[i].contact == CONTACT_EXPIRED;
        }
        return n_expired == 0 && n_valid > 0 && n_valid < n;
}
