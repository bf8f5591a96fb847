/* A rolling restart as a pure state machine (L9): from what the cluster looks like now to what is done next.
 *
 * No clock, socket, file, thread or randomness inside. The shell (roll_run.h) looks at the cluster, hands the
 * look over, performs the one order that comes back and reports how it ended. Nothing is decided from memory
 * that a look can tell: whoever takes up the roll of a process that was killed loads the phases and goes on.
 *
 * What holds at all times (roll_check() asserts it):
 *   - a registered broker is stopped only after its drain ended with "drained", and only while nothing else
 *     is wrong, unless an operator forces it. Any other cannot be drained, but is stopped too, because its
 *     process may still run;
 *   - at most max_away brokers are between their drain and being in sync again, and one at most drains;
 *   - the active controller comes last; whoever was down when the roll began comes first, and
 *     then a broker that has stepped down.
 *
 *                 check ok           drained                        a new life, in sync
 *   waiting --------------> draining -------> restarting -> returning ----------------> done
 *      ^                       |                                  ^
 *      |  undone: something    |  with a command between:         |
 *      '--- else went wrong ---'  stopping -> changing -> starting'
 *
 *   going --(harm, or the operator says so)--> ending --(nobody is under way any more)--> stopped | aborted
 *   going --(all are done, all is in sync)---> complete
 * Ending undoes a drain and brings back who is down; it takes down nobody. */
#pragma once

#include <stdint.h>

#include "base/catch_up_core.h"
#include "base/util.h"
#include "stop/return_core.h"

#define ROLL_BROKERS_MAX 256
#define ROLL_UNKNOWN     (-1)

enum roll_phase {
        ROLL_WAITING,
        ROLL_DRAINING,
        ROLL_RESTARTING,
        ROLL_STOPPING,
        ROLL_CHANGING, /* it is down: the command between */
        ROLL_STARTING,
        ROLL_RETURNING,
        ROLL_DONE,
        N_ROLL_PHASES
};

enum roll_state {
        ROLL_GOING,
        ROLL_ENDING,
        ROLL_COMPLETE,
        ROLL_STOPPED, /* at a sign of harm */
        ROLL_ABORTED, /* by the operator */
        N_ROLL_STATES
};

enum roll_job {
        ROLL_JOB_NONE,
        ROLL_JOB_CHECK, /* D10: what would its stop do? */
        ROLL_JOB_DRAIN,
        ROLL_JOB_UNDO, /* cancels a drain that runs, too */
        ROLL_JOB_RESTART,
        ROLL_JOB_STOP,
        ROLL_JOB_CHANGE,
        ROLL_JOB_START,
        N_ROLL_JOBS
};

enum roll_result {
        ROLL_OK,
        ROLL_FAILED,  /* trying again may help */
        ROLL_NOT_YET, /* a check, or a start: waiting helps */
        ROLL_HARM,    /* it must not be tried again */
};

/* What stands in the way, or why the roll ended. */
enum roll_trouble {
        ROLL_NO_TROUBLE,
        ROLL_NO_CONTROLLER,
        ROLL_BROKER_GONE, /* .who is away, and not by this roll */
        ROLL_OTHER_DRAIN, /* .who is being drained, and not by this roll */
        ROLL_OFFLINE,     /* partitions without a leader that the roll does not account for */
        ROLL_UNDER_REPLICATED,
        ROLL_UNSAFE,         /* stopping .who now would do harm */
        ROLL_DRAIN_FAILED,   /* .who could not hand over its leadership */
        ROLL_COMMAND_FAILED, /* on the host of .who */
        ROLL_UNCLEAN_STOP,   /* .who was stopped before it was ready to */
        ROLL_NOT_BACK,       /* .who does not register again */
        ROLL_NOT_RESTARTED,  /* .who is the same process as before */
        ROLL_BEHIND,         /* .who does not get in sync */
        ROLL_INTERRUPTED,
        ROLL_SLOW,         /* the latency of .who is not back to its level before the roll */
        ROLL_LAGGING,      /* a consumer group has not caught up */
        ROLL_PROBE_FAILED, /* the probe cannot write and read, at .who if that is known */
        N_ROLL_TROUBLES
};

struct roll_params { /* durations in milliseconds */
        int32_t max_away;
        bool split;         /* stop, a command between, start; else one restart */
        bool any_restart;   /* whoever restarts a broker's process has done what the roll is for */
        bool takes_turn;    /* one broker among other restarts: only its drain judges the cluster */
        bool degraded;      /* partitions that were under-replicated when it began are none of its business */
        int64_t return_ms;  /* until a host can start its broker; then until that one is registered again */
        int64_t heal_ms;    /* without progress, until what is out of sync is in sync */
        int64_t offline_ms; /* a partition may be without a leader for so long: elections take a moment */
        int64_t pause_ms;   /* after a broker is back, before the next */
        int64_t retry_ms;   /* between two tries of a command */
        int32_t max_attempts; /* of one command */
        int64_t probe_ms;     /* how long the probe may take to pass; 0: there is no probe */
        /* The restart command is systemd's, and the epoch counts only the stops of the slot's holder. */
        bool epoch_needs_slot;
};

struct roll_sight { /* one broker in one look */
        int32_t id;
        bool registered, controller, draining, caught_up;
        bool stepped_down;
        bool has_reregistered;       /* its process has had an earlier registration */
        char fault[24];              /* its health state; empty unless that is a fault */
        int32_t behind;              /* replicas not in sync; ROLL_UNKNOWN */
        int64_t epoch;               /* of its registration: a process may register more than once */
        int64_t life;                /* differs with each process; ROLL_UNKNOWN: it did not say */
        struct return_progress back; /* what it lacks to release the drain slot */
};

struct roll_look {
        bool answered; /* by a controller; else nothing below counts */
        bool outdated; /* if it is a Stepdown controller: see driver/outdated_core.h */
        int32_t under_replicated, offline;
        int32_t reassigning; /* partitions */
        int32_t in_transit;  /* of the under-replicated ones, those that lack only a reassignment's copies */
        int32_t n;
        struct roll_sight brokers[ROLL_BROKERS_MAX]; /* those registered */
};

struct roll_broker {
        int32_t id;
        bool ours; /* to be restarted; else only watched */
        enum roll_phase phase;
        int64_t epoch, life; /* of the process that is to end; ROLL_UNKNOWN */
        int32_t single;      /* partitions that are offline while it is away, and cannot be otherwise */
        bool was_down;       /* when the roll began */
        bool unclean;        /* its stop was */
        bool elsewhere;      /* somebody else restarted it */
        /* not kept on disk */
        bool drained, down; /* by this process */
        bool undrainable;   /* it was not registered when its stop was ordered */
        bool given_up;
        bool displaced;     /* the roll's next broker has taken the drain slot from it */
        int64_t in_sync_ms; /* since when, if it is displaced; 0: it is not in sync */
        bool unchanged;     /* a command did not succeed, and it may come back as it was */
        enum roll_job job;
        int32_t attempts;
        int64_t since_ms, progress_ms, retry_at_ms;
        int32_t behind;
        int64_t settle_left_ms; /* the least so far */
        int64_t backlog_bytes;  /* likewise; 0: not measured */
        struct roll_sight now;  /* as last seen */
};

struct roll {
        struct roll_params params;
        enum roll_state state;
        enum roll_trouble trouble; /* present trouble, and for how long; once it ends: why */
        int32_t who;               /* the broker it concerns; ROLL_UNKNOWN */
        int32_t count;             /* partitions it concerns */
        int64_t trouble_ms;        /* since when, or since when it has become less */
        bool answered, quiet;      /* the last look was; and nothing was wrong in it with nobody under way */
        int64_t calm_ms;           /* since when nothing has been wrong and nobody under way */
        int32_t baseline;          /* partitions under-replicated when it began, with params.degraded */
        int32_t inherited;         /* brokers under way when it was taken up: max_away may be less by now */
        bool is_forced;            /* see roll_force(); not kept on disk */
        bool probed;               /* the probe has passed since the last restart */
        int64_t probe_since_ms;    /* since when the roll awaits it */
        bool settle_known;         /* a holder of the slot has returned, and has shown settle_ms */
        int64_t settle_ms;
        int32_t reassigning; /* as in the last look that a controller responded to */
        int64_t copied_ms;   /* when that number, or a backlog, last fell */
        int32_t n;
        struct roll_broker brokers[ROLL_BROKERS_MAX]; /* in the order in which they are taken */
};

struct roll_order {
        enum roll_job job;
        int32_t id;
};

/* A roll of @ids; all others in @look are watched. -EINVAL: an id twice, -E2BIG. */
int roll_begin(struct roll *r, const struct roll_params *params, const int32_t *ids, int32_t n,
               const struct roll_look *look, int64_t now_ms) must_check;
/* After roll_begin(): broker @id is down or leaving, so it needs only ROLL_JOB_START, and no turn. */
void roll_await(struct roll *r, int32_t id, int64_t now_ms);
/* Broker @id has been started but keeps failing, so the roll ends without waiting for it. */
void roll_on_lost(struct roll *r, int32_t id, int64_t now_ms);
/* Take up a roll whose params and brokers were read from a file. */
void roll_resume(struct roll *r, int64_t now_ms);
/* What is to be done now; false: nothing, until the next look. Call again until it says so. @look must have
 * been begun after the last result was reported. */
bool roll_next(struct roll *r, const struct roll_look *look, int64_t now_ms, struct roll_order *ret);
void roll_on_result(struct roll *r, int32_t id, enum roll_job job, enum roll_result result, int64_t now_ms);
/* Broker @id takes the drain slot from the brokers that are away, so the roll must time their settling. */
void roll_on_slot_taken(struct roll *r, int32_t id);
/* The catch-up of broker @id, for which the roll waits. A backlog that is smaller than ever is progress. */
void roll_on_backlog(struct roll *r, int32_t id, const struct catch_up_forecast *f, int64_t now_ms);
/* With params.takes_turn: the broker whose stop is not over yet, unless the roll is ending; or NULL. */
const struct roll_broker *roll_find_forceable(const struct roll *r);
/* An operator has forced that stop. ROLL_JOB_RESTART then replaces its drain, which the shell abandons. */
void roll_force(struct roll *r);
/* End it: by the operator, or for what a back end has seen. */
void roll_end(struct roll *r, enum roll_trouble why, int32_t who, int64_t now_ms);
/* With a probe, the first stop, each stop after a restart, and the end of the roll wait until it passes. */
bool roll_awaits_probe(const struct roll *r);
/* The probe's result while it is awaited. A @trouble ends the roll once params.probe_ms have passed. */
void roll_on_probe(struct roll *r, enum roll_trouble trouble, int32_t who, int64_t now_ms);
void roll_check(const struct roll *r);

/* The partitions that have fewer replicas in sync than they would have without any reassignment. */
static inline int32_t roll_count_degraded(const struct roll_look *look)
{
        return look->under_replicated - look->in_transit;
}

static inline bool roll_is_over(const struct roll *r)
{
        return r->state >= ROLL_COMPLETE;
}
struct roll_broker *roll_find(struct roll *r, int32_t id); /* NULL */
bool roll_is_away(const struct roll_broker *b);            /* between its drain and being in sync again */
const char *roll_phase_name(enum roll_phase p);
int roll_phase_parse(const char *name, enum roll_phase *ret) must_check; /* -EINVAL */
const char *roll_state_name(enum roll_state s);
int roll_state_parse(const char *name, enum roll_state *ret) must_check;
const char *roll_trouble_name(enum roll_trouble t);
int roll_trouble_parse(const char *name, enum roll_trouble *ret) must_check;
