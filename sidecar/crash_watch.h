/* Holds the liveness socket of the local Stepdown broker. When that proves a crash, it ends the broker's
 * ZooKeeper session, and reports the crash in the log, the metrics and the pod's Events. On the loop's thread
 * only. */
#pragma once

#include "drain/drain_run.h"
#include "kube/k8s_events.h"

struct crash_watch;

/* @run supplies the broker's ID. It and @events, which may be NULL, must outlive the watch. -errno. */
int crash_watch_new(struct loop *loop, const char *admin_endpoints, struct drain_run *run,
                    struct k8s_events *events, struct crash_watch **ret) must_check;
struct crash_watch *crash_watch_free(struct crash_watch *w);
