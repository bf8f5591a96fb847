/* The facts of ruling_core.h, from the slot and the view of a Kafka cluster. */
#include <string.h>

#include "driver/kafka/step_internal.h"

struct node_evidence *step_evidence(struct step_client *c, int32_t node, int64_t now_ms)
{
        struct node_evidence *e = c->watched;

        for (int i = 1; i < STEP_WATCHED && e->node != node; i++)
                if (c->watched[i].node == node || c->watched[i].used_ms < e->used_ms)
                        e = &c->watched[i];
        if (e->node != node)
                *e = (struct node_evidence){.node = node};
        e->used_ms = now_ms;
        return e;
}

struct evidence step_exit_evidence(const struct step_client *c, int32_t node)
{
        for (int i = 0; i < STEP_WATCHED; i++)
                if (c->watched[i].node == node && c->watched[i].cure.evidence.kind != EXIT_NONE)
                        return c->watched[i].cure.evidence;
        return c->slotless.watch.evidence;
}

static struct node_evidence *evidence_of(struct step *s)
{
        return step_evidence(s->client, s->broker, s->now_ms);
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
        struct evidence *e = &evidence_of(s)->behind;

        evidence_note(e, behind, s->now_ms);
        /* The stop may be the cure for a hung controller, so the doubt has a limit. */
        if (!behind || evidence_has_lasted(e, s->client->budgets.silent_ms, s->now_ms))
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
        bool silent = n && n->registered && !node_responds(n);
        bool is_assessed = s->did[STEP_ASSESS] || s->judged;
        struct evidence *e = &evidence_of(s)->silent;

        /* A check predicts a stop that begins now, unless it continues a gate's wait. Before STEP_ASSESS, a
         * response proves too little to end the count, except behind a rival, where no assessment follows. */
        if ((s->request->op == DRIVER_CHECK && !s->request->ask) ||
            (!silent && !is_assessed && !step_rival(s, s->broker)))
                return silent;
        /* With an old view, the assessment has not touched the broker's disks. */
        if (!silent && s->view_age != VIEW_FRESH)
                return false;
        evidence_note(e, silent, s->now_ms);
        /* The stop may be the cure for a hung broker, and its peers' view is enough to judge it. */
        return silent && !evidence_has_lasted(e, s->client->budgets.silent_ms, s->now_ms);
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

static void add_controllers(struct step *s, struct stop_facts *f)
{
        bool absent = !s->view->controller_available || zookeeper_stopped_here(s);
        bool may_regrow = step_note_voters(s);
        struct evidence *orphaned = &evidence_of(s)->orphaned;

        evidence_note(orphaned, controller_stopped_here(s), s->now_ms);
        if (evidence_has_lasted(orphaned, s->client->budgets.no_controller_ms, s->now_ms))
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
        if (!s->view->controller_available && !(n && node_responds(n)))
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

struct shortfall step_shortfall(const struct step *s)
{
        struct shortfall lack = {.records = LAG_UNKNOWN};

        if (s->did[STEP_COMPARE] == STEP_OK)
                lack = followers_judge(s->view, s->broker, &s->behind);
        /* Kafka has no handover, so even a follower that keeps up can miss the last writes. */
        lack.may_be_more |= !s->logs_rest;
        return lack;
}

bool step_may_count_records(const struct step *s)
{
        bool precedes_grant = s->access == SLOT_READ && s->view->controller_available &&
                              !step_active_drain(s, s->broker) && !step_cluster_stops(s);

        return driver_op_is_drain(s->request->op) && !s->client->is_gate && !precedes_grant;
}

bool step_finds_unregistered(const struct step *s)
{
        const struct kafka_node *n = view_node(s->view, s->broker);
        const struct slot_drain *h = slot_held_by(s->slot, s->broker);
        const struct stop_request *ask = s->request->ask;
        /* A pod's hook knows no process, but the kubelet runs it only in a live container. */
        bool runs = ask && s->request->local_stop &&
                    (ask->main_pid > 0 || strcmp(ask->requested_by, "preStop") == 0);
        /* The stop that holds the slot has already reported on the process that it ended. A process that
         * started after it may have led before it was in sync everywhere. */
        bool has_stopped = h && h->host[0] && h->ready_ms != 0 && h->synced_ms == 0 && !h->restarted;

        if (!runs || !s->view->controller_available || has_stopped)
                return false;
        return n && !n->registered && view_stores_data(s->view, n) && !view_is_unlisted(s->view, n);
}

bool step_stops_unregistered(const struct step *s)
{
        /* A process that is still starting has acknowledged nothing, whereas a fenced one keeps its port. */
        return s->did[STEP_VIEW] == STEP_OK && step_finds_unregistered(s) && !s->port_is_closed;
}

static bool is_preferred_leader(const struct kafka_view *v, int32_t broker)
{
        for (const struct kafka_partition *p = v->partitions; p < v->partitions + v->n_partitions; p++)
                if (p->m->n_replicas > 1 && p->m->replicas[0] == broker && p != view_slot_partition(v))
                        return true;
        return false;
}

bool step_shows_fencing(const struct step *s)
{
        const struct kafka_view *v = s->view;
        const struct kafka_node *n = view_node(v, s->broker);
        const struct slot_drain *h = step_active_drain(s, s->broker);
        bool is_demoted = (h && h->demote) || step_rank(s, s->broker) != RANK_NORMAL;

        if (s->did[STEP_VIEW] != STEP_OK || !v->controller_available || !n || view_is_unlisted(v, n))
                return false;
        if (!n->registered)
                return node_is_broker(n);
        /* A fencing can pass between two views. It leaves the broker without any leader, whereas a preferred
         * election takes only those of other brokers. */
        return !is_demoted && view_tally(v, n->id).leaders == 0 && is_preferred_leader(v, n->id);
}

static void add_followers(const struct step *s, struct stop_facts *f)
{
        const struct shortfall lack = step_shortfall(s);
        const struct stop_request *ask = s->request->ask;

        /* The stop follows its deadline in any case, and only a verdict reports the records. */
        if (lack.successor && !(ask && ask->terms.force == FORCE_BY_DEADLINE && ask->before_stop))
                add_cause(f, CAUSE_UNREPLICATED);
        /* Kafka removes a stuck follower from the ISR only after replica.lag.time.max.ms. */
        if (lack.spare)
                add_cause(f, CAUSE_SPARE_BEHIND);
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
        add_followers(s, &f);
        host_stop_add_facts(&s->request->host, &f);
        /* A check takes a first look before it has judged the stop, which must not end the evidence. */
        if (s->request->op == DRIVER_CHECK && !s->judged)
                return f;
        if (n && s->request->ask && s->request->ask->before_stop && !s->request->attempt.renew_only)
                step_add_exits(s, &f);
        return f;
}
