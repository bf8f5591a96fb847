/* Reports the stand-alone gate's decisions in the log, the metrics and the pod's Events. Events matter
 * because most autoscalers and operators drop the message of a rejection. On the loop's thread only. */
#pragma once

#include "kube/admission_core.h"
#include "kube/api_server.h"

struct admission_report;

/* Release it with free(), after @api. -ENOMEM. */
int admission_report_new(struct api_server *api, struct admission_report **ret) must_check;
void admission_report(struct admission_report *r, const struct admission *a);
/* Updates the metrics of the stops that are waiting. */
void admission_report_waits(const struct waits *w, int64_t now_ms);
