/* What a caller requests of a stop. It passes whole from the command, through the sidecar, to the driver.
 * plan_core.h makes one. Pure; any thread.
 *
 * Its JSON form is released twice: as the members of a request on the control socket, and as those of the
 * saved drain. */
#pragma once

#include <jansson.h>
#include <stdint.h>

#include "stop/exits_core.h"
#include "stop/host_stop_core.h"
#include "stop/proof_core.h"
#include "stop/terms.h"

#define DRAIN_TEXT_MAX     256  /* bytes of a drain ID, reason or requester, with the NUL */
#define DRAIN_UNKNOWN      (-1) /* a count or an epoch that has not been reported; never to be read as 0 */
#define INVOCATION_ID_SIZE 33

/* Who requests the stop. If two callers share a drain, the later one in this list governs it. */
enum stop_caller {
        BY_EVICTION,
        BY_ROLL,
        BY_ROLL_JOB,   /* the roll of a chart, which no operator watches */
        BY_TURN,       /* drain --wait --restart --before-stop, and stepdown restart */
        BY_OPERATOR,   /* drain */
        BY_SCRIPT,     /* drain --before-stop, with a deadline or without --wait */
        BY_LOGIND,     /* the head start of shutdown.delay */
        BY_SUPERVISOR, /* drain --wait --before-stop */
        BY_POD_HOOK,   /* the same in a pod */
        BY_PRESTOP,    /* stepdown-hook */
        BY_SERVICE,    /* ExecStop= */
        BY_REBOOT,     /* the same in a reboot, or in a unit whose timeout cannot be extended */
        BY_POWEROFF,
        N_STOP_CALLERS
};

struct stop_request {
        char drain_id[DRAIN_TEXT_MAX]; /* empty: a new drain */
        char reason[DRAIN_TEXT_MAX], requested_by[DRAIN_TEXT_MAX];
        enum stop_caller caller;
        struct stop_terms terms;
        enum host_scope host;
        struct stop_proof proof; /* gathered so far */
        int64_t epoch;           /* DRAIN_UNKNOWN: whichever is registered */
        int64_t started_real_ms; /* of a drain that is resumed; 0: now */
        bool replace;            /* take the slot from its holder; requires a reason */
        bool cluster_stop;       /* the whole cluster is shutting down */
        /* SIGTERM follows for every caller, so a broker that moves its own leaders needs only clearance. */
        bool before_stop;
        bool keeps_disk; /* it starts again with the same log directories; each process derives this itself */

        /* Of a local stop. */
        int64_t main_pid;                       /* its process; 0: unknown */
        char invocation_id[INVOCATION_ID_SIZE]; /* of its unit; may be empty */
};

/* What the client adds to each call of a driver. It is neither sent to the sidecar nor saved. */
struct stop_attempt {
        int32_t last_leaders;       /* with `queues`: the count in the previous response, or DRAIN_UNKNOWN */
        bool strict;                /* also reject a stop that is unsafe for good */
        bool queues;                /* the client is waiting, and polls steadily enough to keep a place */
        bool renew_only;            /* a poll after the verdict, which must not start a drain */
        bool withdraws;             /* an undo that spares a drain with another `requested_by` */
        bool is_stalled, only_dead; /* see struct exit_terms */
        bool awaits_records_check;  /* the client has evidence for an exit that records at risk close */
};

/* A request that only names a drain. */
struct stop_request stop_request_of_drain(const char *drain_id);
/* Sets the two texts, which may be NULL. */
void stop_request_describe(struct stop_request *r, const char *reason, const char *requested_by);
/* The same for a command. One that takes a turn is named with its @pid. */
void stop_request_describe_command(struct stop_request *r, const char *reason, const char *command, int pid);
/* Adds the request @next of a caller that joins the drain of @r. It leaves the deadline to drain_join(). */
void stop_request_merge(struct stop_request *r, const struct stop_request *next);

/* NULL if out of memory. */
json_t *stop_request_to_json(const struct stop_request *r);
/* Every member is optional, and stop_plan_complete() supplies the rest. Returns NULL, or the error code of
 * the control socket for an invalid member. */
const char *stop_request_from_json(const json_t *o, struct stop_request *ret) must_check;

/* The member `terms` of a request, a status and the saved drain. @t says what happens if the deadline does
 * expire, and @is_held that it moves ahead for now. NULL if out of memory. */
json_t *stop_terms_to_json(const struct stop_terms *t, bool is_held);
/* Reads that member of @parent. Without it, the deadline is fixed. */
struct stop_terms stop_terms_from_json(const json_t *parent, bool *ret_is_held);
