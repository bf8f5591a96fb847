/* The stop hooks and sidecars of an incident. */
#include <stdio.h>

#include "client.h"
#include "incident.h"

#define POLL_MS   (2 * SECOND)
#define UPKEEP_MS (10 * SECOND)

static struct hook {
        struct fake_client client;
        struct sim_client hook;
} hooks[FAKE_NODES + 1];

/* What a node that is cut off still believes. */
static struct fake_kafka island;

void hooks_reset(void)
{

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
                .op = op, .broker = id, .ask = ask ? &c->ask : NULL, .local_stop = ask && stop_is_local(ask)};
        return fake_serve(cluster_seen_by(id), c);
}

static int32_t count_single_replicas(int32_t id)
{
        int32_t n = 0;

        for_each_data_partition (p)
                n += p->n_replicas == 1 && p->leader == id;
        return n;
}

static struct drain_event query_broker(struct sim_client *c)
{
        int32_t id = c->id;
        struct drain_event ev = {.type = DRAIN_EV_BROKER_FAILED, .probe = incident_probe(&hooks[id].client)};

        if (ev.probe.contact == CONTACT_RESPONDS) {
                ev.type = DRAIN_EV_BROKER_ANSWER;
                ev.broker.leaders = fake_leaders(cluster_seen_by(id), id);
                ev.broker.single = count_single_replicas(id);
        }
        return ev;
}

static struct drain_event query_cluster(struct sim_client *c, const struct stop_request *ask,
                                        const struct stop_attempt *attempt)
{
        int32_t id = c->id;
        struct hook *h = &hooks[id];
        struct drain_event ev;

        h->client.attempt = *attempt;
        (void)serve(id, c->core.call == DRAIN_CALL_PUT ? DRIVER_DRAIN_START : DRIVER_DRAIN_POLL,
                    c->core.call == DRAIN_CALL_LOOK ? NULL : ask);
        h->client.attempt = (struct stop_attempt){0};
        ev = fake_event_of(&h->client.step);
        if (ev.reply.kind == RESPONSE_WAIT)
                incident_add_backlog(&ev.ahead);
        if (ev.reply.ruling.cause != c->core.ruling.cause && ev.reply.ruling.cause != CAUSE_NONE)
                incident_trace(id, stop_cause_name(ev.reply.ruling.cause));
        return ev;
}

static void finish_if_ended(int32_t id)
{
        const struct stop_machine *d = &hooks[id].hook.core;

        if (!drain_phase_is_ended(d->state))
                return;
        incident_trace(id, drain_phase_name(d->state));
        judge_stop(id, &(struct departure){.gap = hook_outcome(d).gap,
                                           .exit = drain_exit(d),
                                           .is_judged = d->ruling.decision != RULING_NONE,
                                           .is_shutdown = d->state == DRAIN_CLUSTER_STOP});
        world_stop(id);
}

static void request(int32_t id)
{
        struct sim_client *c = &hooks[id].hook;
        struct stop_request r = stop_plan(
                BY_SERVICE, &(struct stop_options){.intent = world.hosts[id].intent}, &c->settings.limits);

        r.main_pid = 1;
        r.drain_id[0] = (char)('a' + id);
        r.keeps_disk = r.terms.intent == STOP_INTENT_RESTART;
        client_request(c, &r, world.now_ms);
}

void hook_begin(int32_t id)
{
        static const struct sim_cluster view = {
                .respond = query_cluster, .query_broker = query_broker, .below = incident_below};
        struct sim_client *c = &hooks[id].hook;

        *c = (struct sim_client){.cluster = &view,
                                 .id = id,
                                 .is_kafka = true,
                                 .settings = {.limits = incident_limits(),
                                              .pace = {.poll_ms = POLL_MS,
                                                       .backoff_min_ms = POLL_MS,
                                                       .backoff_max_ms = 2 * POLL_MS,
                                                       .single = incident.single}}};
        request(id);
        finish_if_ended(id);
}

void hook_change_intent(int32_t id)
{
        request(id);
}

void hook_poll(int32_t id)
{
        struct host *host = &world.hosts[id];

        if (host->stopping && world.now_ms >= hooks[id].hook.wake_ms) {
                client_tick(&hooks[id].hook, world.now_ms);
                finish_if_ended(id);
        }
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
