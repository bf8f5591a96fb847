/* The findings of `stepdown doctor` about the stand-alone gate. Pure. */
#pragma once

#include "doctor/findings.h"
#include "kube/pod_core.h"

/* Appends {"pod", "node", "roles", "state", "by_label", "by_host", "by_name", "exempt", "problem"} to @rows
 * for each pod in the API server's @list. @c is NULL if the cluster is unknown. -EBADMSG, -ENOMEM. */
int gate_doctor_add_pods(json_t *rows, const json_t *list, const struct id_rules *rules,
                         const struct cluster_doc *c) must_check;
/* Adds "pods" and "mapping". */
void gate_doctor_judge_pods(const json_t *rows, const char *selector, const struct cluster_doc *c,
                            struct findings *f);
/* Adds a failed "failure_policy" unless @pattern is empty or matches the name of every pod, and a warning if
 * it matches any StatefulSet's. */
void gate_doctor_judge_names(const json_t *rows, const char *pattern, struct findings *f);
/* Adds "scope": what the webhooks cover, and what none can. */
void gate_doctor_judge_scope(bool checks_deletions, struct findings *f);
/* Whether @f proves the gate's address, login, rights and selector, and its webhook if that was @probed.
 * Kafka's health does not matter, as long as it can be read. */
bool gate_doctor_proves_installation(const struct findings *f, bool probed);
/* Adds "webhook", from the API server's response to a dry-run eviction of the probe's pod. */
void gate_doctor_judge_probe(int status, const char *message, struct findings *f);
/* The node to examine: the online broker with the most replicas. -1: there is none. */
int32_t gate_doctor_subject(const struct cluster_doc *c);
/* Adds those findings of DRIVER_EXAMINE that apply to a gate. -EBADMSG, -ENOMEM. */
int gate_doctor_merge(struct findings *f, const json_t *document) must_check;
