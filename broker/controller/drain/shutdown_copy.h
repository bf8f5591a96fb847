/* The beginning of a cluster shutdown, in which followers copy the leaders' last records. Controller thread.
 *
 * No leader moves in a shutdown, and any replica with the committed records may lead after it. The controller
 * therefore announces the shutdown to all brokers (replica/last_records.h), and grants no stop until every
 * record written with acks=0 or acks=1 is committed, or SHUTDOWN_COPY_MS have passed.
 *
 * The slot stores that proof. A later count could not tell acknowledged records from the tail that a new
 * leader inherits. */
#pragma once

#include "controller/engine/controller_internal.h"
#include "controller/model/shutdown_copy_core.h"

struct drain_call;

/* Follows the slot and the brokers' reports, and responds to the held requests that are due. */
void shutdown_copy_update(struct controller *c);
void shutdown_copy_tick(struct controller *c);
/* Adds a new proof to @next. True: it must be written. */
bool shutdown_copy_store(const struct controller *c, struct znode_slot *next);
/* Takes over @q, whose broker stops with the cluster. */
void shutdown_copy_hold(struct controller *c, struct drain_call *q);
/* The forced moves of @broker's earlier drain, with the records that the shutdown puts at risk. */
struct forced_moves shutdown_copy_risk(const struct controller *c, int32_t broker);
void shutdown_copy_forget(struct controller *c);
