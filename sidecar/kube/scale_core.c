#include "kube/scale_core.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define FORBIDDEN 403

struct ordinals scale_removed(const struct gate_review *review, const char *set)
{
        const struct ordinals before = review->ordinals_before, after = review->ordinals_after;
        char name[sizeof(review->namespace) + sizeof(review->pod)];

        (void)snprintf(name, sizeof(name), "%s/%s", review->namespace, review->pod);
        if (strcmp(name, set) != 0 || after.end == after.first || after.end >= before.end)
                return (struct ordinals){0};
        return (struct ordinals){MAX(before.first, after.end), before.end};
}

/* Without ZooKeeper, a controller reports its last known state. */
static const struct broker_doc *current_doc(const struct controller_result *r)
{
        if (!r->doc || r->doc->broker.common.freshness > DOC_CURRENT ||
            r->doc->broker.replicas == DOC_UNKNOWN)
                return NULL;
        return &r->doc->broker;
}

bool scale_broker_is_empty(const struct controller_result *r)
{
        /* The controller knows an offline broker for as long as a replica is assigned to it. */
        return r->unknown_broker || (current_doc(r) && current_doc(r)->replicas == 0);
}

void scale_refuse(const struct gate_review *review, int32_t id_offset, int32_t broker,
                  const struct controller_result *r, struct gate_verdict *ret)
{
        const struct ordinals after = review->ordinals_after;
        char ids[700] = "";
        size_t len = 0;

        *ret = (struct gate_verdict){.code = FORBIDDEN};
        if (!current_doc(r)) {
                (void)snprintf(ret->message, sizeof(ret->message),
                               "cannot tell whether broker %" PRId32 " has replicas: %.400s. Retry when a "
                               "controller responds, or stop the cluster with 0 replicas",
                               broker, r->message[0] ? r->message : "the controller's state is not current");
                return;
        }
        /* One command for all of them, so that none receives another's replicas. */
        for (int64_t i = after.end; i < review->ordinals_before.end && len + 24 < sizeof(ids); i++)
                len += (size_t)snprintf(ids + len, sizeof(ids) - len, "%s%" PRId64, len > 0 ? "," : "",
                                        i + id_offset);
        (void)snprintf(ret->message, sizeof(ret->message),
                       "broker %" PRId32 " still has %" PRId32 " replicas. Move them first, then retry: "
                       "kubectl -n %s exec %s-%" PRId32 " -c broker -- stepdown decommission %s",
                       broker, current_doc(r)->replicas, review->namespace, review->pod, after.first, ids);
}
