#include "kube/outage_core.h"

#include "base/parse.h"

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

/* Whether @bootstrap names @pod, or has an address for every pod. */
static bool bootstrap_covers(const char *bootstrap, const struct pod *pod, const struct peers *peers)
{
        int n_pods = peers->n_ready + peers->n_unready, n_addresses = 0;
        char host[256];
        uint16_t port;

        for (; bootstrap_next(&bootstrap, host, &port) > 0; n_addresses++)
                if (pod_is_at(pod, host))
                        return true;
        return n_pods > 0 && n_addresses >= n_pods;
}

enum outage outage_without_response(int error, const char *bootstrap, const struct pod *pod,
                                    const struct peers *peers)
{
        bool broker_has_reacted = error == 0 || error == -EKEYREJECTED || error == -ECONNRESET ||
                                  error == -EBADMSG || error == -EREMOTEIO;
        /* Until Kafka has responded once, a new pod may be one that it needs in order to start. */
        int n_down = peers->n_unready - (bootstrap ? 0 : peers->n_surplus);

        /* An address leads to one broker, even if it is a Service's, and the others may be serving. */
        if (error == DRIVER_HANGS && (!bootstrap || bootstrap_covers(bootstrap, pod, peers)))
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
