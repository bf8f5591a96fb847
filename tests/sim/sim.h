/* One partition of a cluster of 3 to 5 brokers, simulated: the decisions are those of the product's pure
 * cores (leader_core, follower_core, election_core, isr_core, drain_core, epoch_cache_core), and what is
 * around them follows the rules of their shells: replica/partition*.c, controller/writer.c, alter.c,
 * brokers.c.
 *
 * A schedule is a seed. At each step one of the things that may happen does: a message that is under way
 * arrives in any order, late, twice or never; a process is killed, paused or started; a session ends; a
 * controller is replaced; somebody drains a broker. After each step sim_check() looks at the whole. Logs
 * survive a killed process, as the page cache does; sim_storage.c adds the ways to lose data.
 *
 * A guard is a rule that the safety of the whole rests on (docs/internals/replication.md). Each can be taken
 * away, and then a schedule must be found that breaks an invariant. */
#pragma once

#include "controller/model/election_core.h"
#include "log/epoch_cache_core.h"
#include "log/integrity_core.h"
#include "replica/leader_core.h"

#define SIM_BROKERS     5
#define SIM_RECORDS     64 /* that fit in a log */
#define SIM_EPOCHS      256
#define SIM_MESSAGES    24
#define SIM_WAITING     8
#define SIM_CONTROLLERS 2 /* the one that is, and the one before */
#define SIM_SESSION_MS  1000
#define SIM_LAG_MS      700
#define SIM_ID(b)       (1U << (b))

enum sim_guard {
        GUARD_NONE,
        GUARD_VERSION,
        GUARD_FENCE,
        GUARD_CONTROLLER_EPOCH,
        GUARD_ISR_FIRST,
        GUARD_PROPOSED_COUNT,
        GUARD_FETCH_EPOCH,
        GUARD_FETCH_HISTORY,
        GUARD_STEP_DOWN,
        GUARD_BROKER_EPOCH,
        GUARD_NEW_EPOCH,
        GUARD_PARTITION_EPOCH,
        GUARD_SAME_PROPOSAL,
        GUARD_EPOCH_START,
        GUARD_EPOCH_CUT,
        GUARD_ANSWER_EPOCH,
        GUARD_ANSWER_CALL,
        GUARD_ISR_ELECTION,
        GUARD_LEASE,
        GUARD_TERM,
        GUARD_MIN_ISR,
        GUARD_ELIGIBLE,
        GUARD_ELIGIBLE_RESET,
        GUARD_RECORDED_EPOCH,
        GUARD_CLEAN_STOP,
        GUARD_INVENTORY,
        GUARD_HISTORY,
        GUARD_WAIT,
        GUARD_COMPARE,
        GUARD_SAME_PROCESS,
        GUARD_KEEP,
        GUARD_CONFIRM,
        GUARD_REPLICATED_ACK,
        N_SIM_GUARDS,
};
struct sim_guard_info {
        const char *name, *without; /* what happens when it is taken away */
};
extern const struct sim_guard_info sim_guards[N_SIM_GUARDS];

enum message_kind {
        MSG_NONE,
        MSG_LEADER_AND_ISR,
        MSG_STOP_REPLICA,
        MSG_STOPPED,
        MSG_FETCH,
        MSG_FETCHED,
        MSG_ALTER,
        MSG_ALTERED,
        MSG_REPORT,
        N_MESSAGES,
};

#define SIM_BATCH 4
struct message { /* the fields that its kind needs */
        enum message_kind kind;
        bool slow;     /* most others overtake it */
        int from, to;  /* brokers or controllers */
        uint32_t call; /* the request that it is, or answers */
        int16_t error;
        int32_t controller_epoch, leader, leader_epoch, partition_epoch, last_epoch, diverging_epoch;
        int64_t broker_epoch, offset, diverging_end, hw, log_start;
        uint32_t isr, proposal;
        int64_t isr_epochs[SIM_BROKERS];
        int64_t in_sync_epoch;
        struct log_report report;
        int n_records;
        int32_t record_epochs[SIM_BATCH];
        uint32_t values[SIM_BATCH];
};

struct sim_log {
        struct epoch_cache epochs;
        int64_t start, end;
        int32_t record_epochs[SIM_RECORDS];
        uint32_t values[SIM_RECORDS];
};

struct sim_produce { /* acks=all, waiting */
        bool open;
        uint32_t term, value;
        int64_t required;
};

struct sim_backup { /* of a cleanly closed log directory; log.epochs is not valid */
        struct sim_log log;
        int64_t hw;
        struct epoch_history history;
        struct log_continuity continuity;
};

enum sim_role { SIM_IDLE, SIM_FOLLOWS, SIM_LEADS };

struct sim_broker {
        int id;
        bool up, paused, registered;
        bool cut_off;                            /* from its leader, not from ZooKeeper */
        bool deaf;                               /* to the controller: its orders wait */
        bool new_disk;                           /* it comes back with a part of its log */
        int64_t clock_ahead_ms, clock_per_mille; /* its clock against the true one */
        int64_t epoch;                           /* of its present registration */
        int64_t ping_sent_ms, lease_until_ms;    /* by its clock; no ping under way: -1 */
        enum sim_role role;
        int32_t leader_id, leader_epoch, partition_epoch, controller_epoch;
        int32_t asks; /* epoch of the controller that it knows of */
        int64_t hw;
        uint32_t term, fetch_call, alter_call, proposed_isr;
        bool alter_wanted;
        struct leader leader;
        struct sim_log log;
        struct epoch_history history;
        struct log_continuity continuity;
        struct sim_backup backup;
        struct sim_produce waiting[SIM_WAITING];
        /* for the invariants */
        int64_t lost_in_epoch;           /* its broker epoch when it last lost data */
        int64_t fetched_ms[SIM_BROKERS]; /* as leader: when each follower last fetched, by the true clock */
        int64_t agreed;                  /* so far its log has been compared with what is committed */
        int64_t told_under;              /* the registration that it was made leader under */
        int64_t seen_hw;                 /* as leader of seen_epoch in seen_term */
        int32_t seen_epoch, seen_controller;
        uint32_t seen_term;
};

struct sim_controller {
        bool active; /* it believes so */
        int32_t epoch;
        bool has_state;
        int32_t leader, leader_epoch, version;
        uint32_t isr;
        struct znode_eligibility eligibility;
        struct {
                bool alive, bounced, drains, stop_sent, stopped, sick;
                int64_t epoch;
                struct log_report report;
        } brokers[SIM_BROKERS];
        uint32_t bounces, planned_bounces; /* counted; when the plan was made */
        bool prefer, renew;                /* somebody asks for the first replica to lead, for a new epoch */
        bool in_flight, alters;            /* a write; an ISR proposal waits or is what is written */
        struct election_result plan;
        struct message alter;
};

struct sim_zookeeper {
        bool exists;
        int32_t leader, leader_epoch, version, controller_epoch, state_controller_epoch;
        uint32_t isr, drains;
        enum leader_rank ranks[SIM_BROKERS];
        struct znode_eligibility eligibility;
        int64_t unreachable_until_ms;    /* for the brokers; their sessions expire meanwhile */
        int64_t registered[SIM_BROKERS]; /* the broker epoch; 0: nobody */
        int64_t heard_ms[SIM_BROKERS];
        int64_t zxid, written_zxid; /* the last of all, and of the state */
};

struct sim {
        uint64_t seed, random;
        enum sim_guard without;
        bool deletes;         /* somebody deletes records */
        bool closes_sessions; /* somebody closes sessions whose brokers are sure of them: no lease helps */
        bool serves_unleased; /* zookeeper.outage.policy is serve */
        bool old_controller;  /* it elects any returning ISR member, as Apache Kafka 3.9 does */
        int n;                /* brokers */
        int first;            /* in the assignment: the preferred leader */
        int32_t min_isr;
        uint32_t troubles, trouble_rate, slow_rate, loss_rate; /* which kinds there are, and how much of it */
        int step;
        int64_t now_ms;
        struct sim_zookeeper zk;
        struct sim_broker brokers[SIM_BROKERS];
        struct sim_controller controllers[SIM_CONTROLLERS];
        int active; /* the last controller that was elected */
        struct message messages[SIM_MESSAGES];
        int n_messages;
        uint32_t calls, produced;
        bool trace;
        /* for the invariants */
        const char *violation;
        uint32_t losers;  /* brokers that lost data and are not back in the ISR */
        bool unprotected; /* data was lost under an old controller: only the followers' guard holds */
        bool disks_lost;  /* who had a message need not have it now */
        int64_t committed, deleted; /* up to there; what is deleted before is committed */
        int32_t committed_epochs[SIM_RECORDS];
        uint32_t committed_values[SIM_RECORDS];
        struct sim_lead {
                int32_t epoch, by;
        } led[SIM_EPOCHS]; /* the latest leader epochs that a broker has led in */
        int n_led;
        uint64_t acked, elected, joined, drained, losses, compared,
                unleased; /* that something happens at all */
};

/* sim.c */
void sim_init(struct sim *s);
void sim_done(struct sim *s);
/* One schedule of @steps steps. NULL, or the invariant that broke; s->step is where. */
const char *sim_run(struct sim *s, uint64_t seed, int steps);
uint32_t sim_random(struct sim *s, uint32_t below);
bool sim_one_in(struct sim *s, uint32_t n);
void sim_send(struct sim *s, const struct message *m);
void sim_say(const struct sim *s, const char *format, ...) __attribute__((format(printf, 2, 3)));
static inline bool sim_guarded(const struct sim *s, enum sim_guard g)
{
        return s->without != g;
}

/* sim_log.c */
void sim_log_append(struct sim_log *l, int32_t epoch, uint32_t value);
void sim_log_truncate(struct sim_log *l, int64_t offset);
void sim_log_advance_start(struct sim_log *l, int64_t offset);
void sim_log_restart(struct sim_log *l, int64_t offset);             /* empty */
int32_t sim_log_last_epoch(const struct sim_log *l, int64_t offset); /* of the record before @offset */

/* sim_broker.c, sim_follower.c: a broker does or hears something */
int64_t broker_now(const struct sim *s, const struct sim_broker *b);
bool broker_lease(const struct sim *s, const struct sim_broker *b);
bool broker_serves(const struct sim *s, const struct sim_broker *b); /* with the lease or without */
void broker_take_effects(struct sim *s, struct sim_broker *b, const struct leader_effects *e);
void broker_idle(struct sim_broker *b);
void broker_on_order(struct sim *s, struct sim_broker *b, const struct message *m);
void broker_on_stop(struct sim *s, struct sim_broker *b, const struct message *m);
void broker_on_altered(struct sim *s, struct sim_broker *b, const struct message *m);
void broker_produce(struct sim *s, struct sim_broker *b);
void broker_delete(struct sim *s, struct sim_broker *b);
void broker_tick(struct sim *s, struct sim_broker *b);
void broker_propose(struct sim *s, struct sim_broker *b);
void broker_serve_fetch(struct sim *s, struct sim_broker *b, const struct message *m);
void broker_fetch(struct sim *s, struct sim_broker *b);
void broker_on_fetched(struct sim *s, struct sim_broker *b, const struct message *m);

/* sim_session.c: processes and their sessions */
void session_ping(struct sim *s, struct sim_broker *b);
void session_expire(struct sim *s, struct sim_broker *b);
void session_close(struct sim *s, struct sim_broker *b);
void session_open(struct sim *s, struct sim_broker *b);
void process_kill(struct sim *s, struct sim_broker *b);
void process_start(struct sim *s, struct sim_broker *b);
void process_lose_disk(struct sim *s, struct sim_broker *b);

/* sim_storage.c */
void process_stop(struct sim *s, struct sim_broker *b);
void cluster_stop(struct sim *s);
void storage_lose_power(struct sim *s, struct sim_broker *b);
void storage_damage(struct sim *s, struct sim_broker *b); /* while its broker is down */
void storage_report(struct sim *s, const struct sim_broker *b, const struct message *order);

/* sim_controller.c */
const struct znode_eligible *eligible_find(const struct znode_eligibility *e, int id); /* NULL: it is not */
void controller_on_report(struct sim *s, struct sim_controller *c, const struct message *m);
void controller_replace(struct sim *s);
void controller_step(struct sim *s, struct sim_controller *c);
void controller_drain(struct sim *s, struct sim_controller *c, int id);
void controller_on_alter(struct sim *s, struct sim_controller *c, const struct message *m);
void controller_on_stopped(struct sim *s, struct sim_controller *c, const struct message *m);

/* sim_check.c: the invariants, by their numbers in what is said */
void check_that(struct sim *s, bool holds, const char *invariant);
void check_begins_leading(struct sim *s, struct sim_broker *b);
void check_obeys(struct sim *s, struct sim_broker *b, const struct message *m);
void check_serves(struct sim *s, const struct sim_broker *b);
void check_confirmed(struct sim *s, const struct sim_broker *b);
void check_truncates(struct sim *s, const struct sim_broker *b, int64_t offset);
void check_commits(struct sim *s, const struct sim_broker *b);
void check_acked(struct sim *s, const struct sim_produce *p);
void sim_check(struct sim *s);
