#include "kube/peers_core.h"

#include <string.h>

#include "base/json_get.h"

bool cluster_node_is_leaving(const struct cluster_doc *c, int32_t node)
{
        return c->common.demotions && demotions_rank(c->common.demotions, node, 0) == RANK_LEAVING;
}

const struct doc_drain *cluster_holder(const struct cluster_doc *c, int32_t node)
{
        for (size_t i = 0; i < c->common.holders.n; i++)
                if (c->common.holders.items[i].broker == node)
                        return &c->common.holders.items[i];
        return NULL;
}

void peers_done(struct peers *p)
{
        json_decref(TAKE_PTR(p->nearby));
        json_decref(TAKE_PTR(p->uids));
        json_decref(TAKE_PTR(p->unschedulable));
        p->n_ready = 0;
}

static bool shares_node(const struct pod *own, const struct pod *other)
{
        return own->node[0] && strcmp(own->node, other->node) == 0 && strcmp(own->name, other->name) != 0;
}

int peers_add(struct peers *p, const struct pod *own, const json_t *items)
{
        int r = 0;

        p->nearby = p->nearby ?: json_array();
        p->uids = p->uids ?: json_object();
        p->unschedulable = p->unschedulable ?: json_array();
        for (size_t i = 0; i < json_array_size(items); i++) {
                struct pod other;

                if (pod_parse(json_array_get(items, i), &other) < 0)
                        continue;
                if (other.running && (other.terminating || shares_node(own, &other)))
                        r |= json_array_append(p->nearby, json_array_get(items, i));
                if (!other.terminating)
                        r |= json_object_set_new(p->uids, other.name, json_string(other.uid));
                if (other.unschedulable)
                        r |= json_array_append(p->unschedulable, json_array_get(items, i));
                p->n_ready += other.may_serve;
        }
        return r < 0 ? -ENOMEM : 0;
}

const char *peers_find_unannounced_stop(const struct peers *peers, const struct id_rules *rules,
                                        const struct cluster_doc *c)
{
        for (size_t i = 0; i < json_array_size(peers->nearby); i++) {
                struct mapping m;
                struct pod p;

                if (pod_parse(json_array_get(peers->nearby, i), &p) < 0 || !p.terminating)
                        continue;
                pod_map(&p, rules, c, &m);
                if (m.result == MAPPING_ONLINE && !cluster_holder(c, m.node) &&
                    !cluster_node_is_leaving(c, m.node))
                        return p.name;
                /* These may be any node. Unready pods without an ID are left out, because one whose
                 * Kubernetes node has failed terminates indefinitely. */
                if (m.result == MAPPING_CONFLICT ||
                    (p.may_serve && (m.result == MAPPING_NONE || m.result == MAPPING_STRANGER)))
                        return p.name;
        }
        return NULL;
}

bool peers_grant_is_unused(const struct peers *peers, const struct doc_drain *holder)
{
        struct pod_ref granted;

        /* In any later state the node has stopped, if only by a crash, and must come back first. */
        return strcmp(holder->state, "draining") == 0 && pod_of_drain(holder->id ?: "", &granted) &&
               json_has_text(peers->uids, granted.name, granted.uid);
}

/* Whether @item replaces the pod that got @holder's grant, which it then describes in *@ret. */
static bool succeeds_holder(const json_t *item, const struct id_rules *rules, const struct doc_drain *holder,
                            struct pod_ref *ret)
{
        static const struct cluster_doc no_nodes;
        struct mapping m;
        struct pod p;

        if (!pod_of_drain(holder->id ?: "", ret) || pod_parse(item, &p) < 0)
                return false;
        pod_map(&p, rules, &no_nodes, &m);
        /* An operator may give each replacement a new name, so the name counts only without an ID. */
        return m.node >= 0 ? m.node == holder->broker : strcmp(p.name, ret->name) == 0;
}

bool peers_holder_is_stranded(const struct peers *peers, const struct pod *own, const struct id_rules *rules,
                              const struct doc_drain *holder)
{
        struct pod_ref granted;

        for (size_t i = 0; i < json_array_size(peers->unschedulable); i++)
                if (succeeds_holder(json_array_get(peers->unschedulable, i), rules, holder, &granted))
                        return pod_shares_node(own, &granted);
        return false;
}

const char *peers_find_neighbour(const struct peers *peers)
{
        for (size_t i = 0; i < json_array_size(peers->nearby); i++) {
                struct pod p;

                if (pod_parse(json_array_get(peers->nearby, i), &p) == 0 && !p.terminating)
                        return p.name;
        }
        return NULL;
}

const char *peers_find_broker_beside(const struct peers *peers, const struct id_rules *rules,
                                     const struct cluster_doc *c)
{
        for (size_t i = 0; i < json_array_size(peers->nearby); i++) {
                struct mapping m;
                struct pod p;

                if (pod_parse(json_array_get(peers->nearby, i), &p) < 0 || p.terminating)
                        continue;
                pod_map(&p, rules, c, &m);
                if (m.result == MAPPING_ONLINE && m.member->roles && strstr(m.member->roles, "broker"))
                        return p.name;
        }
        return NULL;
}

void peers_add_neighbours(const struct peers *peers, const struct pod *own, const struct id_rules *rules,
                          const struct cluster_doc *c, struct host_stop *host)
{
        for (size_t i = 0; i < json_array_size(peers->nearby); i++) {
                struct mapping m;
                struct pod other;

                if (pod_parse(json_array_get(peers->nearby, i), &other) < 0 || !shares_node(own, &other))
                        continue;
                pod_map(&other, rules, c, &m);
                if (m.result == MAPPING_ONLINE)
                        (void)host_stop_add_neighbour(host, m.node); /* each has its own check too */
        }
}
