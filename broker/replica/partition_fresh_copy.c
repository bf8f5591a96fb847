/* A partition's part in fresh copies (fresh_copy_core.h): what it reports as a source, and setting its own
 * log aside. */
#include "replica/partition_internal.h"

#include <errno.h>
#include <limits.h>

#include "base/clock.h"
#include "base/slog.h"
#include "log/log_purge.h"
#include "log/log_set_aside.h"
#include "log/producer_state_core.h"

/* --- as a source --- */

int64_t partition_shared_offset(const struct partition *p)
{
        if (p->role == REPLICA_LEADER)
                return leader_shared_offset(&p->leader, partition_log_purge_delay_ms(p->log),
                                            clock_mono_ms());
        return p->leader_hw >= 0 ? p->leader_shared_offset : 0;
}

struct source_report partition_source_report(const struct partition *p, const struct partition_fetch *f)
{
        struct log_purge purge = partition_log_purge(p->log);
        bool is_compacted = purge.offset > 0 || partition_log_cleanup(p->log) & CLEANUP_COMPACT;

        if (!f->repairs && !(f->replica_id >= 0 && is_compacted))
                return (struct source_report){0};
        return (struct source_report){
                .present = true,
                .sound = !atomic_load(&p->damaged),
                .replaceable = f->repairs && p->role == REPLICA_LEADER &&
                               leader_can_spare(&p->leader, f->repairing_broker),
                .purge_offset = purge.offset,
                .purge_id = purge.id,
                .shared_offset = partition_shared_offset(p),
        };
}

/* --- as a copy --- */

struct copied_log partition_copied_log(const struct partition *p)
{
        struct log_purge purge = partition_log_purge(p->log);
        int64_t end_offset = partition_log_end_offset(p->log);
        bool has_open_txn = producer_state_oldest_txn(partition_log_producers(p->log), -1) < INT64_MAX;

        return (struct copied_log){
                .end_offset = end_offset,
                .purge_offset = purge.offset,
                .purge_id = purge.id,
                .is_empty = partition_log_start_offset(p->log) == end_offset && !has_open_txn,
                .accepts_loss = p->unclean_enabled,
        };
}

static void begin_copy(struct partition *p)
{
        p->hw = 0;
        p->in_isr = p->caught_up = p->truncation_refused = false;
        partition_changed(p);
        partition_update_damage(p);
}

int partition_set_aside(struct partition *p, const char *cause)
{
        int r;

        slog_warning("replica-set-aside", "set a replica's log aside; copying it afresh from the leader",
                     SL_STR("topic", p->topic), SL_INT("partition", p->index), SL_STR("cause", cause),
                     SL_INT("bytes", partition_log_size_bytes(p->log)));
        pthread_rwlock_wrlock(&p->reading);
        r = partition_log_set_aside(p->log);
        pthread_rwlock_unlock(&p->reading);
        /* The leader may still propose this replica for the ISR because of what its old log had. */
        p->replaces_damage = atomic_load(&p->damaged);
        if (r == 0)
                begin_copy(p);
        return r;
}

int partition_check_source(struct partition *p, const struct source_report *leader,
                           enum follower_action *action)
{
        struct copied_log log = partition_copied_log(p);

        p->leader_shared_offset = leader->present ? leader->shared_offset : INT64_MAX;
        switch (copy_decide_fetch(&log, leader)) {
        case COPY_APPEND:
                break;
        case COPY_ADOPT:
                return partition_log_adopt_purge(p->log,
                                                 (struct log_purge){leader->purge_offset, leader->purge_id});
        case COPY_WAIT:
                *action = FOLLOWER_RETRY_LATER;
                break;
        case COPY_AFRESH:
                *action = FOLLOWER_TRUNCATE;
                return partition_set_aside(
                        p, "the leader has purged tombstones or markers that it never copied");
        }
        return 0;
}

static bool is_foreign_and_replaceable(const struct partition *p, const struct partition_assignment *a)
{
        int32_t self = p->env->broker_id;
        bool is_out_of_sync = a->leader >= 0 && a->leader != self && !ids_contain(a->isr, a->n_isr, self) &&
                              ids_contain(a->replicas, a->n_replicas, self);

        return p->log && is_out_of_sync &&
               partition_fate_locked(p, &(struct fate_evidence){.news = NEWS_OUT_OF_SYNC,
                                                                .topic_id = a->topic_id}) == FATE_SET_ASIDE;
}

bool partition_set_aside_foreign(struct partition *p, const struct partition_assignment *a,
                                 struct uuid *ret_old_id)
{
        char dir[PATH_MAX];
        int r = -ECANCELED;

        pthread_mutex_lock(&p->lock);
        if (is_foreign_and_replaceable(p, a)) {
                pthread_rwlock_wrlock(&p->reading);
                r = partition_log_set_aside_foreign(p->log, dir);
                pthread_rwlock_unlock(&p->reading);
        }
        if (r == 0) {
                slog_warning("foreign-log-set-aside",
                             "a log has another topic ID; copying the replica afresh. Delete the directory "
                             "if you do not need its records",
                             SL_STR("topic", p->topic), SL_INT("partition", p->index), SL_STR("dir", dir));
                *ret_old_id = p->topic_id;
                p->topic_id = (struct uuid){0};
                begin_copy(p);
        } else if (r != -ECANCELED) {
                partition_go_offline(p, r);
        }
        pthread_mutex_unlock(&p->lock);
        return r == 0;
}

void partition_drop_set_aside(struct partition *p)
{
        struct partition_log *log = NULL;
        bool is_complete;

        pthread_mutex_lock(&p->lock);
        if (p->log && partition_log_has_set_aside(p->log))
                log = partition_log_ref(p->log);
        /* A leader that is alone may have been elected uncleanly, in the middle of its copy. */
        is_complete = p->role == REPLICA_LEADER ? leader_isr_size(&p->leader) > 1 : p->in_isr && p->caught_up;
        pthread_mutex_unlock(&p->lock);
        if (log)
                partition_log_drop_set_aside(log, is_complete);
        partition_log_unref(log);
}
