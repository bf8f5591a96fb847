/* The shell around stop_check_core.c; see the header. */
#include "controller/drain/stop_check.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* A leader that lacks the settings needs all replicas, whatever the controller has read earlier. */
static bool has_unknown_settings(const struct ctx_partition *p)
{
        for (uint16_t i = 0; i < p->n_slots; i++)
                if (sender_settings_unknown(p->slots[i].broker->sender))
                        return true;
        return p->topic->settings_unknown;
}

static struct stop_verdict add(const struct controller *c, const int32_t *group, int32_t n_group,
                               const struct ctx_partition *p, struct stop_check *sum)
{
        struct election_replica replicas[ZNODE_MAX_REPLICAS];
        const int32_t min_isr = ctx_min_isr(p);
        struct stop_check_partition view = {
                .group = group, .n_group = n_group, .min_isr = min_isr, .deleting = p->topic->deleting};
        struct stop_check_item item = {.topic = p->topic->name,
                                       .partition = p->number,
                                       .leader = p->leader,
                                       .min_isr = min_isr,
                                       .isr = p->isr,
                                       .replicas = p->replicas,
                                       .n_isr = p->n_isr,
                                       .n_replicas = p->n_slots};

        if (p->topic->deleting)
                return item.verdict;
        ctx_election_input(&c->ctx, p, p->topic->unclean, replicas, &view.state);
        stop_check_judge(&view, &item.verdict);
        stop_check_add(sum, &item);
        sum->settings_unknown += p->n_slots > 1 && has_unknown_settings(p);
        return item.verdict;
}

void stop_check_note_waits(struct controller *c, int32_t broker_id, const struct stop_check *sum)
{
        struct ctx_broker *b = ctx_broker(&c->ctx, broker_id);

        if (!b->has_waited && stop_check_count_waits(sum) == 0)
                return;
        /* Every drain begins with a moment in which no spare has responded yet. That is no wait. */
        map_for_each (struct ctx_broker, other, c->ctx.brokers)
                if (b->drain && other->alive && other->voice == VOICE_ASKED)
                        return;
        b->has_waited = false;
        b->waited_ms = loop_now_ms(c->loop);
        for (size_t i = 0; i < b->n_hosted; i++) {
                struct ctx_partition *p = ctx_partition(&c->ctx, b->hosted[i].partition);
                struct ctx_slot *s = &p->slots[b->hosted[i].slot];
                const struct stop_verdict v = add(c, &b->id, 1, p, &(struct stop_check){0});

                s->has_waited = stop_verdict_waits(&v) || (s->has_waited && v.prolongs);
                b->has_waited |= s->has_waited;
        }
}

static bool is_on_any(const struct ctx_partition *p, const int32_t *ids, int32_t n)
{
        for (int32_t i = 0; i < n; i++)
                if (ids_contain(p->replicas, p->n_slots, ids[i]))
                        return true;
        return false;
}

int stop_check_group(const struct controller *c, const int32_t *group, int32_t n_group, size_t max,
                     struct arena *a, struct stop_check *ret)
{
        struct stop_check sum = {.max = max};

        for (int i = STOP_SAFE + 1; max > 0 && i < N_STOP_RISKS; i++) {
                sum.listed[i] = arena_alloc(a, max, sizeof(*sum.listed[i]));
                if (!sum.listed[i])
                        return -ENOMEM;
        }
        for (int32_t k = 0; k < n_group; k++) {
                const struct ctx_broker *b = ctx_broker(&c->ctx, group[k]);

                for (size_t i = 0; i < b->n_hosted; i++) {
                        const struct ctx_partition *p = ctx_partition(&c->ctx, b->hosted[i].partition);

                        if (p && !is_on_any(p, group, k))
                                add(c, group, n_group, p, &sum);
                }
                /* Its response tells the next check whether it is stuck. */
                if (sum.awaited > 0)
                        sender_ping(b->sender);
        }
        *ret = sum;
        return 0;
}

int stop_check_broker(const struct controller *c, const struct ctx_broker *b, const struct host_stop *host,
                      size_t max, struct arena *a, struct stop_check *ret)
{
        int32_t group[1 + HOST_NEIGHBOURS_MAX] = {b->id}, n = 1;
        int r;

        for (int32_t i = 0; i < host->n_neighbours; i++)
                if (ctx_broker(&c->ctx, host->neighbours[i]))
                        group[n++] = host->neighbours[i];
        r = stop_check_group(c, group, n, max, a, ret);
        if (r < 0 || n == 1 || host_stop_is_judged_together(host, ret->doomed > 0))
                return r;
        return stop_check_group(c, &b->id, 1, max, a, ret);
}

struct slot_sharing stop_check_sharing(const struct controller *c, const struct ctx_broker *b,
                                       const struct stop_check *sum)
{
        /* A partition that is unwritable already counts too, because a holder may be the cause. */
        return (struct slot_sharing){.rack = b->info.rack,
                                     .max_holders = c->o.slot_max_holders,
                                     .leaving = b->rank == RANK_LEAVING,
                                     .safe = stop_check_worth_waiting(sum) == 0};
}

struct stop_facts stop_check_facts(const struct controller *c, const struct ctx_broker *b,
                                   const struct host_stop *host, const struct znode_slot *s,
                                   const struct stop_check *sum, bool whole_rack, bool *ret_beside)
{
        const struct slot_now now = slot_clock(c);
        struct slot_ask ask = {.broker = b->id, .host = *host, .facts = stop_facts_of_partitions(sum)};

        if (!whole_rack) {
                ask.beside = slot_is_not_needed(c, b);
                ask.sharing = stop_check_sharing(c, b, sum);
        }
        if (!zk_lease_valid(c->zk))
                ask.facts.cure[CAUSE_NO_CONTROLLER] = STOP_WAIT_CATCH_UP;
        if (ret_beside)
                *ret_beside = ask.beside || slot_may_share(s, &ask, &now);
        return slot_facts(s, &ask, &now);
}

static int compare_topics(const void *a, const void *b)
{
        const struct stopped_topic *x = a, *y = b;
        int r = strcmp(x->name, y->name);

        return r ? r : y->unavailable - x->unavailable;
}

const struct stopped_topic *stop_check_topics(const struct controller *c, const struct ctx_broker *b,
                                              struct arena *a, size_t *ret_n)
{
        struct stopped_topic *topics = arena_alloc(a, b->n_hosted + 1, sizeof(*topics));
        size_t n = 0, unique = 0;

        if (!topics)
                return NULL;
        for (size_t i = 0; i < b->n_hosted; i++) {
                const struct ctx_partition *p = ctx_partition(&c->ctx, b->hosted[i].partition);
                struct stop_check one = {0};
                enum stop_risk risk;

                if (!p || p->topic->deleting)
                        continue;
                add(c, &b->id, 1, p, &one);
                /* In a cluster shutdown the other replicas stop too. */
                risk = b->stopping ? STOP_UNAVAILABLE : stop_check_worst(&one);
                if (risk >= STOP_BELOW_MIN_ISR)
                        topics[n++] = (struct stopped_topic){p->topic->name, risk > STOP_BELOW_MIN_ISR};
        }
        /* Each topic's worst entry sorts first and is the one kept. */
        qsort(topics, n, sizeof(*topics), compare_topics);
        for (size_t i = 0; i < n; i++)
                if (unique == 0 || topics[unique - 1].name != topics[i].name)
                        topics[unique++] = topics[i];
        *ret_n = unique;
        return topics;
}
