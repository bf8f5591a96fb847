/* A stop hook of the fleet: its configuration, and what its client sees. */
#include <stdio.h>
#include <string.h>

#include "stop/ruling_json.h"
#include "fleet.h"

static struct stop_settings settings_of(const struct stop *s)
{
        return (struct stop_settings){
                .limits = {.deadline_ms = DEADLINE_MS,
                           .stop_timeout_ms = PLATFORM_MS,
                           .deadline_is_set = s->limit == LIMIT_FIXED,
                           .budgets = {NO_CONTROLLER_MS, SILENT_MS},
                           .deadline_policy = s->limit == LIMIT_BLOCK ? DEADLINE_BLOCK : DEADLINE_PROCEED,
                           .unsafe_policy = fleet.policy_forces ? UNSAFE_FORCE : UNSAFE_WAIT},
                .pace = {.settle_ms = 5 * SECOND,
                         .poll_ms = POLL_MS,
                         .backoff_min_ms = POLL_MS,
                         .backoff_max_ms = 4 * POLL_MS}};
}

static struct member *member_of(struct sim_client *c)
{
        return container_of(c, struct member, stop.client);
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

static struct drain_event query_broker(struct sim_client *c)
{
        const struct member *m = member_of(c);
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

static struct drain_event query_cluster(struct sim_client *c, const struct stop_request *ask,
                                        const struct stop_attempt *attempt)
{
        struct member *m = member_of(c);
        const struct stop *s = &m->stop;
        struct request q = {.call = c->core.call,
                            .ask = ask,
                            .attempt = attempt,
                            .force = ask->terms.force != FORCE_NONE};
        struct drain_event ev;

        /* A check has no counterpart of force or of a declaration. */
        q.predicts = !q.force && !s->declares && (!attempt->queues || fleet_below(fleet.n_nodes) == 0);
        judge_request(m);
        ev = fleet.backend->respond(m, &q);

        if (ev.reply.kind == RESPONSE_WAIT) {
                ev.ahead.left[PROGRESS_POSITION] = ev.reply.queue.position;
                if (fleet.pace == PACE_BACKLOG && fleet.has_controller)
                        add_backlog(&ev.ahead);
        }
        if (fleet.trace && (ev.reply.ruling.cause != s->client.core.ruling.cause ||
                            ev.reply.queue.all_stopping != s->client.core.all_stopping))
                printf("%5lld s: node %d receives refusal %d, cause %s, position %d%s\n",
                       (long long)(fleet.now_ms / SECOND), m->id, (int)ev.reply.kind,
                       stop_cause_name(ev.reply.ruling.cause) ?: "none", ev.reply.queue.position,
                       ev.reply.queue.all_stopping ? ", all stopping" : "");
        return ev;
}

static void finish(struct member *m)
{
        const struct stop_machine *d = &m->stop.client.core;
        enum stop_gap gap = hook_outcome(d).gap;

        if (fleet.trace)
                printf("%5lld s: node %d ends as %s (%s), gap %s\n", (long long)(fleet.now_ms / SECOND),
                       m->id, drain_phase_name(d->state), drain_why_name(d->why),
                       stop_gap_name(gap) ?: "none");
        /* The hook starts another drain. */
        if (d->state == DRAIN_ABORTED && d->request.terms.at_limit == LIMIT_NONE) {
                m->stop.wake_ms = fleet.now_ms + SECOND;
                return;
        }
        judge_stop(m, d->state, gap == GAP_NONE);
        fleet_stop_node(m, (d->state == DRAIN_DRAINED || d->state == DRAIN_CLEARED) && gap < GAP_NO_SLOT);
}

static struct stop_request request_of(const struct stop *s)
{
        const struct stop_options given = {.intent = s->intent,
                                           .force = s->forced ? FORCE_BY_OPERATOR : FORCE_NONE};
        struct stop_request r = stop_plan(s->limit >= LIMIT_ELASTIC ? BY_SERVICE : BY_REBOOT, &given,
                                          &s->client.settings.limits);

        r.replace = s->forced;
        r.cluster_stop = s->declares;
        r.keeps_disk = s->intent == STOP_INTENT_RESTART;
        memcpy(r.drain_id, s->id, sizeof(s->id));
        return r;
}

void hook_wake(struct member *m)
{
        static unsigned drains;
        struct stop *s = &m->stop;
        struct stop_request r;

        if (drain_phase_is_active(s->client.core.state)) {
                client_tick(&s->client, fleet.now_ms);
        } else {
                (void)snprintf(s->id, sizeof(s->id), "%u", ++drains);
                r = request_of(s);
                client_request(&s->client, &r, fleet.now_ms);
        }
        s->wake_ms = s->client.wake_ms;
        if (drain_phase_is_ended(s->client.core.state))
                finish(m);
}

void hook_begin(struct member *m)
{
        static const struct sim_cluster cluster = {
                .respond = query_cluster, .query_broker = query_broker, .below = fleet_below};
        struct stop *s = &m->stop;

        *s = (struct stop){.active = true,
                           .intent = m->intent,
                           .declares = fleet.declared,
                           .limit = fleet.mixed_limits ? (enum limit)fleet_below(N_LIMITS) : fleet.limit,
                           .heard_ms = NEVER};
        s->began_ms = s->unsafe_ms = s->apart_ms = fleet.now_ms;
        m->told = s->intent == STOP_INTENT_STOP;
        s->client = (struct sim_client){
                .cluster = &cluster, .settings = settings_of(s), .id = m->id, .is_kafka = fleet.kafka};
        if (fleet.trace)
                printf("%5lld s: node %d requests: %s, limit %d\n", (long long)(fleet.now_ms / SECOND), m->id,
                       stop_intent_name(s->intent), s->limit);
}

void hook_force(struct member *m)
{
        struct stop *s = &m->stop;
        struct stop_request r;

        if (s->forced || !drain_phase_is_active(s->client.core.state))
                return;
        s->forced = true;
        s->forced_ms = fleet.now_ms;
        r = stop_plan(BY_OPERATOR,
                      &(struct stop_options){.intent = STOP_INTENT_UNDECIDED, .force = FORCE_BY_OPERATOR},
                      &s->client.settings.limits);
        r.replace = true;
        client_request(&s->client, &r, fleet.now_ms);
        fleet_trace(m, "is forced");
}
