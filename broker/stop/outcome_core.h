/* Whether a stop was protected. Pure; any thread.
 *
 * Every account of a stop takes its gap from stop_outcome_of(): the hook's record, the broker's record of a
 * SIGTERM, the controller's history, both eviction gates and the roll. They differ only in the evidence that
 * they have. A stop that is unprotected stays so if its ending, its ruling or a count becomes unknown. */
#pragma once

#include "stop/proof_core.h"
#include "stop/ruling_core.h"

enum stop_ending {
        ENDING_UNKNOWN,   /* no drain is known to have preceded the stop */
        ENDING_PENDING,   /* the drain has not ended, so the outcome is what is known so far */
        ENDING_COMPLETED, /* the leaders have moved, or the cluster will move them on SIGTERM */
        ENDING_FAILED,    /* the drain has expired, or was rejected, skipped or undone */
        ENDING_DIED,      /* the process has exited during its drain */
        ENDING_OFFLINE,   /* the cluster does not list the process */
        ENDING_SHUTDOWN,  /* the whole cluster stops */
        N_STOP_ENDINGS
};

/* Zeroed evidence proves nothing, and the outcome is GAP_UNCHECKED. */
struct stop_evidence {
        enum stop_ending ending;
        struct ruling ruling;    /* the last one for this process */
        enum stop_gap obstacle;  /* what a failed drain could not obtain, if that is known */
        enum stop_gap recorded;  /* by an earlier account of the same stop */
        struct stop_proof proof; /* what the process itself has reported */
        /* The cluster's last counts. `leaders` and `records_at_risk` may be PROOF_UNKNOWN. */
        int64_t leaders, records_at_risk, forced_moves;
        bool keeps_running; /* no stop follows the drain, so the remaining leaders still serve */
};

struct stop_outcome {
        enum stop_gap gap;       /* GAP_NONE: the stop is protected */
        int64_t records_at_risk; /* or PROOF_UNKNOWN */
        /* Two ways to lose records, which a greater gap can hide. */
        bool has_forced_leaders; /* a successor has taken over without proof that it had caught up */
        bool leaves_leaders;     /* the broker may still have led partitions when it went down */
};

struct stop_outcome stop_outcome_of(const struct stop_evidence *e);
