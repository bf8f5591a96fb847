/* Keeps the last description of the cluster that had an active controller, for pod_exit_core.h. It queries
 * Kafka periodically, because a replica of the gate may get its first request during an outage. On the loop's
 * thread only. */
#pragma once

#include "driver/query.h"

struct layout_watch;

/* @driver must outlive it. -ENOMEM. */
int layout_watch_new(struct loop *loop, struct querier *driver, struct layout_watch **ret) must_check;
struct layout_watch *layout_watch_free(struct layout_watch *w);
/* Takes the document from any result of DRIVER_CLUSTER, if it is current. */
void layout_watch_note(struct layout_watch *w, const struct controller_result *result);
/* Valid until the loop continues. NULL if there has been none, or @w is NULL. */
const struct cluster_doc *layout_watch_get(const struct layout_watch *w);
