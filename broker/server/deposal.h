/* Lets a broker that is isolated, or whose disk has hung, find out in ZooKeeper which of its partitions have
 * a new leader.
 *
 * LeaderAndIsr cannot reach it, but clients may. Without this it would accept acks=1 writes that are lost
 * later, serve old committed offsets, and its metadata would keep directing clients to itself. Control loop.
 */
#pragma once

#include "replica/replica_manager.h"
#include "zk/zk.h"

struct deposal;

int deposal_new(struct zk *zk, struct loop *loop, int32_t broker_id, struct replica_manager *replicas,
                struct metadata_cache *metadata, struct deposal **ret) must_check;
/* Starts no more reads and changes no more partitions. Accepts NULL. */
void deposal_close(struct deposal *d);
struct deposal *deposal_free(struct deposal *d); /* after the ZooKeeper client's last completions */

/* Reads the state of each replicated partition that this broker leads, unless a pass is running. Any thread.
 */
void deposal_check(struct deposal *d);
/* Call it at every tick. @is_hung: a disk hangs, and other brokers take over. The replicas are then out of
 * service until a pass that has started after the hang is complete. Any thread; never waits for a disk. */
void deposal_set_hung(struct deposal *d, bool is_hung);
