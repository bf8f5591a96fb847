/* A coordinator's handle on one partition of its internal topic, for one term of leadership. During the term
 * the log is never truncated and the coordinator is its only writer. replica_ops.internal_changed announces
 * elections, resignations and high watermark moves. One thread uses a handle. */
#pragma once

#include "replica/marker_write.h"
#include "replica/txn_guard.h"
#include "wire/txn_marker.h"

struct internal_log;
struct replica_manager;

/* -ENOENT: this broker does not lead the partition; -ENOMEM. */
int internal_log_open(struct replica_manager *m, const char *topic, int32_t partition,
                      struct internal_log **ret) must_check;
struct internal_log *internal_log_free(struct internal_log *l);

struct internal_log_status {
        bool leads;  /* false: the term is over for good */
        bool serves; /* and is not fenced */
        bool has_min_isr;
        int64_t high_watermark, end_offset;
        int32_t leader_epoch;
};
struct internal_log_status internal_log_status(struct internal_log *l);

/* Passes a bounded number of records from *offset on to @fn, and advances *offset. Start at 0. Reads up to
 * the log end, because a new leader's high watermark may be behind acknowledged records.
 * 1: call again; 0: done; -ESTALE: the term is over; -EBADMSG, -EIO, -ENOMEM. */
typedef void (*internal_replay_fn)(const struct record_batch *b, const struct record *r, void *userdata);
int internal_log_replay(struct internal_log *l, int64_t *offset, internal_replay_fn fn, void *userdata)
        must_check;
/* The coordinator is serving. From the election until this call, drains wait for it. */
void internal_log_mark_loaded(struct internal_log *l);

/* Appends locally; the records are committed when the high watermark reaches the new end offset. Up to 8 MiB
 * are atomic. Returns a Kafka error, after which some of the records may have been appended. @transaction may
 * be NULL. */
int16_t internal_log_append(struct internal_log *l, const struct txn_producer *transaction,
                            const struct record_spec *records, size_t n) must_check;
/* The same as one batch, of any size that the topic allows. */
int16_t internal_log_append_atomic(struct internal_log *l, const struct record_spec *records, size_t n)
        must_check;
int16_t internal_log_append_marker(struct internal_log *l, const struct marker_write *w) must_check;
/* Whether the producer may append now. */
int16_t internal_log_guard_error(struct internal_log *l, const struct txn_producer *p,
                                 const struct txn_guard *g) must_check;
