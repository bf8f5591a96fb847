/* Which member of the ISR replaces a leader. Every election from the ISR uses this choice. Pure.
 *
 * The order is: a sound replica before a sick one, the longest log in a failover (tail_core.h) or else the
 * follower's state (follower_state_core.h), its links to the other followers, and only then its rank. A
 * demotion is a preference, whereas an incomplete successor
 * loses records. A broken link never causes a move; it decides among successors, or prevents an optional one.
 */
#pragma once

#include "controller/model/election_core.h"

enum move_need {
        MOVE_FOR_PREFERENCE, /* the first replica of the assignment is to lead */
        MOVE_FOR_DEMOTION,
        MOVE_FOR_SICK_LEADER,
        MOVE_FOR_DEPARTURE, /* the leader drains, or a reassignment removes it */
        MOVE_FOR_LOST_LEADER,
};

struct successor {
        const struct election_replica *replica; /* NULL: none now. For a preference, it may lead already. */
        const struct election_replica *unheard; /* without one: a replica that would do if it responded */
};

/* Ties go to the order of the assignment, so that leaders return where they were placed (KAFKA-3670). */
struct successor choose_successor(const struct election_input *in, enum move_need need);
