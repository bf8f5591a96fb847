/* Removes one rule of the product. The linker's --wrap routes calls between the cores through this file. */
#include "driver/kafka/stall_core.h"
#include "driver/kafka/step_internal.h"
#include "incident.h"

enum kind {
        NOTHING,
        CAUSE,
        EXIT,
        WITNESS,
        OUTAGE,
        HARM,
        RENEWAL,
        ABSENTEE,
        RECORDS,
        RESTART,
        SWITCH,
        PROGRESS,
        CYCLE,
        CLOCK,
        REPAIR,
        LOOK,
        NEW_JOB
};

static const struct rule {
        const char *name;
        enum kind kind;
        unsigned which; /* the cause or the exit */
} rules[] = {
        {"the exit hung", EXIT, EXIT_HUNG},
        {"the exit isolated", EXIT, EXIT_ISOLATED},
        {"the exit cycle", EXIT, EXIT_CYCLE},
        {"the exit expired", EXIT, EXIT_EXPIRED},
        {"the exit slotless_turn", EXIT, EXIT_SLOTLESS_TURN},
        {"the second witness", WITNESS, 0},
        {"the peers' report that a node is in sync", OUTAGE, 0},
        {"present harm as a condition of a cure", HARM, 0},
        {"the renewed key store", RENEWAL, 0},
        {"one node at a time", ABSENTEE, 0},
        {"committed records as a condition of a cure", RECORDS, 0},
        {"a restart as a condition of a cure", RESTART, 0},
        {"wait.exits", SWITCH, 0},
        {"progress as a veto of a ruling's exits", PROGRESS, 0},
        {"the cause slotless_peer", CAUSE, CAUSE_SLOTLESS_PEER},
        {"the evidence for a cycle", CYCLE, 0},
        {"turns by the clock", CLOCK, 0},
        {"the repair of the slot's topic", REPAIR, 0},
        {"waiting for a second replica without the slot", LOOK, 0},
        {"following the service's job", NEW_JOB, 0},
};

static struct rule removed;

const char *incident_remove_rule(size_t index)
{
        removed = index < ARRAY_SIZE(rules) ? rules[index] : (struct rule){0};
        return removed.name;
}

#define WRAP(name) __typeof__(name) __real_##name, __wrap_##name

WRAP(stop_ruling);
WRAP(exit_note);
WRAP(exit_judge);
WRAP(wait_looks_first);
WRAP(stall_is_cycle);
WRAP(stall_has_turn);
WRAP(step_repair_slot);
WRAP(stop_request_merge);

struct ruling __wrap_stop_ruling(const struct stop_facts *facts, struct stop_policy policy)
{
        struct stop_facts f = *facts;

        if (removed.kind == CAUSE)
                f.cure[removed.which] = STOP_WAIT_NOTHING;
        return __real_stop_ruling(&f, policy);
}

void __wrap_exit_note(struct exit_watch *w, const struct exit_observation *seen, int64_t now_ms)
{
        struct exit_observation o = *seen;

        if (removed.kind == EXIT && o.exit == removed.which)
                o.exit = EXIT_NONE;
        o.has_witness |= removed.kind == WITNESS;
        o.starts_outage &= removed.kind != OUTAGE;
        o.does_harm |= removed.kind == HARM;
        o.is_renewed |= removed.kind == RENEWAL;
        o.follows_absentee &= removed.kind != ABSENTEE;
        o.risks_records &= removed.kind != RECORDS;
        __real_exit_note(w, &o, now_ms);
}

enum exit_finding __wrap_exit_judge(const struct exit_watch *w, const struct exit_terms *terms,
                                    int64_t now_ms)
{
        struct exit_terms t = *terms;

        t.restarts |= removed.kind == RESTART;
        t.only_dead &= removed.kind != SWITCH;
        t.is_stalled |= removed.kind == PROGRESS;
        return __real_exit_judge(w, &t, now_ms);
}

bool __wrap_wait_looks_first(const struct stop_machine *d)
{
        return removed.kind != LOOK && __real_wait_looks_first(d);
}

bool __wrap_stall_is_cycle(struct kafka_view *v, int32_t id, const int32_t *waiting, int32_t n_waiting)
{
        return removed.kind == CYCLE || __real_stall_is_cycle(v, id, waiting, n_waiting);
}

bool __wrap_stall_has_turn(const struct kafka_view *v, int32_t id, int64_t time_ms)
{
        return removed.kind == CLOCK || __real_stall_has_turn(v, id, time_ms);
}

int __wrap_step_repair_slot(struct step *s)
{
        return removed.kind == REPAIR ? GO_ON : __real_step_repair_slot(s);
}

void __wrap_stop_request_merge(struct stop_request *r, const struct stop_request *next)
{
        if (removed.kind != NEW_JOB)
                __real_stop_request_merge(r, next);
}
