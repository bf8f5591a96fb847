/* What a caller requests of a stop. It passes whole from the command, through the sidecar, to the driver.
 * Pure; any thread.
 *
 * Its JSON form is released twice: as the members of a request on the control socket, and as those of the
 * saved drain. */
#pragma once

#include <jansson.h>
#include <stdint.h>

#include "base/stop_intent.h"
#include "stop/proof_core.h"
#include "stop/exits_core.h"
#include "stop/host_stop_core.h"

#define DRAIN_TEXT_MAX     256  /* bytes of a drain ID, reason or requester, with the NUL */
#define DRAIN_UNKNOWN      (-1) /* a count or an epoch that has not been reported; never to be read as 0 */
#define INVOCATION_ID_SIZE 33

/* How long the caller can wait. Zeroed, the deadline is fixed. */
struct drain_terms {
        bool elastic;   /* no deadline was set, so it counts from the last progress */
        bool unlimited; /* the platform can wait without a limit */
        bool blocks;   /* DRAIN_BLOCK applies, which requires `unlimited`; otherwise it means DRAIN_PROCEED */
        bool declines; /* the caller stops the broker only after a success, so the deadline forces nothing */
};

/* Whether the wait can outlast any deadline. */
static inline bool drain_terms_are_open(struct drain_terms t)
{
        return t.blocks || (t.elastic && t.unlimited);
}

struct stop_request {
        char drain_id[DRAIN_TEXT_MAX]; /* empty: a new drain */
        char reason[DRAIN_TEXT_MAX], requested_by[DRAIN_TEXT_MAX];
        enum stop_intent intent;
        enum host_scope host;
        struct drain_terms terms;
        struct stop_proof proof; /* gathered so far */
        int64_t epoch;           /* DRAIN_UNKNOWN: whichever is registered */
        int64_t deadline_ms;     /* from now; 0: as configured */
        int64_t started_real_ms; /* of a drain that is resumed; 0: now */
        int64_t lease_ms;        /* undo the drain unless renewed within this time; 0: the default */
        bool replace;            /* take the slot from its holder; requires a reason */
        bool force;              /* skip the safety check; requires a reason */
        bool cluster_stop;       /* the whole cluster is shutting down */
        bool before_stop; /* SIGTERM follows, so a broker that moves its own leaders needs only clearance */
        bool unattended;  /* no operator could correct rejected credentials and repeat the request */
        bool keeps_disk;  /* it starts again with the same log directories. Each process derives this itself.
                           */

        /* The service on this host, or the container in this pod, is being stopped, whatever its ID. */
        bool local_stop;
        int64_t main_pid;                       /* its process; 0: unknown */
        char invocation_id[INVOCATION_ID_SIZE]; /* of its unit; may be empty */

        /* The client sets these for each call to a driver. They are neither sent nor saved. */
        int32_t last_leaders;       /* with `queues`: the count in the previous response, or DRAIN_UNKNOWN */
        bool hurried;               /* only the approaching deadline set `force` */
        bool may_decline;           /* no stop follows the deadline, so it must not force a move */
        bool strict;                /* also reject a stop that is unsafe for good */
        bool queues;                /* the client is waiting, and polls steadily enough to keep a place */
        bool renew_only;            /* a poll after the verdict, which must not start a drain */
        bool is_stalled, only_dead; /* see struct exit_terms */
        bool awaits_records_check;  /* the client has evidence for an exit that records at risk close */
};

/* A request that only names a drain. */
struct stop_request stop_request_of_drain(const char *drain_id);
/* Sets the two texts, which may be NULL. */
void stop_request_describe(struct stop_request *r, const char *reason, const char *requested_by);
/* Adds the request @next of a caller that joins the drain of @r. */
void stop_request_merge(struct stop_request *r, const struct stop_request *next);

/* NULL if out of memory. */
json_t *stop_request_to_json(const struct stop_request *r);
/* Every member is optional. Returns NULL, or the error code of the control socket for an invalid one. */
const char *stop_request_from_json(const json_t *o, struct stop_request *ret) must_check;

/* The member `terms` of a request, a status and the saved drain. NULL if out of memory. */
json_t *drain_terms_to_json(struct drain_terms terms);
/* Reads that member of @parent. Without it, the deadline is fixed. */
struct drain_terms drain_terms_from_json(const json_t *parent);
