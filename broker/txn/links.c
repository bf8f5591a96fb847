#include "txn/links.h"

#include <errno.h>

#define MAX_INFLIGHT     64
#define RECONNECT_MAX_MS 200 /* a restarted broker may lead again within a second */

struct link {
        struct kclient *client;
        struct metadata_broker broker;
};

static void link_free(struct link *link)
{
        if (link)
                kclient_free(link->client);
        free(link);
}

static int link_new(struct txn_links *l, const struct metadata_broker *b, struct link **ret)
{
        const struct kclient_options o = {.client_id = l->client_id,
                                          .max_inflight = MAX_INFLIGHT,
                                          .reconnect_backoff_max_ms = RECONNECT_MAX_MS,
                                          .fail_fast = true};
        struct link *link = calloc(1, sizeof(*link));
        int r = link ? kclient_new(l->loop, b->host, (uint16_t)b->port, &o, &link->client) : -ENOMEM;

        if (r == 0)
                r = map_put_int(l->by_id, b->id, link);
        if (r < 0) {
                link_free(link);
                return r;
        }
        link->broker = *b;
        *ret = link;
        return 0;
}

int txn_links_request(struct txn_links *l, int32_t broker_id, int16_t key, int16_t version, const void *body,
                      kclient_fn fn, void *userdata)
{
        struct metadata_broker b;
        struct link *link;
        int r = 0;

        if (!metadata_cache_broker(l->metadata, broker_id, &b))
                return -ENOENT;
        if (!l->by_id)
                l->by_id = map_new();
        if (!l->by_id)
                return -ENOMEM;
        link = map_get_int(l->by_id, broker_id);
        if (!link || link->broker.port != b.port || strcmp(link->broker.host, b.host) != 0) {
                link_free(map_remove_int(l->by_id, broker_id));
                r = link_new(l, &b, &link);
        }
        return r < 0 ? r
                     : kclient_request(link->client, wire_api_find(key), version, body, l->timeout_ms, fn,
                                       userdata);
}

void txn_links_done(struct txn_links *l)
{
        map_for_each (struct link, link, l->by_id)
                link_free(link);
        l->by_id = map_free(l->by_id);
}
