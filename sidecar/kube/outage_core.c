#include "kube/outage_core.h"

enum outage outage_without_controller(const struct mapping *m, bool delays_drain)
{
        /* The drain must end before that node can return, and with it the controller. */
        if (delays_drain)
                return OUTAGE_AWAITS_DRAIN;
        /* A broker that responds still serves the partitions that it leads, and nobody could elect others. */
        if (m->result == MAPPING_ONLINE)
                return m->member->unresponsive ? OUTAGE_NODE_SILENT : OUTAGE_UNPROVEN;
        /* It is a fenced broker, or a controller whose restart may restore the quorum. */
        if (m->result == MAPPING_OFFLINE || m->result == MAPPING_STRANGER)
                return OUTAGE_NO_BROKER;
        /* A pod without an ID may be any broker. */
        return OUTAGE_UNPROVEN;
}

enum outage outage_without_response(int error, bool knows_brokers, const struct peers *peers)
{
        bool broker_has_reacted = error == 0 || error == -EKEYREJECTED || error == -ECONNRESET ||
                                  error == -EBADMSG || error == -EREMOTEIO;
        int n_down = peers->n_unready - peers->n_surplus;
        bool is_only_pod = peers->n_ready + peers->n_unready == 1; /* its stop could never be safe */

        /* An address that has never responded may be another program's, or that of just one broker. */
        if (error == DRIVER_HANGS && (knows_brokers || is_only_pod))
                return OUTAGE_BROKERS_HANG;
        /* A broker that rejects the gate's login or protocol may be serving its clients. */
        if (broker_has_reacted)
                return OUTAGE_UNPROVEN;
        /* The gate's own address may be wrong, so the kubelets are the second witness. */
        if (n_down > 0 && n_down >= peers->n_ready)
                return OUTAGE_HALF_ARE_DOWN;
        return OUTAGE_UNPROVEN;
}

const char *outage_text(enum outage outage)
{
        static const char *const texts[N_OUTAGES] = {
                [OUTAGE_NODE_SILENT] = "Kafka has no active controller, and this broker does not respond",
                [OUTAGE_NO_BROKER] = "Kafka has no active controller, and this pod runs no online broker",
                [OUTAGE_AWAITS_DRAIN] = ("Kafka has no active controller, and a pod that has left this node "
                                         "cannot be scheduled, which may last until the drain has ended"),
                [OUTAGE_BROKERS_HANG] = "the brokers accept connections, but none responds",
                [OUTAGE_HALF_ARE_DOWN] =
                        "no broker is reachable, and at least half of the pods are not ready",
        };

        return texts[outage];
}
