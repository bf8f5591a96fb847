/* TLS handshakes run on a thread of their own, so that they cannot delay established connections. */
#include <poll.h>
#include <string.h>

#include "net/net_internal.h"

struct handshaker {
        struct net_server *server;
        struct loop *loop;
        struct list pending; /* oldest first */
        _Atomic int n_pending;
        struct slog_gate gate;
};

struct handshake {
        struct handshaker *owner;
        struct net_arrival arrival;
        struct list node;
        struct loop_task task;
        struct loop_fd *source;
        struct loop_timer *timer;
};

static void end(struct handshake *h, bool established, const char *problem)
{
        struct handshaker *owner = h->owner;
        int64_t suppressed;

        if (problem && slog_gate_pass(&owner->gate, loop_now_ms(owner->loop), &suppressed))
                slog_warning("tls-handshake-failed", "closing a connection after a failed TLS handshake",
                             SL_STR("peer", h->arrival.peer), SL_STR("why", problem),
                             SL_INT("suppressed", suppressed));
        loop_fd_remove(h->source);
        loop_timer_remove(h->timer);
        list_remove(&h->node);
        owner->n_pending--;
        if (established) {
                server_admit(owner->server, &h->arrival);
        } else {
                net_metrics_closed(problem ? CLOSE_HANDSHAKE : CLOSE_EOF);
                arrival_drop(&h->arrival);
        }
        free(h);
}

static int on_ready(struct loop *l, int fd, uint32_t events, void *userdata)
{
        struct handshake *h = userdata;
        struct reason why;
        int r = tls_stream_handshake(h->arrival.tls, &why);

        (void)l, (void)fd, (void)events;
        if (r > 0)
                return loop_fd_set_events(h->source, r == POLLOUT ? EPOLLOUT : EPOLLIN);
        end(h, r == 0, r == -EINVAL ? why.text : NULL); /* port probes just disconnect */
        return 0;
}

static int on_timeout(struct loop *l, void *userdata)
{
        (void)l;
        end(userdata, false, "not completed within connection.authentication.timeout.ms");
        return 0;
}

static void on_begin(void *userdata)
{
        struct handshake *h = userdata;
        struct handshaker *owner = h->owner;

        /* Dropping the oldest keeps idle connections from locking out those that make progress. */
        if (owner->n_pending > owner->server->limits.max_handshakes / 2 && !list_empty(&owner->pending))
                end(list_entry(owner->pending.next, struct handshake, node), false,
                    "too many handshakes are in progress");
        list_push_back(&owner->pending, &h->node);
        if (tls_stream_new(h->arrival.listener->options.tls, h->arrival.fd, NULL, &h->arrival.tls) < 0 ||
            loop_add_fd(owner->loop, h->arrival.fd, EPOLLIN, on_ready, h, &h->source) < 0 ||
            loop_add_timer(owner->loop, on_timeout, h, &h->timer) < 0)
                end(h, false, "out of memory");
        else
                loop_timer_arm(h->timer, owner->server->limits.authentication_timeout_ms, 0);
}

void handshaker_take(struct handshaker *owner, struct net_arrival *a)
{
        struct handshake *h =
                owner->n_pending < owner->server->limits.max_handshakes ? malloc(sizeof(*h)) : NULL;

        if (!h) {
                net_metrics_closed(CLOSE_HANDSHAKE);
                arrival_drop(a);
                return;
        }
        *h = (struct handshake){.owner = owner, .arrival = *a, .task = {.fn = on_begin, .userdata = h}};
        owner->n_pending++;
        loop_post_task(owner->loop, &h->task);
}

int handshaker_new(struct net_server *s, struct handshaker **ret)
{
        cleanup_with(freep) struct handshaker *h = calloc(1, sizeof(*h));
        cleanup_with(loop_freep) struct loop *loop = NULL;
        int r = h ? loop_new("handshakes", &loop) : -ENOMEM;

        if (r == 0)
                r = loop_thread_start(loop);
        if (r != 0)
                return r;
        h->server = s;
        h->loop = TAKE_PTR(loop);
        list_init(&h->pending);
        *ret = TAKE_PTR(h);
        return 0;
}

static void end_all(void *userdata)
{
        struct handshaker *h = userdata;

        list_for_each_safe (it, tmp, &h->pending)
                end(list_entry(it, struct handshake, node), false, NULL);
        loop_stop(h->loop);
}

struct handshaker *handshaker_free(struct handshaker *h)
{
        struct loop_task task = {.fn = end_all, .userdata = h};

        if (!h)
                return NULL;
        loop_post_task(h->loop, &task);
        loop_thread_join(h->loop);
        loop_free(h->loop);
        free(h);
        return NULL;
}
