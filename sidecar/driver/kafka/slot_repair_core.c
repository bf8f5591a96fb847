/* Keeps the slot's topic on brokers that exist. Operators move their own topics off a broker before they
 * retire it, but may not know of this one. */
#include <string.h>

#include "driver/kafka/step_internal.h"

#define SLOT_REPLICAS 3
#define RETRY_MS      30000
#define DENIED_MS     600000

static bool is_stranded(const struct step *s, const struct kafka_partition *p, const struct kafka_node *n)
{
        if (n->registered || view_is_unlisted(s->view, n))
                return false;
        /* The topic rejects writes, so no stop can take the slot until a replica is replaced. */
        if (p->m->n_isr < 2)
                return true;
        /* A broker that holds the slot is expected back, and any broker may hold a slot that is unreadable.
         */
        return s->access != SLOT_UNAVAILABLE && !view_stores_data(s->view, n) &&
               !slot_held_by(s->slot, n->id);
}

static bool shares_rack(const struct step *s, const struct kafka_node *n)
{
        for (int32_t i = 0; n->rack[0] && i < s->n_slot_replicas; i++)
                if (strcmp(view_node(s->view, s->slot_replicas[i])->rack, n->rack) == 0)
                        return true;
        return false;
}

/* Every client makes the same choice, so concurrent repairs agree. NULL if no broker is left. */
static const struct kafka_node *choose_broker(const struct step *s, const int32_t *unfit, int32_t n_unfit)
{
        const struct kafka_node *best = NULL;
        int best_flaws = 0;

        for (const struct kafka_node *n = s->view->nodes; n < s->view->nodes + s->view->n_nodes; n++) {
                /* A broker without partitions may be the next one to be retired. */
                int flaws = (view_stores_data(s->view, n) ? 0 : 2) + (shares_rack(s, n) ? 1 : 0);

                if (!n->registered || !node_responds(n) || ids_contain(unfit, n_unfit, n->id) ||
                    ids_contain(s->slot_replicas, s->n_slot_replicas, n->id))
                        continue;
                if (!best || flaws < best_flaws || (flaws == best_flaws && n->id < best->id)) {
                        best = n;
                        best_flaws = flaws;
                }
        }
        return best;
}

bool step_plan_repair(struct step *s, const int32_t *unfit, int32_t n_unfit)
{
        const struct kafka_partition *p = view_slot_partition(s->view);
        const int32_t *replicas = p->m->replicas;
        int32_t wanted = MIN((int32_t)p->m->n_replicas, SLOT_REPLICAS), n_kept;
        const struct kafka_node *next;

        s->n_slot_replicas = 0;
        for (int32_t i = 0; i < p->m->n_replicas; i++)
                if (!is_stranded(s, p, view_node(s->view, replicas[i])) &&
                    !ids_contain(unfit, n_unfit, replicas[i]))
                        s->slot_replicas[s->n_slot_replicas++] = replicas[i];
        n_kept = s->n_slot_replicas;
        while (s->n_slot_replicas < wanted && (next = choose_broker(s, unfit, n_unfit)))
                s->slot_replicas[s->n_slot_replicas++] = next->id;
        if (s->n_slot_replicas == n_kept)
                return false;
        /* A replica that cannot be replaced stays, because its broker may return. */
        for (int32_t i = 0; i < p->m->n_replicas && s->n_slot_replicas < wanted; i++)
                if (!ids_contain(s->slot_replicas, s->n_slot_replicas, replicas[i]) &&
                    !ids_contain(unfit, n_unfit, replicas[i]))
                        s->slot_replicas[s->n_slot_replicas++] = replicas[i];
        /* Two replicas are better than three on brokers that are being retired. With one, every restart of
         * that broker would take the slot away. */
        return s->n_slot_replicas >= MIN(wanted, 2);
}

int step_repair_slot(struct step *s)
{
        const struct kafka_partition *p = view_slot_partition(s->view);
        struct step_client *c = s->client;

        if (s->did[STEP_REPAIR]) {
                c->repair_after_ms = s->now_ms + (s->did[STEP_REPAIR] == STEP_DENIED ? DENIED_MS : RETRY_MS);
                return GO_ON;
        }
        /* A new replica needs a leader to copy from. */
        if (!p || p->m->leader_id < 0 || !s->view->controller_available || s->view->stepdown)
                return GO_ON;
        return s->now_ms >= c->repair_after_ms && step_plan_repair(s, NULL, 0) ? STEP_REPAIR : GO_ON;
}
