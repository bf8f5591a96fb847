/* The drain of one broker as a pure state machine: (state, event, now) -> (state, effects).
 *
 * No clock, socket, file, thread or randomness inside: the shell (drain_run.h) performs the effects and feeds
 * what came of them back as events, with the time and a random number. Not thread-safe.
 *
 * What holds at all times (drain_check() asserts it):
 *   - `drained` is entered only on positive evidence: the controller and the broker itself both said 0 in one
 *     round of polls, and said so again in the next one with no move in between (unknown is never zero);
 *   - one budget bounds the whole of it, one shorter budget bounds being without a controller;
 *     struct stop_terms says when they are extended;
 *   - every known endpoint is tried before a sleep.
 *
 *          START                 PUT accepted             both views are 0
 *   idle --------> requesting ----------------> draining <-----------------> confirming --> drained
 *   or ended            ^  controller forgot us    |       some view is not        |
 *                       '--------------------------+-------------------------------'
 *   any of these:  deadline       -> incomplete
 *                  no controller  -> no_controller, or incomplete when ZooKeeper is known to be the cause
 *                  rejection      -> incomplete; a hook retries until its deadline
 *                  its epoch is over -> stale     it is not registered -> unknown_broker
 *                  broker exited  -> broker_gone
 *                  it is of another host -> incomplete; a hook waits for the right configuration
 *                  UNDO           -> undoing --> aborted   (also from idle and from the ended states),
 *                                    or unknown_broker
 *                  cluster stop   -> cluster_stop          (nothing is moved, nobody waits)
 *                  the driver clears the stop -> cleared   (the broker moves its leaders on SIGTERM)
 *                  a failure of a caller that may withdraw -> undoing --> that failure
 *   requesting -- another broker holds the slot --------> waiting_for_slot -----.
 *       '-------- stopping it is not safe yet ----------> waiting_for_in_sync --+- granted --> draining
 *   drained, incomplete: the broker stays masked while its lease of the slot is renewed; once the controller
 *                  keeps it no longer, it may lead again -> lost
 */
#pragma once

#include <stdint.h>

#include "base/contact.h"
#include "base/util.h"
#include "stop/plan_core.h"
#include "stop/reply_core.h"

enum drain_phase {
        DRAIN_IDLE,
        DRAIN_REQUESTING,
        DRAIN_WAITING,
        DRAIN_WAITING_SAFE, /* stopping the broker is not safe yet */
        DRAIN_DRAINING,
        DRAIN_CONFIRMING,
        DRAIN_UNDOING,
        DRAIN_DRAINED,
        DRAIN_INCOMPLETE,
        DRAIN_NO_CONTROLLER,
        DRAIN_STALE,
        DRAIN_UNKNOWN_BROKER,
        DRAIN_BROKER_GONE,
        DRAIN_ABORTED,
        DRAIN_SKIPPED,
        DRAIN_CLUSTER_STOP,
        DRAIN_LOST,
        DRAIN_CLEARED,
        N_DRAIN_PHASES
};

/* Why the drain stands where it does: the reason of its verdict, or of its present trouble. */
enum drain_why {
        DRAIN_WHY_NONE,
        DRAIN_WHY_DEADLINE,
        DRAIN_WHY_NO_CONTROLLER,
        DRAIN_WHY_ZOOKEEPER,
        DRAIN_WHY_REFUSED,
        DRAIN_WHY_BUSY,
        DRAIN_WHY_BROKER_SILENT,
        DRAIN_WHY_DISAGREE,
        DRAIN_WHY_CANCELLED,
        DRAIN_WHY_UNDONE,
        DRAIN_WHY_UNDO_FAILED,
        DRAIN_WHY_TERMINATED,
        DRAIN_WHY_SLOT,
        DRAIN_WHY_UNSAFE,
        DRAIN_WHY_SINGLE,
        DRAIN_WHY_SLOT_LOST,
        DRAIN_WHY_WRONG_HOST,
        N_DRAIN_WHYS
};

/* DRAIN_CALL_LOOK reads the broker's state at the controller, and never takes the slot. */
enum drain_call { DRAIN_CALL_NONE, DRAIN_CALL_PUT, DRAIN_CALL_GET, DRAIN_CALL_DELETE, DRAIN_CALL_LOOK };

/* What the node's own host says after a request to the node has failed. */
enum host_finding {
        HOST_FINDS_NOTHING,
        HOST_FINDS_NO_LISTENER, /* the node does not listen at another address either */
        HOST_FINDS_FROZEN,      /* its process has read nothing since the previous request */
};

/* How a request to the node itself has failed. Zeroed, it proves nothing. */
struct node_probe {
        enum contact contact; /* CONTACT_EXPIRED only on the inter-broker listener */
        enum host_finding host;
        /* Kafka reports that the node is neither a registered broker nor a voter of a quorum that a broker
         * uses. */
        bool is_outside;
        bool is_renewed; /* with CONTACT_EXPIRED: its key store has a valid certificate */
        /* Likewise: a peer is down, and the others present valid certificates. */
        bool has_unrelated_absentee;
};

enum drain_event_type {
        DRAIN_EV_START,         /* after drain_prepare() */
        DRAIN_EV_TICK,          /* the time asked for in effects.wake_ms has come */
        DRAIN_EV_REPLY,         /* .reply, also if the call has failed */
        DRAIN_EV_BROKER_ANSWER, /* .broker */
        DRAIN_EV_BROKER_FAILED,
        DRAIN_EV_WRONG_HOST,  /* whom it drains is not the broker that is being stopped */
        DRAIN_EV_BROKER_GONE, /* its process has ended */
        DRAIN_EV_UNDO,        /* of the broker's drain, whichever client has requested it */
        DRAIN_EV_UNDO_OWN,    /* only of a drain that has the requester of `request` */
        DRAIN_EV_WITHDRAW,    /* the caller has been interrupted; ignored unless it may withdraw */
        DRAIN_EV_LOST,        /* the controller keeps an ended drain no longer: the broker may lead again */
        N_DRAIN_EVENTS
};

struct drain_event {
        enum drain_event_type type;
        uint32_t random;    /* fresh with every event */
        int endpoint;       /* index of the endpoint that has replied; -1: the one that was asked */
        bool lost_ensemble; /* ZooKeeper has no majority until this host, whose server has stopped, is back */
        bool with_neighbours; /* the ruling covers other nodes, whose host goes down with the broker */
        bool in_shutdown; /* DRAIN_EV_START: this sidecar has declared one, and the cluster has not ended it
                           */
        struct drain_reply reply;
        struct progress ahead;    /* if drain_reply_waits() */
        struct proof_event proof; /* with the broker's response or failure */
        struct node_probe probe;  /* with DRAIN_EV_BROKER_FAILED */
        struct {                  /* the broker's own view */
                int64_t epoch;
                int64_t process_ms;      /* when its process started; 0: not reported */
                int32_t leaders, single; /* single: led with one replica, not among the others */
                bool zookeeper_down;
        } broker;
};

struct drain_effects {
        enum drain_call call;  /* start this call at drain.endpoint */
        bool ask_broker;       /* ask the broker itself */
        bool cancel_calls;     /* first abandon what is in flight */
        int64_t wake_ms;       /* deliver DRAIN_EV_TICK then; DRAIN_NEVER: not at all */
        enum drain_phase from; /* the state before the event; differs from drain.state after a change */
};

struct stop_machine {
        struct stop_request request; /* with what other callers have added */
        struct drain_params params;
        enum drain_phase state;
        enum drain_why why;

        int64_t started_ms, ended_ms;
        int64_t deadline_ms; /* absolute; of the undo while undoing */
        int64_t progress_ms; /* a partition, or something ahead of the drain, moved last */
        int64_t contact_ms;  /* a controller with a quorum answered last */
        int64_t silent_ms;   /* since when the controller's 0 lacks the broker's own; DRAIN_NEVER: it does not
                              */
        int64_t next_ms;     /* next round; DRAIN_NEVER while calls are in flight */
        int64_t backoff_ms;  /* last sleep of the decorrelated jitter, 0: none since the last answer */

        int n_endpoints, endpoint, tried;
        enum drain_call call; /* in flight, DRAIN_CALL_NONE: none */
        bool broker_asked;    /* in flight */
        bool broker_silent;   /* it did not answer when it was asked last */
        bool ask_anew;        /* the next round asks for the drain again: what is asked for has changed */
        bool zookeeper_down;  /* as last heard */
        enum response_kind refusal; /* the last one */
        int failures;               /* controller calls that failed since the last answer */

        int64_t epoch;
        int64_t process_ms; /* start time of the process that was seen in that epoch; 0: unknown */
        int64_t generation; /* of the controller that accepted the drain */
        int64_t zero_ms; /* since when it leads nothing while the controller is still at work; or DRAIN_NEVER
                          */
        enum controller_drain_state controller_state;
        int32_t initial; /* `remaining` when the controller took the drain up; DRAIN_UNKNOWN: none has */
        int32_t remaining, moved, rf1_led, blocked; /* as last heard from the controller */
        bool is_needed;                         /* likewise: the stop has become unsafe, and waiting helps */
        int32_t leaders, own_single;            /* as last heard from the broker */
        int32_t round_remaining, round_leaders; /* as heard in this round */
        int32_t confirm_moved;                  /* `moved` when confirming began */

        struct ruling ruling; /* of the last response; zeroed after a failure */
        struct stop_proof proof;
        struct progress ahead;
        int64_t platform_ms;     /* the platform's limit, absolute; or DRAIN_NEVER */
        struct node_probe probe; /* of the last request that failed */
        struct exit_watch watch;
        enum wait_exit exit; /* its own, by which it has ended */
        bool is_misplaced;   /* the configuration names another host's broker, so nothing is requested */
        bool lost_ensemble;  /* as last reported; see struct drain_event */
        bool is_disowned;    /* the controller does not know the broker, although that responds */
        enum drain_phase declined; /* the verdict that follows the undo; DRAIN_IDLE: it is an ordinary undo */
        bool undoes_only_own;      /* the undo spares a drain that another client has requested */
        bool far_back;             /* in a long queue */
        bool all_stopping;         /* as last reported: no broker means to keep running */
        bool hurried;              /* the deadline has overruled a wait */
};

/* An idle drain can already be undone, for which it needs @params. */
void stop_machine_init(struct stop_machine *d, const struct drain_params *params, int n_endpoints);
/* Endpoints may be learnt while the drain goes on; the number only grows. */
void drain_set_endpoints(struct stop_machine *d, int n_endpoints);
/* Whom the next drain asks first: the controller, as far as known. Not while one is active. */
void drain_prefer_endpoint(struct stop_machine *d, int endpoint);
/* A drain is asked for while one is being undone: it comes after the undo, which then does not wait for the
 * next controller any more. DRAIN_EV_TICK is due now. */
void drain_hurry_undo(struct stop_machine *d, int64_t now_ms);
void drain_handle(struct stop_machine *d, const struct drain_event *ev, int64_t now_ms,
                  struct drain_effects *ret);
/* Assert every invariant named above. */
void drain_check(const struct stop_machine *d);

bool drain_phase_is_active(enum drain_phase s); /* neither idle nor ended */
bool drain_phase_is_ended(enum drain_phase s);
bool drain_phase_is_waiting(enum drain_phase s); /* for the slot, or until stopping is safe */
bool drain_phase_is_failure(
        enum drain_phase s); /* a verdict after which a caller that may withdraw does so */
bool drain_phase_may_follow(enum drain_phase from, enum drain_phase to);
const char *drain_phase_name(enum drain_phase s);
int drain_phase_parse(const char *name, enum drain_phase *ret) must_check; /* -EINVAL */
/* Exit status of a command that waited for the drain; 75 for states that have not ended. */
int drain_phase_exit_status(enum drain_phase s);
const char *drain_why_name(enum drain_why w); /* "" for none */
const char *drain_why_text(enum drain_why w); /* for people */
/* The exit by which the drain has ended: its own, or that of its ruling. */
enum wait_exit drain_exit(const struct stop_machine *d);

bool drain_is_stalled(const struct stop_machine *d, int64_t now_ms);
/* May the stop timer be extended? Only while active, the deadline ahead, and a controller with a quorum
 * has answered within its budget. */
bool drain_may_extend(const struct stop_machine *d, int64_t now_ms);
/* Partitions a second since the drain began, in thousandths; 0 when unknown. */
int64_t drain_rate_milli(const struct stop_machine *d, int64_t now_ms);
