/* The process of an Apache Kafka node on this host, and its own settings. A stop compares them with
 * Stepdown's before it blames the node for a failed request. It reads files, and sends nothing. Any thread.
 *
 * The files may have changed since the node read them. */
#pragma once

#include "client/identity.h"
#include "host/server_core.h"

/* Zero it. */
struct own_node {
        int64_t pid;
        json_t *process, *environment, *settings;
        struct server_node node; /* with the inter-broker listener */
};

void own_node_done(struct own_node *own);
/* Finds the node @id, or any broker for -1, among the processes of the caller's user. If several clusters
 * have such a node, it prefers the broker whose inter-broker listener has @port. */
bool own_node_find(int32_t id, uint16_t port, struct own_node *ret);
/* Describes its controller listener. False if it is no KRaft controller, or the settings do not say. */
bool own_node_controller(const struct own_node *own, struct server_node *ret);
/* The identity with which the node connects to its peers' @listener. -errno with a reason. */
int own_node_identity(const struct own_node *own, const struct server_node *listener, struct identity **ret,
                      struct reason *why) must_check;
/* Whether a restart would give @listener a certificate that has not expired. */
bool own_node_is_renewed(const struct own_node *own, const struct server_node *listener);
