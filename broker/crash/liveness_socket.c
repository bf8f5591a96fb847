#include "crash/liveness_socket.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#define PEERS_MAX   4
#define SOCKET_TYPE (SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK)
#define NO_TICKET   "{}"

struct peer {
        struct loop_fd *source; /* NULL: unused */
        int fd;
};

struct liveness_socket {
        struct loop_fd *source;
        int fd;
        struct peer peers[PEERS_MAX];
        char *message; /* NULL: there is no session */
};

/* Returns the length of the address. */
static socklen_t make_address(int32_t broker, uint16_t admin_port, struct sockaddr_un *ret)
{
        *ret = (struct sockaddr_un){.sun_family = AF_UNIX};
        (void)snprintf(ret->sun_path + 1, sizeof(ret->sun_path) - 1, "stepdown-broker/%d/%u", broker,
                       admin_port);
        return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + strlen(ret->sun_path + 1));
}

/* Any user can bind or reach an abstract socket, and could then supply or obtain a ticket. */
static bool is_own_user(int fd)
{
        struct ucred peer;
        socklen_t len = sizeof(peer);

        return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) == 0 && peer.uid == geteuid();
}

/* A failure must not close the connection. The peer keeps an older ticket of this process, which is safe. */
static void send_message(const struct liveness_socket *l, const struct peer *p)
{
        const char *message = l->message ?: NO_TICKET;

        if (p->source)
                (void)send(p->fd, message, strlen(message), MSG_NOSIGNAL | MSG_DONTWAIT);
}

static void drop_peer(struct peer *p)
{
        if (!p->source)
                return;
        p->source = loop_fd_remove(p->source);
        closep(&p->fd);
}

/* The source requests no events, so this runs only when the peer has closed its end. */
static int on_hangup(struct loop *loop, int fd, uint32_t events, void *userdata)
{
        (void)loop;
        (void)fd;
        (void)events;
        drop_peer(userdata);
        return 0;
}

static struct peer *unused_peer(struct liveness_socket *l)
{
        for (size_t i = 0; i < PEERS_MAX; i++)
                if (!l->peers[i].source)
                        return &l->peers[i];
        return NULL;
}

static int on_connection(struct loop *loop, int listener, uint32_t events, void *userdata)
{
        struct liveness_socket *l = userdata;

        (void)events;
        for (int fd; (fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC)) >= 0;) {
                struct peer *p = unused_peer(l);

                if (p && is_own_user(fd) && loop_add_fd(loop, fd, 0, on_hangup, p, &p->source) == 0) {
                        p->fd = fd;
                        send_message(l, p);
                } else {
                        (void)close(fd); /* safe, because it has received no ticket */
                }
        }
        return 0;
}

int liveness_socket_listen(struct loop *loop, int32_t broker, uint16_t admin_port,
                           struct liveness_socket **ret)
{
        cleanup_with(freep) struct liveness_socket *l = calloc(1, sizeof(*l));
        struct sockaddr_un address;
        socklen_t len = make_address(broker, admin_port, &address);
        cleanup_with(closep) int fd = socket(AF_UNIX, SOCKET_TYPE, 0);
        int r;

        if (!l)
                return -ENOMEM;
        if (fd < 0 || bind(fd, (struct sockaddr *)&address, len) < 0 || listen(fd, PEERS_MAX) < 0)
                return -errno;
        /* Edge-triggered, so that a lack of descriptors does not make the loop spin. */
        r = loop_add_fd(loop, fd, EPOLLIN | EPOLLET, on_connection, l, &l->source);
        if (r < 0)
                return r;
        l->fd = TAKE_FD(fd);
        *ret = TAKE_PTR(l);
        return 0;
}

void liveness_socket_publish(struct liveness_socket *l, const struct ticket *t)
{
        json_auto_t *o = ticket_to_json(t);

        free(l->message);
        l->message = json_dumps(o, JSON_COMPACT);
        for (size_t i = 0; i < PEERS_MAX; i++)
                send_message(l, &l->peers[i]);
}

struct liveness_socket *liveness_socket_free(struct liveness_socket *l)
{
        if (!l)
                return NULL;
        free(TAKE_PTR(l->message));
        for (size_t i = 0; i < PEERS_MAX; i++) {
                send_message(l, &l->peers[i]);
                drop_peer(&l->peers[i]);
        }
        (void)loop_fd_remove(l->source);
        closep(&l->fd);
        free(l);
        return NULL;
}

int liveness_socket_connect(int32_t broker, uint16_t admin_port)
{
        struct sockaddr_un address;
        socklen_t len = make_address(broker, admin_port, &address);
        cleanup_with(closep) int fd = socket(AF_UNIX, SOCKET_TYPE, 0);

        if (fd < 0 || connect(fd, (struct sockaddr *)&address, len) < 0)
                return -errno;
        return is_own_user(fd) ? TAKE_FD(fd) : -EPERM;
}

enum liveness_socket_news liveness_socket_read(int fd, struct ticket *last)
{
        char text[TICKET_TEXT_MAX];
        ssize_t n = recv(fd, text, sizeof(text), 0);
        json_auto_t *o = NULL;

        /* An error on this side says nothing about the broker. */
        if (n < 0)
                return errno == EAGAIN ? LIVENESS_SOCKET_OPEN : LIVENESS_SOCKET_CLOSED;
        if (n == 0)
                return last->session != 0 ? LIVENESS_SOCKET_CRASHED : LIVENESS_SOCKET_CLOSED;
        o = json_loadb(text, (size_t)n, 0, NULL);
        if (ticket_from_json(o, last) < 0)
                *last = (struct ticket){0};
        return LIVENESS_SOCKET_OPEN;
}
