/* What a driver reports of a request to start, poll or undo a drain. The state machine and the gates decide
 * on it. These are plain values that may be copied. Pure; any thread.
 *
 * A count that a verdict rests on is DRAIN_UNKNOWN until a driver sets it. Zeroed, a reply proves nothing. */
#pragma once

#include "stop/queue_core.h"
#include "stop/request_core.h"
#include "stop/ruling_core.h"

enum response_kind {
        RESPONSE_NONE,        /* nothing has arrived, or bytes that are invalid */
        RESPONSE_OK,          /* of a drain: `state` and the counts are set */
        RESPONSE_UNAVAILABLE, /* another endpoint, or a later attempt, may succeed */
        RESPONSE_UNEXPECTED,  /* a rejection that the protocol does not define, as from a proxy */
        RESPONSE_INVALID,
        RESPONSE_UNAUTHENTICATED,
        RESPONSE_DENIED, /* for the client's rights, or by a ruling */
        RESPONSE_UNKNOWN_NODE,
        RESPONSE_STALE,  /* the broker epoch that the request names is over */
        RESPONSE_UNDONE, /* the drain that it names is over */
        RESPONSE_BUSY,   /* another client is changing the drain */
        RESPONSE_WAIT,   /* for the cause in the ruling; without one, the controller sheds load */
        N_RESPONSE_KINDS
};

/* What the controller calls the state of a drain. */
enum controller_drain_state {
        CONTROLLER_NONE, /* it knows of no drain for the broker */
        CONTROLLER_DRAINING,
        CONTROLLER_DRAINED,
        CONTROLLER_INCOMPLETE, /* nothing more can be moved at present */
        CONTROLLER_STALE,
        CONTROLLER_CANCELLED,
        CONTROLLER_WAITING,      /* it has asked, another broker holds the slot */
        CONTROLLER_CLUSTER_STOP, /* all brokers stop: nothing is moved, nobody waits */
        CONTROLLER_CLEARED,      /* it holds the slot and can stop safely; SIGTERM moves its leaders */
        N_CONTROLLER_DRAIN_STATES
};

/* Who holds the cluster's drain slot. */
struct slot_info {
        bool held;
        enum stop_intent intent;
        int32_t broker;
        int64_t epoch, since_ms, expires_ms; /* wall clock */
        char drain_id[DRAIN_TEXT_MAX], state[32];
};

/* Leader changes that did not wait for their successor. Only Stepdown's controller reports them. */
struct forced_report {
        bool reported;
        int64_t count;
        int64_t records_at_risk; /* DRAIN_UNKNOWN if an old leader did not say */
};

struct record_count {
        bool known;
        bool is_limit; /* the stop has its verdict, and loses no more than these */
        int64_t n;
};

struct drain_reply {
        enum response_kind kind;
        bool zookeeper_down; /* the cause of a failure; after a success, the counts are from memory */
        bool has_replicas; /* with RESPONSE_UNKNOWN_NODE: it is an offline broker of Apache Kafka with data */
        struct ruling ruling; /* for a stop now */
        struct queue_report queue;
        /* Apache Kafka counts no abandoned records, so its driver reports what stands in for them. */
        struct proof_event proof;
        struct record_count unreplicated; /* records that no successor has yet */

        /* With RESPONSE_OK, and if drain_reply_waits(). */
        struct slot_info slot;
        int32_t remaining;     /* leaders */
        int32_t blocked_total; /* leaders that cannot move, or the partitions that an unsafe stop waits for */

        /* With RESPONSE_OK. */
        enum controller_drain_state state;
        char drain_id[DRAIN_TEXT_MAX]; /* it may be that of another client's drain of this broker */
        int32_t broker, controller;    /* controller: -1 if not reported */
        int64_t epoch, generation;     /* of the broker and of the controller */
        int64_t first_epoch;           /* of a process that has registered again; otherwise 0 */
        int32_t moved, rf1_led;
        int32_t isr_needed; /* followed partitions that are below min.insync.replicas without the broker */
        struct forced_report forced;
};

enum progress_measure {
        PROGRESS_POSITION, /* in the queue */
        PROGRESS_STAGES,   /* that the holder has yet to pass: draining, down, returning */
        PROGRESS_UNSAFE,   /* partitions that make the stop unsafe */
        /* Of the broker that the stop waits for. */
        PROGRESS_LEADERS,
        PROGRESS_BACKLOG,
        PROGRESS_SETTLING,
        N_PROGRESS_MEASURES
};

/* One observation, or the best ones so far. 0 stands for what was not observed. */
struct progress {
        int64_t turn;    /* identifies the holder's grant */
        int32_t awaited; /* the ID of the broker that the stop waits for, plus 1 */
        int64_t left[N_PROGRESS_MEASURES];
};

/* A reply in which everything else is unknown. */
struct drain_reply drain_reply_of(enum response_kind kind);
/* Gives a successful reply without a ruling the one that its counts imply. @loses_writes: the stop is known
 * to make a topic unwritable. */
void drain_reply_derive_ruling(struct drain_reply *r, bool loses_writes);

/* Whether the cluster has ruled that the stop waits: for either reason, for its turn, or until it is safe. */
bool drain_reply_waits(const struct drain_reply *r);
bool drain_reply_waits_for_slot(const struct drain_reply *r);
bool drain_reply_waits_for_safety(const struct drain_reply *r);
/* What is ahead of a stop for which drain_reply_waits(), so that its progress can extend the wait. */
struct progress drain_reply_progress(const struct drain_reply *r);

/* Whether the cluster rejects a request for its form or its credentials, so that a retry does not help. */
bool response_is_rejection(enum response_kind kind);
const char *controller_state_name(enum controller_drain_state state);
