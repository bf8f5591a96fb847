/* One replica of the stand-alone gate: the real admission core, fed as sidecar/kube/admissions.c does, with
 * fake pods and a fake Kafka. Each pod has a Kubernetes node of its own, and its number is its node ID. */
#pragma once

#include "kube/admission_core.h"

#define FAKE_GATE_PODS 6

struct fake_pod {
        bool is_broker, votes;
        bool is_ready;            /* by its kubelet */
        bool is_listed, responds; /* as a broker */
};

/* Zero it, and describe the cluster before each eviction. */
struct fake_gate {
        struct fake_pod pods[FAKE_GATE_PODS + 1]; /* from 1 */
        int32_t n_pods;
        enum contact contact; /* of the query for the cluster */
        bool has_controller;
        bool is_new; /* it has never seen the cluster with a controller */
        struct wait_limits limits;
        /* Requests the drain, and returns the response in the form in which a stop hook gets it. */
        struct drain_event (*drain)(int32_t id, const struct stop_request *ask,
                                    const struct stop_attempt *attempt);

        int64_t claimed_turn;
};

struct fake_decision {
        bool is_allowed;
        enum stop_gap gap; /* GAP_UNCHECKED for a pod that is exempt because it is not ready */
        enum wait_exit exit;
};

/* Forgets the rejected stops. */
void fake_gate_restart(void);
struct fake_decision fake_gate_evict(struct fake_gate *g, int32_t id, int64_t now_ms);
