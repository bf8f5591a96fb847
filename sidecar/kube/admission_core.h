/* Every decision of a gate about one eviction or deletion. Pure.
 *
 * Each function takes the result of one action and returns the next action, until ADMISSION_ANSWER:
 *
 *   begin -> READ_POD -> READ_PEERS... -> [READ_OWNER | READ_BUDGETS]
 *         -> READ_CLUSTER -> [CHECK] -> [END_PREVIOUS] -> DRAIN -> [CLAIM_TURN...]
 *
 * A dry run or a warning ends with CHECK. For one of the gate's own pods:
 *
 *   begin -> READ_POD -> READ_GATE -> READ_PEERS...
 *
 * A sidecar's gate has a preStop hook behind it, and reads nothing from Kubernetes:
 *
 *   begin -> [CHECK] -> LOOK -> [RENEW | DRAIN]
 *
 * Only grants, waits and the layout are kept between admissions, because the drain slot is in Kafka. The
 * stand-alone gate rejects only with code 429: any other ends `kubectl drain`. */
#pragma once

#include "kube/caller_core.h"
#include "kube/grant_core.h"

enum admission_action {
        ADMISSION_ANSWER,
        ADMISSION_READ_POD,   /* list it with the gate's selector */
        ADMISSION_READ_GATE,  /* list it with ADMISSION_GATE_SELECTOR */
        ADMISSION_READ_PEERS, /* list all selected pods, from the page `next_page` on */
        ADMISSION_READ_OWNER,
        ADMISSION_READ_BUDGETS,
        ADMISSION_CLAIM_TURN, /* create an Event whose name contains `turn` */
        ADMISSION_READ_CLUSTER,
        ADMISSION_REVOKE,       /* undo the drain `previous` of node `revoked`; READ_PEERS follows */
        ADMISSION_END_PREVIOUS, /* report that the process of drain `previous` has exited */
        ADMISSION_LOOK,         /* poll the broker's drain, whoever began it */
        ADMISSION_RENEW,        /* the drain `previous` */
        ADMISSION_DRAIN,        /* take the slot, or renew it */
        ADMISSION_CHECK,        /* judge the stop without the slot */
};

enum admission_outcome {
        ADMISSION_FOREIGN,   /* not one of Kafka's pods */
        ADMISSION_EXEMPT,    /* its stop is a repair or a removal, or cannot harm */
        ADMISSION_CLEARED,   /* the ruling is to go */
        ADMISSION_WAITS,     /* rejected */
        ADMISSION_WARNED,    /* it would wait, but this is a dry run or the gate only warns */
        ADMISSION_UNGUARDED, /* allowed by the override annotation, the failure policy or a forced deletion */
        N_ADMISSION_OUTCOMES
};

struct admission_policy {
        const char *statefulset; /* "namespace/name" for a sidecar's gate; NULL for the stand-alone gate */
        int32_t id_offset;       /* with `statefulset` */
        const char *namespace, *probe_pod;
        const char *pod_pattern; /* gate.pod.pattern; may be NULL */
        struct id_rules rules;
        const struct grants *grants;
        const struct cluster_doc *layout; /* see pod_exit_core.h; may be NULL */
        struct waits *waits;              /* may be NULL */
        const struct wait_limits *limits; /* with `waits` */
        int64_t began_ms, now_ms;         /* of the request; monotonic */
        int64_t wall_ms;
        bool follows; /* nobody has sent the request: the gate judges one of its waits again */
        bool warn_only;
        int32_t max_holders; /* drain.slot.max.unavailable */
        enum single_replica_policy single;
};

#define ADMISSION_GATE_SELECTOR "app.kubernetes.io/name=stepdown-gate"
/* What the gate answers to an eviction of the probe's pod. */
#define ADMISSION_PROBE_MESSAGE "the probe has reached the gate"

/* Zero it, and set `review` and `policy`. Refresh `policy` if its texts change. */
struct admission {
        struct gate_review review;
        struct admission_policy policy;
        json_t *pod_json; /* NULL until the pod is known; owns the texts of `pod` */
        struct pod pod;
        json_t *next_page; /* a string; NULL: the first */
        struct peers peers;
        bool peers_unknown;
        bool is_gate; /* the pod is one of the gate's own */
        bool held_by_budget;
        bool lacks_spare_voter;   /* even with all nodes online */
        bool has_repeated;        /* a query that had lost its broker */
        struct host_stop host;    /* for CHECK and DRAIN */
        struct progress ahead;    /* of what the stop waits for */
        struct forecast forecast; /* the same; the caller sets it after ADMISSION_ANSWER */
        int64_t turn, last_turn;  /* periods of the wall clock, for a stop without the slot */
        int32_t revoked;
        int32_t node; /* -1: unknown */
        char previous[DRAIN_TEXT_MAX];
        enum admission_outcome outcome;
        enum stop_gap drain_gap; /* during ADMISSION_CLAIM_TURN */
        enum stop_gap gap;       /* of ADMISSION_CLEARED */
        enum wait_exit exit;     /* the same */
        /* Of the pod's wait, around this admission's observation. */
        struct evidence evidence_before, evidence_after;
        struct reason why;           /* with every outcome but ADMISSION_FOREIGN */
        struct gate_verdict verdict; /* of a sidecar's gate, whose codes and warnings are released */
};

void admission_done(struct admission *a);

enum admission_action admission_begin(struct admission *a);
enum admission_action admission_on_pods(struct admission *a, const json_t *list);
/* @list is NULL if it is unreadable. */
enum admission_action admission_on_gate(struct admission *a, const json_t *list);
/* @page is NULL if it is unreadable. */
enum admission_action admission_on_peers(struct admission *a, const json_t *page);
/* @o is NULL if the StatefulSet is deleted or unreadable. */
enum admission_action admission_on_owner(struct admission *a, const json_t *o, bool deleted);
/* @list is NULL if it is unreadable. */
enum admission_action admission_on_budgets(struct admission *a, const json_t *list);
enum admission_action admission_on_cluster(struct admission *a, const struct cluster_doc *c);
enum admission_action admission_on_check(struct admission *a, const struct check_doc *c);
/* @r is a response of the cluster, not the lack of one. */
enum admission_action admission_on_drain(struct admission *a, const struct controller_result *r);
/* @why is NULL if the Event was created. */
enum admission_action admission_on_turn(struct admission *a, bool exists, const char *why);
/* Whether @r counts toward the time after which the failure policy applies. */
bool admission_is_silence(const struct admission *a, const struct controller_result *r);
/* The result of any @action from ADMISSION_READ_CLUSTER on. It calls the functions above and below. */
enum admission_action admission_on_reply(struct admission *a, enum admission_action action,
                                         const struct controller_result *r, bool give_up);
/* The gate cannot judge the stop. @give_up: the failure policy now allows it. */
enum admission_action admission_on_failure(struct admission *a, const char *why, bool give_up);
/* Kafka has not responded in time. @has_failed: nor to the last query that ended. */
enum admission_action admission_on_timeout(struct admission *a, bool has_failed, bool give_up);
/* Rejects it for a passing reason that says nothing about the cluster. */
enum admission_action admission_defer(struct admission *a, const char *why);

/* The request for the drain of the pod's node. @lease_ms: gate.lease. */
struct stop_request admission_request(const struct admission *a, int64_t lease_ms, struct stop_attempt *ret);
/* Updates the policy's waits after ADMISSION_ANSWER. */
void admission_remember(const struct admission *a);
void admission_verdict(const struct admission *a, struct gate_verdict *ret);
const char *admission_outcome_name(enum admission_outcome outcome);
