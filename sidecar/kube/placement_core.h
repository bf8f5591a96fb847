/* The Kubernetes node on which one replica of the stand-alone gate has last seen each of Kafka's nodes. Pure.
 *
 * A pod that cannot be scheduled has no trace of where its predecessor ran, and the gate cannot read volumes.
 * A new replica starts without this record. All times are monotonic. */
#pragma once

#include "kube/pod_core.h"

/* Zero it. */
struct placements {
        json_t *by_identity;
        bool is_complete; /* set it once all pods have been recorded, so that any other is new */
};

void placements_done(struct placements *p);
/* Records the array of pods @items. Without enough memory, it forgets a pod instead. */
void placements_note(struct placements *p, const json_t *items, const struct id_rules *rules, int64_t now_ms);
/* Forgets the nodes that have had no pod for days. */
void placements_expire(struct placements *p, int64_t now_ms);
/* Whether @pod, or else the last pod before it of the same node of Kafka, was seen on the Kubernetes node
 * @node. @p may be NULL. */
bool placements_was_on(const struct placements *p, const struct pod *pod, const struct id_rules *rules,
                       const char *node);
/* How many of the recorded pods @items are unready without showing that a node has been lost: those that may
 * belong to a scale-up, and those that have been replaced. */
int placements_count_surplus(const struct placements *p, const json_t *items, const struct id_rules *rules);
