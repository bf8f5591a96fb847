/* A KRaft broker can stop applying metadata while its heartbeats continue. It then omits a broker that has
 * registered since, and that broker's stop would pass for one of an offline node. */
#include <string.h>

#include "driver/kafka/kafka.h"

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
