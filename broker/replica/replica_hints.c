/* Where clients should turn instead (D9, KIP-951): the new leader's id, epoch and endpoint. */
#include "replica/replica_internal.h"

#include <errno.h>

#include "wire/codec.h"
#include "wire/node_endpoint.h"

static void add_endpoint(struct replica_manager *m, struct replica_hints *hints, int32_t id)
{
        for (int32_t i = 0; i < hints->n; i++) {
                if (hints->brokers[i].id == id)
                        return;
        }
        /* Only brokers that the cluster's metadata shows: LeaderAndIsr's endpoints are for brokers, not for
         * clients. */
        if (hints->endpoints && hints->n < REPLICA_HINTS_MAX &&
            metadata_cache_broker(m->metadata, id, &hints->brokers[hints->n]))
                hints->n++;
}

bool replica_manager_controller_transfers(struct replica_manager *m)
{
        return atomic_load(&m->controller_transfers);
}

int64_t replica_manager_transfer_ms(struct replica_manager *m)
{
        return atomic_load(&m->transfer_ms);
}

void replica_hint(struct replica_manager *m, struct wire_str topic, int32_t index, struct partition *p,
                  int16_t error, struct replica_hints *hints, int32_t *ret_leader_id,
                  int32_t *ret_leader_epoch)
{
        struct metadata_leader cached;
        int32_t id = -1, epoch = -1;

        *ret_leader_id = *ret_leader_epoch = -1;
        if (!hints->leaders)
                return;
        if (p)
                partition_leader_hint(p, &id, &epoch);
        if (metadata_cache_leader(m->metadata, topic, index, &cached) && cached.leader_epoch > epoch) {
                id = cached.leader_id;
                epoch = cached.leader_epoch;
        }
        /* Who has just refused to lead must not send the client back to itself. */
        if (id < 0 || (id == m->options.broker_id && error == KAFKA_NOT_LEADER_OR_FOLLOWER))
                return;
        *ret_leader_id = id;
        *ret_leader_epoch = epoch;
        add_endpoint(m, hints, id);
}

int replica_hints_put(const struct replica_hints *h, struct arena *a, struct node_endpoint **ret_items,
                      int32_t *ret_n)
{
        struct node_endpoint *items = WIRE_NEW(a, node_endpoint, (size_t)h->n);
        int r = items ? 0 : -ENOMEM;

        for (int32_t i = 0; r == 0 && i < h->n; i++) {
                items[i].node_id = h->brokers[i].id;
                items[i].port = h->brokers[i].port;
                r = replica_copy_str(a, wire_str(h->brokers[i].host), &items[i].host);
                if (r == 0 && h->brokers[i].rack[0])
                        r = replica_copy_str(a, wire_str(h->brokers[i].rack), &items[i].rack);
        }
        if (r < 0)
                return r;
        *ret_items = items;
        *ret_n = h->n;
        return 0;
}

int16_t replica_client_error(struct partition *p, int16_t error, const struct wire_message *response,
                             int16_t version)
{
        bool tell = error != KAFKA_STORAGE_ERROR || wire_is_flexible(response, version);

        return tell || !p || !partition_check_log(p) ? error : KAFKA_NOT_LEADER_OR_FOLLOWER;
}
