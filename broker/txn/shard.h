/* The transactional IDs of one partition of __transaction_state, as a pure state machine. Not thread-safe.
 *
 *   EMPTY --add--> ONGOING --commit--> PREPARE_COMMIT --markers written--> COMPLETE_COMMIT
 *     ^             ^   '---abort, timeout, new producer--> PREPARE_ABORT --> COMPLETE_ABORT
 *     '----init-----'-------------------add----------------------------------------'
 *
 * An event changes the state at once and leaves effects: records, replies and decisions. The caller appends
 * the records. It sends a reply, or the markers of a decision, only when the ID's records are replicated. If
 * an append fails, or `failed` is set, the caller frees the shard and replays the log into a new one. */
#pragma once

#include "base/map.h"
#include "base/timer_wheel.h"
#include "txn/op.h"
#include "txn/options.h"

enum txn_state { /* Kafka's numbers */
                 TXN_EMPTY,
                 TXN_ONGOING,
                 TXN_PREPARE_COMMIT,
                 TXN_PREPARE_ABORT,
                 TXN_COMPLETE_COMMIT,
                 TXN_COMPLETE_ABORT,
                 N_TXN_STATES,
};

/* Shared by the shards of a broker. The caller sets the clocks before each event. */
struct txn_env {
        struct txn_options options;
        int64_t now_ms, real_ms;
        int64_t doubt_ms; /* real_ms may be ahead by this much, which must not make anything expire */
        struct timer_wheel timers;
        int64_t n_ids, n_open, commits, aborts, timeouts;
};

struct txn {
        struct txn_shard *shard;
        struct wire_str id; /* NUL-terminated */
        struct txn_producer producer;
        /* What the request that caused the last epoch bump carried, to recognize its retry (KIP-360). */
        struct txn_producer bumped_from;
        enum txn_state state;
        int32_t timeout_ms;
        int64_t started_real_ms, updated_real_ms;
        struct txn_partition_set partitions;
        /* An ID that was loaded from the log may have lost a transaction there. Each partition may hold that
         * orphan, until its leader has verified a first write with this shard. */
        bool is_inherited;
        struct txn_partition_set cleared;
        struct wheel_timer timer;
        struct list waiting; /* of struct txn_op, until the markers are written */
        struct list written_node, decided_node;

        /* The caller's. */
        int64_t required_offset; /* behind its last record */
        struct marker_job *markers;
};

struct txn_shard {
        struct txn_env *env;
        void *userdata;
        struct map *by_id;
        struct arena scratch; /* lives until txn_shard_clear_records() */

        struct buf records;  /* of struct record_spec */
        struct list written; /* of struct txn: they have records, or were loaded */
        struct list replies; /* of struct txn_op */
        struct list decided; /* of struct txn, oldest first: they need markers */
        bool failed;         /* out of memory */
};

struct txn_shard *txn_shard_new(struct txn_env *env); /* NULL on out of memory */
/* Moves every operation that it still holds to @unanswered. */
struct txn_shard *txn_shard_free(struct txn_shard *s, struct list *unanswered);
void txn_shard_clear_records(struct txn_shard *s);
struct txn *txn_shard_find(const struct txn_shard *s, struct wire_str id);

/* Applies one record of the log. -EBADMSG: malformed and skipped; -ENOMEM. */
int txn_shard_replay(struct txn_shard *s, const struct record *r) must_check;
/* Ends the replay: starts the timers, and resumes the transactions that were decided. */
void txn_shard_activate(struct txn_shard *s);

/* Whether @op may append a record. */
bool txn_shard_appends(const struct txn_shard *s, const struct txn_op *op);
/* @op appears in `replies` after this or a later event. */
void txn_shard_handle(struct txn_shard *s, struct txn_op *op);
/* Appends to op->described. While that is NULL, only counts in op->n_described. */
void txn_shard_list(const struct txn_shard *s, struct txn_op *op);
/* All markers of @t are replicated. */
void txn_complete(struct txn *t);
/* Runs one due timer and returns its shard; NULL if none is due. */
struct txn_shard *txn_run_timer(struct txn_env *env);

/* --- between the files of the core; a failed allocation sets `failed` --- */
struct txn *txn_new(struct txn_shard *s, struct wire_str id);
void txn_free(struct txn *t);
static inline bool txn_is_preparing(const struct txn *t)
{
        return t->state == TXN_PREPARE_COMMIT || t->state == TXN_PREPARE_ABORT;
}
/* Enters @to, which may be the present state, and writes the record. */
void txn_set_state(struct txn *t, enum txn_state to);
/* Writes the present state again, unless this event has already written a record. No timer restarts. */
void txn_confirm_state(struct txn *t);
void txn_write_tombstone(struct txn *t);
