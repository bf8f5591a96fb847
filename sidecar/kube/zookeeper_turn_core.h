/* Whether a pod of the chart's ZooKeeper may be evicted or deleted. Pure.
 *
 * A ready server may stop only while the other two are ready. While they are, an eviction from a cordoned
 * node waits for that of the node's broker, whether or not the server is ready. All drains of nodes then take
 * the drain slot first and ZooKeeper's turn second, so no two can each hold what the other needs.
 *
 * Every sidecar is a replica of the gate. They share a Lease that names the last pod that was allowed to
 * stop, because Kubernetes marks that pod as terminating only after the gate has responded.
 *
 * The caller sends the request of the current step to the API server and reports its result, until the step
 * is TURN_RESPOND. */
#pragma once

#include "kube/gate_core.h"

#define TURN_LEASE_MS 30000 /* the longest that the other webhooks can delay an admitted request */

enum turn_step {
        TURN_READ_NAMESPACE,
        TURN_READ_SET,
        TURN_READ_LEASE,
        TURN_READ_SERVERS,
        TURN_READ_NODE,
        TURN_READ_BROKERS,
        TURN_WRITE_LEASE,
        TURN_RESPOND,
};

struct zookeeper_turn {
        enum turn_step step;
        struct gate_verdict verdict; /* final with TURN_RESPOND */
        struct gate_review review;
        char servers[GATE_NAME_MAX], brokers[GATE_NAME_MAX]; /* the two StatefulSets */
        char uid[GATE_NAME_MAX], node[GATE_NAME_MAX];        /* of the pod */
        char set_uid[GATE_NAME_MAX];
        char holder[GATE_NAME_MAX]; /* the UID in the Lease; "" if that has expired */
        char lease_version[64];     /* "": there is no Lease yet */
};

struct turn_request {
        const char *method;
        char path[900];
        json_t *body; /* the caller's; NULL for a GET */
};

struct turn_result {
        int status;           /* 0: no response */
        const json_t *object; /* NULL after a failure */
        const char *why;      /* of a failure */
};

/* False, and *@ret unchanged, unless @review stops a pod of the StatefulSet @servers in the namespace of
 * @brokers ("namespace/name"). */
bool turn_begin(const struct gate_review *review, const char *brokers, const char *servers,
                struct zookeeper_turn *ret);
/* @now_ms is the wall clock's. -ENOMEM. */
int turn_next_request(const struct zookeeper_turn *t, int64_t now_ms, struct turn_request *ret) must_check;
void turn_on_result(struct zookeeper_turn *t, const struct turn_result *r, int64_t now_ms);
/* Rejects the stop as one that cannot be checked. */
void turn_give_up(struct zookeeper_turn *t, const char *why);
