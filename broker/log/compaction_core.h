/* What compaction leaves of one batch (§4.9): of each key the newest record, tombstones until their time is
 * over, and whatever else the log's readers, its producers and its own rules need. Pure: the caller passes
 * the time.
 *
 * Aborted records are removed and hide no other record. A marker stays while its transaction has a batch, and
 * then expires like a tombstone. Batches that cannot be unpacked stay as they are, and so do the tombstones
 * behind them. */
#pragma once

#include "base/buf.h"
#include "base/map.h"
#include "log/key_offsets_core.h"
#include "wire/record_batch.h"

/* A batch is unpacked to at most this. */
#define COMPACTION_MAX_UNPACKED (64u << 20)

/* Note the keys of the records of @b, which is not aborted, from offset @from on in @newest. 1: all are in.
 * 0: no room for more, and *ret_offset is the first that is not. -ENOMEM. */
int compaction_note_keys(struct key_offsets *newest, const struct record_batch *b, int64_t from,
                         int64_t *ret_offset) must_check;

struct compaction_rules {
        const struct key_offsets *newest; /* of all records before @clean_end */
        int64_t clean_end, now_ms, delete_retention_ms;
        int64_t shared_offset; /* tombstones and markers at or above it stay although they have expired */
};

struct compacted {          /* summed up over all batches */
        int64_t dropped;    /* records */
        int64_t horizon_ms; /* when the first of the tombstones that are left may go; INT64_MAX: there is none
                             */
        int64_t purged_end, held_end; /* after the last batch that lost, or kept, an expired one; 0: none */
        bool hides;                   /* a batch of records was taken as it is */
        struct map *in_txn; /* by producer ID: a batch was kept since its last marker. The caller's */
};

/* Append what is left of @b to @out, maybe nothing; from the log's first batch on. @keep: an empty batch if
 * there is no record left, because its offsets or its sequence numbers are still needed. @aborted: it belongs
 * to an aborted transaction. -ENOMEM, -EMSGSIZE.
 */
int compaction_filter(const struct record_batch *b, const struct compaction_rules *rules, bool keep,
                      bool aborted, struct buf *out, struct compacted *sum) must_check;
