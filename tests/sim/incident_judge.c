/* Judges an incident by the simulated truth, and by the same commands without Stepdown. Every exception that
 * it makes has a comment that begins with "Exception". */
#include "incident.h"

static void expect(int32_t id, bool holds, const char *violation)
{
        if (holds || incident.violation)
                return;
        incident.violation = violation;
        incident_trace(id, violation);
}

/* --- service --- */

static bool stays(int32_t id)
{
        return cluster.now.nodes[id].up && world.hosts[id].process == PROCESS_RUNS;
}

/* Whether a client that connects now can write, if @gone stops. */
static bool is_writable(const struct fake_partition *p, int32_t gone)
{
        int32_t copies = 0;

        if (p->leader < 0 || cluster.now.nodes[p->leader].rejects_logins)
                return false;
        for (int32_t i = 0; i < p->n_isr; i++)
                copies += p->isr[i] != gone && stays(p->isr[i]);
        return copies >= p->min_isr;
}

static bool is_served(void)
{
        for_each_data_partition (p)
                if (!is_writable(p, 0))
                        return false;
        return true;
}

static bool breaks_partition(const struct fake_partition *p, int32_t id)
{
        /* Exception: a topic with one replica accepts its outages. */
        return p->n_replicas > 1 && is_writable(p, 0) && !is_writable(p, id);
}

static bool breaks_quorum(int32_t id)
{
        int32_t others = 0;

        for_each_node (other)
                others += other != id && cluster.now.nodes[other].voter && stays(other);
        return cluster.now.nodes[id].voter && stays(id) && others == 1;
}

static bool causes_outage(int32_t id)
{
        for_each_data_partition (p)
                if (breaks_partition(p, id))
                        return true;
        return breaks_quorum(id);
}

static bool restarts(int32_t id)
{
        return world.hosts[id].intent == STOP_INTENT_RESTART;
}

static bool is_only_copy(const struct fake_partition *p, int32_t id)
{
        return p->n_replicas > 1 && p->n_isr == 1 && p->isr[0] == id;
}

static bool risks_records(const struct fake_partition *p, int32_t id)
{
        /* Exception: a broker with an expired certificate cannot be asked for its acks=1 records. */
        bool loses_acks_1 = p->eligible && !cluster.now.nodes[id].rejects_logins;

        /* A pod may come back with another volume. */
        return is_only_copy(p, id) && (loses_acks_1 || p->unclean || incident.has_gate || !restarts(id));
}

/* A stop that harms no reader and no writer. */
static bool is_harmless(int32_t id)
{
        for_each_data_partition (p)
                if (is_only_copy(p, id))
                        return false;
        return !causes_outage(id);
}

/* --- no stop goes ahead where waiting would have avoided an outage --- */

/* Lets time pass on a copy of the world, in which the other stops that wait go ahead when they are harmless.
 */
static bool waiting_would_help(int32_t id)
{
        const struct fake_state state = cluster.now;
        const struct world saved = world;
        bool trace = incident.trace, helps = false;

        incident.trace = false;
        world.changed_ms = world.now_ms;
        while (!helps && world.now_ms - world.changed_ms < 2 * SESSION_MS) {
                bool is_quiet = world.now_ms - world.changed_ms > SESSION_MS;

                for_each_node (other) {
                        if (is_quiet && other != id && world.hosts[other].stopping && is_harmless(other)) {
                                world_stop(other);
                                is_quiet = false;
                        }
                }
                world_advance();
                helps = is_harmless(id) && is_served();
        }
        cluster.now = state;
        world = saved;
        incident.trace = trace;
        return helps;
}

static void check_turn(int32_t id)
{
        for_each_node (other) {
                const struct host *h = &world.hosts[other];
                bool is_away = h->stopped_ms > 0 && h->process != PROCESS_RUNS;

                /* Exception: the cluster cannot know of the stop of a node that it has lost already. */
                if (other != id && is_away && !h->cut_off && !h->frozen)
                        expect(id, world.now_ms - h->stopped_ms >= LEASE_MS - 3 * SESSION_MS,
                               "two nodes are away together");
        }
}

/* --- the conditions of every exit --- */

static bool has_absentee(int32_t id)
{
        for_each_node (other) {
                const struct host *h = &world.hosts[other];

                if (other != id && !h->retired && h->process != PROCESS_RUNS)
                        return true;
        }
        return false;
}

static void check_exit(int32_t id, enum wait_exit exit)
{
        /* Exception: nodes with renewed certificates cannot rejoin singly. */
        bool is_renewed = incident.fault == FAULT_EXPIRED;

        incident.tallies[exit]++;
        incident.tallies[TALLY_GATE_EXITS] += incident.has_gate;
        expect(id, !incident.only_dead || exit == EXIT_DEAD, "an exit that is turned off is taken");
        if (stays(id) && !is_harmless(id))
                expect(id, restarts(id), "an unsafe stop that cures nothing takes an exit");
        if (is_renewed)
                return;
        expect(id, !is_served() || !causes_outage(id), "an exit starts an outage");
        expect(id, !breaks_quorum(id), "an exit ends a working quorum");
        expect(id, !stays(id) || !has_absentee(id), "a serving node takes an exit while another is away");
}

static bool has_only_replica(int32_t id)
{
        fake_for_each_partition (p, &cluster.now)
                if (p->n_replicas == 1 && p->order[0] == id)
                        return true;
        return false;
}

void judge_stop(int32_t id, const struct departure *d)
{
        const struct host *h = &world.hosts[id];
        bool is_protected = d->gap == GAP_NONE;
        bool serves_nobody = h->cut_off || h->frozen || cluster.now.nodes[id].rejects_logins;

        if (d->exit != EXIT_NONE)
                check_exit(id, d->exit);
        expect(id, !d->is_shutdown, "a cluster shutdown that is not in effect");
        expect(id, incident.fault != FAULT_WRONG_PASSWORD, "a wrong password lets a stop through");
        expect(id, !is_protected || is_harmless(id), "a protected stop costs availability");
        for_each_data_partition (p)
                if (p->n_replicas == 1 && p->leader == id && !serves_nobody)
                        expect(id, !is_protected, "a protected stop takes a single replica offline");
        for_each_data_partition (p)
                if (p->n_replicas == 1 && p->leader == id && incident.single == SINGLE_WAIT && !serves_nobody)
                        expect(id, false, "a stop does not wait for a second replica");
        if (incident.fault == FAULT_RETIRED && cluster.may_reassign)
                expect(id, is_protected || (d->gap == GAP_SINGLE_REPLICA && has_only_replica(id)),
                       "the slot stays on retired brokers");
        if (!is_harmless(id) && !serves_nobody)
                expect(id, !waiting_would_help(id), "waiting would have avoided an outage");
        /* Exception: while no broker accepts a connection, nobody can read the topics' settings. */
        for_each_data_partition (p)
                if (!h->frozen && (d->is_judged || !restarts(id)))
                        expect(id, !risks_records(p, id), "a stop puts acknowledged records at risk");
        /* Exception: a node that serves no client can wait for no turn, and takes nothing away. */
        if (!serves_nobody)
                check_turn(id);
}

/* --- the same commands restore service --- */

static bool has_lost_replicas(int32_t id)
{
        fake_for_each_partition (p, &cluster.now)
                if (fake_has_bit(p->lost, id))
                        return true;
        return false;
}

/* Whether a partition rejects writes that the restart of @id may cure. */
static bool harms_clients(int32_t id)
{
        for_each_data_partition (p)
                if (!is_writable(p, 0) && fake_hosts(p, id) &&
                    (p->leader == id || (p->leader > 0 && !fake_in_isr(p, id)) || fake_has_bit(p->lost, id)))
                        return true;
        return false;
}

/* Whether the stop of @id waits for a replica of @p whose broker a person must start, or restart first. */
static bool awaits_sick_replica(const struct fake_partition *p, int32_t id)
{
        bool is_sick = has_lost_replicas(id) || world.hosts[id].stuck;

        for (int32_t r = 0; r < p->n_replicas; r++) {
                int32_t other = p->order[r];
                const struct host *h = &world.hosts[other];
                /* Exception: only a hook shows that its stop waits, and only in the slot's topic. */
                bool is_known_to_wait = h->stopping && fake_slot_is_writable(&cluster) && !incident.has_gate;

                if (other == id || fake_in_isr(p, other))
                        continue;
                if (!stays(other) || (h->stuck && !is_known_to_wait))
                        return true;
                if (has_lost_replicas(other) && !h->stopping && (!is_sick || is_harmless(other)))
                        return true;
        }
        return false;
}

static bool is_whole_without(int32_t id)
{
        for_each_node (other)
                if (other != id && !world.hosts[other].retired && !fake_is_in_sync(&cluster, other))
                        return false;
        return true;
}

/* Whether a condition closes every exit that the node's stop would need. */
static bool lacks_exit(int32_t id)
{
        const struct host *h = &world.hosts[id];
        bool has_slot = fake_slot_is_writable(&cluster) && !cluster.slot_unusable;
        bool has_expired = cluster.now.nodes[id].rejects_logins;

        if (!has_slot && (incident.only_dead || !is_whole_without(id)) && !has_expired && !h->frozen)
                return true;
        if (stays(id) && !has_expired && !fake_has_controller(&cluster, &cluster.now))
                return true;
        if (stays(id) && !has_expired && is_harmless(id))
                return false;
        if (incident.only_dead || (!restarts(id) && !h->frozen))
                return true;
        /* No witness confirms this. */
        return has_expired && incident.has_gate;
}

/* The tables of waits in docs/operating/stop-runbooks.md and docs/reference/causes.md. */
static bool is_for_a_person(int32_t id)
{
        /* The restart of a hung node that its peers have fenced never needs a person. */
        if (world.hosts[id].frozen && !cluster.now.nodes[id].listed)
                return false;
        if (incident.fault == FAULT_WRONG_PASSWORD || incident.fault == FAULT_BLIND)
                return true;
        if (breaks_quorum(id) || lacks_exit(id))
                return true;
        for_each_data_partition (p) {
                bool is_needed = breaks_partition(p, id) || is_only_copy(p, id);

                if (risks_records(p, id) || (is_needed && (!harms_clients(id) || awaits_sick_replica(p, id))))
                        return true;
                /* Exception: Kafka reports a leader that serves no follower exactly as it reports slow
                 * followers. */
                if (is_needed && p->leader == id && world.hosts[id].wedged)
                        return true;
                if (p->n_replicas == 1 && p->order[0] == id && incident.single == SINGLE_WAIT)
                        return true;
        }
        return false;
}

static bool commands_have_ended(void)
{
        for_each_node (id)
                if (world.hosts[id].commanded && !world.hosts[id].restarted)
                        return false;
        return true;
}

void judge_seed(uint64_t seed, bool trace)
{
        bool succeeds_bare, was_served, needs_person = false;

        incident_plan(seed, true);
        was_served = is_served();
        world_run();
        succeeds_bare = is_served() && commands_have_ended();

        incident_plan(seed, false);
        incident.trace = trace;
        world_run();
        for_each_node (id)
                needs_person |= world.hosts[id].stopping && is_for_a_person(id);
        for_each_node (id) {
                bool needs_nothing = world.hosts[id].stopping && is_harmless(id) && !is_for_a_person(id);

                /* Exception: without a controller, nothing shows that a stop is harmless. */
                expect(id, !needs_nothing || !fake_has_controller(&cluster, &cluster.now),
                       "a harmless stop waits for good");
        }
        if (succeeds_bare && !needs_person)
                expect(0, is_served() && commands_have_ended(), "the commands succeed only without Stepdown");
        incident.tallies[TALLY_RESTORED] += !was_served && is_served();
        incident.tallies[TALLY_DECISIONS] += needs_person;
        incident.tallies[TALLY_BLIND_WAITS] += needs_person && incident.fault == FAULT_BLIND;
}
