#include "group/embedded.h"

#include <errno.h>

static bool decode(struct shard *s, const struct wire_message *m, struct wire_bytes data, void *ret)
{
        int r = consumer_protocol_decode(m, data, &s->scratch, ret);

        s->failed |= r == -ENOMEM;
        return r == 0;
}

bool embedded_subscription(struct shard *s, struct wire_bytes data,
                           struct consumer_protocol_subscription *ret)
{
        return decode(s, &consumer_protocol_subscription_wire, data, ret);
}

bool embedded_assignment(struct shard *s, struct wire_bytes data, struct consumer_protocol_assignment *ret)
{
        if (data.len > 0)
                return decode(s, &consumer_protocol_assignment_wire, data, ret);
        wire_init(&consumer_protocol_assignment_wire, ret);
        return true;
}

struct partition_set embedded_partitions(struct shard *s, const struct consumer_protocol_topic *topics,
                                         int32_t n, int32_t epoch)
{
        struct partition_set set;
        size_t total = 0;

        for (int32_t i = 0; i < n; i++)
                total += (size_t)topics[i].partitions.n;
        set = partition_set_new(s, total);
        for (int32_t i = 0; set.items && i < n; i++) {
                const struct catalog_topic *t = catalog_find(s->env->catalog, topics[i].topic);

                for (int32_t k = 0; t && k < topics[i].partitions.n; k++) {
                        int32_t partition = topics[i].partitions.items[k];

                        if (partition >= 0 && partition < t->n_partitions)
                                set.items[set.n++] = (struct held_partition){{t->id, partition}, epoch};
                }
        }
        partition_set_sort(&set);
        return set;
}

struct wire_bytes embedded_encode(struct shard *s, struct partition_set assigned)
{
        struct stored_partitions *by_id = NULL;
        int32_t n = partition_set_format(assigned, false, &s->scratch, &by_id);
        struct consumer_protocol_topic *by_name = shard_scratch(s, (size_t)MAX(n, 0), sizeof(*by_name));
        struct consumer_protocol_assignment a = {{by_name, 0}, WIRE_NULL_BYTES};

        s->failed |= n < 0;
        for (int32_t i = 0; by_name && i < n; i++) {
                const struct catalog_topic *t = catalog_find_id(s->env->catalog, &by_id[i].topic_id);

                if (t)
                        by_name[a.assigned_partitions.n++] = (struct consumer_protocol_topic){
                                t->name, {by_id[i].partitions.items, by_id[i].partitions.n}};
        }
        /* All versions of an assignment have the same fields, and every client reads the first. */
        return shard_encode(s, 0, &consumer_protocol_assignment_wire, 0, &a);
}

struct classic_member_metadata *embedded_protocols(struct shard *s, int32_t session_timeout_ms,
                                                   const struct join_group_request_protocol *protocols,
                                                   int32_t n)
{
        struct classic_member_metadata *c = shard_scratch(s, 1, sizeof(*c));
        struct stored_protocol *stored = shard_scratch(s, (size_t)n, sizeof(*stored));

        if (!c || !stored)
                return NULL;
        for (int32_t i = 0; i < n; i++)
                stored[i] = (struct stored_protocol){protocols[i].name, protocols[i].metadata};
        *c = (struct classic_member_metadata){session_timeout_ms, {stored, n}};
        return c;
}
