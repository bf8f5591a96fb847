/* A Unix socket whose end proves to the sidecar that its broker is dead.
 *
 * The broker sends each new ticket, and `{}` once it has closed its session. It never closes a connection
 * whose last message was a ticket, so only the kernel does, after the last thread has exited. The socket is
 * abstract, because a broker and its sidecar always share a network namespace, but not always a directory.
 * Its name only finds the broker; the proof is the connection. Both ends must run as the same user.
 *
 * A struct lifeline belongs to its loop's thread. */
#pragma once

#include "base/loop.h"
#include "zk/ticket.h"

struct lifeline;

/* The broker's end. -EADDRINUSE and other socket errors, -ENOMEM. */
int lifeline_listen(struct loop *loop, int32_t broker, uint16_t admin_port, struct lifeline **ret) must_check;
void lifeline_publish(struct lifeline *l, const struct ticket *t);
/* Only after the broker has stopped serving and closed its session. */
struct lifeline *lifeline_free(struct lifeline *l);

/* The sidecar's end. Returns a non-blocking descriptor, -EPERM for another user's socket, or -errno. */
int lifeline_connect(int32_t broker, uint16_t admin_port) must_check;

enum lifeline_news {
        LIFELINE_OPEN,
        LIFELINE_CLOSED,  /* after an orderly exit or an error: it proves nothing */
        LIFELINE_CRASHED, /* the process that sent the last ticket is dead */
};
/* Reads one message. @last is zeroed for a new connection, and holds its latest ticket afterwards. */
enum lifeline_news lifeline_read(int fd, struct ticket *last);
