/* Any bytes as a record of the drain slot, a bootstrap list, and Kafka's Metadata and DescribeQuorum
 * responses. */
#include "fuzz.h"

#include <string.h>

#include "driver/endpoints.h"
#include "driver/kafka/slot_record.h"

static void check_record(const uint8_t *data, size_t size, struct arena *arena)
{
        static struct slot_state first, second;
        cleanup_with(buf_donep) struct buf orders = {0};
        cleanup_with(freep) char *text = NULL;

        if (slot_record_parse((struct wire_bytes){data, (int32_t)size}, 0, 1000, &first, &orders, arena) != 1)
                return;
        text = slot_record_format(&first, 1, 0, (void *)orders.data,
                                  orders.len / sizeof(struct replica_order));
        FUZZ_CHECK(text &&
                   slot_record_parse(wire_str_as_bytes(wire_str(text)), 1, 2000, &second, NULL, arena) == 1);
        FUZZ_CHECK(first.n_nodes == second.n_nodes &&
                   MIN(first.n_drains, SLOT_HOLDERS_MAX) == MIN(second.n_drains, SLOT_HOLDERS_MAX) &&
                   !slot_holder(&first) == !slot_holder(&second));
        FUZZ_CHECK(first.demoted.brokers.n == second.demoted.brokers.n &&
                   first.demoted.n_originals == second.demoted.n_originals);
}

static void check_view(const uint8_t *data, size_t size, struct arena *arena)
{
        static struct kafka_view view;
        static struct kafka_check check;
        struct describe_quorum_response quorum;
        cleanup_with(snapshot_done) struct snapshot snapshot = {0};
        const struct wire_sink sink = {&metadata_response_topic_wire, snapshot_add_topic, &snapshot};
        struct metadata_response m;
        int32_t order[ZNODE_MAX_REPLICAS];

        memset(&view, 0, sizeof(view));
        if (wire_decode(describe_quorum_api.response, 2, data, size, arena, &quorum) == 0)
                (void)!view_set_quorum(&view, &quorum);
        if (wire_decode_into(&metadata_response_wire, 9, data, size, arena, &sink, &m) < 0 ||
            view_set_brokers(&view, &m) < 0 || view_set_topics(&view, &snapshot, arena) < 0)
                return;
        for (int32_t i = 0; i < view.n_nodes; i++)
                view.nodes[i].contact = CONTACT_RESPONDS;
        view.nodes[0].departing = true;
        view_check(&view, 1, &check);
        FUZZ_CHECK(check.sum.partitions == view_tally(&view, 1).replicas);
        for (int32_t i = 0; i < view.n_partitions; i++) {
                const struct kafka_partition *p = &view.partitions[i];

                if (view_plan_demotion(&view, p, 1, order) != DEMOTION_REORDER)
                        continue;
                for (int32_t k = 0; k < p->m->n_replicas; k++)
                        FUZZ_CHECK(partition_is_on(p, order[k]) &&
                                   ids_contain(order, p->m->n_replicas, p->m->replicas[k]));
        }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        cleanup_with(arena_donep) struct arena arena = {0};
        const char *list = arena_strndup(&arena, size > 0 ? (const char *)data : "", size);
        char host[256];
        uint16_t port;

        while (list && bootstrap_next(&list, host, &port) > 0)
                FUZZ_CHECK(strlen(host) < sizeof(host));
        check_record(data, size, &arena);
        check_view(data, size, &arena);
        return 0;
}
