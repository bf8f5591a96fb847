#include "driver/kafka/stall_core.h"

/* A stop may begin early in its turn. The rest lets the other nodes see it, and allows for their clocks. */
#define TURN_MS      30000
#define TURN_OPEN_MS 10000

bool stall_is_isolated(const struct kafka_view *v, int32_t id)
{
        const struct kafka_node *own = view_node(v, id);
        int32_t unreachable = 0;

        if (v->controller_available || !own || !node_responds(own))
                return false;
        for (const struct kafka_node *n = v->nodes; n < v->nodes + v->n_nodes; n++) {
                if (n == own || !n->registered)
                        continue;
                /* A peer that refuses the connection is reachable, and may be about to start. */
                if (!contact_is_silence(n->contact))
                        return false;
                unreachable++;
        }
        /* The cluster needed this broker when it was last seen, so the others cannot be serving in its place.
         * It will be needed again as soon as the network is back. */
        for (const struct kafka_partition *p = v->partitions; p < v->partitions + v->n_partitions; p++)
                if (partition_has_in_sync(p, id) && partition_is_under_replicated(p) &&
                    p != view_slot_partition(v))
                        return false;
        /* If two brokers lose each other, both see the same, although only one may be cut off. */
        return unreachable >= 2;
}

bool stall_has_no_route(const struct kafka_view *v, int32_t id)
{
        for (const struct kafka_node *n = v->nodes; n < v->nodes + v->n_nodes; n++)
                if (n->id != id && n->registered && n->contact != CONTACT_NO_ROUTE)
                        return false;
        return true;
}

/* The brokers that a stop waits for, directly or through their own stops. */
struct awaited {
        const int32_t *waiting;
        int32_t n_waiting;
        int32_t ids[KAFKA_NODES_MAX], n; /* the first is the broker whose stop it is */
        bool includes_first;
};

/* Adds the replicas that @p lacks. Returns false if one of them can return without a restart. */
static bool await_replicas(const struct kafka_view *v, const struct kafka_partition *p, struct awaited *a)
{
        for (int32_t i = 0; i < p->m->n_replicas; i++) {
                int32_t replica = p->m->replicas[i];
                bool wants_restart = replica == a->ids[0] || ids_contain(a->waiting, a->n_waiting, replica);
                /* Kafka takes a failed log directory back only in a restart. */
                bool is_lost = partition_is_lost(v, p, replica);

                /* A new replica is out of sync because it is still copying, which no restart speeds up. */
                if (!is_lost && partition_is_adding(p, replica))
                        return false;
                if (!is_lost && !partition_is_behind(p, replica))
                        continue;
                if (!is_lost && !wants_restart)
                        return false;
                a->includes_first |= replica == a->ids[0];
                if (!ids_contain(a->ids, a->n, replica))
                        a->ids[a->n++] = replica;
        }
        return true;
}

static bool leads_back(const struct kafka_view *v, struct awaited *a)
{
        for (int32_t i = 0; i < a->n; i++) {
                bool waits = false;

                for (const struct kafka_partition *p = v->partitions; p < v->partitions + v->n_partitions;
                     p++) {
                        if (!view_holds_up(v, p, a->ids[i]))
                                continue;
                        if (!await_replicas(v, p, a))
                                return false;
                        waits = true;
                }
                /* That broker can restart safely, so it goes first. */
                if (!waits)
                        return false;
        }
        return a->includes_first;
}

bool stall_is_cycle(struct kafka_view *v, int32_t id, const int32_t *waiting, int32_t n_waiting)
{
        const struct kafka_tally own = view_tally(v, id);
        struct awaited a = {.waiting = waiting, .n_waiting = n_waiting, .ids = {id}, .n = 1};
        int32_t n_group = v->n_group;
        bool is_cycle;

        /* The restart of a healthy broker cures nothing. */
        if (own.lost + own.behind == 0)
                return false;
        for (int32_t i = 0; i < n_group; i++) {
                const struct kafka_node *n = view_node(v, v->group[i]);

                /* The reboot would take more brokers down than the cycle requires. */
                if (n && n->id != id && node_is_broker(n))
                        return false;
        }
        v->n_group = 0; /* the other brokers stop without this host */
        is_cycle = leads_back(v, &a);
        v->n_group = n_group;
        return is_cycle;
}

static bool rejects_writes(const struct kafka_view *v, const struct kafka_partition *p)
{
        return p != view_slot_partition(v) && (p->m->leader_id < 0 || view_is_under_min_isr(v, p));
}

bool stall_is_sound(const struct kafka_view *v, int32_t id)
{
        for (const struct kafka_partition *p = v->partitions; p < v->partitions + v->n_partitions; p++)
                if (partition_is_on(p, id) && (!partition_has_in_sync(p, id) || rejects_writes(v, p)))
                        return false;
        return true;
}

bool stall_does_harm(const struct kafka_view *v, int32_t id)
{
        for (const struct kafka_partition *p = v->partitions; p < v->partitions + v->n_partitions; p++) {
                bool is_at_fault =
                        p->m->leader_id == id || partition_is_lost(v, p, id) || partition_is_behind(p, id);

                if (is_at_fault && rejects_writes(v, p))
                        return true;
        }
        return false;
}

bool stall_follows_absentee(const struct kafka_view *v, int32_t id)
{
        for (const struct kafka_node *n = v->nodes; n < v->nodes + v->n_nodes; n++) {
                /* A broker that is cut off knows only who had left before. */
                bool is_present = v->controller_available ? node_serves(n) : n->registered;

                if (n->id != id && ((view_stores_data(v, n) && !is_present) || (n->voter && !n->caught_up)))
                        return true;
        }
        return false;
}

bool stall_is_only_copy(const struct kafka_view *v, const struct kafka_partition *p, int32_t id)
{
        return partition_depends_on(p, id) && p != view_slot_partition(v);
}

bool stall_risks_records(const struct kafka_view *v, int32_t id, bool keeps_disk)
{
        for (const struct kafka_partition *p = v->partitions; p < v->partitions + v->n_partitions; p++) {
                bool awaits_return = keeps_disk && p->topic->elects_cleanly;

                if (stall_is_only_copy(v, p, id) && !awaits_return)
                        return true;
        }
        return false;
}

struct absence stall_measure_absence(const struct kafka_view *v, int32_t id)
{
        int32_t behind[KAFKA_NODES_MAX], n_behind = 0, n_down = 0;
        const struct kafka_partition *slot = view_slot_partition(v);

        for (const struct kafka_node *n = v->nodes; n < v->nodes + v->n_nodes; n++) {
                bool lacks_broker = view_stores_data(v, n) && !(n->registered && node_shows_life(n));

                n_down += n->id != id && (lacks_broker || (n->voter && !n->caught_up));
        }
        for (const struct kafka_partition *p = v->partitions; p < v->partitions + v->n_partitions; p++) {
                /* A retired broker keeps its replica of the slot. The followers of this broker wait for it.
                 */
                if (p == slot || p->m->leader_id == id)
                        continue;
                for (int32_t i = 0; i < p->m->n_replicas; i++) {
                        int32_t replica = p->m->replicas[i];
                        bool catches_up =
                                partition_is_behind(p, replica) && !partition_is_lost(v, p, replica);

                        if (replica != id && catches_up && !ids_contain(behind, n_behind, replica))
                                behind[n_behind++] = replica;
                }
        }
        return (struct absence){.down = n_down, .behind = n_behind};
}

int absence_compare(struct absence a, struct absence b)
{
        return a.down != b.down ? a.down - b.down : a.behind - b.behind;
}

bool stall_has_turn(const struct kafka_view *v, int32_t id, int64_t time_ms)
{
        int32_t rank = 0;

        for (int32_t i = 0; i < v->n_nodes; i++)
                rank += v->nodes[i].id < id;
        return time_ms / TURN_MS % v->n_nodes == rank && time_ms % TURN_MS < TURN_OPEN_MS;
}
