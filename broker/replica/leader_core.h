/* What the leader of one partition knows of its replicas, and the three decisions it takes: how far the high
 * watermark goes, who joins the ISR and who leaves it. Pure: no clock, lock or I/O; the caller passes the
 * time, holds the partition's lock and performs the effects.
 *
 *              propose (expand or shrink)
 *   ISR_STEADY ---------------------------> ISR_PROPOSED     one proposal in flight a partition
 *        ^   <-----------------------------      |
 *        |     committed | refused               | fenced: the controller knows better
 *        |                                       v
 *        `------- next LeaderAndIsr ------- ISR_AWAITS_CONTROLLER
 */
#pragma once

#include <stdint.h>

#include "base/util.h"
#include "replica/lap_core.h"
#include "replica/link_core.h"
#include "replica/pressure_core.h"
#include "replica/sighting_core.h"

enum isr_state { ISR_STEADY, ISR_PROPOSED, ISR_AWAITS_CONTROLLER, N_ISR_STATES };

#define LEO_UNKNOWN ((int64_t)-1)

struct leader_replica { /* the leader itself has one, too */
        int32_t id;
        bool assigned;    /* in the replica list; false: only named by the ISR (KAFKA-10301) */
        bool in_isr;      /* committed */
        bool in_proposal; /* in the proposed ISR while one is in flight */
        bool added;       /* a reassignment is adding it */
        bool draining;    /* at the time of its latest fetch */
        int64_t leo, last_fetch_leader_leo, last_fetch_ms, last_caught_up_ms;
        int64_t confirmed_ms;   /* when it last fetched in this leader epoch */
        int64_t log_start;      /* where its log begins, as it said last */
        int64_t sent_from;      /* offset of the latest records that it was sent */
        int64_t broker_epoch;   /* from its latest fetch, -1 unknown (KIP-903) */
        int64_t proposed_epoch; /* what that was when the proposal in flight was made */
        int64_t propose_at_ms;  /* refused by the controller: not proposed again before */
        struct sighting sighting;
        struct lap lap;
        struct link *link; /* NULL: it is not measured */
};

struct leader {
        int32_t self, epoch, partition_epoch, controller_epoch, min_isr;
        int64_t lag_max_ms, epoch_start_offset, leo, hw;
        int64_t ticked_ms; /* the latest leader_on_tick() */
        bool may_commit;   /* the lease (F2), set by the caller before each event: without it the HW advances
                              only while leader_is_confirmed() */
        int64_t confirmation_ms; /* how long a fetch confirms the leader epoch; 0: the lease is required */
        /* The topic wants every record synced: ours is one of the replicas that must have done so. */
        bool syncs;
        int64_t synced;   /* up to where our log is on disk; counts with @syncs */
        bool syncs_alone; /* as the only member of the ISR, it syncs up to `durable_end` before it commits */
        int64_t durable_end; /* behind the last record that may have been written with acks=all; the caller
                                raises it before each such append */
        int64_t unprotected_end;    /* behind the last record that may have had acks=0 or acks=1 */
        bool proposes_uncopied;     /* the proposal in flight says that only the ISR may have such records */
        bool has_recorded_uncopied; /* the partition state says so */
        enum isr_state isr_state;
        uint32_t proposal; /* number of the latest one; answers to others are stale */
        struct leader_replica *replicas;
        int32_t n_replicas;
};

struct leader_effects {
        bool hw_moved;
        bool propose;          /* ISR_PROPOSED was entered: send leader_proposed_isr() to the controller */
        bool start_moved;      /* a follower's log begins later */
        bool retry;            /* send the same proposal again after a pause */
        struct lap_result lap; /* of the follower that has fetched */
};

struct leader_start {
        int32_t self, epoch, partition_epoch, controller_epoch, min_isr;
        const int32_t *replicas, *isr, *adding;
        int32_t n_replicas, n_isr, n_adding;
        struct links *links; /* outlives the leader; NULL allowed */
        int64_t lag_max_ms, confirmation_ms, leo, hw, synced, now_ms;
        bool syncs, syncs_alone;
        bool was_leader; /* has not followed since @l began. What it knows of the followers' logs still holds
                                    when @epoch is the next one */
        bool may_commit;
        int64_t unprotected_end; /* of what it has copied as a follower; see leader_has_unprotected() */
};

/* Begin (or go on) leading in a new epoch, or adopt a newer ISR of the same epoch. @l is zeroed or was begun
 * before. -ENOMEM: @l is unchanged. */
int leader_begin(struct leader *l, const struct leader_start *s, struct leader_effects *ret) must_check;
void leader_done(struct leader *l);

void leader_on_append(struct leader *l, int64_t leo, int64_t now_ms, struct leader_effects *ret);

/* The last append had acks=0 or acks=1. Adds to the effects of leader_on_append(). */
void leader_on_unprotected_append(struct leader *l, struct leader_effects *ret);
/* Whether records with acks=0 or acks=1 may lie above the high watermark. A log does not show that, so
 * followers are told, in case they become the leader. */
bool leader_has_unprotected(const struct leader *l);
/* Whether acks=1 must wait for the controller. Below min.insync.replicas, it could otherwise replace this
 * leader with an eligible replica that lacks the records. A proposal, if need be of the same ISR, tells it
 * not to. */
bool leader_owes_uncopied(const struct leader *l);
/* A controller has repeated the state. */
void leader_on_controller(struct leader *l, int32_t controller_epoch, struct leader_effects *ret);

/* Whether the high watermark waits for a sync because no follower is in the ISR. */
bool leader_awaits_lone_sync(const struct leader *l);
/* Our log is on disk up to @offset. */
void leader_on_sync(struct leader *l, int64_t offset, int64_t now_ms, struct leader_effects *ret);

struct leader_fetch {
        int32_t follower_id;
        int64_t offset, log_start, broker_epoch, now_ms;
        int64_t leader_start; /* where the leader's log begins */
        bool repeated;        /* not said now, but by an earlier request of its session (KIP-227) */
        bool draining;        /* the controller has announced a drain of the follower's broker */
        enum pressure pressure;
};
/* A follower asks for @offset, whose history agrees with ours (never call it for a diverging fetch:
 * KAFKA-13141). -ENOENT: not a replica of this partition. -ESTALE: sent in an earlier registration of the
 * follower than one that has fetched already. */
int leader_on_fetch(struct leader *l, const struct leader_fetch *f, struct leader_effects *ret) must_check;

/* Records from @offset on are about to be sent to @follower_id. Returns whether they should be verified
 * first: they are old, or it has been sent them before, which is how a follower reports a corrupt batch. */
bool leader_on_send(struct leader *l, int32_t follower_id, int64_t offset);

/* A fetch session of @follower_id still includes the partition, in this leader epoch. */
void leader_on_confirmation(struct leader *l, int32_t follower_id, int64_t now_ms);
/* Whether the leader may serve without a ZooKeeper lease: every replica that could replace it has recently
 * fetched from it. This bounds stale reads only; writes are safe because the whole ISR must acknowledge them.
 */
bool leader_is_confirmed(const struct leader *l, int64_t now_ms);
/* Whether no other replica is in sync or eligible, and the policy allows serving without a lease. */
bool leader_is_irreplaceable(const struct leader *l);

/* Periodically, every lag_max_ms / 2: who fell behind leaves. */
void leader_on_tick(struct leader *l, int64_t now_ms, struct leader_effects *ret);

/* The controller's answer to proposal number @proposal. @error: a Kafka code. */
struct leader_isr_result {
        uint32_t proposal;
        int16_t error;
        int32_t leader_epoch, partition_epoch;
        const int32_t *isr;
        int32_t n_isr;
        int64_t now_ms;
};
void leader_on_isr_result(struct leader *l, const struct leader_isr_result *a, struct leader_effects *ret);

void leader_set_min_isr(struct leader *l, int32_t min_isr, int64_t now_ms, struct leader_effects *ret);

/* Where the logs of the ISR begin, at the latest; ours does at @own. Any other replica deletes with its next
 * fetch, which a throttle can delay for long. */
int64_t leader_low_watermark(const struct leader *l, int64_t own);
/* The offset that all replicas outside the ISR have reached; INT64_MAX if there are none. One that has not
 * fetched in this leader epoch, or neither for @absence_ms nor for the lag limit, does not count. */
int64_t leader_shared_offset(const struct leader *l, int64_t absence_ms, int64_t now_ms);
/* Whether @r copies all it can, which is less than half of what a follower in the ISR can, or
 * without such a follower, much less than it used to. */
bool leader_is_outpaced(const struct leader *l, const struct leader_replica *r);
/* Whether the damaged replica on @follower_id may empty its log. */
bool leader_can_spare(const struct leader *l, int32_t follower_id);
/* For whom does the high watermark wait below @offset? Up to @max ids; returns how many. */
int32_t leader_behind(const struct leader *l, int64_t offset, int32_t *ids, int32_t max);
/* min.insync.replicas, but never more than there are replicas. */
int32_t leader_effective_min_isr(const struct leader *l);
int32_t leader_isr_size(const struct leader *l);
/* Committed ISR plus who is being added: an acknowledgement needs all of them. */
int32_t leader_maximal_isr_size(const struct leader *l);
int32_t leader_assigned_size(const struct leader *l);
const struct leader_replica *leader_find_replica(const struct leader *l, int32_t id);
