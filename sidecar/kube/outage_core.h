/* While Kafka gives no verdict: the evidence that a pod's wait protects no client. Pure.
 *
 * As on hosts, the evidence must be about Kafka. A wrong address, a firewall or a wrong password of the gate
 * makes every pod look alike, and would let them all go. waits_core.h requires the evidence to last. */
#pragma once

#include "kube/peers_core.h"

enum outage {
        OUTAGE_UNPROVEN,
        OUTAGE_NODE_SILENT,   /* there is no controller, and the pod's broker does not respond */
        OUTAGE_NO_BROKER,     /* there is no controller, and the pod runs no online broker */
        OUTAGE_AWAITS_DRAIN,  /* there is no controller, and a stopped node needs this Kubernetes node back */
        OUTAGE_BROKERS_HANG,  /* brokers accept connections, and none responds */
        OUTAGE_HALF_ARE_DOWN, /* no broker is reachable, and Kubernetes confirms the outage */
        N_OUTAGES
};

/* A broker has sent @c, which has no active controller. @m maps the pod in it. @delays_drain: the pod is
 * evicted from a Kubernetes node that a pending pod may need. */
enum outage outage_without_controller(const struct mapping *m, bool delays_drain);
/* The query for the cluster has failed with @error. @knows_brokers: a broker has once listed the others, so
 * the query has tried them all. */
enum outage outage_without_response(int error, bool knows_brokers, const struct peers *peers);
/* NULL for OUTAGE_UNPROVEN. */
const char *outage_text(enum outage outage);
