/* What a replica may be used for, given the conditions that it and its broker are in. Pure.
 *
 * standing_core.c has one row per condition and one column per use. A condition permits a use, rules it out,
 * or is a reservation: the replica is used only if the caller has no better one, or needs them all. Whether
 * it has the records, as a member of the ISR does, is the caller's question. */
#pragma once

#include <stdbool.h>

/* Bits of a set. */
enum replica_condition {
        IS_UNHEARD = 1 << 0, /* its broker owes the controller a response */
        IS_DEMOTED = 1 << 1,
        IS_LEAVING = 1 << 2, /* a finishing reassignment removes it */
        IS_SICK = 1 << 3,    /* its log is damaged, or its broker has stepped down */
        IS_BOUNCED = 1 << 4, /* its broker has registered again since it was last in sync */
        IS_DRAINING = 1 << 5,
        IS_RELEASED = 1 << 6, /* it drains, and its stop no longer waits for a verdict */
        IS_STOPPING = 1 << 7, /* with the whole cluster */
        IS_OFFLINE = 1 << 8,  /* its broker is not registered, or its log directory has failed */
        IS_UNASSIGNED = 1 << 9,
};

enum replica_use {
        USE_LEADS_NEW,  /* it is in the first ISR of a partition, and may be its first leader */
        USE_LEADS,      /* it replaces a leader that has failed */
        USE_TAKES_OVER, /* in a planned change, from the leader or from a replica that is removed */
        USE_JOINS_ISR,
        USE_GETS_REPLICAS,
        USE_REGAINS_LEADERS,
        USE_IS_ADVERTISED, /* Metadata does not list it as an offline replica */
        N_REPLICA_USES
};

/* Whether none of @conditions rules @use out, and each reservation among them is in @tolerated. */
bool standing_allows(unsigned conditions, enum replica_use use, unsigned tolerated);
