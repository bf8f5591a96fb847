/* One partition on three brokers with min.insync.replicas=2, while ZooKeeper is restored from a backup of any age.
 * Brokers start and stop in any order, before and after the recovery. What must hold:
 *
 *   Z1  no two brokers lead in one leader epoch;
 *   Z2  the replicas in an ISR have the same records;
 *   Z3  a leader that the recovery allows has every acknowledged record, unless the command has refused;
 *   Z4  after the recovery, no leader has an epoch below one that a client has seen.
 *
 * A leader change ends the whole ISR, so every election is a leader recovery. Stops are clean, no disk is lost, and
 * replication is one step. Each -DNO_… removes one guard, and the checker must then find a violation.
 *
 *   NO_SERIAL       a broker that has run since ZooKeeper's backup starts without the command
 *   NO_EPOCH_BLOCK  an election without all replicas takes the next epoch
 *   NO_BRANCH       the command lets the controller compare the logs of both histories
 *   NO_REFUSAL      the command prefers the lost history even if the branch may have committed records
 *   NO_EPOCH_MARGIN the command continues from ZooKeeper's leader epoch
 */
#ifndef RECORDS
#define RECORDS 2
#endif
#ifndef ELECTIONS
#define ELECTIONS 1 /* in each phase after the backup */
#endif

#define N       3
#define NOBODY  N
#define ALL     7
#define BLOCK   4
#define has(set, b) (((set) >> (b)) & 1)
#define several(set) ((set) & ((set) - 1))

#define FIRST_RUN 0
#define BACKED_UP 1
#define RESTORED  2
#define RECOVERED 3

/* ZooKeeper and its backup. `eligible` includes the ISR. `trusted`: in sync since the recovery. */
byte leader = 0, epoch = 0, isr = ALL, eligible = ALL, trusted = ALL;
byte b_epoch, b_eligible, phase = FIRST_RUN;
/* `ahead`: the brokers whose serial number the backup lacks. `branch`: those that have run on the restore. */
byte up = ALL, ahead, branch;
/* A record is its value and its epoch. `last` is the epoch of the last record or term. */
byte leo[N], last[N], value[N * RECORDS], written_in[N * RECORDS];
/* The judge. */
byte acked[RECORDS], n_written, n_elections, highest_seen;
byte n_lost, lost_epoch[ELECTIONS], lost_leader[ELECTIONS]; /* the elections that the backup lacks */
hidden byte i, j, best, block;

#define at(b, k) ((b) * RECORDS + (k))

/* Every running broker backs up after a change of the partition's state. */
#define changed() ahead = (phase == BACKED_UP -> ahead | up : ahead)

inline expect_acknowledged(b) {
        for (i : 0 .. RECORDS - 1) { assert(!acked[i] || (i < leo[b] && value[at(b, i)] == acked[i])) }
}

inline commit() {
        if
        :: several(isr) ->
                for (i : 0 .. RECORDS - 1) {
                        if
                        :: i < leo[leader] && !acked[i] -> acked[i] = value[at(leader, i)]
                        :: else
                        fi
                }
        :: else
        fi
}

/* The follower keeps the records whose epoch the leader has at the same offset, and copies the rest. */
inline follow(b) {
        j = 0;
        do
        :: j < leo[b] && j < leo[leader] && written_in[at(b, j)] == written_in[at(leader, j)] -> j++
        :: else -> break
        od;
        for (i : 0 .. RECORDS - 1) {
                if
                :: i >= j -> value[at(b, i)] = value[at(leader, i)]; written_in[at(b, i)] = written_in[at(leader, i)]
                :: else -> assert(value[at(b, i)] == value[at(leader, i)]) /* Z2 */
                fi
        }
        leo[b] = leo[leader]; last[b] = last[leader]
}

inline elect(b) {
#ifndef NO_EPOCH_BLOCK
        if
        :: up != ALL ->
                block = epoch / BLOCK + 2;
                do
                :: block % N != b -> block++
                :: else -> break
                od;
                epoch = block * BLOCK - 1
        :: else
        fi;
#endif
        epoch++; leader = b; isr = 1 << b; trusted = trusted | 1 << b; last[b] = epoch;
        for (i : 0 .. ELECTIONS - 1) { assert(i >= n_lost || lost_epoch[i] != epoch || lost_leader[i] == b) } /* Z1 */
        if
        :: phase == BACKED_UP -> lost_epoch[n_lost] = epoch; lost_leader[n_lost] = b; n_lost++
        :: else
        fi;
        n_elections++;
        assert(phase != RECOVERED || epoch > highest_seen); /* Z4 */
        highest_seen = (epoch > highest_seen -> epoch : highest_seen);
        if
        :: phase != RESTORED -> expect_acknowledged(b) /* Z3 */
        :: else
        fi;
        changed()
}

#ifdef NO_SERIAL
#define may_start(b) true
#else
#define may_start(b) (phase != RESTORED || !has(ahead, b))
#endif
#define beats(a, b) (last[a] > last[b] || (last[a] == last[b] && leo[a] > leo[b]))
#define unbeaten(b) !((has(eligible, 0) && beats(0, b)) || (has(eligible, 1) && beats(1, b)) || \
                      (has(eligible, 2) && beats(2, b)))

active [N] proctype broker()
{
end:    do
        :: d_step { !has(up, _pid) && may_start(_pid) ->
                up = up | 1 << _pid;
                branch = (phase == RESTORED -> branch | 1 << _pid : branch);
                changed() }
        :: d_step { has(up, _pid) ->
                changed();
                up = up & ~(1 << _pid); isr = isr & ~(1 << _pid);
                if
                :: leader == _pid -> leader = NOBODY; isr = 0
                :: leader != _pid && several(isr) -> eligible = isr
                :: else
                fi }
        :: d_step { leader == NOBODY && phase != FIRST_RUN && n_elections < ELECTIONS && has(up, _pid) && has(eligible, _pid) &&
                    (has(trusted, _pid) || ((up & eligible) == eligible && unbeaten(_pid))) -> elect(_pid) }
        :: d_step { leader != NOBODY && has(up, _pid) && !has(isr, _pid) ->
                follow(_pid); isr = isr | 1 << _pid; eligible = isr; trusted = trusted | isr; commit(); changed() }
        :: d_step { leader == _pid && phase != RECOVERED && n_written < RECORDS ->
                n_written++;
                for (best : 0 .. N - 1) {
                        if
                        :: has(isr, best) ->
                                value[at(best, leo[best])] = n_written; written_in[at(best, leo[best])] = epoch; leo[best]++
                        :: else
                        fi
                }
                commit() }
        od
}

active proctype operator()
{
        d_step { b_epoch = epoch; b_eligible = eligible; phase = BACKED_UP }
end_1:  d_step { up == 0 && ahead != 0 -> epoch = b_epoch; eligible = b_eligible; phase = RESTORED;
                b_epoch = 0; b_eligible = 0; n_elections = 0 }
        /* The command. Its fence has ended the brokers. It refuses if the branch may have committed records. */
end_2:  d_step {
#ifdef NO_REFUSAL
                up == 0 ->
#else
                up == 0 && (branch == 0 || (eligible & ahead) != 0) ->
#endif
#ifdef NO_BRANCH
                eligible = ALL;
#else
                eligible = (branch != 0 -> ahead : ALL);
#endif
#ifndef NO_EPOCH_MARGIN
                epoch = highest_seen + BLOCK;
#endif
                trusted = 0; phase = RECOVERED;
                ahead = 0; branch = 0; n_elections = 0; n_lost = 0 }
}
