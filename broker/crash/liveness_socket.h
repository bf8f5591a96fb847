/* A Unix socket whose end proves to the sidecar that its broker is dead.
 *
 * The broker sends each new ticket, and `{}` once it has closed its session. It never closes a connection
 * whose last message was a ticket, so only the kernel does, after the last thread has exited. The socket is
 * abstract, because a broker and its sidecar always share a network namespace, but not always a directory.
 * Its name only finds the broker; the proof is the connection. Both ends must run as the same user.
 *
 * A struct liveness_socket belongs to its loop's thread. */
#pragma once

#include "base/loop.h"
#include "zk/ticket.h"

struct liveness_socket;

/* The broker's end. -EADDRINUSE and other socket errors, -ENOMEM. */
int liveness_socket_listen(struct loop *loop, int32_t broker, uint16_t admin_port,
                           struct liveness_socket **ret) must_check;
void liveness_socket_publish(struct liveness_socket *l, const struct ticket *t);
/* Only after the broker has stopped serving and closed its session. */
struct liveness_socket *liveness_socket_free(struct liveness_socket *l);

/* The sidecar's end. Returns a non-blocking descriptor, -EPERM for another user's socket, or -errno. */
int liveness_socket_connect(int32_t broker, uint16_t admin_port) must_check;

enum liveness_socket_news {
        LIVENESS_SOCKET_OPEN,
        LIVENESS_SOCKET_CLOSED,  /* after an orderly exit or an error: it proves nothing */
        LIVENESS_SOCKET_CRASHED, /* the process that sent the last ticket is dead */
};
/* Reads one message. @last is zeroed for a new connection, and holds its latest ticket afterwards. */
enum liveness_socket_news liveness_socket_read(int fd, struct ticket *last);
