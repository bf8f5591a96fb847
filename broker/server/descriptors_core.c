#include "server/descriptors_core.h"

#include "base/util.h"

#define LIMIT_MAX  (INT64_C(1) << 30) /* Linux allows no more */
#define PER_THREAD 2                  /* its epoll and wake-up descriptors */

static int32_t between(int64_t value, int64_t least, int64_t most)
{
        return (int32_t)MIN(MAX(value, least), most);
}

struct descriptor_shares descriptors_divide(const struct descriptor_demand *d)
{
        int64_t limit = MIN(d->limit, LIMIT_MAX);
        struct descriptor_shares s = {
                .internal = between(limit / 8, 64, 1024) + PER_THREAD * d->network_threads,
                .admin = between(limit / 8, 8, 256),
                .brokers = between(limit / 16, 8, 256),
                .handshakes = d->tls ? between(limit / 8, 8, 2048) : 0,
                .logs_min = between(limit / 4, 16, LIMIT_MAX),
                .logs_max = between(limit / 2, 16, LIMIT_MAX),
        };

        s.shared = (int32_t)(limit - s.internal - s.admin - s.brokers - s.handshakes);
        s.clients = between(s.shared - s.logs_min, 1, d->max_connections);
        return s;
}

int32_t descriptors_for_logs(const struct descriptor_shares *s, int32_t connections)
{
        return between(s->shared - MIN(connections, s->clients), s->logs_min, s->logs_max);
}

int64_t descriptors_needed(const struct descriptor_demand *d)
{
        struct descriptor_demand more = *d;

        more.limit = 256;
        while (more.limit < LIMIT_MAX && descriptors_divide(&more).clients < d->max_connections)
                more.limit *= 2;
        return more.limit;
}
