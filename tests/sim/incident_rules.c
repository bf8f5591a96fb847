/* Removes one rule of the product. The linker's --wrap routes calls between the cores through this file. */
#include "driver/kafka/stall_core.h"
#include "driver/kafka/step_internal.h"
#include "incident.h"

enum kind {
        NOTHING,
        CAUSE,
        PROGRESS,
        SOLE_LEADER,
        CYCLE,
        CLOCK,
        ABSENTEE,
        SUCCESSORS,
        SAME_DISK,
        REPAIR,
        EXPIRY,
        ANY_LOGIN,
        LOOK,
        NEW_JOB
};

static const struct rule {
        const char *name;
        enum kind kind;
        enum stop_cause cause;
} rules[] = {
        {"the exit isolated", CAUSE, CAUSE_ISOLATED},
        {"the exit not_serving", CAUSE, CAUSE_NOT_SERVING},
        {"the exit cycle", CAUSE, CAUSE_CYCLE},
        {"the exit slotless_turn", CAUSE, CAUSE_SLOTLESS_TURN},
        {"the cause last_replica", CAUSE, CAUSE_LAST_REPLICA},
        {"the cause slotless_peer", CAUSE, CAUSE_SLOTLESS_PEER},
        {"the exit for an expired certificate", EXPIRY, CAUSE_NONE},
        {"the difference between that and a wrong password", ANY_LOGIN, CAUSE_NONE},
        {"progress as a veto of every exit", PROGRESS, CAUSE_NONE},
        {"the evidence for not_serving", SOLE_LEADER, CAUSE_NONE},
        {"the evidence for a cycle", CYCLE, CAUSE_NONE},
        {"turns by the clock", CLOCK, CAUSE_NONE},
        {"the lease of a node that stopped without the slot", ABSENTEE, CAUSE_NONE},
        {"eligible leader replicas", SUCCESSORS, CAUSE_NONE},
        {"the restart on the same disk", SAME_DISK, CAUSE_NONE},
        {"the repair of the slot's topic", REPAIR, CAUSE_NONE},
        {"waiting for a second replica without the slot", LOOK, CAUSE_NONE},
        {"following the service's job", NEW_JOB, CAUSE_NONE},
};

static struct rule removed;

const char *incident_remove_rule(size_t index)
{
        removed = index < ARRAY_SIZE(rules) ? rules[index] : (struct rule){0};
        return removed.name;
}

#define WRAP(name) __typeof__(name) __real_##name, __wrap_##name

WRAP(stop_ruling);
WRAP(wait_stall);
WRAP(wait_note_broker);
WRAP(wait_looks_first);
WRAP(stall_is_not_serving);
WRAP(stall_is_cycle);
WRAP(stall_has_turn);
WRAP(stall_measure_absence);
WRAP(stall_needs_successor);
WRAP(stall_risks_records);
WRAP(step_repair_slot);
WRAP(stop_request_merge);

struct ruling __wrap_stop_ruling(const struct stop_facts *facts, struct stop_policy policy)
{
        struct stop_facts f = *facts;

        f.cure[removed.cause] = STOP_WAIT_NOTHING;
        return __real_stop_ruling(&f, policy);
}

enum stop_stall __wrap_wait_stall(const struct drain *d, int64_t now_ms)
{
        return __real_wait_stall(d, removed.kind == PROGRESS ? NEVER : now_ms);
}

bool __wrap_wait_note_broker(struct drain *d, enum broker_failure failure, int64_t now_ms)
{
        if (removed.kind == EXPIRY || removed.kind == ANY_LOGIN)
                failure = removed.kind == EXPIRY ? BROKER_MAY_SERVE : BROKER_HAS_EXPIRED;
        return __real_wait_note_broker(d, failure, now_ms);
}

bool __wrap_wait_looks_first(const struct drain *d)
{
        return removed.kind != LOOK && __real_wait_looks_first(d);
}

bool __wrap_stall_is_not_serving(const struct kafka_view *v, int32_t id)
{
        return removed.kind == SOLE_LEADER || __real_stall_is_not_serving(v, id);
}

bool __wrap_stall_is_cycle(struct kafka_view *v, int32_t id, const int32_t *waiting, int32_t n_waiting)
{
        return removed.kind == CYCLE || __real_stall_is_cycle(v, id, waiting, n_waiting);
}

bool __wrap_stall_has_turn(const struct kafka_view *v, int32_t id, int64_t time_ms)
{
        return removed.kind == CLOCK || __real_stall_has_turn(v, id, time_ms);
}

int32_t __wrap_stall_measure_absence(const struct kafka_view *v, int32_t id)
{
        return removed.kind == ABSENTEE ? 0 : __real_stall_measure_absence(v, id);
}

bool __wrap_stall_needs_successor(const struct kafka_view *v, const struct kafka_partition *p, int32_t id,
                                  bool keeps_disk)
{
        return __real_stall_needs_successor(v, p, id, keeps_disk && removed.kind != SAME_DISK);
}

bool __wrap_stall_risks_records(const struct kafka_view *v, int32_t id, bool has_successors, bool keeps_disk)
{
        return __real_stall_risks_records(v, id, has_successors && removed.kind != SUCCESSORS,
                                          keeps_disk && removed.kind != SAME_DISK);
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
