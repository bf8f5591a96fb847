/* The stops that wait for a Kafka cluster's drain slot, as its records list them. */
#include "driver/kafka/step_internal.h"

#define PLACE_MS   600000 /* how long a place lasts without a renewal */
#define VERDICT_MS 30000  /* how long waiters leave the topic to a new holder */
#define SLACK_MS   5000
#define EXIT_MS    120000 /* how long a broker may stay registered after its deadline */

/* No verdict rests on the queue, so a query that knows no broker's clock may use this host's. */
static int64_t time_now(const struct step *s)
{
        return step_cluster_time(s) ?: s->wall_ms;
}

static bool has_place(const struct step *s, const struct slot_node *n)
{
        return n->queued_ms > 0 && (n->asked_ms == SLOT_NOW || time_now(s) < n->asked_ms + n->place_ms);
}

static bool is_waiting(const struct step *s, const struct slot_node *n)
{
        const struct kafka_node *node = has_place(s, n) ? view_node(s->view, n->id) : NULL;

        /* A controller that looks offline may only lag, and a check and a stop notice that at different
         * times. */
        return node_is_up(node) || (node && node->voter && !node_is_broker(node));
}

/* For a node without a place, that is all of them. */
static int32_t count_ahead(const struct step *s, int32_t broker)
{
        const struct slot_node own = slot_node_of(s->slot, broker);
        int64_t own_ms = is_waiting(s, &own) ? own.queued_ms : INT64_MAX;
        int32_t ahead = 0;

        for (const struct slot_node *n = s->slot->nodes; n < s->slot->nodes + s->slot->n_nodes; n++) {
                bool earlier = n->queued_ms == own_ms ? n->id < broker : n->queued_ms < own_ms;

                ahead += earlier && is_waiting(s, n);
        }
        return ahead;
}

int32_t step_list_waiting(const struct step *s, int32_t ret[KAFKA_NODES_MAX])
{
        int32_t count = 0;

        for (const struct slot_node *n = s->slot->nodes; n < s->slot->nodes + s->slot->n_nodes; n++)
                if (is_waiting(s, n))
                        ret[count++] = n->id;
        return count;
}

bool step_is_next(const struct step *s)
{
        const struct slot_node own = slot_node_of(s->slot, s->broker);

        if (!step_knows_slot(s) || count_ahead(s, s->broker) > 0)
                return false;
        /* Any number of nodes may be waiting to take a place behind a new holder. */
        return has_place(s, &own) || !slot_holder(s->slot);
}

bool step_must_yield(const struct step *s)
{
        const struct stop_request *ask = s->request->ask;
        int64_t freed_ms = 0;

        if (step_rank(s, s->broker) == RANK_LEAVING)
                return false;
        for (const struct slot_drain *d = s->slot->drains; d < s->slot->drains + s->slot->n_drains; d++) {
                /* This is the node's own drain or its partner's, whose turn lasts until it is in sync again.
                 */
                if (slot_drain_is_open(d) && step_holds(s, d) && step_return_of(s, d).wait < RETURN_SETTLING)
                        return false;
                freed_ms = MAX(freed_ms, slot_drain_is_open(d) ? time_now(s) : d->ended_ms);
        }
        return queue_must_yield(count_ahead(s, s->broker), time_now(s) - freed_ms,
                                ask ? ask->terms.at_limit : LIMIT_WITHDRAWS,
                                ask ? ask->terms.deadline_ms : 0);
}

bool step_overtakes(const struct step *s, int32_t broker)
{
        const struct slot_node own = slot_node_of(s->slot, broker);
        int64_t own_ms = has_place(s, &own) ? own.queued_ms : time_now(s);

        for (const struct slot_node *n = s->slot->nodes; n < s->slot->nodes + s->slot->n_nodes; n++)
                if (queue_overtakes(own_ms, n->queued_ms) && is_waiting(s, n))
                        return true;
        return false;
}

/* Any record makes that node start its step again, and a verdict takes seconds. */
static bool would_disturb_holder(const struct step *s)
{
        slot_for_each_holder (h, s->slot)
                if (h->ready_ms == 0 && h->left_ms == 0 && time_now(s) - h->started_ms < VERDICT_MS)
                        return true;
        return false;
}

static bool place_is_due(const struct step *s, const struct slot_node *own, int64_t place_ms)
{
        if (!has_place(s, own) || own->intent != (int32_t)s->request->ask->terms.intent)
                return true;
        /* A place that lasts until the deadline needs no renewal. */
        if (time_now(s) + place_ms <= own->asked_ms + own->place_ms + SLACK_MS)
                return false;
        return time_now(s) >= own->asked_ms + own->place_ms / 2;
}

static int64_t place_ms_of(const struct stop_request *ask)
{
        return ask->terms.deadline_ms > 0 ? MIN(ask->terms.deadline_ms, (int64_t)PLACE_MS) : PLACE_MS;
}

void step_take_place(struct step *s)
{
        struct slot_node *n = slot_node(s->slot, s->broker);

        n->queued_ms = has_place(s, n) ? n->queued_ms : SLOT_NOW;
        n->asked_ms = SLOT_NOW;
        n->place_ms = place_ms_of(s->request->ask);
        n->intent = s->request->ask->terms.intent;
}

int step_keep_place(struct step *s)
{
        const struct stop_request *ask = s->request->ask;
        const struct slot_node own = slot_node_of(s->slot, s->broker);
        bool can_write = s->access == SLOT_READ && s->view->controller_available;

        if (!s->request->attempt.queues || !can_write || step_active_drain(s, s->broker))
                return STEP_REPLY;
        if (!place_is_due(s, &own, place_ms_of(ask)) || would_disturb_holder(s))
                return STEP_REPLY;
        step_take_place(s);
        return STEP_WRITE_PLACE;
}

/* A place ends with its deadline, but the broker is then stopping, and has not decided to stay. */
static bool waits_or_exits(const struct step *s, const struct slot_node *n)
{
        if (n->queued_ms == 0 || !node_is_up(view_node(s->view, n->id)))
                return false;
        return n->asked_ms == SLOT_NOW || time_now(s) < n->asked_ms + n->place_ms + EXIT_MS;
}

static struct shutdown_node describe_node(const struct step *s, const struct kafka_node *n)
{
        const struct slot_node noted = slot_node_of(s->slot, n->id);
        const struct slot_drain *h = slot_held_by(s->slot, n->id);
        bool just_asked = time_now(s) - noted.stop_ms <= SHUTDOWN_WINDOW_MS;
        struct shutdown_node node = {.serves = n->registered,
                                     .has_replicas = n->replicas > 0,
                                     .stops = just_asked,
                                     .asked_ms = noted.stop_ms};

        if (h && h->left_ms != 0 && !step_holder_is_down(s, h)) {
                /* The drain was that of its previous process. */
                node.expected_back = !just_asked;
        } else if (h) {
                node.stops =
                        h->intent == STOP_INTENT_STOP || (h->intent == STOP_INTENT_UNDECIDED && just_asked);
                node.expected_back = !node.stops;
        } else if (is_waiting(s, &noted) || (noted.intent == STOP_INTENT_STOP && waits_or_exits(s, &noted))) {
                node.stops = noted.intent == STOP_INTENT_STOP ||
                             (noted.intent == STOP_INTENT_UNDECIDED && just_asked);
        }
        return node;
}

enum shutdown_finding step_find_shutdown(const struct step *s)
{
        struct shutdown_tally tally = {0};

        for (int32_t i = 0; i < s->view->n_nodes && tally.staying == 0; i++) {
                const struct shutdown_node node = describe_node(s, &s->view->nodes[i]);

                shutdown_add(&tally, &node);
        }
        return shutdown_judge(&tally);
}

struct queue_report step_queue(const struct step *s)
{
        const struct slot_node own = slot_node_of(s->slot, s->broker);
        struct queue_facts f = {0};

        /* Without a controller, the view lists nodes that have stopped, and no place is renewed. */
        if (!step_knows_slot(s) || !s->view->controller_available)
                return (struct queue_report){0};
        f.length = count_ahead(s, INT32_MIN);
        f.position = is_waiting(s, &own) ? count_ahead(s, s->broker) + 1 : 0;
        f.all_stopping = step_find_shutdown(s) != SHUTDOWN_NONE;
        for (int32_t i = 0; i < s->view->n_nodes; i++)
                f.nodes += node_is_up(&s->view->nodes[i]);
        for (const struct slot_drain *d = s->slot->drains; d < s->slot->drains + s->slot->n_drains; d++) {
                if (slot_drain_is_open(d) && !f.held && step_holds(s, d)) {
                        f.held = true;
                        f.held_ms = time_now(s) - d->started_ms;
                }
                if (slot_was_completed(d))
                        queue_add_turn(&f, d->started_ms, d->ended_ms);
        }
        return queue_forecast(f);
}
