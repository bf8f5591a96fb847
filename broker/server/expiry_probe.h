/* Lets a broker that cannot reach ZooKeeper learn from the controller that its session has expired.
 *
 * Without a lease it still serves the partitions that have no other replica. But once it is unregistered,
 * their topic can be deleted and created elsewhere, so it then resigns. Control loop. */
#pragma once

#include "base/loop.h"
#include "replica/replica_manager.h"

struct expiry_probe;

int expiry_probe_new(struct loop *loop, int32_t broker_id, struct replica_manager *replicas,
                     struct metadata_cache *metadata, struct expiry_probe **ret) must_check;
/* These accept NULL. */
struct expiry_probe *expiry_probe_free(struct expiry_probe *p);
/* It polls while the broker is registered and @is_disconnected. Returns whether it has made the broker resign
 * since the last call. */
bool expiry_probe_set_disconnected(struct expiry_probe *p, bool is_disconnected);
bool expiry_probe_has_resigned(const struct expiry_probe *p); /* any thread */
