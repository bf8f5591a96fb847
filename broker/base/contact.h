/* What the end of a request says about the server. The Kafka pool and the HTTP client set it where a call
 * ends, so that no other code reads liveness from an errno. Any thread. */
#pragma once

#include <stdbool.h>

/* Of several addresses, the greatest value describes them together. */
enum contact {
        CONTACT_UNKNOWN,       /* there was no request, or its failure is the client's own */
        CONTACT_REFUSED,       /* nothing listens at the address */
        CONTACT_NO_ROUTE,      /* the kernel reports that the host is unreachable */
        CONTACT_NO_REPLY,      /* the name is unknown, or the attempt to connect has timed out */
        CONTACT_HANGS,         /* the server or a proxy accepted the connection, but no response followed */
        CONTACT_RESET,         /* it closed the connection, or the handshake or the response was invalid */
        CONTACT_EXPIRED,       /* it presented a certificate that has expired */
        CONTACT_REJECTS_LOGIN, /* it rejected the client's credentials */
        CONTACT_RESPONDS,
};

/* A frozen server, a connection limit and a firewall all look like this. */
static inline bool contact_is_silence(enum contact c)
{
        return c == CONTACT_NO_ROUTE || c == CONTACT_NO_REPLY || c == CONTACT_HANGS;
}

/* Whether a running program has reacted, so that it may well serve other clients. */
static inline bool contact_is_reaction(enum contact c)
{
        return c >= CONTACT_RESET;
}

/* Whether the request may have met a server's exit. Such a failure is immediate, unlike a timeout. */
static inline bool contact_is_lost(enum contact c)
{
        return c == CONTACT_REFUSED || c == CONTACT_RESET;
}
