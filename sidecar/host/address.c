#include "host/address.h"

#include <errno.h>
#include <netdb.h>
#include <string.h>
#include <sys/socket.h>

#include "base/util.h"

/* Only these errors say something about the address. SocketBindDeny=, for one, causes another. */
static enum place place_after(int error)
{
        bool is_foreign = error == EADDRNOTAVAIL || error == ENETUNREACH || error == EHOSTUNREACH ||
                          error == EINVAL || error == EAFNOSUPPORT;

        return is_foreign ? PLACE_ELSEWHERE : PLACE_UNKNOWN;
}

static enum place place_ipv6(int fd, const struct addrinfo *a)
{
        struct sockaddr_in6 peer, source = {0};
        socklen_t len = sizeof(source);

        memcpy(&peer, a->ai_addr, sizeof(peer));
        if (connect(fd, a->ai_addr, a->ai_addrlen) < 0 ||
            getsockname(fd, (struct sockaddr *)&source, &len) < 0)
                return place_after(errno);
        return IN6_ARE_ADDR_EQUAL(&source.sin6_addr, &peer.sin6_addr) ? PLACE_HERE : PLACE_ELSEWHERE;
}

/* The source of a route to a secondary address is the primary one, so IPv4 needs another test. With
 * ip_nonlocal_bind any address can be bound, but only the host's own can be the source of a route. */
static enum place place_ipv4(int fd, const struct addrinfo *a)
{
        struct sockaddr_in source;

        memcpy(&source, a->ai_addr, sizeof(source));
        source.sin_port = 0;
        if (bind(fd, (struct sockaddr *)&source, sizeof(source)) < 0 ||
            connect(fd, a->ai_addr, a->ai_addrlen) < 0)
                return place_after(errno);
        return PLACE_HERE;
}

static enum place place_of(const struct addrinfo *a)
{
        cleanup_with(closep) int fd = socket(a->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);

        if (fd < 0)
                return place_after(errno);
        return a->ai_family == AF_INET6 ? place_ipv6(fd, a) : place_ipv4(fd, a);
}

/* By the text, because Debian resolves the host's own name to 127.0.1.1. */
static bool is_loopback(const char *host)
{
        static const char *const names[] = {"localhost", "::1", "0:0:0:0:0:0:0:1",
                                            "0.0.0.0",   "::",  "0:0:0:0:0:0:0:0"};

        for (size_t i = 0; i < ARRAY_SIZE(names); i++)
                if (strcmp(host, names[i]) == 0)
                        return true;
        return strncmp(host, "127.", 4) == 0;
}

enum place address_place(const char *host)
{
        enum place place = PLACE_ELSEWHERE;
        struct addrinfo *found;

        if (is_loopback(host))
                return PLACE_LOOPBACK;
        if (!host[0] || getaddrinfo(host, "9", &(struct addrinfo){.ai_socktype = SOCK_DGRAM}, &found) != 0)
                return PLACE_UNKNOWN;
        for (const struct addrinfo *a = found; a && place != PLACE_HERE; a = a->ai_next) {
                enum place next = place_of(a);

                place = next == PLACE_ELSEWHERE ? place : next;
        }
        freeaddrinfo(found);
        return place;
}
