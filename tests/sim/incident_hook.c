/* The stop hooks and sidecars of an incident. They feed the real cores as sidecar/drain/drain_run.c does. */
#include <stdio.h>

#include "hook_outcome.h"
#include "incident.h"

#define POLL_MS   (2 * SECOND)
#define UPKEEP_MS (10 * SECOND)

static struct wait_limits limits;

static struct hook {
        struct fake_client client;
        struct stop_request request;
        struct drain core;
        int64_t wake_ms;
} hooks[FAKE_NODES + 1];

/* What a node that is cut off still believes. */
static struct fake_kafka island;

void hooks_reset(void)
{
        limits = incident_limits();
        fake_init(&island, cluster.layout);
        island.n_nodes = cluster.n_nodes;
        island.now = cluster.now;
        island.now.zookeeper_down = island.slot_replicated = island.slot_listed = true;
        island.now.partitions->n_isr = 1; /* nothing is written */
        for_each_node (id) {
                fake_client_init(&hooks[id].client, id);
                hooks[id].client.memory.lease_ms = LEASE_MS;
                hooks[id].client.memory.host[0] = (char)('a' + id);
                hooks[id].client.memory.back = (struct return_policy){.leaders_ms = 30 * SECOND};
                hooks[id].client.blind_to = incident.blind_to[id];
                hooks[id].client.skew_ms = (incident_below(7) - 3) * SECOND;
        }
}

static struct fake_kafka *cluster_seen_by(int32_t id)
{
        if (!world.hosts[id].cut_off)
                return &cluster;
        island.now_ms = cluster.now_ms;
        island.now.partitions->isr[0] = island.now.partitions->leader =
                island.now.partitions->order[island.now.partitions->order[0] == id];
        for_each_node (other) {
                island.now.nodes[other].up = other == id;
                island.now.nodes[other].unreachable = other != id;
        }
        return &island;
}

static struct step_reply serve(int32_t id, enum driver_op op, const struct stop_request *ask)
{
        struct fake_client *c = &hooks[id].client;

        if (incident_contact(c) != CONTACT_RESPONDS)
                return c->step.reply = (struct step_reply){.kind = REPLY_ERROR};
        c->ask = ask ? *ask : (struct stop_request){0};
        c->request = (struct driver_request){
                .op = op, .broker = id, .ask = ask ? &c->ask : NULL, .local_stop = ask && ask->local_stop};
        return fake_serve(cluster_seen_by(id), c);
}

static int32_t count_single_replicas(int32_t id)
{
        int32_t n = 0;

        for_each_data_partition (p)
                n += p->n_replicas == 1 && p->leader == id;
        return n;
}

static struct drain_event query_broker(int32_t id)
{
        struct drain_event ev = {.type = DRAIN_EV_BROKER_FAILED, .probe = incident_probe(&hooks[id].client)};

        if (ev.probe.contact == CONTACT_RESPONDS) {
                ev.type = DRAIN_EV_BROKER_ANSWER;
                ev.broker.leaders = fake_leaders(cluster_seen_by(id), id);
                ev.broker.single = count_single_replicas(id);
        }
        return ev;
}

static struct drain_event query_cluster(int32_t id)
{
        struct hook *h = &hooks[id];
        struct stop_request ask = h->request;
        struct drain_event ev;

        ask.deadline_ms = drain_limit_ms(&h->core) - world.now_ms;
        ask.force = ask.hurried = drain_must_force(&h->core, world.now_ms);
        ask.queues = drain_phase_is_waiting(h->core.state);
        wait_describe_exits(&h->core, world.now_ms, &ask);
        (void)serve(id, h->core.call == DRAIN_CALL_PUT ? DRIVER_DRAIN_START : DRIVER_DRAIN_POLL,
                    h->core.call == DRAIN_CALL_LOOK ? NULL : &ask);
        ev = fake_event_of(&h->client.step);
        ev.endpoint = -1;
        ev.controller.ours = true;
        ev.controller.rf1_led = count_single_replicas(id);
        if (ev.http_status == DRIVER_WAIT) {
                ev.ahead.left[PROGRESS_POSITION] = ev.queue.position;
                incident_add_backlog(&ev.ahead);
        }
        if (ev.ruling.cause != h->core.ruling.cause && ev.ruling.cause != CAUSE_NONE)
                incident_trace(id, stop_cause_name(ev.ruling.cause));
        return ev;
}

static void feed(int32_t id, struct drain_event ev)
{
        struct hook *h = &hooks[id];
        const struct drain *d = &h->core;
        struct drain_effects fx;

        for (;;) {
                ev.random = (uint32_t)incident_below(INT32_MAX) * 2;
                hook_add_proof(&ev, true);
                drain_handle(&h->core, &ev, world.now_ms, &fx);
                if (h->core.call != DRAIN_CALL_NONE && (!h->core.broker_asked || incident_below(2) == 0))
                        ev = query_cluster(id);
                else if (h->core.broker_asked)
                        ev = query_broker(id);
                else
                        break;
        }
        h->wake_ms = fx.wake_ms;
        if (!drain_phase_is_ended(h->core.state))
                return;
        incident_trace(id, drain_phase_name(h->core.state));
        judge_stop(id, &(struct departure){.gap = hook_outcome(d).gap,
                                           .exit = drain_exit(d),
                                           .is_judged = d->ruling.decision != RULING_NONE,
                                           .is_shutdown = d->state == DRAIN_CLUSTER_STOP});
        world_stop(id);
}

static struct stop_request request_of(int32_t id)
{
        struct stop_request r = {.intent = world.hosts[id].intent,
                                 .before_stop = true,
                                 .local_stop = true,
                                 .main_pid = 1,
                                 .drain_id = {(char)('a' + id)}};

        r.keeps_disk = r.intent == STOP_INTENT_RESTART;
        wait_set_terms(&limits, DRAIN_BLOCK, BOUND_NONE, &r);
        return r;
}

static struct drain_params params_of(const struct stop_request *r)
{
        struct drain_params p = {.poll_ms = POLL_MS,
                                 .backoff_min_ms = POLL_MS,
                                 .backoff_max_ms = 2 * POLL_MS,
                                 .single = incident.single};

        wait_set_times(&limits, 0, &p);
        wait_apply_request(r, 0, &p);
        return p;
}

void hook_begin(int32_t id)
{
        struct hook *h = &hooks[id];
        struct drain_params params;

        h->request = request_of(id);
        params = params_of(&h->request);
        drain_init(&h->core, &params, 1);
        feed(id, (struct drain_event){.type = DRAIN_EV_START, .epoch = DRAIN_UNKNOWN});
}

void hook_change_intent(int32_t id)
{
        const struct stop_request next = request_of(id);
        struct hook *h = &hooks[id];
        struct drain_params params;

        stop_request_merge(&h->request, &next);
        params = params_of(&h->request);
        wait_join(&h->core, &params, true, world.now_ms);
}

void hook_poll(int32_t id)
{
        struct host *host = &world.hosts[id];

        if (host->stopping && world.now_ms >= hooks[id].wake_ms)
                feed(id, (struct drain_event){.type = DRAIN_EV_TICK});
        if (host->stopping || host->process != PROCESS_RUNS)
                return;
        if (host->must_report)
                host->must_report = serve(id, DRIVER_RESTARTED, NULL).kind != REPLY_DONE;
        else if (world.now_ms % UPKEEP_MS == id * SECOND)
                (void)serve(id, DRIVER_UPKEEP, NULL);
}

void hook_declare_shutdown(int32_t id)
{
        (void)serve(id, DRIVER_DRAIN_START, &(struct stop_request){.cluster_stop = true});
        incident_trace(id, "declares a cluster shutdown");
}

void hook_undo(int32_t id)
{
        (void)serve(id, DRIVER_DRAIN_UNDO, NULL);
        incident_trace(id, "calls it off");
}
