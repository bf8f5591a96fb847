/* What the parts of step_core.h share.
 *
 * Their functions run from the top after every action, and skip what is done. Each returns an action,
 * -ENOMEM, or GO_ON if the caller decides what follows. */
#pragma once

#include "driver/kafka/step_core.h"

#define GO_ON N_STEP_ACTIONS

static inline int step_reply(struct step *s, struct step_reply reply)
{
        s->reply = reply;
        return STEP_REPLY;
}

static inline int step_end(struct step *s, enum step_reply_kind kind)
{
        return step_reply(s, (struct step_reply){.kind = kind});
}

/* Performs @action if it is still to be done, and ends the step if it has failed. */
static inline int step_require(struct step *s, enum step_action action)
{
        if (s->did[action] == STEP_NOT_DONE)
                return action;
        if (s->did[action] == STEP_OK)
                return GO_ON;
        return step_reply(s, (struct step_reply){.kind = REPLY_ERROR, .failed = action});
}

/* Writes the slot, and replies only if that succeeds. */
static inline int step_commit(struct step *s, struct step_reply reply)
{
        s->reply = reply;
        return STEP_WRITE_FINAL;
}

static inline bool step_knows_shutdown(const struct step *s, enum shutdown_source source)
{
        const struct known_shutdown *known = &s->client->shutdown;

        return known->source == source && s->now_ms - known->began_ms < WAIT_OVERRIDE_MS;
}

/* A single node has no peer to wait for, so its stop is a cluster shutdown too. */
static inline bool step_is_shutdown(const struct step *s)
{
        return step_cluster_stops(s) || (s->view->n_nodes == 1 && view_node(s->view, s->broker));
}

/* Reads the slot, then the cluster. */
int step_load(struct step *s);
/* Writes once if a decision depends on a broker's clock and none is known. */
int step_find_time(struct step *s);
/* Records what has happened to the holders, and restores orders that no drain needs. */
int step_settle(struct step *s);
/* Moves the slot's topic off brokers that are gone. A failure does not end the step. */
int step_repair_slot(struct step *s);
/* Sets `slot_replicas` without the @unfit brokers. Returns whether that assignment is worth requesting. The
 * view must have the slot's topic. */
bool step_plan_repair(struct step *s, const int32_t *unfit, int32_t n_unfit);
bool step_is_partner(const struct step *s, const struct slot_drain *h, int32_t broker);
/* Whether any holder competes with the request's node. */
bool step_has_competitor(const struct step *s);
/* Whether the slot, if it is free, is still reserved for earlier waiters. */
bool step_must_yield(const struct step *s);
/* Whether the request's node is known to be the first in line for the slot. */
bool step_is_next(const struct step *s);
/* Lists the nodes that have a place in the queue, and returns their number. */
int32_t step_list_waiting(const struct step *s, int32_t ret[KAFKA_NODES_MAX]);
/* See queue_overtakes(). */
bool step_overtakes(const struct step *s, int32_t broker);
/* Enters the request's node in the queue of the next record, or renews its place. */
void step_take_place(struct step *s);
/* For a step whose reply is a wait: takes or renews a place in the queue if that is due, and replies. */
int step_keep_place(struct step *s);
/* What the client remembers of @node. A new entry replaces the one that was used least recently. */
struct node_evidence *step_evidence(struct step_client *c, int32_t node, int64_t now_ms);
/* Notes the number of the view's voters, also for the next record. Returns whether a voter has just been
 * removed, and is expected back. */
bool step_note_voters(struct step *s);
/* Whether the record's number needs to be compared with a view. */
bool step_voters_are_outdated(const struct step *s);
/* Observes the stop's node, and adds the causes of the exits that are open to the other facts in @f. */
void step_add_exits(struct step *s, struct stop_facts *f);
/* Whether the stops that the slot records amount to a cluster shutdown. */
enum shutdown_finding step_find_shutdown(const struct step *s);
/* DRIVER_DRAIN_START and DRIVER_DRAIN_POLL. */
int step_drain(struct step *s);
/* Whether step_follow_demotions() has anything to check. */
static inline bool step_has_demotions(const struct step *s)
{
        return s->slot->demoted.brokers.n > 0 || s->slot->demoted.n_originals > 0;
}

/* Ends the demotions that are over, and brings one batch of partitions in line with the others. */
int step_follow_demotions(struct step *s);
/* DRIVER_DEMOTE, DRIVER_DEMOTE_UNDO and DRIVER_DEMOTE_POLL. */
int step_demote(struct step *s);
