/* KIP-890: a transaction's first write to a partition is appended only after its coordinator has confirmed
 * that the partition belongs to the transaction. Otherwise a late write would open a transaction that no
 * marker ever ends. A guard is taken before the coordinator is asked, and rejects the write if a marker came
 * in between.
 *
 * A transaction that was open when the broker crashed, or at an unclean election, is *suspect*: the log may
 * have lost its marker, and the producer may be in its next transaction. Its writes are verified too, so that
 * the coordinator can abort both. So is one that was open when a coordinator may have changed: the new one
 * may lack the transaction, and end it without a marker. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct txn_guard {
        int16_t error; /* of the write, unless its transaction is open by then */
        uint32_t term;
        int64_t end_offset;
        bool is_suspect;
};
