/* One round of requests to live brokers, each on a new connection. All calls and callbacks are on one loop.
 */
#pragma once

#include "client/kclient.h"
#include "replica/metadata_cache.h"

struct peers {
        struct loop *loop;
        struct metadata_cache *metadata;
        struct buf clients; /* of struct kclient * */
};

/* As kclient_request(), with a timeout of five seconds. -ENOENT: the broker is not live. */
int peers_request(struct peers *p, int32_t broker_id, int16_t key, int16_t version, const void *body,
                  kclient_fn fn, void *userdata) must_check;
/* Closes the connections and cancels their requests. Not from a callback. @p can be used again. */
void peers_close(struct peers *p);
