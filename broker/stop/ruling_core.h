/* Whether a broker may stop: facts and a policy give a ruling. Pure; any thread.
 *
 * Stepdown's controller and the drivers gather the facts. A stop acts on the ruling by taking the drain slot,
 * and a check or a dry run only reports it. Callers may differ only by a member of struct stop_policy. How
 * long a stop obeys a ruling to wait is the concern of its client. */
#pragma once

#include "base/util.h"
#include "stop/exits_core.h"

struct stop_facts {
        enum stop_wait cure[N_STOP_CAUSES]; /* what ends each cause; STOP_WAIT_NOTHING: it does not hold */
        bool prolongs_outage; /* partitions that are unwritable already may need this broker to recover */
};

enum single_replica_policy { SINGLE_IGNORE, SINGLE_WAIT, SINGLE_REFUSE };

/* A zeroed policy is that of a stop with default settings. */
struct stop_policy {
        bool forced;          /* only a holder of the slot delays the stop */
        bool ignores_holders; /* the caller takes the slot from its holders, or waits for them in a later step
                               */
        bool strict;          /* reject a stop that has too few replicas ever to be safe */
        enum single_replica_policy single;
        /* `stepdown check` tells a script whether to retry. It rejects whatever needs an operator, counts an
         * outage that exists already, and disregards leaders that are returning. */
        bool advisory;
        bool one_copy_counts;
};

/* A ruling that was never given is zero, and permits nothing. */
enum ruling_decision { RULING_NONE, RULING_GO, RULING_WAIT, RULING_REJECT, N_RULING_DECISIONS };

struct ruling {
        enum ruling_decision decision;
        enum stop_cause cause;
        enum stop_gap gap; /* if the broker stops now, whatever the decision */
};

struct ruling stop_ruling(const struct stop_facts *facts, struct stop_policy policy);
/* What becomes known of a stop only after its ruling, and changes no decision. */
struct late_facts {
        bool lacks_slot;    /* the stop goes ahead although the drain slot does not record its turn */
        bool risks_records; /* a follower that may be elected is not known to have all records */
        bool lacks_check;   /* a replica on which the stop relies could not be checked */
};
/* Adds the gaps of @facts to @ruling. */
struct ruling ruling_amend(struct ruling ruling, struct late_facts facts);
/* The ruling behind a refusal whose error code says that the stop waits @for_slot, or else until it is safe.
 * The controller may have @reported none, and it rules without the request's `replace`. */
struct ruling ruling_of_refusal(struct ruling reported, bool for_slot);
/* The member `safe` of a check: nothing but its turn keeps the broker from stopping. */
bool stop_is_harmless(const struct stop_facts *facts);
/* The member `waits_for_slot` of a check. */
bool stop_waits_for_slot(const struct stop_facts *facts);

/* --- stopping beside the holders of the slot --- */

struct join_facts {
        bool leaving;       /* the broker is about to go away, with or without the slot */
        bool same_rack;     /* the broker is in the rack of the holders */
        bool overtakes;     /* see queue_overtakes() */
        bool host_has_turn; /* one of the holders goes down with the broker's host */
        bool shares_host;   /* see host_stop_is_shared() */
        int32_t holders, max_holders;
};

/* Whether a broker may join the holders, provided that its stop is safe with all of them gone. */
bool ruling_may_join(const struct join_facts *facts);

/* --- a shutdown of the whole cluster that was not declared --- */

#define SHUTDOWN_WINDOW_MS 10000

struct shutdown_node {
        bool serves; /* it is an online broker */
        bool has_replicas;
        bool expected_back; /* it holds the slot, and has not requested to stay down */
        bool stops;         /* it has requested a stop with STOP_INTENT_STOP */
        int64_t asked_ms;
};

/* A tally begins as {0}, and shutdown_add() adds every node to it. */
struct shutdown_tally {
        int32_t stopping, staying, missing;
        int64_t first_ms, last_ms;
};

enum shutdown_finding {
        SHUTDOWN_NONE,
        SHUTDOWN_POSSIBLE, /* no broker means to keep running: stops wait, but not without a limit */
        SHUTDOWN_DETECTED, /* no stop waits */
};

void shutdown_add(struct shutdown_tally *tally, const struct shutdown_node *node);
enum shutdown_finding shutdown_judge(const struct shutdown_tally *tally);
