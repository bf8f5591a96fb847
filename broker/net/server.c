/* The listener: accepting, the limit of connections, and who gets them. */
#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "base/slog.h"
#include "net/net_internal.h"

#define ACCEPT_PAUSE_MS 100
#define MIN_INFLIGHT    2 /* a request may wait until the next one ends its wait, as followers' fetches do */

void net_limits_default(struct net_limits *ret)
{
        *ret = (struct net_limits){
                .max_frame_bytes = 100 * 1024 * 1024,
                .max_unsent_bytes = 16 * 1024 * 1024,
                .max_queued_request_bytes = 512 * 1024 * 1024,
                .max_queued_response_bytes = 512 * 1024 * 1024,
                .max_inflight = 64,
                .max_connections = 10000,
                .reserved_connections = 256,
                .max_handshakes = 2048,
                .frame_timeout_ms = 30 * 1000,
                .idle_timeout_ms = 10 * 60 * 1000,
                .stall_timeout_ms = 3 * 1000,
                .authentication_timeout_ms = 10 * 1000,
        };
}

void server_say_refused(struct net_server *s, const char *peer)
{
        int64_t suppressed;

        if (slog_gate_pass(&s->gate_limit, clock_mono_ms(), &suppressed))
                slog_warning("net-connection-limit", "too many connections, closing the new one",
                             SL_STR("peer", peer), SL_INT("max_connections", s->limits.max_connections),
                             SL_INT("suppressed", suppressed));
}

/* Nobody can be told from others before it has asked something. */
static int server_room(const struct net_server *s)
{
        int64_t reserved = s->ops.may_exceed_limit ? s->limits.reserved_connections : 0;

        return (int)MIN(s->limits.max_connections + reserved, (int64_t)INT_MAX);
}

/* The loop with the fewest connections: so they stay even also when many have come and gone. */
static struct net_worker *server_pick(const struct net_server *s)
{
        struct net_worker *least = s->workers[0];

        for (size_t i = 1; i < s->n_workers; i++)
                if (atomic_load(&s->workers[i]->n_conns) < atomic_load(&least->n_conns))
                        least = s->workers[i];
        return least;
}

void server_admit(struct net_server *s, struct net_arrival *a)
{
        if (net_server_connections(s) >= server_room(s)) {
                net_metrics_closed(CLOSE_OVER_LIMIT);
                server_say_refused(s, a->peer);
                arrival_drop(a);
        } else if (a->listener->options.tls && !a->tls) {
                handshaker_take(s->handshaker, a);
        } else {
                if (s->ops.on_admission)
                        s->ops.on_admission(net_server_connections(s) + 1);
                worker_adopt(server_pick(s), a);
        }
}

static void server_take_in(const struct net_listener *l, int fd, const struct sockaddr_storage *sa)
{
        struct net_arrival a = {.fd = fd, .listener = l, .number = ++l->server->n_accepted};

        addr_format(sa, a.peer);
        metric_add(&net_metrics[NET_ACCEPTED], 1);
        /* no option decides whether the connection works: a failure is not worth losing it */
        (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
        (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &(int){1}, sizeof(int));
        server_admit(l->server, &a);
}

static int server_watch_listeners(struct net_server *s, uint32_t events)
{
        int r = 0;

        for (size_t i = 0; r == 0 && i < s->n_listeners; i++)
                r = loop_fd_set_events(s->listeners[i].source, events);
        return r;
}

/* Out of descriptors or memory: the pending connection stays in the backlog and would wake us for ever, so
 * the listener sleeps. Said once an episode, which ends with the next connection accepted. */
static int server_pause_accepting(struct net_server *s, int error)
{
        if (!s->accept_failing)
                slog_error("net-accept-paused", "cannot accept connections; retrying", SL_ERR(error),
                           SL_INT("connections", net_server_connections(s)),
                           SL_INT("retry_ms", ACCEPT_PAUSE_MS));
        s->accept_failing = true;
        loop_timer_arm(s->accept_timer, ACCEPT_PAUSE_MS, 0);
        return server_watch_listeners(s, 0);
}

static bool accept_error_is_of_one(int error)
{
        /* accept(2): errors already pending on the new socket concern that connection alone */
        return error == ECONNABORTED || error == EINTR || error == EPROTO || error == ENETDOWN ||
               error == ENOPROTOOPT || error == EHOSTDOWN || error == ENONET || error == EHOSTUNREACH ||
               error == EOPNOTSUPP || error == ENETUNREACH || error == EPERM;
}

static int server_on_acceptable(struct loop *l, int fd, uint32_t events, void *userdata)
{
        const struct net_listener *listener = userdata;
        struct net_server *s = listener->server;

        (void)l;
        (void)events;
        for (int i = 0; i < NET_ACCEPTS_PER_PASS; i++) {
                struct sockaddr_storage sa = {.ss_family = AF_UNSPEC};
                socklen_t len = sizeof(sa);
                int accepted = accept4(fd, (struct sockaddr *)&sa, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);

                if (accepted < 0 && errno == EAGAIN)
                        return 0;
                if (accepted < 0 && accept_error_is_of_one(errno))
                        continue;
                if (accepted < 0)
                        return server_pause_accepting(s, -errno);
                s->accept_failing = false;
                server_take_in(listener, accepted, &sa);
        }
        return 0;
}

static int server_on_accept_timer(struct loop *l, void *userdata)
{
        struct net_server *s = userdata;

        (void)l;
        return server_watch_listeners(s, EPOLLIN);
}

struct net_server *server_ref(struct net_server *s)
{
        (void)atomic_fetch_add_explicit(&s->refs, 1, memory_order_relaxed);
        return s;
}

struct net_server *server_unref(struct net_server *s)
{
        if (atomic_fetch_sub_explicit(&s->refs, 1, memory_order_acq_rel) > 1)
                return NULL;
        for (size_t i = 0; i < s->n_workers; i++)
                (void)worker_free(s->workers[i]);
        free(s->workers);
        budget_done(&s->budget);
        free(s);
        return NULL;
}

int net_server_add_loop(struct net_server *s, struct loop *l)
{
        struct net_worker **workers = reallocarray(s->workers, s->n_workers + 1, sizeof(struct net_worker *));
        int r;

        if (!workers)
                return -ENOMEM;
        s->workers = workers;
        r = worker_new(s, l, &s->workers[s->n_workers]);
        if (r == 0)
                s->n_workers++;
        return r;
}

int net_server_listen(struct net_server *s, const char *host, uint16_t port,
                      const struct net_listener_options *o)
{
        struct net_listener *l = &s->listeners[s->n_listeners++];
        int r;

        assert(s->n_listeners <= NET_LISTENERS_MAX);
        *l = (struct net_listener){.server = s, .options = *o, .fd = -1};
        r = addr_listen(host, port, &l->fd, &l->port);
        if (r == 0 && o->tls && !s->handshaker)
                r = handshaker_new(s, &s->handshaker);
        if (r == 0)
                r = loop_add_fd(s->workers[0]->loop, l->fd, EPOLLIN, server_on_acceptable, l, &l->source);
        return r < 0 ? r : l->port;
}

static int server_listen(struct net_server *s, struct loop *l, const char *host, uint16_t port)
{
        int r = net_server_add_loop(s, l);

        if (r == 0)
                r = loop_add_timer(l, server_on_accept_timer, s, &s->accept_timer);
        if (r == 0 && host)
                r = net_server_listen(s, host, port, &(struct net_listener_options){0});
        return MIN(r, 0);
}

int net_server_new(struct loop *l, const char *host, uint16_t port, const struct net_limits *limits,
                   const struct net_ops *ops, struct net_server **ret)
{
        struct net_server *s = calloc(1, sizeof(*s));
        int r;

        if (!s)
                return -ENOMEM;
        assert(ops->on_request);
        atomic_init(&s->refs, 1);
        s->ops = *ops;
        s->bulk_lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
        if (limits)
                s->limits = *limits;
        else
                net_limits_default(&s->limits);
        s->limits.max_inflight = MAX(s->limits.max_inflight, MIN_INFLIGHT);
        net_metrics_register();
        metric_set(&net_metrics[NET_CONNECTION_LIMIT], s->limits.max_connections);
        r = budget_init(&s->budget, &s->limits);
        if (r < 0) {
                free(s);
                return r;
        }
        r = server_listen(s, l, host, port);
        if (r < 0)
                (void)net_server_free(s);
        else
                *ret = s;
        return r;
}

uint16_t net_server_port(const struct net_server *s)
{
        return s->listeners[0].port;
}

void net_server_stop_accepting(struct net_server *s)
{
        s->accept_timer = loop_timer_remove(s->accept_timer);
        for (struct net_listener *l = s->listeners; l < s->listeners + s->n_listeners; l++) {
                l->source = loop_fd_remove(l->source);
                closep(&l->fd);
                l->fd = -1;
        }
        s->handshaker = handshaker_free(s->handshaker);
}

static void on_close(void *userdata)
{
        struct net_worker *w = userdata;

        worker_close(w);
        (void)server_unref(w->server);
}

struct net_server *net_server_free(struct net_server *s)
{
        if (!s)
                return NULL;
        net_server_stop_accepting(s);
        server_stop_bulk(s);
        for (size_t i = 1; i < s->n_workers; i++) {
                struct net_worker *w = s->workers[i];

                (void)server_ref(s);
                w->close_task = (struct loop_task){.fn = on_close, .userdata = w};
                loop_post_task(w->loop, &w->close_task);
        }
        if (s->n_workers > 0)
                worker_close(s->workers[0]);
        return server_unref(s);
}

int net_server_connections(const struct net_server *s)
{
        return atomic_load(&((struct net_server *)s)->n_conns);
}
