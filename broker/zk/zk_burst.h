/* Submits several reads behind one sync (zk_barrier.c). The session sends no operation between the two calls,
 * so the caller must not wait there. Any thread. */
#pragma once

#include "zk/zk.h"

void zk_burst_begin(struct zk *z);
void zk_burst_end(struct zk *z);
