/* Shared by the files that make up a partition; all under its lock unless said otherwise. */
#pragma once

#include "log/read_attempt.h"
#include "replica/fresh_copy_core.h"
#include "replica/partition.h"

static inline void partition_changed(struct partition *p)
{
        atomic_fetch_add_explicit(&p->changes, 1, memory_order_release);
}
void partition_set_role(struct partition *p, enum replica_role role);
/* Before a leader takes another role: counts what @successor lacks. See transfer_abandoned(). */
void partition_count_abandoned(const struct partition *p, int32_t successor);
void partition_set_loading(struct partition *p, bool loading);
typedef __typeof__(partition_log_append_leader) log_append_fn;
void partition_append_locked(struct partition *p, log_append_fn *append, uint8_t *data, size_t len,
                             struct partition_append *ret, struct partition_effects *effects);
void partition_go_offline(struct partition *p, int r);
/* Takes over whether the log is damaged, and reports a change. */
void partition_update_damage(struct partition *p);
/* Checks the last *n bytes of @out, which were read at @offset in @leader_epoch, and drops them from the
 * first bad batch on. -EBADMSG: that is the first. -ESTALE: the log may have changed. */
int partition_check_read(struct partition *p, int32_t leader_epoch, int64_t offset, struct buf *out,
                         size_t *n) must_check;
bool partition_lease_valid(const struct partition *p); /* without the lock: calls out */
/* Under the lock: whether the leader needs no follower's confirmation that it still leads. */
bool partition_acts_alone(const struct partition *p, bool lease);
void partition_take_effects(struct partition *p, const struct leader_effects *e,
                            struct partition_effects *ret);
int16_t partition_leader_error(const struct partition *p, bool lease);
/* The same, and with @acks -1 the ISR must be large enough. */
int16_t partition_write_error(const struct partition *p, bool lease, int16_t acks);
int16_t partition_refused_before(struct partition *p, const uint8_t *data, size_t len);
/* Whether a leader may append a transactional batch of @b's producer. */
int16_t partition_guard_error(const struct partition *p, const struct record_batch *b,
                              const struct txn_guard *g);
/* Why @w must not end its producer's open transaction, or KAFKA_NONE. */
int16_t partition_marker_error(const struct partition *p, const struct marker_write *w);
/* KIP-320: -1 is not checked. */
int16_t partition_epoch_error(const struct partition *p, int32_t current_leader_epoch);

/* --- partition_follow.c --- */
/* Under the lock, when the partition has a leader: a follower truncates the batch that recovery found suspect
 * (log/log_cut.h), and a leader keeps it. -errno. */
int partition_settle_suspect_batch(struct partition *p, bool leads) must_check;

/* --- partition_load.c --- */
/* Sets `load` and `load_bytes`. */
void partition_load_state(const struct partition *p, int64_t offset, struct partition_fetch_state *ret);
/* Whether @miss shows that the load for @offset was evicted before its reader came back. */
bool partition_load_was_in_vain(const struct partition *p, int64_t offset, const struct cache_miss *miss);
/* A fetch has read what was loaded for @offset. */
void partition_use_load(struct partition *p, int64_t offset);
/* When the partition is freed, so that none is under way. */
void partition_forget_loads(struct partition *p);
/* Takes over what a fetch at @offset has missed. If no load can start, the fetch's next attempt retries. */
void partition_start_load(struct partition *p, int64_t offset, struct cache_miss *miss);

/* --- partition_fresh_copy.c; the partition has a log --- */
/* Compaction may purge below this offset and the high watermark. */
int64_t partition_shared_offset(const struct partition *p);
/* All zero for a reader that needs none. */
struct source_report partition_source_report(const struct partition *p, const struct partition_fetch *f);
struct copied_log partition_copied_log(const struct partition *p);
/* Call before a follower appends. Changes *action if it must not. -errno as an append. */
int partition_check_source(struct partition *p, const struct source_report *leader,
                           enum follower_action *action) must_check;
/* Empties a follower's log. -EIO: the log has failed. */
int partition_set_aside(struct partition *p, const char *cause) must_check;
