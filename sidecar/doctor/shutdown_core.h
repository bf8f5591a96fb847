/* Judges stops of more than one node: of the whole host, and of the whole cluster. Pure. */
#pragma once

#include "doctor/findings.h"
#include "drain/host_survey.h"

/* Adds the failed check "cluster_shutdown" if one is @in_effect. */
void doctor_judge_cluster_shutdown(enum broker_kind kind, bool in_effect, struct findings *f);
/* Adds "shared_host", unless nothing else of the cluster stops with the host of f->broker. @together: the
 * facts of a check of all its nodes; NULL if that has failed, or if there are no neighbours. */
void doctor_judge_shared_host(const struct host_report *host, const struct stop_facts *together,
                              struct findings *f);
/* An operator's decision that applies to the node's next stop. @config_path may be empty. */
void doctor_judge_override(bool forced, bool declared, const char *config_path, struct findings *f);
/* Settings that a host under systemd had better have. */
void doctor_judge_habits(const struct sidecar_config *config, struct findings *f);
