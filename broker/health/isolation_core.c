#include "health/isolation_core.h"

#include <errno.h>

struct node {
        const struct health_member *member;
        int32_t broken; /* links to brokers that remain */
        bool remains, blamed;
};

static bool is_broken(const struct health_member *a, const struct health_member *b)
{
        return a != b && (health_peers_contain(&a->report.unreachable, b->id) ||
                          health_peers_contain(&b->report.unreachable, a->id));
}

static bool mentions(const struct health_member *a, const struct health_member *b)
{
        return health_peers_contain(&a->report.unreachable, b->id) ||
               health_peers_contain(&a->report.acknowledged, b->id);
}

/* On a tie, a broker that is already sick goes first, so that the blame does not move between brokers. */
static bool is_worse(const struct node *a, const struct node *b)
{
        bool a_sick = health_is_sick(a->member->report.status.state),
             b_sick = health_is_sick(b->member->report.status.state);

        if (a->broken != b->broken)
                return a->broken > b->broken;
        return a_sick != b_sick ? a_sick : a->member->id > b->member->id;
}

static bool blame_worst(struct node *nodes, size_t n)
{
        struct node *worst = NULL;

        for (size_t i = 0; i < n; i++)
                if (nodes[i].remains && nodes[i].broken > 0 && (!worst || is_worse(&nodes[i], worst)))
                        worst = &nodes[i];
        if (!worst)
                return false;
        worst->remains = false;
        worst->blamed = true;
        for (size_t i = 0; i < n; i++)
                nodes[i].broken -= is_broken(nodes[i].member, worst->member);
        return true;
}

/* A dead broker is unreachable too, until its session expires. Only one that has written about the link is
 * known to be alive, and able to take over. */
static bool is_confirmed(const struct health_member *a, const struct health_member *b)
{
        return is_broken(a, b) && mentions(a, b) && mentions(b, a);
}

static enum isolation verdict_on(const struct node *nodes, size_t n, const struct node *self)
{
        size_t remaining = 0, blamed = 0;
        bool from_remaining = false, from_blamed = false;

        for (size_t i = 0; i < n; i++) {
                bool cut_off = is_confirmed(self->member, nodes[i].member);

                remaining += nodes[i].remains;
                blamed += nodes[i].blamed;
                from_remaining |= cut_off && nodes[i].remains;
                from_blamed |= cut_off && nodes[i].blamed;
        }
        if (remaining < blamed)
                return from_remaining || from_blamed ? ISOLATION_SHARED : ISOLATION_NONE;
        return self->blamed && from_remaining ? ISOLATION_BLAMED : ISOLATION_NONE;
}

int isolation_judge(const struct health_member *members, size_t n, int32_t self)
{
        cleanup_with(freep) struct node *nodes = calloc(n + 1, sizeof(*nodes));

        if (!nodes)
                return -ENOMEM;
        /* A hung disk explains why its broker does not respond, so its links say nothing about the network.
         */
        for (size_t i = 0; i < n; i++)
                nodes[i] = (struct node){.member = &members[i],
                                         .remains = members[i].report.status.state != HEALTH_DISK_HUNG};
        for (size_t i = 0; i < n; i++)
                for (size_t k = 0; k < n; k++)
                        nodes[i].broken += nodes[k].remains && is_broken(&members[i], &members[k]);
        while (blame_worst(nodes, n))
                continue;
        for (size_t i = 0; i < n; i++)
                if (members[i].id == self)
                        return (int)verdict_on(nodes, n, &nodes[i]);
        return ISOLATION_NONE;
}
