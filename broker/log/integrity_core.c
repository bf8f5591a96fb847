/* Log integrity across restarts; see the header. Pure. */
#include "log/integrity_core.h"

#include <assert.h>
#include <string.h>

void epoch_history_add(struct epoch_history *h, int64_t broker_epoch)
{
        if (h->n < EPOCH_HISTORY_MAX)
                h->n++;
        memmove(h->epochs + 1, h->epochs, (size_t)(h->n - 1) * sizeof(h->epochs[0]));
        h->epochs[0] = broker_epoch;
}

bool epoch_history_has(const struct epoch_history *h, int64_t broker_epoch)
{
        for (int i = 0; i < h->n; i++)
                if (h->epochs[i] == broker_epoch)
                        return true;
        return false;
}

bool epoch_history_skips(const struct epoch_history *h, int64_t broker_epoch)
{
        return h->n > 0 && h->epochs[h->n - 1] < broker_epoch && !epoch_history_has(h, broker_epoch);
}

void log_continuity_extend(struct log_continuity *c)
{
        if (c->epochs < EPOCH_HISTORY_MAX)
                c->epochs++;
        else
                c->damaged = false; /* the damage can no longer be dated */
}

enum log_integrity log_integrity_since(const struct epoch_history *h, const struct log_continuity *c,
                                       int64_t in_sync_epoch)
{
        assert(c->epochs <= h->n);
        if (in_sync_epoch <= 0)
                return LOG_UNVERIFIED;
        for (int i = 0; i < h->n; i++) {
                if (h->epochs[i] == in_sync_epoch && i < c->epochs)
                        return LOG_INTACT;
                if (h->epochs[i] == in_sync_epoch)
                        break;
                if (h->epochs[i] < in_sync_epoch)
                        return LOG_DAMAGED; /* the broker ran in between, but not on these files */
        }
        return c->damaged ? LOG_DAMAGED : LOG_UNVERIFIED;
}
