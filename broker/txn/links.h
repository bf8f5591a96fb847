/* One lasting connection to each broker, this one included. Responses keep their order, so requests that wait
 * for replication need a set of their own. All calls and callbacks are on one loop. */
#pragma once

#include "base/map.h"
#include "client/kclient.h"
#include "replica/metadata_cache.h"

struct txn_links {
        struct loop *loop;
        struct metadata_cache *metadata;
        const char *client_id;
        int64_t timeout_ms;
        struct map *by_id; /* starts as NULL */
};

/* As kclient_request(). Not from one of its callbacks. -ENOENT: the broker is not live. */
int txn_links_request(struct txn_links *l, int32_t broker_id, int16_t key, int16_t version, const void *body,
                      kclient_fn fn, void *userdata) must_check;
/* Fails the requests in flight with -ECANCELED before it returns. */
void txn_links_done(struct txn_links *l);
