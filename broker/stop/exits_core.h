/* The exits: the evidence with which a stop leaves its wait although it is not known to be safe. Without one,
 * only an operator, a deadline or the gate's failure policy ends the wait. Pure; any thread.
 *
 * The Kafka driver, the stop hook and the stand-alone gate each describe what they see in an observation, and
 * exit_judge() decides for all of them. A wrong wait costs one command and a wrong exit costs an outage, so
 * every doubt closes the exit. docs/reference/causes.md lists the rows, and a test compares the two. */
#pragma once

#include "base/reason.h"
#include "stop/causes.h"
#include "stop/evidence_core.h"

/* The names are released, as the member `wait_exit`. */
enum wait_exit {
        EXIT_NONE,
        /* The node serves no client. */
        EXIT_HUNG,
        EXIT_DEAD,
        EXIT_OUTSIDE_CLUSTER,
        /* A restart would repair the node. */
        EXIT_ISOLATED,
        EXIT_NOT_SERVING, /* only in stored records */
        EXIT_CYCLE,
        EXIT_EXPIRED,
        /* The stop is safe, and lacks only the drain slot. */
        EXIT_SLOTLESS_TURN,
        N_EXITS
};

/* A zeroed observation points to no exit. */
struct exit_observation {
        enum wait_exit exit; /* to which the evidence points */
        /* Kafka's other nodes, or the node's own host or kubelet, confirm the evidence. */
        bool has_witness;
        /* The peers report the node in sync, nothing shows that one of its partitions rejects writes, and the
         * exit may make one unwritable. */
        bool starts_outage;
        bool does_harm;        /* the fault harms clients now */
        bool is_renewed;       /* the key store on the node's disk is valid */
        bool risks_records;    /* only this node is known to have all records of a partition */
        bool follows_absentee; /* another node has left, and has not returned */
};

/* What one observer remembers of one node. It begins as {0}. */
struct exit_watch {
        struct exit_observation last;
        struct evidence evidence; /* since when the observations have proven the exit */
        struct evidence pointer; /* since when observations have pointed to the exit, with or without proof */
};

/* How long a missing response is awaited. */
struct wait_budgets {
        int64_t no_controller_ms, silent_ms;
};

/* The stop, and its caller's settings. */
struct exit_terms {
        struct wait_budgets budgets;
        bool only_dead; /* wait.exits is dead */
        bool is_gate;   /* the caller is the stand-alone gate */
        bool restarts;  /* the node starts again */
        /* The caller cannot refrain from the stop, and nothing ahead of it has made progress. */
        bool is_stalled;
};

/* The first condition that an observation fails, in the order in which they are tested. */
enum exit_finding {
        FINDING_NO_EVIDENCE,
        FINDING_TURNED_OFF,
        FINDING_NO_WITNESS,
        FINDING_STARTS_OUTAGE,
        FINDING_NO_HARM,
        FINDING_NOT_RENEWED,
        FINDING_FOLLOWS_ABSENTEE,
        FINDING_TOO_EARLY,
        FINDING_RISKS_RECORDS,
        FINDING_NO_RESTART,
        FINDING_OPEN, /* every condition holds, so the stop goes ahead */
        N_EXIT_FINDINGS
};

/* Records an observation. Those without evidence must be recorded too. */
void exit_note(struct exit_watch *w, const struct exit_observation *seen, int64_t now_ms);
/* Judges the exit `last.exit`. */
enum exit_finding exit_judge(const struct exit_watch *w, const struct exit_terms *terms, int64_t now_ms);
/* Why the stop still waits despite the evidence for `last.exit`. Empty unless the evidence has lasted long
 * enough and another condition forbids the exit. */
void exit_explain(const struct exit_watch *w, const struct exit_terms *terms, int64_t now_ms,
                  struct reason *ret);

/* The name and the text are NULL for EXIT_NONE. The text states the evidence. */
const char *exit_name(enum wait_exit exit);
const char *exit_text(enum wait_exit exit);
/* EXIT_NONE if @name is missing or unknown. */
enum wait_exit exit_parse(const char *name);
/* Whether committed records close @exit. */
bool exit_heeds_records(enum wait_exit exit);

/* The cause by which a ruling reports @exit. CAUSE_NONE: its caller takes it without a ruling. */
enum stop_cause exit_cause(enum wait_exit exit);
/* The exit that @cause reports, or EXIT_NONE. */
enum wait_exit exit_of_cause(enum stop_cause cause);
static inline bool stop_cause_is_exit(enum stop_cause cause)
{
        return exit_of_cause(cause) != EXIT_NONE;
}

/* Whether a stop that takes @exit no longer waits for @cause. */
bool exit_excuses(enum wait_exit exit, enum stop_cause cause);
