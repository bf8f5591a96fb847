/* What the other pods of a cluster mean for one pod's stop. Pure. */
#pragma once

#include "driver/driver.h"
#include "kube/pod_core.h"

/* Zero it. It keeps little of most pods, so that many admissions fit into memory. */
struct peers {
        json_t *nearby; /* an array of the pods that terminate but still run, or share the pod's node */
        json_t *uids;   /* by name, of the pods that do not terminate */
        json_t *unschedulable; /* an array of such pods */
        int n_ready;           /* by `may_serve` */
};

void peers_done(struct peers *p);
/* Adds the array of pods @items, as seen from the pod @own. -ENOMEM. */
int peers_add(struct peers *p, const struct pod *own, const json_t *items) must_check;

/* The name of a terminating pod whose node the safety check would still count on, or NULL. Its deletion was
 * exempt or never reached the gate, so it took no slot. */
const char *peers_find_unannounced_stop(const struct peers *peers, const struct id_rules *rules,
                                        const struct cluster_doc *c);
/* Whether the pod that got @holder's grant is known not to terminate. */
bool peers_grant_is_unused(const struct peers *peers, const struct doc_drain *holder);
/* Whether @holder has left the Kubernetes node of @own and fits no other, so that it cannot return before
 * that node's drain ends. */
bool peers_holder_is_stranded(const struct peers *peers, const struct pod *own, const struct id_rules *rules,
                              const struct doc_drain *holder);
/* The name of another pod that runs on the same Kubernetes node and does not terminate, or NULL. */
const char *peers_find_neighbour(const struct peers *peers);
/* The same for a pod that runs an online broker. */
const char *peers_find_broker_beside(const struct peers *peers, const struct id_rules *rules,
                                     const struct cluster_doc *c);
/* Adds the online nodes that share the Kubernetes node of @own to @host. */
void peers_add_neighbours(const struct peers *peers, const struct pod *own, const struct id_rules *rules,
                          const struct cluster_doc *c, struct host_stop *host);

/* Whether @node is marked as about to go away. */
bool cluster_node_is_leaving(const struct cluster_doc *c, int32_t node);
/* Its drain, if @node holds the slot; otherwise NULL. */
const struct doc_drain *cluster_holder(const struct cluster_doc *c, int32_t node);
