/* Removes a replication throttle (KIP-73) once its reassignments have ended, whichever tool has set it.
 *
 * A topic's lists of throttled replicas belong to a move if the topic moves, or is deleted, while it has
 * them. When no reassignment has run for a moment, those lists go. The brokers' rates go too, unless another
 * topic has a list. A list of "*" is the operator's standing policy, and stays. The names of the topics are
 * stored for the next controller in ZNODE_THROTTLES, as {"version":1,"topics":[NAME,…]}. Controller thread
 * only. */
#pragma once

#include "controller/engine/controller_internal.h"
#include "wire/incremental_alter_configs.h"

#define ZNODE_THROTTLES "/stepdown/throttles"

struct throttle_store {
        struct map *topics;                  /* the names of those whose lists belong to a move; NULL: none */
        bool is_loaded, exists, has_changed; /* of the znode */
        bool is_busy;                        /* a request to ZooKeeper, or a removal, is in flight */
        bool any_moved;                      /* some topic has `moved` set */
        bool keeps_rates;            /* they are removed already, or were set anew after the last move */
        int64_t remove_ms, retry_ms; /* loop clock: no removal before, and no request to ZooKeeper */
};

/* A reassignment of @t has been requested, or its deletion. */
void throttles_on_move(struct controller *c, struct ctx_topic *t);
/* A client is changing settings. A throttle that it sets is meant for a move that may not have begun. */
void throttles_on_change(struct controller *c, const struct incremental_alter_configs_request_resource *in);
void throttles_tick(struct controller *c);
void throttles_forget(struct controller *c);
