/* What a stop hook or the gate can see of an incident. */
#include "incident.h"

struct wait_limits incident_limits(void)
{
        return (struct wait_limits){.deadline_ms = 100 * SECOND,
                                    .stop_timeout_ms = 200 * SECOND,
                                    .budgets = {.no_controller_ms = 60 * SECOND, .silent_ms = 30 * SECOND},
                                    .deadline_policy = DEADLINE_BLOCK,
                                    .exits = incident.only_dead ? WAIT_EXITS_DEAD : WAIT_EXITS_ALL};
}

static enum contact contact_with(const struct fake_client *observer, int32_t id)
{
        bool is_dropped = incident.blindness == BLIND_FIREWALL || incident.blindness == BLIND_TO_PEERS;

        if (fake_has_bit(observer->blind_to, id))
                return is_dropped ? CONTACT_NO_REPLY : CONTACT_HANGS;
        if (world.hosts[id].process == PROCESS_IS_DOWN)
                return CONTACT_REFUSED;
        if (world.hosts[id].frozen)
                return CONTACT_HANGS;
        if (id != observer->node && (world.hosts[id].cut_off || world.hosts[MAX(observer->node, 0)].cut_off))
                return CONTACT_NO_ROUTE;
        if (cluster.now.nodes[id].rejects_logins)
                return CONTACT_EXPIRED;
        return incident.fault == FAULT_WRONG_PASSWORD ? CONTACT_REJECTS_LOGIN : CONTACT_RESPONDS;
}

enum contact incident_contact(const struct fake_client *observer)
{
        enum contact best = CONTACT_UNKNOWN;

        for_each_node (id)
                best = MAX(best, contact_with(observer, id));
        return best;
}

struct node_probe incident_probe(const struct fake_client *hook)
{
        struct node_probe p = {.contact = contact_with(hook, hook->node), .is_renewed = true};

        if (incident.fault == FAULT_EXPIRED_UNNOTICED)
                return (struct node_probe){.contact = CONTACT_EXPIRED};
        if (incident.fault == FAULT_BLIND && incident.blindness == BLIND_WRONG_PORT)
                return (struct node_probe){.contact = CONTACT_REFUSED, .host = HOST_FINDS_NO_LISTENER};
        if (world.hosts[hook->node].frozen)
                p.host = HOST_FINDS_FROZEN;
        return p;
}

void incident_add_backlog(struct progress *ahead)
{
        for_each_node (id) {
                if (world.hosts[id].sync_ms <= world.now_ms ||
                    (ahead->awaited != 0 && ahead->awaited != id + 1))
                        continue;
                ahead->awaited = id + 1;
                ahead->left[PROGRESS_BACKLOG] = world.hosts[id].sync_ms - world.now_ms;
        }
}
