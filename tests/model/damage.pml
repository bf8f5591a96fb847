/* One partition with three replicas and two committed records, of which any replica's storage may lose any, and any
 * broker's clock may jump. recovery.pml checks the end of the log; this model assumes that and checks the rest.
 *
 *   D1  a record that has not expired stays on at least one replica;
 *   D2  damage does not spread: an in-sync replica lacks only what its own storage has lost;
 *   D3  when nothing more can happen, the leader has every record, even if a damaged replica cannot write its
 *       repair, and every replica that can write is complete and in sync.
 *
 * Each -DNO_... removes one guard, and the checker must then find a violation:
 *
 *   NO_KNOWN_START   a log whose first segment is lost begins at the next one
 *   NO_READ_CHECK    a read continues behind missing records
 *   NO_GIVE_WAY      a damaged replica leads and stays in the ISR like any other
 *   NO_SURVEY        a repair gives records up although a replica has not responded
 *   NO_SECOND_CLOCK  retention believes the broker's own clock
 */
#ifndef FAULTS
#define FAULTS 3
#endif

#define N          3
#define ALL        3 /* both records; record 0 is the older */
#define ONLY(b)    (1 << (b))
#define IN(set, b) (((set) >> (b)) & 1)
#define FROM(o)    (ALL & ~(ONLY(o) - 1)) /* the records at offset o and later */
#define BELOW(o)   (ONLY(o) - 1)

byte has[N] = ALL, start[N], end[N] = 2;
byte hit[N];          /* records that this replica's own storage has lost */
byte up = 7, isr = 7; /* sets of brokers */
byte damaged;         /* they know it */
byte unwritable;      /* they cannot write a repair */
byte leader, expired, faults;

#define MISSING(b)  (FROM(start[b]) & BELOW(end[b]) & ~has[b])
#define FIRST(set)  (IN(set, 0) -> 0 : 1)
#define OTHER(b, i) (((b) + (i)) % N)
#define SUPPLIES(o, r) (IN(up, o) && IN(has[o], r))
#define HAS_COPY(b, r) (SUPPLIES(OTHER(b, 1), r) || SUPPLIES(OTHER(b, 2), r))
/* The promise is for one faulty storage at a time, or two while the third replica is complete. */
#define COMPLETE(o)    ((FROM(expired) & ~has[o]) == 0 && IN(isr, o))
#define MAY_LOSE(b)    (faults < FAULTS && (COMPLETE(OTHER(b, 1)) || COMPLETE(OTHER(b, 2))))
#ifdef NO_SURVEY
#define ALL_RESPONDED true
#else
#define ALL_RESPONDED (up == 7)
#endif
#ifdef NO_GIVE_WAY
#define SICK(b) false
#else
#define SICK(b) IN(damaged, b)
#endif
#ifdef NO_READ_CHECK
#define READABLE(r) true
#else
#define READABLE(r) IN(has[leader], r)
#endif

inline advance(b, to)
{
        start[b] = to;
        has[b] = has[b] & FROM(start[b]);
        end[b] = (end[b] < start[b] -> start[b] : end[b])
}

inline check()
{
        assert((FROM(expired) & ~(has[0] | has[1] | has[2])) == 0);
        assert(!IN(isr, me) || (FROM(expired) & ~has[me] & ~hit[me]) == 0)
}

inline lose(r)
{
        faults++;
        has[me] = has[me] & ~ONLY(r);
        hit[me] = hit[me] | ONLY(r);
#ifdef NO_KNOWN_START
        start[me] = (r == start[me] -> r + 1 : start[me]);
#endif
}

active [N] proctype broker()
{
        byte me = _pid;

        do
        /* Faults. */
        :: d_step { MAY_LOSE(me) && IN(has[me], 0) -> lose(0); check() }
        :: d_step { MAY_LOSE(me) && IN(has[me], 1) -> lose(1); check() }
        :: d_step { MAY_LOSE(me) && me != leader && !IN(isr, me) ->
                    faults++; has[me] = 0; start[me] = 0; end[me] = 0; hit[me] = 0; check() }
        :: d_step { faults < FAULTS && IN(up, me) && me != leader -> faults++; up = up & ~ONLY(me) }
        :: d_step { faults < FAULTS && unwritable == 0 && IN(damaged, me) -> faults++; unwritable = ONLY(me) }
#ifdef NO_SECOND_CLOCK
        :: d_step { faults < FAULTS && IN(up, me) && start[me] < 2 -> faults++; advance(me, 2); check() }
#endif
        :: d_step { !IN(up, me) -> up = up | ONLY(me) }
        /* Retention, and following the leader. */
        :: d_step { IN(up, me) && start[me] < expired -> advance(me, expired); check() }
        :: d_step { IN(up, me) && start[me] < start[leader] -> advance(me, start[leader]); check() }
        :: d_step { IN(up, me) && me != leader && end[me] < 2 && end[me] >= start[leader] && READABLE(end[me]) ->
                    has[me] = has[me] | (has[leader] & ONLY(end[me])); end[me]++; check() }
        /* Verification and repair. */
        :: d_step { IN(up, me) && IN(damaged, me) != (MISSING(me) != 0) -> damaged = damaged ^ ONLY(me) }
        :: d_step { IN(up & damaged & ~unwritable, me) && MISSING(me) && HAS_COPY(me, FIRST(MISSING(me))) ->
                    hit[me] = hit[me] & ~ONLY(FIRST(MISSING(me)));
                    has[me] = has[me] | ONLY(FIRST(MISSING(me))); check() }
        :: d_step { IN(up & damaged, me) && IN(MISSING(me), start[me]) && !HAS_COPY(me, start[me]) && ALL_RESPONDED ->
                    advance(me, start[me] + 1); check() }
        /* The controller. A replica that is down may stay in the ISR, but is not elected. */
        :: d_step { IN(up & isr, me) && SICK(leader) && !SICK(me) -> isr = isr & ~ONLY(leader); leader = me }
        :: d_step { IN(isr, me) && me != leader && SICK(me) && !SICK(leader) -> isr = isr & ~ONLY(me) }
        :: d_step { IN(isr & ~up, me) -> isr = isr & ~ONLY(me) }
        :: d_step { IN(up & ~isr, me) && end[me] == 2 && (!SICK(me) || SICK(leader)) -> isr = isr | ONLY(me); check() }
        :: d_step { me == 0 && expired < 2 && faults < FAULTS -> faults++; expired++ }
        :: timeout ->
                assert((FROM(expired) & ~has[leader]) == 0);
                assert(IN(unwritable, me) || COMPLETE(me));
                break
        od
}
