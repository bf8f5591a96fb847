#include "cli/drain/caller.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/text.h"

static enum stop_caller service_of(struct systemd_jobs jobs)
{
        if (jobs.host_goes_down)
                return jobs.restarts ? BY_REBOOT : BY_POWEROFF;
        /* Without the socket, the hook cannot extend the unit's TimeoutStopSec=. */
        return getenv("INVOCATION_ID") && !getenv("NOTIFY_SOCKET") ? BY_REBOOT : BY_SERVICE;
}

static enum stop_caller command_of(const struct drain_session_options *o, enum stop_intent intent)
{
        if (o->caller != BY_SCRIPT)
                return o->caller;
        /* Such a command has left before its drain can fail. */
        if (!o->wait)
                return BY_SCRIPT;
        if (getenv("KUBERNETES_SERVICE_HOST") || getenv("TERMINATION_GRACE_PERIOD_SECONDS"))
                return BY_POD_HOOK;
        if (intent == STOP_INTENT_RESTART)
                return BY_TURN;
        /* A script that states a deadline acts on the exit status. */
        return o->deadline_ms > 0 ? BY_SCRIPT : BY_SUPERVISOR;
}

/* Stops with STOP_INTENT_STOP on every broker amount to a cluster shutdown. */
static enum stop_intent intent_of(const struct drain_session_options *o, const struct sidecar_config *config,
                                  struct systemd_jobs jobs, enum pod_fate fate)
{
        if (o->restart || jobs.restarts || fate == FATE_RETURNS)
                return STOP_INTENT_RESTART;
        /* A poweroff cannot be held back, so its hosts had better stop together and cleanly. */
        if (o->cluster_stop || jobs.host_goes_down || fate == FATE_CLUSTER_ENDS)
                return STOP_INTENT_STOP;
        /* All pods are also deleted together to restart them, so timing alone proves nothing. */
        if (fate == FATE_UNKNOWN)
                return STOP_INTENT_UNDECIDED;
        /* Without --wait no stop follows directly, and a loop over all brokers is not a cluster shutdown. */
        return o->wait && config->shutdown_detect ? STOP_INTENT_STOP : STOP_INTENT_UNDECIDED;
}

struct stop_request caller_request(const struct drain_session_options *o, const struct sidecar_config *config,
                                   struct systemd_jobs jobs, enum pod_fate fate)
{
        const struct stop_options given = {.deadline_ms = o->deadline_ms,
                                           .intent = intent_of(o, config, jobs, fate),
                                           .force = o->force ? FORCE_BY_OPERATOR : FORCE_NONE,
                                           .returns_early = !o->wait || o->undo};
        enum stop_caller caller = o->caller == BY_SERVICE ? service_of(jobs) : command_of(o, given.intent);
        struct stop_request r = stop_plan(caller, &given, &config->limits);

        r.replace = o->force;
        r.cluster_stop = o->cluster_stop || fate == FATE_CLUSTER_ENDS;
        r.host = jobs.host_goes_down ? HOST_GOES_DOWN : o->host;
        r.main_pid = o->main_pid;
        stop_request_describe_command(&r, o->reason, o->requested_by, getpid());
        text_copy(r.invocation_id, sizeof(r.invocation_id), getenv("INVOCATION_ID") ?: "");
        return r;
}
