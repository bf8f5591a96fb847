/* The facts of ruling_core.h, from the slot and the view of a Kafka cluster. */
#include "driver/kafka/stall_core.h"
#include "driver/kafka/step_internal.h"

#define POLL_GAP_MS 60000 /* a condition that was not seen for this long starts anew */

/* Whether @holds has been true of the request's node at every poll for @limit_ms. */
static bool has_lasted(const struct step *s, struct step_patience watched[STEP_WATCHED], bool holds,
                       int64_t limit_ms)
{
        struct step_patience *p = watched;

        for (int i = 1; i < STEP_WATCHED && p->node != s->broker; i++)
                if (watched[i].node == s->broker || watched[i].last_ms < p->last_ms)
                        p = &watched[i];
        if (p->last_ms == 0 || p->node != s->broker || s->now_ms - p->last_ms > POLL_GAP_MS)
                *p = (struct step_patience){.node = s->broker, .since_ms = s->now_ms};
        p->last_ms = holds ? s->now_ms : 0;
        return holds && s->now_ms - p->since_ms >= limit_ms;
}

static bool has_verdict(const struct step *s, int32_t node)
{
        const struct slot_drain *h = slot_held_by(s->slot, node);

        return h && h->ready_ms != 0 && s->access != SLOT_UNUSABLE && step_holds(s, h);
}

/* Whether the voters that are caught up and have not been allowed to stop are a majority. */
static bool majority_stays(const struct step *s)
{
        int32_t voters = 0, staying = 0;

        for (const struct kafka_node *n = s->view->nodes; n < s->view->nodes + s->view->n_nodes; n++) {
                voters += n->voter;
                staying += n->caught_up && !has_verdict(s, n->id);
        }
        return staying > voters / 2;
}

/* An offline node stops without the slot. But a running voter looks offline too: after a pause, and after
 * every election until it has caught up. The stop of the active controller causes such an election. */
static bool voter_may_be_running(struct step *s, const struct kafka_node *n)
{
        bool behind = s->view->controller_available && n && n->voter && !node_is_up(n);

        /* The stop may be the cure for a hung controller, so the doubt has a limit. */
        if (has_lasted(s, s->client->behind, behind, s->client->budgets.silent_ms) || !behind)
                return false;
        if (n->caught_up_ms > 0 && s->view->controller_ms - n->caught_up_ms >= s->client->budgets.silent_ms)
                return false;
        /* Its absence is expected, and the other nodes wait for it. */
        if (has_verdict(s, n->id))
                return false;
        /* A combined node has lost its registration as well, which is proof enough while it is not needed. */
        return !node_is_broker(n) || !majority_stays(s);
}

/* CAUSE_NONE if the node is up, or if no controller can say that it is not. */
static enum stop_cause find_absence(struct step *s, const struct kafka_node *n)
{
        /* Its absence from the list proves nothing, and neither it nor its leaders can be queried. */
        if (s->view->controller_available && view_is_unlisted(s->view, n))
                return CAUSE_UNLISTED;
        if (voter_may_be_running(s, n))
                return CAUSE_VOTER_BEHIND;
        if (!s->view->controller_available || node_is_up(n))
                return CAUSE_NONE;
        /* No broker reports the KRaft controllers during a migration, so an unknown node may be one. */
        return s->view->migrating && !n ? CAUSE_QUORUM_UNKNOWN : CAUSE_OFFLINE;
}

static bool is_silent(struct step *s, const struct kafka_node *n)
{
        bool silent = n && n->registered && !n->responds;
        bool is_assessed = s->did[STEP_ASSESS] || s->judged;

        /* A check predicts a stop that begins now, unless it continues a gate's wait. Before STEP_ASSESS, a
         * response proves too little to end the count, except behind a rival, where no assessment follows. */
        if ((s->request->op == DRIVER_CHECK && !s->request->ask) ||
            (!silent && !is_assessed && !step_rival(s, s->broker)))
                return silent;
        /* With an old view, the assessment has not touched the broker's disks. */
        if (!silent && s->view_age != VIEW_FRESH)
                return false;
        /* The stop may be the cure for a hung broker, and its peers' view is enough to judge it. */
        return !has_lasted(s, s->client->silent, silent, s->client->budgets.silent_ms) && silent;
}

static bool zookeeper_stopped_here(const struct step *s)
{
        return s->request->host.scope == HOST_GOES_DOWN && s->request->host.ensemble == ENSEMBLE_STOPPED;
}

/* Whether the cluster may lack a controller because part of the request's host has stopped first. */
static bool controller_stopped_here(const struct step *s)
{
        const struct host_stop *host = &s->request->host;

        /* A controller still responds from memory, but can move no leader. */
        if (zookeeper_stopped_here(s))
                return true;
        if (s->view->controller_available)
                return false;
        slot_for_each_holder (h, s->slot) {
                if (!h->registered && step_is_partner(s, h, s->broker))
                        return true;
                /* Without a controller, no broker reports which nodes are voters. */
                if (host_stop_includes(host, h->broker))
                        return true;
        }
        /* A neighbour may have taken the slot's leader with it. */
        return !step_knows_slot(s) && host->scope == HOST_GOES_DOWN && host->n_neighbours > 0;
}

/* Whether the slot's topic needs replicas that have stopped with the request's host. */
static bool slot_stopped_here(const struct step *s)
{
        const struct kafka_view *v = s->view;
        const struct kafka_partition *p = view_slot_partition(v);
        int32_t stopped = 0;

        for (int32_t i = 0; p && i < p->m->n_replicas; i++) {
                const struct kafka_node *n = view_node(v, p->m->replicas[i]);

                stopped += !n->registered && host_stop_includes(&s->request->host, n->id);
        }
        return stopped > 0 && p->m->n_replicas - stopped < p->topic->min_isr;
}

/* Replacing a voter's disk removes the voter from the quorum and then adds it again. A stop that was waiting
 * for that voter must not take the moment in between for a quorum that is too small for good. */
static bool quorum_has_just_shrunk(struct step *s)
{
        struct step_client *c = s->client;
        int32_t voters = 0;

        for (int32_t i = 0; i < s->view->n_nodes; i++)
                voters += s->view->nodes[i].voter;
        if (voters < c->most_voters && s->now_ms - c->most_voters_ms < STEP_REGROW_MS)
                return c->most_voters >= 3;
        c->most_voters = voters;
        c->most_voters_ms = s->now_ms;
        return false;
}

static void add_controllers(struct step *s, struct stop_facts *f)
{
        bool absent = !s->view->controller_available || zookeeper_stopped_here(s);
        bool may_regrow = quorum_has_just_shrunk(s);

        if (has_lasted(s, s->client->orphaned, controller_stopped_here(s),
                       s->client->budgets.no_controller_ms))
                f->cure[zookeeper_stopped_here(s) ? CAUSE_ZOOKEEPER_STOPPED : CAUSE_CONTROLLER_STOPPED] =
                        STOP_WAIT_NEVER;
        if (absent)
                f->cure[CAUSE_NO_CONTROLLER] = STOP_WAIT_CATCH_UP;
        if (absent || !s->judged)
                return;
        /* A broker must still take its turn if only the voter beside it cannot be judged. */
        if (s->check->quorum_unknown && s->view->group_is_host && !view_node(s->view, s->broker)->voter)
                f->cure[CAUSE_HOST_UNKNOWN] = STOP_WAIT_NEVER;
        else if (s->check->quorum_unknown)
                f->cure[CAUSE_QUORUM_UNKNOWN] = STOP_WAIT_NEVER;
        else if (s->check->quorum == STOP_WAIT_NEVER && may_regrow)
                f->cure[CAUSE_QUORUM] = STOP_WAIT_OFFLINE;
        else if (s->check->quorum == STOP_WAIT_NEVER)
                f->cure[CAUSE_TOO_FEW_VOTERS] = STOP_WAIT_NEVER;
        else
                f->cure[CAUSE_QUORUM] = s->check->quorum;
}

/* A partition that is unwritable already counts too, because a holder may be the cause. */
static bool is_safe_together(const struct step *s)
{
        if (!s->judged || s->request->whole_rack)
                return false;
        return stop_check_worth_waiting(&s->check->sum) == 0 && s->check->quorum == STOP_WAIT_NOTHING;
}

static enum stop_cause find_slot_cause(const struct step *s)
{
        const struct kafka_node *n = view_node(s->view, s->broker);

        if (s->access == SLOT_UNUSABLE)
                return CAUSE_SLOT_UNUSABLE;
        if (s->access == SLOT_UNAVAILABLE)
                return slot_stopped_here(s) ? CAUSE_SLOT_UNUSABLE : CAUSE_SLOT_UNAVAILABLE;
        if (step_cluster_stops(s))
                return CAUSE_NONE;
        /* No holder can return without a controller, and this node's restart may bring one back. The ruling
         * must name the missing controller, so that the client tests whether the node is dead. */
        if (!s->view->controller_available && !(n && n->responds))
                return CAUSE_NONE;
        if (step_rival(s, s->broker))
                return CAUSE_SLOT_HELD;
        if (step_active_drain(s, s->broker))
                return CAUSE_NONE;
        if (step_has_competitor(s))
                return is_safe_together(s) ? CAUSE_NONE : CAUSE_SLOT_HELD;
        return step_must_yield(s) ? CAUSE_QUEUED : CAUSE_NONE;
}

static void add_cause(struct stop_facts *f, enum stop_cause cause)
{
        bool permanent = cause == CAUSE_SLOT_UNUSABLE || cause == CAUSE_QUORUM_UNKNOWN;

        if (cause != CAUSE_NONE)
                f->cure[cause] = permanent ? STOP_WAIT_NEVER : STOP_WAIT_CATCH_UP;
}

/* Whether the slot's topic needs a repair, or a broker that is offline and that no drain expects back. */
static bool slot_needs_operator(const struct step *s)
{
        const struct kafka_partition *p = view_slot_partition(s->view);
        int32_t online = 0;

        if (s->slot_is_damaged || (p && p->m->leader_unlisted))
                return true;
        for (int32_t i = 0; p && i < p->m->n_replicas; i++)
                online += view_node(s->view, p->m->replicas[i])->registered;
        return p && online < p->topic->min_isr && !slot_holder(s->slot);
}

/* CAUSE_NONE if waiting may end what makes the stop unsafe. */
static enum stop_cause find_futility(struct step *s, const struct stop_facts *f)
{
        int32_t waiting[KAFKA_NODES_MAX];

        if (stall_is_isolated(s->view, s->broker))
                return CAUSE_ISOLATED;
        if (f->cure[CAUSE_REPLICAS] == STOP_WAIT_NOTHING || !s->view->controller_available)
                return CAUSE_NONE;
        if (stall_is_not_serving(s->view, s->broker))
                return CAUSE_NOT_SERVING;
        return stall_is_cycle(s->view, s->broker, waiting, step_list_waiting(s, waiting)) ? CAUSE_CYCLE
                                                                                          : CAUSE_NONE;
}

/* Keeps the record that the slot would keep of the other nodes' stops. */
static void follow_slotless(struct step *s)
{
        struct step_slotless *w = &s->client->slotless;
        /* A Stepdown controller has a slot of its own, whose holders this client cannot see. */
        bool lacks_slot = !step_knows_slot(s) && !s->view->stepdown;
        int32_t absence;

        if (!lacks_slot && w->departed_ms == 0 && s->now_ms >= w->turns_until_ms)
                return;
        absence = stall_measure_absence(s->view, s->broker);
        if (absence > w->absence && s->now_ms < w->turns_until_ms) {
                w->absence_before = w->departed_ms != 0 ? w->absence_before : w->absence;
                w->departed_ms = s->now_ms;
        }
        if (absence <= w->absence_before || s->now_ms - w->departed_ms >= s->client->lease_ms)
                w->departed_ms = 0;
        w->absence = absence;
        if (!lacks_slot)
                return;
        if (w->since_ms == 0 || s->now_ms - w->last_ms > POLL_GAP_MS)
                w->since_ms = s->now_ms;
        w->last_ms = s->now_ms;
        /* Another node may have begun to wait a little earlier. */
        if (s->now_ms - w->since_ms >= s->client->budgets.silent_ms / 2)
                w->turns_until_ms = s->now_ms + s->client->budgets.silent_ms;
}

static bool has_slotless_turn(const struct step *s)
{
        const struct step_slotless *w = &s->client->slotless;
        int64_t needed_ms = s->client->budgets.silent_ms;

        if (step_knows_slot(s) || s->view->stepdown)
                return false;
        /* That node may have stopped before this one began to wait, and would have kept the slot this long.
         */
        if (w->absence > 0)
                needed_ms = MAX(needed_ms, s->client->lease_ms);
        if (s->now_ms - w->since_ms < needed_ms)
                return false;
        /* A gate's callers would miss their turns by the clock, so it takes them in Kubernetes. */
        return s->client->is_gate || stall_has_turn(s->view, s->broker, s->view->controller_ms ?: s->wall_ms);
}

/* The evidence is timed from the first poll, but only a client that has seen no progress may use it. */
static void add_exits(struct step *s, struct stop_facts *f)
{
        const struct stop_request *ask = s->request->ask;
        enum stop_cause futility = find_futility(s, f);
        bool is_futile =
                has_lasted(s, s->client->futile, futility != CAUSE_NONE, s->client->budgets.silent_ms);

        follow_slotless(s);
        /* If the slot has returned meanwhile, a holder is proof of a turn, and this guess is not needed. */
        if (s->client->slotless.departed_ms != 0 && !slot_holder(s->slot))
                add_cause(f, CAUSE_SLOTLESS_PEER);
        if (ask->stall == STALL_NONE)
                return;
        if (is_futile)
                add_cause(f, futility);
        if (has_slotless_turn(s))
                add_cause(f, CAUSE_SLOTLESS_TURN);
        /* With an expired certificate, the client takes the exit itself unless this cause holds. */
        if ((is_futile || ask->stall == STALL_CERTIFICATE) &&
            stall_risks_records(s->view, s->broker, s->has_successors, ask->keeps_disk))
                f->cure[CAUSE_LAST_REPLICA] = STOP_WAIT_OFFLINE;
}

struct stop_facts step_facts(struct step *s)
{
        const struct kafka_node *n = view_node(s->view, s->broker);
        enum stop_cause absence = find_absence(s, n);
        struct stop_facts f = s->judged ? stop_facts_of_partitions(&s->check->sum) : (struct stop_facts){0};

        if (step_is_shutdown(s))
                f.cure[CAUSE_CLUSTER_SHUTDOWN] =
                        step_cluster_stops(s) ? STOP_WAIT_DRAINED : STOP_WAIT_CATCH_UP;
        add_cause(&f, absence);
        if (absence != CAUSE_NONE)
                return f;
        add_cause(&f, find_slot_cause(s));
        if (f.cure[CAUSE_SLOT_UNAVAILABLE] != STOP_WAIT_NOTHING && slot_needs_operator(s))
                f.cure[CAUSE_SLOT_UNAVAILABLE] = STOP_WAIT_OFFLINE;
        /* A stop behind another holder is not assessed, because it waits in any case. */
        if (!s->judged && (s->did[STEP_ASSESS] || !stop_waits_for_slot(&f)))
                add_cause(&f, CAUSE_SETTINGS_UNKNOWN);
        /* A login that the broker rejects needs an operator. */
        if (is_silent(s, n))
                f.cure[CAUSE_BROKER_SILENT] = n->login_failure ? STOP_WAIT_OFFLINE : STOP_WAIT_CATCH_UP;
        add_controllers(s, &f);
        host_stop_add_facts(&s->request->host, &f);
        /* A check takes a first look before it has judged the stop, which must not end the evidence. */
        if (s->request->op == DRIVER_CHECK && !s->judged)
                return f;
        if (n && s->request->ask && s->request->ask->before_stop && !s->request->ask->renew_only)
                add_exits(s, &f);
        return f;
}
