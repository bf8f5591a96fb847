/* Role and leadership of one partition; what a leader does with Produce. See partition.h. */
#include "replica/partition_internal.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "base/replication_core.h"
#include "base/slog.h"
#include "log/log_purge.h"
#include "log/write_behind.h"
#include "wire/error.h"
#include "wire/internal_topics.h"

/* A producer has several requests under way. When the first is refused (no leader yet, too few in sync) and
 * that changes before the next one arrives, here or at another broker, the next one finds a gap in front of
 * it, which its retry closes. OUT_OF_ORDER_SEQUENCE says less than the truth then, and ends a librdkafka
 * before 2.3 for good when its connection broke in between (librdkafka pull request 4438). So for so long
 * after a refusal, or after leadership began, a gap has the reason of the refusal. The same for a producer
 * that is not known here: were it let in behind its refused first batch, that one could never be stored.
 *
 * And a leader that was replaced may be the last to hear of it: what is missing here is where its successor
 * is. So the first gap in a long time counts as a refusal, too, and is called a gap when it is still there
 * after that. */
#define GAP_GRACE_MS  2000
#define GAP_RECENT_MS 10000

static const struct {
        const char *name;
        bool next[N_REPLICA_ROLES];
} roles[N_REPLICA_ROLES] = {
        [REPLICA_NONE] = {"none", {true, true, true, true}},
        [REPLICA_LEADER] = {"leader", {true, true, true, true}},
        [REPLICA_FOLLOWER] = {"follower", {true, true, true, true}},
        /* Its log is in doubt: only a restart, which recovers it, brings it back; deleting it is allowed. */
        [REPLICA_OFFLINE] = {"offline", {[REPLICA_NONE] = true, [REPLICA_OFFLINE] = true}},
};

static void partition_verify(const struct partition *p)
{
        assert(p->role != REPLICA_LEADER || p->leader_id == p->env->broker_id);
        assert(p->role != REPLICA_LEADER || p->leader.n_replicas > 0);
        assert(p->role != REPLICA_FOLLOWER || p->leader_id != p->env->broker_id);
        (void)p;
}

static void note_refusal(struct partition *p, int16_t error)
{
        p->refusal = error;
        p->refusal_ms = clock_mono_ms();
}

void partition_set_loading(struct partition *p, bool loading)
{
        atomic_fetch_add(p->env->n_loading, (int)loading - (int)p->loading);
        p->loading = loading;
}

void partition_set_role(struct partition *p, enum replica_role role)
{
        enum replica_role old = p->role;

        assert(roles[old].next[role]);
        __atomic_store_n(&p->role, role, __ATOMIC_RELAXED); /* follower_report.c reads it without the lock */
        partition_changed(p);
        if (role == REPLICA_LEADER && old != REPLICA_LEADER) {
                p->term++;
                p->suspect_end_offset = partition_log_end_offset(p->log);
                note_refusal(p, KAFKA_NOT_LEADER_OR_FOLLOWER); /* by us or the leader before */
                transfer_begin_term(&p->transfer, partition_log_end_offset(p->log));
                write_window_begin_term(&p->window);
                partition_log_limit_purge(p->log);
                p->replaces_damage = false;
        }
        if (role != REPLICA_LEADER) {
                leader_done(&p->leader);
                if (p->transfer.active)
                        atomic_store(p->env->transfer_ms, clock_mono_ms());
                transfer_cancel(&p->transfer);
        }
        if (role != REPLICA_FOLLOWER)
                p->caught_up = p->truncation_refused = false;
        if (p->internal < N_INTERNAL_TOPICS && (old == REPLICA_LEADER) != (role == REPLICA_LEADER)) {
                partition_set_loading(p, role == REPLICA_LEADER);
                p->env->internal_changed(p->env->userdata, p->internal, p->index);
        }
        partition_verify(p);
        if (old != role)
                slog_debug("replica-role", "a replica changed its role", SL_STR("topic", p->topic),
                           SL_INT("partition", p->index), SL_STR("from", roles[old].name),
                           SL_STR("to", roles[role].name), SL_INT("leader_epoch", p->leader_epoch));
}

void partition_go_offline(struct partition *p, int r)
{
        slog_error("replica-offline",
                   "a replica is offline after an I/O error; check the disk and restart the broker",
                   SL_MESSAGE_ID("91aeec786cd4432c97064aa20954cda7"), SL_STR("topic", p->topic),
                   SL_INT("partition", p->index), SL_ERR(r));
        partition_count_abandoned(p, SUCCESSOR_UNKNOWN);
        partition_set_role(p, REPLICA_OFFLINE);
        if (p->env->went_offline)
                p->env->went_offline(p->env->userdata);
}

bool partition_lease_valid(const struct partition *p)
{
        /* The session has outlasted the hang, so it does not show that this broker still leads. */
        if (atomic_load(&p->env->out_of_service))
                return false;
        return !p->env->lease_valid || p->env->lease_valid(p->env->userdata);
}

/* The core decided; take over what the partition shows of it. Under the lock. */
void partition_take_effects(struct partition *p, const struct leader_effects *e,
                            struct partition_effects *ret)
{
        p->hw = p->leader.hw;
        if (e->hw_moved) {
                partition_log_note_high_watermark(p->log, p->hw);
                partition_changed(p);
        }
        if (e->hw_moved && p->internal < N_INTERNAL_TOPICS)
                p->env->internal_changed(p->env->userdata, p->internal, p->index);
        ret->hw_moved |= e->hw_moved;
        ret->settled |= e->start_moved;
        ret->propose |= e->propose;
        ret->retry_isr |= e->retry;
        ret->flush_later = leader_awaits_lone_sync(&p->leader);
        ret->flush |= ret->flush_later && p->hw < p->leader.durable_end;
}

/* --- life --- */

static int init_locks(struct partition *p)
{
        int r;

        r = purgatory_key_init(&p->produce_key);
        if (r < 0)
                return r;
        r = purgatory_key_init(&p->fetch_key);
        if (r < 0)
                goto no_fetch_key;
        r = -pthread_mutex_init(&p->lock, NULL);
        if (r < 0)
                goto no_lock;
        r = -pthread_rwlock_init(&p->reading, NULL);
        if (r == 0)
                return 0;
        pthread_mutex_destroy(&p->lock);
no_lock:
        purgatory_key_done(&p->fetch_key);
no_fetch_key:
        purgatory_key_done(&p->produce_key);
        return r;
}

int partition_new(const struct partition_env *env, const char *topic, int32_t index,
                  struct partition_log *log, int64_t hw, struct partition **ret)
{
        cleanup_with(freep) struct partition *p = calloc(1, sizeof(*p));
        int r;

        if (!p)
                return -ENOMEM;
        if (strlen(topic) >= sizeof(p->topic))
                return -EINVAL;
        memcpy(p->topic, topic, strlen(topic) + 1);
        r = init_locks(p);
        if (r < 0)
                return r;
        p->env = env;
        p->index = index;
        p->internal = env->internal_changed ? internal_topic_find(wire_str(topic)) : N_INTERNAL_TOPICS;
        p->log = log;
        p->leader_id = p->leader_epoch = p->partition_epoch = -1;
        p->min_isr = 1;
        p->hw = MAX(partition_log_start_offset(log), MIN(hw, partition_log_end_offset(log)));
        atomic_init(&p->refs, 1);
        list_init(&p->isr_node);
        list_init(&p->loads);
        list_init(&p->flush_node);
        list_init(&p->want_node);
        p->want_leader = p->want_epoch = -1;
        partition_update_damage(p);
        *ret = TAKE_PTR(p);
        return 0;
}

struct partition *partition_ref(struct partition *p)
{
        atomic_fetch_add_explicit(&p->refs, 1, memory_order_relaxed);
        return p;
}

struct partition *partition_unref(struct partition *p)
{
        if (!p || atomic_fetch_sub_explicit(&p->refs, 1, memory_order_acq_rel) != 1)
                return NULL;
        partition_forget_loads(p);
        leader_done(&p->leader);
        free(p->replicas);
        pthread_rwlock_destroy(&p->reading);
        pthread_mutex_destroy(&p->lock);
        purgatory_key_done(&p->fetch_key);
        purgatory_key_done(&p->produce_key);
        free(p);
        return NULL;
}

void partition_detach_log(struct partition *p)
{
        pthread_mutex_lock(&p->lock);
        pthread_rwlock_wrlock(&p->reading);
        partition_set_role(p, REPLICA_NONE);
        p->log = NULL;
        partition_update_damage(p);
        pthread_rwlock_unlock(&p->reading);
        pthread_mutex_unlock(&p->lock);
}

void partition_set_min_isr(struct partition *p, int32_t min_isr, int64_t now_ms,
                           struct partition_effects *ret)
{
        bool lease = partition_lease_valid(p);
        struct leader_effects e;

        *ret = (struct partition_effects){0};
        pthread_mutex_lock(&p->lock);
        p->min_isr = min_isr;
        if (p->role == REPLICA_LEADER) {
                p->leader.may_commit = partition_acts_alone(p, lease);
                leader_set_min_isr(&p->leader, replication_min_isr(min_isr, p->factor), now_ms, &e);
                partition_take_effects(p, &e, ret);
        }
        pthread_mutex_unlock(&p->lock);
}

void partition_set_log_config(struct partition *p, const struct log_config *c)
{
        atomic_store_explicit(&p->flushes, c->flush_messages < INT64_MAX || c->flush_ms < INT64_MAX,
                              memory_order_relaxed);
        pthread_mutex_lock(&p->lock);
        if (p->log)
                partition_log_set_config(p->log, c);
        p->syncs = c->flush_messages <= 1;
        if (p->role == REPLICA_LEADER) {
                p->leader.syncs = p->syncs;
                p->leader.synced = partition_log_recovery_point(p->log);
        }
        pthread_mutex_unlock(&p->lock);
}

/* --- LeaderAndIsr --- */

/* §4.2 item 2. A replica that was stopped or has stepped down leads and follows nothing, so that its own
 * epoch may be assigned to it again; equality proves that nobody else led in between (zk-fencing §2.5 rule
 * 4). */
static int16_t accept(const struct partition *p, const struct partition_assignment *a,
                      enum partition_outcome *ret)
{
        *ret = PARTITION_REFUSED;
        if (!ids_contain(a->replicas, a->n_replicas, p->env->broker_id))
                return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        if (!p->log || p->role == REPLICA_OFFLINE)
                return KAFKA_STORAGE_ERROR;
        if (!uuid_is_zero(&p->topic_id) && !uuid_is_zero(&a->topic_id) &&
            !uuid_equal(&p->topic_id, &a->topic_id))
                return KAFKA_INCONSISTENT_TOPIC_ID; /* a new topic of that name: the old one must be deleted
                                                       first */
        if (a->leader_epoch < p->leader_epoch)
                return KAFKA_STALE_CONTROLLER_EPOCH;
        /* Also for one that leads nothing now: with an older, smaller ISR it would acknowledge what a member
         * has not. */
        if (a->leader_epoch == p->leader_epoch && a->partition_epoch < p->partition_epoch)
                return KAFKA_STALE_CONTROLLER_EPOCH;
        if (a->leader_epoch > p->leader_epoch || p->role == REPLICA_NONE) {
                *ret = a->leader == p->env->broker_id ? PARTITION_LEADS : PARTITION_FOLLOWS;
                return KAFKA_NONE;
        }
        if (a->leader != p->leader_id)
                return KAFKA_STALE_CONTROLLER_EPOCH;
        *ret = a->partition_epoch == p->partition_epoch ? PARTITION_UNCHANGED : PARTITION_UPDATED;
        return KAFKA_NONE;
}

/* The epoch is recorded where our log ends before the first record of it can be appended (KAFKA-7415). */
static int begin_leading(struct partition *p, const struct partition_assignment *a, bool lease,
                         int64_t now_ms, struct partition_effects *effects)
{
        const int32_t factor = a->n_replicas - a->n_adding;
        struct leader_effects e;
        struct leader_start s = {
                .self = p->env->broker_id,
                .epoch = a->leader_epoch,
                .partition_epoch = a->partition_epoch,
                .min_isr = replication_min_isr(p->min_isr, factor),
                .replicas = a->replicas,
                .isr = a->isr,
                .n_replicas = a->n_replicas,
                .n_isr = a->n_isr,
                .adding = a->adding_ids,
                .n_adding = a->n_adding,
                .links = p->env->links,
                .lag_max_ms = p->env->lag_max_ms,
                .confirmation_ms = p->env->confirmation_ms,
                .leo = partition_log_end_offset(p->log),
                .hw = p->hw,
                .syncs = p->syncs,
                .syncs_alone = factor > 1, /* a single replica never promised a second copy */
                .synced = partition_log_recovery_point(p->log),
                .now_ms = now_ms,
                .controller_epoch = a->controller_epoch,
                .unprotected_end = p->copied_unprotected_end,
                .was_leader = p->role == REPLICA_LEADER,
                .may_commit = lease,
        };
        int r;

        if (a->leader_epoch > partition_log_latest_epoch(p->log)) {
                r = partition_log_assign_epoch(p->log, a->leader_epoch, s.leo);
                if (r < 0)
                        return r;
        }
        r = leader_begin(&p->leader, &s, &e);
        if (r < 0)
                return r;
        partition_take_effects(p, &e, effects);
        effects->flush |= p->syncs && s.synced < s.leo;
        return 0;
}

static void take_assignment(struct partition *p, const struct partition_assignment *a, int32_t *replicas)
{
        free(p->replicas);
        p->replicas = replicas;
        p->n_replicas = a->n_replicas;
        p->factor = a->n_replicas - a->n_adding;
        partition_changed(p);
        p->in_isr = ids_contain(a->isr, a->n_isr, p->env->broker_id);
        p->leader_id = a->leader;
        p->leader_epoch = a->leader_epoch;
        p->partition_epoch = a->partition_epoch;
        p->unclean_epoch = MAX(p->unclean_epoch, a->unclean_epoch);
        p->adding = a->adding;
        if (!uuid_is_zero(&a->topic_id))
                p->topic_id = a->topic_id;
}

static int apply_locked(struct partition *p, const struct partition_assignment *a,
                        enum partition_outcome outcome, bool lease, int64_t now_ms,
                        struct partition_effects *effects)
{
        bool leads = a->leader == p->env->broker_id;
        cleanup_with(freep) int32_t *replicas = calloc((size_t)a->n_replicas, sizeof(int32_t));
        int r;

        if (!replicas)
                return -ENOMEM;
        memcpy(replicas, a->replicas, (size_t)a->n_replicas * sizeof(int32_t));
        r = a->leader >= 0 ? partition_settle_suspect_batch(p, leads) : 0;
        if (r < 0)
                return r;
        if (leads) {
                r = begin_leading(p, a, lease, now_ms, effects);
                if (r < 0)
                        return r;
        }
        take_assignment(p, a, TAKE_PTR(replicas));
        if (leads)
                partition_set_role(p, REPLICA_LEADER);
        else if (outcome == PARTITION_FOLLOWS) {
                p->caught_up = false;
                p->leader_hw = -1;
                partition_count_abandoned(p, a->leader);
                partition_set_role(p, REPLICA_FOLLOWER);
        }
        return 0;
}

int16_t partition_apply(struct partition *p, const struct partition_assignment *a, int64_t now_ms,
                        enum partition_outcome *ret, enum replica_role *ret_old,
                        struct partition_effects *ret_effects)
{
        bool lease = partition_lease_valid(p);
        int16_t error;
        int r;

        *ret_effects = (struct partition_effects){0};
        pthread_mutex_lock(&p->lock);
        *ret_old = p->role;
        error = accept(p, a, ret);
        if (error == KAFKA_NONE && *ret != PARTITION_UNCHANGED) {
                r = apply_locked(p, a, *ret, lease, now_ms, ret_effects);
                if (r < 0) {
                        *ret = PARTITION_REFUSED;
                        error = r == -ENOMEM ? KAFKA_UNKNOWN_SERVER_ERROR : KAFKA_STORAGE_ERROR;
                }
        } else if (error == KAFKA_NONE && p->role == REPLICA_LEADER) {
                struct leader_effects e;

                leader_on_controller(&p->leader, a->controller_epoch, &e);
                ret_effects->propose = e.propose;
        }
        pthread_mutex_unlock(&p->lock);
        return error;
}

/* The epoch that stopped it is remembered: a LeaderAndIsr of the one before may still be on its way, and ISR
 * changes that we have not heard of behind it. */
static void stop_locked(struct partition *p, int32_t leader_epoch)
{
        if (leader_epoch >= 0) /* otherwise its topic is being deleted */
                partition_count_abandoned(p, SUCCESSOR_ANNOUNCED);
        partition_set_role(p, REPLICA_NONE);
        if (p->leader_epoch < 0 || leader_epoch <= p->leader_epoch)
                return;
        p->leader_epoch = leader_epoch;
        p->leader_id = p->partition_epoch = -1; /* not known */
}

int16_t partition_stop(struct partition *p, int32_t leader_epoch)
{
        int16_t error = KAFKA_NONE;

        pthread_mutex_lock(&p->lock);
        if (leader_epoch >= 0 && leader_epoch < p->leader_epoch)
                error = KAFKA_FENCED_LEADER_EPOCH;
        else if (p->role == REPLICA_OFFLINE)
                error = KAFKA_STORAGE_ERROR;
        else
                stop_locked(p, leader_epoch);
        pthread_mutex_unlock(&p->lock);
        return error;
}

bool partition_step_down(struct partition *p, int32_t successor)
{
        bool led;

        pthread_mutex_lock(&p->lock);
        led = p->role == REPLICA_LEADER;
        partition_count_abandoned(p, successor);
        if (led)
                partition_set_role(p, REPLICA_NONE);
        pthread_mutex_unlock(&p->lock);
        return led;
}

/* --- produce --- */

static int16_t append_error(int r)
{
        static const struct {
                int r;
                int16_t error;
        } errors[] = {
                {0, KAFKA_NONE},
                {-EBADMSG, KAFKA_CORRUPT_MESSAGE},
                {-EMSGSIZE, KAFKA_MESSAGE_TOO_LARGE},
                {-EINVAL, KAFKA_INVALID_RECORD},
                {-EPROTO, KAFKA_UNSUPPORTED_FOR_MESSAGE_FORMAT},
                {-ENOPROTOOPT, KAFKA_UNSUPPORTED_COMPRESSION_TYPE},
                {-ETIME, KAFKA_INVALID_TIMESTAMP},
                {-EILSEQ, KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER},
                {-ESTALE, KAFKA_INVALID_PRODUCER_EPOCH},
                {-EKEYEXPIRED, KAFKA_TRANSACTION_COORDINATOR_FENCED},
                {-EPROTOTYPE, KAFKA_INVALID_TXN_STATE},
                {-EIO, KAFKA_STORAGE_ERROR},
                {-ENOSPC, KAFKA_STORAGE_ERROR},
                {-EMFILE, KAFKA_STORAGE_ERROR},         /* passes: clients try again */
                {-EPERM, KAFKA_NOT_LEADER_OR_FOLLOWER}, /* the log knows a later epoch than ours */
        };

        for (size_t i = 0; i < ARRAY_SIZE(errors); i++) {
                if (errors[i].r == r)
                        return errors[i].error;
        }
        return KAFKA_UNKNOWN_SERVER_ERROR;
}

/* Under the lock: as leader, or why not. */
int16_t partition_leader_error(const struct partition *p, bool lease)
{
        if (p->role == REPLICA_OFFLINE)
                return KAFKA_STORAGE_ERROR;
        if (p->role == REPLICA_LEADER &&
            (partition_acts_alone(p, lease) || leader_is_confirmed(&p->leader, clock_mono_ms())))
                return KAFKA_NONE;
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
}

int16_t partition_write_error(const struct partition *p, bool lease, int16_t acks)
{
        int16_t error = partition_leader_error(p, lease);

        if (error == KAFKA_NONE && acks == -1 &&
            leader_isr_size(&p->leader) < leader_effective_min_isr(&p->leader))
                return KAFKA_NOT_ENOUGH_REPLICAS; /* I11: nothing appended */
        return error;
}

void partition_append_locked(struct partition *p, log_append_fn *append, uint8_t *data, size_t len,
                             struct partition_append *ret, struct partition_effects *effects)
{
        struct log_append_info info;
        struct leader_effects e;
        int r;

        r = append(p->log, data, len, p->leader_epoch, clock_real_ms(), &info);
        ret->error = append_error(r);
        if (r == -EIO)
                partition_go_offline(p, r); /* KAFKA-10778: no append after a failed one */
        if (r < 0)
                return;
        ret->base_offset = info.first_offset;
        ret->required_offset = info.last_offset + 1;
        ret->append_time_ms = info.append_time_ms;
        ret->syncs = p->syncs;
        effects->flush = atomic_load_explicit(&p->flushes, memory_order_relaxed) &&
                         partition_log_flush_due(p->log, clock_real_ms());
        if (info.duplicate)
                return; /* R64: answered when the original is committed */
        partition_log_write_behind(p->log, false);
        effects->appended = true;
        partition_changed(p);
        if (!ret->is_unprotected)
                p->leader.durable_end = ret->required_offset;
        leader_on_append(&p->leader, partition_log_end_offset(p->log), clock_mono_ms(), &e);
        if (ret->is_unprotected)
                leader_on_unprotected_append(&p->leader, &e);
        write_window_on_append(&p->window, &p->leader, p->env->window_bytes, ret->base_offset, (int64_t)len,
                               !ret->is_unprotected);
        partition_take_effects(p, &e, effects);
}

/* KAFKA_NONE, or why the batch before this one was refused a moment ago. */
int16_t partition_refused_before(struct partition *p, const uint8_t *data, size_t len)
{
        struct record_batch b;
        int64_t now_ms;

        if (p->refusal == KAFKA_NONE && p->rejected_ms == 0)
                return KAFKA_NONE;
        now_ms = clock_mono_ms();
        if (now_ms - p->refusal_ms > GAP_GRACE_MS)
                p->refusal = KAFKA_NONE;
        if (now_ms - p->rejected_ms > GAP_GRACE_MS)
                p->rejected_ms = 0;
        if (!partition_log_skips_sequences(p->log, data, len))
                return KAFKA_NONE;
        if (p->refusal == KAFKA_NONE && p->rejected_ms != 0 && record_batch_parse(data, len, &b) == 0 &&
            b.producer_id == p->rejected_producer_id)
                return KAFKA_NOT_LEADER_OR_FOLLOWER; /* the earlier error may be fatal, and this batch is
                                                        valid */
        return p->refusal;
}

/* The log did not take the batch, so its producer's next one will find a gap. */
static void note_failed_append(struct partition *p, int16_t error, const uint8_t *data, size_t len)
{
        struct record_batch b;

        switch (error) {
        case KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER:
        case KAFKA_INVALID_PRODUCER_EPOCH:
        case KAFKA_INVALID_TXN_STATE:
                return; /* the next batch is wrong for the same reason, and the producer must be told */
        case KAFKA_STORAGE_ERROR:
        case KAFKA_NOT_LEADER_OR_FOLLOWER:
                note_refusal(p, error);
                return;
        default:
                /* A fault of this batch. It must not hide the gaps of other producers, or one client could
                 * keep them retrying for ever. */
                if (record_batch_parse(data, len, &b) < 0 || b.producer_id < 0)
                        return;
                p->rejected_producer_id = b.producer_id;
                p->rejected_ms = clock_mono_ms();
        }
}

/* KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER, or that it is not sure yet. */
static int16_t judge_gap(struct partition *p)
{
        int64_t now_ms = clock_mono_ms();

        if (now_ms - p->gap_ms <= GAP_RECENT_MS)
                return KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER;
        p->gap_ms = now_ms;
        note_refusal(p, KAFKA_NOT_LEADER_OR_FOLLOWER);
        return p->refusal;
}

static int16_t check_transaction(struct partition *p, const uint8_t *data, size_t len,
                                 const struct txn_guard *guard)
{
        struct record_batch b;
        int16_t error;

        if (record_batch_parse(data, len, &b) < 0 || !(b.attributes & RECORD_ATTR_TRANSACTIONAL) ||
            b.producer_id < 0)
                return KAFKA_NONE; /* the log rejects what is invalid */
        error = guard ? partition_guard_error(p, &b, guard) : KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
        /* Later batches must not overtake one that will be retried. A batch behind a gap may have its error
         * from the grace period, and must not renew it. */
        if ((error == KAFKA_NOT_ENOUGH_REPLICAS || error == KAFKA_NOT_LEADER_OR_FOLLOWER) &&
            !partition_log_skips_sequences(p->log, data, len))
                note_refusal(p, error);
        return error;
}

void partition_produce(struct partition *p, uint8_t *data, size_t len, int16_t acks,
                       const struct txn_guard *guard, struct partition_append *ret,
                       struct partition_effects *ret_effects)
{
        bool lease = partition_lease_valid(p);

        *ret_effects = (struct partition_effects){0};
        *ret = (struct partition_append){.base_offset = -1, .append_time_ms = -1, .log_start_offset = -1};
        pthread_mutex_lock(&p->lock);
        ret->term = p->term;
        /* No successor will copy this record, and any replica with the committed ones may lead next. */
        if (atomic_load(&p->env->cluster_stops))
                acks = -1;
        ret->error = partition_write_error(p, lease, acks);
        ret->is_unprotected = acks != -1;
        ret->transfers = acks != -1 && p->transfer.active;
        /* The controller may already be electing a successor that would not have this batch. */
        ret->sealed = ret->error == KAFKA_NONE && ret->transfers &&
                      transfer_state(&p->transfer, clock_mono_ms()) == TRANSFER_SEALED;
        if (ret->sealed)
                ret->error = KAFKA_NOT_LEADER_OR_FOLLOWER;
        if (ret->error != KAFKA_NONE)
                note_refusal(p, ret->error);
        else
                ret->error = partition_refused_before(p, data, len);
        if (ret->error == KAFKA_NONE)
                ret->error = check_transaction(p, data, len, guard);
        if (ret->error == KAFKA_NONE) {
                p->leader.may_commit = partition_acts_alone(p, lease);
                partition_append_locked(p, partition_log_append_leader, data, len, ret, ret_effects);
                if (ret->error != KAFKA_NONE)
                        note_failed_append(p, ret->error, data, len);
                else if (acks != -1)
                        transfer_on_unprotected_append(&p->transfer, ret->required_offset);
                ret->awaits_controller = leader_owes_uncopied(&p->leader);
        }
        if (ret->error == KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER)
                ret->error = judge_gap(p);
        if (p->log && ret->error == KAFKA_NONE)
                ret->log_start_offset = partition_log_start_offset(p->log);
        pthread_mutex_unlock(&p->lock);
        /* The append may have taken long: with acks 0 and 1 this is the acknowledgement, so it is asked
         * again. */
        ret->replicates = ret->error == KAFKA_NONE && !partition_lease_valid(p);
        if (ret->replicates && !partition_is_confirmed(p))
                ret->error = KAFKA_NOT_LEADER_OR_FOLLOWER;
        ret->replicates |= acks == -1;
}

/* --- syncs that the topic asks for --- */

bool partition_flush_due(struct partition *p, int64_t now_real_ms)
{
        bool due;

        if (!atomic_load_explicit(&p->flushes, memory_order_relaxed))
                return false;
        pthread_mutex_lock(&p->lock);
        due = p->log && partition_log_flush_due(p->log, now_real_ms);
        pthread_mutex_unlock(&p->lock);
        return due;
}

bool partition_check_log(struct partition *p)
{
        bool offline;

        pthread_mutex_lock(&p->lock);
        if (p->log && p->role != REPLICA_OFFLINE && partition_log_failed(p->log))
                partition_go_offline(p, -EIO);
        partition_update_damage(p);
        offline = p->role == REPLICA_OFFLINE;
        pthread_mutex_unlock(&p->lock);
        return offline;
}

int partition_flush(struct partition *p, struct partition_effects *ret)
{
        struct partition_log *log = NULL;
        bool lease = partition_lease_valid(p);
        struct leader_effects e;
        int r;

        *ret = (struct partition_effects){0};
        pthread_mutex_lock(&p->lock);
        if (p->log)
                log = partition_log_ref(p->log);
        pthread_mutex_unlock(&p->lock);
        if (!log)
                return 0;
        r = partition_log_flush(log);
        pthread_mutex_lock(&p->lock);
        if (p->log == log && r == -EIO)
                partition_go_offline(p, r);
        if (p->log == log && p->role == REPLICA_LEADER) {
                p->leader.may_commit = partition_acts_alone(p, lease);
                leader_on_sync(&p->leader, partition_log_recovery_point(log), clock_mono_ms(), &e);
                partition_take_effects(p, &e, ret);
                /* What came meanwhile, or was missed because of an error that passes. */
                ret->flush_later &= r == 0;
                ret->flush = r == 0 && (ret->flush || partition_log_flush_due(log, clock_real_ms()));
        }
        ret->settled = true;
        pthread_mutex_unlock(&p->lock);
        partition_log_unref(log);
        return r;
}
