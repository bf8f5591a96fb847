/* The fetchers of a broker: one for each other broker that leads something this one follows.
 *
 * A fetcher has two lanes, each a connection with a fetch session of its own (fetcher_lane.c): one for the
 * partitions that are in step with their leader, one for those that have much to catch up with, whose large
 * answers are to delay nobody's acknowledgement. */
#pragma once

#include "replica/partition.h"

struct fetchers;
struct replica_manager;

int fetchers_new(struct replica_manager *m, struct loop *l, struct fetchers **ret) must_check;
/* [any thread] Fetch @p from @leader in @leader_epoch, or from nobody (@leader -1). Takes effect on the
 * loop's thread; answers to fetches of another epoch are ignored from the moment the partition's own epoch
 * changed. */
void fetchers_want(struct fetchers *f, struct partition *p, int32_t leader, int32_t leader_epoch);
/* [any thread] The log of @p has changed under its fetcher, which must send the new position. */
void fetchers_restart(struct fetchers *f, struct partition *p);
void fetchers_stop(struct fetchers *f);             /* loop thread: drop everything, close all connections */
struct fetchers *fetchers_free(struct fetchers *f); /* stopped, the loop's thread ended */
DEFINE_FREEP(struct fetchers, fetchers_free)
