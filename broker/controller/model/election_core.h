/* Who leads a partition, and who is in its ISR, given which brokers live and which drain. Pure.
 *
 * One function looks at a partition as it is and says what it should become, so that an election after a
 * failure, the hand-over of a drain and the shrink of an ISR cannot contradict each other whatever order
 * events arrive in. What holds for every result: the leader is a member of the ISR, the ISR is never empty
 * (R22), and a leader is alive. The ISR is a subset of the old one, except after a recovery
 * (recovery_core.h, history_core.h). */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "wire/log_report.h"
#include "zk/znode.h"
#include "zk/znode_health.h"

enum broker_voice {
        VOICE_HEARD,  /* it answers, as far as anybody knows */
        VOICE_ASKED,  /* a drain has begun, and waits for a sign of life */
        VOICE_SILENT, /* it has not answered for too long, though it is registered */
};

/* A replica leads only while no replica of an earlier rank can, or is as complete. The rank does not affect
 * the ISR. */
enum leader_rank {
        RANK_NORMAL,
        RANK_DEMOTED,
        RANK_LEAVING, /* its host is about to go away, so the stops of other brokers must not rely on it */
};

struct election_replica {
        int32_t id;
        int32_t leaders; /* partitions this broker leads or is about to lead (D6) */
        bool assigned;   /* member of the assignment; false: only in the ISR, never elected */
        bool alive;      /* registered, and its log directory of this partition is online */
        bool draining;   /* R13, R15: no leadership, leaves the ISR */
        bool recallable; /* draining, but its process stays until its stop is safe */
        bool copies;     /* outside the ISR, it is expected to catch up without a restart */
        bool behind;     /* in the last roll call, its leader did not see it copying */
        bool has_time;   /* behind only because that roll call ended before its limit */
        bool has_waited; /* its broker's stop has waited for this partition, which still lacks replicas */
        bool stopped;    /* its StopReplica is acknowledged or given up on (R11) */
        bool mute;       /* draining, and will not fetch again: of no use in an ISR */
        bool leaving;    /* its reassignment ends: no leadership, leaves the ISR (R60, KAFKA-1097) */
        bool bounced;    /* restarted since it was last in sync: counts as dead unless nobody else is left */
        /* It cannot serve this partition properly. It leads, and is in the ISR, only while no ISR member that
         * is not sick can lead, so a fault that all replicas share changes nothing. */
        bool sick;
        bool only_isolated; /* the exception: it stays in the ISR as a follower while it copies */
        bool unverified;    /* since its broker crashed, so it may have damage that it has not found yet */
        enum leader_rank rank;
        enum health_state health; /* of its broker, which makes it sick only once that has stepped down */
        enum broker_voice voice;  /* nothing is handed over to one that has not been heard */
        const struct health_peers *unreachable; /* as its broker reports them; or NULL */
        const struct health_peers *unconfirmed; /* those that may be dead or frozen instead; or NULL */
        bool announced, slow;   /* it is the successor of a pending move; it was one, and kept lagging */
        struct log_report tail; /* in a failover: tail_core.h */
        /* For recovery_core.h. */
        bool adding;     /* by a reassignment */
        bool eligible;   /* as the partition state records it */
        bool reports;    /* its broker sends log reports */
        int32_t min_isr; /* a lower bound of the min.insync.replicas that it applies as leader */
        int64_t broker_epoch, in_sync_epoch; /* current; as the partition state records it */
        struct log_report report;            /* of the current leader epoch and broker epoch */
};

/* Its broker has stepped down, and stays registered although it serves nothing. */
static inline bool election_is_unresponsive(const struct election_replica *r)
{
        return r->sick && health_is_unresponsive(r->health);
}

/* Whether @r is known to be unable to fetch from @broker. */
static inline bool election_is_cut_off(const struct election_replica *r, int32_t broker)
{
        return r->unreachable && health_peers_contain(r->unreachable, broker);
}

struct election_input {
        bool has_state; /* false: a new partition, no state znode yet */
        bool renew;     /* write a new leader epoch even if nothing else changes (undo of a drain, D2) */
        bool prefer;    /* the first replica is to lead, if it is fit for it (R54) */
        bool stay;      /* a live leader is kept for now: its successor is still catching up */
        bool unclean;   /* unclean.leader.election.enable, or asked for by hand */
        bool unclean_by_hand;
        bool has_uncopied;   /* as in znode_eligibility */
        bool may_have_logs;  /* this controller did not create it; see history_core.h, also for the next */
        int32_t reset_epoch; /* the state has gone back, and continues here or later; 0: it has not */
        int32_t leader, leader_epoch;
        int32_t unclean_epoch;
        int32_t min_isr; /* min.insync.replicas of the topic */
        const int32_t *isr;
        int n_isr;
        const struct election_replica *replicas; /* assignment order, then ISR members outside it */
        int n_replicas;
};

enum election_kind {
        ELECTION_NONE,       /* leave it as it is: no write, no request (R24) */
        ELECTION_NEW,        /* first state of a new partition */
        ELECTION_OFFLINE,    /* the leader is gone; another ISR member takes over */
        ELECTION_LEADERLESS, /* the leader is gone and nobody can take over: leader -1 (R29) */
        ELECTION_DRAIN,      /* the leader drains; another ISR member takes over (R15) */
        ELECTION_REASSIGN,  /* the leader is not in the target of a reassignment; a member of it takes over */
        ELECTION_PREFERRED, /* the first replica of the assignment takes over */
        ELECTION_SHRINK,    /* same leader, smaller ISR */
        ELECTION_RENEW,     /* same leader, same ISR, next epoch */
        ELECTION_UNCLEAN,   /* outside the ISR */
        ELECTION_RECOVERY,  /* no replica is known to be complete; the most complete one takes over */
        ELECTION_SICK,      /* the leader is sick; an ISR member that is not takes over */
        ELECTION_DEMOTED,   /* the leader is demoted; an ISR member of an earlier rank takes over */
        N_ELECTION_KINDS,
};
const char *election_kind_name(enum election_kind k);

struct election_result {
        enum election_kind kind;
        int32_t leader, leader_epoch;
        int n_isr;
        int32_t isr[ZNODE_MAX_REPLICAS];
        bool new_history; /* committed records may be lost, so earlier eligibility is void */
        bool is_reset;    /* history_core.h */
        bool reports_due; /* the election continues when log reports arrive */
        struct znode_eligibility eligibility;
};

/* *ret is complete for every kind; with ELECTION_NONE it repeats the input. Ties between candidates go to the
 * assignment's order. */
void election_decide(const struct election_input *in, struct election_result *ret);

/* The candidate of a drain: assigned, in the ISR, alive and answering, not draining, not the leader; fewest
 * leaders (D6). NULL: none; then *ret_silent, if not NULL, is one that would be if it answered, or NULL. */
const struct election_replica *election_drain_candidate(const struct election_input *in,
                                                        const struct election_replica **ret_silent);
/* D4, by the state of the moment: would the ISR be below min.insync.replicas without its members that drain,
 * and can waiting change that? Then they stay in it until another replica is in sync, or their process ends.
 * What is below already, or has too few replicas ever to be above without one, keeps nobody. */
bool election_needs_draining(const struct election_input *in);
/* Whether the ISR is below min.insync.replicas without its members that drain. */
bool election_lacks_replicas(const struct election_input *in);
/* Whether the draining replica @id therefore follows, and joins the ISR or stays in it. */
bool election_recalls(const struct election_input *in, int32_t id);
/* The first replica, when it may lead: assigned, in the ISR, alive, not demoted, draining, leaving or
 * restarted since. NULL: it may not. It may lead already. */
const struct election_replica *election_preferred(const struct election_input *in);
