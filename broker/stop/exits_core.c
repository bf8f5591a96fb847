#include "stop/exits_core.h"

#include <assert.h>
#include <string.h>

#define DEAD_MS    5000  /* outlasts the reconfiguration of a listener */
#define EXPIRED_MS 10000 /* lets the driver find out whether committed records depend on the broker */

enum kind { SERVES_NOBODY, CURES, LACKS_SLOT };
enum patience { BRIEF, CERTIFICATE, SILENT_BUDGET, CONTROLLER_BUDGET };
enum excuse { EVERYTHING, REPLICAS, SLOT };

static const struct row {
        const char *name;
        enum kind kind;
        enum patience on_host, in_gate; /* how long the evidence must last */
        enum excuse excuses;
        enum stop_cause cause; /* which also has the gap */
        const char *text;
} rows[N_EXITS] = {
        [EXIT_HUNG] = {"hung", SERVES_NOBODY, SILENT_BUDGET, SILENT_BUDGET, EVERYTHING, CAUSE_NONE,
                       "the node does not respond"},
        [EXIT_DEAD] = {"dead", SERVES_NOBODY, BRIEF, BRIEF, EVERYTHING, CAUSE_NONE,
                       "nothing listens at the node's address"},
        [EXIT_OUTSIDE_CLUSTER] = {"outside_cluster", SERVES_NOBODY, CONTROLLER_BUDGET, SILENT_BUDGET,
                                  EVERYTHING, CAUSE_NONE, "the node is not part of a working cluster"},
        /* Everything that an isolated broker reports is outdated, and nothing that it waits for can reach it.
         */
        [EXIT_ISOLATED] = {"isolated", CURES, SILENT_BUDGET, SILENT_BUDGET, EVERYTHING, CAUSE_ISOLATED,
                           "neither a controller nor another broker responds"},
        /* The slot and the quorum still apply to not_serving and cycle, so one broker stops, and the others
           are judged again. */
        [EXIT_NOT_SERVING] = {"not_serving", CURES, SILENT_BUDGET, SILENT_BUDGET, REPLICAS, CAUSE_NOT_SERVING,
                              "the broker no longer replicates the partitions that it leads"},
        [EXIT_CYCLE] = {"cycle", CURES, SILENT_BUDGET, SILENT_BUDGET, REPLICAS, CAUSE_CYCLE,
                        "brokers that each need a restart depend on each other"},
        [EXIT_EXPIRED] = {"expired", CURES, CERTIFICATE, CERTIFICATE, EVERYTHING, CAUSE_NONE,
                          "the node's inter-broker or controller certificate has expired"},
        [EXIT_SLOTLESS_TURN] = {"slotless_turn", LACKS_SLOT, SILENT_BUDGET, SILENT_BUDGET, SLOT,
                                CAUSE_SLOTLESS_TURN, "the drain slot is missing"},
};

/* Whether the observation proves what its row claims. */
static enum exit_finding judge_proof(const struct exit_observation *o)
{
        if (o->exit == EXIT_NONE)
                return FINDING_NO_EVIDENCE;
        /* A proxy, a connection limit or a wrong address blinds the observers of all nodes alike. */
        if (!o->has_witness)
                return FINDING_NO_WITNESS;
        /* The peers contradict the evidence, and the exit would itself cause the outage. */
        if (o->starts_outage)
                return FINDING_STARTS_OUTAGE;
        return FINDING_OPEN;
}

void exit_note(struct exit_watch *w, const struct exit_observation *seen, int64_t now_ms)
{
        assert(seen->exit < N_EXITS);
        w->last = *seen;
        evidence_note(&w->pointer, (int)seen->exit, now_ms);
        evidence_note(&w->evidence, judge_proof(seen) == FINDING_OPEN ? (int)seen->exit : EXIT_NONE, now_ms);
}

static int64_t patience_ms(const struct row *row, const struct exit_terms *t)
{
        switch (t->is_gate ? row->in_gate : row->on_host) {
        case BRIEF:
                return DEAD_MS;
        case CERTIFICATE:
                return EXPIRED_MS;
        case SILENT_BUDGET:
                return t->budgets.silent_ms;
        default:
                return t->budgets.no_controller_ms;
        }
}

enum exit_finding exit_judge(const struct exit_watch *w, const struct exit_terms *t, int64_t now_ms)
{
        const struct exit_observation *o = &w->last;
        const struct row *row = &rows[o->exit];
        enum exit_finding proof = judge_proof(o);
        bool is_cure = row->kind == CURES;
        bool may_serve = row->kind != SERVES_NOBODY;

        /* With wait.exits set to dead, the operator decides every case except that of a dead process. */
        if (t->only_dead && o->exit != EXIT_NONE && o->exit != EXIT_DEAD)
                return FINDING_TURNED_OFF;
        if (proof != FINDING_OPEN)
                return proof;
        /* While clients are served, the operator has time for a repair without an outage. */
        if (is_cure && !o->does_harm)
                return FINDING_NO_HARM;
        /* Kafka does not start with an expired inter-broker certificate. */
        if (o->exit == EXIT_EXPIRED && !o->is_renewed)
                return FINDING_NOT_RENEWED;
        /* Another node has not returned from its stop, and the same cause may keep this node down too. */
        if (may_serve && o->follows_absentee)
                return FINDING_FOLLOWS_ABSENTEE;
        /* The cluster is making progress, so the wait may still end without an exit. */
        if (row->cause != CAUSE_NONE && !t->is_stalled)
                return FINDING_TOO_EARLY;
        if (!evidence_has_lasted(&w->evidence, patience_ms(row, t), now_ms))
                return FINDING_TOO_EARLY;
        /* An outage ends, but a lost record stays lost. */
        if (is_cure && o->risks_records)
                return FINDING_RISKS_RECORDS;
        /* The exit is meant to let a restart repair the node, so a stop without a start does not qualify. */
        if (is_cure && !t->restarts)
                return FINDING_NO_RESTART;
        return FINDING_OPEN;
}

void exit_explain(const struct exit_watch *w, const struct exit_terms *t, int64_t now_ms, struct reason *ret)
{
        static const char *const obstacles[N_EXIT_FINDINGS] = {
                [FINDING_TURNED_OFF] = "wait.exits is dead",
                [FINDING_NO_WITNESS] = "only Stepdown's own requests show that",
                [FINDING_STARTS_OUTAGE] = "no controller has reported the node as offline",
                [FINDING_NO_HARM] =
                        "this restart would end no outage: reassign the missing replicas to another broker",
                [FINDING_NOT_RENEWED] =
                        "its key store has no valid one that its trust store accepts: renew that first",
                [FINDING_FOLLOWS_ABSENTEE] = "another node is down or behind: bring that one back first",
                [FINDING_RISKS_RECORDS] = "acknowledged records may depend on this broker",
                [FINDING_NO_RESTART] = "only a restart cures that: systemctl start turns this stop into one",
        };
        const struct row *row = &rows[w->last.exit];
        const char *obstacle = obstacles[exit_judge(w, t, now_ms)];

        ret->text[0] = '\0';
        /* Every failover looks like one of the exits for a few seconds. */
        if (obstacle && evidence_has_lasted(&w->pointer, patience_ms(row, t), now_ms))
                reason_format(ret, "%s, but %s", row->text, obstacle);
}

const char *exit_name(enum wait_exit exit)
{
        return rows[exit].name;
}

const char *exit_text(enum wait_exit exit)
{
        return rows[exit].text;
}

enum wait_exit exit_parse(const char *name)
{
        for (enum wait_exit exit = EXIT_NONE + 1; name && exit < N_EXITS; exit++)
                if (strcmp(name, rows[exit].name) == 0)
                        return exit;
        return EXIT_NONE;
}

bool exit_heeds_records(enum wait_exit exit)
{
        return rows[exit].kind == CURES;
}

enum stop_cause exit_cause(enum wait_exit exit)
{
        return rows[exit].cause;
}

enum wait_exit exit_of_cause(enum stop_cause cause)
{
        for (enum wait_exit exit = EXIT_NONE + 1; cause != CAUSE_NONE && exit < N_EXITS; exit++)
                if (rows[exit].cause == cause)
                        return exit;
        return EXIT_NONE;
}

bool exit_excuses(enum wait_exit exit, enum stop_cause cause)
{
        assert(exit != EXIT_NONE);
        if (rows[exit].excuses == REPLICAS)
                return cause == CAUSE_REPLICAS;
        if (rows[exit].excuses == SLOT)
                return cause == CAUSE_SLOT_UNAVAILABLE || cause == CAUSE_SLOT_UNUSABLE;
        return true;
}
