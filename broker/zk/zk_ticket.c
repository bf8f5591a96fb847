/* Takes a ticket from the client library. ticket.c is separate because the sidecar does not link that. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "zk/ticket.h"
#include "zk/zk_auth.h"
#include "zk/zk_internal.h"

static int take_ticket(const struct zk *z, struct ticket *ret)
{
        char host[NI_MAXHOST], port[NI_MAXSERV];
        struct sockaddr_storage peer;
        socklen_t len = sizeof(peer);
        const clientid_t *id;

        if (z->state != ZKS_CONNECTED ||
            !zookeeper_get_connected_host(z->h->zh, (struct sockaddr *)&peer, &len) ||
            getnameinfo((struct sockaddr *)&peer, len, host, sizeof(host), port, sizeof(port),
                        NI_NUMERICHOST | NI_NUMERICSERV) != 0)
                return -ENOTCONN;
        id = zoo_client_id(z->h->zh);
        *ret = (struct ticket){.session = id->client_id,
                               .timeout_ms = (int32_t)zk_negotiated_timeout_ms(z),
                               .uses_digest = zk_auth_digest()[0] != '\0'};
        memcpy(ret->password, id->passwd, sizeof(ret->password));
        /* z->addresses changes only while there is no connection. A truncated entry could name another port.
         */
        if (snprintf(ret->servers, sizeof(ret->servers), "%s:%s,%s", host, port, z->addresses) >=
            (int)sizeof(ret->servers))
                *strrchr(ret->servers, ',') = '\0';
        return 0;
}

int zk_ticket(struct zk *z, struct ticket *ret)
{
        int r;

        (void)pthread_mutex_lock(&z->lock);
        r = take_ticket(z, ret);
        zk_unlock(z);
        return r;
}
