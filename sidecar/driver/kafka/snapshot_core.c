#include "driver/kafka/snapshot_core.h"

#include <errno.h>

#include "controller/model/stop_check_core.h"
#include "wire/error.h"

static int compare_partitions(const void *a, const void *b)
{
        int32_t x = ((const struct metadata_response_partition *)a)->partition_index;
        int32_t y = ((const struct metadata_response_partition *)b)->partition_index;

        return (x > y) - (x < y);
}

static bool is_kept(const struct snapshot *s, const struct metadata_response_partition *m)
{
        return !s->filtered || ids_contain(m->replica_nodes.items, m->replica_nodes.n, s->broker);
}

static int add_ids(struct snapshot *s, const int32_t *ids, int32_t n)
{
        if (n > ZNODE_MAX_REPLICAS)
                return -E2BIG;
        return n > 0 ? buf_append(&s->packed, ids, (size_t)n * sizeof(*ids)) : 0;
}

static int add_partition(struct snapshot *s, const struct metadata_response_partition *m)
{
        const struct snapshot_partition p = {.partition_index = m->partition_index,
                                             .leader_id = m->leader_id,
                                             .n_replicas = (uint8_t)m->replica_nodes.n,
                                             .n_isr = (uint8_t)m->isr_nodes.n,
                                             .n_offline = (uint8_t)m->offline_replicas.n,
                                             .leader_unlisted = m->error_code == KAFKA_LISTENER_NOT_FOUND};
        int r = buf_append(&s->packed, &p, sizeof(p));

        if (r == 0)
                r = add_ids(s, m->replica_nodes.items, m->replica_nodes.n);
        if (r == 0)
                r = add_ids(s, m->isr_nodes.items, m->isr_nodes.n);
        return r ?: add_ids(s, m->offline_replicas.items, m->offline_replicas.n);
}

/* A topic that is being deleted or created has no records to protect. DescribeLogDirs finds a hidden one. */
static bool conceals_partitions(const struct metadata_response_topic *m)
{
        return m->partitions.n <= 0 && m->error_code != KAFKA_NONE &&
               m->error_code != KAFKA_UNKNOWN_TOPIC_OR_PARTITION &&
               m->error_code != KAFKA_LEADER_NOT_AVAILABLE &&
               m->error_code != KAFKA_TOPIC_AUTHORIZATION_FAILED;
}

int snapshot_add_topic(void *topic, void *snapshot)
{
        static const char padding[sizeof(int32_t)];
        struct metadata_response_topic *m = topic;
        struct snapshot *s = snapshot;
        struct snapshot_topic t = {.id = m->topic_id, .name_bytes = (m->name.len / 4 + 1) * 4};
        int r;

        for (int32_t i = 0; i < m->partitions.n; i++)
                t.n_partitions += is_kept(s, &m->partitions.items[i]);
        if (conceals_partitions(m))
                s->topic_error = m->error_code;
        if (m->name.len <= 0 || t.n_partitions == 0)
                return 0;
        qsort(m->partitions.items, (size_t)m->partitions.n, sizeof(*m->partitions.items), compare_partitions);
        r = buf_append(&s->packed, &t, sizeof(t));
        if (r == 0)
                r = buf_append(&s->packed, m->name.data, (size_t)m->name.len);
        if (r == 0)
                r = buf_append(&s->packed, padding, (size_t)(t.name_bytes - m->name.len));
        for (int32_t i = 0; r == 0 && i < m->partitions.n; i++)
                if (is_kept(s, &m->partitions.items[i]))
                        r = add_partition(s, &m->partitions.items[i]);
        s->n_topics++;
        s->n_partitions += t.n_partitions;
        return r;
}
