/* Makes every read current.
 *
 * A ZooKeeper server responds to reads from its own copy, which can lag behind what another broker has
 * already written and announced. A read is therefore sent behind a sync that began after its submission,
 * which the server completes first. One sync covers all reads that are waiting, so any number of them cost
 * two, or one with zk_burst.h. */
#include "zk/zk_burst.h"
#include "zk/zk_internal.h"

bool zk_needs_barrier(const struct zk_req *q)
{
        bool is_read = q->kind == REQ_GET || q->kind == REQ_EXISTS || q->kind == REQ_CHILDREN;

        return is_read && q->serial > q->z->synced;
}

struct zk_req *zk_barrier_new(const struct zk_req *read)
{
        struct zk *z = read->z;
        struct zk_req *q = zk_req_new(z, NULL, REQ_SYNC, 0, NULL, NULL);

        if (!q)
                return NULL;
        q->path = "/";
        q->serial = z->submitted;
        q->deadline_ms = read->deadline_ms;
        z->refs++;
        return q;
}

void zk_burst_begin(struct zk *z)
{
        (void)pthread_mutex_lock(&z->lock);
        z->n_bursts++;
        zk_unlock(z);
}

void zk_burst_end(struct zk *z)
{
        (void)pthread_mutex_lock(&z->lock);
        z->n_bursts--;
        zk_pump(z);
        zk_unlock(z);
}
