/* Which other nodes of a cluster run on this host. Pure.
 *
 * Processes are no evidence, because a sandbox can hide them and a reboot may have stopped them already. */
#pragma once

#include "stop/host_stop_core.h"
#include "host/address.h"

#define NEIGHBOUR_CANDIDATES_MAX 512

/* The nodes that the cluster lists. */
struct candidates {
        struct candidate {
                int32_t id, port;
                char host[256]; /* as advertised; empty if unknown */
                enum place place;
                bool configured; /* a sidecar on this host is configured for it */
        } items[NEIGHBOUR_CANDIDATES_MAX];
        int n;
        bool lacks_config; /* that of a sidecar on this host cannot be read */
};

/* Adds node @id unless it is listed already. NULL if the list is full. */
struct candidate *candidates_add(struct candidates *c, int32_t id, const char *host, int32_t port);
/* Whether a sidecar with the bootstrap servers or admin endpoints @theirs serves the cluster of @c, whose
 * own sidecar has @ours. Node IDs cannot tell, because another cluster uses the same. */
bool candidates_share_cluster(const struct candidates *c, const char *ours, const char *theirs);
/* Adds the neighbours of node @own to @host. Returns false if there are too many. */
bool neighbours_choose(const struct candidates *c, int32_t own, struct host_stop *host);
/* Whether a node that has no usable address may be the one of that configuration. */
bool neighbours_are_in_doubt(const struct candidates *c, int32_t own);
