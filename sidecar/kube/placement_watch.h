/* Lists Kafka's pods periodically, because a replica is not asked about every stop that moves one. */
#pragma once

#include "kube/api_server.h"
#include "kube/placement_core.h"

struct placement_watch;

/* Updates @placements, which must outlive it, as must @config and @api. -ENOMEM. */
int placement_watch_new(struct loop *loop, const struct sidecar_config *config, struct api_server *api,
                        struct placements *placements, struct placement_watch **ret) must_check;
struct placement_watch *placement_watch_free(struct placement_watch *w);
