/* A partition as follower: where it fetches, and what it does with the leader's answers. Everything is bound
 * to the leader epoch under which the fetch was made: LeaderAndIsr may have changed the role meanwhile
 * (KAFKA-7786). */
#include "replica/partition_internal.h"

#include <errno.h>

#include "base/slog.h"
#include "log/log_cut.h"
#include "log/log_start.h"
#include "log/write_behind.h"
#include "wire/error.h"
#include "wire/record_batch.h"

static bool follows(const struct partition *p, int32_t leader_epoch)
{
        return p->role == REPLICA_FOLLOWER && p->leader_epoch == leader_epoch;
}

bool partition_note_isr(struct partition *p, int32_t leader_epoch, bool in_isr)
{
        bool changed;

        pthread_mutex_lock(&p->lock);
        changed = follows(p, leader_epoch) && p->in_isr != in_isr;
        if (changed) {
                p->in_isr = in_isr;
                partition_changed(p);
        }
        pthread_mutex_unlock(&p->lock);
        return changed;
}

bool partition_follow_position(struct partition *p, int32_t leader_epoch, struct partition_position *ret)
{
        bool ok;

        pthread_mutex_lock(&p->lock);
        ok = follows(p, leader_epoch);
        if (ok) {
                ret->offset = partition_log_end_offset(p->log);
                ret->log_start_offset = partition_log_start_offset(p->log);
                ret->stored_start_offset = partition_log_stored_start(p->log);
                ret->topic_id = p->topic_id;
                ret->last_epoch = partition_log_epoch_for_offset(p->log, ret->offset);
        }
        pthread_mutex_unlock(&p->lock);
        return ok;
}

static struct follower_log log_state(const struct partition *p)
{
        return (struct follower_log){.start_offset = partition_log_start_offset(p->log),
                                     .end_offset = partition_log_end_offset(p->log),
                                     .hw = p->hw};
}

void partition_report_log(struct partition *p, struct log_report *ret)
{
        pthread_mutex_lock(&p->lock);
        ret->end_offset = partition_log_trusted_end(p->log); /* a raised offset must win no election */
        ret->last_epoch = partition_log_epoch_for_offset(p->log, ret->end_offset);
        ret->high_watermark = MIN(p->hw, ret->end_offset);
        pthread_mutex_unlock(&p->lock);
}

void partition_set_unclean_enabled(struct partition *p, bool enabled)
{
        pthread_mutex_lock(&p->lock);
        p->unclean_enabled = enabled;
        pthread_mutex_unlock(&p->lock);
}

/* The leader has lost committed records, and this may be their last copy. */
static bool refuses_truncation(struct partition *p, int64_t leader_end)
{
        struct follower_log log = log_state(p);
        bool refused = !p->unclean_enabled &&
                       !follower_may_truncate(&log, leader_end,
                                              partition_log_epoch_for_offset(p->log, log.end_offset),
                                              p->unclean_epoch);

        if (refused && !p->truncation_refused)
                slog_error("truncation-refused",
                           "the leader lacks committed records; this replica keeps them and stops "
                           "replicating. To restore them, stop the leader and run stepdown unclean-election",
                           SL_STR("topic", p->topic), SL_INT("partition", p->index),
                           SL_INT("leader", p->leader_id), SL_INT("leader_end_offset", leader_end),
                           SL_INT("high_watermark", p->hw));
        p->truncation_refused = refused;
        return refused;
}

/* The HW goes down with the log; only what was never committed can be cut (KIP-101). */
static int truncate_locked(struct partition *p, int64_t offset)
{
        int64_t old = partition_log_end_offset(p->log);
        int r;

        if (offset < old)
                slog_info("log-truncated", "truncating the follower's log to match the leader",
                          SL_STR("topic", p->topic), SL_INT("partition", p->index), SL_INT("from", old),
                          SL_INT("to", offset), SL_INT("high_watermark", p->hw),
                          SL_INT("leader_epoch", p->leader_epoch));
        if (offset < p->hw)
                slog_warning("log-truncated-below-hw", "truncating below the high watermark",
                             SL_STR("topic", p->topic), SL_INT("partition", p->index), SL_INT("to", offset),
                             SL_INT("high_watermark", p->hw));
        pthread_rwlock_wrlock(&p->reading);
        r = partition_log_truncate_to(p->log, offset);
        pthread_rwlock_unlock(&p->reading);
        if (r == 0)
                p->hw = MIN(p->hw, partition_log_end_offset(p->log));
        return r;
}

int partition_settle_suspect_batch(struct partition *p, bool leads)
{
        int64_t end = partition_log_take_trusted_end(p->log);

        /* A leader may have the only copy. A follower would never notice that the batch is misplaced. */
        if (leads || end == partition_log_end_offset(p->log))
                return 0;
        p->hw = MIN(p->hw, end);
        return truncate_locked(p, end);
}

static int restart_locked(struct partition *p, int64_t offset)
{
        struct follower_log log = log_state(p);
        int r;

        if (log.start_offset < log.end_offset)
                slog_warning("log-restarted",
                             "the leader no longer has the records this follower needs; resetting the "
                             "follower's log",
                             SL_STR("topic", p->topic), SL_INT("partition", p->index),
                             SL_INT("from", log.end_offset), SL_INT("to", offset));
        else
                slog_info("log-restarted", "starting an empty replica at the leader's log start offset",
                          SL_STR("topic", p->topic), SL_INT("partition", p->index),
                          SL_INT("from", log.end_offset), SL_INT("to", offset));
        pthread_rwlock_wrlock(&p->reading);
        r = partition_log_truncate_fully_and_start_at(p->log, offset);
        pthread_rwlock_unlock(&p->reading);
        if (r == 0)
                p->hw = offset; /* KAFKA-9491 */
        return r;
}

static int resolve_divergence(struct partition *p, const struct follower_answer *a)
{
        struct follower_log log = log_state(p);
        int32_t own_epoch;
        int64_t own_end, offset;

        partition_log_end_offset_for_epoch(p->log, a->diverging_epoch, &own_epoch, &own_end);
        offset = follower_truncation_offset(&log, a->diverging_epoch, a->diverging_end_offset, own_epoch,
                                            own_end);
        /* A leader that copied a compacted log may not know our epoch at all. We then truncate further than
         * necessary and fetch the same records again, which is no loss. */
        if (refuses_truncation(p, partition_log_cleanup(p->log) & CLEANUP_COMPACT ? a->diverging_end_offset
                                                                                  : offset))
                return -ECANCELED;
        return offset < log.start_offset ? restart_locked(p, offset) : truncate_locked(p, offset);
}

/* DeleteRecords may have left the leader's log beginning within a batch, which comes whole. Who has nothing
 * yet begins with it, and then deletes as much of it (KAFKA-6975). */
static int begin_with_batch(struct partition *p, const struct wire_bytes *records)
{
        struct follower_log log = log_state(p);
        struct record_batch b;
        int r;

        if (log.start_offset < log.end_offset ||
            record_batch_parse(records->data, (size_t)records->len, &b) < 0 || record_batch_check(&b) < 0 ||
            b.base_offset >= log.end_offset || record_batch_last_offset(&b) < log.end_offset)
                return -ERANGE;
        pthread_rwlock_wrlock(&p->reading);
        r = partition_log_truncate_fully_and_start_at(p->log, b.base_offset);
        pthread_rwlock_unlock(&p->reading);
        if (r == 0)
                p->hw = b.base_offset;
        return r;
}

static int append_records(struct partition *p, const struct wire_bytes *records)
{
        struct log_append_info info;
        int r = partition_log_append_follower(p->log, records->data, (size_t)records->len, &info);

        if (r != -ERANGE)
                return r;
        r = begin_with_batch(p, records);
        return r < 0 ? r : partition_log_append_follower(p->log, records->data, (size_t)records->len, &info);
}

static int append_locked(struct partition *p, const struct partition_answer *a)
{
        struct follower_log log;
        int r = a->records.len > 0 ? append_records(p, &a->records) : 0;
        int deleted = 0;

        /* A full follower still takes the high watermark and the log start offset: it can free space only
         * below them. */
        if (r < 0 && r != -ENOSPC)
                return r;
        if (a->records.len > 0)
                partition_log_write_behind(p->log, !p->env->selects_replicas);
        log = log_state(p);
        p->truncation_refused = false;
        p->leader_hw = a->leader_hw;
        p->copied_unprotected_end = a->has_unprotected ? log.end_offset : 0;
        p->hw = follower_high_watermark(&log, a->leader_hw);
        partition_log_note_high_watermark(p->log, p->hw);
        if (log.end_offset >= a->leader_hw)
                p->caught_up = true;
        if (p->caught_up && p->replaces_damage) {
                p->replaces_damage = false;
                partition_update_damage(p);
        }
        /* What the leader deleted goes here, too. */
        if (a->leader_log_start > log.start_offset)
                deleted = partition_log_advance_start(p->log, MIN(a->leader_log_start, p->hw), p->hw);
        return deleted < 0 ? deleted : r;
}

static int answer_locked(struct partition *p, const struct partition_answer *a,
                         enum follower_action *ret_action)
{
        struct follower_log log = log_state(p);
        int r = 0;

        *ret_action = follower_on_answer(&log, &a->answer);
        if (*ret_action == FOLLOWER_TRUNCATE)
                return resolve_divergence(p, &a->answer);
        if (*ret_action == FOLLOWER_APPEND)
                r = partition_check_source(p, &a->source, ret_action);
        return r == 0 && *ret_action == FOLLOWER_APPEND ? append_locked(p, a) : r;
}

/* -ERANGE and -EBADMSG are the leader's bytes, -ENOSPC and -EMFILE pass; after anything else the log is in
 * doubt. */
static bool is_fatal(int r)
{
        return r < 0 && r != -ERANGE && r != -EBADMSG && r != -EPROTO && r != -EINVAL && r != -ENOMEM &&
               r != -ENOSPC && r != -EMFILE && r != -ECANCELED;
}

int partition_follow_answer(struct partition *p, int32_t leader_epoch, const struct partition_answer *a,
                            enum follower_action *ret_action)
{
        int r = -ESTALE;

        pthread_mutex_lock(&p->lock);
        if (follows(p, leader_epoch)) {
                r = answer_locked(p, a, ret_action);
                partition_changed(p);
                if (is_fatal(r))
                        partition_go_offline(p, r);
        }
        pthread_mutex_unlock(&p->lock);
        return r;
}

static int range_locked(struct partition *p, int64_t leader_start, int64_t leader_end)
{
        struct follower_log log = log_state(p);
        int64_t offset;

        if (refuses_truncation(p, leader_end))
                return -ECANCELED;
        switch (follower_on_range(&log, leader_start, leader_end, &offset)) {
        case FOLLOWER_RANGE_TRUNCATE:
                return truncate_locked(p, offset);
        case FOLLOWER_RANGE_RESTART:
                return restart_locked(p, offset);
        case FOLLOWER_RANGE_REFETCH:
                break;
        }
        return 0;
}

int partition_follow_range(struct partition *p, int32_t leader_epoch, int64_t leader_start,
                           int64_t leader_end)
{
        int r = -ESTALE;

        pthread_mutex_lock(&p->lock);
        if (follows(p, leader_epoch)) {
                r = range_locked(p, leader_start, leader_end);
                if (is_fatal(r))
                        partition_go_offline(p, r);
        }
        pthread_mutex_unlock(&p->lock);
        return r;
}
