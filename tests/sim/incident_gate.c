/* The stand-alone gate of an incident whose nodes run in pods. Their probes only test that a port is open. */
#include "fake_gate.h"
#include "incident.h"

#define RETRY_MS  (10 * SECOND)
#define UPKEEP_MS (5 * SECOND)

static struct fake_gate gate;
static struct fake_client client;

static struct step_reply serve(enum driver_op op, int32_t id, const struct stop_request *ask)
{
        if (incident_contact(&client) != CONTACT_RESPONDS)
                return client.step.reply = (struct step_reply){.kind = REPLY_ERROR};
        client.ask = ask ? *ask : (struct stop_request){0};
        client.request = (struct driver_request){.op = op, .broker = id, .ask = ask ? &client.ask : NULL};
        return fake_serve(&cluster, &client);
}

static struct drain_event drain(int32_t id, const struct stop_request *ask,
                                const struct stop_attempt *attempt)
{
        struct drain_event ev;

        client.attempt = *attempt;
        (void)serve(DRIVER_DRAIN_START, id, ask);
        ev = fake_event_of(&client.step);
        incident_add_backlog(&ev.ahead);
        if (ev.reply.ruling.cause != CAUSE_NONE)
                incident_trace(id, stop_cause_name(ev.reply.ruling.cause));
        return ev;
}

void gate_reset(void)
{
        fake_client_init(&client, -1);
        client.memory.lease_ms = LEASE_MS;
        client.memory.back = (struct return_policy){.leaders_ms = 30 * SECOND};
        client.memory.is_gate = true;
        client.blind_to = incident.blind_to[0];
        gate = (struct fake_gate){.n_pods = cluster.n_nodes, .limits = incident_limits(), .drain = drain};
        fake_gate_restart();
}

static void describe_cluster(void)
{
        gate.contact = incident_contact(&client);
        gate.has_controller = fake_finds_controller(&cluster, &client);
        for_each_node (id)
                gate.pods[id] = (struct fake_pod){.is_broker = true,
                                                  .votes = cluster.now.nodes[id].voter,
                                                  .is_ready = world.hosts[id].process != PROCESS_IS_DOWN,
                                                  .is_listed = cluster.now.nodes[id].listed,
                                                  .responds = fake_reaches(&cluster, &client, id)};
}

void gate_poll(int32_t id)
{
        struct fake_decision decision;

        if (id == 1 && world.now_ms % UPKEEP_MS == 0)
                (void)serve(DRIVER_UPKEEP, -1, NULL);
        /* Half of the callers retry at the same moment. */
        if (!world.hosts[id].stopping || world.now_ms % RETRY_MS != id % 2 * SECOND)
                return;
        describe_cluster();
        decision = fake_gate_evict(&gate, id, world.now_ms);
        if (!decision.is_allowed)
                return;
        incident_trace(id, exit_name(decision.exit) ?: "is admitted");
        judge_stop(id, &(struct departure){.gap = decision.gap, .exit = decision.exit, .is_judged = true});
        world_stop(id);
}
