/* What a partition serves to those who read: consumers up to the high watermark, followers up to the log end.
 */
#include "replica/partition_internal.h"

#include <errno.h>

#include "base/clock.h"
#include "log/cache_load.h"
#include "log/consumer_read.h"
#include "log/log_damage.h"
#include "log/log_purge.h"
#include "log/newest_batch.h"
#include "log/segment.h"
#include "replica/stale.h"
#include "wire/error.h"
#include "wire/record_batch.h"

#define COLD_MS 1000

#define TIMESTAMP_LATEST         (-1)
#define TIMESTAMP_EARLIEST       (-2)
#define TIMESTAMP_MAX            (-3)
#define TIMESTAMP_EARLIEST_LOCAL (-4)
#define TIMESTAMP_LATEST_TIERED  (-5)
#define TIMESTAMP_PENDING_UPLOAD (-6)

int16_t partition_epoch_error(const struct partition *p, int32_t current_leader_epoch)
{
        if (current_leader_epoch < 0 || current_leader_epoch == p->leader_epoch)
                return KAFKA_NONE;
        if (current_leader_epoch > p->leader_epoch)
                return KAFKA_UNKNOWN_LEADER_EPOCH;
        stale_refused(STALE_OF_LEADER);
        return KAFKA_FENCED_LEADER_EPOCH;
}

/* KAFKA-10554: (last_fetched_epoch, offset) is on our history when that epoch is ours and reaches at least to
 * the offset. */
static int16_t check_history(const struct partition *p, const struct partition_fetch *f,
                             struct partition_fetch_state *ret)
{
        int32_t epoch;
        int64_t end_offset;

        if (f->last_fetched_epoch < 0)
                return KAFKA_NONE;
        partition_log_end_offset_for_epoch(p->log, f->last_fetched_epoch, &epoch, &end_offset);
        if (epoch < 0 || end_offset < 0)
                return KAFKA_OFFSET_OUT_OF_RANGE;
        if (epoch < f->last_fetched_epoch || end_offset < f->offset) {
                ret->diverging_epoch = epoch;
                ret->diverging_end_offset = end_offset;
        }
        return KAFKA_NONE;
}

static int64_t read_bound(const struct partition *p, const struct partition_fetch *f)
{
        if (f->replica_id >= 0)
                return partition_log_end_offset(p->log);
        return f->read_committed ? partition_log_stable_offset(p->log, p->hw) : p->hw;
}

/* A consumer needs the new epoch only to detect a truncation of what it has read, and that takes an unclean
 * election. */
static int16_t reader_epoch_error(const struct partition *p, const struct partition_fetch *f)
{
        if (f->keeps_epoch && f->current_leader_epoch >= p->unclean_epoch &&
            f->current_leader_epoch <= p->leader_epoch)
                return KAFKA_NONE;
        return partition_epoch_error(p, f->current_leader_epoch);
}

static bool is_replicating(const struct partition *p)
{
        return p->role == REPLICA_FOLLOWER && clock_mono_ms() < atomic_load(&p->replicates_until_ms);
}

/* A follower serves up to its high watermark. Out of the ISR it may fall behind without limit, and without
 * the lease it would not learn of that, so its leader's responses must show that it still replicates. Only
 * the leader can tell whether an offset is out of range. */
static bool follower_serves(const struct partition *p, const struct partition_fetch *f, bool lease)
{
        return p->role == REPLICA_FOLLOWER && is_near(f->near, p->env->broker_id) && p->in_isr &&
               (lease || is_replicating(p)) && p->leader_id >= 0 &&
               f->offset >= partition_log_start_offset(p->log) &&
               f->offset <= partition_log_end_offset(p->log);
}

/* KAFKA-5758: what is wrong with one partition is that partition's error. */
static int16_t check_reader(const struct partition *p, const struct partition_fetch *f, bool lease)
{
        int16_t error;

        if (p->role == REPLICA_OFFLINE)
                return KAFKA_STORAGE_ERROR;
        error = p->role == REPLICA_NONE ? KAFKA_NOT_LEADER_OR_FOLLOWER : reader_epoch_error(p, f);
        if (error != KAFKA_NONE || follower_serves(p, f, lease))
                return error;
        /* kafka-replica-verification compares every replica up to its own high watermark. */
        if (f->replica_id == DEBUGGING_CONSUMER_ID && p->role == REPLICA_FOLLOWER)
                return KAFKA_NONE;
        /* Followers may go on without the lease: they are bound by the epoch (F2). */
        error = partition_leader_error(p, lease || f->replica_id >= 0);
        if (error == KAFKA_NONE && f->replica_id >= 0 && !leader_find_replica(&p->leader, f->replica_id))
                return KAFKA_UNKNOWN_LEADER_EPOCH; /* an assignment that we have not heard of yet */
        return error;
}

/* acks=all already waits for a replica whose admission to the ISR is proposed. */
static bool is_new_replica(const struct partition *p, const struct partition_fetch *f)
{
        const struct leader_replica *r =
                f->replica_id >= 0 ? leader_find_replica(&p->leader, f->replica_id) : NULL;

        return r && r->added && !r->in_isr && !r->in_proposal;
}

static bool is_at_rest(const struct partition *p, const struct partition_fetch *f,
                       const struct partition_fetch_state *s)
{
        const struct leader_replica *r;

        if (s->error != KAFKA_NONE || s->diverging_epoch >= 0 || f->offset != read_bound(p, f))
                return false;
        if (f->replica_id < 0)
                return true;
        r = leader_find_replica(&p->leader, f->replica_id);
        /* A follower whose removal from the ISR is pending rejoins only if its later fetches are counted. */
        if (r && p->leader.isr_state != ISR_STEADY && !r->in_proposal)
                return false;
        return r && r->in_isr && r->leo == f->offset && p->hw == f->offset;
}

static void note_cold(struct partition *p, int64_t offset)
{
        p->cold_end = MAX(p->cold_end, offset + 1);
        p->cold_until_ms = clock_mono_ms() + COLD_MS;
}

/* A wide replay would ask the kernel about thousands of partitions in each fetch. So an offset at or below
 * one that was just cold counts as cold too, unless the fetch has room to load it. */
static bool is_presumed_cold(const struct partition *p, int64_t offset)
{
        return offset < p->cold_end && clock_mono_ms() < p->cold_until_ms;
}

static void count_bytes(struct partition *p, int64_t offset, int64_t bound, struct partition_fetch_state *ret)
{
        struct cache_miss miss;

        ret->readers = cache_load_readers(p->log);
        ret->most_bytes = cache_load_most_bytes(p->log, offset);
        partition_load_state(p, offset, ret);
        ret->cold = ret->load == LOAD_UNDER_WAY || (ret->load == LOAD_NONE && is_presumed_cold(p, offset));
        if (!ret->cold && bound == partition_log_end_offset(p->log))
                ret->bytes = (int64_t)partition_log_newest_bytes(p->log, offset);
        if (!ret->cold && ret->bytes == 0) {
                read_attempt_begin();
                ret->bytes = partition_log_bytes_between(p->log, offset, bound);
                ret->cold = read_attempt_end(&miss);
                cache_miss_done(&miss);
                if (ret->cold)
                        note_cold(p, offset);
        }
        if (ret->cold)
                ret->bytes = 1;
}

static void check_locked(struct partition *p, const struct partition_fetch *f, bool lease,
                         struct partition_fetch_state *ret)
{
        int64_t bound;

        *ret = (struct partition_fetch_state){
                .hw = -1,
                .stable_offset = -1,
                .log_start_offset = -1,
                .diverging_epoch = -1,
                .diverging_end_offset = -1,
                .changes = atomic_load_explicit(&p->changes, memory_order_relaxed),
        };
        ret->error = check_reader(p, f, lease);
        if (ret->error != KAFKA_NONE)
                return;
        ret->hw = p->hw;
        ret->stable_offset = partition_log_stable_offset(p->log, p->hw);
        ret->is_new_replica = is_new_replica(p, f);
        /* Any other replica outside the ISR is missed: until it is back, the partition has none to spare. */
        ret->throttled =
                ret->is_new_replica && atomic_load_explicit(&p->leader_throttled, memory_order_relaxed);
        ret->source = partition_source_report(p, f);
        ret->has_unprotected =
                f->replica_id >= 0 && p->role == REPLICA_LEADER && leader_has_unprotected(&p->leader);
        ret->log_start_offset = partition_log_start_offset(p->log);
        ret->error = check_history(p, f, ret);
        if (ret->error != KAFKA_NONE || ret->diverging_epoch >= 0)
                return;
        /* The consumer may have read further at a successor. OFFSET_OUT_OF_RANGE would make it reset its
         * position, and so repeat or skip records. */
        if (f->replica_id == -1 && f->offset > partition_log_end_offset(p->log) &&
            atomic_load(&p->env->leadership_doubtful)) {
                ret->error = KAFKA_NOT_LEADER_OR_FOLLOWER;
                return;
        }
        if (f->offset < ret->log_start_offset || f->offset > partition_log_end_offset(p->log)) {
                ret->error = KAFKA_OFFSET_OUT_OF_RANGE;
                return;
        }
        if (p->env->selects_replicas && p->role == REPLICA_LEADER && f->near.n > 0) {
                ret->read_replica = read_replica_select(&p->leader, f->near, f->offset);
                ret->redirects = ret->read_replica != p->env->broker_id;
                if (ret->redirects)
                        return;
        }
        bound = read_bound(p, f);
        if (f->offset < bound)
                count_bytes(p, f->offset, bound, ret);
        ret->sealed = ret->bytes > 0 && partition_log_spans_segments(p->log, f->offset, bound);
        if (f->replica_id >= 0 && f->offset >= p->hw && !ret->throttled)
                ret->unbounded = uncommitted_is_unbounded(&p->window.uncommitted, f->offset);
        ret->at_rest = is_at_rest(p, f, ret);
}

void partition_fetch_check(struct partition *p, const struct partition_fetch *f, bool lease,
                           struct partition_fetch_state *ret)
{
        pthread_mutex_lock(&p->lock);
        check_locked(p, f, lease, ret);
        pthread_mutex_unlock(&p->lock);
}

void partition_fetch_begin(struct partition *p, const struct partition_fetch *f, bool lease, int64_t now_ms,
                           struct partition_fetch_state *ret, struct partition_effects *ret_effects)
{
        struct leader_effects e;

        *ret_effects = (struct partition_effects){0};
        pthread_mutex_lock(&p->lock);
        check_locked(p, f, lease, ret);
        /* A diverging or impossible offset is no progress (KAFKA-13141). */
        if (f->replica_id >= 0 && ret->error == KAFKA_NONE && ret->diverging_epoch < 0) {
                struct leader_fetch lf = {.follower_id = f->replica_id,
                                          .offset = f->offset,
                                          .log_start = f->log_start_offset,
                                          .leader_start = ret->log_start_offset,
                                          .broker_epoch = f->replica_epoch,
                                          .now_ms = now_ms,
                                          .repeated = f->repeated,
                                          .draining = f->draining,
                                          .pressure = write_window_pressure(&p->window, now_ms)};

                p->leader.may_commit = partition_acts_alone(p, lease);
                if (leader_on_fetch(&p->leader, &lf, &e) < 0)
                        ret->error = KAFKA_UNKNOWN_LEADER_EPOCH;
                else
                        partition_take_effects(p, &e, ret_effects);
                if (e.lap.copied > 0)
                        write_window_on_lap(&p->window, &p->leader, f->replica_id, &e.lap, now_ms);
                ret_effects->settled |= p->transfer.active || write_window_awaits_follower(&p->window);
                ret->hw = p->hw;
                ret->stable_offset = partition_log_stable_offset(p->log, p->hw);
                ret->changes = atomic_load_explicit(&p->changes, memory_order_relaxed);
                ret->at_rest = is_at_rest(p, f, ret);
        }
        pthread_mutex_unlock(&p->lock);
}

void partition_fetch_confirm(struct partition *p, const struct partition_fetch *f, int64_t now_ms)
{
        pthread_mutex_lock(&p->lock);
        if (p->role == REPLICA_LEADER && f->current_leader_epoch == p->leader_epoch)
                leader_on_confirmation(&p->leader, f->replica_id, now_ms);
        pthread_mutex_unlock(&p->lock);
}

bool partition_is_confirmed(struct partition *p)
{
        bool confirmed;

        pthread_mutex_lock(&p->lock);
        confirmed = partition_leader_error(p, false) == KAFKA_NONE;
        pthread_mutex_unlock(&p->lock);
        return confirmed;
}

bool partition_is_replicating(struct partition *p)
{
        bool replicating;

        pthread_mutex_lock(&p->lock);
        replicating = is_replicating(p);
        pthread_mutex_unlock(&p->lock);
        return replicating;
}

/* The disk does not give back what is on it. If others have it they are to lead; the last one goes on with
 * what can be read. */
static void on_read_error(struct partition *p, int r)
{
        pthread_mutex_lock(&p->lock);
        if (r == -EIO && p->role == REPLICA_LEADER && leader_isr_size(&p->leader) > 1)
                partition_go_offline(p, r);
        partition_update_damage(p);
        pthread_mutex_unlock(&p->lock);
}

/* Whether to check the leader epochs too. A follower checks the CRCs of what it appends, and the log those of
 * a consumer's read. */
static bool must_check_read(struct partition *p, const struct partition_fetch *f)
{
        if (f->replica_id >= 0 && leader_on_send(&p->leader, f->replica_id, f->offset))
                return true;
        return f->replica_id == DEBUGGING_CONSUMER_ID || atomic_load(&p->damaged);
}

static int16_t read_error(const struct partition_fetch *f, int r)
{
        if (r == -ERANGE)
                return KAFKA_OFFSET_OUT_OF_RANGE; /* retention was faster */
        if (r == -ESTALE)
                return KAFKA_NOT_LEADER_OR_FOLLOWER;
        /* A repair must tell damage from an offline replica. Clients retry only after the latter's error. */
        if (r == -EBADMSG && f->replica_id == DEBUGGING_CONSUMER_ID)
                return KAFKA_CORRUPT_MESSAGE;
        return r == -ENOMEM || r == -EMSGSIZE ? KAFKA_UNKNOWN_SERVER_ERROR : KAFKA_STORAGE_ERROR;
}

/* Drops the last *n bytes of @out from the first transactional batch on. -EBADMSG: nothing is left. */
static int drop_transactions(struct buf *out, size_t *n)
{
        struct record_batch_iter it = record_batch_iter(out->data + out->len - *n, *n);
        struct record_batch b;
        size_t kept = 0;

        while (record_batch_iter_next(&it, &b) > 0 && !(b.attributes & RECORD_ATTR_TRANSACTIONAL))
                kept += b.size;
        out->len -= *n - kept;
        *n = kept;
        return kept > 0 ? 0 : -EBADMSG;
}

/* Drops the last *n bytes of @out if a purge during the read has outdated their report. */
static void drop_if_purged(struct partition *p, const struct source_report *report, struct buf *out,
                           size_t *n)
{
        pthread_mutex_lock(&p->lock);
        if (!p->log || partition_log_purge(p->log).id != report->purge_id) {
                out->len -= *n;
                *n = 0;
        }
        pthread_mutex_unlock(&p->lock);
}

/* Takes over @miss, which is empty if the read has found its records. */
static void note_attempt(struct partition *p, const struct partition_fetch *f, struct cache_miss *miss,
                         struct partition_fetch_state *ret)
{
        bool fits = f->grant.may_exceed || !miss->streams || miss->len <= f->grant.bytes + SEGMENT_WINDOW;

        pthread_mutex_lock(&p->lock);
        ret->reloads = ret->cold && partition_load_was_in_vain(p, f->offset, miss);
        partition_use_load(p, f->offset);
        ret->load = LOAD_NONE;
        ret->load_bytes = 0;
        if (ret->cold)
                note_cold(p, f->offset);
        if (ret->cold && f->grant.bytes > 0 && fits) {
                cache_miss_widen(miss, f->grant.bytes, f->grant.reads_ahead);
                miss->for_follower = f->replica_id >= 0;
                ret->load = LOAD_UNDER_WAY;
                ret->load_bytes = miss->streams ? miss->len : 0;
                partition_start_load(p, f->offset, miss);
        } else {
                cache_miss_done(miss);
        }
        pthread_mutex_unlock(&p->lock);
}

void partition_fetch_read(struct partition *p, const struct partition_fetch *f, bool lease, size_t max_bytes,
                          bool min_one, struct buf *out, size_t *ret_n, struct segment_loan *ret_loan,
                          struct buf *aborted, struct partition_fetch_state *ret)
{
        struct cache_miss miss;
        int64_t bound, offset = f->offset;
        int32_t leader_epoch;
        bool check, outcomes_unknown, awaits_disk;
        int r;

        *ret_n = 0;
        pthread_mutex_lock(&p->lock);
        check_locked(p, f, lease, ret);
        awaits_disk = ret->cold && (ret->load == LOAD_UNDER_WAY || f->grant.bytes == 0);
        if (ret->error != KAFKA_NONE || ret->bytes == 0 || awaits_disk || (max_bytes == 0 && !min_one)) {
                pthread_mutex_unlock(&p->lock);
                return;
        }
        bound = read_bound(p, f);
        leader_epoch = p->leader_epoch;
        check = must_check_read(p, f);
        if (check || f->replica_id >= 0)
                ret_loan = NULL;
        if (f->replica_id >= 0 && !check)
                *ret_n = partition_log_copy_newest(p->log, f->offset, max_bytes, out);
        if (*ret_n > 0) {
                partition_use_load(p, f->offset);
                ret->cold = false;
                ret->load = LOAD_NONE;
                pthread_mutex_unlock(&p->lock);
                return;
        }
        /* Aborted records would pass as committed while their marker or its index entry awaits a repair. */
        outcomes_unknown = f->read_committed && atomic_load(&p->damaged) &&
                           !partition_log_knows_outcomes(p->log, f->offset);
        /* Appends may go on while we read below the bound; truncation and deletion wait. */
        pthread_rwlock_rdlock(&p->reading);
        pthread_mutex_unlock(&p->lock);
        read_attempt_begin();
        if (f->replica_id == -1)
                r = consumer_read(p->log, &offset, bound, max_bytes, min_one, out, ret_n, ret_loan,
                                  f->read_committed ? aborted : NULL);
        else if (f->replica_id >= 0 && !f->read_committed)
                r = partition_log_read(p->log, offset, bound, max_bytes, min_one, out, ret_n);
        else
                r = partition_log_read_or_lend(p->log, offset, bound, max_bytes, min_one, out, ret_n,
                                               ret_loan, f->read_committed ? aborted : NULL);
        pthread_rwlock_unlock(&p->reading);
        ret->cold = read_attempt_end(&miss);
        if (ret->cold || (ret->load == LOAD_DONE && *ret_n > 0))
                note_attempt(p, f, &miss, ret);
        if (ret->cold)
                return;
        if (r == 0 && *ret_n > 0 && check) {
                pthread_mutex_lock(&p->lock);
                r = partition_check_read(p, leader_epoch, offset, out, ret_n);
                pthread_mutex_unlock(&p->lock);
        }
        if (r == 0 && ret->source.present)
                drop_if_purged(p, &ret->source, out, ret_n);
        if (r == 0 && *ret_n > 0 && outcomes_unknown)
                r = drop_transactions(out, ret_n);
        if (r < 0)
                ret->error = read_error(f, r);
        if (r < 0 && r != -ERANGE)
                on_read_error(p, r);
}

/* --- ListOffsets --- */

typedef int (*find_fn)(struct partition_log *log, int64_t timestamp, int64_t bound, int64_t *ret_offset,
                       int64_t *ret_timestamp);

static bool found_from(find_fn find, struct partition_log *log, int64_t timestamp, int64_t bound,
                       struct partition_offset *o, int *r)
{
        int64_t offset, at;

        *r = find(log, timestamp, bound, &offset, &at);
        if (*r < 0 || offset < 0)
                return false;
        o->offset = offset;
        o->timestamp = at;
        return true;
}

/* The largest timestamp below @high that @find reaches. Leaves @o unchanged if there is none. */
static int bisect_time(find_fn find, struct partition_log *log, int64_t high, int64_t bound,
                       struct partition_offset *o)
{
        int64_t low; /* a batch reaches low; none reaches high */
        int r;

        if (!found_from(find, log, 0, bound, o, &r))
                return r;
        low = o->timestamp;
        while (high - low > 1) {
                int64_t middle = low + (high - low) / 2;

                if (found_from(find, log, middle, bound, o, &r))
                        low = o->timestamp;
                else if (r < 0)
                        return r;
                else
                        high = middle;
        }
        return 0;
}

/* The record of the largest timestamp (KIP-734), by bisecting the time axis with the look-up we have. Batches
 * first: one is unpacked, not one a step. Their headers are believed, as for every look-up by time. */
static int find_max_timestamp(struct partition_log *log, int64_t bound, struct partition_offset *o)
{
        int r = bisect_time(partition_log_find_batch, log, INT64_MAX, bound, o);
        int64_t claimed = o->timestamp;

        if (r < 0 || o->offset < 0 || found_from(partition_log_find_timestamp, log, claimed, bound, o, &r) ||
            r < 0)
                return r;
        if (o->offset == 0 || o->offset > partition_log_start_offset(log))
                return 0;
        /* The log starts inside this batch, and DeleteRecords has removed the record with that timestamp. */
        o->offset = o->timestamp = -1;
        return bisect_time(partition_log_find_timestamp, log, claimed, bound, o);
}

/* What is known without looking into the log. false: @ret is to be searched for below *ret_bound. */
static bool list_locked(const struct partition *p, int64_t timestamp, enum offset_bound limit,
                        int64_t *ret_bound, struct partition_offset *ret, int16_t *ret_error)
{
        bool follower = limit == BOUND_LOG_END;

        *ret_bound = read_bound(p, &(struct partition_fetch){.replica_id = follower ? 0 : -1,
                                                             .read_committed = limit == BOUND_STABLE_OFFSET});
        switch (timestamp) {
        case TIMESTAMP_LATEST:
                /* KIP-207: a new leader's HW may be behind what consumers have seen. */
                if (!follower && p->hw < p->leader.epoch_start_offset)
                        *ret_error = KAFKA_OFFSET_NOT_AVAILABLE;
                else
                        ret->offset = *ret_bound;
                return true;
        case TIMESTAMP_EARLIEST:
        case TIMESTAMP_EARLIEST_LOCAL:
                ret->offset = partition_log_start_offset(p->log);
                return true;
        case TIMESTAMP_LATEST_TIERED:
        case TIMESTAMP_PENDING_UPLOAD:
                return true; /* nothing is tiered: -1 */
        default:
                return false;
        }
}

/* The epoch of the record at @offset; at the log's end, of the record before it (KIP-320). */
static int32_t epoch_of(const struct partition *p, int64_t offset)
{
        return offset >= partition_log_end_offset(p->log)
                       ? p->leader_epoch
                       : partition_log_epoch_for_offset(p->log, offset + 1);
}

/* Reads from the disk, without the lock: appends go on meanwhile, truncation and deletion wait. */
static int16_t list_search(struct partition *p, int64_t timestamp, int64_t bound,
                           struct partition_offset *ret)
{
        uint32_t term = p->term;
        int r;

        pthread_rwlock_rdlock(&p->reading);
        pthread_mutex_unlock(&p->lock);
        if (timestamp == TIMESTAMP_MAX)
                r = find_max_timestamp(p->log, bound, ret);
        else
                (void)found_from(partition_log_find_timestamp, p->log, timestamp, bound, ret, &r);
        pthread_rwlock_unlock(&p->reading);
        pthread_mutex_lock(&p->lock);
        if (r < 0)
                partition_update_damage(p);
        if (p->role != REPLICA_LEADER || p->term != term)
                return KAFKA_NOT_LEADER_OR_FOLLOWER; /* what was found may be gone */
        return r < 0 ? KAFKA_STORAGE_ERROR : KAFKA_NONE;
}

int16_t partition_list_offset(struct partition *p, int64_t timestamp, int32_t current_leader_epoch,
                              enum offset_bound limit, struct partition_offset *ret)
{
        bool lease = partition_lease_valid(p);
        int64_t bound = 0;
        int16_t error;

        *ret = (struct partition_offset){.offset = -1, .timestamp = -1, .leader_epoch = -1};
        pthread_mutex_lock(&p->lock);
        error = p->role == REPLICA_LEADER ? partition_epoch_error(p, current_leader_epoch) : KAFKA_NONE;
        if (error == KAFKA_NONE)
                error = partition_leader_error(p, lease || limit == BOUND_LOG_END);
        if (error == KAFKA_NONE && !list_locked(p, timestamp, limit, &bound, ret, &error))
                error = list_search(p, timestamp, bound, ret);
        if (error == KAFKA_NONE && ret->offset >= 0)
                ret->leader_epoch = epoch_of(p, ret->offset);
        pthread_mutex_unlock(&p->lock);
        if (error != KAFKA_NONE)
                *ret = (struct partition_offset){.offset = -1, .timestamp = -1, .leader_epoch = -1};
        return error;
}

int16_t partition_list_old_offsets(struct partition *p, int64_t timestamp, int32_t max,
                                   enum offset_bound limit, struct buf *out)
{
        bool earliest = timestamp == TIMESTAMP_EARLIEST;
        struct partition_offset edge;
        int16_t error = partition_list_offset(p, earliest ? timestamp : TIMESTAMP_LATEST, -1, limit, &edge);
        int r;

        if (error != KAFKA_NONE || max <= 0)
                return error;
        if (timestamp == TIMESTAMP_LATEST || timestamp >= clock_real_ms())
                timestamp = INT64_MAX;
        if (earliest || timestamp == INT64_MAX) {
                if (buf_append(out, &edge.offset, sizeof(edge.offset)) < 0)
                        return KAFKA_UNKNOWN_SERVER_ERROR;
                if (earliest || --max == 0)
                        return KAFKA_NONE;
        }
        pthread_mutex_lock(&p->lock);
        if (p->role != REPLICA_LEADER) {
                pthread_mutex_unlock(&p->lock);
                return KAFKA_NOT_LEADER_OR_FOLLOWER;
        }
        pthread_rwlock_rdlock(&p->reading);
        pthread_mutex_unlock(&p->lock);
        r = partition_log_segment_starts(p->log, timestamp, edge.offset, max, out);
        pthread_rwlock_unlock(&p->reading);
        return r < 0 ? KAFKA_STORAGE_ERROR : KAFKA_NONE;
}

int16_t partition_end_offset_for_epoch(struct partition *p, int32_t current_leader_epoch, int32_t epoch,
                                       int32_t *ret_epoch, int64_t *ret_end_offset)
{
        bool lease = partition_lease_valid(p);
        int16_t error;

        *ret_epoch = -1;
        *ret_end_offset = -1;
        pthread_mutex_lock(&p->lock);
        error = p->role == REPLICA_LEADER ? partition_epoch_error(p, current_leader_epoch) : KAFKA_NONE;
        if (error == KAFKA_NONE)
                error = partition_leader_error(p, lease);
        if (error == KAFKA_NONE)
                partition_log_end_offset_for_epoch(p->log, epoch, ret_epoch, ret_end_offset);
        pthread_mutex_unlock(&p->lock);
        return error;
}
