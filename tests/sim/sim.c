/* The schedule: what happens next, and the network. */
#include "sim.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

const struct sim_guard_info sim_guards[N_SIM_GUARDS] = {
        [GUARD_NONE] = {"none", "nothing is taken away"},
        [GUARD_VERSION] = {"version", "a leader's ISR is written whatever the state has become meanwhile"},
        [GUARD_FENCE] = {"fence", "a controller that was replaced writes"},
        [GUARD_CONTROLLER_EPOCH] = {"controller_epoch", "brokers obey a controller that was replaced"},
        [GUARD_ISR_FIRST] = {"isr_first", "a leader drops a follower from its own ISR before ZooKeeper has"},
        [GUARD_PROPOSED_COUNT] = {"proposed_count", "a replica counts only when its joining was answered"},
        [GUARD_FETCH_EPOCH] = {"fetch_epoch", "fetches of another leader epoch acknowledge"},
        [GUARD_FETCH_HISTORY] = {"fetch_history", "a fetch acknowledges what diverges"},
        [GUARD_STEP_DOWN] = {"step_down", "a broker goes on leading with a new session"},
        [GUARD_BROKER_EPOCH] = {"broker_epoch", "a broker obeys what was sent to an earlier registration"},
        [GUARD_NEW_EPOCH] = {"new_epoch", "a leader that has registered anew goes on in its old epoch"},
        [GUARD_PARTITION_EPOCH] = {"partition_epoch", "a leader goes back to an older ISR of its epoch"},
        [GUARD_SAME_PROPOSAL] = {"same_proposal",
                                 "a proposal that is sent again names whoever has registered since"},
        [GUARD_EPOCH_START] = {"epoch_start", "a replica joins the ISR at the high watermark"},
        [GUARD_EPOCH_CUT] = {"epoch_cut", "a follower cuts its log at its high watermark"},
        [GUARD_ANSWER_EPOCH] = {"answer_epoch",
                                "a follower takes an answer though it has another leader, or leads"},
        [GUARD_ANSWER_CALL] = {"answer_call", "a follower takes the answer to a fetch that it gave up"},
        [GUARD_ISR_ELECTION] = {"isr_election", "a leader is elected outside the ISR"},
        [GUARD_LEASE] = {"lease", "a leader serves as if its session could not have ended"},
        [GUARD_TERM] = {"term", "a producer is answered by the next leadership of its broker"},
        [GUARD_MIN_ISR] = {"min_isr", "messages are committed below min.insync.replicas"},
        [GUARD_ELIGIBLE] = {"eligible", "replicas that leave an ISR below its minimum are forgotten"},
        [GUARD_ELIGIBLE_RESET] = {"eligible_reset",
                                  "replicas stay eligible while the leader commits without them"},
        [GUARD_RECORDED_EPOCH] = {"recorded_epoch",
                                  "a new controller misses a restart that precedes the last write"},
        [GUARD_CLEAN_STOP] = {"clean_stop", "a replica is trusted after a crash"},
        [GUARD_INVENTORY] = {"inventory",
                             "a replica is trusted although its files shrank while it was stopped"},
        [GUARD_HISTORY] = {"history", "an older copy of a log directory is trusted"},
        [GUARD_WAIT] = {"wait", "logs are compared before every eligible replica is online"},
        [GUARD_COMPARE] = {"compare", "all reported logs count as equally complete"},
        [GUARD_SAME_PROCESS] = {"same_process", "a restarted replica replaces an unresponsive leader"},
        [GUARD_KEEP] = {"keep", "a follower truncates below its high watermark"},
        [GUARD_CONFIRM] = {"confirm", "a leader without a lease serves although its ISR does not fetch"},
        [GUARD_REPLICATED_ACK] = {"replicated_ack",
                                  "a leader without a lease acknowledges acks=1 immediately"},
};

/* splitmix64: any seed is a good one */
uint32_t sim_random(struct sim *s, uint32_t below)
{
        uint64_t z = s->random += 0x9e3779b97f4a7c15U;

        z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9U;
        z = (z ^ (z >> 27)) * 0x94d049bb133111ebU;
        return (uint32_t)(((z >> 32) * below) >> 32);
}

bool sim_one_in(struct sim *s, uint32_t n)
{
        return sim_random(s, n) == 0;
}

void sim_say(const struct sim *s, const char *format, ...)
{
        va_list ap;

        if (!s->trace)
                return;
        printf("%4d %6lld ms  ", s->step, (long long)s->now_ms);
        va_start(ap, format);
        vprintf(format, ap);
        va_end(ap);
        putchar('\n');
}

/* --- the network --- */

void sim_send(struct sim *s, const struct message *m)
{
        bool full = s->n_messages == SIM_MESSAGES; /* then one of them is lost */
        struct message *to = &s->messages[full ? (int)sim_random(s, SIM_MESSAGES) : s->n_messages++];

        *to = *m;
        to->slow = sim_one_in(s, s->slow_rate);
}

static void arrive_at_broker(struct sim *s, struct sim_broker *b, const struct message *m)
{
        static void (*const handlers[N_MESSAGES])(struct sim *, struct sim_broker *,
                                                  const struct message *) = {
                [MSG_LEADER_AND_ISR] = broker_on_order, [MSG_STOP_REPLICA] = broker_on_stop,
                [MSG_FETCH] = broker_serve_fetch,       [MSG_FETCHED] = broker_on_fetched,
                [MSG_ALTERED] = broker_on_altered,
        };

        if (b->up)
                handlers[m->kind](s, b, m);
}

/* A paused process, or one that is not registered, leaves its orders where they are. */
static bool must_wait(const struct sim *s, const struct message *m)
{
        const struct sim_broker *b = m->to < SIM_BROKERS ? &s->brokers[m->to] : NULL;

        if (!b || !b->up)
                return false;
        return b->paused || ((b->deaf || !b->registered) &&
                             (m->kind == MSG_LEADER_AND_ISR || m->kind == MSG_STOP_REPLICA));
}

static void deliver(struct sim *s)
{
        struct message m;
        uint32_t i;

        if (s->n_messages == 0)
                return;
        i = sim_random(s, (uint32_t)s->n_messages);
        m = s->messages[i];
        if (must_wait(s, &m) || (m.slow && !sim_one_in(s, 16)))
                return;
        /* Or it comes once more. A proposal does so only as another call: its leader would hear two answers.
         */
        if (m.kind == MSG_ALTER || !sim_one_in(s, 12))
                s->messages[i] = s->messages[--s->n_messages];
        if (sim_one_in(s, s->loss_rate))
                return; /* lost */
        if (m.to < SIM_BROKERS)
                arrive_at_broker(s, &s->brokers[m.to], &m);
        else if (m.kind == MSG_ALTER)
                controller_on_alter(s, &s->controllers[m.to - SIM_BROKERS], &m);
        else if (m.kind == MSG_REPORT)
                controller_on_report(s, &s->controllers[m.to - SIM_BROKERS], &m);
        else
                controller_on_stopped(s, &s->controllers[m.to - SIM_BROKERS], &m);
}

/* --- what may happen --- */

enum trouble {
        TROUBLE_KILL,
        TROUBLE_PAUSE,
        TROUBLE_REPLACE, /* the controller */
        TROUBLE_DRAIN,
        TROUBLE_CLOSE,
        TROUBLE_CUT_OFF,
        TROUBLE_DEAF,
        TROUBLE_PREFER,
        TROUBLE_RENEW,
        TROUBLE_STANDSTILL,
        TROUBLE_DISK,
        TROUBLE_STOP, /* from here on, only in some schedules */
        TROUBLE_POWER,
        TROUBLE_DAMAGE,
        TROUBLE_CLUSTER_STOP,
        TROUBLE_OUTAGE,
        TROUBLE_SICK,
        N_TROUBLES,
};

static void trouble(struct sim *s, struct sim_broker *b)
{
        struct sim_controller *c = &s->controllers[s->active];
        uint32_t kind = sim_random(s, s->troubles < SIM_ID(TROUBLE_STOP) ? TROUBLE_STOP : N_TROUBLES);

        if (!(s->troubles & SIM_ID(kind)))
                return;
        switch (kind) {
        case TROUBLE_KILL:
                if (b->up)
                        process_kill(s, b);
                return;
        case TROUBLE_PAUSE:
                b->paused = b->up;
                return;
        case TROUBLE_REPLACE:
                controller_replace(s);
                return;
        case TROUBLE_DRAIN:
                controller_drain(s, c, b->id);
                return;
        case TROUBLE_CLOSE:
                if (s->closes_sessions && s->zk.registered[b->id])
                        session_close(s, b);
                return;
        case TROUBLE_CUT_OFF:
                b->cut_off = !b->cut_off;
                return;
        case TROUBLE_DEAF:
                b->deaf = !b->deaf;
                return;
        case TROUBLE_PREFER:
                s->first = b->id;
                c->prefer = true;
                if (s->without == GUARD_NONE && s->seed % 3 == 0)
                        s->zk.ranks[sim_random(s, (uint32_t)s->n)] =
                                (enum leader_rank)sim_random(s, RANK_LEAVING + 1);
                return;
        case TROUBLE_RENEW:
                c->renew = true;
                return;
        case TROUBLE_DISK:
                process_lose_disk(s, b);
                return;
        case TROUBLE_STOP:
                if (b->up)
                        process_stop(s, b);
                return;
        case TROUBLE_POWER:
                storage_lose_power(s, b);
                return;
        case TROUBLE_DAMAGE:
                storage_damage(s, b);
                return;
        case TROUBLE_CLUSTER_STOP:
                cluster_stop(s);
                return;
        case TROUBLE_OUTAGE:
                s->zk.unreachable_until_ms = s->now_ms + sim_random(s, 2 * SIM_SESSION_MS);
                return;
        case TROUBLE_SICK: /* any report must be safe, even a wrong one */
                c->brokers[b->id].sick = !c->brokers[b->id].sick;
                return;
        default:
                s->now_ms += sim_random(s, sim_one_in(s, 4) ? 2 * SIM_SESSION_MS
                                                            : SIM_LAG_MS); /* all stands still */
                return;
        }
}

/* A thread of a paused process may be the one that acts on: it has checked before. */
static void act(struct sim *s, struct sim_broker *b)
{
        if (!b->up) {
                if (sim_one_in(s, 4))
                        process_start(s, b);
                return;
        }
        if (b->paused) {
                b->paused = !sim_one_in(s, 4);
                return;
        }
        session_ping(s, b);
        if (b->role == SIM_LEADS && broker_now(s, b) - b->leader.ticked_ms >= SIM_LAG_MS / 2)
                broker_tick(s, b);
        if (b->role == SIM_FOLLOWS) {
                if (!b->cut_off && (b->fetch_call == 0 || sim_one_in(s, 8)))
                        broker_fetch(s, b);
        } else if (b->role == SIM_LEADS && (b->alter_wanted || sim_one_in(s, 16)))
                broker_propose(s, b);
        else if (!sim_one_in(s, 16))
                broker_produce(s, b);
        else
                broker_delete(s, b);
        if (sim_one_in(s, 2))
                session_open(s, b);
}

static void step(struct sim *s)
{
        struct sim_broker *b = &s->brokers[sim_random(s, (uint32_t)s->n)];
        uint32_t what = sim_random(s, 64);

        s->now_ms += sim_random(s, 12);
        session_expire(s, b);
        if (what < s->trouble_rate)
                trouble(s, b);
        else if (what < 14)
                controller_step(s, &s->controllers[sim_one_in(s, 6) ? !s->active : s->active]);
        else if (what < 38)
                act(s, b);
        else
                deliver(s);
}

/* --- a schedule --- */

void sim_init(struct sim *s)
{
        memset(s, 0, sizeof(*s));
}

/* The memory of the epochs is kept from one schedule to the next. */
static void reset_broker(struct sim *s, int id)
{
        struct sim_broker *b = &s->brokers[id];
        struct epoch_cache epochs = b->log.epochs;

        leader_done(&b->leader);
        memset(b, 0, sizeof(*b));
        epochs.n = 0;
        b->log.epochs = epochs;
        b->id = id;
        b->leader_id = b->leader_epoch = b->partition_epoch = b->seen_epoch = -1;
        b->clock_per_mille = 900 + sim_random(s, 200);
        process_start(s, b);
        session_open(s, b);
}

/* Stops, data loss and outages get schedules of their own, with fewer other faults, so that recoveries
 * finish. */
static void plan_recoveries(struct sim *s)
{
        s->min_isr = 2 + (int32_t)sim_random(s, s->n > 3 ? 2 : 1);
        s->serves_unleased = !sim_one_in(s, 4);
        s->old_controller = sim_one_in(s, 8);
        s->troubles &= sim_random(s, SIM_ID(TROUBLE_STOP));
        s->troubles |= (1 + sim_random(s, SIM_ID(N_TROUBLES - TROUBLE_STOP) - 1)) << TROUBLE_STOP;
        for (int i = 0; i < s->n; i++) { /* an earlier run, of which there may be a backup */
                process_stop(s, &s->brokers[i]);
                process_start(s, &s->brokers[i]);
                session_open(s, &s->brokers[i]);
        }
}

static void reset(struct sim *s, uint64_t seed)
{
        s->seed = s->random = seed;
        s->violation = NULL;
        s->disks_lost = s->unprotected = false;
        s->losers = 0;
        s->step = 0;
        s->now_ms = 0;
        s->n = sim_one_in(s, 4) ? 4 + (int)sim_random(s, 2) : 3;
        s->min_isr = 1 + (int32_t)sim_random(s, 2);
        s->serves_unleased = s->old_controller = false;
        s->closes_sessions = sim_one_in(s, 4);
        s->deletes = sim_one_in(s, 2);
        /* Not everything everywhere: what happens seldom needs others to be absent. */
        s->troubles = sim_random(s, SIM_ID(TROUBLE_STOP));
        s->trouble_rate = 1 + sim_random(s, 4);
        s->slow_rate = 4U << sim_random(s, 4);
        s->loss_rate = 8U << sim_random(s, 4);
        s->first = 0;
        s->n_messages = s->n_led = 0;
        s->calls = s->produced = 0;
        s->committed = s->deleted = 0;
        memset(&s->zk, 0, sizeof(s->zk));
        memset(s->controllers, 0, sizeof(s->controllers));
        s->zk.leader = s->zk.leader_epoch = -1;
        for (int i = 0; i < s->n; i++)
                reset_broker(s, i);
        if (s->without == GUARD_NONE ? seed % 2 == 0 : s->without >= GUARD_ELIGIBLE)
                plan_recoveries(s);
        controller_replace(s);
}

const char *sim_run(struct sim *s, uint64_t seed, int steps)
{
        reset(s, seed);
        while (!s->violation && s->step < steps) {
                s->step++;
                step(s);
                sim_check(s);
        }
        return s->violation;
}

void sim_done(struct sim *s)
{
        for (int i = 0; i < SIM_BROKERS; i++) {
                leader_done(&s->brokers[i].leader);
                epoch_cache_done(&s->brokers[i].log.epochs);
        }
}
