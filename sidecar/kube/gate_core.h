/* The eviction gate's rules (L8). Kubernetes asks about every eviction of a pod (an AdmissionReview); the
 * answer lets it go, or says 429 with a sentence: then `kubectl drain` shows it, waits, and asks again. Any
 * other refusal would end the drain of the host. Pure; nothing is kept between two questions. */
#pragma once

#include <jansson.h>
#include <stdint.h>

#include "driver/query.h"
#include "driver/forecast_core.h"
#include "kube/pod_core.h"

#define GATE_NAME_MAX 254 /* a pod's name, with the NUL */

struct gate_review {
        char uid[129]; /* of the request; the answer carries it */
        char namespace[64], pod[GATE_NAME_MAX], user[DRAIN_TEXT_MAX];
        char pod_uid[129];   /* the pod that the client means; "": whichever has the name */
        int64_t grace_s;     /* that the request sets, if `has_grace` */
        int64_t pod_grace_s; /* the pod's own; only a deletion tells it */
        bool has_grace;
        bool eviction, deletion; /* of a pod; the gate ignores anything else */
        bool dry_run;
        bool is_scale; /* a Scale has only a number of replicas, so its ordinals count from 0 */
        struct ordinals ordinals_before, ordinals_after; /* of an update of the StatefulSet named `pod` */
};

/* -EBADMSG and a sentence in @error: it is no AdmissionReview that can be answered. */
int gate_review_parse(const void *data, size_t len, struct gate_review *ret, char error[128]) must_check;
static inline const char *gate_review_operation(const struct gate_review *r)
{
        return r->deletion ? "deletion" : "eviction";
}

/* The broker of an evicted pod of @set ("namespace/statefulset"): the number behind its name; -1: no broker
 * of ours. */
int32_t gate_broker(const struct gate_review *r, const char *set);

/* What was heard of the broker's drain. */
struct gate_heard {
        int32_t broker;
        const struct controller_result *result; /* NULL: nobody answered */
        bool patience_over;                     /* and for so long that it is not waited for any more (L5) */
        enum single_replica_policy single;
};

#define GATE_UNPROTECTED "the stop is unprotected: "

struct gate_verdict {
        bool allow;
        enum stop_gap gap;  /* of a stop that the cluster has granted */
        int code;           /* of a refusal: 429 asks to come again */
        int retry_after_s;  /* of a refusal that the client's library is to repeat by itself; usually 0 */
        char message[1400]; /* why not, or a warning */
};

enum gate_next { GATE_ANSWER, GATE_RENEW, GATE_START };

/* What to do about what the controller said of a drain that nobody has been asked for: it goes on as long as
 * somebody renews it. */
enum gate_next gate_next(const struct drain_reply *r);
/* Whether a request has failed for lack of a controller with a quorum. */
bool gate_hears_no_controller(const struct drain_reply *r);
/* The gap of a stop that @ruling permits. @a: its drain, or NULL for a prediction. */
enum stop_gap gate_gap(struct ruling ruling, const struct drain_reply *a);
/* L1: only a drain that has reached zero lets a pod go, or that there is nothing to drain. */
void gate_decide(const struct gate_heard *h, struct gate_verdict *ret);
/* Whether single.replica.policy forbids the stop. The cluster does not know that policy, so a gate checks it
 * first: a pod that cannot stop must not keep the slot from the others. */
bool gate_single_forbids(const struct check_doc *c, enum single_replica_policy single,
                         struct gate_verdict *ret);
/* Allows a dry run, with a warning that predicts the eviction from the result of DRIVER_CHECK. */
void gate_decide_dry(const struct gate_heard *h, struct gate_verdict *ret);
/* Appends @f to the message of a rejection. */
void gate_add_forecast(struct gate_verdict *v, struct forecast f);
/* The AdmissionReview that answers @r; NULL: out of memory. */
json_t *gate_answer(const struct gate_review *r, const struct gate_verdict *v);
