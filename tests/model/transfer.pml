/* Planned leader changes of one partition on three brokers. What must hold:
 *
 *   T1  the leader that ZooKeeper names has every record that was acknowledged with acks=1;
 *   T2  it also has every record that was accepted with acks=0, unless a seal expired first.
 *
 * No broker crashes and no move is forced. The controller may fail over, change its mind or be slow, and a write to
 * ZooKeeper may land at any time before the next controller is elected. Logs are prefixes of the leader's log, so their
 * ends describe them. Each -DNO_… removes one guard, and the checker must then find a violation.
 *
 *   NO_CATCH_UP       the leader reports a successor ready without comparing its log end offset
 *   NO_SUCCESSOR_ACK  acks=1 is acknowledged without the successor after the seal has expired
 *   NO_SEAL           acks=0 is still appended after the successor was reported ready
 *   NO_INHERITED      a new leader does not protect the records of its predecessor
 *   NO_SAME_SUCCESSOR the controller uses a report for another successor
 *   NO_WRITE_WAIT     the controller cancels a transfer while its write is in flight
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

inline check()
{
        assert(leo[z_leader] >= acked);              /* T1 */
        assert(expired || leo[z_leader] >= accepted) /* T2 */
}

inline poll()
{
        if :: asked != successor -> successor = asked; mark = accepted_end; sealed = 0 :: else -> skip fi;
        if :: successor != NOBODY && !sealed && HAS_MARK -> mark = accepted_end; sealed = 1 :: else -> skip fi;
        if :: successor != NOBODY && sealed && HAS_MARK -> reported = successor :: else -> reported = NOBODY fi
}

#define FETCHES(f) :: d_step { f != leader && leo[f] < leo[leader] -> leo[f]++ }
#define CHOOSES(f) :: d_step { MAY_CHOOSE && z_epoch < EPOCHS && f != z_leader && f != chosen && \
        (chosen == NOBODY || faults < FAULTS) -> if :: chosen != NOBODY -> faults++ :: else -> skip fi; chosen = f; ready = 0 }

init
{
end:    do
        :: d_step { produced < RECORDS && MAY_APPEND -> produced++; leo[leader]++; accepted_end = leo[leader];
                    accepted = leo[leader]; check() }
        :: d_step { acked < leo[leader] && MAY_ACK -> acked++; check() }
        :: d_step { sealed && faults < FAULTS -> faults++; sealed = 0; expired = 1 }
        FETCHES(0) FETCHES(1) FETCHES(2)

        CHOOSES(0) CHOOSES(1) CHOOSES(2) CHOOSES(NOBODY)
        :: d_step { !requesting && !responding && epoch == z_epoch -> asked = chosen; requesting = 1 }
        /* A request of an earlier leader epoch is rejected, and its response is ignored. */
        :: d_step { requesting -> requesting = 0; poll(); asked = NOBODY; responding = 1 }
        :: d_step { responding -> responding = 0; ready = ready || (IS_READY && epoch == z_epoch); reported = NOBODY }
        :: d_step { chosen != NOBODY && ready && writing == NOBODY -> writing = chosen }
        :: d_step { writing != NOBODY -> z_leader = writing; z_epoch++; writing = NOBODY; chosen = NOBODY; ready = 0; check() }
        /* The next controller knows of no transfer. It fences the write and the request of its predecessor. */
        :: d_step { faults < FAULTS -> faults++; chosen = NOBODY; writing = NOBODY; ready = 0; requesting = 0;
                    responding = 0; asked = NOBODY; reported = NOBODY }

        /* The brokers receive the new epoch, and truncate to the new leader's log. */
        :: d_step { epoch < z_epoch && !requesting && !responding -> epoch = z_epoch; leader = z_leader;
                    if :: leo[0] > leo[leader] -> leo[0] = leo[leader] :: else -> skip fi;
                    if :: leo[1] > leo[leader] -> leo[1] = leo[leader] :: else -> skip fi;
                    if :: leo[2] > leo[leader] -> leo[2] = leo[leader] :: else -> skip fi;
                    if :: accepted > leo[leader] -> accepted = leo[leader] :: else -> skip fi;
                    successor = NOBODY; sealed = 0; mark = 0; expired = 0; accepted_end = INHERITED }
        od
}
