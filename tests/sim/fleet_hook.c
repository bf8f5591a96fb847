/* A stop hook: feeds the real drain state machine as sidecar/drain/drain_run.c does. */
#include <stdio.h>

#include "stop/ruling_json.h"
#include "fleet.h"
#include "hook_outcome.h"

static struct drain_params params_of(const struct stop *s)
{
        return (struct drain_params){.deadline_ms = DEADLINE_MS,
                                     .hard_limit_ms = PLATFORM_MS,
                                     .no_controller_ms = NO_CONTROLLER_MS,
                                     .broker_silent_ms = SILENT_MS,
                                     .settle_ms = 5 * SECOND,
                                     .undo_ms = 5 * SECOND,
                                     .poll_ms = POLL_MS,
                                     .backoff_min_ms = POLL_MS,
                                     .backoff_max_ms = 4 * POLL_MS,
                                     .force_ms = HURRY_MS,
                                     .policy = s->limit == LIMIT_BLOCK ? DRAIN_BLOCK : DRAIN_PROCEED,
                                     .terms = {.elastic = s->limit != LIMIT_FIXED,
                                               .unlimited = s->limit >= LIMIT_ELASTIC,
                                               .blocks = s->limit == LIMIT_BLOCK},
                                     .unsafe = fleet.policy_forces ? DRAIN_UNSAFE_FORCE : DRAIN_UNSAFE_WAIT,
                                     .local = true,
                                     .stops_anyway = true,
                                     .restarts = s->intent == STOP_INTENT_RESTART,
                                     .overruled = s->forced || s->declares};
}

static struct node_probe probe_stopped(const struct member *m)
{
        return m->hung ? (struct node_probe){.contact = CONTACT_HANGS, .host = HOST_FINDS_FROZEN}
                       : (struct node_probe){.contact = CONTACT_REFUSED, .host = HOST_FINDS_NO_LISTENER};
}

/* A KRaft controller has no listener for clients, so the brokers speak for it while there are any. */
static struct node_probe probe_controller(const struct member *m)
{
        if (!m->node->up && !(fleet.has_broker && fleet.has_controller))
                return probe_stopped(m);
        if (fleet.has_broker)
                return (struct node_probe){.is_outside = !fleet.has_controller || !m->node->listed};
        return (struct node_probe){.contact = CONTACT_RESPONDS,
                                   .is_outside = !fleet.has_controller || fleet.n_voters == 1};
}

static struct drain_event query_broker(const struct member *m)
{
        struct drain_event ev = {.type = DRAIN_EV_BROKER_FAILED};

        if (!m->node->broker)
                ev.probe = probe_controller(m);
        else if (!m->node->up)
                ev.probe = probe_stopped(m);
        else
                ev.probe.is_outside = fleet.kafka && !m->node->listed;
        if (ev.probe.is_outside || ev.probe.contact != CONTACT_UNKNOWN)
                return ev;
        ev.type = DRAIN_EV_BROKER_ANSWER;
        ev.broker.leaders = fleet_leaders(m);
        if (!fleet.kafka) {
                ev.broker.epoch = m->node->starts;
                ev.broker.process_ms = 1; /* no process starts while its hook runs */
                ev.broker.zookeeper_down = fleet.state->zookeeper_down;
        }
        return ev;
}

static void add_backlog(struct progress *ahead)
{
        fleet_for_each (m) {
                if (!m->behind || !m->node->up || (ahead->awaited != 0 && ahead->awaited != m->id + 1))
                        continue;
                ahead->awaited = m->id + 1;
                ahead->left[PROGRESS_BACKLOG] = m->exit_ms == NEVER ? m->sync_ms - fleet.now_ms : 0;
        }
}

static struct drain_event query_cluster(struct member *m, enum drain_call call)
{
        const struct stop *s = &m->stop;
        bool hurried = !s->forced && drain_must_force(&s->core, fleet.now_ms);
        struct request q = {.call = call,
                            .force = s->forced || hurried,
                            .hurried = hurried && !fleet.policy_forces,
                            .replace = s->forced && s->core.state == DRAIN_WAITING,
                            .queues = drain_phase_is_waiting(s->core.state),
                            .left_ms = drain_limit_ms(&s->core) - fleet.now_ms};
        struct drain_event ev;

        /* A check has no counterpart of force or of a declaration. */
        q.predicts = !q.force && !s->declares && (!q.queues || fleet_below(fleet.n_nodes) == 0);
        judge_request(m);
        ev = fleet.backend->respond(m, &q);
        ev.endpoint = -1;
        ev.controller.ours = true;
        ev.controller.needed = ev.ruling.decision == RULING_WAIT && !s->forced;
        if (ev.http_status == 429) {
                ev.ahead.left[PROGRESS_POSITION] = ev.queue.position;
                if (fleet.pace == PACE_BACKLOG && fleet.has_controller)
                        add_backlog(&ev.ahead);
        }
        if (fleet.trace &&
            (ev.ruling.cause != s->core.ruling.cause || ev.queue.all_stopping != s->core.all_stopping))
                printf("%5lld s: node %d receives %d, cause %s, position %d%s\n",
                       (long long)(fleet.now_ms / SECOND), m->id, ev.http_status,
                       stop_cause_name(ev.ruling.cause) ?: "none", ev.queue.position,
                       ev.queue.all_stopping ? ", all stopping" : "");
        return ev;
}

static void finish(struct member *m)
{
        const struct drain *d = &m->stop.core;
        enum stop_gap gap = hook_outcome(d).gap;

        if (fleet.trace)
                printf("%5lld s: node %d ends as %s (%s), gap %s\n", (long long)(fleet.now_ms / SECOND),
                       m->id, drain_phase_name(d->state), drain_why_name(d->why),
                       stop_gap_name(gap) ?: "none");
        /* The hook starts another drain. */
        if (d->state == DRAIN_ABORTED && d->params.terms.blocks) {
                m->stop.wake_ms = fleet.now_ms + SECOND;
                return;
        }
        judge_stop(m, d->state, gap == GAP_NONE);
        fleet_stop_node(m, (d->state == DRAIN_DRAINED || d->state == DRAIN_CLEARED) && gap < GAP_NO_SLOT);
}

void hook_wake(struct member *m)
{
        static unsigned drains;
        struct drain_event ev = {.type = DRAIN_EV_TICK, .epoch = DRAIN_UNKNOWN};
        struct stop *s = &m->stop;
        struct drain_effects fx;

        if (!drain_phase_is_active(s->core.state)) {
                (void)snprintf(s->id, sizeof(s->id), "%u", ++drains);
                ev.type = DRAIN_EV_START;
        }
        for (;;) {
                ev.random = (uint32_t)fleet_below(INT32_MAX) * 2;
                hook_add_proof(&ev, fleet.kafka);
                drain_handle(&s->core, &ev, fleet.now_ms, &fx);
                /* Either response of a round may arrive first. */
                if (s->core.call != DRAIN_CALL_NONE && (!s->core.broker_asked || fleet_below(2) == 0))
                        ev = query_cluster(m, s->core.call);
                else if (s->core.broker_asked)
                        ev = query_broker(m);
                else
                        break;
        }
        s->wake_ms = fx.wake_ms;
        if (drain_phase_is_ended(s->core.state))
                finish(m);
}

void hook_begin(struct member *m)
{
        struct stop *s = &m->stop;
        struct drain_params params;

        *s = (struct stop){.active = true,
                           .intent = m->intent,
                           .declares = fleet.declared,
                           .limit = fleet.mixed_limits ? (enum limit)fleet_below(N_LIMITS) : fleet.limit,
                           .heard_ms = NEVER};
        s->began_ms = s->unsafe_ms = s->apart_ms = fleet.now_ms;
        m->told = s->intent == STOP_INTENT_STOP;
        params = params_of(s);
        drain_init(&s->core, &params, 1);
        if (fleet.trace)
                printf("%5lld s: node %d requests: %s, limit %d\n", (long long)(fleet.now_ms / SECOND), m->id,
                       stop_intent_name(s->intent), s->limit);
}

void hook_force(struct member *m)
{
        struct stop *s = &m->stop;
        struct drain_params params;

        if (s->forced || !drain_phase_is_active(s->core.state))
                return;
        s->forced = true;
        s->forced_ms = fleet.now_ms;
        params = params_of(s);
        wait_join(&s->core, &params, false, fleet.now_ms);
        fleet_trace(m, "is forced");
}
