/* Leader state of one partition (kafka-semantics §4.3). See leader_core.h for the state machine. */
#include "replica/leader_core.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "wire/error.h"

/* How long a replica that the controller refused (not alive, or draining: KAFKA-14140) is not proposed again.
 * Without the pause every fetch of it would send a proposal. */
#define REFUSED_PAUSE_MS 1000
/* Who has not fetched for so long, or has not kept up, is not about to join anything. */
#define JOIN_WINDOW_MS 1000

static const struct {
        bool next[N_ISR_STATES];
} isr_states[N_ISR_STATES] = {
        [ISR_STEADY] = {{[ISR_STEADY] = true, [ISR_PROPOSED] = true}},
        [ISR_PROPOSED] = {{[ISR_STEADY] = true, [ISR_AWAITS_CONTROLLER] = true}},
        /* only a new epoch (leader_begin) leads out, so that a frozen ISR needs a frozen controller
           (KAFKA-12751) */
        [ISR_AWAITS_CONTROLLER] = {{[ISR_STEADY] = true}},
};

static void leader_check(const struct leader *l)
{
        assert(leader_isr_size(l) > 0); /* I4: never an empty ISR (R22) */
        assert(l->hw <= l->leo || l->leo == LEO_UNKNOWN);
        (void)l;
}

static void set_isr_state(struct leader *l, enum isr_state s)
{
        assert(isr_states[l->isr_state].next[s]);
        l->isr_state = s;
        if (s == ISR_STEADY) {
                for (int32_t i = 0; i < l->n_replicas; i++)
                        l->replicas[i].in_proposal = false;
        }
        leader_check(l);
}

static struct leader_replica *find(const struct leader *l, int32_t id)
{
        for (int32_t i = 0; i < l->n_replicas; i++) {
                if (l->replicas[i].id == id)
                        return &l->replicas[i];
        }
        return NULL;
}

const struct leader_replica *leader_find_replica(const struct leader *l, int32_t id)
{
        return find(l, id);
}

/* --- counting --- */

int32_t leader_assigned_size(const struct leader *l)
{
        int32_t n = 0;

        for (int32_t i = 0; i < l->n_replicas; i++)
                n += l->replicas[i].assigned;
        return n;
}

int32_t leader_isr_size(const struct leader *l)
{
        int32_t n = 0;

        for (int32_t i = 0; i < l->n_replicas; i++)
                n += l->replicas[i].in_isr;
        return n;
}

/* A proposed shrink still counts whom it would remove: until the controller has committed it, a new leader
 * may be elected from the old ISR. */
static bool in_maximal_isr(const struct leader_replica *r)
{
        return r->in_isr || r->in_proposal;
}

int32_t leader_maximal_isr_size(const struct leader *l)
{
        int32_t n = 0;

        for (int32_t i = 0; i < l->n_replicas; i++)
                n += in_maximal_isr(&l->replicas[i]);
        return n;
}

int32_t leader_effective_min_isr(const struct leader *l)
{
        int32_t assigned = leader_assigned_size(l);

        return l->min_isr < assigned ? l->min_isr : assigned;
}

/* --- serving without a lease --- */

void leader_on_confirmation(struct leader *l, int32_t follower_id, int64_t now_ms)
{
        struct leader_replica *r = find(l, follower_id);

        if (!r)
                return;
        r->confirmed_ms = MAX(r->confirmed_ms, now_ms);
        r->sighting.owes_fetch = false;
}

bool leader_is_confirmed(const struct leader *l, int64_t now_ms)
{
        /* Below min.insync.replicas, replicas outside the ISR are eligible. Without any follower in the ISR,
         * a leader of a replicated partition cannot tell an outage from its own isolation. */
        int32_t required = MAX(leader_effective_min_isr(l), MIN(l->n_replicas, 2));

        if (l->confirmation_ms == 0 || leader_isr_size(l) < required)
                return false;
        for (int32_t i = 0; i < l->n_replicas; i++) {
                const struct leader_replica *r = &l->replicas[i];

                if (r->id != l->self && in_maximal_isr(r) && now_ms - r->confirmed_ms >= l->confirmation_ms)
                        return false;
        }
        return true;
}

bool leader_is_irreplaceable(const struct leader *l)
{
        return l->confirmation_ms > 0 && leader_maximal_isr_size(l) == 1 && leader_effective_min_isr(l) == 1;
}

/* --- high watermark --- */

/* May join the ISR soon: an HW that passed it would shut it out until it has caught up again, which under
 * load it never does where the leader is alone. No matter of safety, so it ends at the first doubt: a drained
 * broker is refused and then stopped, which no producer is to notice. So who was refused counts again when he
 * has fetched since his pause was over. */
static bool about_to_join(const struct leader_replica *r, int64_t now_ms)
{
        /* A draining broker cannot join, and StopReplica ends its fetches without notice to the leader.
         * Waiting for it would then delay acknowledgements until the first tick after JOIN_WINDOW_MS. */
        if (r->draining)
                return false;
        if (!r->assigned || r->last_fetch_ms < r->propose_at_ms || now_ms - r->last_fetch_ms > JOIN_WINDOW_MS)
                return false;
        return r->last_fetch_ms - r->last_caught_up_ms <= JOIN_WINDOW_MS; /* else the writers are faster */
}

bool leader_awaits_lone_sync(const struct leader *l)
{
        /* No other replica stays eligible, so a power failure here would lose committed records. */
        return l->syncs_alone && l->synced < l->durable_end && leader_isr_size(l) == 1;
}

static void maybe_advance_hw(struct leader *l, int64_t now_ms, struct leader_effects *ret)
{
        int64_t hw = l->syncs || leader_awaits_lone_sync(l) ? MIN(l->leo, l->synced) : l->leo;

        /* F2: a fenced leader acknowledges nothing. KAFKA-15583: what consumers saw below
         * min.insync could still be lost with the last replica. */
        if (!(l->may_commit || leader_is_confirmed(l, now_ms)) ||
            leader_isr_size(l) < leader_effective_min_isr(l))
                return;
        for (int32_t i = 0; i < l->n_replicas; i++) {
                const struct leader_replica *r = &l->replicas[i];

                if (r->id != l->self && r->leo < hw && (in_maximal_isr(r) || about_to_join(r, now_ms)))
                        hw = r->leo;
        }
        if (hw <= l->hw)
                return;
        l->hw = hw;
        ret->hw_moved = true;
        leader_check(l);
}

/* --- proposals --- */

bool leader_has_unprotected(const struct leader *l)
{
        return l->unprotected_end > l->hw;
}

/* Eligible replicas outside the ISR exist only below the minimum, and have everything up to the high
 * watermark. */
static bool has_uncopied(const struct leader *l)
{
        return leader_has_unprotected(l) && leader_isr_size(l) < leader_effective_min_isr(l);
}

bool leader_owes_uncopied(const struct leader *l)
{
        return !l->has_recorded_uncopied && has_uncopied(l);
}

/* A proposal says the same each time it is sent: who has registered anew meanwhile may have lost the log that
 * it was made for, and is to be refused (KAFKA-15221). */
static void propose(struct leader *l, struct leader_effects *ret)
{
        for (int32_t i = 0; i < l->n_replicas; i++)
                l->replicas[i].proposed_epoch = l->replicas[i].broker_epoch;
        l->proposes_uncopied = has_uncopied(l);
        l->proposal++;
        set_isr_state(l, ISR_PROPOSED);
        ret->propose = true;
}

static void report_uncopied(struct leader *l, struct leader_effects *ret)
{
        if (l->isr_state != ISR_STEADY || !leader_owes_uncopied(l))
                return;
        for (int32_t i = 0; i < l->n_replicas; i++)
                l->replicas[i].in_proposal = l->replicas[i].in_isr;
        propose(l, ret);
}

/* --- life --- */

static struct leader_replica *add_replica(struct leader_replica *replicas, int32_t *n, int32_t id)
{
        for (int32_t i = 0; i < *n; i++) {
                if (replicas[i].id == id)
                        return &replicas[i];
        }
        replicas[*n] = (struct leader_replica){.id = id,
                                               .leo = LEO_UNKNOWN,
                                               .log_start = LEO_UNKNOWN,
                                               .sent_from = LEO_UNKNOWN,
                                               .last_fetch_leader_leo = LEO_UNKNOWN,
                                               .last_fetch_ms = INT64_MIN / 2,
                                               .confirmed_ms = INT64_MIN / 2,
                                               .broker_epoch = -1};
        return &replicas[(*n)++];
}

static void start_replica(struct leader_replica *r, const struct leader_start *s, const struct leader *old)
{
        /* Epochs that we did not see may have been led by another, and the follower cut to its log meanwhile:
         * what it has is not known until it has fetched again. */
        bool unbroken = s->was_leader && s->epoch <= old->epoch + 1;
        const struct leader_replica *before = unbroken ? find(old, r->id) : NULL;

        if (before) {
                r->leo = before->leo;
                r->log_start = before->log_start;
                r->broker_epoch = before->broker_epoch;
                r->sighting = before->sighting;
                r->lap = before->lap;
        }
        /* A member gets one full lag period to show itself; others must first catch up (KAFKA-7128). */
        r->last_caught_up_ms = r->in_isr ? s->now_ms : INT64_MIN / 2;
        /* Otherwise every ISR change by the controller would prolong the stall behind a stuck follower. A
         * leader that has stood still knows nothing of that time. */
        if (before && before->in_isr && r->in_isr && s->now_ms - old->ticked_ms <= s->lag_max_ms)
                r->last_caught_up_ms = before->last_caught_up_ms;
        r->added = ids_contain(s->adding, s->n_adding, r->id);
        if (r->id == s->self)
                r->leo = s->leo;
        else if (s->links && r->id >= 0)
                r->link = links_get(s->links, r->id);
}

int leader_begin(struct leader *l, const struct leader_start *s, struct leader_effects *ret)
{
        bool same_epoch = s->was_leader && s->epoch == l->epoch; /* only the ISR changed (KAFKA-15021) */
        size_t room = (size_t)s->n_replicas + (size_t)s->n_isr + 1;
        struct leader_replica *replicas = calloc(room, sizeof(*replicas));
        int32_t n = 0;

        *ret = (struct leader_effects){0};
        if (!replicas)
                return -ENOMEM;
        for (int32_t i = 0; i < s->n_replicas; i++)
                add_replica(replicas, &n, s->replicas[i])->assigned = true;
        for (int32_t i = 0; i < s->n_isr; i++)
                add_replica(replicas, &n, s->isr[i])->in_isr = true;
        add_replica(replicas, &n, s->self)->in_isr = true; /* I4: the leader is in its ISR */
        for (int32_t i = 0; i < n; i++)
                start_replica(&replicas[i], s, l);
        free(l->replicas);
        *l = (struct leader){
                .self = s->self,
                .epoch = s->epoch,
                .partition_epoch = s->partition_epoch,
                .controller_epoch = s->controller_epoch,
                .min_isr = s->min_isr,
                .lag_max_ms = s->lag_max_ms,
                .confirmation_ms = s->confirmation_ms,
                .epoch_start_offset = same_epoch ? l->epoch_start_offset : s->leo,
                .leo = s->leo,
                .hw = s->hw,
                .ticked_ms = s->now_ms,
                .may_commit = s->may_commit,
                .syncs = s->syncs,
                .synced = s->synced,
                .syncs_alone = s->syncs_alone,
                .durable_end = s->leo,
                .unprotected_end = s->was_leader ? l->unprotected_end : MIN(s->unprotected_end, s->leo),
                .proposal = l->proposal + 1, /* answers to the old epoch's proposals match nothing */
                .replicas = replicas,
                .n_replicas = n,
        };
        maybe_advance_hw(l, s->now_ms, ret); /* KAFKA-420: with ISR = {self} nothing else would move it */
        report_uncopied(l, ret); /* again, because another kind of controller may have written this state */
        return 0;
}

void leader_done(struct leader *l)
{
        free(l->replicas);
        *l = (struct leader){.proposal = l->proposal};
}

/* --- changes of the ISR --- */

/* Below the minimum the high watermark stands still, so it says nothing about records with acks=1. */
static bool trails_frozen_hw(const struct leader *l, const struct leader_replica *r, int64_t now_ms)
{
        return leader_isr_size(l) < leader_effective_min_isr(l) &&
               r->last_caught_up_ms < now_ms - l->lag_max_ms;
}

/* KAFKA-7128: at or above the HW is not enough. Records that the previous leader committed end at our epoch's
 * start; a member below it could be elected without them. */
static void maybe_expand(struct leader *l, struct leader_replica *r, int64_t now_ms,
                         struct leader_effects *ret)
{
        if (l->isr_state != ISR_STEADY || r->in_isr || now_ms < r->propose_at_ms)
                return;
        if (r->leo < l->hw || r->leo < l->epoch_start_offset || trails_frozen_hw(l, r, now_ms))
                return;
        for (int32_t i = 0; i < l->n_replicas; i++)
                l->replicas[i].in_proposal = l->replicas[i].in_isr || &l->replicas[i] == r;
        propose(l, ret);
}

/* KAFKA-7152: who has everything is never stuck, however long ago that was measured. */
static bool is_stuck(const struct leader *l, const struct leader_replica *r, int64_t now_ms)
{
        return r->in_isr && r->id != l->self && r->leo != l->leo &&
               now_ms - r->last_caught_up_ms > l->lag_max_ms;
}

/* So long without a tick: it is we who stood still, and heard nobody. Each member gets a full lag period
 * again, as at the beginning; else a process that was stopped for a moment would be left alone in its ISR. */
static void note_standstill(struct leader *l, int64_t now_ms)
{
        for (int32_t i = 0; now_ms - l->ticked_ms > l->lag_max_ms && i < l->n_replicas; i++)
                if (l->replicas[i].in_isr)
                        l->replicas[i].last_caught_up_ms = now_ms;
        l->ticked_ms = now_ms;
}

static void remove_stuck(struct leader *l, int64_t now_ms, struct leader_effects *ret)
{
        bool any = false;

        if (l->isr_state != ISR_STEADY)
                return;
        for (int32_t i = 0; i < l->n_replicas; i++)
                any |= is_stuck(l, &l->replicas[i], now_ms);
        if (!any)
                return;
        for (int32_t i = 0; i < l->n_replicas; i++)
                l->replicas[i].in_proposal = l->replicas[i].in_isr && !is_stuck(l, &l->replicas[i], now_ms);
        propose(l, ret);
}

void leader_on_tick(struct leader *l, int64_t now_ms, struct leader_effects *ret)
{
        *ret = (struct leader_effects){0};
        note_standstill(l, now_ms);
        /* What held the HW up may have ended without an event: the lease is back, or who was about to join is
         * silent. A leader alone in its ISR has nobody whose fetch would bring it up, and its producers may
         * be waiting, each for the other's append. */
        maybe_advance_hw(l, now_ms, ret);
        remove_stuck(l, now_ms, ret);
}

/* --- events --- */

/* When @r last fetched any partition, if that is long ago; else 0. */
static int64_t absent_since_ms(const struct leader *l, const struct leader_replica *r, int64_t now_ms)
{
        int64_t fetched_ms = r->link ? MAX((int64_t)r->link->fetched_ms, INT64_C(1)) : now_ms;
        /* A leader that has stood still could hear nobody. */
        bool has_listened = now_ms - l->ticked_ms <= l->lag_max_ms;

        return has_listened && now_ms - fetched_ms > l->lag_max_ms / 2 ? fetched_ms : 0;
}

void leader_on_append(struct leader *l, int64_t leo, int64_t now_ms, struct leader_effects *ret)
{
        struct leader_replica *self = find(l, l->self);
        bool has_absentee = false;

        *ret = (struct leader_effects){0};
        /* Who had everything until now was caught up until now: a follower is not asked, and does not ask,
         * about a partition in which nothing happens (KIP-227). */
        for (int32_t i = 0; i < l->n_replicas; i++) {
                struct leader_replica *r = &l->replicas[i];
                int64_t since_ms;

                if (!r->in_isr || r->leo != l->leo || leo <= l->leo)
                        continue;
                since_ms = absent_since_ms(l, r, now_ms);
                r->last_caught_up_ms = MAX(r->last_caught_up_ms, since_ms ?: now_ms);
                has_absentee |= since_ms != 0;
        }
        l->leo = leo;
        self->leo = leo;
        maybe_advance_hw(l, now_ms, ret);
        /* A producer that waits for one partition writes to the next only afterwards, and must not wait for
         * the same follower in each of them. */
        if (has_absentee)
                remove_stuck(l, now_ms, ret);
}

void leader_on_unprotected_append(struct leader *l, struct leader_effects *ret)
{
        l->unprotected_end = l->leo;
        report_uncopied(l, ret);
}

void leader_on_controller(struct leader *l, int32_t controller_epoch, struct leader_effects *ret)
{
        *ret = (struct leader_effects){0};
        if (controller_epoch == l->controller_epoch)
                return;
        l->controller_epoch = controller_epoch;
        /* Kafka's controller, like that of release 0.8, accepts the report without storing it. */
        l->has_recorded_uncopied = false;
        report_uncopied(l, ret);
}

void leader_on_sync(struct leader *l, int64_t offset, int64_t now_ms, struct leader_effects *ret)
{
        *ret = (struct leader_effects){0};
        l->synced = offset;
        maybe_advance_hw(l, now_ms, ret);
}

/* "Caught up" is measured against where our log ended when the follower last asked: a busy log is always a
 * little ahead (KAFKA-4485). */
static void update_progress(const struct leader *l, struct leader_replica *r, const struct leader_fetch *f)
{
        if (f->offset >= l->leo)
                r->last_caught_up_ms = MAX(r->last_caught_up_ms, f->now_ms);
        else if (r->last_fetch_leader_leo != LEO_UNKNOWN && f->offset >= r->last_fetch_leader_leo)
                r->last_caught_up_ms = MAX(r->last_caught_up_ms, r->last_fetch_ms);
        r->leo = f->offset;
        r->log_start = f->log_start;
        r->draining = f->draining;
        r->last_fetch_leader_leo = l->leo;
        r->last_fetch_ms = r->confirmed_ms = f->now_ms;
        r->sighting.owes_fetch = false;
        r->broker_epoch = f->broker_epoch; /* with the offset, from the same request (KAFKA-15221) */
}

/* The followers in the ISR that are twice as fast as @r. One that has fallen behind it has stopped since. */
static int32_t count_faster(const struct leader *l, const struct leader_replica *r)
{
        int32_t n = 0;

        for (const struct leader_replica *o = l->replicas; o < l->replicas + l->n_replicas; o++)
                n += o->in_isr && o->link && o->leo >= r->leo && o->link->speed > 2 * r->link->speed;
        return n;
}

bool leader_is_outpaced(const struct leader *l, const struct leader_replica *r)
{
        return r->link && r->link->is_full && count_faster(l, r) > 0;
}

/* Before the fetch is recorded. A new replica is left out, because its throttle decides its pace. */
static void note_gain(const struct leader *l, const struct leader_replica *r, const struct leader_fetch *f)
{
        if (!r->link || r->added || r->leo == LEO_UNKNOWN || r->last_fetch_leader_leo == LEO_UNKNOWN ||
            f->offset < r->leo)
                return;
        if (!r->in_isr)
                r->link->was_outside = true;
        r->link->copied += f->offset - r->leo;
        r->link->written += l->leo - r->last_fetch_leader_leo;
}

static void note_speed(const struct leader *l, struct leader_replica *r, const struct leader_fetch *f)
{
        /* Once it has left the ISR it holds nobody back, but it would as soon as it returned. */
        bool was_slow = !r->in_isr && r->link && r->link->slow_ms > 0;
        /* Producers that merely wait for their responses may have all the throughput that they want. */
        bool holds_back = r->in_isr && r->leo < l->leo && f->pressure == PRESSURE_QUEUE;

        /* Whether the link is full is known only when its period ends. */
        if ((holds_back || was_slow) && r->link && count_faster(l, r) > 0)
                r->link->was_outpaced = true;
}

/* The write window lets any follower keep pace, by holding the producers to its speed. Failing writes are an
 * outage, and a smaller ISR is not. The verdict covers every partition on the link, because one that stayed
 * would wait behind the backlog of the others, and its producers with it. */
static bool is_too_slow(const struct leader *l, const struct leader_replica *r)
{
        /* Below the minimum every write would fail, and with another slow follower none would gain. A last
         * follower stays, because a crash would then find no second copy. */
        return r->link && r->link->is_condemned &&
               1 + count_faster(l, r) >= MAX(leader_effective_min_isr(l), 2);
}

static void remove_slow(struct leader *l, const struct leader_replica *r, struct leader_effects *ret)
{
        if (!r->in_isr || r->leo >= l->leo || l->isr_state != ISR_STEADY)
                return;
        for (int32_t i = 0; i < l->n_replicas; i++)
                l->replicas[i].in_proposal = l->replicas[i].in_isr && &l->replicas[i] != r;
        propose(l, ret);
}

int leader_on_fetch(struct leader *l, const struct leader_fetch *f, struct leader_effects *ret)
{
        struct leader_replica *r = find(l, f->follower_id);

        *ret = (struct leader_effects){0};
        if (!r || r->id == l->self || !(r->assigned || r->in_isr))
                return -ENOENT;
        /* Its epoch would go back, the controller refuse the replica for it, and then perhaps take an earlier
         * attempt that names the present one. */
        if (f->broker_epoch >= 0 && f->broker_epoch < r->broker_epoch)
                return -ESTALE;
        /* It has said something else since, in another session: a partition that changes over is for a moment
         * in both. */
        if (f->repeated && r->leo != LEO_UNKNOWN && f->offset != r->leo)
                return 0;
        ret->start_moved = f->log_start > r->log_start;
        note_gain(l, r, f);
        update_progress(l, r, f);
        ret->lap = lap_on_fetch(&r->lap, f->offset, l->leo, f->now_ms);
        /* A backlog of several fetches is no reason to leave the ISR, as long as it does not grow. */
        if (r->in_isr && lap_kept_pace(&ret->lap))
                r->last_caught_up_ms = MAX(r->last_caught_up_ms, ret->lap.began_ms);
        note_speed(l, r, f);
        if (is_too_slow(l, r))
                remove_slow(l, r, ret);
        else if (f->log_start < 0 || f->log_start >= f->leader_start) /* or a deletion could be undone */
                maybe_expand(l, r, f->now_ms, ret);
        maybe_advance_hw(l, f->now_ms, ret);
        return 0;
}

bool leader_on_send(struct leader *l, int32_t follower_id, int64_t offset)
{
        struct leader_replica *r = find(l, follower_id);
        bool suspect = !r || !r->in_isr || r->sent_from == offset;

        if (r)
                r->sent_from = offset;
        return suspect;
}

int64_t leader_low_watermark(const struct leader *l, int64_t own)
{
        int64_t low = own;

        for (int32_t i = 0; i < l->n_replicas; i++) {
                const struct leader_replica *r = &l->replicas[i];

                if (r->id != l->self && in_maximal_isr(r))
                        low = MIN(low, r->log_start);
        }
        return low;
}

int64_t leader_shared_offset(const struct leader *l, int64_t absence_ms, int64_t now_ms)
{
        int64_t shared = INT64_MAX;

        for (int32_t i = 0; i < l->n_replicas; i++) {
                const struct leader_replica *r = &l->replicas[i];
                bool is_absent =
                        r->leo == LEO_UNKNOWN || now_ms - r->last_fetch_ms > MAX(absence_ms, l->lag_max_ms);

                if (!r->in_isr && !is_absent)
                        shared = MIN(shared, r->leo);
        }
        return shared;
}

bool leader_can_spare(const struct leader *l, int32_t follower_id)
{
        const struct leader_replica *r = find(l, follower_id);

        /* It may still be eligible, but no election trusts a replica that reports damage. */
        return r && !in_maximal_isr(r);
}

int32_t leader_behind(const struct leader *l, int64_t offset, int32_t *ids, int32_t max)
{
        int32_t n = 0;

        for (int32_t i = 0; i < l->n_replicas && n < max; i++)
                if (in_maximal_isr(&l->replicas[i]) && l->replicas[i].leo < offset)
                        ids[n++] = l->replicas[i].id;
        return n;
}

void leader_set_min_isr(struct leader *l, int32_t min_isr, int64_t now_ms, struct leader_effects *ret)
{
        *ret = (struct leader_effects){0};
        l->min_isr = min_isr;
        maybe_advance_hw(l, now_ms, ret);
        l->has_recorded_uncopied &= has_uncopied(l);
        report_uncopied(l, ret);
}

/* --- the controller's answer --- */

enum isr_verdict { VERDICT_COMMITTED, VERDICT_REFUSED, VERDICT_SUPERSEDED, VERDICT_RETRY };

static enum isr_verdict verdict_of(int16_t error)
{
        static const struct {
                int16_t error;
                enum isr_verdict verdict;
        } verdicts[] = {
                {KAFKA_NONE, VERDICT_COMMITTED},
                {KAFKA_OPERATION_NOT_ATTEMPTED, VERDICT_REFUSED},
                {KAFKA_INELIGIBLE_REPLICA, VERDICT_REFUSED},
                /* the controller has a newer state, which is on its way to us as LeaderAndIsr */
                {KAFKA_FENCED_LEADER_EPOCH, VERDICT_SUPERSEDED},
                {KAFKA_INVALID_UPDATE_VERSION, VERDICT_SUPERSEDED},
                {KAFKA_UNKNOWN_TOPIC_OR_PARTITION, VERDICT_SUPERSEDED},
                {KAFKA_UNKNOWN_TOPIC_ID, VERDICT_SUPERSEDED},
                {KAFKA_INVALID_REQUEST, VERDICT_SUPERSEDED},
        };

        for (size_t i = 0; i < ARRAY_SIZE(verdicts); i++) {
                if (verdicts[i].error == error)
                        return verdicts[i].verdict;
        }
        return VERDICT_RETRY; /* NOT_CONTROLLER, time-outs, anything unknown (KAFKA-14010) */
}

static void refuse_added(struct leader *l, int64_t now_ms)
{
        for (int32_t i = 0; i < l->n_replicas; i++) {
                struct leader_replica *r = &l->replicas[i];

                if (r->in_proposal && !r->in_isr)
                        r->propose_at_ms = now_ms + REFUSED_PAUSE_MS;
        }
}

static void commit_isr(struct leader *l, const struct leader_isr_result *a)
{
        for (int32_t i = 0; i < l->n_replicas; i++)
                l->replicas[i].in_isr = l->replicas[i].id == l->self;
        for (int32_t i = 0; i < a->n_isr; i++) {
                struct leader_replica *r = find(l, a->isr[i]);

                if (r)
                        r->in_isr = true;
        }
        l->partition_epoch = a->partition_epoch;
        l->durable_end = l->leo;
        l->has_recorded_uncopied = l->proposes_uncopied && has_uncopied(l);
}

/* A committed ISR is adopted as it was answered, also when it isn't ours: the controller's state is the
 * truth, and an equal partition epoch means that it was so already (KAFKA-14144). */
void leader_on_isr_result(struct leader *l, const struct leader_isr_result *a, struct leader_effects *ret)
{
        enum isr_verdict v = verdict_of(a->error);

        *ret = (struct leader_effects){0};
        if (l->isr_state != ISR_PROPOSED || a->proposal != l->proposal)
                return;
        if (v == VERDICT_COMMITTED &&
            (a->leader_epoch != l->epoch || a->partition_epoch < l->partition_epoch))
                v = VERDICT_SUPERSEDED;
        switch (v) {
        case VERDICT_COMMITTED:
                commit_isr(l, a);
                set_isr_state(l, ISR_STEADY);
                maybe_advance_hw(l, a->now_ms, ret); /* KAFKA-13091 */
                break;
        case VERDICT_REFUSED:
                refuse_added(l, a->now_ms);
                set_isr_state(l, ISR_STEADY);
                maybe_advance_hw(l, a->now_ms, ret);
                break;
        case VERDICT_SUPERSEDED:
                set_isr_state(l, ISR_AWAITS_CONTROLLER);
                break;
        case VERDICT_RETRY:
                ret->retry = true;
                break;
        }
        report_uncopied(l, ret);
}
