/* What read_committed returns from each of three replicas of a compacted partition. The log has three batches: DATA,
 * which consumers must not get; the MARKER or tombstone that says so; and a LIVE record. Replica 2 has stopped
 * between the first two. damage.pml covers the repair of records, and this model the state derived from them.
 *
 *   C1  a replica that serves consumers never returns DATA;
 *   C2  every in-sync replica has LIVE;
 *   C3  a replica that keeps fetching from one leader never has to begin its copy again;
 *   C4  when nothing more can happen, every running replica is in sync, and the leader has purged the marker even if a
 *       replica never returns.
 *
 * Each -DNO_... removes one guard, and the checker must then find a violation:
 *
 *   NO_INDEX_CHECKSUM   a corrupt transaction index is believed
 *   NO_DURABLE_MARK     a restart forgets that a repair has not rebuilt the index yet
 *   NO_VERIFIED_DELETE  retention and compaction believe a corrupt batch header
 *   NO_SHARED_OFFSET    a marker is purged although a fetching replica has not copied it
 *   NO_ABSENCE_LIMIT    an absent replica holds the purge back as well
 *   NO_PURGE_CHECK      a follower continues behind a marker that its leader has purged
 *   NO_PURGE_ID         an interrupted copy continues if the purge offset is unchanged
 *   NO_PATCH_CHECK      a repair takes a range from a replica that has purged differently
 *   NO_SET_ASIDE        a replica with another topic ID stays offline
 *   NO_SOUND_SOURCE     a replica is set aside while it is in the ISR
 */
#ifndef FAULTS
#define FAULTS 2
#endif

#define N          3
#define DATA       0
#define MARKER     1
#define LIVE       2
#define END        3
#define ONLY(b)    (1 << (b))
#define IN(set, b) (((set) >> (b)) & 1)

byte has[N] = {7, 7, 1};
byte end[N] = {END, END, 1};
byte purged[N], id[N]; /* the purge offset, and the ID of the latest purge */
byte lost[N];          /* the batch that awaits its repair */
/* Sets of brokers. */
byte up = 3, isr = 3, retired;
byte bad_index, bad_header, foreign; /* what is wrong with their files */
byte marked;                         /* they know that their index must be rebuilt */
byte steady;                         /* they have fetched from this leader without a break */
byte leader, faults, ids;

#define DAMAGED(b) (lost[b] != 0 || IN(marked, b))
#define MAY_FAIL   (faults < FAULTS && me != leader)
#define FOLLOWS    (IN(up & ~foreign, me) && me != leader && !DAMAGED(leader))
#define OTHERS_PURGED(b) (purged[b] == END)

#ifdef NO_ABSENCE_LIMIT
#define REACHED(b, o) (end[b] >= (o))
#else
#define REACHED(b, o) (end[b] >= (o) || !IN(up, b))
#endif
#ifdef NO_SHARED_OFFSET
#define SHARED(o) (end[me] >= (o))
#else
#define SHARED(o) (REACHED(0, o) && REACHED(1, o) && REACHED(2, o))
#endif
#ifdef NO_PURGE_ID
#define SAME_PURGE (purged[me] == purged[leader])
#else
#define SAME_PURGE (id[me] == id[leader])
#endif
#ifdef NO_PURGE_CHECK
#define MISSED_PURGE false
#else
#define MISSED_PURGE (end[me] > 0 && end[me] < purged[leader] && !SAME_PURGE)
#endif
#ifdef NO_PATCH_CHECK
#define MAY_PATCH true
#else
#define MAY_PATCH (purged[me] == 0 && purged[leader] == 0)
#endif
#ifdef NO_SOUND_SOURCE
#define REPLACEABLE true
#else
#define REPLACEABLE (!IN(isr, me))
#endif
#ifdef NO_INDEX_CHECKSUM
#define NOTICED 0
#else
#define NOTICED ONLY(me) /* by the first read */
#endif
#ifdef NO_DURABLE_MARK
#define FORGOTTEN ONLY(me)
#else
#define FORGOTTEN 0
#endif
#ifdef NO_SET_ASIDE
#define SETS_ASIDE false
#else
#define SETS_ASIDE true
#endif

#define DROP(set) set = set & ~ONLY(me)
#define ADD(set)  set = set | ONLY(me)

inline set_aside()
{
        has[me] = 0; end[me] = 0; lost[me] = 0; purged[me] = 0; id[me] = 0;
        DROP(bad_index); DROP(bad_header); DROP(foreign); DROP(marked); DROP(steady)
}

inline purge(offset)
{
        purged[me] = (purged[me] < offset -> offset : purged[me]);
        ids++;
        id[me] = ids
}

inline fetch()
{
        purged[me] = (end[me] == 0 -> purged[leader] : purged[me]);
        id[me] = (end[me] == 0 -> id[leader] : id[me]);
        has[me] = has[me] | (has[leader] & ONLY(end[me]));
        end[me]++;
        ADD(steady)
}

inline delete_by_header()
{
        DROP(bad_header);
#ifdef NO_VERIFIED_DELETE
        has[me] = has[me] & ~ONLY(LIVE)
#else
        lost[me] = ONLY(LIVE)
#endif
}

active [N] proctype broker()
{
        byte me = _pid;

        do
        /* C1 and C2. */
        :: IN(isr, me) && !DAMAGED(me) && IN(has[me], DATA) && (!IN(has[me], MARKER) || IN(bad_index, me)) ->
                assert(false)
        :: IN(isr, me) && !IN(has[me], LIVE) -> assert(false)
        /* Faults. A damaged leader gives way first, which damage.pml checks. */
        :: d_step { MAY_FAIL && IN(up, me) -> faults++; DROP(up); DROP(isr); DROP(steady); marked = marked & ~FORGOTTEN }
        :: d_step { MAY_FAIL && !IN(up | retired, me) -> faults++; ADD(retired) }
        :: d_step { MAY_FAIL && !IN(up, me) -> faults++; ADD(foreign) }
        :: d_step { MAY_FAIL && IN(has[me], MARKER) -> faults++; ADD(bad_index); marked = marked | NOTICED }
        :: d_step { MAY_FAIL && IN(has[me], LIVE) -> faults++; ADD(bad_header) }
        :: d_step { MAY_FAIL && !lost[me] && end[me] > DATA -> faults++; lost[me] = ONLY(DATA) }
        :: d_step { MAY_FAIL && !lost[me] && end[me] > MARKER -> faults++; lost[me] = ONLY(MARKER) }
        :: d_step { !IN(up | retired, me) -> ADD(up) }
        /* Compaction. Markers do not expire in order: a later one, which is not modelled, may go first. */
        :: d_step { IN(up, me) && !DAMAGED(me) && IN(has[me], DATA) && IN(has[me], MARKER) ->
                    has[me] = has[me] & ~ONLY(DATA) }
        :: d_step { IN(up, me) && !DAMAGED(me) && !IN(has[me], DATA) && IN(has[me], MARKER) &&
                    SHARED(MARKER + 1) && SHARED(purged[me]) -> has[me] = has[me] & ~ONLY(MARKER); purge(MARKER + 1) }
        :: d_step { me == leader && !OTHERS_PURGED(me) && SHARED(END) -> purge(END) }
        :: d_step { IN(up & bad_header, me) && !DAMAGED(me) -> delete_by_header() }
        /* Replication. */
        :: d_step { FOLLOWS && end[me] < END && !MISSED_PURGE -> fetch() }
        :: d_step { FOLLOWS && MISSED_PURGE -> assert(!IN(steady, me)); set_aside() }
        :: d_step { IN(up & foreign, me) && SETS_ASIDE -> set_aside() }
        /* Repair. */
        :: d_step { FOLLOWS && lost[me] && MAY_PATCH ->
                    has[me] = (has[me] & ~lost[me]) | (has[leader] & lost[me]); lost[me] = 0; ADD(bad_index); ADD(marked) }
        :: d_step { FOLLOWS && lost[me] && !MAY_PATCH && REPLACEABLE -> set_aside() }
        :: d_step { IN(up & marked, me) && !lost[me] -> DROP(bad_index); DROP(marked) }
        /* The controller. */
        :: d_step { MAY_FAIL && IN(isr & ~bad_header, me) && !DAMAGED(me) -> faults++; leader = me; steady = 0 }
        :: d_step { IN(isr, me) && DAMAGED(me) -> DROP(isr) }
        :: d_step { FOLLOWS && !IN(isr, me) && end[me] == END && !DAMAGED(me) -> ADD(isr) }
        :: timeout ->
                assert((isr | retired) == 7 && !IN(has[leader], MARKER));
                break
        od
}
