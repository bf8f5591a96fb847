/* The drain state machine. Pure: see machine_core.h for the diagram and the invariants. */
#include "stop/machine_core.h"

#include <assert.h>
#include <string.h>

#include "stop/wait_core.h"

#define QUEUE_FRONT      8    /* waiters that poll at the full rate */
#define FAR_BACK_POLL_MS 2000 /* added for the others, which must still notice a cluster shutdown */

void drain_check(const struct stop_machine *d)
{
        assert(d->state < N_DRAIN_PHASES && d->why < N_DRAIN_WHYS);
        assert(d->n_endpoints >= 0 && d->tried <= d->n_endpoints);
        assert(d->endpoint == 0 || d->endpoint < d->n_endpoints);
        /* Nothing is in flight, and nothing is due, unless the drain is active. */
        if (!drain_phase_is_active(d->state))
                assert(d->call == DRAIN_CALL_NONE && !d->broker_asked && d->next_ms == DRAIN_NEVER);
        /* Positive evidence only. */
        if (d->state == DRAIN_CONFIRMING || d->state == DRAIN_DRAINED)
                assert(d->remaining == 0 && d->leaders == 0);
        if (d->state == DRAIN_DRAINED)
                assert(d->round_remaining == 0 && d->round_leaders == 0 && d->moved == d->confirm_moved);
        assert(d->declined == DRAIN_IDLE || (d->state == DRAIN_UNDOING && d->undoes_only_own));
        if (d->state == DRAIN_CLEARED)
                assert(d->controller_state == CONTROLLER_CLEARED);
        if (drain_phase_is_ended(d->state))
                assert(d->ended_ms >= d->started_ms);
}

/* The one place that changes the state. */
static void set_state(struct stop_machine *d, enum drain_phase to)
{
        assert(drain_phase_may_follow(d->state, to));
        d->state = to;
}

static void drop_calls(struct stop_machine *d, struct drain_effects *fx)
{
        fx->cancel_calls = true;
        fx->call = DRAIN_CALL_NONE;
        fx->ask_broker = false;
        d->call = DRAIN_CALL_NONE;
        d->broker_asked = false;
}

static void start_undo(struct stop_machine *d, enum drain_why why, int64_t now_ms, struct drain_effects *fx);

static void end(struct stop_machine *d, enum drain_phase verdict, enum drain_why why, int64_t now_ms,
                struct drain_effects *fx)
{
        /* An undo would end another host's drain, or call a cluster shutdown off. */
        bool undo_harms = why == DRAIN_WHY_WRONG_HOST || d->ruling.cause == CAUSE_CLUSTER_SHUTDOWN;
        bool must_withdraw = stop_may_withdraw(&d->request) && drain_phase_is_failure(verdict) && !undo_harms;

        if (d->declined != DRAIN_IDLE) {
                /* If the undo has failed, the lease and the place expire, because nobody renews them. */
                verdict = d->declined;
                why = d->why;
                d->initial = DRAIN_UNKNOWN;
                d->declined = DRAIN_IDLE;
        } else if (must_withdraw) {
                d->declined = verdict;
                d->undoes_only_own = true;
                start_undo(d, why, now_ms, fx);
                return;
        }
        drop_calls(d, fx);
        d->next_ms = DRAIN_NEVER;
        d->ended_ms = now_ms;
        d->why = why;
        set_state(d, verdict);
}

static void start_call(struct stop_machine *d, enum drain_call call, struct drain_effects *fx)
{
        d->call = fx->call = call;
        d->next_ms = DRAIN_NEVER;
}

static void ask_broker(struct stop_machine *d, struct drain_effects *fx)
{
        d->broker_asked = fx->ask_broker = true;
        d->round_leaders = DRAIN_UNKNOWN;
        d->next_ms = DRAIN_NEVER;
}

static bool waits(const struct stop_machine *d)
{
        return drain_phase_is_waiting(d->state);
}

static enum drain_call first_call(const struct stop_machine *d)
{
        return wait_looks_first(d) ? DRAIN_CALL_LOOK : DRAIN_CALL_PUT;
}

/* A round asks the controller and the broker once each; it is over when both have answered or failed. */
static void start_round(struct stop_machine *d, struct drain_effects *fx)
{
        enum drain_call call = DRAIN_CALL_GET;

        d->tried = 0;
        d->round_remaining = DRAIN_UNKNOWN;
        if (d->state == DRAIN_UNDOING) {
                start_call(d, DRAIN_CALL_DELETE, fx);
                if (d->epoch == DRAIN_UNKNOWN)
                        ask_broker(d, fx); /* the shell may not even know its id yet */
                return;
        }
        if (d->is_misplaced) {
                ask_broker(d, fx);
                return;
        }
        /* `incomplete` means wait and ask again. PUT is idempotent, so asking again is free. */
        if (d->state == DRAIN_REQUESTING || waits(d))
                call = first_call(d);
        else if (d->ask_anew || d->controller_state == CONTROLLER_INCOMPLETE)
                call = DRAIN_CALL_PUT;
        d->ask_anew = false;
        start_call(d, call, fx);
        ask_broker(d, fx);
}

static void start_undo(struct stop_machine *d, enum drain_why why, int64_t now_ms, struct drain_effects *fx)
{
        drop_calls(d, fx);
        if (d->started_ms == 0 || drain_phase_is_ended(d->state))
                d->started_ms = now_ms;
        d->why = why;
        d->contact_ms = now_ms;
        wait_start_undo(d, why == DRAIN_WHY_UNDONE, now_ms);
        d->backoff_ms = 0;
        set_state(d, DRAIN_UNDOING);
        start_round(d, fx);
}

/* What is wrong at present. An undo keeps the reason it was begun for. */
static void set_trouble(struct stop_machine *d, enum drain_why why)
{
        if (d->state != DRAIN_UNDOING)
                d->why = why;
}

/* When ZooKeeper is known to be what is missing, the cluster does have a controller or would have
 * one: the honest verdict is that the drain is incomplete. */
static void give_up_without_controller(struct stop_machine *d, int64_t now_ms, struct drain_effects *fx)
{
        if (d->is_misplaced)
                end(d, DRAIN_INCOMPLETE, DRAIN_WHY_WRONG_HOST, now_ms, fx);
        else if (d->zookeeper_down)
                end(d, DRAIN_INCOMPLETE, DRAIN_WHY_ZOOKEEPER, now_ms, fx);
        else if (d->why == DRAIN_WHY_DISAGREE)
                end(d, DRAIN_INCOMPLETE, DRAIN_WHY_DISAGREE, now_ms, fx);
        else
                end(d, DRAIN_NO_CONTROLLER, DRAIN_WHY_NO_CONTROLLER, now_ms, fx);
}

/* What the deadline ended: a wait for somebody else, who then is the reason, or the drain itself. */
static enum drain_why why_too_late(const struct stop_machine *d)
{
        if (waits(d) || d->why == DRAIN_WHY_REFUSED)
                return d->why;
        return wait_withholds_verdict(d) ? wait_why(wait_own_ruling(d).cause) : DRAIN_WHY_DEADLINE;
}

/* Whether the deadline has expired for want of a controller. */
static bool lacks_contact(const struct stop_machine *d, int64_t now_ms)
{
        bool was_never_reached = d->contact_ms == d->started_ms && d->remaining == DRAIN_UNKNOWN;
        bool is_silent = (d->failures > 0 || d->zookeeper_down) && d->why != DRAIN_WHY_REFUSED &&
                         now_ms - d->contact_ms >= d->params.budgets.no_controller_ms;

        return was_never_reached || is_silent;
}

/* Every budget, on every event. */
static void check_budgets(struct stop_machine *d, int64_t now_ms, struct drain_effects *fx)
{
        enum wait_end expired = wait_judge(d, now_ms);

        if (expired == WAIT_DEADLINE && d->state == DRAIN_UNDOING)
                end(d, DRAIN_ABORTED, DRAIN_WHY_UNDO_FAILED, now_ms, fx);
        else if (expired == WAIT_NO_CONTROLLER || (expired == WAIT_DEADLINE && lacks_contact(d, now_ms)))
                give_up_without_controller(d, now_ms, fx);
        else if (expired == WAIT_DEADLINE)
                end(d, DRAIN_INCOMPLETE, why_too_late(d), now_ms, fx);
        else if (expired == WAIT_BROKER_SILENT)
                end(d, DRAIN_INCOMPLETE, DRAIN_WHY_BROKER_SILENT, now_ms, fx);
}

/* Decorrelated jitter: uniform between the minimum and three times the last sleep, below a ceiling. */
static int64_t next_backoff(const struct stop_machine *d, uint32_t random)
{
        int64_t base = d->params.backoff_min_ms;
        int64_t last = d->backoff_ms > 0 ? d->backoff_ms : base;
        int64_t span = MIN(last * 3, d->params.backoff_max_ms) - base;

        if (span <= 0)
                return base;
        return base + (int64_t)((uint64_t)random * (uint64_t)(span + 1) >> 32);
}

/* The next endpoint at once; a sleep (finish_round()) only when all have been tried. */
static void retry_elsewhere(struct stop_machine *d, enum drain_call call, uint32_t random,
                            struct drain_effects *fx)
{
        d->failures++;
        d->tried++;
        if (d->n_endpoints > 0)
                d->endpoint = (d->endpoint + 1) % d->n_endpoints;
        if (d->tried < d->n_endpoints) {
                start_call(d, call, fx);
                return;
        }
        d->tried = 0;
        d->backoff_ms = next_backoff(d, random);
}

/* A controller without ZooKeeper counts from memory: not evidence. One that is still at work on the ISRs
 * is given some time, so that producers do not wait for a follower that is about to exit. */
static bool both_views_are_zero(const struct stop_machine *d, int64_t now_ms)
{
        bool settled = d->zero_ms == DRAIN_NEVER || now_ms - d->zero_ms >= d->params.settle_ms;
        bool safe = !d->is_needed || drain_must_force(d, now_ms);

        return d->round_remaining == 0 && d->round_leaders == 0 && !d->zookeeper_down && settled && safe;
}

/* The controller's 0 without the broker's own: never "drained", but not waited for until the deadline either.
 */
static void compare_views(struct stop_machine *d, int64_t now_ms)
{
        if (d->round_remaining == DRAIN_UNKNOWN)
                return;
        if (d->round_remaining > 0 || d->round_leaders == 0) {
                d->silent_ms = DRAIN_NEVER;
        } else if (d->round_leaders > 0) {
                d->silent_ms = DRAIN_NEVER;
                d->why = DRAIN_WHY_DISAGREE;
        } else {
                d->silent_ms = d->silent_ms == DRAIN_NEVER ? now_ms : d->silent_ms;
                d->why = DRAIN_WHY_BROKER_SILENT;
        }
}

/* Moving the leaders in a hurry does not make the stop safe, so that is no success. */
static void succeed(struct stop_machine *d, enum drain_phase verdict, int64_t now_ms,
                    struct drain_effects *fx)
{
        bool ran_out_of_time = d->hurried && !stop_is_overruled(&d->request);

        d->ruling.gap = MAX(d->ruling.gap, wait_own_ruling(d).gap);
        if (ran_out_of_time && stop_gap_may_be_unsafe(d->ruling.gap))
                end(d, DRAIN_INCOMPLETE, DRAIN_WHY_UNSAFE, now_ms, fx);
        else
                end(d, verdict, DRAIN_WHY_NONE, now_ms, fx);
}

static void judge_round(struct stop_machine *d, int64_t now_ms, struct drain_effects *fx)
{
        compare_views(d, now_ms);
        if (wait_withholds_verdict(d))
                d->why = why_too_late(d);
        if (wait_withholds_verdict(d) || !both_views_are_zero(d, now_ms)) {
                if (d->state == DRAIN_CONFIRMING)
                        set_state(d, DRAIN_DRAINING);
        } else if (d->state == DRAIN_DRAINING) {
                d->confirm_moved = d->moved;
                set_state(d, DRAIN_CONFIRMING);
        } else if (d->moved != d->confirm_moved) {
                d->confirm_moved = d->moved; /* one poll after the *last* move */
        } else {
                succeed(d, DRAIN_DRAINED, now_ms, fx);
        }
}

static int64_t pause_after_round(struct stop_machine *d, uint32_t random)
{
        if (d->failures > 0)
                return d->backoff_ms;
        if (waits(d)) /* several may wait: not all in step */
                return d->params.poll_ms + (int64_t)(random % (uint32_t)d->params.poll_ms) +
                       (d->far_back ? FAR_BACK_POLL_MS : 0);
        if (d->state != DRAIN_DRAINING || d->controller_state != CONTROLLER_INCOMPLETE)
                return d->params.poll_ms;
        /* Asking again makes the controller look at every partition again: not at the pace of a poll. */
        d->backoff_ms = next_backoff(d, random);
        return MAX(d->params.poll_ms, MIN(d->backoff_ms, 5 * d->params.poll_ms));
}

/* Called when nothing is in flight and nothing is due. */
static void finish_round(struct stop_machine *d, const struct drain_event *ev, int64_t now_ms,
                         struct drain_effects *fx)
{
        if (d->state == DRAIN_REQUESTING && d->failures == 0) {
                /* The broker was asked who it is first, so that the request names its incarnation. */
                start_call(d, first_call(d), fx);
                return;
        }
        if (d->state == DRAIN_DRAINING || d->state == DRAIN_CONFIRMING)
                judge_round(d, now_ms, fx);
        if (drain_phase_is_active(d->state))
                d->next_ms = now_ms + pause_after_round(d, ev->random);
}

static void note_counts(struct stop_machine *d, const struct drain_event *ev, int64_t now_ms)
{
        int32_t remaining = ev->reply.remaining;

        if (d->initial == DRAIN_UNKNOWN) {
                d->initial = remaining;
                wait_note_progress(d, now_ms);
        }
        if (d->remaining == DRAIN_UNKNOWN || remaining < d->remaining || ev->reply.moved > d->moved)
                wait_note_progress(d, now_ms);
        if (d->state == DRAIN_CONFIRMING && remaining != 0)
                set_state(d, DRAIN_DRAINING);
        d->remaining = d->round_remaining = remaining;
        d->moved = ev->reply.moved;
        d->rf1_led = ev->reply.rf1_led;
        d->blocked = ev->reply.blocked_total;
        /* An operator has accepted the risk, and a controller without ZooKeeper has a rule of its own. */
        d->is_needed = ev->reply.ruling.decision == RULING_WAIT && !ev->reply.zookeeper_down &&
                       d->request.terms.force != FORCE_BY_OPERATOR;
        if (d->is_needed)
                set_trouble(d, DRAIN_WHY_UNSAFE);
        d->controller_state = ev->reply.state;
        d->generation = ev->reply.generation;
        if (remaining != 0 || ev->reply.state != CONTROLLER_DRAINING)
                d->zero_ms = DRAIN_NEVER;
        else if (d->zero_ms == DRAIN_NEVER)
                d->zero_ms = now_ms;
        if (d->epoch == DRAIN_UNKNOWN)
                d->epoch = ev->reply.epoch;
}

/* A controller answered. It counts as contact only with a quorum behind it. */
static void note_contact(struct stop_machine *d, const struct drain_event *ev, int64_t now_ms)
{
        if (ev->endpoint >= 0 && ev->endpoint < d->n_endpoints)
                d->endpoint = ev->endpoint;
        d->zookeeper_down = ev->reply.zookeeper_down;
        d->tried = 0;
        d->failures = 0;
        if (ev->reply.state != CONTROLLER_INCOMPLETE)
                d->backoff_ms = 0;
        set_trouble(d, ev->reply.zookeeper_down ? DRAIN_WHY_ZOOKEEPER : DRAIN_WHY_NONE);
        if (!ev->reply.zookeeper_down)
                d->contact_ms = now_ms;
}

/* A new controller does not know the drain of the one before it: ask again, with the same drain id. */
static void request_again(struct stop_machine *d, enum drain_call answered, uint32_t random,
                          struct drain_effects *fx)
{
        if (d->state != DRAIN_REQUESTING)
                set_state(d, DRAIN_REQUESTING);
        if (answered == DRAIN_CALL_PUT)
                retry_elsewhere(d, DRAIN_CALL_PUT, random, fx);
        else
                start_call(d, DRAIN_CALL_PUT, fx);
}

/* The controller that accepted the drain knows of none any more: somebody undid it. */
static bool was_cancelled(const struct stop_machine *d, enum drain_call call, const struct drain_event *ev)
{
        if (call != DRAIN_CALL_GET)
                return false;
        if (ev->reply.state == CONTROLLER_CANCELLED)
                return strcmp(ev->reply.drain_id, d->request.drain_id) == 0;
        return ev->reply.state == CONTROLLER_NONE && d->generation != DRAIN_UNKNOWN &&
               ev->reply.generation == d->generation;
}

/* A broker epoch also ends when the ZooKeeper session expires. The process then registers again and still has
 * to be drained, so as long as it responds, its own response decides (on_broker_epoch()). */
static void on_epoch_over(struct stop_machine *d, enum drain_phase verdict, int64_t now_ms,
                          struct drain_effects *fx)
{
        /* A paused process may have resumed and registered since it was last queried. */
        bool may_have_resumed = verdict == DRAIN_STALE && d->broker_asked && !d->is_disowned;
        /* That is no success: its successor may already serve, and the caller would go on to stop it. */
        bool has_died = d->process_ms != 0 && d->probe.contact != CONTACT_HANGS;

        if (d->process_ms == 0 || (d->broker_silent && !may_have_resumed)) {
                end(d, has_died ? DRAIN_BROKER_GONE : verdict, DRAIN_WHY_NONE, now_ms, fx);
                return;
        }
        d->failures++;
        d->backoff_ms = d->params.poll_ms;
        d->why = DRAIN_WHY_DISAGREE;
}

/* The other replicas of what the broker still leads go down with it, so no successor will appear. Or an
 * operator has forced a stop that was waiting for one. */
static bool leaders_are_stranded(const struct stop_machine *d, const struct drain_event *ev)
{
        bool is_stuck = ev->reply.state == CONTROLLER_INCOMPLETE && ev->reply.remaining > 0;

        bool is_accepted =
                ev->reply.ruling.decision == RULING_GO && (ev->reply.ruling.gap == GAP_TOO_FEW_REPLICAS ||
                                                           stop_gap_may_be_unsafe(ev->reply.ruling.gap));

        bool is_forced = stop_is_inevitable(&d->request) && ev->reply.ruling.cause == CAUSE_REPLICAS;

        return is_stuck && (ev->with_neighbours || is_forced) && is_accepted;
}

/* Nothing failed; it is somebody else's turn. A fixed deadline goes on meanwhile. */
static void on_wait(struct stop_machine *d, const struct drain_event *ev, int64_t now_ms,
                    struct drain_effects *fx)
{
        enum drain_phase to = stop_cause_is_slot(d->ruling.cause) ? DRAIN_WAITING : DRAIN_WAITING_SAFE;

        d->contact_ms = now_ms;
        d->failures = d->tried = 0;
        d->backoff_ms = 0;
        d->zookeeper_down = false;
        if (ev->reply.remaining != DRAIN_UNKNOWN)
                d->remaining = ev->reply.remaining;
        if (drain_reply_waits_for_safety(&ev->reply))
                d->blocked = ev->reply.blocked_total;
        d->why = wait_why(d->ruling.cause);
        if (wait_refuses(d, d->ruling)) {
                end(d, DRAIN_INCOMPLETE, d->why, now_ms, fx);
                return;
        }
        if (d->state == DRAIN_DRAINING || d->state == DRAIN_CONFIRMING)
                set_state(d, DRAIN_REQUESTING); /* we had it, and it was taken from us */
        if (d->state == to)
                return;
        set_state(d, to);
        /* too little time to wait even for the next poll */
        if (to == DRAIN_WAITING_SAFE && drain_must_force(d, now_ms) &&
            wait_own_ruling(d).decision == RULING_GO)
                start_call(d, DRAIN_CALL_PUT, fx);
}

static void on_cluster_stop(struct stop_machine *d, int64_t now_ms, struct drain_effects *fx)
{
        /* No stop takes its turn now, so no restart is safe. The stop of a single node has no such cause. */
        if (stop_may_withdraw(&d->request) && d->ruling.cause == CAUSE_CLUSTER_SHUTDOWN)
                end(d, DRAIN_INCOMPLETE, DRAIN_WHY_UNSAFE, now_ms, fx);
        else
                end(d, DRAIN_CLUSTER_STOP, DRAIN_WHY_NONE, now_ms, fx);
}

static void on_look(struct stop_machine *d, const struct drain_event *ev, int64_t now_ms,
                    struct drain_effects *fx)
{
        d->rf1_led = ev->reply.rf1_led;
        d->ruling = wait_own_ruling(d);
        if (d->ruling.decision == RULING_GO)
                start_call(d, DRAIN_CALL_PUT, fx);
        else
                on_wait(d, ev, now_ms, fx);
}

/* The drain that is in progress is the one to wait for, whichever client began it. */
static void adopt_drain_id(struct stop_machine *d, const struct drain_reply *r)
{
        bool exists = r->state != CONTROLLER_NONE && r->state != CONTROLLER_STALE &&
                      r->state != CONTROLLER_CANCELLED;

        if (exists && r->drain_id[0])
                memcpy(d->request.drain_id, r->drain_id, sizeof(d->request.drain_id));
}

static void on_answer(struct stop_machine *d, const struct drain_event *ev, int64_t now_ms,
                      struct drain_effects *fx)
{
        enum controller_drain_state state = ev->reply.state;
        enum drain_call call = d->call;

        d->call = DRAIN_CALL_NONE;
        note_contact(d, ev, now_ms);
        adopt_drain_id(d, &ev->reply);
        if (d->state == DRAIN_UNDOING) {
                if (ev->reply.zookeeper_down)
                        retry_elsewhere(d, call, ev->random, fx);
                else
                        end(d, DRAIN_ABORTED, d->why, now_ms, fx);
        } else if (state == CONTROLLER_STALE || (d->epoch != DRAIN_UNKNOWN && ev->reply.epoch > d->epoch)) {
                on_epoch_over(d, DRAIN_STALE, now_ms, fx);
        } else if (state == CONTROLLER_CLUSTER_STOP) {
                on_cluster_stop(d, now_ms, fx);
        } else if (call == DRAIN_CALL_LOOK) {
                on_look(d, ev, now_ms, fx);
        } else if (was_cancelled(d, call, ev)) {
                end(d, DRAIN_ABORTED, DRAIN_WHY_CANCELLED, now_ms, fx);
        } else if (state == CONTROLLER_NONE || state == CONTROLLER_CANCELLED || state == CONTROLLER_WAITING) {
                request_again(d, call, ev->random, fx);
        } else {
                note_counts(d, ev, now_ms);
                if (state == CONTROLLER_CLEARED && !wait_withholds_verdict(d)) {
                        succeed(d, DRAIN_CLEARED, now_ms, fx);
                } else if (leaders_are_stranded(d, ev)) {
                        end(d, DRAIN_INCOMPLETE, DRAIN_WHY_UNSAFE, now_ms, fx);
                } else if (d->state == DRAIN_REQUESTING || waits(d)) {
                        set_state(d, DRAIN_DRAINING);
                        if (!d->broker_asked)
                                ask_broker(d, fx);
                }
        }
}

static void on_unknown_broker(struct stop_machine *d, enum drain_call call, uint32_t random, int64_t now_ms,
                              struct drain_effects *fx)
{
        /* This host's broker has yet to report what it leads, and unknown is not zero. */
        if (stop_is_local(&d->request) && d->leaders == DRAIN_UNKNOWN && d->broker_asked &&
            !d->broker_silent) {
                retry_elsewhere(d, call, random, fx);
                return;
        }
        /* There is nothing to drain. But a broker that says it leads partitions is not done, whatever this
         * controller knows; what it said before it fell silent does not count. */
        if (d->leaders <= 0 || d->broker_silent) {
                on_epoch_over(d, DRAIN_UNKNOWN_BROKER, now_ms, fx);
                return;
        }
        retry_elsewhere(d, call, random, fx);
        d->why = DRAIN_WHY_DISAGREE;
}

/* A broker has responded, so the budget for a missing controller does not apply. The round ends here, or the
 * error of a broker that is down would hide the reason for the wait. */
static void await_credentials(struct stop_machine *d, enum drain_call call, uint32_t random, int64_t now_ms,
                              struct drain_effects *fx)
{
        if (waits(d))
                set_state(d, DRAIN_REQUESTING);
        d->contact_ms = now_ms;
        d->tried = d->n_endpoints;
        retry_elsewhere(d, call, random, fx);
        d->why = DRAIN_WHY_REFUSED;
}

/* An operator's command fails immediately, so that the operator can correct it. */
static void on_refused(struct stop_machine *d, enum drain_call call, uint32_t random, int64_t now_ms,
                       struct drain_effects *fx)
{
        if (d->state == DRAIN_UNDOING) {
                end(d, DRAIN_ABORTED, DRAIN_WHY_UNDO_FAILED, now_ms, fx);
        } else if (wait_outlasts_rejection(d)) {
                await_credentials(d, call, random, now_ms, fx);
        } else if (wait_outlasts_refusal(d)) {
                retry_elsewhere(d, call, random, fx);
                d->why = DRAIN_WHY_REFUSED;
        } else {
                end(d, DRAIN_INCOMPLETE, DRAIN_WHY_REFUSED, now_ms, fx);
        }
}

static void on_refusal(struct stop_machine *d, const struct drain_event *ev, int64_t now_ms,
                       struct drain_effects *fx)
{
        enum response_kind refusal = ev->reply.kind;
        bool nothing_left =
                refusal == RESPONSE_UNKNOWN_NODE || refusal == RESPONSE_STALE || refusal == RESPONSE_UNDONE;
        enum drain_call call = d->call;

        d->call = DRAIN_CALL_NONE;
        d->refusal = refusal;
        if (drain_reply_waits(&ev->reply) && d->state != DRAIN_UNDOING) {
                on_wait(d, ev, now_ms, fx);
        } else if (refusal == RESPONSE_UNDONE && d->state != DRAIN_UNDOING) {
                end(d, DRAIN_ABORTED, DRAIN_WHY_CANCELLED, now_ms, fx);
        } else if (refusal == RESPONSE_UNAVAILABLE || refusal == RESPONSE_UNEXPECTED) {
                d->zookeeper_down |= ev->reply.zookeeper_down;
                retry_elsewhere(d, call, ev->random, fx);
                set_trouble(d, d->zookeeper_down ? DRAIN_WHY_ZOOKEEPER : DRAIN_WHY_NO_CONTROLLER);
        } else if (response_is_rejection(refusal)) {
                on_refused(d, call, ev->random, now_ms, fx);
        } else if (d->state == DRAIN_UNDOING && nothing_left) {
                /* Who asks for it may have mistyped the id, and leave the broker that was meant drained. */
                bool mistaken = refusal == RESPONSE_UNKNOWN_NODE && d->why == DRAIN_WHY_UNDONE;

                end(d, mistaken ? DRAIN_UNKNOWN_BROKER : DRAIN_ABORTED, mistaken ? DRAIN_WHY_NONE : d->why,
                    now_ms, fx);
        } else if (refusal == RESPONSE_UNKNOWN_NODE) {
                on_unknown_broker(d, call, ev->random, now_ms, fx);
        } else if (refusal == RESPONSE_STALE) {
                on_epoch_over(d, DRAIN_STALE, now_ms, fx);
        } else {
                d->contact_ms = now_ms; /* only a controller gives these refusals */
                retry_elsewhere(d, call, ev->random, fx);
                if (refusal == RESPONSE_BUSY)
                        set_trouble(d, DRAIN_WHY_BUSY);
        }
}

static void on_failure(struct stop_machine *d, const struct drain_event *ev, struct drain_effects *fx)
{
        enum drain_call call = d->call;

        d->call = DRAIN_CALL_NONE;
        retry_elsewhere(d, call, ev->random, fx);
        set_trouble(d, d->zookeeper_down ? DRAIN_WHY_ZOOKEEPER : DRAIN_WHY_NO_CONTROLLER);
}

static void on_broker_epoch(struct stop_machine *d, const struct drain_event *ev, int64_t now_ms,
                            struct drain_effects *fx)
{
        if (d->epoch == DRAIN_UNKNOWN)
                d->epoch = ev->broker.epoch;
        /* A process that is between two sessions will register again, so its stop needs a ruling too. */
        if (ev->broker.epoch == d->epoch || (ev->broker.epoch == DRAIN_UNKNOWN && d->process_ms == 0))
                d->process_ms = ev->broker.process_ms;
        if (ev->broker.epoch <= d->epoch || d->state == DRAIN_UNDOING)
                return;
        if (d->process_ms == 0 || ev->broker.process_ms != d->process_ms) {
                /* The drain was its predecessor's, which has died during it if the drain has seen it. */
                end(d, d->process_ms == 0 ? DRAIN_STALE : DRAIN_BROKER_GONE, DRAIN_WHY_NONE, now_ms, fx);
                return;
        }
        d->epoch = ev->broker.epoch;
        d->failures = d->tried = 0;
        drop_calls(d, fx);
        request_again(d, DRAIN_CALL_NONE, ev->random, fx);
}

/* A node that serves no client protects nothing by waiting, and its restart may be what the cluster needs. */
static void consider_exit(struct stop_machine *d, int64_t now_ms, struct drain_effects *fx)
{
        bool lacks_controller =
                (d->why == DRAIN_WHY_NO_CONTROLLER && d->failures > 0) || d->why == DRAIN_WHY_ZOOKEEPER;

        if (!drain_phase_is_active(d->state) || !wait_takes_exit(d, now_ms))
                return;
        d->exit = d->watch.last.exit;
        if (!d->broker_silent || (lacks_controller && d->exit != EXIT_EXPIRED)) {
                give_up_without_controller(d, now_ms, fx);
                return;
        }
        d->ruling = ruling_amend(d->ruling,
                                 (struct late_facts){.lacks_check = d->ruling.decision == RULING_NONE});
        end(d, DRAIN_INCOMPLETE, DRAIN_WHY_BROKER_SILENT, now_ms, fx);
}

static void on_broker_answer(struct stop_machine *d, const struct drain_event *ev, int64_t now_ms,
                             struct drain_effects *fx)
{
        d->broker_asked = d->broker_silent = d->is_misplaced = false;
        d->silent_ms = DRAIN_NEVER;
        if (d->state == DRAIN_CONFIRMING && ev->broker.leaders != 0)
                set_state(d, DRAIN_DRAINING);
        d->leaders = d->round_leaders = ev->broker.leaders;
        d->own_single = ev->broker.single;
        /* Who has no controller to ask takes the broker's word on what is missing. */
        if (d->failures > 0)
                d->zookeeper_down = ev->broker.zookeeper_down;
        on_broker_epoch(d, ev, now_ms, fx);
        if (d->state == DRAIN_REQUESTING && wait_own_ruling(d).decision == RULING_REJECT)
                end(d, DRAIN_INCOMPLETE, wait_why(wait_own_ruling(d).cause), now_ms, fx);
        consider_exit(d, now_ms, fx);
}

static void on_broker_failure(struct stop_machine *d, const struct drain_event *ev, int64_t now_ms,
                              struct drain_effects *fx)
{
        d->broker_asked = false;
        d->broker_silent = true;
        d->probe = ev->probe;
        consider_exit(d, now_ms, fx);
}

/* The stop cannot be checked until the configuration is corrected. A request would drain the other broker. */
static void on_wrong_host(struct stop_machine *d, const struct drain_event *ev, int64_t now_ms,
                          struct drain_effects *fx)
{
        if (d->state != DRAIN_REQUESTING || !wait_outlasts_misplacement(d)) {
                end(d, d->state == DRAIN_UNDOING ? DRAIN_ABORTED : DRAIN_INCOMPLETE, DRAIN_WHY_WRONG_HOST,
                    now_ms, fx);
                return;
        }
        drop_calls(d, fx);
        d->is_misplaced = true;
        d->why = DRAIN_WHY_WRONG_HOST;
        d->failures++;
        d->backoff_ms = next_backoff(d, ev->random);
}

static void note_ruling(struct stop_machine *d, const struct drain_event *ev, int64_t now_ms)
{
        if (d->declined != DRAIN_IDLE)
                return;
        d->ruling = ev->reply.ruling;
        d->lost_ensemble = ev->lost_ensemble;
        if (ev->reply.queue.known) {
                d->all_stopping = ev->reply.queue.all_stopping;
                d->far_back = ev->reply.queue.position > QUEUE_FRONT;
        }
        if (progress_note(&d->ahead, &ev->ahead))
                wait_note_progress(d, now_ms);
}

static void on_reply(struct stop_machine *d, const struct drain_event *ev, int64_t now_ms,
                     struct drain_effects *fx)
{
        assert(ev->reply.kind < N_RESPONSE_KINDS);
        proof_note(&d->proof, &ev->reply.proof, d->remaining);
        note_ruling(d, ev, now_ms);
        if (ev->reply.kind == RESPONSE_OK)
                on_answer(d, ev, now_ms, fx);
        else if (ev->reply.kind == RESPONSE_NONE)
                on_failure(d, ev, fx);
        else
                on_refusal(d, ev, now_ms, fx);
}

static void on_start(struct stop_machine *d, const struct drain_event *ev, int64_t now_ms,
                     struct drain_effects *fx)
{
        const struct drain_params params = d->params;
        const struct stop_request request = d->request;
        enum drain_phase state = d->state;
        int n_endpoints = d->n_endpoints, endpoint = d->endpoint;

        stop_machine_init(d, &params, n_endpoints);
        d->request = request;
        d->state = state;
        d->endpoint = endpoint;
        d->started_ms = d->progress_ms = d->contact_ms = now_ms;
        wait_start(d, now_ms);
        d->epoch = request.epoch;
        d->process_ms = request.epoch == DRAIN_UNKNOWN ? 0 : request.proof.process_ms;
        d->proof = request.proof;
        d->all_stopping = ev->in_shutdown;
        set_state(d, DRAIN_REQUESTING);
        ask_broker(d, fx);
}

static void dispatch(struct stop_machine *d, const struct drain_event *ev, int64_t now_ms,
                     struct drain_effects *fx)
{
        proof_note(&d->proof, &ev->proof, d->remaining);
        switch (ev->type) {
        case DRAIN_EV_TICK:
                if (now_ms >= d->next_ms)
                        start_round(d, fx);
                break;
        case DRAIN_EV_REPLY:
                on_reply(d, ev, now_ms, fx);
                break;
        case DRAIN_EV_BROKER_ANSWER:
                on_broker_answer(d, ev, now_ms, fx);
                break;
        case DRAIN_EV_BROKER_FAILED:
                on_broker_failure(d, ev, now_ms, fx);
                break;
        case DRAIN_EV_WRONG_HOST:
                on_wrong_host(d, ev, now_ms, fx);
                break;
        case DRAIN_EV_BROKER_GONE:
                /* An operator's undo may be waiting for the controller that this restart brings back. */
                if (d->state != DRAIN_UNDOING || d->why != DRAIN_WHY_UNDONE)
                        end(d, DRAIN_BROKER_GONE, DRAIN_WHY_NONE, now_ms, fx);
                break;
        case DRAIN_EV_WITHDRAW:
                if (stop_may_withdraw(&d->request) && d->state != DRAIN_UNDOING)
                        end(d, DRAIN_SKIPPED, DRAIN_WHY_TERMINATED, now_ms, fx);
                break;
        case DRAIN_EV_START:
        case DRAIN_EV_LOST:
        case DRAIN_EV_UNDO:
        case DRAIN_EV_UNDO_OWN:
        case N_DRAIN_EVENTS:
                break;
        }
}

static void on_undo(struct stop_machine *d, bool only_own, int64_t now_ms, struct drain_effects *fx)
{
        /* The request in flight may spare the very drain that this caller means. */
        bool widens = d->undoes_only_own && !only_own;

        if (d->state != DRAIN_UNDOING) {
                d->undoes_only_own = only_own;
                start_undo(d, DRAIN_WHY_UNDONE, now_ms, fx);
                return;
        }
        /* Unlike a caller that withdraws, this one needs to know whether the undo succeeds. */
        if (d->declined != DRAIN_IDLE) {
                d->declined = DRAIN_IDLE;
                d->why = DRAIN_WHY_UNDONE;
                wait_start_undo(d, true, now_ms);
        }
        if (widens) {
                d->undoes_only_own = false;
                drop_calls(d, fx);
                start_round(d, fx);
        }
}

void drain_handle(struct stop_machine *d, const struct drain_event *ev, int64_t now_ms,
                  struct drain_effects *ret)
{
        bool active = drain_phase_is_active(d->state);

        *ret = (struct drain_effects){.wake_ms = DRAIN_NEVER, .from = d->state};
        if (active)
                wait_update(d, now_ms);
        if (ev->type == DRAIN_EV_START && !active)
                on_start(d, ev, now_ms, ret);
        else if (ev->type == DRAIN_EV_UNDO || ev->type == DRAIN_EV_UNDO_OWN)
                on_undo(d, ev->type == DRAIN_EV_UNDO_OWN, now_ms, ret);
        else if (ev->type == DRAIN_EV_LOST && drain_phase_may_follow(d->state, DRAIN_LOST))
                end(d, DRAIN_LOST, DRAIN_WHY_SLOT_LOST, now_ms, ret);
        else if (active)
                dispatch(d, ev, now_ms, ret);
        if (drain_phase_is_active(d->state) && d->call == DRAIN_CALL_NONE && !d->broker_asked &&
            d->next_ms == DRAIN_NEVER)
                finish_round(d, ev, now_ms, ret);
        if (drain_phase_is_active(d->state)) {
                wait_update(d, now_ms);
                check_budgets(d, now_ms, ret);
        }
        if (drain_phase_is_active(d->state))
                ret->wake_ms = MIN(d->next_ms, wait_next_ms(d));
        d->request.proof = d->proof;
        drain_check(d);
}

void stop_machine_init(struct stop_machine *d, const struct drain_params *params, int n_endpoints)
{
        *d = (struct stop_machine){
                .request = {.caller = BY_OPERATOR, .terms.at_limit = LIMIT_REPORTS},
                .params = *params,
                .state = DRAIN_IDLE,
                .silent_ms = DRAIN_NEVER,
                .next_ms = DRAIN_NEVER,
                .n_endpoints = n_endpoints,
                .epoch = DRAIN_UNKNOWN,
                .generation = DRAIN_UNKNOWN,
                .zero_ms = DRAIN_NEVER,
                .remaining = DRAIN_UNKNOWN,
                .initial = DRAIN_UNKNOWN,
                .leaders = DRAIN_UNKNOWN,
                .round_remaining = DRAIN_UNKNOWN,
                .round_leaders = DRAIN_UNKNOWN,
        };
}

void drain_hurry_undo(struct stop_machine *d, int64_t now_ms)
{
        assert(d->state == DRAIN_UNDOING);
        d->deadline_ms = MIN(d->deadline_ms, now_ms + d->params.undo_ms);
}

void drain_set_endpoints(struct stop_machine *d, int n_endpoints)
{
        assert(n_endpoints >= d->n_endpoints);
        d->n_endpoints = n_endpoints;
}

void drain_prefer_endpoint(struct stop_machine *d, int endpoint)
{
        assert(endpoint >= 0 && endpoint < d->n_endpoints && !drain_phase_is_active(d->state));
        d->endpoint = endpoint;
}
