/* Judges the part of the stop path that lies on this host or in this pod: the hook, the timeouts, and which
 * node the host is. Pure. */
#pragma once

#include "base/reason.h"
#include "doctor/findings.h"
#include "drain/sidecar_config.h"

enum doctor_platform {
        PLATFORM_OTHER, /* no unit is configured, so another supervisor may run the hook */
        PLATFORM_SYSTEMD,
        PLATFORM_POD,
};

struct doctor_host {
        enum doctor_platform platform;
        json_t *unit; /* from unit_load(); NULL if it failed */
        struct reason unit_why;
        bool hook_reads_config;     /* the hook reads the file that is being examined */
        bool hook_is_executable;    /* its program exists */
        bool hook_may_connect;      /* the unit runs as root or as this process's user */
        bool hook_seen;             /* in a pod: the postStart hook has reached the sidecar */
        int64_t kafka_pid;          /* of the unit's Apache Kafka; 0: none was found */
        bool reload_ends_wait;      /* the generator did not work at the last reload */
        int32_t node_id;            /* by that process's server.properties; -1: unknown */
        char unprotected_unit[256]; /* another unit that runs Kafka without the hook, or empty */
        json_t *processes; /* from host_processes(), with "node_id", "is_broker" and "is_kraft" where they are
                              known */
        struct reason login_failure; /* of a new process, or empty */
};

/* Adds "hook" and "timeouts", and any of "manager", "reboot", "credentials" and "other_units" that is not in
 * order. */
void doctor_judge_host(const struct sidecar_config *config, const struct doctor_host *host,
                       struct findings *f);
/* Adds any of "manager", "reboot" and "processes" that is not in order. It reads only the unit and the
 * processes of @host. @own describes the unit's node, and may be NULL. */
void doctor_judge_processes(const struct sidecar_config *config, const struct doctor_host *host,
                            const json_t *own, struct findings *f);
/* False, after adding the failed check "manager", if a hook in @unit would not see every stop. */
bool doctor_judge_manager(const json_t *processes, const json_t *unit, struct findings *f);
/* Adds the failed check "hook" of a @unit without one. @fix applies unless another drop-in has removed it. */
void doctor_judge_missing_hook(const json_t *unit, const char *name, const char *fix, struct findings *f);
/* Adds "identity", and sets f->broker to the node that a stop would judge. @local: the response of the broker
 * at the first configured address; NULL with the reason @why if there is none. */
void doctor_judge_identity(const struct sidecar_config *config, const struct doctor_host *host,
                           const struct broker_answer *local, const char *why, struct findings *f);
/* Adds "controller" and "layout" from the document of DRIVER_CHECK, for drivers without DRIVER_EXAMINE. */
void doctor_judge_check(const struct check_doc *check, struct findings *f);
/* Adds "queue" if the user has set a time limit: a warning unless it holds a restart of all nodes. Adds
 * "deadline_policy" if a unit could block, but does not. */
void doctor_judge_queue(const struct sidecar_config *config, const struct doctor_host *host,
                        struct queue_report queue, struct findings *f);
