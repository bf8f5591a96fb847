/* Runs a group shard in an internal host, whose `env` is the struct group_env. On the coordinator's loop. */
#pragma once

#include "group/coordinator.h"
#include "group/shard.h"
#include "replica/internal_host.h"

extern const struct internal_host_ops group_host_ops;

/* Performs the effects of the shard's last event. */
void group_host_flush(struct internal_host *h);
/* Ends a part, refusing it unless @error is KAFKA_NONE. The last part ends the request. */
void group_part_finish(struct group_part *p, int16_t error);
