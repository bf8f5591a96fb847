#include "cli/drain/stop_terms.h"

#include <stdlib.h>

static enum wait_bound bound_of(const struct stop_request *r, struct systemd_jobs jobs)
{
        bool in_pod = getenv("KUBERNETES_SERVICE_HOST") || getenv("TERMINATION_GRACE_PERIOD_SECONDS");

        if (!r->local_stop)
                return r->before_stop && in_pod ? BOUND_PLATFORM : BOUND_NONE;
        if (jobs.host_goes_down)
                return jobs.restarts ? BOUND_PLATFORM : BOUND_POWEROFF;
        /* Without the socket, the hook cannot extend the unit's TimeoutStopSec=. */
        return getenv("INVOCATION_ID") && !getenv("NOTIFY_SOCKET") ? BOUND_PLATFORM : BOUND_NONE;
}

/* Stops with STOP_INTENT_STOP on every broker amount to a cluster shutdown. */
static enum stop_intent intent_of(const struct drain_session_options *o, const struct sidecar_config *config,
                                  struct systemd_jobs jobs, enum pod_fate fate)
{
        if (o->restart || jobs.restarts || fate == FATE_RETURNS)
                return STOP_INTENT_RESTART;
        /* A poweroff cannot be held back, so its hosts had better stop together and cleanly. */
        if (o->request.cluster_stop || jobs.host_goes_down || fate == FATE_CLUSTER_ENDS)
                return STOP_INTENT_STOP;
        /* All pods are also deleted together to restart them, so timing alone proves nothing. */
        if (fate == FATE_UNKNOWN)
                return STOP_INTENT_UNDECIDED;
        /* Without --wait no stop follows directly, and a loop over all brokers is not a cluster shutdown. */
        return o->wait && config->shutdown_detect ? STOP_INTENT_STOP : STOP_INTENT_UNDECIDED;
}

struct stop_request stop_terms_apply(const struct drain_session_options *o,
                                     const struct sidecar_config *config, struct systemd_jobs jobs,
                                     enum pod_fate fate)
{
        struct stop_request r = o->request;

        r.intent = intent_of(o, config, jobs, fate);
        r.cluster_stop |= fate == FATE_CLUSTER_ENDS;
        if (jobs.host_goes_down)
                r.host = HOST_GOES_DOWN;
        if (!o->undo)
                wait_set_terms(&config->limits, o->wait ? config->deadline_policy : DRAIN_PROCEED,
                               bound_of(&r, jobs), &r);
        /* Such a command has left before its drain can fail. */
        r.terms.declines &= o->wait;
        r.unattended &= o->wait;
        return r;
}
