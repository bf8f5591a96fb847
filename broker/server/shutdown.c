/* The hand-over: ControlledShutdown (api 7, R38, R42) until nothing is led any more, then the take-down.
 *
 * Every wait is bounded: an attempt by its request timeout, the attempts by controlled.shutdown.max.retries.
 * With ZooKeeper or every controller gone the stop still ends (KAFKA-9189).
 *
 * Nobody tells a process how long it has after a SIGTERM. So leadership goes first: at once when it is this
 * broker's turn, and after LEAVING_MS in any case. What waits for the turn then is only the end of the
 * process (docs/internals/controller.md#on-sigterm-transfer-leadership-first). */
#include "server/server_internal.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <systemd/sd-daemon.h>

#include "base/clock.h"
#include "base/slog.h"
#include "base/systemd_jobs.h"
#include "replica/last_records.h"
#include "wire/controlled_shutdown.h"
#include "wire/error.h"

#define ATTEMPT_TIMEOUT_MS 30000
#define CHECK_MS           200
#define NO_QUORUM_MS       10000
#define CONTROLLERS_MAX    3    /* changes of controller that cost no attempt */
#define SLOT_WAIT_MS       1000 /* a request that waits for the slot is answered by then */
#define SLOT_PAUSE_MS      100
#define TURN_PAUSE_MS      1000
#define LEAVING_MS         5000 /* less than the 10 s that Docker gives a process */
#define RULING_MS          3000
#define LINGER_MS          500
#define MANAGED_WAIT_MS    60000 /* under systemd, whose timer we extend: TimeoutStopSec= is 90 s */

struct shutdown_call {
        struct server *server;
        uint64_t attempt;
        int64_t began_ms;
};

static int32_t leaders_left(struct server *s)
{
        struct replica_counts n = {0};

        replica_manager_get_counts(s->replicas, &n);
        return n.led_replicated;
}

/* Under systemd the unit shows the progress, and its stop timer goes on while there is something to wait for.
 */
static void tell_progress(struct server *s)
{
        if (s->slot_holder[0]) {
                (void)sd_notifyf(0,
                                 "EXTEND_TIMEOUT_USEC=15000000\n"
                                 "STATUS=Waiting for its turn to stop, at most %lld s more: %d leader "
                                 "partitions left; waiting for %s",
                                 (long long)MAX((s->slot_until_ms - loop_now_ms(s->control_loop)) / 1000, 0),
                                 leaders_left(s), s->slot_holder);
                return;
        }
        (void)sd_notifyf(0,
                         "EXTEND_TIMEOUT_USEC=15000000\n"
                         "STATUS=Controlled shutdown: %d leader partitions left, attempt %d of %d",
                         leaders_left(s), s->config->controlled_shutdown_max_retries - s->attempts_left,
                         s->config->controlled_shutdown_max_retries);
}

/* It ends out of its turn, or is the one too many: what that means for clients. */
static void tell_consequences(struct server *s, int32_t left)
{
        char why[sizeof(s->slot_holder) + 128];

        if (s->slot_holder[0] == '\0' && s->isr_needed == 0)
                return;
        slog_warning("handover-not-alone",
                     "stopping while other brokers are offline or out of sync: partitions below "
                     "min.insync.replicas reject acks=all until a replica returns",
                     SL_STR("holder", s->slot_holder), SL_INT("below_min_isr", s->isr_needed),
                     SL_INT("leaders_left", left));
        if (s->isr_needed == 0)
                (void)snprintf(why, sizeof(why), "not back: %s", s->slot_holder);
        else
                (void)snprintf(why, sizeof(why), "%d partitions are below min.insync.replicas without it%s%s",
                               s->isr_needed, s->slot_holder[0] ? "; not back: " : "", s->slot_holder);
        handover_record_consequence(&s->handover, why);
}

static void record(struct server *s, const char *verdict, int32_t left)
{
        struct handover_end e = {.log_dirs = s->config->log_dirs,
                                 .broker = s->config->broker_id,
                                 .leaders_left = left,
                                 .epoch = atomic_load(&s->broker_epoch),
                                 .verdict = verdict};
        struct stop_evidence *evidence = &s->handover.evidence;

        evidence->ending = strcmp(verdict, "drained") == 0 ? ENDING_COMPLETED : ENDING_FAILED;
        evidence->obstacle = evidence->ruling.decision == RULING_NONE ? GAP_UNCHECKED : GAP_NONE;
        evidence->leaders = left;
        /* The controller's count misses what was lost before the slot was granted, or under another
         * controller. */
        evidence->proof.abandoned = last_records_abandoned(s->replicas) - s->handover.abandoned_before;
        handover_record_end(&s->handover, &e);
}

/* Each request that shows a client to be still on its way can extend the wait, and the end of a quota's
 * pause can shorten it. */
static void linger(struct server *s, int64_t at_least_ms)
{
        int64_t wait_ms = MAX(api_linger_until_ms(s->api) - clock_mono_ms(), at_least_ms);

        if (wait_ms <= 0) {
                if (api_has_unread_writes(s->api))
                        slog_warning(
                                "handover-unread-writes",
                                "stopping while a quota pauses a producer with acks=0; the records in its "
                                "connection are lost. Raise the quota, or use acks=1");
                server_take_down(s);
                return;
        }
        s->lingering = true;
        (void)sd_notify(
                0, "EXTEND_TIMEOUT_USEC=15000000\nSTATUS=Waiting for clients to move to the new leaders");
        loop_timer_arm(s->handover_timer, MIN(wait_ms, (int64_t)LINGER_MS), 0);
}

static void finish_handover(struct server *s, bool complete)
{
        int32_t left = leaders_left(s);

        loop_timer_disarm(s->handover_timer);
        s->attempt++;
        tell_consequences(s, left);
        if (complete)
                slog_info("handover-complete", "Shutdown status: complete");
        else
                slog_warning("handover-incomplete",
                             "Shutdown status: incomplete; the remaining partitions have no leader until the "
                             "controller elects one",
                             SL_MESSAGE_ID("ddc06089e63d4789ac928918c2474fdd"), SL_INT("leaders_left", left));
        record(s, complete ? "drained" : "incomplete", left);
        /* Clients request metadata about 100 ms after an error. If their only connection is closed by then,
         * librdkafka stalls for up to two seconds. */
        if (complete)
                linger(s, s->led_at_stop > left ? LINGER_MS : 0);
        else
                server_take_down(s);
}

static void try_handover(struct server *s);

static void attempt_failed(struct server *s, const char *why)
{
        slog_warning("handover-attempt-failed", "a controlled shutdown attempt did not complete",
                     SL_STR("why", why), SL_INT("attempts_left", s->attempts_left));
        handover_record_trouble(&s->handover, why);
        s->left_at_failure = leaders_left(s);
        s->retry_at_ms = loop_now_ms(s->control_loop) + s->config->controlled_shutdown_retry_backoff_ms;
        if (s->attempts_left <= 0)
                finish_handover(s, false);
}

/* It is the turn of another broker, or that one is not back yet (D3). Waiting for it costs no attempt, but
 * time; once this broker has handed over, only its end waits. It hands over even where a controller was too
 * slow to say that it is not its turn: out of time, it asks once more. */
static void wait_for_turn(struct server *s, const struct controlled_shutdown_response *res)
{
        int64_t now_ms = loop_now_ms(s->control_loop);
        char holder[sizeof(s->slot_holder)];

        (void)snprintf(holder, sizeof(holder), "%.*s", (int)MAX(res->slot_holder.len, 0),
                       res->slot_holder.data ? res->slot_holder.data : "an unknown broker");
        if (s->slot_holder[0] == '\0')
                slog_notice("handover-waits", "waiting for the drain slot before stopping",
                            SL_STR("holder", holder), SL_INT("seconds", (s->slot_until_ms - now_ms) / 1000));
        memcpy(s->slot_holder, holder, sizeof(holder));
        if (now_ms >= s->slot_until_ms && (s->leaving || res->error_code == KAFKA_NONE)) {
                finish_handover(s, res->error_code == KAFKA_NONE && res->remaining_partitions.n <= 0);
                return;
        }
        s->attempts_left++;
        s->left_at_failure = 0;
        s->retry_at_ms = now_ms + (res->error_code == KAFKA_NONE ? TURN_PAUSE_MS : SLOT_PAUSE_MS);
        tell_progress(s);
}

/* The controller has died with our request, nobody is in office, or who was elected still reads the cluster's
 * state: over soon, and no attempt. False: there is one, or this has taken as long as an attempt may. */
static bool wait_for_controller(struct server *s, int64_t began_ms, int r,
                                const struct controlled_shutdown_response *res)
{
        int64_t now_ms = loop_now_ms(s->control_loop);
        bool vacant = r < 0 ? r != -ECANCELED && r != -ETIMEDOUT : res->error_code == KAFKA_NOT_CONTROLLER;
        /* It has no lease, which a slow disk in ZooKeeper can cause for a moment at every heartbeat. */
        bool is_paused = r >= 0 && res->error_code == KAFKA_UNKNOWN_SERVER_ERROR;

        if (!vacant && !is_paused) {
                s->vacant_since_ms = 0;
                return false;
        }
        if (s->vacant_since_ms == 0)
                s->vacant_since_ms = began_ms;
        if (now_ms - s->vacant_since_ms >= ATTEMPT_TIMEOUT_MS)
                return false;
        s->attempts_left++;
        s->left_at_failure = 0;
        s->retry_at_ms = now_ms + SLOT_PAUSE_MS;
        return true;
}

static void note_records_at_risk(struct server *s, const struct controlled_shutdown_response *res)
{
        /* Apache Kafka's controller moves leaders without a transfer, and its response has no count. */
        bool skipped = s->led_at_stop > 0 && !replica_manager_controller_transfers(s->replicas);
        bool uncounted = res->remaining_partitions.n > 0 ||
                         (leaders_left(s) > 0 && !last_records_are_counted(s->replicas));

        /* Apache Kafka's controller reports zero, which must not erase what its predecessor forced. */
        if (res->forced_moves < s->handover.evidence.forced_moves)
                return;
        s->handover.evidence.forced_moves = res->forced_moves;
        s->handover.evidence.records_at_risk = skipped || uncounted ? -1 : res->records_at_risk;
}

static void note_ruling(struct server *s, const struct controlled_shutdown_response *res)
{
        struct ruling *ruling = &s->handover.evidence.ruling;
        bool lacks_turn = res->error_code == KAFKA_OPERATION_NOT_ATTEMPTED || res->slot_holder.len > 0;
        char name[40];

        if (res->error_code != KAFKA_NONE && !lacks_turn)
                return;
        /* Even a response without a gap counts the partitions that need this broker. */
        *ruling = (struct ruling){.decision = lacks_turn ? RULING_WAIT : RULING_GO,
                                  .gap = res->isr_needed > 0 ? GAP_UNSAFE : GAP_NONE};
        if (res->gap.len > 0) {
                (void)snprintf(name, sizeof(name), "%.*s", (int)res->gap.len, res->gap.data);
                ruling->gap = stop_gap_parse(name);
        }
        /* The broker that is ahead of this one may be down too. */
        *ruling = ruling_amend(*ruling, (struct late_facts){.lacks_slot = lacks_turn});
}

static void on_answer(int r, const void *response, struct arena *arena, void *userdata)
{
        const struct controlled_shutdown_response *res = response;
        cleanup_with(freep) struct shutdown_call *c = userdata;
        struct server *s = c->server;
        char why[128];

        (void)arena;
        if (c->attempt != s->attempt || s->state != SERVER_HANDING_OVER)
                return;
        s->attempt_in_flight = false;
        if (wait_for_controller(s, c->began_ms, r, res))
                return;
        if (r >= 0) {
                s->isr_needed = MAX(res->isr_needed, 0);
                note_ruling(s, res);
        }
        if (r >= 0 && res->error_code == KAFKA_NONE)
                note_records_at_risk(s, res);
        if (r >= 0 && (res->error_code == KAFKA_OPERATION_NOT_ATTEMPTED ||
                       (res->error_code == KAFKA_NONE && res->slot_holder.len > 0))) {
                wait_for_turn(s, res);
                return;
        }
        s->slot_holder[0] = '\0';
        if (r == -ECANCELED && s->moves_left > 0) { /* by a new controller: there is somebody to ask now */
                s->moves_left--;
                s->attempts_left++;
                s->retry_at_ms = loop_now_ms(s->control_loop);
        } else if (r < 0) {
                attempt_failed(s, r == -ENOENT ? "no controller is known" : strerror(-r));
        } else if (res->error_code == KAFKA_STALE_BROKER_EPOCH ||
                   res->error_code == KAFKA_BROKER_NOT_AVAILABLE) {
                /* We are dead to the controller: it moves what we led without being asked. Whether it has is
                 * another question (L1). */
                finish_handover(s, leaders_left(s) == 0);
        } else if (res->error_code != KAFKA_NONE) {
                attempt_failed(s, kafka_error_name(res->error_code));
        } else if (res->remaining_partitions.n > 0) {
                (void)snprintf(
                        why, sizeof(why),
                        "%d partitions have no other in-sync replica, or their transfer is unconfirmed",
                        res->remaining_partitions.n);
                attempt_failed(s, why);
        } else {
                finish_handover(s, true);
        }
}

static void try_handover(struct server *s)
{
        struct controlled_shutdown_request req;
        cleanup_with(freep) struct shutdown_call *c = malloc(sizeof(*c));
        const struct wire_api *api = wire_api_find(KEY_CONTROLLED_SHUTDOWN);
        int r = -ENOMEM;

        s->attempts_left--;
        s->attempt++;
        tell_progress(s);
        wire_init(api->request, &req);
        req.broker_id = s->config->broker_id;
        req.broker_epoch = atomic_load(&s->broker_epoch);
        req.slot_wait_ms = SLOT_WAIT_MS;
        req.follows = true;
        req.restarting = s->restarting;
        req.leaving = s->leaving = loop_now_ms(s->control_loop) >= s->leaving_at_ms;
        if (c) {
                *c = (struct shutdown_call){
                        .server = s, .attempt = s->attempt, .began_ms = loop_now_ms(s->control_loop)};
                s->attempt_in_flight = true;
                r = controller_link_request(s->link, api, 3, &req, ATTEMPT_TIMEOUT_MS, on_answer, c);
        }
        if (r < 0) {
                s->attempt_in_flight = false;
                attempt_failed(s, strerror(-r));
                return;
        }
        TAKE_PTR(c);
}

/* Without ZooKeeper nothing can be moved, and without its lease this broker serves nobody any more (F2): to
 * wait for all attempts would only make the stop longer (L5). Was the lease missing all the while? */
static bool no_quorum(struct server *s)
{
        int64_t now_ms = loop_now_ms(s->control_loop);

        if (zk_lease_valid(s->zk))
                s->lease_seen_ms = now_ms;
        return now_ms - s->lease_seen_ms >= NO_QUORUM_MS;
}

/* The controller goes on with what an attempt has left; when that is done nobody needs to wait for the next.
 */
static bool all_moved_meanwhile(struct server *s)
{
        return s->left_at_failure > 0 && leaders_left(s) == 0;
}

/* The controller has already moved its leadership, and every attempt to reach it would time out. */
static bool is_isolated_and_idle(struct server *s)
{
        const struct health_status health = health_monitor_status(s->health.monitor);

        return health.state == HEALTH_ISOLATED && health.stepped_down && leaders_left(s) == 0;
}

static int on_handover_timer(struct loop *l, void *userdata)
{
        struct server *s = userdata;

        if (s->state != SERVER_HANDING_OVER)
                return 0;
        if (s->lingering) {
                linger(s, 0);
                return 0;
        }
        if (no_quorum(s)) {
                slog_warning("handover-no-quorum", "ZooKeeper is unreachable: cannot transfer leadership");
                handover_record_trouble(&s->handover, "ZooKeeper is unreachable");
                finish_handover(s, false);
                return 0;
        }
        /* A controller that it still reaches gets a moment to rule, or the stop would be unchecked. */
        if (is_isolated_and_idle(s) && clock_mono_ms() - s->handover.started_mono_ms >= RULING_MS) {
                finish_handover(s, true);
                return 0;
        }
        if (!s->attempt_in_flight && (loop_now_ms(l) >= s->retry_at_ms || all_moved_meanwhile(s)))
                try_handover(s);
        else
                tell_progress(s);
        return 0;
}

/* R42's two settings bound it. But where we can ask for more time D3 is worth some of it. */
static int64_t turn_wait_ms(const struct server *s)
{
        int64_t own_ms = s->config->controlled_shutdown_max_retries *
                         MAX(s->config->controlled_shutdown_retry_backoff_ms, 1000);

        return getenv("NOTIFY_SOCKET") ? MAX(own_ms, MANAGED_WAIT_MS) : own_ms;
}

int server_init_shutdown(struct server *s)
{
        return loop_add_timer(s->control_loop, on_handover_timer, s, &s->handover_timer);
}

void server_on_handover_session_lost(struct server *s)
{
        if (s->lingering)
                return;
        slog_warning("handover-session-lost",
                     "the ZooKeeper session was lost during controlled shutdown: the broker leads no "
                     "partitions, and the controller will elect new leaders");
        handover_record_trouble(&s->handover, "the ZooKeeper session was lost");
        finish_handover(s, false);
}

/* Nothing is served yet, and loading cannot be cut short: it may go on for minutes, which nobody is to wait
 * for. What it wrote is as after a crash; the next start loads anew. */
static void leave_while_loading(struct server *s)
{
        (void)s;
        slog_notice("loading-cut-short", "shutdown requested while loading logs: exiting immediately");
        (void)sd_notify(0, "STOPPING=1\nSTATUS=Stopped while loading logs");
        _exit(0);
}

void server_stop(struct server *s, const char *why)
{
        if (s->state >= SERVER_STOPPING)
                return;
        slog_notice("server-stop", "shutdown requested", SL_STR("why", why));
        if (s->lingering) {
                server_take_down(s);
                return;
        }
        if (s->loading)
                leave_while_loading(s);
        if (s->state == SERVER_HANDING_OVER) {
                slog_warning("handover-cut-short",
                             "second shutdown request: aborting the controlled shutdown",
                             SL_INT("leaders_left", leaders_left(s)));
                record(s, "cut-short", leaders_left(s));
                server_take_down(s);
                return;
        }
        if (s->state == SERVER_STARTING || atomic_load(&s->broker_epoch) < 0) {
                server_take_down(s);
                return;
        }
        s->led_at_stop = leaders_left(s);
        handover_record_begin(&s->handover, why, s->led_at_stop);
        s->handover.abandoned_before = last_records_abandoned(s->replicas);
        if (!s->config->controlled_shutdown_enable) {
                handover_record_trouble(&s->handover, "controlled.shutdown.enable is false");
                record(s, "cut-short", s->led_at_stop);
                server_take_down(s);
                return;
        }
        /* ExecStop= may have been skipped or have failed before it reported the intent. */
        s->restarting = systemd_pending_jobs().restarts;
        server_set_state(s, SERVER_HANDING_OVER);
        /* What is moved away now is not fetched any more, so that this broker stays out of the ISR (R9). */
        replica_manager_begin_shutdown(s->replicas);
        s->attempts_left = s->config->controlled_shutdown_max_retries;
        s->moves_left = CONTROLLERS_MAX;
        s->lease_seen_ms = loop_now_ms(s->control_loop);
        s->slot_until_ms = s->lease_seen_ms + turn_wait_ms(s);
        s->leaving_at_ms = s->lease_seen_ms + MIN(LEAVING_MS, turn_wait_ms(s) / 3);
        loop_timer_arm(s->handover_timer, CHECK_MS, CHECK_MS);
        try_handover(s);
}
