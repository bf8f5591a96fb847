/* One step of a drain: wait until the stop is safe, take the slot, check again, and give the verdict. */
#include <assert.h>
#include <errno.h>
#include <string.h>

#include "base/text.h"
#include "stop/outcome_core.h"
#include "stop/ruling_json.h"
#include "driver/kafka/step_internal.h"

#define ANNOUNCE_MS   5000  /* every sidecar reads the slot within this time */
#define DEFERRAL_MS   15000 /* how long a stop tries to elect followers that stay slightly behind */
#define REDECLARE_MS  60000
#define FORCE_WAIT_MS 15000 /* outlasts the election of a leader or a controller */

static const struct stop_request *ask_of(const struct step *s)
{
        const struct stop_request *ask = s->request->ask;

        return ask && (s->request->op == DRIVER_DRAIN_START || ask->drain_id[0]) ? ask : NULL;
}

static struct kafka_node *node_of(const struct step *s)
{
        return view_node(s->view, s->broker);
}

/* The drain in progress for this node, whichever client started it. */
static struct slot_drain *own_drain(const struct step *s)
{
        return step_active_drain(s, s->broker);
}

static bool wants_demotion(const struct step *s)
{
        return !ask_of(s)->before_stop || s->client->drain_on_stop;
}

/* While the slot is unwritable, a whole restart can pass without a record. */
static bool is_earlier_stop(const struct step *s, const struct slot_drain *h)
{
        bool has_stopped = h->host[0] && h->ready_ms != 0;

        if (!has_stopped || !s->request->local_stop || !ask_of(s))
                return false;
        return strcmp(h->id, ask_of(s)->drain_id) != 0;
}

static bool is_forced(const struct step *s)
{
        const struct slot_drain *h = own_drain(s);

        if (s->request->ask && stop_terms_waive_safety(&s->request->ask->terms))
                return true;
        return h && h->forced && !is_earlier_stop(s, h);
}

/* Near the deadline a demotion moves what it can. A stop that moves nothing has no reason to hurry. */
static bool is_hurried(const struct step *s)
{
        return ask_of(s)->terms.force == FORCE_BY_DEADLINE && wants_demotion(s) &&
               s->view->controller_available && s->access == SLOT_READ;
}

static struct step_reply state_reply(enum controller_drain_state state)
{
        /* A shutdown has given up availability, so it permits every stop. */
        return (struct step_reply){.kind = REPLY_STATE,
                                   .state = state,
                                   .ruling.decision =
                                           state == CONTROLLER_CLUSTER_STOP ? RULING_GO : RULING_NONE};
}

static int wait_for(struct step *s, enum stop_cause cause, enum stop_gap gap)
{
        return step_reply(s, (struct step_reply){.kind = REPLY_WAIT, .ruling = {RULING_WAIT, cause, gap}});
}

/* --- the safety check --- */

static int assess(struct step *s)
{
        bool confirmed = s->did[STEP_CONFIRM] == STEP_OK;

        if (!node_of(s))
                return GO_ON;
        /* A missing right can hide partitions, and waiting does not reveal them. */
        if (s->did[STEP_ASSESS] == STEP_NOT_DONE || s->did[STEP_ASSESS] == STEP_DENIED)
                return step_require(s, STEP_ASSESS);
        s->remaining = MAX(s->remaining, s->own.leaders);
        if (s->did[STEP_ASSESS] == STEP_OK && (!s->judged || s->judged_confirmed != confirmed)) {
                step_judge(s);
                s->judged_confirmed = confirmed;
        }
        return GO_ON;
}

static struct ruling rule(struct step *s, bool may_hurry)
{
        const struct stop_facts facts = step_facts(s);

        return stop_ruling(&facts,
                           (struct stop_policy){.forced = is_forced(s) || (may_hurry && is_hurried(s)),
                                                .ignores_holders = ask_of(s)->replace,
                                                .strict = s->request->attempt.strict});
}

/* Whether the grant of @h has replaced the node's previous one, from which it had not returned. */
static bool continues_turn(const struct slot_state *slot, const struct slot_drain *h)
{
        for (const struct slot_drain *d = slot->drains; d < slot->drains + slot->n_drains; d++)
                if (d->broker == h->broker && d->ended_ms == h->started_ms)
                        return true;
        return false;
}

/* The cure for an unsafe stop may be another node's restart, which needs the slot. */
static bool must_release(const struct step *s, enum stop_cause cause)
{
        const struct slot_drain *h = own_drain(s);

        /* With a verdict, the node may be exiting already. */
        if (!h || h->ready_ms != 0)
                return false;
        /* The other stops still wait for its return from the previous restart. */
        if (continues_turn(s->slot, h))
                return false;
        /* If all brokers stop for good, no restart will cure anything. */
        if (step_find_shutdown(s) != SHUTDOWN_NONE)
                return false;
        /* A drain's own elections delay followers for a moment, and a release would undo them. If a follower
         * stays behind, Kafka removes it from the ISR. */
        if (stop_cause_is_lag(cause))
                return !h->demote;
        return stop_cause_gap(cause) == GAP_UNSAFE;
}

/* Ends the step, unless the ruling is to go. */
static int obey(struct step *s, struct ruling ruling)
{
        if (ruling.decision == RULING_GO)
                return GO_ON;
        if (ruling.decision == RULING_REJECT)
                return step_reply(s, (struct step_reply){.kind = REPLY_REJECT, .ruling = ruling});
        if (s->access == SLOT_READ)
                s->client->slotless.watch = (struct exit_watch){0};
        if (ruling.cause == CAUSE_REPLICAS || ruling.cause == CAUSE_SPARE_BEHIND)
                text_copy(step_evidence(s->client, s->broker, s->now_ms)->waited, DRAIN_TEXT_MAX,
                          ask_of(s)->drain_id);
        s->reply = (struct step_reply){.kind = REPLY_WAIT, .ruling = ruling};
        if (!must_release(s, ruling.cause))
                return step_keep_place(s);
        slot_release(s->slot, own_drain(s), SLOT_REJECTED);
        if (s->request->attempt.queues)
                step_take_place(s);
        return step_commit(s, s->reply);
}

/* A frozen or dead peer still looks healthy for seconds, so a verdict needs a new sign of life from each. */
static int confirm(struct step *s)
{
        /* The comparison can take a second, which must not age that sign. */
        int r = step_require(s, STEP_COMPARE);

        if (r == GO_ON)
                r = step_require(s, STEP_CONFIRM);
        return r == GO_ON ? assess(s) : r;
}

/* Reads the log ends, and rules again with them. */
static int obey_followers(struct step *s, bool may_hurry, struct ruling *ret)
{
        int r = step_require(s, STEP_COMPARE);

        if (r != GO_ON)
                return r;
        *ret = rule(s, may_hurry);
        return obey(s, *ret);
}

/* Kafka elects any in-sync follower, and the old leader then truncates what that one lacks. */
static bool risks_records(const struct step *s)
{
        return step_shortfall(s).records != 0;
}

/* --- without the slot --- */

/* A drain itself moves the leader of the slot's topic, so one failure is no outage. The wait leaves enough
 * time for another step before the deadline. */
static bool force_has_waited(struct step *s)
{
        struct step_client *c = s->client;

        if (c->force_waits_until_ms == 0)
                c->force_waits_until_ms =
                        s->began_ms + MIN(ask_of(s)->terms.deadline_ms / 3, (int64_t)FORCE_WAIT_MS);
        return s->now_ms >= c->force_waits_until_ms;
}

static int clear_without_slot(struct step *s, struct ruling ruling)
{
        assert(ruling.decision == RULING_GO && (is_forced(s) || stop_cause_is_exit(ruling.cause)));
        ruling = ruling_amend(ruling, (struct late_facts){.lacks_slot = true});
        return step_reply(
                s, (struct step_reply){.kind = REPLY_STATE, .state = CONTROLLER_CLEARED, .ruling = ruling});
}

/* Only an operator's --force or an exit gives a verdict without the slot. */
static int go_without_slot(struct step *s)
{
        struct ruling ruling = rule(s, false);
        bool takes_exit = ruling.decision == RULING_GO && stop_cause_is_exit(ruling.cause);
        /* The stop usually follows this rejection, so it needs the same evidence as a verdict. */
        bool is_rejected = ruling.decision == RULING_REJECT && ruling.cause == CAUSE_SLOT_UNUSABLE;
        int r = is_rejected || takes_exit ? confirm(s) : GO_ON;

        if (r == GO_ON)
                r = is_rejected || ruling.decision == RULING_GO ? obey_followers(s, false, &ruling)
                                                                : obey(s, ruling);
        if (r != GO_ON)
                return r;
        if (takes_exit || (is_forced(s) && force_has_waited(s)))
                return clear_without_slot(s, ruling);
        return wait_for(s, CAUSE_SLOT_UNAVAILABLE, stop_cause_gap(CAUSE_SLOT_UNAVAILABLE));
}

/* --- a cluster shutdown --- */

static int reply_shutdown(struct step *s, struct late_facts facts)
{
        bool may_lead;

        if (ask_of(s)->before_stop && s->did[STEP_READ] == STEP_OK && !s->did[STEP_VIEW])
                return STEP_VIEW;
        s->remaining = view_tally(s->view, s->broker).leaders;
        if (ask_of(s)->before_stop && s->remaining > 0 && !s->did[STEP_COMPARE])
                return STEP_COMPARE;
        /* Without a view, the count of 0 says nothing about a registered broker. */
        may_lead = s->remaining > 0 || (s->did[STEP_VIEW] != STEP_OK && node_of(s) && node_of(s)->registered);
        /* SIGTERM moves leaders in a shutdown too. The followers may be stopping, so the stop does not wait.
         */
        if (ask_of(s)->before_stop && may_lead && risks_records(s))
                facts = (struct late_facts){.risks_records = true};
        return step_reply(
                s, (struct step_reply){
                           .kind = REPLY_STATE,
                           .state = CONTROLLER_CLUSTER_STOP,
                           .ruling = ruling_amend(
                                   (struct ruling){RULING_GO, CAUSE_CLUSTER_SHUTDOWN, GAP_NONE}, facts)});
}

/* Brokers that stop at once would take the slot's topic away from the other sidecars before they read it. */
static int join_shutdown(struct step *s)
{
        bool spreads = s->now_ms < s->client->shutdown.began_ms + ANNOUNCE_MS;

        if (spreads && ask_of(s)->terms.force != FORCE_BY_DEADLINE && !is_forced(s))
                return wait_for(s, CAUSE_SHUTDOWN_SPREADS, GAP_NONE);
        return reply_shutdown(s, (struct late_facts){0});
}

static int declare_shutdown(struct step *s)
{
        struct step_client *c = s->client;
        bool has_declared = c->shutdown.drain_id[0] && strcmp(c->shutdown.drain_id, ask_of(s)->drain_id) == 0;
        bool is_recent;

        if (!s->did[STEP_READ])
                return STEP_READ;
        step_note_shutdown(s);
        /* Somebody has called it off while this client waited for the others to read it. */
        if (has_declared && !step_cluster_stops(s))
                return step_end(s, REPLY_UNDONE);
        /* A new record would make every stop wait again, and a play declares the shutdown on each host. */
        is_recent = step_cluster_stops(s) && s->now_ms - c->shutdown.began_ms < REDECLARE_MS;
        if (!is_recent && s->access == SLOT_READ && !s->did[STEP_WRITE_SHUTDOWN]) {
                s->slot->cluster_stop_ms = SLOT_NOW;
                return STEP_WRITE_SHUTDOWN;
        }
        /* The declaration holds for this stop, and its gap says that the other nodes do not know of it. */
        if (!step_cluster_stops(s)) {
                if (ask_of(s)->cluster_stop)
                        c->shutdown =
                                (struct known_shutdown){.source = DECLARED_LOCAL, .began_ms = s->now_ms};
                return reply_shutdown(s, (struct late_facts){.lacks_slot = true});
        }
        text_copy(c->shutdown.drain_id, sizeof(c->shutdown.drain_id), ask_of(s)->drain_id);
        return join_shutdown(s);
}

/* No other host can call off a declaration that the cluster has not recorded. It therefore lasts only while
 * the slot's topic is unwritable, and is never recorded later. */
static int follow_unrecorded(struct step *s)
{
        if (!step_knows_shutdown(s, DECLARED_LOCAL))
                return GO_ON;
        if (!s->did[STEP_READ])
                return STEP_READ;
        return s->access == SLOT_READ ? STEP_WRITE_TIME
                                      : reply_shutdown(s, (struct late_facts){.lacks_slot = true});
}

/* A broker that will not start again would hold the slot until its lease expires. */
static int note_stop(struct step *s)
{
        const struct stop_request *ask = ask_of(s);
        struct step_client *c = s->client;

        if (!ask->before_stop || ask->terms.intent != STOP_INTENT_STOP || s->access != SLOT_READ)
                return GO_ON;
        if (!s->did[STEP_WRITE_STOP]) {
                if (strcmp(c->noted_stop, ask->drain_id) == 0)
                        return GO_ON;
                slot_node(s->slot, s->broker)->stop_ms = SLOT_NOW;
                return STEP_WRITE_STOP;
        }
        text_copy(c->noted_stop, sizeof(c->noted_stop), ask->drain_id);
        return step_find_shutdown(s) == SHUTDOWN_DETECTED ? declare_shutdown(s) : GO_ON;
}

/* --- before the slot --- */

static int load(struct step *s)
{
        int r;

        if (!s->did[STEP_READ])
                return STEP_READ;
        /* A denied read leaves the stop without the slot, but its safety can still be judged. */
        if (s->did[STEP_READ] != STEP_FAILED && !s->did[STEP_VIEW])
                return STEP_VIEW;
        step_note_shutdown(s);
        r = step_find_time(s);
        if (r != GO_ON)
                return r;
        s->remaining = view_tally(s->view, s->broker).leaders;
        if (step_cluster_stops(s))
                return join_shutdown(s);
        if (s->did[STEP_VIEW] == STEP_OK)
                return GO_ON;
        return step_require(s, s->did[STEP_READ] == STEP_OK ? STEP_VIEW : STEP_READ);
}

/* A late or resumed request must not start its drain again. */
static int reject_ended(struct step *s)
{
        const struct slot_drain *past = slot_find(s->slot, s->broker, ask_of(s)->drain_id);

        if (past && slot_was_undone(past))
                return step_end(s, REPLY_UNDONE);
        /* A service that is stopping proves that its process still runs: the node was only fenced. */
        if (past && past->left_ms != 0 && (past->restarted || past->ready_ms != 0) && !s->request->local_stop)
                return step_end(s, REPLY_STALE);
        return GO_ON;
}

/* A node that does not appear to be up cannot take the slot. */
static int rule_on_absent(struct step *s)
{
        struct ruling ruling;

        if (!s->view->controller_available ||
            (node_is_up(node_of(s)) && !view_is_unlisted(s->view, node_of(s))))
                return GO_ON;
        ruling = rule(s, false);
        if (ruling.cause == CAUSE_OFFLINE)
                return step_end(s, REPLY_UNKNOWN_NODE);
        return ruling.decision == RULING_GO ? clear_without_slot(s, ruling) : obey(s, ruling);
}

static int prepare(struct step *s)
{
        int r = load(s);

        if (r != GO_ON)
                return r;
        if (step_is_shutdown(s))
                return step_reply(s, state_reply(CONTROLLER_CLUSTER_STOP));
        if (s->access == SLOT_READ && s->view->controller_available && !s->did[STEP_VERIFY])
                return STEP_VERIFY;
        r = step_repair_slot(s);
        if (r == GO_ON)
                r = step_settle(s);
        if (r == GO_ON)
                r = reject_ended(s);
        if (r == GO_ON)
                r = rule_on_absent(s);
        if (r != GO_ON)
                return r;
        if (s->access == SLOT_ABSENT)
                return s->did[STEP_CREATE] ? STEP_RETRY : STEP_CREATE;
        return note_stop(s);
}

/* --- with the slot --- */

static int64_t lease_for(const struct step *s)
{
        return ask_of(s)->terms.lease_ms > 0 ? MIN(ask_of(s)->terms.lease_ms, s->client->lease_ms)
                                             : s->client->lease_ms;
}

static void renew(struct step *s, struct slot_drain *h)
{
        h->renewed_ms = SLOT_NOW;
        h->lease_ms = MAX(h->lease_ms, lease_for(s));
        if (s->request->attempt.renew_only)
                return;
        h->intent = MAX(h->intent, (int32_t)ask_of(s)->terms.intent);
        h->forced = is_forced(s);
        h->settle_ms = MAX(h->settle_ms, s->client->back.settle_ms);
        h->leaders_wait_ms = MAX(h->leaders_wait_ms, s->client->back.leaders_ms);
        /* A roll without a configuration must not bring elections to an installation that holds none. */
        if ((s->request->local_stop || s->client->is_gate) && s->client->back.leaders_ms == 0)
                h->leaders_wait_ms = 0;
        if (s->request->local_stop)
                memcpy(h->host, s->client->host, sizeof(h->host));
}

/* A stop that may not move leaders falls back to the safety check alone. An operator's drain fails. */
static int may_demote(struct step *s, bool *ret)
{
        int r = wants_demotion(s) && node_of(s)->registered ? step_require(s, STEP_MAY_ALTER) : GO_ON;

        *ret = wants_demotion(s) && r == GO_ON;
        return s->did[STEP_MAY_ALTER] == STEP_DENIED && ask_of(s)->before_stop ? GO_ON : r;
}

static int claim(struct step *s, bool demote)
{
        const struct stop_request *ask = ask_of(s);
        struct slot_drain d = {.broker = s->broker,
                               .registered = node_of(s)->registered,
                               .demote = demote,
                               .max_holders =
                                       host_stop_is_shared(&s->request->host) ? 1 : s->client->max_holders,
                               .leaders = s->remaining,
                               .replicas = node_of(s)->replicas};
        struct slot_drain *h;

        text_copy(d.id, sizeof(d.id), ask->drain_id[0] ? ask->drain_id : s->new_id);
        text_copy(d.reason, sizeof(d.reason), ask->reason);
        text_copy(d.requested_by, sizeof(d.requested_by), ask->requested_by);
        renew(s, &d);
        /* The node's own previous drain has left, and a rival yields only to --force. */
        while ((h = slot_held_by(s->slot, s->broker)) || (h = step_rival(s, s->broker))) {
                assert(h->broker == s->broker || ask->replace);
                slot_release(s->slot, h, h->left_ms != 0 ? SLOT_STOPPED : SLOT_REPLACED);
        }
        slot_for_each_holder (other, s->slot)
                d.concurrent |= !step_is_partner(s, other, s->broker);
        text_copy(d.address, sizeof(d.address), node_of(s)->host);
        text_copy(d.rack, sizeof(d.rack), d.max_holders > 1 ? node_of(s)->rack : "");
        slot_grant(s->slot, &d);
        return STEP_WRITE_GRANT;
}

/* The history also has what Kafka has dropped during the wait, as the client's own record will. */
static enum stop_gap gap_for_history(const struct step *s, struct ruling ruling)
{
        struct stop_evidence e = {.ending = ENDING_COMPLETED, .ruling = ruling, .proof = ask_of(s)->proof};
        const struct proof_event now = {.source = PROOF_FOLLOWERS,
                                        .leaders = s->remaining,
                                        .deleted_leaders = s->deleted_leaders,
                                        .is_fenced = step_shows_fencing(s),
                                        .runs_unregistered = step_stops_unregistered(s)};

        proof_note(&e.proof, &now,
                   s->request->attempt.queues ? s->request->attempt.last_leaders : PROOF_UNKNOWN);
        return stop_outcome_of(&e).gap;
}

static int give_verdict(struct step *s, enum controller_drain_state verdict)
{
        struct slot_drain *h = own_drain(s);
        struct ruling ruling = {0};
        int r = confirm(s);

        assert(h && s->access == SLOT_READ);
        if (r == GO_ON)
                r = obey_followers(s, verdict == CONTROLLER_DRAINED, &ruling);
        if (r != GO_ON)
                return r;
        /* A spare that is only known to be in the ISR may be stuck. */
        ruling = ruling_amend(ruling,
                              (struct late_facts){.risks_records = risks_records(s),
                                                  .lacks_check = step_shortfall(s).has_unchecked_spare});
        if (h->ready_ms == 0)
                h->ready_ms = SLOT_NOW;
        h->remaining = s->remaining;
        text_copy(h->gap, sizeof(h->gap), stop_gap_name(gap_for_history(s, ruling)) ?: "");
        renew(s, h);
        /* The write fails if the slot has changed hands since it was read. */
        return step_commit(s, (struct step_reply){.kind = REPLY_STATE, .state = verdict, .ruling = ruling});
}

/* --- demotion --- */

/* Kafka rejects the demotion. An operator's drain that has reached no verdict must not keep the slot. */
static int fall_back(struct step *s, enum step_action failed)
{
        const struct step_reply error = {.kind = REPLY_ERROR, .failed = failed};
        struct slot_drain *h = own_drain(s);

        if (s->request->attempt.renew_only)
                return step_reply(s, error);
        if (ask_of(s)->before_stop)
                return h ? give_verdict(s, CONTROLLER_CLEARED) : go_without_slot(s);
        if (!h || h->ready_ms != 0)
                return step_reply(s, error);
        slot_release(s->slot, h, SLOT_REJECTED);
        return step_commit(s, error);
}

/* A failover can return a partition that this drain has reordered already. A late batch is reverted to its
 * previous orders, so those must be the original ones. */
static int recall_originals(struct step *s)
{
        struct order_batch *b = s->batch;
        const int32_t **originals;
        bool may_repeat = false;
        int r;

        for (const struct replica_order *o = b->orders; o < b->orders + b->n_orders; o++)
                may_repeat |= o->before[o->n - 1] == s->broker;
        if (!s->slot->has_orders || !may_repeat)
                return GO_ON;
        r = step_require(s, STEP_READ_ORDERS);
        if (r != GO_ON)
                return r;
        originals = arena_alloc(s->arena, (size_t)s->view->n_partitions, sizeof(*originals));
        if (!originals)
                return -ENOMEM;
        orders_find_originals(s->view, s->saved, s->n_saved, originals);
        for (struct replica_order *o = b->orders; o < b->orders + b->n_orders; o++) {
                const struct kafka_partition *p = view_partition(s->view, wire_str(o->topic), o->partition);

                o->before = originals[p - s->view->partitions] ?: o->before;
        }
        return GO_ON;
}

/* Saves the orders of the next batch. GO_ON if nothing can move. */
static int begin_batch(struct step *s, struct slot_drain *h)
{
        struct slot_state *slot = s->slot;
        int r = step_require(s, STEP_REASSIGNMENTS);

        if (s->did[STEP_REASSIGNMENTS] == STEP_DENIED)
                return fall_back(s, STEP_REASSIGNMENTS);
        if (r != GO_ON)
                return r;
        if (orders_plan_demotion(s->view, s->broker, s->arena, s->batch) < 0)
                return -ENOMEM;
        if (s->batch->n_orders == 0 && s->batch->n_elections == 0)
                return GO_ON;
        /* Those orders stay until their broker is back, so SIGTERM moves the leaders of a concurrent stop. */
        if (slot->has_orders && slot->orders_broker != s->broker && slot_held_by(slot, slot->orders_broker) &&
            ask_of(s)->before_stop && !s->request->attempt.renew_only)
                return give_verdict(s, CONTROLLER_CLEARED);
        /* They also stay while it is behind, for which only an operator's drain waits. */
        if (step_defers_restore(s) && (ask_of(s)->before_stop || is_forced(s)) &&
            !s->request->attempt.renew_only)
                return give_verdict(s, CONTROLLER_CLEARED);
        /* Changing the same partitions would make another broker's saved orders unrecognizable. */
        if (slot->has_orders && slot->orders_broker != s->broker)
                return s->restore_failed ? fall_back(s, STEP_RESTORE)
                                         : step_reply(s, state_reply(CONTROLLER_DRAINING));
        /* The view is older than that restoration, so the batch would save the other broker's changes. */
        if (s->did[STEP_RESTORE])
                return step_reply(s, state_reply(CONTROLLER_DRAINING));
        r = recall_originals(s);
        if (r != GO_ON)
                return r;
        if (!slot->has_orders && s->batch->n_orders > 0) {
                slot->has_orders = true;
                slot->orders_broker = s->broker;
                slot->orders_from = s->slot_end;
        }
        slot->orders_done = 0;
        h->renewed_ms = SLOT_NOW;
        s->batch_grant_ms = h->started_ms;
        return STEP_WRITE_ORDERS;
}

static void note_deferral(struct step *s)
{
        struct node_evidence *e = step_evidence(s->client, s->broker, s->now_ms);

        if (s->batch->n_elections > 0)
                e->deferred_ms = 0;
        else if (e->deferred_ms == 0 || e->deferred_grant_ms != s->batch_grant_ms)
                e->deferred_ms = s->now_ms;
        e->deferred_grant_ms = s->batch_grant_ms;
}

/* Kafka does not fence a reordering. If the drain has ended or its node has left meanwhile, other clients may
 * have restored the orders before this batch took effect, so only this client can revert it. */
static int finish_batch(struct step *s)
{
        int r;

        if (!s->did[STEP_APPLY_DRAIN])
                return STEP_APPLY_DRAIN;
        if (s->batch->n_orders > 0 && !s->batch_held) {
                const struct slot_drain *h;

                if (!s->did[STEP_REREAD])
                        return STEP_REREAD;
                h = s->access == SLOT_READ ? slot_held_by(s->slot, s->broker) : NULL;
                if (!h || h->started_ms != s->batch_grant_ms || h->left_ms != 0)
                        return s->did[STEP_REVERT] ? STEP_RETRY : STEP_REVERT;
                s->batch_held = true;
        }
        if (s->did[STEP_APPLY_DRAIN] == STEP_DENIED)
                return fall_back(s, STEP_APPLY_DRAIN);
        note_deferral(s);
        r = step_require(s, STEP_APPLY_DRAIN);
        return r == GO_ON ? step_reply(s, state_reply(CONTROLLER_DRAINING)) : r;
}

static int demote(struct step *s, struct slot_drain *h)
{
        const struct kafka_node *n = node_of(s);
        int r = s->did[STEP_PROBE] ? GO_ON : begin_batch(s, h);

        /* Metadata is a cache, so the brokers themselves must confirm who leads. */
        if (r == GO_ON && s->remaining == 0 && node_responds(n))
                r = step_require(s, STEP_PROBE);
        if (r != GO_ON)
                return r;
        s->remaining = MAX(s->remaining, s->led);
        if (s->remaining == 0 && (node_responds(n) ? s->successors_serve : !n->registered))
                return give_verdict(s, CONTROLLER_DRAINED);
        /* A hung broker never confirms that it leads nothing, but its stop needs no more than clearance. */
        if (s->remaining == 0 && !node_responds(n) && ask_of(s)->before_stop)
                return give_verdict(s, CONTROLLER_CLEARED);
        /* A leader cannot leave a host that has all its replicas. The verdict still waits for the others. */
        if (s->remaining > 0 && s->view->group_is_host && s->check->sum.doomed > 0)
                return give_verdict(s, CONTROLLER_CLEARED);
        renew(s, h);
        return step_commit(s, state_reply(s->remaining > 0 ? CONTROLLER_INCOMPLETE : CONTROLLER_DRAINING));
}

/* --- the two kinds of request --- */

/* No drain elects a replica that may lack records. A stop that cannot wait for them reports them instead. */
static bool leaves_elections_to_kafka(const struct step *s, const struct slot_drain *h)
{
        const struct node_evidence *e = step_evidence(s->client, s->broker, s->now_ms);
        /* Followers can keep up well enough for a stop, but never closely enough for an election. */
        bool trails = e->deferred_ms != 0 && e->deferred_grant_ms == h->started_ms &&
                      s->now_ms - e->deferred_ms >= DEFERRAL_MS;
        bool is_unproven = step_shortfall(s).successor || !node_responds(node_of(s));

        return s->remaining > 0 && (is_unproven || trails) && (ask_of(s)->before_stop || is_forced(s));
}

static int advance(struct step *s)
{
        struct slot_drain *h = own_drain(s);
        /* Behind a rival the ruling is to wait, so a long queue need not query the brokers' settings. */
        bool only_waits =
                step_rival(s, s->broker) && !ask_of(s)->replace && !s->request->attempt.awaits_records_check;
        struct ruling ruling;
        bool may = true;
        int r = only_waits ? GO_ON : assess(s);

        if (r != GO_ON)
                return r;
        if (s->access != SLOT_READ || !node_of(s) || !s->view->controller_available)
                return go_without_slot(s);
        ruling = rule(s, true);
        r = obey(s, ruling);
        /* A stop waits for its followers without the slot, and a drain before each batch of elections. */
        if (r == GO_ON && (!h || (wants_demotion(s) && s->remaining > 0)))
                r = obey_followers(s, true, &ruling);
        if (r != GO_ON)
                return r;
        /* The leaders that matter have no successor, so a demotion would never finish. */
        if (stop_cause_is_exit(ruling.cause))
                return h ? give_verdict(s, CONTROLLER_CLEARED) : claim(s, false);
        r = h && h->demote ? GO_ON : may_demote(s, &may);
        if (r != GO_ON)
                return r;
        if (!h)
                return claim(s, may);
        h->demote = may;
        if (leaves_elections_to_kafka(s, h))
                return give_verdict(s, CONTROLLER_CLEARED);
        /* A stop that follows a completed drain reports that drain's verdict. */
        return may && (wants_demotion(s) || s->remaining == 0) ? demote(s, h)
                                                               : give_verdict(s, CONTROLLER_CLEARED);
}

static int drive(struct step *s)
{
        int r;

        if (ask_of(s)->cluster_stop || s->did[STEP_WRITE_SHUTDOWN])
                return declare_shutdown(s);
        /* The verdict needs a view that is newer than the grant. */
        if (s->did[STEP_WRITE_GRANT] == STEP_OK)
                return STEP_RETRY;
        r = follow_unrecorded(s);
        if (r != GO_ON)
                return r;
        r = s->prepared ? GO_ON : prepare(s);
        s->prepared = r == GO_ON;
        return s->prepared ? advance(s) : r;
}

/* Every record makes the other clients start their steps again, and a verdict can take longer than the time
 * between two polls. So a holder that others may join renews its lease less often. */
static bool renewal_can_wait(const struct step *s, const struct slot_drain *h)
{
        int64_t age_ms = step_cluster_time(s) - h->renewed_ms;

        return (h->max_holders > 1 || step_has_demotions(s)) && age_ms >= 0 && age_ms < h->lease_ms / 10 &&
               h->lease_ms >= lease_for(s);
}

/* A demotion is no mask: a new topic or a failover can make the broker a leader again. */
static int hold(struct step *s)
{
        struct slot_drain *h = own_drain(s);

        if (!h || strcmp(h->id, ask_of(s)->drain_id) != 0)
                return GO_ON;
        if (!s->did[STEP_WRITE_RENEWAL] && !renewal_can_wait(s, h)) {
                renew(s, h);
                return STEP_WRITE_RENEWAL;
        }
        return h->demote ? begin_batch(s, h) : GO_ON;
}

/* A poll after the verdict, or by another client. It never starts a drain. */
static int observe(struct step *s)
{
        int r = step_load(s);

        if (r == GO_ON && ask_of(s))
                r = step_settle(s);
        if (r != GO_ON)
                return r;
        if (!s->view->controller_available)
                return step_end(s, REPLY_NO_CONTROLLER);
        if (!step_knows_slot(s))
                return step_end(s, REPLY_NO_SLOT);
        /* A gate would allow the eviction of an unknown node. */
        if (step_facts(s).cure[CAUSE_OFFLINE] != STOP_WAIT_NOTHING)
                return step_end(s, REPLY_UNKNOWN_NODE);
        s->remaining = view_tally(s->view, s->broker).leaders;
        r = own_drain(s) ? assess(s) : GO_ON;
        if (r == GO_ON && ask_of(s))
                r = hold(s);
        if (r != GO_ON)
                return r;
        s->reply = state_reply(step_state_of(s, s->broker));
        /* A verdict that was given earlier does not say that the stop is still safe. */
        if (own_drain(s)) {
                const struct stop_facts facts = step_facts(s);

                s->reply.ruling = stop_ruling(&facts, (struct stop_policy){.forced = is_forced(s)});
        }
        return STEP_REPLY;
}

int step_drain(struct step *s)
{
        if (s->did[STEP_WRITE_ORDERS] == STEP_OK)
                return finish_batch(s);
        return ask_of(s) && !s->request->attempt.renew_only ? drive(s) : observe(s);
}
