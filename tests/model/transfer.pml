/* Planned leader changes of one partition on three brokers. What must hold:
 *
 *   T1  the leader that ZooKeeper names has every record that was acknowledged with acks=1, except those that a forced
 *       move has counted as at risk;
 *   T2  it also has every record that was accepted with acks=0, unless a seal expired or the move was forced.
 *
 * No broker crashes. The leader's control requests may stall for any time while it serves clients, and a deadline may
 * pass at any moment. The controller may fail over, change its mind or be slow, and a write to ZooKeeper may land at any
 * time before the next controller is elected. Logs are prefixes of the leader's log, so their ends describe them. Each
 * -DNO_… removes one guard, and the checker must then find a violation.
 *
 *   NO_CATCH_UP       the leader reports a successor ready without comparing its log end offset
 *   NO_SUCCESSOR_ACK  acks=1 is acknowledged without the successor after the seal has expired
 *   NO_SEAL           acks=0 is still appended after the successor was reported ready
 *   NO_INHERITED      a new leader does not protect the records of its predecessor
 *   NO_SAME_SUCCESSOR the controller uses a report for another successor
 *   NO_WRITE_WAIT     the controller cancels a transfer while its write is in flight
 *   NO_CONFIRMATION   the controller takes a silent leader for one that serves no client, and forces the move
 */
#ifndef RECORDS
#define RECORDS 3
#endif
#ifndef EPOCHS
#define EPOCHS 3
#endif
#ifndef FAULTS
#define FAULTS 2
#endif

#define N      3
#define NOBODY N

/* ZooKeeper. */
byte z_leader = 0, z_epoch = 1;
/* The controller: whom it has chosen, whether that replica was reported ready, and the write in flight. */
byte chosen = NOBODY, writing = NOBODY; bit ready;
/* Its one request in flight, and the response to it. */
byte asked = NOBODY, reported = NOBODY; bit requesting, responding;

/* The broker that acts as leader. It lags behind ZooKeeper until it receives the next epoch. */
byte leader = 0, epoch = 1, leo[N];
byte successor = NOBODY, mark, accepted_end; bit sealed;

byte acked, accepted, produced, faults; /* the first two are end offsets */
bit expired;
/* The leader's control thread waits for ZooKeeper or a disk. */
bit stalled;
/* The response in flight: for which successor, and what it lacks. Then what the controller has noted of it. */
byte confirming = NOBODY, lacking, missing; bit confirmed;
/* What the forced move in flight, or the last one, reports. */
byte at_risk;

#ifdef NO_CATCH_UP
#define HAS_MARK true
#else
#define HAS_MARK (leo[successor] >= mark)
#endif
#ifdef NO_SUCCESSOR_ACK
#define MAY_ACK true
#else
#define MAY_ACK (successor == NOBODY || leo[successor] > acked)
#endif
#ifdef NO_SEAL
#define MAY_APPEND true
#else
#define MAY_APPEND (!sealed)
#endif
#ifdef NO_INHERITED
#define INHERITED 0
#else
#define INHERITED leo[leader]
#endif
#ifdef NO_SAME_SUCCESSOR
#define IS_READY (reported != NOBODY)
#else
#define IS_READY (reported == chosen && reported != NOBODY)
#endif
#ifdef NO_WRITE_WAIT
#define MAY_CHOOSE true
#else
#define MAY_CHOOSE (writing == NOBODY)
#endif
#ifdef NO_CONFIRMATION
#define MAY_FORCE (confirmed || (stalled && requesting))
#else
#define MAY_FORCE confirmed
#endif

inline check()
{
        assert(leo[z_leader] + at_risk >= acked);    /* T1 */
        assert(expired || leo[z_leader] >= accepted) /* T2 */
}

inline poll()
{
        if :: asked != successor -> successor = asked; mark = accepted_end; sealed = 0 :: else -> skip fi;
        if :: successor != NOBODY && !sealed && HAS_MARK -> mark = accepted_end; sealed = 1 :: else -> skip fi;
        if :: successor != NOBODY && sealed && HAS_MARK -> reported = successor :: else -> reported = NOBODY fi;
        confirming = successor;
        if :: successor != NOBODY && accepted_end > leo[successor] -> lacking = accepted_end - leo[successor] :: else -> skip fi
}

#define FORGET ready = 0; confirmed = 0; missing = 0
#define DROP_RESPONSE responding = 0; reported = NOBODY; confirming = NOBODY; lacking = 0
#define FETCHES(f) :: d_step { f != leader && leo[f] < leo[leader] -> leo[f]++ }
#define CHOOSES(f) :: d_step { MAY_CHOOSE && z_epoch < EPOCHS && f != z_leader && f != chosen && \
        (chosen == NOBODY || faults < FAULTS) -> if :: chosen != NOBODY -> faults++ :: else -> skip fi; chosen = f; FORGET }

init
{
end:    do
        :: d_step { produced < RECORDS && MAY_APPEND -> produced++; leo[leader]++; accepted_end = leo[leader];
                    accepted = leo[leader]; check() }
        :: d_step { acked < leo[leader] && MAY_ACK -> acked++; check() }
        :: d_step { sealed && faults < FAULTS -> faults++; sealed = 0; expired = 1 }
        :: d_step { !stalled && faults < FAULTS -> faults++; stalled = 1 }
        :: d_step { stalled -> stalled = 0 }
        FETCHES(0) FETCHES(1) FETCHES(2)

        CHOOSES(0) CHOOSES(1) CHOOSES(2) CHOOSES(NOBODY)
        :: d_step { !requesting && !responding && epoch == z_epoch -> asked = chosen; requesting = 1 }
        /* A request of an earlier leader epoch is rejected, and its response is ignored. */
        :: d_step { requesting && !stalled -> requesting = 0; poll(); asked = NOBODY; responding = 1 }
        :: d_step { responding -> ready = ready || (IS_READY && epoch == z_epoch);
                    if :: chosen != NOBODY && confirming == chosen && epoch == z_epoch -> confirmed = 1; missing = lacking
                       :: else -> skip fi;
                    DROP_RESPONSE }
        :: d_step { chosen != NOBODY && ready && writing == NOBODY -> writing = chosen }
        :: d_step { chosen != NOBODY && !ready && MAY_FORCE && writing == NOBODY && faults < FAULTS -> faults++;
                    writing = chosen; at_risk = missing; expired = 1 }
        :: d_step { writing != NOBODY -> z_leader = writing; z_epoch++; writing = NOBODY; chosen = NOBODY; FORGET; check() }
        /* The next controller knows of no transfer. It fences the write and the request of its predecessor. */
        :: d_step { faults < FAULTS -> faults++; chosen = NOBODY; writing = NOBODY; FORGET; requesting = 0;
                    asked = NOBODY; DROP_RESPONSE }

        /* The brokers receive the new epoch, and truncate to the new leader's log. */
        :: d_step { epoch < z_epoch && !stalled && !requesting && !responding -> epoch = z_epoch; leader = z_leader;
                    if :: leo[0] > leo[leader] -> leo[0] = leo[leader] :: else -> skip fi;
                    if :: leo[1] > leo[leader] -> leo[1] = leo[leader] :: else -> skip fi;
                    if :: leo[2] > leo[leader] -> leo[2] = leo[leader] :: else -> skip fi;
                    if :: accepted > leo[leader] -> accepted = leo[leader] :: else -> skip fi;
                    if :: acked > leo[leader] -> acked = leo[leader] :: else -> skip fi;
                    successor = NOBODY; sealed = 0; mark = 0; expired = 0; at_risk = 0; accepted_end = INHERITED }
        od
}
