#include "server/peers.h"

#include <errno.h>

#include "api/api.h"

#define TIMEOUT_MS 5000

int peers_request(struct peers *p, int32_t broker_id, int16_t key, int16_t version, const void *body,
                  kclient_fn fn, void *userdata)
{
        cleanup_with(kclient_freep) struct kclient *client = NULL;
        struct metadata_broker b;
        int r;

        if (!metadata_cache_broker(p->metadata, broker_id, &b))
                return -ENOENT;
        r = kclient_new(p->loop, b.host, (uint16_t)b.port,
                        &(struct kclient_options){.client_id = API_FORWARD_CLIENT_ID}, &client);
        if (r == 0)
                r = buf_append(&p->clients, &client, sizeof(client));
        return r < 0 ? r
                     : kclient_request(TAKE_PTR(client), wire_api_find(key), version, body, TIMEOUT_MS, fn,
                                       userdata);
}

void peers_close(struct peers *p)
{
        cleanup_with(buf_donep) struct buf clients = buf_take(&p->clients);

        for (size_t i = 0; i < clients.len / sizeof(struct kclient *); i++)
                kclient_free(((struct kclient **)clients.data)[i]);
}
