/* Judges the items of docs/operating/checklist.md that a Stepdown cluster's admin API shows. A stop is
 * protected without them, so none of these checks fails, and one that is in order adds nothing. Pure. */
#pragma once

#include "doctor/findings.h"
#include "driver/documents.h"

/* Warns of "zookeeper" if @absent lists the addresses of servers that do not vote. */
void doctor_judge_voters(const char *absent, struct findings *f);
/* Warns of "racks" and "zookeeper". If @cluster is NULL, both are unknown for the reason @why. */
void doctor_judge_redundancy(const struct cluster_doc *cluster, const char *why, struct findings *f);
/* Warns of "admin_token" if @accepted, with which the controller has authorized a drain request, has no
 * credentials. */
void doctor_judge_admin_access(const struct http_identity *accepted, struct findings *f);
