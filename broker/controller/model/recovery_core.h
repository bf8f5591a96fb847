/* Leader recovery: the election of a partition whose whole ISR is offline or has restarted. Pure.
 *
 * The eligible replicas are the ISR plus the replicas that left it while it stayed below min.insync.replicas
 * (KIP-966). The high watermark cannot advance then, so each of them has received every committed record.
 * Whether it still has them is what its log report tells. docs/reference/elections.md has the rules. */
#pragma once

#include "controller/model/election_core.h"

enum recovery_verdict {
        RECOVERY_REPORTS_DUE, /* online replicas have yet to report their logs */
        RECOVERY_WAITING,     /* for a broker that is offline, stopping, or lacks its disk */
        RECOVERY_TRUSTED,     /* the leader is eligible and not suspected of data loss */
        RECOVERY_COMPARED,    /* the leader has the most complete log of all eligible replicas */
        RECOVERY_SALVAGED,    /* all eligible replicas lost data; the leader is the best of all replicas */
        RECOVERY_FORCED,      /* unclean election: the leader is the best of the online replicas */
};

struct recovery {
        enum recovery_verdict verdict;
        const struct election_replica *leader; /* in the input; NULL for the first two verdicts */
        int32_t highest_epoch;                 /* of the partition state and the reported logs */
        int n_awaited;                         /* brokers; 0 if there is a leader */
        int32_t awaited[ZNODE_MAX_REPLICAS];
};

/* Whether @r is online. A broker whose disk hangs stays registered and never reports its logs, so it counts
 * as offline once it has stepped down. */
bool recovery_reaches(const struct election_replica *r);

/* Precondition: no ISR member can lead without having restarted. */
void recovery_decide(const struct election_input *in, struct recovery *ret);

/* An eligible replica outside the ISR that can replace the living leader without a log report, or NULL. There
 * is none while another ISR member may still take over, or while the ISR has uncopied records. */
const struct election_replica *recovery_eligible_successor(const struct election_input *in);

/* Whether replicas outside the ISR are recorded as eligible although the leader may commit without them,
 * which happens when min.insync.replicas is lowered. The state must then be rewritten. */
bool eligibility_outdated(const struct election_input *in);

/* Fill result->eligibility for the leader and ISR in @result. */
void eligibility_update(const struct election_input *in, struct election_result *result);
