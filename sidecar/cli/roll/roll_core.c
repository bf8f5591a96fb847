/* roll_next() reads: take in what was seen, judge the cluster, move each broker that is under way, and only
 * then, if nothing is wrong, begin with the next. */
#include "cli/roll/roll_core.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#define SHIFTED_MS  3000   /* a drain is undone when something else has been wrong for so long */
#define LAST_TRY_MS 120000 /* a roll that ends waits so long for a host at most: it may be gone for good */

static const char *const phase_names[N_ROLL_PHASES] = {
        [ROLL_WAITING] = "waiting",     [ROLL_DRAINING] = "draining", [ROLL_RESTARTING] = "restarting",
        [ROLL_STOPPING] = "stopping",   [ROLL_CHANGING] = "changing", [ROLL_STARTING] = "starting",
        [ROLL_RETURNING] = "returning", [ROLL_DONE] = "done",
};
static const char *const state_names[N_ROLL_STATES] = {
        [ROLL_GOING] = "going",     [ROLL_ENDING] = "ending",   [ROLL_COMPLETE] = "complete",
        [ROLL_STOPPED] = "stopped", [ROLL_ABORTED] = "aborted",
};
static const char *const trouble_names[N_ROLL_TROUBLES] = {
        [ROLL_NO_TROUBLE] = "none",
        [ROLL_NO_CONTROLLER] = "no_controller",
        [ROLL_BROKER_GONE] = "broker_gone",
        [ROLL_OTHER_DRAIN] = "other_drain",
        [ROLL_OFFLINE] = "offline",
        [ROLL_UNDER_REPLICATED] = "under_replicated",
        [ROLL_UNSAFE] = "unsafe",
        [ROLL_DRAIN_FAILED] = "drain_failed",
        [ROLL_COMMAND_FAILED] = "command_failed",
        [ROLL_UNCLEAN_STOP] = "unclean_stop",
        [ROLL_NOT_BACK] = "not_back",
        [ROLL_NOT_RESTARTED] = "not_restarted",
        [ROLL_BEHIND] = "behind",
        [ROLL_INTERRUPTED] = "interrupted",
        [ROLL_SLOW] = "slow",
        [ROLL_LAGGING] = "lagging",
        [ROLL_PROBE_FAILED] = "probe_failed",
};

static int parse_name(const char *const *names, int n, const char *name)
{
        for (int i = 0; name && i < n; i++)
                if (strcmp(names[i], name) == 0)
                        return i;
        return -EINVAL;
}

#define DEFINE_NAMES(type, names, n)                                                                         \
        const char *type##_name(enum type v)                                                                 \
        {                                                                                                    \
                return names[v];                                                                             \
        }                                                                                                    \
        int type##_parse(const char *name, enum type *ret)                                                   \
        {                                                                                                    \
                int i = parse_name(names, n, name);                                                          \
                                                                                                             \
                if (i < 0)                                                                                   \
                        return i;                                                                            \
                *ret = (enum type)i;                                                                         \
                return 0;                                                                                    \
        }
DEFINE_NAMES(roll_phase, phase_names, N_ROLL_PHASES)
DEFINE_NAMES(roll_state, state_names, N_ROLL_STATES)
DEFINE_NAMES(roll_trouble, trouble_names, N_ROLL_TROUBLES)

struct roll_broker *roll_find(struct roll *r, int32_t id)
{
        for (int32_t i = 0; i < r->n; i++)
                if (r->brokers[i].id == id)
                        return &r->brokers[i];
        return NULL;
}

bool roll_is_away(const struct roll_broker *b)
{
        return b->phase > ROLL_DRAINING && b->phase < ROLL_DONE;
}

static bool is_under_way(const struct roll_broker *b)
{
        return b->phase != ROLL_WAITING && b->phase != ROLL_DONE;
}

static int32_t count_under_way(const struct roll *r)
{
        int32_t n = 0;

        for (int32_t i = 0; i < r->n; i++)
                n += is_under_way(&r->brokers[i]);
        return n;
}

/* Registered by another process than the one that was to end. A broker without an admin listener does not
 * tell its process: then @by_us, after a restart of our own, a newer registration is enough. */
static bool is_renewed(const struct roll_broker *b, bool by_us)
{
        if (!b->now.registered || b->now.epoch <= b->epoch)
                return false;
        if (b->life == ROLL_UNKNOWN || b->now.life == ROLL_UNKNOWN)
                return by_us && (b->life == ROLL_UNKNOWN || b->epoch == ROLL_UNKNOWN);
        return b->now.life != b->life;
}

/* Whether a broker whose command has succeeded runs a new process. */
static bool has_returned(const struct roll *r, const struct roll_broker *b)
{
        assert(b->phase == ROLL_RETURNING);
        /* No epoch will show a stop that went ahead without the drain slot. */
        if (r->params.epoch_needs_slot && b->now.registered && !b->now.draining)
                return true;
        return is_renewed(b, true);
}

static void enter(struct roll_broker *b, enum roll_phase phase, int64_t now_ms)
{
        b->phase = phase;
        b->since_ms = b->progress_ms = now_ms;
        b->behind = INT32_MAX;
        b->settle_left_ms = INT64_MAX;
        b->backlog_bytes = 0;
        b->attempts = 0;
        b->retry_at_ms = 0;
        if (phase == ROLL_WAITING || phase == ROLL_DONE)
                b->drained = b->undrainable = b->down = false;
}

/* The process that is there now is the one that must end. */
static void start_over(struct roll_broker *b, enum roll_phase phase, int64_t now_ms)
{
        b->epoch = b->now.epoch;
        b->life = b->now.life;
        b->unchanged = b->drained = b->undrainable = b->down = false;
        enter(b, phase, now_ms);
}

void roll_end(struct roll *r, enum roll_trouble why, int32_t who, int64_t now_ms)
{
        if (r->state != ROLL_GOING)
                return; /* the first reason is the one to tell */
        r->state = ROLL_ENDING;
        r->trouble = why;
        r->who = who;
        r->trouble_ms = now_ms;
}

const struct roll_broker *roll_find_forceable(const struct roll *r)
{
        assert(r->params.takes_turn);
        for (const struct roll_broker *b = r->brokers; r->state == ROLL_GOING && b < r->brokers + r->n; b++)
                if (b->ours && b->phase <= ROLL_RESTARTING)
                        return b;
        return NULL;
}

void roll_force(struct roll *r)
{
        assert(roll_find_forceable(r) && !r->params.split);
        r->is_forced = true;
}

/* --- what was seen --- */

static void take_in(struct roll *r, const struct roll_look *look, int64_t now_ms)
{
        r->answered = look->answered;
        if (look->answered && look->reassigning < r->reassigning)
                r->copied_ms = now_ms;
        if (look->answered)
                r->reassigning = look->reassigning;
        for (int32_t i = 0; look->answered && i < r->n; i++) {
                struct roll_broker *b = &r->brokers[i];

                b->now = (struct roll_sight){.id = b->id, .behind = ROLL_UNKNOWN, .life = ROLL_UNKNOWN};
                for (int32_t k = 0; k < look->n; k++)
                        if (look->brokers[k].id == b->id)
                                b->now = look->brokers[k];
                if (b->now.registered && b->now.behind >= 0 && b->now.behind < b->behind) {
                        b->behind = b->now.behind;
                        b->progress_ms = now_ms;
                }
                /* A broker that keeps falling out of sync makes no progress by settling anew. */
                if (b->now.back.wait == RETURN_LEADERS ||
                    (b->now.back.wait == RETURN_SETTLING && b->now.back.settle_left_ms < b->settle_left_ms)) {
                        b->settle_left_ms = b->now.back.settle_left_ms;
                        b->progress_ms = now_ms;
                }
        }
}

void roll_on_backlog(struct roll *r, int32_t id, const struct catch_up_forecast *f, int64_t now_ms)
{
        struct roll_broker *b = roll_find(r, id);

        if (!b || f->bytes == CATCH_UP_UNKNOWN)
                return;
        /* A broker that keeps restarting begins a new series each time, and so gains nothing. */
        if (f->state == CATCH_UP_MEASURING || b->backlog_bytes == 0) {
                b->backlog_bytes = f->bytes;
        } else if (f->bytes < b->backlog_bytes) {
                b->backlog_bytes = f->bytes;
                r->copied_ms = now_ms;
                /* A restarted broker is back without the replicas that are being added to it. */
                if (!f->reassignment)
                        b->progress_ms = now_ms;
        }
}

/* Down since before the roll, and part of it: its turn comes first, and what it lacks is no trouble. */
static bool waits_for_repair(const struct roll_broker *b)
{
        return b->ours && b->was_down && b->phase == ROLL_WAITING;
}

/* No other broker can stop before it is back in sync, and waiting does not bring that about. */
static bool waits_stepped_down(const struct roll_broker *b)
{
        return b->ours && b->now.stepped_down && b->phase == ROLL_WAITING;
}

static enum roll_trouble find_trouble(const struct roll *r, const struct roll_look *look, int32_t *who,
                                      int32_t *count)
{
        int64_t expected_offline = 0;
        bool repair = false;
        int32_t gone = ROLL_UNKNOWN, drained = ROLL_UNKNOWN;

        /* Its drain waits for the others, and has a place in their queue. */
        if (r->params.takes_turn)
                return ROLL_NO_TROUBLE;
        if (!look->answered)
                return ROLL_NO_CONTROLLER;
        for (int32_t i = 0; i < r->n; i++) {
                const struct roll_broker *b = &r->brokers[i];

                repair = repair || waits_stepped_down(b);
                if (roll_is_away(b) || waits_for_repair(b)) {
                        expected_offline += b->single;
                        repair = repair || waits_for_repair(b);
                } else if (!b->now.registered) {
                        gone = b->id;
                } else if (b->now.draining) {
                        drained = b->id;
                }
        }
        *who = gone;
        *count = (int32_t)MAX(look->offline - expected_offline, INT64_C(0));
        if (*count > 0)
                return ROLL_OFFLINE;
        if (gone != ROLL_UNKNOWN)
                return ROLL_BROKER_GONE;
        /* Whoever is under way is missing in ISRs: its own return is waited for, not all of the cluster's. */
        *count = roll_count_degraded(look);
        if (*count <= r->baseline || repair || count_under_way(r) > 0)
                return ROLL_NO_TROUBLE;
        *who = drained;
        return drained != ROLL_UNKNOWN ? ROLL_OTHER_DRAIN : ROLL_UNDER_REPLICATED;
}

static int64_t patience_ms(const struct roll *r)
{
        if (r->trouble == ROLL_OFFLINE)
                return r->params.offline_ms;
        return r->trouble == ROLL_UNDER_REPLICATED ? r->params.heal_ms : r->params.return_ms;
}

static void judge(struct roll *r, const struct roll_look *look, int64_t now_ms)
{
        int32_t who = ROLL_UNKNOWN, count = 0;
        enum roll_trouble t = find_trouble(r, look, &who, &count);

        if (t != r->trouble || who != r->who || count < r->count)
                r->trouble_ms = now_ms;
        r->quiet = t == ROLL_NO_TROUBLE && count_under_way(r) == 0;
        if (!r->quiet)
                r->calm_ms = r->probe_since_ms = now_ms;
        r->count = t == r->trouble && who == r->who ? MIN(count, r->count) : count;
        r->trouble = t;
        r->who = who;
        if (t != ROLL_NO_TROUBLE && now_ms - r->trouble_ms >= patience_ms(r))
                roll_end(r, t, who, now_ms);
}

/* --- a broker that is under way --- */

static bool advance(struct roll *r, struct roll_broker *b, int64_t now_ms, struct roll_order *ret);

static bool order(struct roll_broker *b, enum roll_job job, struct roll_order *ret)
{
        b->job = job;
        *ret = (struct roll_order){.job = job, .id = b->id};
        return true;
}

/* What made it right to take this broker down does not hold any more. */
static bool has_shifted(const struct roll *r, int64_t now_ms)
{
        return r->state == ROLL_ENDING || ((r->trouble == ROLL_BROKER_GONE || r->trouble == ROLL_OFFLINE) &&
                                           now_ms - r->trouble_ms >= SHIFTED_MS);
}

static bool order_drain(struct roll_broker *b, struct roll_order *ret)
{
        (void)order(b, ROLL_JOB_DRAIN, ret);
        return true;
}

static bool advance_draining(struct roll *r, struct roll_broker *b, int64_t now_ms, struct roll_order *ret)
{
        if (r->answered && is_renewed(b, false)) {
                enter(b, ROLL_WAITING, now_ms); /* it ended by itself: there is nothing to undo */
                return false;
        }
        /* If only its session has ended, the drain would resume with the next one. */
        if (has_shifted(r, now_ms) || (r->answered && !b->now.registered))
                return order(b, ROLL_JOB_UNDO, ret);
        if (!b->drained)
                return order_drain(b, ret);
        if (r->trouble != ROLL_NO_TROUBLE)
                return false;
        enter(b, r->params.split ? ROLL_STOPPING : ROLL_RESTARTING, now_ms);
        return order(b, r->params.split ? ROLL_JOB_STOP : ROLL_JOB_RESTART, ret);
}

/* A broker that hangs, is cut off or is loading its logs is not registered either. */
static bool advance_unregistered(struct roll *r, struct roll_broker *b, int64_t now_ms,
                                 struct roll_order *ret)
{
        bool split = r->params.split, is_unseen = b->epoch == ROLL_UNKNOWN;
        /* The command between must not run beside a live process. */
        bool needs_stop = split && !b->drained;
        /* A restart command may fail for a broker that is really down, which then needs a start. */
        bool needs_restart = !split && is_unseen && b->attempts == 0;

        if (r->state == ROLL_GOING && (needs_stop || needs_restart)) {
                b->undrainable = true;
                return order(b, split ? ROLL_JOB_STOP : ROLL_JOB_RESTART, ret);
        }
        /* A start leaves a running process alone, so the broker still needs its turn. */
        b->unchanged |= is_unseen;
        enter(b, split ? ROLL_CHANGING : ROLL_STARTING, now_ms);
        return advance(r, b, now_ms, ret);
}

/* The command failed, or whoever ordered it was killed: the look says how far it came. */
static bool advance_down(struct roll *r, struct roll_broker *b, int64_t now_ms, struct roll_order *ret)
{
        bool split = r->params.split, is_unseen = b->epoch == ROLL_UNKNOWN;

        if (r->params.any_restart && !is_unseen && is_renewed(b, true)) {
                enter(b, ROLL_RETURNING, now_ms);
                return false;
        }
        if (!r->answered) {
                /* It may be up or down; only with it may there be a controller that says. A start does no
                 * harm. */
                if (r->state == ROLL_ENDING) {
                        b->unchanged = split || is_unseen;
                        enter(b, ROLL_STARTING, now_ms);
                }
                return order(b, ROLL_JOB_START, ret);
        }
        if (!b->now.registered)
                return advance_unregistered(r, b, now_ms, ret);
        if (b->drained && r->state == ROLL_GOING)
                return order(b, split ? ROLL_JOB_STOP : ROLL_JOB_RESTART, ret);
        if (is_unseen || is_renewed(b, false))
                start_over(b, ROLL_DRAINING, now_ms);
        else
                enter(b, ROLL_DRAINING, now_ms);
        return false;
}

static bool advance_changing(struct roll *r, struct roll_broker *b, int64_t now_ms, struct roll_order *ret)
{
        if (!b->down && r->answered && b->now.registered) { /* somebody started it meanwhile */
                start_over(b, ROLL_DRAINING, now_ms);
                return false;
        }
        if (r->state == ROLL_GOING)
                return order(b, ROLL_JOB_CHANGE, ret);
        b->unchanged = true;
        enter(b, ROLL_STARTING, now_ms);
        return order(b, ROLL_JOB_START, ret);
}

static void give_up(struct roll *r, struct roll_broker *b, enum roll_trouble why, int64_t now_ms)
{
        b->given_up = true;
        roll_end(r, why, b->id, now_ms);
}

void roll_on_lost(struct roll *r, int32_t id, int64_t now_ms)
{
        give_up(r, roll_find(r, id), ROLL_NOT_BACK, now_ms);
}

void roll_on_slot_taken(struct roll *r, int32_t id)
{
        for (struct roll_broker *b = r->brokers; b < r->brokers + r->n; b++)
                b->displaced = b->id != id && roll_is_away(b);
}

/* The cluster times only the holder of the slot, and only a holder's return shows how long that takes. */
static bool displaced_is_settling(struct roll *r, struct roll_broker *b, bool in_sync, int64_t now_ms)
{
        if (b->now.back.wait == RETURN_SETTLING)
                r->settle_ms = MAX(r->settle_ms, b->now.back.settle_left_ms);
        b->in_sync_ms = in_sync ? b->in_sync_ms ?: now_ms : 0;
        /* An unclean stop must end the roll without delay. */
        if (!b->displaced || !in_sync || b->unclean)
                return false;
        for (const struct roll_broker *h = r->brokers; !r->settle_known && h < r->brokers + r->n; h++)
                if (roll_is_away(h) && !h->displaced && !h->given_up)
                        return true;
        return now_ms - b->in_sync_ms < r->settle_ms;
}

static void advance_returning(struct roll *r, struct roll_broker *b, int64_t now_ms)
{
        bool renewed = has_returned(r, b);
        /* The roll never saw the old process. An ordinary turn shows whether the command replaces it. */
        bool may_have_survived = b->epoch == ROLL_UNKNOWN && !b->was_down && b->now.has_reregistered;

        if (renewed && (b->unchanged || may_have_survived)) {
                start_over(b, ROLL_WAITING, now_ms);
        } else if (displaced_is_settling(r, b, renewed && b->now.caught_up, now_ms)) {
                b->progress_ms = now_ms;
        } else if (renewed && b->now.caught_up && b->now.back.wait == RETURN_DONE) {
                r->settle_known |= !b->displaced && !b->was_down;
                enter(b, ROLL_DONE, now_ms);
                r->probed = false;
                if (b->unclean)
                        roll_end(r, ROLL_UNCLEAN_STOP, b->id, now_ms);
        } else if (now_ms - b->progress_ms >= (renewed ? r->params.heal_ms : r->params.return_ms)) {
                give_up(r, b,
                        renewed             ? ROLL_BEHIND
                        : b->now.registered ? ROLL_NOT_RESTARTED
                                            : ROLL_NOT_BACK,
                        now_ms);
        }
}

/* Where only a restart is wanted it is done. Else the process that must end is another one now. */
static void restarted_by_hand(struct roll *r, struct roll_broker *b, int64_t now_ms)
{
        r->probed = false;
        r->probe_since_ms = now_ms;
        if (!r->params.any_restart) {
                start_over(b, ROLL_WAITING, now_ms);
                return;
        }
        b->elsewhere = true;
        enter(b, ROLL_DONE, now_ms);
}

static bool advance(struct roll *r, struct roll_broker *b, int64_t now_ms, struct roll_order *ret)
{
        /* The unit's hook does what a forced stop still can. A new process is not the one that was meant. */
        if (r->is_forced && r->state == ROLL_GOING && b->phase == ROLL_DRAINING && !is_renewed(b, false)) {
                b->drained = true;
                enter(b, ROLL_RESTARTING, now_ms);
                return order(b, ROLL_JOB_RESTART, ret);
        }
        if (b->job == ROLL_JOB_DRAIN && has_shifted(r, now_ms))
                return order(b, ROLL_JOB_UNDO, ret);
        if (b->job != ROLL_JOB_NONE || b->given_up || now_ms < b->retry_at_ms)
                return false;
        switch (b->phase) {
        case ROLL_WAITING:
                /* It may be the same process, and it can be drained now. */
                if (b->was_down && b->now.registered) {
                        b->was_down = false;
                        start_over(b, ROLL_WAITING, now_ms);
                } else if (is_renewed(b, false)) {
                        restarted_by_hand(r, b, now_ms);
                }
                return false;
        case ROLL_DRAINING:
                return advance_draining(r, b, now_ms, ret);
        case ROLL_RESTARTING:
        case ROLL_STOPPING:
                return advance_down(r, b, now_ms, ret);
        case ROLL_CHANGING:
                return advance_changing(r, b, now_ms, ret);
        case ROLL_STARTING:
                return order(b, ROLL_JOB_START, ret);
        case ROLL_RETURNING:
                advance_returning(r, b, now_ms);
                return false;
        case ROLL_DONE:
        case N_ROLL_PHASES:
                break;
        }
        return false;
}

/* --- the next one --- */

/* Who is down comes first, then who has stepped down, the controller last: each stop of a controller means a
 * new one. */
static struct roll_broker *choose(struct roll *r)
{
        struct roll_broker *found = NULL, *sick = NULL;
        int32_t left = 0;

        for (int32_t i = 0; i < r->n; i++) {
                struct roll_broker *b = &r->brokers[i];

                if (!b->ours || b->phase == ROLL_DONE)
                        continue;
                left++;
                if (waits_for_repair(b))
                        return b;
                if (!sick && waits_stepped_down(b))
                        sick = b;
                if (b->phase == ROLL_WAITING && (!found || found->now.controller))
                        found = b;
        }
        if (sick)
                return sick;
        return found && found->now.controller && left > 1 ? NULL : found;
}

static bool is_busy(const struct roll *r)
{
        for (int32_t i = 0; i < r->n; i++)
                if (r->brokers[i].phase == ROLL_DRAINING || r->brokers[i].job == ROLL_JOB_CHECK)
                        return true;
        return count_under_way(r) >= r->params.max_away;
}

static bool begin_next(struct roll *r, const struct roll_look *look, int64_t now_ms, struct roll_order *ret)
{
        struct roll_broker *b;
        int32_t under_way = count_under_way(r);

        if (r->trouble != ROLL_NO_TROUBLE || is_busy(r) || (under_way == 0 && !r->quiet))
                return false; /* who has just come back: the rest of the cluster has not been judged without
                                 it */
        /* A broker that is in sync may still be slow, and the next stop would leave clients depending on it.
         */
        if (r->params.probe_ms > 0 && !r->probed)
                return false;
        b = choose(r);
        if (!b) {
                if (under_way == 0)
                        r->state = ROLL_COMPLETE;
                return false;
        }
        if (now_ms < b->retry_at_ms || (under_way == 0 && now_ms - r->calm_ms < r->params.pause_ms))
                return false;
        if (!waits_for_repair(b) && r->params.takes_turn) {
                enter(b, ROLL_DRAINING, now_ms);
                return order_drain(b, ret);
        }
        if (!waits_for_repair(b))
                return order(b, ROLL_JOB_CHECK, ret);
        b->single = look->offline;
        b->was_down = false;
        enter(b, r->params.split ? ROLL_STOPPING : ROLL_RESTARTING, now_ms);
        return advance(r, b, now_ms, ret);
}

/* Brokers that are back need not be in sync for the roll to end; whoever takes it up again waits for that. */
static void finish_ending(struct roll *r)
{
        for (int32_t i = 0; i < r->n; i++) {
                const struct roll_broker *b = &r->brokers[i];

                if (b->job != ROLL_JOB_NONE ||
                    (is_under_way(b) && !b->given_up && !(b->phase == ROLL_RETURNING && has_returned(r, b))))
                        return;
        }
        r->state = r->trouble == ROLL_INTERRUPTED ? ROLL_ABORTED : ROLL_STOPPED;
}

bool roll_next(struct roll *r, const struct roll_look *look, int64_t now_ms, struct roll_order *ret)
{
        bool found = false;

        *ret = (struct roll_order){.id = ROLL_UNKNOWN};
        if (roll_is_over(r))
                return false;
        take_in(r, look, now_ms);
        if (r->state == ROLL_GOING)
                judge(r, look, now_ms);
        for (int32_t i = 0; !found && i < r->n; i++)
                found = r->brokers[i].ours && advance(r, &r->brokers[i], now_ms, ret);
        if (!found && r->state == ROLL_GOING)
                found = begin_next(r, look, now_ms, ret);
        if (!found && r->state == ROLL_ENDING)
                finish_ending(r);
        roll_check(r);
        return found;
}

/* --- how it went --- */

/* A host that was changed may restart itself, or its network: its broker must not stay down for that. */
static bool waits_for_host(const struct roll *r, const struct roll_broker *b, int64_t now_ms)
{
        int64_t limit_ms =
                r->state == ROLL_GOING ? r->params.return_ms : MIN(r->params.return_ms, (int64_t)LAST_TRY_MS);

        return now_ms - b->since_ms < limit_ms;
}

static void on_command_failed(struct roll *r, struct roll_broker *b, enum roll_job job,
                              enum roll_result result, int64_t now_ms)
{
        /* Whatever has ended the roll may be about to kill it, so the undo of its drain must not wait. */
        bool needs_undo = r->state == ROLL_ENDING && (job == ROLL_JOB_RESTART || job == ROLL_JOB_STOP);

        b->retry_at_ms = needs_undo ? now_ms : now_ms + r->params.retry_ms;
        if (result == ROLL_NOT_YET && waits_for_host(r, b, now_ms))
                return;
        b->attempts++;
        if (result == ROLL_FAILED && b->attempts < r->params.max_attempts)
                return;
        if (job == ROLL_JOB_CHANGE) {
                b->unchanged = true;
                enter(b, ROLL_STARTING, now_ms);
        } else if (job == ROLL_JOB_START || result == ROLL_HARM) {
                b->given_up = true;
        }
        b->attempts = 0;
        roll_end(r, ROLL_COMMAND_FAILED, b->id, now_ms);
}

static void on_checked(struct roll *r, struct roll_broker *b, enum roll_result result, int64_t now_ms)
{
        if (result == ROLL_OK) {
                if (r->state == ROLL_GOING && r->trouble == ROLL_NO_TROUBLE)
                        enter(b, ROLL_DRAINING, now_ms);
                return;
        }
        if (b->attempts++ == 0) {
                b->since_ms = now_ms;
                for (struct roll_broker *o = r->brokers; o < r->brokers + r->n; o++)
                        if (!roll_is_away(o))
                                o->backlog_bytes = 0; /* of an earlier wait */
        }
        b->retry_at_ms = now_ms + r->params.retry_ms;
        /* The stop may need a replica that is being added, so a copy that advances is progress. */
        if (result == ROLL_HARM || now_ms - MAX(b->since_ms, r->copied_ms) >= r->params.heal_ms)
                roll_end(r, ROLL_UNSAFE, b->id, now_ms);
}

void roll_on_result(struct roll *r, int32_t id, enum roll_job job, enum roll_result result, int64_t now_ms)
{
        static const enum roll_phase after[N_ROLL_JOBS] = {
                [ROLL_JOB_RESTART] = ROLL_RETURNING,
                [ROLL_JOB_STOP] = ROLL_CHANGING,
                [ROLL_JOB_CHANGE] = ROLL_STARTING,
                [ROLL_JOB_START] = ROLL_RETURNING,
        };
        struct roll_broker *b = roll_find(r, id);

        if (!b || b->job != job)
                return; /* of an order that another one has replaced */
        b->job = ROLL_JOB_NONE;
        if (job == ROLL_JOB_CHECK) {
                on_checked(r, b, result, now_ms);
        } else if (job == ROLL_JOB_UNDO) {
                enter(b, ROLL_WAITING, now_ms); /* where it failed, the drain's lease ends it */
        } else if (job == ROLL_JOB_DRAIN) {
                b->drained = result == ROLL_OK;
                if (result == ROLL_NOT_YET)
                        b->retry_at_ms = now_ms + r->params.retry_ms;
                else if (result != ROLL_OK)
                        enter(b, ROLL_WAITING, now_ms);
                if (result == ROLL_FAILED || result == ROLL_HARM)
                        roll_end(r, ROLL_DRAIN_FAILED, id, now_ms);
        } else if (result != ROLL_OK) {
                on_command_failed(r, b, job, result, now_ms);
        } else if (job == ROLL_JOB_START && b->phase != ROLL_STARTING) {
                b->retry_at_ms =
                        now_ms + r->params.retry_ms; /* done blindly: the next look says what it is */
        } else {
                b->down = job == ROLL_JOB_STOP;
                enter(b, after[job], now_ms);
        }
        roll_check(r);
}

bool roll_awaits_probe(const struct roll *r)
{
        return r->params.probe_ms > 0 && !r->probed && r->state == ROLL_GOING && r->quiet &&
               count_under_way(r) == 0;
}

void roll_on_probe(struct roll *r, enum roll_trouble trouble, int32_t who, int64_t now_ms)
{
        assert(roll_awaits_probe(r));
        r->probed = trouble == ROLL_NO_TROUBLE;
        if (!r->probed && now_ms - r->probe_since_ms >= r->params.probe_ms)
                roll_end(r, trouble, who, now_ms);
}

/* --- a roll --- */

static bool add(struct roll *r, int32_t id, bool ours)
{
        if (r->n == ROLL_BROKERS_MAX)
                return false;
        r->brokers[r->n++] = (struct roll_broker){
                .id = id, .ours = ours, .phase = ROLL_WAITING, .epoch = ROLL_UNKNOWN, .life = ROLL_UNKNOWN};
        return true;
}

int roll_begin(struct roll *r, const struct roll_params *params, const int32_t *ids, int32_t n,
               const struct roll_look *look, int64_t now_ms)
{
        *r = (struct roll){.params = *params,
                           .who = ROLL_UNKNOWN,
                           .calm_ms = now_ms - params->pause_ms,
                           .probe_since_ms = now_ms};
        for (int32_t i = 0; i < n; i++) {
                if (roll_find(r, ids[i]))
                        return -EINVAL;
                if (!add(r, ids[i], true))
                        return -E2BIG;
        }
        for (int32_t i = 0; i < look->n; i++)
                if (!roll_find(r, look->brokers[i].id) && !add(r, look->brokers[i].id, false))
                        return -E2BIG;
        take_in(r, look, now_ms);
        for (int32_t i = 0; i < r->n; i++) {
                struct roll_broker *b = &r->brokers[i];

                b->was_down = !b->now.registered;
                b->single = b->was_down ? look->offline : 0;
                if (!b->was_down) {
                        b->epoch = b->now.epoch;
                        b->life = b->now.life;
                }
        }
        r->baseline = params->degraded ? roll_count_degraded(look) : 0;
        roll_check(r);
        return 0;
}

void roll_await(struct roll *r, int32_t id, int64_t now_ms)
{
        struct roll_broker *b = roll_find(r, id);

        assert(b && b->ours && b->phase == ROLL_WAITING);
        enter(b, ROLL_STARTING, now_ms);
        r->inherited++;
        roll_check(r);
}

/* Who did not come back is started: that does no harm to who runs. Who was not restarted has it all before
 * him. */
static enum roll_phase resumed_phase(const struct roll *r, const struct roll_broker *b)
{
        if (b->phase != ROLL_RETURNING)
                return b->phase;
        return r->trouble == ROLL_NOT_RESTARTED && r->who == b->id ? ROLL_DRAINING : ROLL_STARTING;
}

void roll_resume(struct roll *r, int64_t now_ms)
{
        for (int32_t i = 0; i < r->n; i++)
                r->brokers[i].phase = resumed_phase(r, &r->brokers[i]);
        r->state = ROLL_GOING;
        r->trouble = ROLL_NO_TROUBLE;
        r->who = ROLL_UNKNOWN;
        r->calm_ms = r->trouble_ms = r->probe_since_ms = now_ms;
        r->probed = r->quiet = false;
        for (int32_t i = 0; i < r->n; i++) {
                struct roll_broker *b = &r->brokers[i];

                b->job = ROLL_JOB_NONE;
                b->given_up = b->drained = b->down = false;
                enter(b, b->phase, now_ms);
        }
        r->inherited = count_under_way(r);
        roll_check(r);
}

void roll_check(const struct roll *r)
{
        for (int32_t i = 0; i < r->n; i++) {
                const struct roll_broker *b = &r->brokers[i];

                assert(b->ours || b->phase == ROLL_WAITING);
                assert((b->job != ROLL_JOB_RESTART && b->job != ROLL_JOB_STOP) || b->drained ||
                       b->undrainable);
                assert(b->job != ROLL_JOB_CHECK || b->phase == ROLL_WAITING);
                assert(b->job != ROLL_JOB_CHANGE || b->phase == ROLL_CHANGING);
        }
        assert(count_under_way(r) <= MAX(r->params.max_away, r->inherited));
        assert(r->state != ROLL_COMPLETE || count_under_way(r) == 0);
}
