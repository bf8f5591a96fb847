#include "cli/roll/pod_trial_core.h"

#include <math.h>
#include <stdio.h>

#include "base/json_get.h"
#include "base/util.h"

#define ROUNDING 1e-6 /* well below the smallest quantity, 1m */

static json_t *member(const json_t *o, const char *outer, const char *inner)
{
        return json_object_get(json_object_get(o, outer), inner);
}

/* As in the StatefulSet controller, a claim replaces a volume of the same name. */
static json_t *volumes_of(const json_t *claims, const json_t *spec, const char *pod)
{
        json_t *volumes = json_copy(json_object_get(spec, "volumes")) ?: json_array();

        for (size_t i = 0; i < json_array_size(claims); i++) {
                const char *name =
                        json_string_value(member(json_array_get(claims, i), "metadata", "name")) ?: "";

                for (size_t k = 0; k < json_array_size(volumes); k++)
                        if (json_has_text(json_array_get(volumes, k), "name", name))
                                (void)json_array_remove(volumes, k);
                (void)json_array_append_new(volumes,
                                            json_pack("{s:s, s:{s:s++}}", "name", name,
                                                      "persistentVolumeClaim", "claimName", name, "-", pod));
        }
        return volumes;
}

json_t *pod_trial_build(const json_t *statefulset, const json_t *old)
{
        json_auto_t *pod = json_deep_copy(member(statefulset, "spec", "template"));
        json_t *meta = json_object_get(pod, "metadata"), *spec = json_object_get(pod, "spec");
        json_t *owners = json_deep_copy(member(old, "metadata", "ownerReferences"));
        const char *name = json_get_text(json_object_get(old, "metadata"), "name");
        const json_t *claims = member(statefulset, "spec", "volumeClaimTemplates");

        /* Policies ask for an owner, but blocking its deletion takes a further right. */
        (void)json_object_del(json_array_get(owners, 0), "blockOwnerDeletion");
        if (json_object_update_new(meta, json_pack("{s:s, s:o*}", "name", name, "ownerReferences", owners)) <
                    0 ||
            json_object_set_new(spec, "volumes", volumes_of(claims, spec, name)) < 0)
                return NULL;
        return TAKE_PTR(pod);
}

/* Reads a quantity such as 500m or 2Gi from the start of @text. */
static double quantity(const char *text)
{
        static const char prefixes[] = "KMGTPE";
        char *unit;
        double value = strtod(text, &unit);
        const char *prefix = *unit ? strchr(prefixes, *unit == 'k' ? 'K' : *unit) : NULL;

        for (const char *p = prefixes; prefix && p <= prefix; p++)
                value *= unit[1] == 'i' ? 1024 : 1000;
        return *unit == 'm' ? value / 1000 : value;
}

/* @resource is as in a quota: limits.cpu, requests.cpu, or only cpu for the latter. */
static double container_usage(const json_t *container, const char *resource)
{
        const char *kind = strncmp(resource, "limits.", strlen("limits.")) == 0 ? "limits" : "requests";
        const char *dot = strchr(resource, '.');

        return quantity(json_get_text(member(container, "resources", kind), dot ? dot + 1 : resource));
}

/* Sidecars keep running beside the later containers, and other init containers run one at a time. */
static double pod_usage(const json_t *pod, const char *resource)
{
        const json_t *inits = member(pod, "spec", "initContainers"),
                     *mains = member(pod, "spec", "containers");
        double running = 0, peak = 0;

        if (strcmp(resource, "pods") == 0 || strcmp(resource, "count/pods") == 0)
                return 1;
        for (size_t i = 0; i < json_array_size(inits); i++) {
                const double total = running + container_usage(json_array_get(inits, i), resource);

                peak = MAX(peak, total);
                if (json_has_text(json_array_get(inits, i), "restartPolicy", "Always"))
                        running = total;
        }
        for (size_t i = 0; i < json_array_size(mains); i++)
                running += container_usage(json_array_get(mains, i), resource);
        return MAX(peak, running);
}

/* Takes the next RESOURCE=QUANTITY from *@list, which starts at the separator before it. NAN at its end. */
static double next_amount(const char **list, char resource[128])
{
        char amount[32];
        int len = 0;

        if (!*list || sscanf(*list, "%*[, ]%127[^=: ]=%31[^, ]%n", resource, amount, &len) != 2)
                return NAN;
        *list += len;
        return quantity(amount);
}

static const char *text_after(const char *text, const char *label)
{
        const char *at = strstr(text, label);

        return at ? at + strlen(label) : NULL;
}

/* The message lists the exceeded resources three times, in the same order:
 * "exceeded quota: team, requested: cpu=2,pods=1, used: cpu=3,pods=4, limited: cpu=4,pods=4". */
static enum trial_result judge_quota(const char *message, const json_t *old)
{
        const char *requested = text_after(message, " requested:"), *used = text_after(message, " used:");
        const char *limited = text_after(message, " limited:");
        enum trial_result result = TRIAL_UNKNOWN;
        char resource[128] = "";

        /* The containers alone do not show what such a pod frees. */
        if (member(old, "spec", "overhead") || member(old, "spec", "resources"))
                return TRIAL_UNKNOWN;
        for (;;) {
                const double excess = next_amount(&requested, resource) + next_amount(&used, resource) -
                                      next_amount(&limited, resource);

                if (isnan(excess))
                        return result;
                if (excess > pod_usage(old, resource) + ROUNDING)
                        return TRIAL_REFUSED;
                result = TRIAL_ADMITTED;
        }
}

enum trial_result pod_trial_judge(int status, const char *message, const json_t *old)
{
        /* Neither obstacle applies to the StatefulSet's own request. */
        const bool concerns_trial =
                strstr(message, "cannot create resource") || strstr(message, "does not support dry run");

        /* The old pod has the name, which the API server notices only after every admission check. */
        if (status == 201 || status == 409)
                return TRIAL_ADMITTED;
        if (status == 403 && strstr(message, "exceeded quota:"))
                return judge_quota(message, old);
        /* A mandatory webhook that is down rejects every pod. */
        if (status == 500 && strstr(message, "failed calling webhook"))
                return TRIAL_REFUSED;
        return (status == 400 || status == 403 || status == 422) && !concerns_trial ? TRIAL_REFUSED
                                                                                    : TRIAL_UNKNOWN;
}
