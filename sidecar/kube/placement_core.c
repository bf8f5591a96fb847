#include "kube/placement_core.h"

#include <inttypes.h>
#include <string.h>

#include "base/json_get.h"

#define ABSENCE_MS   INT64_C(604800000) /* a week, so that a cluster at 0 replicas is remembered */
#define REMOVAL_MS   INT64_C(600000)    /* far longer than the replacement of a pod takes */
#define IDENTITY_MAX 256

/* An operator may give each replacement a new name, so the name counts only without an ID.
 * Returns whether it has one. */
static bool identify(const struct pod *pod, const struct id_rules *rules, char out[IDENTITY_MAX])
{
        static const struct cluster_doc no_nodes;
        struct mapping m;

        pod_map(pod, rules, &no_nodes, &m);
        if (m.node >= 0)
                (void)snprintf(out, IDENTITY_MAX, "#%" PRId32, m.node);
        else
                (void)snprintf(out, IDENTITY_MAX, "%s", pod->name);
        return m.node >= 0;
}

/* Whether @pod may belong to a scale-up, so that Kafka loses nothing while it is unready. */
static bool may_be_added(const struct placements *p, const struct pod *pod, bool has_id, const json_t *known,
                         int64_t now_ms)
{
        if (pod->may_serve)
                return false;
        if (known)
                return json_get_flag(known, "is_new") ||
                       now_ms - json_get_int(known, "seen_ms", 0) >= REMOVAL_MS;
        /* A new replica cannot tell what a pending pod replaces, and unknown is no evidence. */
        return !pod->started || (has_id && p->is_complete);
}

static void note_pod(struct placements *p, const struct pod *pod, const struct id_rules *rules,
                     int64_t now_ms)
{
        json_int_t created_ms = pod->created_ms;
        const char *node = pod->node;
        char identity[IDENTITY_MAX];
        bool has_id = identify(pod, rules, identity);
        const json_t *known = json_object_get(p->by_identity, identity);
        bool is_new = may_be_added(p, pod, has_id, known, now_ms);

        /* A pod that has failed, or that terminates on a lost node, can outlast its replacements. */
        if (!node[0] || created_ms < json_get_int(known, "created_ms", 0)) {
                node = json_get_text(known, "node");
                created_ms = json_get_int(known, "created_ms", 0);
        }
        if (json_object_set_new(p->by_identity, identity,
                                json_pack("{s:s, s:I, s:I, s:b}", "node", node, "created_ms", created_ms,
                                          "seen_ms", (json_int_t)now_ms, "is_new", is_new)) < 0)
                (void)json_object_del(p->by_identity, identity);
}

void placements_done(struct placements *p)
{
        json_decref(TAKE_PTR(p->by_identity));
        p->is_complete = false;
}

void placements_note(struct placements *p, const json_t *items, const struct id_rules *rules, int64_t now_ms)
{
        p->by_identity = p->by_identity ?: json_object();
        for (size_t i = 0; i < json_array_size(items); i++) {
                struct pod pod;

                if (pod_parse(json_array_get(items, i), &pod) == 0)
                        note_pod(p, &pod, rules, now_ms);
        }
}

void placements_expire(struct placements *p, int64_t now_ms)
{
        for (void *it = json_object_iter(p->by_identity), *next; it; it = next) {
                next = json_object_iter_next(p->by_identity, it);
                if (now_ms - json_get_int(json_object_iter_value(it), "seen_ms", 0) >= ABSENCE_MS)
                        (void)json_object_del(p->by_identity, json_object_iter_key(it));
        }
}

bool placements_was_on(const struct placements *p, const struct pod *pod, const struct id_rules *rules,
                       const char *node)
{
        char identity[IDENTITY_MAX];

        (void)identify(pod, rules, identity);
        return p && node[0] && json_has_text(json_object_get(p->by_identity, identity), "node", node);
}

int placements_count_surplus(const struct placements *p, const json_t *items, const struct id_rules *rules)
{
        int n = 0;

        for (size_t i = 0; i < json_array_size(items); i++) {
                char identity[IDENTITY_MAX];
                const json_t *known;
                struct pod pod;

                if (pod_parse(json_array_get(items, i), &pod) < 0 || pod.may_serve)
                        continue;
                (void)identify(&pod, rules, identity);
                known = json_object_get(p->by_identity, identity);
                n += json_get_flag(known, "is_new") || pod.created_ms < json_get_int(known, "created_ms", 0);
        }
        return n;
}
