/* KIP-890: a transaction's first write to a partition is appended only after its coordinator has confirmed
 * that the partition belongs to the transaction. Otherwise a late write would open a transaction that no
 * marker ever ends. A guard is taken before the coordinator is asked, and rejects the write if a marker came
 * in between.
 *
 * A transaction is *suspect* if it was open when this leadership began, or when a coordinator may have
 * changed. The log may have lost its marker, or the coordinator the transaction, and the producer may be in
 * its next one. Its writes are verified too, so that the coordinator can abort both. A transaction that was
 * open at an unclean election accepts no more writes. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct txn_guard {
        int16_t error; /* of the write, unless its transaction is open by then */
        uint32_t term;
        int64_t end_offset;
        bool is_suspect;
};
