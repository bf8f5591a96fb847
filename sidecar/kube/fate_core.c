#include "kube/fate_core.h"

#include <stdio.h>
#include <string.h>

#include "base/json_get.h"
#include "kube/pod_core.h"

static const json_t *metadata_of(const struct fate_object *o)
{
        return json_object_get(o->json, "metadata");
}

/* `kubectl delete --cascade=orphan` leaves the pods running, as in the procedure for larger volumes. */
static bool orphans_its_pods(const struct fate_object *set)
{
        const json_t *finalizers = json_object_get(metadata_of(set), "finalizers");

        for (size_t i = 0; i < json_array_size(finalizers); i++)
                if (strcmp(json_string_value(json_array_get(finalizers, i)) ?: "", "orphan") == 0)
                        return true;
        return false;
}

bool fate_set_ends(const struct fate_facts *f)
{
        struct pod pod;

        /* A namespace may lose its pods before its StatefulSet, but cannot get new ones. */
        if (json_get_text(metadata_of(&f->namespace), "deletionTimestamp")[0])
                return true;
        if (f->set.json)
                return statefulset_is_removed(f->set.json) && !orphans_its_pods(&f->set);
        /* The garbage collector deletes every pod whose owner is gone. */
        return f->set.status == 404 && pod_parse(f->pod.json, &pod) == 0 && pod.statefulset[0];
}

/* Whether @host is SET-N.SERVICE.NAMESPACE.svc, with or without the cluster's domain. */
static bool is_sibling(const struct pod *pod, const char *host)
{
        size_t set_len = strlen(pod->statefulset);
        char suffix[600];

        if (set_len == 0 || strncmp(host, pod->statefulset, set_len) != 0 || host[set_len] != '-')
                return false;
        host += set_len + 1;
        host += strspn(host, "0123456789");
        (void)snprintf(suffix, sizeof(suffix), ".%.253s.%.253s.svc", pod->subdomain, pod->namespace);
        return strncmp(host, suffix, strlen(suffix)) == 0;
}

static bool set_is_whole_cluster(const struct fate_facts *f)
{
        struct pod pod;

        if (!f->cluster || f->cluster->common.freshness != DOC_CURRENT || pod_parse(f->pod.json, &pod) < 0)
                return false;
        for (size_t i = 0; i < f->cluster->brokers.n; i++)
                if (!is_sibling(&pod, f->cluster->brokers.items[i].host))
                        return false;
        return true;
}

enum pod_fate fate_judge(const struct fate_facts *f)
{
        /* Brokers outside the StatefulSet, as in a migration, must take over its leaders. */
        if (fate_set_ends(f))
                return set_is_whole_cluster(f) ? FATE_CLUSTER_ENDS : FATE_MAY_END;
        if (f->set.json && ordinals_contain(statefulset_ordinals(f->set.json), f->ordinal))
                return FATE_RETURNS;
        /* This includes a 401 or 403, which an API server also returns just after its start. */
        return FATE_UNKNOWN;
}
