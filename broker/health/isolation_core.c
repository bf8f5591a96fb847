#include "health/isolation_core.h"

#include <errno.h>

struct cluster {
        const struct health_member *members;
        size_t n;
        bool *is_isolated; /* by index */
};

/* A hung disk explains why its broker does not respond, so its links say nothing about the network. */
static bool takes_part(const struct health_member *m)
{
        return m->report.status.state != HEALTH_DISK_HUNG;
}

static bool misses(const struct health_member *a, const struct health_member *b)
{
        return health_peers_contain(&a->report.unreachable, b->id);
}

/* A dead broker is unreachable too, until its session expires. Only one that has written about the link is
 * known to be alive. */
static bool is_broken(const struct health_member *a, const struct health_member *b)
{
        return a != b && takes_part(a) && takes_part(b) && (misses(a, b) || misses(b, a)) &&
               health_report_mentions(&a->report, b->id) && health_report_mentions(&b->report, a->id);
}

static bool reaches_minority(const struct cluster *c, size_t self)
{
        size_t all = 0, lost = 0;

        for (size_t i = 0; i < c->n; i++) {
                all += takes_part(&c->members[i]);
                lost += is_broken(&c->members[self], &c->members[i]);
        }
        return 2 * lost > all;
}

/* Whether it is cut off from a broker that is not isolated. */
static bool has_broken_link(const struct cluster *c, size_t self)
{
        for (size_t i = 0; i < c->n; i++)
                if (!c->is_isolated[i] && is_broken(&c->members[self], &c->members[i]))
                        return true;
        return false;
}

/* Whether it reaches a broker that could be the controller and has no broken link. */
static bool is_bypassed(const struct cluster *c, size_t self)
{
        for (size_t i = 0; i < c->n; i++) {
                const struct health_member *m = &c->members[i];

                if (m->report.status.state < HEALTH_DISK_FAILED && !c->is_isolated[i] &&
                    !misses(&c->members[self], m) && !has_broken_link(c, i))
                        return true;
        }
        return false;
}

static enum isolation verdict_on(const struct cluster *c, size_t self)
{
        size_t all = 0, isolated = 0;

        for (size_t i = 0; i < c->n; i++) {
                all += takes_part(&c->members[i]);
                isolated += c->is_isolated[i];
        }
        /* If most brokers stepped down, the rest could not keep min.insync.replicas either. */
        if (c->is_isolated[self])
                return 2 * isolated > all ? ISOLATION_SHARED : ISOLATION_BLAMED;
        if (!has_broken_link(c, self))
                return ISOLATION_NONE;
        return is_bypassed(c, self) ? ISOLATION_BYPASSED : ISOLATION_SPLIT;
}

int isolation_judge(const struct health_member *members, size_t n, int32_t self)
{
        cleanup_with(freep) bool *is_isolated = calloc(n + 1, sizeof(*is_isolated));
        const struct cluster c = {members, n, is_isolated};

        if (!is_isolated)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++)
                is_isolated[i] = reaches_minority(&c, i);
        for (size_t i = 0; i < n; i++)
                if (members[i].id == self)
                        return (int)verdict_on(&c, i);
        return ISOLATION_NONE;
}
