/* The group coordinator: runs one shard for each partition of __consumer_offsets that this broker leads.
 * It works on one loop. Functions marked [any thread] only post to it or read atomics. */
#pragma once

#include "base/loop.h"
#include "group/call.h"
#include "group/options.h"

struct group_coordinator;
struct metadata_cache;
struct replica_manager;

/* Both while @loop does not run. Freeing answers all waiting requests with NOT_COORDINATOR; nothing may
 * still be posted to the loop. */
int group_coordinator_new(struct loop *loop, const struct group_options *o, struct replica_manager *replicas,
                          struct metadata_cache *metadata, struct group_coordinator **ret) must_check;
struct group_coordinator *group_coordinator_free(struct group_coordinator *c);

/* [any thread] The partition count of __consumer_offsets, or: */
#define OFFSETS_TOPIC_UNKNOWN  0
#define OFFSETS_TOPIC_DEFERRED (-1) /* it does not exist, and some broker could not coordinate groups */
void group_coordinator_set_partitions(struct group_coordinator *c, int32_t n);
int32_t group_coordinator_partitions(const struct group_coordinator *c);

/* [any thread] The role or high watermark of a partition changed, or with -1 the cluster's metadata. */
void group_coordinator_notify(struct group_coordinator *c, int32_t partition);

struct group_request {
        struct group_call call;                /* after group_call_prepare() */
        void (*done)(struct group_request *r); /* exactly once, on the loop */
        void *userdata;
        /* private */
        struct group_coordinator *coordinator;
        struct loop_task task;
        int32_t unanswered;
};
void group_coordinator_submit(struct group_coordinator *c, struct group_request *r); /* [any thread] */

/* Calls @fn for each loaded group. */
struct group;
void group_coordinator_each(struct group_coordinator *c, void (*fn)(const struct group *g, void *userdata),
                            void *userdata);
