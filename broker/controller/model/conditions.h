/* The conditions of standing_core.h that hold for a broker or a replica. Pure. */
#pragma once

#include "controller/model/election_core.h"
#include "controller/model/standing_core.h"

struct ctx_broker;
struct ctx_partition;
struct ctx_slot;

/* Those that all its replicas share. @b is NULL for an unknown broker. */
unsigned conditions_of_broker(const struct ctx_broker *b);
/* As follower_has_broken_link(), for all replicas of @b. */
bool broker_has_broken_link(const struct ctx_broker *b, int32_t peer);
unsigned conditions_of_slot(const struct ctx_partition *p, const struct ctx_slot *s);
unsigned conditions_of_replica(const struct election_replica *r);
