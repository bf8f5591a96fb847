#include "kube/scale_core.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define FORBIDDEN 403

int32_t scale_next_removed(const struct gate_review *review, int32_t previous)
{
        int32_t ordinal = MAX(previous + 1, review->ordinals_before.first);

        if (ordinals_contain(review->ordinals_after, ordinal))
                ordinal = review->ordinals_after.end;
        return ordinal < review->ordinals_before.end ? ordinal : -1;
}

bool scale_removes_brokers(const struct gate_review *review, const char *set)
{
        char name[sizeof(review->namespace) + sizeof(review->pod)];

        (void)snprintf(name, sizeof(name), "%s/%s", review->namespace, review->pod);
        return strcmp(name, set) == 0 && review->ordinals_after.end > review->ordinals_after.first &&
               scale_next_removed(review, -1) >= 0;
}

static struct ordinals starting_at(int32_t first, struct ordinals o)
{
        return (struct ordinals){first, first + (o.end - o.first)};
}

void scale_locate(struct gate_review *review, const json_t *statefulset)
{
        const int32_t first = statefulset_ordinals(statefulset).first;

        review->ordinals_before = starting_at(first, review->ordinals_before);
        review->ordinals_after = starting_at(first, review->ordinals_after);
}

void scale_refuse_unlocated(const char *why, struct gate_verdict *ret)
{
        *ret = (struct gate_verdict){.code = FORBIDDEN};
        (void)snprintf(ret->message, sizeof(ret->message),
                       "cannot read the StatefulSet to tell which pods would be removed: %.400s. Retry, or "
                       "change spec.replicas in the StatefulSet itself",
                       why);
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
        return r->reply.kind == RESPONSE_UNKNOWN_NODE || (current_doc(r) && current_doc(r)->replicas == 0);
}

void scale_refuse(const struct gate_review *review, int32_t id_offset, int32_t broker,
                  const struct controller_result *r, struct gate_verdict *ret)
{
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
        for (int32_t i = -1; (i = scale_next_removed(review, i)) >= 0 && len + 24 < sizeof(ids);)
                len += (size_t)snprintf(ids + len, sizeof(ids) - len, "%s%" PRId64, len > 0 ? "," : "",
                                        (int64_t)i + id_offset);
        (void)snprintf(ret->message, sizeof(ret->message),
                       "broker %" PRId32 " still has %" PRId32 " replicas. Move them first, then retry: "
                       "kubectl -n %s exec %s-%" PRId32 " -c broker -- stepdown decommission %s",
                       broker, current_doc(r)->replicas, review->namespace, review->pod,
                       review->ordinals_before.first, ids);
}
