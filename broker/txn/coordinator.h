/* The transaction coordinator: runs one shard for each partition of __transaction_state that this broker
 * leads. It works on one loop. Functions marked [any thread] only post to it. */
#pragma once

#include "txn/op.h"
#include "txn/options.h"
#include "txn/verification.h"

struct replica_manager;
struct txn_coordinator;

/* Both while @loop does not run. @client_id is borrowed. Freeing ends all waiting requests and verifications;
 * nothing may still be posted to the loop. */
int txn_coordinator_new(struct loop *loop, const struct txn_options *o, const char *client_id,
                        struct replica_manager *replicas, struct metadata_cache *metadata,
                        struct txn_coordinator **ret) must_check;
struct txn_coordinator *txn_coordinator_free(struct txn_coordinator *c);

/* [any thread] For notices and the partition count. */
struct internal_hosts *txn_coordinator_hosts(struct txn_coordinator *c);
struct txn_verifier *txn_coordinator_verifier(struct txn_coordinator *c); /* [any thread] */

struct txn_request {
        struct txn_op *ops;
        int32_t n_ops;
        void (*done)(struct txn_request *r); /* exactly once, on the loop */
        void *userdata;
        /* private */
        struct txn_coordinator *coordinator;
        struct loop_task task;
        int32_t unanswered;
};
void txn_coordinator_submit(struct txn_coordinator *c, struct txn_request *r); /* [any thread] */
