/* Where a broker on this host listens by its own account. A stop compares that with Stepdown's configuration
 * before it takes a closed port for a dead broker. They read /proc, and send nothing. Any thread. */
#pragma once

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LISTENER_SOCKETS_MAX 16

struct listener_socket {
        char host[INET6_ADDRSTRLEN]; /* the loopback address if it listens on all */
        uint16_t port;
};

/* The listening TCP sockets of the process. Returns their number. */
size_t listener_sockets(int64_t pid, struct listener_socket ret[LISTENER_SOCKETS_MAX]);
/* Whether the process is known to have a listening TCP socket. */
bool listener_is_open(int64_t pid);
/* Whether the process is known to have opened no TCP connection, except to itself. */
bool listener_only_accepts(int64_t pid);
