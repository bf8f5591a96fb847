/* Reads ZooKeeper's clock every minute, and limits clock_expiry_ms() by it; see clock_check_core.h. The
 * reading is the modification time that ZooKeeper gives to a write of the empty znode /stepdown/clock.
 *
 * All calls run on the loop's thread. */
#pragma once

#include "base/loop.h"
#include "zk/zk.h"

struct clock_checker;

/* From here until the first reading, nothing expires by time. -ENOMEM. */
int clock_checker_new(struct zk *zk, struct loop *loop, struct clock_checker **ret) must_check;
/* After the zk was freed, because its completions come first. Accepts NULL, returns NULL. */
struct clock_checker *clock_checker_free(struct clock_checker *c);
/* Starts the readings of a new session. */
void clock_checker_on_session(struct clock_checker *c);
