/* Removes one rule of the product. The linker's --wrap routes calls between the cores through this file,
 * which withholds the input that the rule depends on. */
#include "controller/model/stop_check_core.h"
#include "stop/outcome_core.h"
#include "fleet.h"

enum kind {
        NOTHING,
        CAUSE,
        MEASURE,
        FAILURE,
        SERVING,
        EXPECTED_BACK,
        MISSING,
        WINDOW,
        DETECTION,
        JOINING,
        SAME_RACK,
        MAX_HOLDERS,
        SAFE_TOGETHER,
        OVERTAKING,
        ORDER,
        TURN_EXPIRY,
        NEW_TURN,
        LOWEST,
        ELASTIC,
        FIXED,
        PLATFORM,
        BLOCK,
        BLOCK_FORCE,
        BLOCK_SHUTDOWN,
        FAILED_GAP,
};

static const struct rule {
        const char *name;
        enum kind kind;
        unsigned which;
} rules[] = {
        {"the cause cluster_shutdown", CAUSE, CAUSE_CLUSTER_SHUTDOWN},
        {"the cause offline", CAUSE, CAUSE_OFFLINE},
        {"the cause shutdown_spreads", CAUSE, CAUSE_SHUTDOWN_SPREADS},
        {"the cause voter_behind", CAUSE, CAUSE_VOTER_BEHIND},
        {"the cause slot_held", CAUSE, CAUSE_SLOT_HELD},
        {"the cause controller_stopped", CAUSE, CAUSE_CONTROLLER_STOPPED},
        {"the cause no_controller", CAUSE, CAUSE_NO_CONTROLLER},
        {"the cause settings_unknown", CAUSE, CAUSE_SETTINGS_UNKNOWN},
        {"the cause quorum", CAUSE, CAUSE_QUORUM},
        {"the cause broker_silent", CAUSE, CAUSE_BROKER_SILENT},
        {"the cause replicas", CAUSE, CAUSE_REPLICAS},
        {"the cause slot_unavailable", CAUSE, CAUSE_SLOT_UNAVAILABLE},
        {"the cause leaders_returning", CAUSE, CAUSE_LEADERS_RETURNING},
        {"the cause queued", CAUSE, CAUSE_QUEUED},
        {"the cause quorum_unknown", CAUSE, CAUSE_QUORUM_UNKNOWN},
        {"the cause too_few_replicas", CAUSE, CAUSE_TOO_FEW_REPLICAS},
        {"the cause slot_unusable", CAUSE, CAUSE_SLOT_UNUSABLE},
        {"the cause too_few_voters", CAUSE, CAUSE_TOO_FEW_VOTERS},
        {"progress by position", MEASURE, PROGRESS_POSITION},
        {"progress by stages", MEASURE, PROGRESS_STAGES},
        {"progress by unsafe", MEASURE, PROGRESS_UNSAFE},
        {"progress by leaders", MEASURE, PROGRESS_LEADERS},
        {"progress by backlog", MEASURE, PROGRESS_BACKLOG},
        {"progress by settling", MEASURE, PROGRESS_SETTLING},
        {"the release of a hung broker", FAILURE, CONTACT_HANGS},
        {"the release of a dead broker", FAILURE, CONTACT_REFUSED},
        {"a serving broker's veto of a shutdown", SERVING, 0},
        {"a restarting broker's veto of a shutdown", EXPECTED_BACK, 0},
        {"a crashed broker's veto of a shutdown", MISSING, 0},
        {"the time window of a shutdown", WINDOW, 0},
        {"detecting a shutdown", DETECTION, 0},
        {"joining a rack", JOINING, 0},
        {"the same rack for holders", SAME_RACK, 0},
        {"the limit on holders", MAX_HOLDERS, 0},
        {"the check before joining", SAFE_TOGETHER, 0},
        {"the limit on overtaking", OVERTAKING, 0},
        {"the order of the queue", ORDER, 0},
        {"the expiry of a turn", TURN_EXPIRY, 0},
        {"progress by a new holder", NEW_TURN, 0},
        {"comparing progress with its best value", LOWEST, 0},
        {"the elastic deadline", ELASTIC, 0},
        {"the fixed deadline", FIXED, 0},
        {"the platform's limit", PLATFORM, 0},
        {"the block", BLOCK, 0},
        {"force as the end of a block", BLOCK_FORCE, 0},
        {"a shutdown as the end of a block", BLOCK_SHUTDOWN, 0},
        {"the gap of a failed drain", FAILED_GAP, 0},
};

static struct rule removed;

const char *fleet_remove_rule(size_t index)
{
        removed = index < ARRAY_SIZE(rules) ? rules[index] : (struct rule){0};
        return removed.name;
}

__typeof__(stop_ruling) __real_stop_ruling, __wrap_stop_ruling;
__typeof__(shutdown_add) __real_shutdown_add, __wrap_shutdown_add;
__typeof__(shutdown_judge) __real_shutdown_judge, __wrap_shutdown_judge;
__typeof__(ruling_may_join) __real_ruling_may_join, __wrap_ruling_may_join;
__typeof__(stop_check_worth_waiting) __real_stop_check_worth_waiting, __wrap_stop_check_worth_waiting;
__typeof__(queue_must_yield) __real_queue_must_yield, __wrap_queue_must_yield;
__typeof__(progress_note) __real_progress_note, __wrap_progress_note;
__typeof__(drain_handle) __real_drain_handle, __wrap_drain_handle;
__typeof__(stop_outcome_of) __real_stop_outcome_of, __wrap_stop_outcome_of;

struct ruling __wrap_stop_ruling(const struct stop_facts *facts, struct stop_policy policy)
{
        struct stop_facts f = *facts;

        if (removed.kind == CAUSE)
                f.cure[removed.which] = STOP_WAIT_NOTHING;
        return __real_stop_ruling(&f, policy);
}

void __wrap_shutdown_add(struct shutdown_tally *tally, const struct shutdown_node *node)
{
        struct shutdown_node n = *node;

        if (removed.kind == SERVING && n.serves && !n.stops)
                return;
        n.expected_back &= removed.kind != EXPECTED_BACK;
        n.has_replicas &= removed.kind != MISSING;
        if (removed.kind == WINDOW)
                n.asked_ms = 0;
        __real_shutdown_add(tally, &n);
}

enum shutdown_finding __wrap_shutdown_judge(const struct shutdown_tally *tally)
{
        enum shutdown_finding finding = __real_shutdown_judge(tally);

        return removed.kind == DETECTION && finding == SHUTDOWN_DETECTED ? SHUTDOWN_POSSIBLE : finding;
}

bool __wrap_ruling_may_join(const struct join_facts *facts)
{
        struct join_facts f = *facts;

        f.same_rack |= removed.kind == SAME_RACK;
        f.overtakes &= removed.kind != OVERTAKING;
        f.max_holders += removed.kind == MAX_HOLDERS;
        return removed.kind != JOINING && __real_ruling_may_join(&f);
}

int32_t __wrap_stop_check_worth_waiting(const struct stop_check *sum)
{
        return removed.kind == SAFE_TOGETHER ? 0 : __real_stop_check_worth_waiting(sum);
}

bool __wrap_queue_must_yield(int32_t ahead, int64_t free_ms, enum at_limit at_limit, int64_t left_ms)
{
        return removed.kind != ORDER &&
               __real_queue_must_yield(ahead, removed.kind == TURN_EXPIRY ? 0 : free_ms, at_limit, left_ms);
}

bool __wrap_progress_note(struct progress *best, const struct progress *seen)
{
        struct progress p = *seen;
        bool moved;

        if (removed.kind == MEASURE)
                p.left[removed.which] = 0;
        if (removed.kind == NEW_TURN)
                p.turn = 0;
        moved = __real_progress_note(best, &p);
        if (removed.kind == LOWEST)
                *best = p;
        return moved;
}

void __wrap_drain_handle(struct stop_machine *d, const struct drain_event *event, int64_t now_ms,
                         struct drain_effects *ret)
{
        struct stop_terms *t = &d->request.terms;
        struct drain_event ev = *event;

        t->progress_extends &= removed.kind != ELASTIC;
        t->progress_extends |= removed.kind == FIXED;
        if (removed.kind == PLATFORM)
                t->platform_ms = STOP_UNLIMITED;
        if (removed.kind == BLOCK)
                t->at_limit = LIMIT_STOPS;
        if (removed.kind == BLOCK_FORCE && t->force == FORCE_BY_OPERATOR)
                t->force = FORCE_BY_POLICY;
        ev.reply.queue.all_stopping &= removed.kind != BLOCK_SHUTDOWN || t->at_limit != LIMIT_NONE;
        if (removed.kind == FAILURE && ev.probe.contact == removed.which)
                ev.probe = (struct node_probe){0};
        /* The Kafka driver gives this ruling without stop_ruling(). */
        if (removed.kind == CAUSE && removed.which == CAUSE_SHUTDOWN_SPREADS &&
            ev.reply.ruling.cause == removed.which) {
                ev.reply.kind = RESPONSE_OK;
                ev.reply.state = CONTROLLER_CLUSTER_STOP;
        }
        __real_drain_handle(d, &ev, now_ms, ret);
}

struct stop_outcome __wrap_stop_outcome_of(const struct stop_evidence *e)
{
        return removed.kind == FAILED_GAP ? (struct stop_outcome){.gap = e->ruling.gap}
                                          : __real_stop_outcome_of(e);
}
