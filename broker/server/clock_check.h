/* Reads ZooKeeper's clock every minute, and the other brokers' clocks until one confirms it, and limits
 * clock_expiry_ms() by them; see clock_check_core.h. ZooKeeper's reading is the modification time that it
 * gives to the znode in which this broker publishes its own time (zk/znode_clock.h).
 *
 * All calls run on the loop's thread. */
#pragma once

#include "base/loop.h"
#include "replica/metadata_cache.h"
#include "zk/zk.h"

struct clock_checker;

/* From here until the first reading, nothing expires by time. -ENOMEM. */
int clock_checker_new(struct zk *zk, struct loop *loop, int32_t broker_id, struct metadata_cache *metadata,
                      struct clock_checker **ret) must_check;
/* After the zk was freed, because its completions come first. Accepts NULL, returns NULL. */
struct clock_checker *clock_checker_free(struct clock_checker *c);
/* Starts the readings of a new session. */
void clock_checker_on_session(struct clock_checker *c);
