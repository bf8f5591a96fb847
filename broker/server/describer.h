/* Serves DescribeConfigs on a thread of its own, so that no number of such requests delays the controller.
 *
 * The waiting requests share one look at ZooKeeper, after which the mirror has every change that a client
 * could have seen acknowledged. Small requests are answered at once. Large ones take turns, and wait while
 * unsent responses fill their budget. Any thread. */
#pragma once

#include "server/server_internal.h"

struct describer;

int describer_new(struct server *s, struct describer **ret) must_check;
/* Before mirror_stop(), once nothing is submitted any more. Aborts the waiting requests. Accepts NULL. */
struct describer *describer_free(struct describer *d);
/* api_env.describe_configs. */
void server_describe_configs(struct describe_configs_call *call, void *server);
