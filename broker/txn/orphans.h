/* Aborts the transactions that are open in led partitions although their coordinator has lost or finished
 * them, as after a power cut or an unclean election. txn/orphan_core.h decides.
 *
 * A partition knows only the producer ID. ListTransactions finds the transactional ID, and its coordinator
 * then verifies the partition as for a first write. Apache Kafka's coordinators serve both requests. */
#pragma once

#include "replica/marker_write.h"
#include "txn/verification.h"

struct replica_manager;
struct txn_orphans;

struct txn_orphans_options {
        const struct txn_verifier *verifier; /* its loop and settings are used, but not its connections */
        struct replica_manager *replicas;
        int64_t max_timeout_ms;
        void (*write_marker)(struct marker_write *w, void *userdata); /* to a partition of this broker */
        void *userdata;
};

/* Both while the loop does not run. -ENOMEM. */
int txn_orphans_new(const struct txn_orphans_options *o, struct txn_orphans **ret) must_check;
struct txn_orphans *txn_orphans_free(struct txn_orphans *x);
