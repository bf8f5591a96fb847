/* What the gates and a roll read from Kubernetes objects, and which Kafka node a pod runs. Pure. */
#pragma once

#include <jansson.h>

#include "base/reason.h"
#include "driver/documents.h"

#define POD_OVERRIDE "stepdown/allow-stop" /* an annotation; "true" exempts the pod */

/* Borrows its texts from the pod's JSON. A missing text is "". */
struct pod {
        const char *name, *namespace, *uid, *hostname, *subdomain, *address;
        const char *statefulset; /* that controls it */
        const char *owner;       /* the UID of its controller */
        const char *revision;    /* of its StatefulSet */
        const char *node;        /* the Kubernetes node; "" until it is scheduled */
        const json_t *labels;
        int64_t grace_ms;
        int64_t created_ms; /* by the wall clock; 0: unknown */
        bool terminating, running /* any of its containers */, ready, overridden;
        bool may_serve; /* it is ready, or at least its container "kafka" is */
        bool started;   /* its phase is Running */
        bool finished;  /* it will never run again */
        bool unschedulable;
        bool tainted;    /* the taint manager is deleting it */
        bool restarted;  /* one of its containers has */
        bool crashed;    /* `stuck` is a container's own failure */
        char stuck[340]; /* why it will not start without help, or empty */
};

/* -EBADMSG if it has no valid name or UID. */
int pod_parse(const json_t *o, struct pod *ret) must_check;
/* Whether @text can be part of an API path. */
bool kube_is_name(const char *text);
/* Whether @pattern, which may be NULL or empty, is an extended regular expression that @name does not match.
 */
bool pod_pattern_excludes(const char *pattern, const char *name);
/* Whether a node that advertises @host runs in @p: it is the pod's address, or starts with its name. */
bool pod_is_at(const struct pod *p, const char *host);
/* Whether @host is the cluster DNS name of a pod in another namespace than @p. */
bool pod_is_foreign_host(const struct pod *p, const char *host);
/* Whether a StatefulSet is being deleted or has been scaled to zero. */
bool statefulset_is_removed(const json_t *o);

struct ordinals {
        int32_t first, end; /* `end` is excluded */
};

/* The number at the end of a pod's name; -1 if there is none. */
int32_t pod_ordinal(const char *name);
/* The pods that a StatefulSet, or its Scale, wants. */
struct ordinals statefulset_ordinals(const json_t *o);
static inline bool ordinals_contain(struct ordinals o, int32_t ordinal)
{
        return ordinal >= o.first && ordinal < o.end;
}

/* Whether the API server would reject the pod's eviction now, for the disruption budgets in @list. */
bool pod_budgets_forbid(const struct pod *p, const json_t *list, struct reason *why);

struct id_rules {
        const char *label; /* gate.id.label */
        const char *names; /* gate.id.names */
};

enum id_method { ID_BY_LABEL, ID_BY_HOST, ID_BY_NAME, N_ID_METHODS };

enum mapping_result {
        MAPPING_ONLINE,
        MAPPING_OFFLINE,  /* the node is a voter or owns replicas */
        MAPPING_STRANGER, /* Kafka does not know the node */
        MAPPING_NONE,     /* no method applies */
        MAPPING_CONFLICT,
};

struct mapping {
        enum mapping_result result;
        int32_t node;                    /* -1 from MAPPING_NONE on */
        int32_t by[N_ID_METHODS];        /* -1: the method does not apply */
        const struct doc_member *member; /* with MAPPING_ONLINE */
        struct reason why;               /* from MAPPING_STRANGER on */
};

extern const char *const id_method_names[N_ID_METHODS];

/* Whether @names is a list of SUFFIX=OFFSET, which may be empty. */
bool id_names_are_valid(const char *names);
void pod_map(const struct pod *p, const struct id_rules *rules, const struct cluster_doc *c,
             struct mapping *ret);

/* The gate's drain IDs are NAME/UID/NONCE/NODE. They tell every replica which pod was allowed to stop. */
struct pod_ref {
        char name[DRAIN_TEXT_MAX], uid[DRAIN_TEXT_MAX];
        char node[17]; /* a digest of its Kubernetes node's name */
};

/* Empty if it does not fit, which lets the driver choose an ID. */
void pod_drain_id(const struct pod *p, const char *nonce, char out[DRAIN_TEXT_MAX]);
/* False for the drains of other clients. */
bool pod_of_drain(const char *drain_id, struct pod_ref *ret);
/* Whether one of the pods in @list, which all are the node of @old, has taken its place. Its process has then
 * exited. */
bool pods_replace(const json_t *list, const struct pod_ref *old);
bool pod_shares_node(const struct pod *p, const struct pod_ref *other);
