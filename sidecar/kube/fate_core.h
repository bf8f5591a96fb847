/* What becomes of a broker's pod that is being stopped, by the objects that Kubernetes keeps. Only these can
 * tell the deletion of all pods, which the StatefulSet replaces, from the end of the cluster. Pure. */
#pragma once

#include <jansson.h>

#include "driver/documents.h"

/* During a stop, a fate is replaced only by a later one of these. */
enum pod_fate {
        FATE_UNASKED,      /* the stop is not that of a pod with kubernetes.pod */
        FATE_UNKNOWN,      /* also a pod without a StatefulSet, and one that a scale-down removes */
        FATE_RETURNS,      /* its StatefulSet wants it */
        FATE_MAY_END,      /* its set ends; a shutdown only if all other brokers request a stop too */
        FATE_CLUSTER_ENDS, /* every online broker's pod is being removed */
};

struct fate_object {
        int status;         /* of the GET; 0: no response */
        const json_t *json; /* NULL unless it has succeeded */
};

/* @pod must have been read after @set: Kubernetes orphans the pods before it removes such a StatefulSet. */
struct fate_facts {
        struct fate_object namespace, set, pod;
        int32_t ordinal;
        const struct cluster_doc *cluster; /* NULL: not known */
};

/* Whether the StatefulSet's pods are all being removed. Only then does the judgement need `cluster`. */
bool fate_set_ends(const struct fate_facts *f);
enum pod_fate fate_judge(const struct fate_facts *f);
