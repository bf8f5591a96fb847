/* What the stand-alone gate sees of a pod's node while Kafka gives no ruling, as an observation for
 * stop/exits_core.h. Pure.
 *
 * @layout is the last description of the cluster that had an active controller, or NULL. Without a
 * controller, Kafka does not report which nodes vote. */
#pragma once

#include "kube/peers_core.h"

/* Whether @m, which may be NULL, is a KRaft controller, with or without a broker. */
bool member_is_voter(const struct doc_member *m);
/* Whether it is a controller without a broker. */
bool member_only_votes(const struct doc_member *m);
/* An upper bound, because any node that is down may be a voter. */
size_t cluster_count_possible_voters(const struct cluster_doc *c);

/* A broker has sent @c, which has no active controller. @m maps the pod in it. */
struct exit_observation pod_exit_without_controller(const struct mapping *m, const struct cluster_doc *c,
                                                    const struct cluster_doc *layout);
/* The query for the cluster has failed with @contact. @peers includes @pod. */
struct exit_observation pod_exit_without_response(enum contact contact, const struct pod *pod,
                                                  const struct peers *peers, const struct id_rules *rules,
                                                  const struct cluster_doc *layout);
