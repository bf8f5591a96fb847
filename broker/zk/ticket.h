/* What another process needs to end a ZooKeeper session.
 *
 *   {"session":72057594037927937,"password":[16 bytes],"timeout_ms":6000,"servers":"10.0.0.1:2181,::1:2181"}
 *
 * Brokers and sidecars of different releases exchange it, so a reader ignores unknown members. Any thread. */
#pragma once

#include <jansson.h>
#include <netdb.h>

#include "base/util.h"

#define TICKET_TEXT_MAX 4096 /* of a document that holds a ticket */

struct zk;

struct ticket {
        int64_t session; /* 0: there is none */
        uint8_t password[16];
        int32_t timeout_ms;
        bool uses_digest;   /* the servers may require that scheme */
        char servers[1024]; /* numeric addresses, first the one that the session last used */
};

/* Of the current session of @z. -ENOTCONN. */
int zk_ticket(struct zk *z, struct ticket *ret) must_check;

json_t *ticket_to_json(const struct ticket *t); /* NULL: out of memory */
/* @o may be NULL. -EBADMSG. */
int ticket_from_json(const json_t *o, struct ticket *ret) must_check;
/* The server at @index, for freeaddrinfo(). Never blocks. -ENOENT past the last one, -EBADMSG. */
int ticket_server(const struct ticket *t, int index, struct addrinfo **ret) must_check;
