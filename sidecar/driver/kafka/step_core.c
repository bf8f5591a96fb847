/* The life of the slot after it is granted, and every request that is not a drain. */
#include <assert.h>
#include <string.h>

#include "driver/kafka/step_internal.h"

#define TOPIC_BROKERS 3 /* an idle sidecar creates the topic only when it can have all its replicas */
#define LOG_OFFSET_MS (2 * STEP_PRESENCE_MS) /* a clock may be set, so its offset is measured again */

/* --- time --- */

void step_learn_time(struct step *s, int64_t append_ms)
{
        s->client->log_offset_ms = append_ms - s->now_ms;
        s->client->log_offset_until_ms = s->now_ms + LOG_OFFSET_MS;
}

/* The slot leader's clock comes first, because it is the one that judges `not_before`. */
int64_t step_cluster_time(const struct step *s)
{
        if (s->now_ms < s->client->log_offset_until_ms)
                return s->now_ms + s->client->log_offset_ms;
        return s->view->controller_ms;
}

int step_find_time(struct step *s)
{
        bool needed = slot_holder(s->slot) || s->slot->cluster_stop_ms != 0 || step_has_demotions(s);

        for (int32_t i = 0; i < s->slot->n_nodes; i++)
                needed |= s->slot->nodes[i].queued_ms != 0;

        if (s->access == SLOT_READ && needed && step_cluster_time(s) == 0 && !s->did[STEP_WRITE_TIME])
                return STEP_WRITE_TIME;
        return GO_ON;
}

void step_note_shutdown(struct step *s)
{
        struct known_shutdown *known = &s->client->shutdown;
        int64_t began_ms = known->began_ms;
        int64_t record_ms = s->slot->cluster_stop_ms, time_ms = step_cluster_time(s);
        bool has_ended;

        /* The last brokers to stop can no longer read the topic, so they keep what they have seen. */
        if (!step_knows_slot(s))
                return;
        /* They cannot write it either, which leaves only this host's clock. */
        if (time_ms != 0 || known->source != DECLARED_RECORDED || record_ms != known->record_ms)
                began_ms = s->now_ms - MAX((time_ms ?: s->wall_ms) - record_ms, INT64_C(0));
        /* The slot cannot call off a declaration that it has never had. */
        if (known->source == DECLARED_LOCAL && (record_ms == 0 || s->now_ms - began_ms >= WAIT_OVERRIDE_MS))
                return;
        /* A start ends the shutdown, but the first brokers to start cannot record that yet. */
        has_ended = s->client->node_started_ms != 0 && began_ms < s->client->node_started_ms;
        known->source = record_ms != 0 && !has_ended ? DECLARED_RECORDED : DECLARED_NONE;
        known->began_ms = began_ms;
        known->record_ms = record_ms;
}

bool step_cluster_stops(const struct step *s)
{
        return step_knows_shutdown(s, DECLARED_RECORDED);
}

enum leader_rank step_rank(const struct step *s, int32_t broker)
{
        return demotions_rank(&s->slot->demoted.brokers, broker, step_cluster_time(s));
}

/* --- holders --- */

bool step_holder_is_down(const struct step *s, const struct slot_drain *h)
{
        const struct kafka_node *n = view_node(s->view, h->broker);

        return !n || !(h->registered ? n->registered : n->caught_up);
}

static int64_t expiry_of(const struct slot_drain *h)
{
        return h->renewed_ms + h->lease_ms;
}

static bool is_returning(const struct step *s, const struct slot_drain *h)
{
        return h->left_ms != 0 && !step_holder_is_down(s, h);
}

struct return_progress step_return_of(const struct step *s, const struct slot_drain *h)
{
        const struct kafka_node *n = view_node(s->view, h->broker);
        struct return_facts facts;

        if (!is_returning(s, h))
                return (struct return_progress){.wait = RETURN_DONE};
        facts = (struct return_facts){
                .responds = node_responds(n) || !n->registered,
                .in_sync = n->in_sync,
                .in_sync_ms = h->synced_ms > 0 ? MAX(step_cluster_time(s) - h->synced_ms, INT64_C(0)) : 0,
                .leaders_owed = orders_plan_return(s->view, h->broker, NULL)};
        /* A demoted broker is no partition's preferred leader until its orders are restored. */
        if (s->slot->has_orders && s->slot->orders_broker == h->broker)
                facts.leaders_owed = MAX(MAX(facts.leaders_owed, h->leaders - n->leaders), 1);
        if (step_rank(s, h->broker) != RANK_NORMAL)
                facts.leaders_owed = 0;
        return return_judge(&facts, &(struct return_policy){h->settle_ms, h->leaders_wait_ms});
}

/* Without a sidecar, only the next stop returns the leaders. A script that runs `stepdown check` before that
 * stop must not wait for them. Sidecars that have recorded nothing for a whole lease no longer run. */
static bool is_unattended(const struct step *s, const struct slot_drain *h)
{
        const struct driver_request *q = s->request;
        bool writes = q->upkeep || q->op == DRIVER_UPKEEP || q->op == DRIVER_DRAIN_START ||
                      q->op == DRIVER_DRAIN_POLL;

        return !writes && h->settle_ms == 0 &&
               (slot_node_of(s->slot, h->broker).seen_ms == 0 || step_cluster_time(s) >= expiry_of(h));
}

/* A catch-up can outlast the lease. A renewal is due when half of it is over and more replicas are in sync.
 */
static bool has_progressed(const struct step *s, const struct slot_drain *h)
{
        int32_t behind = is_returning(s, h) ? view_tally(s->view, h->broker).behind : 0;

        return behind > 0 && behind < (h->behind > 0 ? h->behind : h->replicas) &&
               step_cluster_time(s) >= h->renewed_ms + h->lease_ms / 2;
}

/* No partition and no quorum waits for a decommissioned broker. A restart keeps the slot all the same: its
 * host may be rebooting, or its new configuration may keep the next broker from starting too. */
static bool has_retired(const struct step *s, const struct slot_drain *h)
{
        const struct kafka_node *n = view_node(s->view, h->broker);
        bool view_is_complete = s->view->controller_available && s->view->topic_error == 0;

        return view_is_complete && h->registered && h->intent != STOP_INTENT_RESTART &&
               (!n || (!node_is_broker(n) && !n->voter));
}

/* What has happened to a holder but is not recorded yet. Queries and upkeep must agree on it. */
enum change { UNCHANGED, DEPARTED, PROGRESSED, SYNCED, RELAPSED, RETURNED, EXPIRED };

static enum change change_of(const struct step *s, const struct slot_drain *h)
{
        if (h->renewed_ms == SLOT_NOW)
                return UNCHANGED;
        /* A departure restarts the lease, so it comes before an expiry. */
        if (step_holder_is_down(s, h) && h->left_ms == 0)
                return DEPARTED;
        if (has_retired(s, h))
                return RETURNED;
        /* Being in sync alone must not release the slot, because that also holds just before SIGTERM. From
         * here on the drain's policy limits the wait, and not its lease. */
        if (is_returning(s, h) && view_node(s->view, h->broker)->in_sync) {
                if (step_return_of(s, h).wait == RETURN_DONE || (h->synced_ms == 0 && is_unattended(s, h)))
                        return RETURNED;
                return h->synced_ms == 0 ? SYNCED : UNCHANGED;
        }
        if (h->synced_ms != 0)
                return RELAPSED;
        /* This host's clock may be wrong, so without a broker's the lease counts as running. */
        if (step_cluster_time(s) >= expiry_of(h))
                return EXPIRED;
        return has_progressed(s, h) ? PROGRESSED : UNCHANGED;
}

bool step_holds(const struct step *s, const struct slot_drain *h)
{
        enum change change = change_of(s, h);

        return slot_drain_is_open(h) && change != RETURNED && change != EXPIRED;
}

struct slot_drain *step_active_drain(const struct step *s, int32_t broker)
{
        struct slot_drain *h = slot_held_by(s->slot, broker);

        return h && h->left_ms == 0 ? h : NULL;
}

static bool has_one_role(const struct step *s, int32_t id)
{
        const struct kafka_node *n = view_node(s->view, id);

        return !n || !n->voter || !node_is_broker(n);
}

/* A host that reboots cannot start its broker before its controller has stopped, or the other way round. One
 * affects only ISRs and the other only the quorum, so they may hold the slot together. */
bool step_is_partner(const struct step *s, const struct slot_drain *h, int32_t broker)
{
        const struct kafka_node *n = view_node(s->view, broker);

        return s->request->local_stop && h->host[0] && strcmp(h->host, s->client->host) == 0 && n &&
               h->registered != node_is_broker(n) && has_one_role(s, broker) && has_one_role(s, h->broker);
}

bool step_competes(const struct step *s, const struct slot_drain *h, int32_t broker)
{
        return h->broker != broker && !step_is_partner(s, h, broker) &&
               !host_stop_includes(&s->request->host, h->broker);
}

/* A stop records that a drain is over before it relies on that. A check cannot write, so it assumes the
 * record. */
static bool still_counts(const struct step *s, const struct slot_drain *h)
{
        return s->request->op != DRIVER_CHECK || step_holds(s, h);
}

bool step_may_join(const struct step *s, const struct slot_drain *h, int32_t broker)
{
        const struct kafka_node *n = view_node(s->view, broker);
        const struct stop_request *ask = s->request->ask;
        /* A query may run without the sidecars' configuration. */
        int32_t limit = ask ? MIN(h->max_holders, s->client->max_holders) : h->max_holders, others = 0;
        bool host_has_turn = false;

        slot_for_each_holder (other, s->slot) {
                if (!still_counts(s, other))
                        continue;
                others += other->broker != broker;
                host_has_turn |= host_stop_includes(&s->request->host, other->broker);
                host_has_turn |= step_is_partner(s, other, broker) && other->registered == h->registered &&
                                 (other->concurrent || h->concurrent);
        }
        /* --force takes the slot instead, and a record has room for only so many holders. */
        if (!n || (ask && ask->replace) || others >= SLOT_HOLDERS_MAX)
                return false;
        return ruling_may_join(&(struct join_facts){.leaving = step_rank(s, broker) == RANK_LEAVING,
                                                    .same_rack = n->rack[0] && strcmp(n->rack, h->rack) == 0,
                                                    .overtakes = limit > 1 && step_overtakes(s, broker),
                                                    .host_has_turn = host_has_turn,
                                                    .shares_host = host_stop_is_shared(&s->request->host),
                                                    .holders = others,
                                                    .max_holders = limit});
}

bool step_has_competitor(const struct step *s)
{
        slot_for_each_holder (h, s->slot)
                if (still_counts(s, h) && step_competes(s, h, s->broker))
                        return true;
        return false;
}

struct slot_drain *step_rival(const struct step *s, int32_t broker)
{
        /* A holder keeps its place, whoever asks about it. */
        if (step_active_drain(s, broker))
                return NULL;
        slot_for_each_holder (h, s->slot)
                if (still_counts(s, h) && step_competes(s, h, broker) && !step_may_join(s, h, broker))
                        return h;
        return NULL;
}

enum controller_drain_state step_state_of(const struct step *s, int32_t broker)
{
        const struct slot_drain *h = step_active_drain(s, broker);

        if (step_cluster_stops(s))
                return CONTROLLER_CLUSTER_STOP;
        if (!h || !step_holds(s, h))
                return CONTROLLER_NONE;
        if (h->ready_ms == 0)
                return CONTROLLER_DRAINING;
        if (!h->demote)
                return CONTROLLER_CLEARED;
        return view_tally(s->view, broker).leaders == 0 && s->own.leaders == 0 ? CONTROLLER_DRAINED
                                                                               : CONTROLLER_DRAINING;
}

/* --force takes the slot, but cannot recall the verdict of a service that is already stopping. */
static bool was_displaced(const struct step *s, int32_t node)
{
        int64_t forced_ms = 0;

        slot_for_each_holder (h, s->slot)
                if (h->forced && step_holds(s, h))
                        forced_ms = h->started_ms;
        if (forced_ms == 0 || s->access == SLOT_UNUSABLE)
                return false;
        for (const struct slot_drain *d = s->slot->drains; d < s->slot->drains + s->slot->n_drains; d++) {
                bool is_exiting = d->host[0] && d->ready_ms != 0 && d->left_ms == 0;

                if (d->broker == node)
                        return is_exiting && d->ended_ms != 0 && forced_ms < expiry_of(d);
        }
        return false;
}

static bool has_waited(struct step *s)
{
        const struct stop_request *ask = s->request->ask;

        return ask && ask->drain_id[0] &&
               strcmp(step_evidence(s->client, s->broker, s->now_ms)->waited, ask->drain_id) == 0;
}

void step_judge(struct step *s)
{
        /* Two leaving nodes, or one and a holder, would wait for each other. The slot orders them instead. */
        bool heeds_notices = step_rank(s, s->broker) != RANK_LEAVING && !step_active_drain(s, s->broker);
        bool never_safe;

        for (struct kafka_node *n = s->view->nodes; n < s->view->nodes + s->view->n_nodes; n++) {
                const struct slot_drain *h = slot_held_by(s->slot, n->id),
                                        *own = step_active_drain(s, s->broker);
                /* A holder that has left may only have been fenced, or the view may be older than its
                 * restart. So a concurrent stop does not rely on it until it has released the slot. */
                bool stops = h && s->access != SLOT_UNUSABLE && step_holds(s, h) &&
                             (h->left_ms == 0 ||
                              (own ? own->concurrent || h->concurrent : step_may_join(s, h, s->broker)));

                stops |= was_displaced(s, n->id);
                n->departing = stops || (heeds_notices && step_rank(s, n->id) == RANK_LEAVING);
        }
        s->view->stop_has_waited = has_waited(s);
        view_check(s->view, s->broker, s->check);
        never_safe =
                s->check->sum.doomed > 0 || s->check->quorum == STOP_WAIT_NEVER || s->check->quorum_unknown;
        if (s->view->group_is_host && !host_stop_is_judged_together(&s->request->host, never_safe)) {
                view_group_host(s->view, s->broker, &(struct host_stop){0});
                view_check(s->view, s->broker, s->check);
        }
        s->judged = true;
}

/* `not_before_ms` voids the record if this client's time is wrong. */
static void apply_change(struct step *s, struct slot_drain *h, enum change change)
{
        switch (change) {
        case DEPARTED:
                slot_note_departure(s->slot, h, s->client->lease_ms);
                break;
        case RETURNED:
                if (h->settle_ms > 0)
                        s->not_before_ms = MAX(s->not_before_ms, h->synced_ms + h->settle_ms);
                slot_release(s->slot, h, SLOT_STOPPED);
                break;
        case EXPIRED:
                s->not_before_ms = MAX(s->not_before_ms, expiry_of(h));
                slot_release(s->slot, h, SLOT_EXPIRED);
                break;
        default:
                h->synced_ms = change == SYNCED ? SLOT_NOW : 0;
                h->behind = view_tally(s->view, h->broker).behind;
                h->renewed_ms = SLOT_NOW;
        }
}

/* Returns whether the slot has changed. A release moves the drains, so the search starts again. */
static bool apply_changes(struct step *s)
{
        bool changed = false;

        for (int32_t i = 0; i < s->slot->n_drains; i++) {
                struct slot_drain *h = &s->slot->drains[i];
                enum change change = slot_drain_is_open(h) ? change_of(s, h) : UNCHANGED;

                if (change == UNCHANGED)
                        continue;
                apply_change(s, h, change);
                changed = true;
                i = -1;
        }
        return changed;
}

/* --- replica orders --- */

static bool must_restore(const struct step *s)
{
        const struct slot_drain *h = slot_held_by(s->slot, s->slot->orders_broker);

        return s->slot->has_orders && (!h || step_return_of(s, h).wait == RETURN_LEADERS);
}

/* A batch takes longer than the interval between a holder's renewals, so its progress outlives a lost race.
 * It is void after a new grant, whose drain may have changed the same partitions again. */
static bool record_progress(struct step *s)
{
        const struct step_progress *p = &s->client->restored;

        if (!p->valid || p->from != s->slot->orders_from || p->last_grant_ms != slot_last_grant_ms(s->slot))
                return false;
        s->slot->orders_done = p->complete ? 0 : MAX(s->slot->orders_done, p->done);
        s->slot->has_orders = !p->complete;
        s->slot->demoted.changed_ms = SLOT_NOW;
        return true;
}

bool step_defers_restore(const struct step *s)
{
        return s->did[STEP_MAY_RESTORE] != STEP_NOT_DONE && s->did[STEP_MAY_RESTORE] != STEP_OK;
}

/* A failure must not block a stop that needs only the slot. */
static int restore(struct step *s)
{
        if (s->access != SLOT_READ || !must_restore(s) || s->did[STEP_WRITE_RESTORED] || s->restore_failed)
                return GO_ON;
        if (step_defers_restore(s))
                return GO_ON;
        if (record_progress(s))
                return STEP_WRITE_RESTORED;
        if (!s->did[STEP_READ_ORDERS])
                return STEP_READ_ORDERS;
        if (s->did[STEP_READ_ORDERS] == STEP_OK && !s->did[STEP_RESTORE]) {
                int32_t done = orders_plan_restore(s->view, s->slot, s->saved, s->n_saved, s->batch);

                s->restoring = (struct step_progress){.from = s->slot->orders_from,
                                                      .last_grant_ms = slot_last_grant_ms(s->slot),
                                                      .done = done,
                                                      .valid = true,
                                                      .complete = done >= s->n_saved};
                return s->did[STEP_MAY_RESTORE] ? STEP_RESTORE : STEP_MAY_RESTORE;
        }
        /* Kafka rejects any order for a partition on a cordoned directory, including the one that it has. */
        if (s->did[STEP_RESTORE] == STEP_DENIED && !s->did[STEP_RESTORE_REST]) {
                orders_drop_restored(s->view, s->batch);
                return STEP_RESTORE_REST;
        }
        s->restore_failed = true;
        return GO_ON;
}

/* Kafka's own rebalance runs every five minutes, so a roll would leave its last broker without leaders. */
static int return_leaders(struct step *s)
{
        const struct driver_request *q = s->request;
        bool stops = q->op == DRIVER_DRAIN_START || (q->op == DRIVER_DRAIN_POLL && !q->attempt.renew_only);

        /* After a restoration the view is outdated. */
        if (s->access != SLOT_READ || s->did[STEP_RESTORE] || s->did[STEP_WRITE_RELEASE])
                return GO_ON;
        slot_for_each_holder (h, s->slot) {
                if (step_return_of(s, h).wait != RETURN_LEADERS)
                        continue;
                /* It would only hand them over again, unless other brokers stop first. */
                if (stops && h->broker == s->broker && !step_must_yield(s))
                        continue;
                if (!s->did[STEP_ELECT] && orders_plan_return(s->view, h->broker, s->batch) > 0)
                        return STEP_ELECT;
                /* Waiting does not grant a missing right. */
                if (s->did[STEP_ELECT] == STEP_DENIED) {
                        apply_change(s, h, RETURNED);
                        return STEP_WRITE_RELEASE;
                }
        }
        return GO_ON;
}

int step_settle(struct step *s)
{
        int r;

        /* Without a controller the view may be outdated, and no order can be written. */
        if (!s->view->controller_available)
                return GO_ON;
        r = step_find_time(s);
        if (r != GO_ON)
                return r;
        /* The first waiter does this work. If all did, each would download a fresh view for the same record.
         */
        if (s->view_age == VIEW_RELAXED && s->request->op != DRIVER_UPKEEP)
                return GO_ON;
        if (s->access == SLOT_READ && !s->holders_settled) {
                s->holders_settled = true;
                if (apply_changes(s))
                        return STEP_WRITE_SETTLED;
        }
        r = restore(s);
        return r == GO_ON ? return_leaders(s) : r;
}

/* --- requests --- */

int step_load(struct step *s)
{
        int r = step_require(s, STEP_READ);

        if (r != GO_ON)
                return r;
        step_note_shutdown(s);
        return step_require(s, STEP_VIEW);
}

static int done(struct step *s, bool pending)
{
        return step_reply(s, (struct step_reply){.kind = REPLY_DONE, .pending = pending});
}

static bool has_work(const struct step *s)
{
        int32_t registered = 0;

        for (int32_t i = 0; i < s->view->n_nodes; i++)
                registered += s->view->nodes[i].registered;
        if (s->access == SLOT_ABSENT)
                return registered >= TOPIC_BROKERS;
        return slot_holder(s->slot) || s->slot->has_orders || step_has_demotions(s) || s->slot_lacks_replica;
}

static bool presence_is_due(const struct step *s)
{
        int64_t now_ms = step_cluster_time(s), seen_ms = slot_node_of(s->slot, s->own_node).seen_ms;

        if (s->access != SLOT_READ || s->own_node < 0)
                return false;
        /* The write ends that declaration, so that it does not apply to a later outage. */
        if (step_knows_shutdown(s, DECLARED_LOCAL))
                return true;
        return now_ms == 0 || seen_ms == 0 || now_ms - seen_ms >= STEP_PRESENCE_MS;
}

/* A catch-up can be long, and each attempt needs a fresh view, so the other brokers' sidecars do not poll. */
static bool keeps_restoring(const struct step *s)
{
        if (step_defers_restore(s))
                return s->client->is_gate || s->own_node == s->slot->orders_broker;
        return must_restore(s) && !s->restore_failed;
}

static int upkeep(struct step *s)
{
        struct step_reply reply = {.kind = REPLY_DONE};
        int r = step_require(s, STEP_READ);

        if (r != GO_ON)
                return r;
        step_note_shutdown(s);
        /* Below its minimum ISR, a new leader serves no reads until the topic has another replica. */
        if (s->access == SLOT_UNAVAILABLE && s->slot_lacks_replica) {
                r = step_require(s, STEP_VIEW);
                if (r == GO_ON)
                        r = step_repair_slot(s);
                if (r != GO_ON)
                        return r;
        }
        if (step_knows_slot(s) && has_work(s)) {
                r = step_require(s, STEP_VIEW);
                if (r == GO_ON)
                        r = step_repair_slot(s);
                if (r == GO_ON)
                        r = s->access == SLOT_ABSENT ? step_require(s, STEP_CREATE) : step_settle(s);
                if (r == GO_ON)
                        r = step_follow_demotions(s);
                if (r != GO_ON)
                        return r;
        }
        if (!step_knows_slot(s))
                return step_end(s, REPLY_NO_SLOT);
        reply.pending = s->did[STEP_CREATE] ||
                        (s->did[STEP_APPLY_DEMOTIONS] == STEP_OK && s->batch->n_orders > 0) ||
                        keeps_restoring(s) || slot_held_by(s->slot, s->own_node);
        if (!presence_is_due(s))
                return step_reply(s, reply);
        /* A disk can fail before any stop has recorded the quorum. */
        if (step_voters_are_outdated(s) && !s->did[STEP_VIEW])
                return STEP_VIEW;
        if (s->did[STEP_VIEW] == STEP_OK)
                (void)step_note_voters(s); /* no stop is judged */
        slot_node(s->slot, s->own_node)->seen_ms = SLOT_NOW;
        return step_commit(s, reply);
}

static int watch(struct step *s)
{
        int r = step_require(s, STEP_READ);

        if (r != GO_ON)
                return r;
        step_note_shutdown(s);
        return step_knows_slot(s) ? done(s, false) : step_end(s, REPLY_NO_SLOT);
}

/* Returns whether the slot has changed. */
static bool end_overrides(struct step *s)
{
        struct step_client *c = s->client;
        bool declared = s->slot->cluster_stop_ms != 0;

        c->shutdown.source = DECLARED_NONE;
        c->force_waits_until_ms = 0;
        s->slot->cluster_stop_ms = 0;
        for (int32_t i = 0; i < s->slot->n_nodes; i++)
                s->slot->nodes[i].stop_ms = 0;
        return declared;
}

static int restarted(struct step *s)
{
        struct slot_drain *h;
        bool changed;
        int r;

        if (!s->did[STEP_READ])
                return STEP_READ;
        h = slot_held_by(s->slot, s->own_node);
        /* A report from outside the node's host may be late. It must not end the node's next drain. */
        if (s->request->of_drain && step_knows_slot(s) &&
            (!h || strcmp(h->id, s->request->ask->drain_id) != 0))
                return done(s, false);
        s->client->node_started_ms = s->now_ms;
        changed = end_overrides(s);
        r = step_require(s, STEP_READ);
        if (r != GO_ON)
                return r;
        if (!step_knows_slot(s))
                return step_end(s, REPLY_NO_SLOT);
        if (slot_holder(s->slot) && s->own_node < 0)
                return step_end(s, REPLY_NEEDS_ID);
        changed |= slot_leave_queue(s->slot, s->own_node);
        if (h && !h->restarted) {
                /* A quick restart can pass between two polls, so no client may have seen the node down. */
                if (h->left_ms == 0)
                        slot_note_departure(s->slot, h, s->client->lease_ms);
                h->restarted = changed = true;
        }
        return changed ? step_commit(s, (struct step_reply){.kind = REPLY_DONE}) : done(s, false);
}

static int restore_after_undo(struct step *s)
{
        enum step_action last = s->did[STEP_RESTORE_REST] ? STEP_RESTORE_REST : STEP_RESTORE;
        int r = s->slot->orders_broker == s->broker ? restore(s) : GO_ON;

        if (r != GO_ON)
                return r;
        if (s->restore_failed)
                return step_require(s, s->did[STEP_RESTORE] ? last : STEP_READ_ORDERS);
        if (!step_knows_slot(s))
                return step_end(s, REPLY_NO_SLOT);
        /* The drain is over, and upkeep restores the orders once the broker has caught up. */
        if (step_defers_restore(s))
                return done(s, false);
        return s->slot->has_orders && s->slot->orders_broker == s->broker ? STEP_RETRY : done(s, false);
}

/* A restart that has declined takes back its own grant and its place, and nothing else. */
static int withdraw(struct step *s)
{
        struct slot_drain *h;
        bool had_place;
        int r = step_load(s);

        if (r != GO_ON)
                return r;
        if (!step_knows_slot(s))
                return step_end(s, REPLY_NO_SLOT);
        if (s->did[STEP_WRITE_SETTLED])
                return restore_after_undo(s);
        h = step_active_drain(s, s->broker);
        had_place = slot_leave_queue(s->slot, s->broker);
        /* A client that joins a drain adopts its ID, so only the requester shows whose drain it is. */
        if (!h || strcmp(h->requested_by, s->request->ask->requested_by) != 0)
                return had_place ? step_commit(s, (struct step_reply){.kind = REPLY_DONE}) : done(s, false);
        slot_release(s->slot, h, SLOT_UNDONE);
        return STEP_WRITE_SETTLED;
}

static int undo(struct step *s)
{
        struct slot_drain *h;
        bool changed;
        int r = step_load(s);

        if (r != GO_ON && r != STEP_REPLY)
                return r;
        /* Even an undo that fails ends the shutdown that this client remembers. */
        changed = end_overrides(s);
        if (r != GO_ON)
                return r;
        if (!step_knows_slot(s))
                return step_end(s, REPLY_NO_SLOT);
        if (s->did[STEP_WRITE_SETTLED])
                return restore_after_undo(s);
        h = slot_held_by(s->slot, s->broker);
        /* A gate revokes one grant, and the node may have received another since. */
        assert(!s->request->of_drain || s->request->ask);
        if (s->request->of_drain && (!h || h->left_ms != 0 || strcmp(h->id, s->request->ask->drain_id) != 0))
                return done(s, false);
        if (!h && s->view->controller_available && !view_node(s->view, s->broker))
                return step_end(s, REPLY_UNKNOWN_NODE);
        if (h)
                slot_release(s->slot, h, SLOT_UNDONE);
        changed |= slot_leave_queue(s->slot, s->broker);
        return h || changed ? STEP_WRITE_SETTLED : restore_after_undo(s);
}

/* Shows the verdicts that the next writer will record. The record is not written. */
static int history(struct step *s)
{
        int r = step_require(s, STEP_READ);

        if (r != GO_ON)
                return r;
        if (!step_knows_slot(s))
                return step_end(s, REPLY_NO_SLOT);
        if (slot_holder(s->slot) && !s->did[STEP_VIEW])
                return STEP_VIEW;
        if (s->did[STEP_VIEW] == STEP_OK)
                (void)apply_changes(s);
        /* No verdict depends on the history, so without a view this host's clock is good enough. */
        while (s->did[STEP_VIEW] != STEP_OK && slot_holder(s->slot) &&
               s->wall_ms >= expiry_of(slot_holder(s->slot)))
                slot_release(s->slot, slot_holder(s->slot), SLOT_EXPIRED);
        return step_end(s, REPLY_REPORT);
}

static int query(struct step *s)
{
        int r = step_load(s);

        if (r == GO_ON && s->request->upkeep)
                r = step_settle(s);
        if (r != GO_ON)
                return r;
        /* A roll must learn that it may not write, instead of waiting for its own upkeep. */
        for (enum step_action a = STEP_WRITE_TIME; a < N_STEP_ACTIONS; a++)
                if (s->did[a] == STEP_DENIED)
                        return step_require(s, a);
        return step_end(s, REPLY_REPORT);
}

static int dispatch(struct step *s)
{
        switch (s->request->op) {
        case DRIVER_DRAIN_START:
        case DRIVER_DRAIN_POLL:
                return step_drain(s);
        case DRIVER_DRAIN_UNDO:
                return s->request->attempt.withdraws ? withdraw(s) : undo(s);
        case DRIVER_RESTARTED:
                return restarted(s);
        case DRIVER_UPKEEP:
                return upkeep(s);
        case DRIVER_WATCH:
                return watch(s);
        case DRIVER_DEMOTE:
        case DRIVER_DEMOTE_UNDO:
        case DRIVER_DEMOTE_POLL:
                return step_demote(s);
        case DRIVER_DRAINS:
                return history(s);
        default:
                return query(s);
        }
}

int step_next(struct step *s)
{
        int r;

        s->not_before_ms = 0;
        if (s->did[STEP_WRITE_FINAL] == STEP_OK || s->did[STEP_WRITE_PLACE])
                return STEP_REPLY;
        r = dispatch(s);
        assert(r < 0 || (r < N_STEP_ACTIONS && !s->did[r]));
        assert(r < 0 || !step_is_write(r) || s->access == SLOT_READ);
        return r;
}

static void lose_slot(struct step *s, enum step_outcome outcome)
{
        s->access = outcome == STEP_DENIED ? SLOT_UNUSABLE : SLOT_UNAVAILABLE;
        s->slot->n_drains = s->slot->n_nodes = 0;
        s->slot->cluster_stop_ms = 0;
        s->slot->has_orders = false;
        s->slot->demoted.brokers.n = s->slot->demoted.n_originals = 0;
}

void step_done(struct step *s, enum step_action action, enum step_outcome outcome)
{
        bool needs_slot = step_is_write(action) || action == STEP_READ || action == STEP_REREAD ||
                          action == STEP_CREATE;

        assert(action > STEP_RETRY && !s->did[action] && outcome != STEP_NOT_DONE);
        s->did[action] = outcome;
        if (action == STEP_WRITE_PLACE)
                return;
        /* After a failed write `slot` is a record that may not exist, and nothing may rely on it. */
        if ((needs_slot && outcome != STEP_OK) || (action == STEP_VERIFY && outcome == STEP_DENIED))
                lose_slot(s, outcome);
        if (action == STEP_VIEW)
                view_group_host(s->view, s->broker, &s->request->host);
        /* A second slot beside the controller's own would let two brokers stop together. */
        if (action == STEP_VIEW && s->view->stepdown)
                lose_slot(s, STEP_DENIED);
        if (action == STEP_WRITE_RESTORED && outcome == STEP_OK)
                s->client->restored.valid = false;
        if ((action == STEP_RESTORE || action == STEP_RESTORE_REST) && outcome == STEP_OK)
                s->client->restored = s->restoring;
        if (step_is_write(action) && outcome == STEP_OK) {
                s->client->force_waits_until_ms = 0;
                if (s->client->shutdown.source == DECLARED_LOCAL)
                        s->client->shutdown.source = DECLARED_NONE;
                s->client->slotless.watch = (struct exit_watch){0};
        }
}
