#include <errno.h>
#include <string.h>

#include "client/kclient.h"
#include "client/resolve.h"

/* What a look-up that found nothing leaves is no word about routes. */
const char *kclient_explain(const char *host, uint16_t port, int r)
{
        struct addrinfo *literal = NULL;

        if (r == -EKEYREJECTED)
                return kclient_login_error();
        if (r == -ECONNRESET)
                return "the broker closed the connection; if it requires TLS, a client certificate or SASL, "
                       "set them in client.properties (--command-config)";
        if (r == -EBADMSG)
                return "the response is not Kafka's protocol; if the listener uses TLS, set "
                       "security.protocol in client.properties (--command-config)";
        if (r != -EHOSTUNREACH)
                return strerror(-r);
        if (resolve_literal(host, port, &literal) < 0)
                return "unknown host, or no route to it";
        freeaddrinfo(literal);
        return strerror(-r);
}
