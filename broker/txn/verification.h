/* Asks a transaction's coordinator whether partitions belong to the transaction (KIP-890). While the
 * coordinator moves, it retries for a moment. On the loop of the links, unless marked otherwise. */
#pragma once

#include <stdatomic.h>

#include "txn/links.h"
#include "txn/partitions.h"
#include "wire/txn_marker.h"

struct txn_verifier {
        struct txn_links links;
        const _Atomic int32_t *n_partitions; /* of __transaction_state */
        struct list running;
};

struct txn_verification {
        struct wire_str transactional_id;
        struct txn_producer producer;
        /* Their errors become NONE, TRANSACTION_ABORTABLE, PRODUCER_FENCED, INVALID_PRODUCER_ID_MAPPING, or
         * COORDINATOR_NOT_AVAILABLE if there is no verdict. The order is kept. */
        struct txn_partition_list partitions;
        bool observes;                            /* no write is waiting for the result */
        void (*done)(struct txn_verification *v); /* once */

        /* private */
        struct txn_verifier *verifier;
        struct loop_task task;
        struct list node;
        struct loop_timer *timer;
        int64_t deadline_ms;
};

void txn_verify(struct txn_verifier *verifier, struct txn_verification *v); /* [any thread] */
/* The same without posting to the loop. Not from a callback of the verifier's links. */
void txn_verify_now(struct txn_verifier *verifier, struct txn_verification *v);
/* Ends all verifications. None may still be posted to the loop. */
void txn_verifier_done(struct txn_verifier *verifier);
