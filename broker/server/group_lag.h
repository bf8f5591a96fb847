/* Publishes the lag and size of the groups that this broker coordinates. It asks the partition leaders for
 * their end offsets periodically, on the coordinator's loop. Create and free it while that loop is stopped.
 */
#pragma once

#include "base/util.h"

struct group_lag;
struct server;

int group_lag_new(struct server *s, struct group_lag **ret) must_check;
struct group_lag *group_lag_free(struct group_lag *l);
