/* What else stops when a node's host goes down. Pure; any thread.
 *
 * Only a client on that host can find out what runs there. It sends the result with each request, and the
 * controller or the driver adds it to the facts of the ruling. Zeroed, it describes the stop of a single
 * node. */
#pragma once

#include "stop/ruling_core.h"

#define HOST_NEIGHBOURS_MAX 15
#define HOST_QUERY_SIZE     256

enum host_scope {
        HOST_STAYS,
        /* An operator prepares a stop that may be a reboot. It waits for whatever a reboot would wait for,
         * but gets none of its exceptions, because the other nodes may keep running. */
        HOST_MAY_GO_DOWN,
        HOST_GOES_DOWN,
        N_HOST_SCOPES
};

/* What the stop of the host means for the cluster's ZooKeeper ensemble. */
enum host_ensemble {
        ENSEMBLE_UNAFFECTED, /* no voter of ZooKeeper runs on the host */
        ENSEMBLE_SURVIVES,
        ENSEMBLE_AT_RISK,   /* the ensemble would lose its majority, until other servers return */
        ENSEMBLE_TOO_SMALL, /* the ensemble never has a majority without the host */
        ENSEMBLE_STOPPED,   /* the host's server has stopped already, and the majority is lost */
        ENSEMBLE_PENDING,   /* the client has yet to learn what runs on its host */
        ENSEMBLE_UNKNOWN,   /* the client cannot find out what runs on its host */
        N_HOST_ENSEMBLES
};

struct host_stop {
        enum host_scope scope;
        enum host_ensemble ensemble;
        /* The cluster's other nodes on the host, including those that have stopped already. */
        int32_t neighbours[HOST_NEIGHBOURS_MAX], n_neighbours;
};

/* Returns false if the list is full. */
bool host_stop_add_neighbour(struct host_stop *h, int32_t node);
/* Whether @node cannot return before the requesting node has stopped. The two then share the drain slot. */
bool host_stop_includes(const struct host_stop *h, int32_t node);
/* Whether more stops with the host than the slot's record of the requesting node shows. */
bool host_stop_is_shared(const struct host_stop *h);
/* Whether the check of all the host's nodes replaces that of the requesting node. @never_safe: that check has
 * found harm that no wait avoids. */
bool host_stop_is_judged_together(const struct host_stop *h, bool never_safe);
/* Adds the causes that concern ZooKeeper. */
void host_stop_add_facts(const struct host_stop *h, struct stop_facts *facts);

const char *host_scope_name(enum host_scope scope);
/* The admin API's query parameters: "host=…&zookeeper=…&neighbours=…". */
void host_stop_format(const struct host_stop *h, char out[HOST_QUERY_SIZE]);
/* Parses the values of the query parameters, each of which may be NULL. -EINVAL for a bad value. */
int host_stop_parse(const char *host, const char *zookeeper, const char *neighbours, struct host_stop *ret)
        must_check;
