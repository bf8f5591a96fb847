/* Finds out what else stops with this host, for a drain and for the doctor alike.
 *
 * A survey queries the cluster for its nodes and its ZooKeeper. A thread then reads the host's sidecar
 * configurations, resolves the addresses and queries ZooKeeper's servers. Call everything on the loop's
 * thread.
 */
#pragma once

#include "drain/sidecar_config.h"

struct host_survey;

struct host_report {
        struct host_stop stop; /* without a scope; ENSEMBLE_PENDING until the cluster has responded */
        struct reason text;    /* explains stop.ensemble */
        struct reason absent;  /* the ZooKeeper servers that do not vote; empty if none is known */
};

/* The survey must not be freed inside. */
typedef void (*host_survey_fn)(const struct host_report *report, void *userdata);

/* @client and @config must outlive it. NULL: out of memory. */
struct host_survey *host_survey_new(struct querier *client, const struct sidecar_config *config,
                                    host_survey_fn fn, void *userdata);
/* Cancels a survey in progress without waiting for it. */
struct host_survey *host_survey_free(struct host_survey *s);
/* Surveys the host of node @broker unless that is in progress, and calls the function later. A neighbour that
 * an earlier call has found stays one, because the cluster forgets the address of a node that stops. -errno.
 */
int host_survey_start(struct host_survey *s, int32_t broker) must_check;

/* "nodes 1, 4" for @broker and its neighbours. */
void host_report_name_nodes(const struct host_report *r, int32_t broker, struct reason *ret);
/* The message for a ruling with @cause. Returns false if the host has nothing to add to the cluster's. */
bool host_report_explain(const struct host_report *r, int32_t broker, enum stop_cause cause,
                         struct reason *ret);
/* The warning for a drain that is cleared although the reboot that may follow would lack protection. Its
 * ruling has no such gap, because the same command precedes a restart. Returns false if there is none. */
bool host_report_warn(const struct host_report *r, const struct stop_request *request, struct ruling ruling,
                      struct reason *ret);
