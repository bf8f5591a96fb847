#include "kube/pod_exit_core.h"

#include <string.h>

bool member_is_voter(const struct doc_member *m)
{
        return m && m->roles && strstr(m->roles, "controller");
}

bool member_only_votes(const struct doc_member *m)
{
        return m && m->roles && strcmp(m->roles, "controller") == 0;
}

size_t cluster_count_possible_voters(const struct cluster_doc *c)
{
        size_t n = c->down.n;

        for (size_t i = 0; i < c->brokers.n; i++)
                n += member_is_voter(&c->brokers.items[i]);
        return n;
}

static bool has_voted(const struct cluster_doc *layout, int32_t node)
{
        for (size_t i = 0; layout && i < layout->brokers.n; i++)
                if (layout->brokers.items[i].id == node)
                        return member_is_voter(&layout->brokers.items[i]);
        return false;
}

/* Whether the voters that respond would have elected a controller together with @node, if it worked. */
static bool would_complete_quorum(int32_t node, const struct cluster_doc *c, const struct cluster_doc *layout)
{
        size_t responding = 0;

        if (!has_voted(layout, node))
                return false;
        for (size_t i = 0; i < c->brokers.n; i++)
                responding += !c->brokers.items[i].unresponsive && has_voted(layout, c->brokers.items[i].id);
        return responding + 1 > cluster_count_possible_voters(layout) / 2;
}

struct exit_observation pod_exit_without_controller(const struct mapping *m, const struct cluster_doc *c,
                                                    const struct cluster_doc *layout)
{
        if (m->result == MAPPING_ONLINE && m->member->unresponsive)
                return (struct exit_observation){.exit = EXIT_HUNG,
                                                 .has_witness = would_complete_quorum(m->node, c, layout)};
        /* That broker's report shows that a broker is fenced. It says nothing about a dedicated controller,
         * because brokers that cannot reach a working quorum report the same. */
        if (m->result == MAPPING_OFFLINE || m->result == MAPPING_STRANGER)
                return (struct exit_observation){.exit = EXIT_OUTSIDE_CLUSTER,
                                                 .has_witness = m->result == MAPPING_OFFLINE};
        /* A broker that responds still serves the partitions that it leads, and a pod without an ID may be
         * such a broker. */
        return (struct exit_observation){0};
}

struct exit_observation pod_exit_without_response(enum contact contact, const struct pod *pod,
                                                  const struct peers *peers, const struct id_rules *rules,
                                                  const struct cluster_doc *layout)
{
        struct mapping m = {.result = MAPPING_NONE};

        /* A broker that rejects the gate's login or protocol may be serving its clients. */
        if (contact_is_reaction(contact))
                return (struct exit_observation){0};
        if (layout)
                pod_map(pod, rules, layout, &m);
        /* The kubelets confirm that this controller has neither a broker nor another voter left. */
        if (m.result == MAPPING_ONLINE && member_only_votes(m.member) && peers->n_ready == 1)
                return (struct exit_observation){.exit = EXIT_OUTSIDE_CLUSTER, .has_witness = true};
        /* A mesh proxy accepts the connection even if a network policy drops what follows. */
        return (struct exit_observation){.exit = contact_is_silence(contact) ? EXIT_HUNG : EXIT_NONE};
}
