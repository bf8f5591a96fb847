/* The requests are written by hand. The client library would choose a server at random, wait two thirds
 * of a session timeout for one that is down, and not report whether the session was closed. */
#include "crash/session_end.h"

#include <assert.h>
#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "base/slog.h"
#include "wire/cursor.h"

#define FIRST_PATIENCE_MS 250 /* for each step; doubled whenever a server exceeds it */
#define MAX_PATIENCE_MS   4000
#define ROUND_PAUSE_MS    100
#define HEADER_BYTES      20 /* of each response, with its length: all that is read */

/* IDLE -> CONNECTING -> RESUMING [-> AUTHENTICATING] -> CLOSING -> IDLE. Any failure leads through IDLE to
 * the next server. */
enum step { STEP_IDLE, STEP_CONNECTING, STEP_RESUMING, STEP_AUTHENTICATING, STEP_CLOSING };

struct session_end {
        struct loop *loop;
        struct loop_timer *timer;
        struct loop_fd *source;
        int fd;
        enum step step;
        struct ticket ticket;
        int next_server;
        int64_t began_ms, patience_ms;
        uint8_t response[64];
        size_t received;
};

static void set_step(struct session_end *e, enum step step)
{
        assert(step == STEP_IDLE || (step > e->step && e->fd >= 0));
        e->step = step;
        e->received = 0;
        if (step != STEP_IDLE) {
                loop_timer_arm(e->timer, e->patience_ms, 0);
                return;
        }
        e->source = loop_fd_remove(e->source);
        closep(&e->fd);
        e->fd = -1;
        loop_timer_disarm(e->timer);
}

static void try_next_server(struct session_end *e, int64_t delay_ms)
{
        set_step(e, STEP_IDLE);
        loop_timer_arm(e->timer, delay_ms, 0);
}

static void give_up(struct session_end *e, const char *why)
{
        set_step(e, STEP_IDLE);
        slog_warning(
                "dead-session-not-ended",
                "cannot end the crashed broker's ZooKeeper session; its partitions fail over when it expires",
                SL_INT("session", e->ticket.session), SL_STR("why", why),
                SL_STR("servers", e->ticket.servers));
}

static int send_request(struct session_end *e, const uint8_t *request, size_t len, enum step next)
{
        set_step(e, next);
        if (send(e->fd, request, len, MSG_NOSIGNAL) != (ssize_t)len)
                return -ECONNRESET;
        return loop_fd_set_events(e->source, EPOLLIN);
}

/* Length, protocol version, last zxid, timeout, session, password. */
static int send_resume(struct session_end *e)
{
        uint8_t request[48] = {0};

        store_be32(request, sizeof(request) - 4);
        store_be32(request + 16,
                   1); /* resuming renews the session, so request the server's shortest timeout */
        store_be64(request + 20, (uint64_t)e->ticket.session);
        store_be32(request + 28, sizeof(e->ticket.password));
        memcpy(request + 32, e->ticket.password, sizeof(e->ticket.password));
        return send_request(e, request, sizeof(request), STEP_RESUMING);
}

static int send_close(struct session_end *e)
{
        static const uint8_t request[] = {0, 0, 0, 8, 0, 0, 0, 1, 0xff, 0xff, 0xff, 0xf5};

        return send_request(e, request, sizeof(request), STEP_CLOSING);
}

/* With enforce.auth.enabled, a server accepts no request from a client without an identity. Closing a session
 * needs no rights, so this names a user that has none, and the broker's password stays with the broker. */
static int send_identity(struct session_end *e)
{
        static const uint8_t request[] = "\0\0\0\x29"
                                         "\xff\xff\xff\xfc" /* xid */
                                         "\0\0\0\x64"       /* operation */
                                         "\0\0\0\0"         /* type */
                                         "\0\0\0\x06"
                                         "digest"
                                         "\0\0\0\x0f"
                                         "stepdown-crash:";

        static_assert(sizeof(request) - 1 == 4 + 0x29, "the length precedes the request");
        return send_request(e, request, sizeof(request) - 1, STEP_AUTHENTICATING);
}

/* Length, protocol version, timeout, session. */
static int on_resumed(struct session_end *e)
{
        if ((int64_t)load_be64(e->response + 12) == e->ticket.session)
                return e->ticket.uses_digest ? send_identity(e) : send_close(e);
        set_step(e, STEP_IDLE);
        slog_info("dead-session-gone", "the crashed broker's ZooKeeper session has already ended",
                  SL_INT("session", e->ticket.session));
        return 0;
}

/* Length, xid, zxid, error code. */
static int on_closed(struct session_end *e)
{
        /* Every further attempt would only renew the session. */
        if (load_be32(e->response + 16) != 0) {
                give_up(e, "ZooKeeper rejected the request");
                return 0;
        }
        set_step(e, STEP_IDLE);
        slog_notice("dead-session-ended", "ended the crashed broker's ZooKeeper session",
                    SL_INT("session", e->ticket.session),
                    SL_INT("took_ms", loop_now_ms(e->loop) - e->began_ms));
        return 0;
}

static int receive(struct session_end *e)
{
        ssize_t n = recv(e->fd, e->response + e->received, sizeof(e->response) - e->received, 0);

        if (n <= 0) /* also for a response that exceeds the buffer */
                return n < 0 && errno == EAGAIN ? 0 : -ECONNRESET;
        e->received += (size_t)n;
        if (e->received < HEADER_BYTES || e->received - 4 < load_be32(e->response))
                return 0;
        if (e->step == STEP_AUTHENTICATING)
                return send_close(e);
        return e->step == STEP_RESUMING ? on_resumed(e) : on_closed(e);
}

static int on_ready(struct loop *l, int fd, uint32_t events, void *userdata)
{
        struct session_end *e = userdata;

        (void)l;
        (void)fd;
        (void)events;
        if ((e->step == STEP_CONNECTING ? send_resume(e) : receive(e)) < 0)
                try_next_server(e, 0);
        return 0;
}

static int connect_to(struct session_end *e, const struct addrinfo *server)
{
        e->fd = socket(server->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        if (e->fd < 0 || (connect(e->fd, server->ai_addr, server->ai_addrlen) < 0 && errno != EINPROGRESS))
                return -errno;
        set_step(e, STEP_CONNECTING);
        return loop_add_fd(e->loop, e->fd, EPOLLOUT, on_ready, e, &e->source);
}

static int on_timer(struct loop *l, void *userdata)
{
        struct session_end *e = userdata;
        struct addrinfo *server;
        int r;

        if (e->step != STEP_IDLE)
                e->patience_ms = MIN(2 * e->patience_ms, (int64_t)MAX_PATIENCE_MS);
        set_step(e, STEP_IDLE);
        if (loop_now_ms(l) - e->began_ms > e->ticket.timeout_ms) {
                give_up(e, "no server responded");
                return 0;
        }
        r = ticket_server(&e->ticket, e->next_server++, &server);
        if (r < 0) {
                e->next_server = 0;
                try_next_server(e, ROUND_PAUSE_MS);
                return 0;
        }
        if (connect_to(e, server) < 0)
                try_next_server(e, 0);
        freeaddrinfo(server);
        return 0;
}

bool session_end_is_under_way(const struct session_end *e)
{
        return loop_timer_armed(e->timer);
}

void session_end_start(struct session_end *e, const struct ticket *t)
{
        assert(t->session != 0); /* that would open a new session */
        e->ticket = *t;
        e->next_server = 0;
        e->began_ms = loop_now_ms(e->loop);
        e->patience_ms = FIRST_PATIENCE_MS;
        try_next_server(e, 0);
}

int session_end_new(struct loop *loop, struct session_end **ret)
{
        cleanup_with(freep) struct session_end *e = malloc(sizeof(*e));
        int r;

        if (!e)
                return -ENOMEM;
        *e = (struct session_end){.loop = loop, .fd = -1};
        r = loop_add_timer(loop, on_timer, e, &e->timer);
        if (r == 0)
                *ret = TAKE_PTR(e);
        return r;
}

struct session_end *session_end_free(struct session_end *e)
{
        if (!e)
                return NULL;
        set_step(e, STEP_IDLE);
        (void)loop_timer_remove(e->timer);
        free(e);
        return NULL;
}
