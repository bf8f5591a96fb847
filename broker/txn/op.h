/* One operation on one transactional ID, as the request handlers pass it to the coordinator. */
#pragma once

#include "replica/host_wait.h"
#include "txn/partitions.h"
#include "wire/describe_transactions.h"
#include "wire/txn_marker.h"

enum txn_op_kind {
        TXN_INIT,   /* InitProducerId */
        TXN_ADD,    /* AddPartitionsToTxn, AddOffsetsToTxn */
        TXN_VERIFY, /* sets each partition's error: is it part of the open transaction? */
        TXN_END,
        TXN_DESCRIBE,
        TXN_LIST, /* describes every ID on this broker, without partitions */
};

/* As an error: repeat the TXN_INIT with a fresh_producer_id. */
#define TXN_NEEDS_PRODUCER_ID INT16_MAX

struct txn_op {
        enum txn_op_kind kind;
        struct wire_str id;
        struct txn_producer producer; /* TXN_INIT: the producer's last, or -1 and -1; then the result */
        int64_t fresh_producer_id;    /* TXN_INIT; -1: none */
        int32_t timeout_ms;           /* TXN_INIT */
        bool commit;                  /* TXN_END */
        bool observes;                /* TXN_VERIFY: no write is waiting for the result */
        struct txn_partition_list partitions;
        const int64_t *listed_ids; /* TXN_LIST: only these producer IDs, ascending; none: all */
        int32_t n_listed_ids;
        struct arena *arena; /* for the results */

        int16_t error; /* an operation that is submitted with an error is skipped */
        struct described_txn *described;
        int32_t n_described;
        int32_t *covered, n_covered; /* TXN_LIST: the partitions whose shards serve */

        struct host_wait wait;
        struct txn_request *request;
};

/* Whether DescribeTransactions and ListTransactions know a state by that name. */
bool txn_state_name_is_known(struct wire_str name);

static inline bool txn_op_is_from_producer(const struct txn_op *op)
{
        return op->kind == TXN_INIT || op->kind == TXN_ADD || op->kind == TXN_END;
}
