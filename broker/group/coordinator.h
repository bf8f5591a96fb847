/* The group coordinator: runs one shard for each partition of __consumer_offsets that this broker leads.
 * It works on one loop. Functions marked [any thread] only post to it or read atomics. */
#pragma once

#include "base/loop.h"
#include "group/call.h"
#include "group/options.h"
#include "replica/marker_write.h"
#include "replica/txn_guard.h"

struct group_coordinator;
struct metadata_cache;
struct replica_manager;

/* Both while @loop does not run. Freeing answers all waiting requests with NOT_COORDINATOR; nothing may
 * still be posted to the loop. */
int group_coordinator_new(struct loop *loop, const struct group_options *o, struct replica_manager *replicas,
                          struct metadata_cache *metadata, struct group_coordinator **ret) must_check;
struct group_coordinator *group_coordinator_free(struct group_coordinator *c);

/* [any thread] For notices and the partition count. A notice of -1 means that the cluster's metadata changed.
 */
struct internal_hosts *group_coordinator_hosts(struct group_coordinator *c);
/* [any thread] Replaces offsets.retention.minutes. */
void group_coordinator_set_retention(struct group_coordinator *c, int64_t minutes);

struct group_request {
        struct group_call call;                /* after group_call_prepare() */
        void (*done)(struct group_request *r); /* exactly once, on the loop */
        void *userdata;
        struct txn_guard guard; /* with call.transaction */
        /* private */
        struct group_coordinator *coordinator;
        struct loop_task task;
        int32_t unanswered;
};
void group_coordinator_submit(struct group_coordinator *c, struct group_request *r); /* [any thread] */
/* [any thread] Ends the offset commits of a transaction. @w lives until its callback. */
void group_coordinator_write_marker(struct group_coordinator *c, struct marker_write *w);

/* Calls @fn for each loaded group. */
struct group;
void group_coordinator_each(struct group_coordinator *c, void (*fn)(const struct group *g, void *userdata),
                            void *userdata);
