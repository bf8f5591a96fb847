/* One partition with three replicas and min.insync.replicas=2 under stops, crashes, data loss and ZooKeeper outages.
 * partition.pml checks the fencing of late requests; this model assumes it and checks elections after restarts and
 * serving without a lease. A cluster shutdown is three stops in any order.
 *
 *   I1  while at most one replica loses data, every elected leader has every acknowledged record;
 *   I3  a record that a leader acknowledges without its lease, also with acks=1, is protected by I1;
 *   I6  a follower never deletes a record below its own high watermark;
 *   I7  a leader without a lease serves reads only if no ISR member follows a newer leader;
 *   I8  the controller waits only if that can help: not when all replicas are online, and not for the third replica
 *       when the other two are online and have never crashed or lost data.
 *
 * Each -DNO_... removes one guard, and the checker must then find a violation:
 *
 *   NO_ELIGIBLE        replicas that leave an ISR below its minimum are forgotten
 *   NO_ELIGIBLE_RESET  they stay eligible after the ISR has reached its minimum again
 *   NO_FROZEN_HW       the high watermark advances below min.insync.replicas
 *   NO_CLEAN_STOP      a replica is trusted after a crash
 *   NO_INVENTORY       a replica is trusted after a clean stop, whatever happened to its files afterwards
 *   NO_HISTORY         an older copy of a cleanly stopped log directory is trusted
 *   NO_WAIT            logs are compared before every eligible replica is online
 *   NO_COMPARE         any eligible replica wins the comparison
 *   NO_SAME_PROCESS    an eligible replica replaces an unresponsive leader although it has restarted
 *   NO_KEEP            a follower truncates below its high watermark (needs OLD_CONTROLLER to show)
 *   NO_CONFIRM         a leader without a lease serves although its ISR does not confirm its epoch
 *   NO_REPLICATED_ACK  a leader without a lease acknowledges acks=1 immediately
 *   OLD_CONTROLLER     not a guard: the controller elects any returning ISR member, as Kafka 3.9 does; only I6 holds
 */
#ifndef RECORDS
#define RECORDS 1
#endif
#ifndef EPOCHS
#define EPOCHS 3
#endif
#ifndef FAULTS
#define FAULTS 3
#endif

#define N       3
#define MIN_ISR 2
#define NOBODY  N
#define ONLY(b)    (1 << (b))
#define IN(set, b) (((set) >> (b)) & 1)
#define SIZE(set)  (IN(set, 0) + IN(set, 1) + IN(set, 2))
#define SUBSET(a, b) (((a) & (b)) == (a))

/* A log is a set of records. Record numbers grow with each append, so a prefix is the set's low bits. */
#define LAST_EPOCH(b) (IN(log[b], 2) -> written_in[2] : (IN(log[b], 1) -> written_in[1] : IN(log[b], 0) * written_in[0]))
#define POSITION(b)   (LAST_EPOCH(b) * 4 + SIZE(log[b]))

/* ZooKeeper. The eligible replicas include the ISR. */
byte z_leader = 0, z_epoch = 1, z_isr = 7, z_eligible = 7;

/* Sets of brokers. */
byte up = 7, registered = 7;
byte unbroken = 7; /* still in the broker epoch that the partition state records */
byte intact = 7;   /* the storage has lived through that epoch without a possible loss */
byte clean = 7;    /* never crashed, never lost data */
byte leads = 1, loser;

byte epoch[N] = 1, isr[N], log[N], hw[N];
byte written_in[3], produced, acked, faults;

#define FOLLOWS(f, l) (IN(up, f) && epoch[f] == epoch[l])
#define EACH_MEMBER(l, HOLDS) ((!IN(isr[l], 0) || HOLDS(0, l)) && (!IN(isr[l], 1) || HOLDS(1, l)) && (!IN(isr[l], 2) || HOLDS(2, l)))
#define HAS_ALL(f, l)   (FOLLOWS(f, l) && log[f] == log[l])
#define NOT_NEWER(f, l) (epoch[f] <= epoch[l])
#ifdef NO_CONFIRM
#define CONFIRMED(l) true
#else
#define CONFIRMED(l) (SIZE(isr[l]) >= MIN_ISR && EACH_MEMBER(l, FOLLOWS))
#endif
#ifdef NO_FROZEN_HW
#define MAY_COMMIT(l) true
#else
#define MAY_COMMIT(l) (SIZE(isr[l]) >= MIN_ISR)
#endif

#define IN_SYNC (z_isr & registered & unbroken)
#define TRUSTED (z_eligible & registered & intact)
#define BEATS(b, o) (!IN(z_eligible & registered, o) || POSITION(b) >= POSITION(o))
#ifdef NO_WAIT
#define ALL_REPORTED true
#else
#define ALL_REPORTED SUBSET(z_eligible, registered)
#endif
#ifdef NO_COMPARE
#define BEST(b) true
#else
#define BEST(b) (BEATS(b, 0) && BEATS(b, 1) && BEATS(b, 2))
#endif
#ifdef NO_SAME_PROCESS
#define STANDBY (z_eligible & ~z_isr & registered)
#else
#define STANDBY (z_eligible & ~z_isr & registered & unbroken)
#endif
#ifdef OLD_CONTROLLER
#define RECOVERS(b) IN(z_isr & registered, b)
#define CHECK(x) skip
#else
#define RECOVERS(b) (IN(TRUSTED, b) || (TRUSTED == 0 && ALL_REPORTED && IN(z_eligible & registered, b) && BEST(b)))
#define CHECK(x) assert(x)
#endif

inline write_isr(members)
{
        z_isr = members;
#ifdef NO_ELIGIBLE
        z_eligible = z_isr
#else
#ifdef NO_ELIGIBLE_RESET
        z_eligible = z_eligible | z_isr
#else
        z_eligible = (SIZE(z_isr) >= MIN_ISR -> z_isr : z_eligible | z_isr)
#endif
#endif
}

inline record_epoch(b)
{
        unbroken = unbroken | ONLY(b);
        intact = intact | ONLY(b)
}

inline elect(b, members)
{
        CHECK(SUBSET(acked, log[b])); /* I1 */
        write_isr(members);
        record_epoch(b);
        z_leader = b;
        z_epoch++
}

inline acknowledge(records)
{
        acked = acked | (records);
        CHECK(!IN(intact, z_leader) || SUBSET(acked, log[z_leader % N])) /* I1, I3 */
}

inline step_down(b)
{
        leads = leads & ~ONLY(b);
        isr[b] = 0
}

inline end_session(b)
{
        faults++;
        registered = registered & ~ONLY(b);
        unbroken = unbroken & ~ONLY(b)
}

inline stop(b)
{
        end_session(b);
        step_down(b);
        up = up & ~ONLY(b);
        epoch[b] = 0
}

inline distrust(b)
{
        intact = intact & ~ONLY(b)
}

/* Repeated, it leaves any prefix, down to an empty disk. */
inline lose_last_record(b)
{
        loser = ONLY(b);
        clean = clean & ~ONLY(b);
        log[b] = (IN(log[b], 2) -> log[b] & 3 : (IN(log[b], 1) -> log[b] & 1 : 0));
        hw[b] = hw[b] & log[b]
}

inline crash(b)
{
        stop(b);
        clean = clean & ~ONLY(b);
#ifndef NO_CLEAN_STOP
        distrust(b)
#endif
}

#define MAY_LOSE(b) (log[b] != 0 && SUBSET(loser, ONLY(b)))
#define CURRENT(l)  (IN(leads & registered, l) && z_leader == l && epoch[l] == z_epoch)

proctype pair(byte l, f)
{
end:    do
        :: d_step { /* fetch */
                IN(leads, l) && FOLLOWS(f, l) && (log[f] != log[l] || !SUBSET(hw[l], hw[f])) ->
                CHECK(SUBSET(hw[f], log[l])); /* the second guard raises no false alarm */
                if
#ifndef NO_KEEP
                :: !SUBSET(hw[f], log[l])
#endif
                :: else -> log[f] = log[l]; hw[f] = hw[f] | hw[l]
                fi;
                assert(SUBSET(hw[f], log[f])) /* I6 */
           }
        :: d_step { /* expand the ISR */
                CURRENT(l) && !IN(z_isr, f) && IN(registered, f) && HAS_ALL(f, l) ->
                write_isr(z_isr | ONLY(f)); record_epoch(f); isr[l] = z_isr
           }
        :: d_step { /* shrink it: the follower restarted or lags */
                CURRENT(l) && IN(z_isr, f) && (!IN(unbroken, f) || faults < FAULTS) ->
                faults = faults + IN(unbroken, f); write_isr(z_isr & ~ONLY(f)); isr[l] = z_isr
           }
        od
}

proctype broker(byte b)
{
end:    do
        /* A confirmation may be out of date, so appends and commits do not depend on one here. */
        :: d_step {
                IN(leads, b) && produced < RECORDS ->
                log[b] = log[b] | ONLY(produced); written_in[produced] = epoch[b];
#ifdef NO_REPLICATED_ACK
                acknowledge((IN(registered, b) -> 0 : ONLY(produced)));
#endif
                produced++
           }
        :: d_step {
                IN(leads, b) && hw[b] != log[b] && MAY_COMMIT(b) && EACH_MEMBER(b, HAS_ALL) ->
                hw[b] = log[b]; acknowledge(log[b])
           }
        :: d_step { IN(leads & ~registered, b) && CONFIRMED(b) -> assert(EACH_MEMBER(b, NOT_NEWER)) } /* I7 */
        :: d_step { /* LeaderAndIsr; a restarted ISR member first has to leave the ISR */
                IN(registered, b) && epoch[b] != z_epoch && !IN(z_isr & ~unbroken, b) ->
                epoch[b] = z_epoch;
                if
                :: z_leader == b -> leads = leads | ONLY(b); isr[b] = z_isr
                :: else -> step_down(b)
                fi
           }

        /* The controller. */
        :: d_step { z_epoch < EPOCHS && !IN(IN_SYNC, z_leader) && IN(IN_SYNC, b) -> elect(b, IN_SYNC) }
        :: d_step { z_epoch < EPOCHS && IN_SYNC == 0 && RECOVERS(b) -> elect(b, ONLY(b)) }
        :: d_step { /* the leader is unresponsive, and has removed its followers from the ISR */
                z_epoch < EPOCHS && IN(IN_SYNC, z_leader) && IN(STANDBY, b) -> elect(b, ONLY(b))
           }
        :: d_step {
                b == 0 && IN_SYNC == 0 && (registered == 7 || SIZE(registered & clean) >= 2) ->
                CHECK(RECOVERS(0) || RECOVERS(1) || RECOVERS(2)) /* I8 */
           }

        /* Faults. A broker whose session has expired does not know it until it registers again. */
        :: d_step { faults < FAULTS && IN(registered, b) -> end_session(b) }
        :: d_step { faults < FAULTS && IN(up, b) -> stop(b) }
        :: d_step { faults < FAULTS && IN(up, b) -> crash(b) }
        :: d_step { faults < FAULTS && IN(up, b) && MAY_LOSE(b) -> crash(b); lose_last_record(b) }
        :: d_step { /* files are deleted or truncated, or the disk is replaced */
                !IN(up, b) && MAY_LOSE(b) -> lose_last_record(b);
#ifndef NO_INVENTORY
                distrust(b)
#endif
           }
        :: d_step { /* an older copy is restored; it is consistent with its own inventory */
                !IN(up, b) && MAY_LOSE(b) -> lose_last_record(b);
#ifndef NO_HISTORY
                distrust(b)
#endif
           }
        :: d_step { !IN(registered, b) -> step_down(b); up = up | ONLY(b); registered = registered | ONLY(b) }
        od
}

init {
        atomic {
                isr[0] = 7;
                run broker(0); run broker(1); run broker(2);
                run pair(0, 1); run pair(0, 2); run pair(1, 0); run pair(1, 2); run pair(2, 0); run pair(2, 1)
        }
}
