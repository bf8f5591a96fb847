/* What a loop does beside its connections: take them over, and find the slow and idle ones with one coarse
 * timer. It runs often only while a peer is in the middle of something; with nothing but idle connections it
 * sleeps until the first of them has been idle too long. */
#include <assert.h>
#include <errno.h>
#include <stdio.h>

#include "net/net_internal.h"

/* --- the timer --- */

static int64_t tick_ms(const struct net_limits *l)
{
        int64_t shortest = MIN(MIN(l->frame_timeout_ms, l->idle_timeout_ms), l->stall_timeout_ms);

        return MAX(MIN(shortest / 8, (int64_t)1000), (int64_t)1);
}

void worker_tick_soon(struct net_worker *w)
{
        if (w->ticking)
                return;
        w->ticking = true;
        loop_timer_arm(w->tick, tick_ms(&w->server->limits), 0);
}

static void close_slow(struct net_worker *w, int64_t now_ms)
{
        int64_t timeout_ms = w->server->limits.frame_timeout_ms;

        while (!list_empty(&w->partials)) {
                struct net_conn *c = list_entry(w->partials.next, struct net_conn, partial_node);

                if (now_ms - c->frame_since_ms < timeout_ms)
                        return;
                slog_info("net-frame-slow", "timed out reading a request; closing the connection",
                          SL_STR("peer", c->peer), SL_INT("timeout_ms", timeout_ms),
                          SL_INT("received_bytes", c->frame.len), SL_INT("frame_bytes", c->frame_len));
                conn_close(c, CLOSE_SLOW_FRAME);
        }
}

static void close_strangers(struct net_worker *w, int64_t now_ms)
{
        while (!list_empty(&w->strangers)) {
                struct net_conn *c = list_entry(w->strangers.next, struct net_conn, stranger_node);

                if (now_ms - c->born_ms < w->server->limits.authentication_timeout_ms)
                        return;
                conn_close(c, CLOSE_UNAUTHENTICATED);
        }
}

/* No more will come, and what is owed does not leave: held by a handler, or not taken. */
static void close_ending(struct net_worker *w, int64_t now_ms)
{
        int64_t timeout_ms = w->server->limits.frame_timeout_ms;

        while (!list_empty(&w->ending)) {
                struct net_conn *c = list_entry(w->ending.next, struct net_conn, ending_node);
                int64_t since_ms = MAX(c->ending_since_ms, c->active_ms);

                if (now_ms - c->ending_since_ms < timeout_ms)
                        return;
                if (now_ms - since_ms >= timeout_ms) {
                        conn_close(c, CLOSE_HALF_CLOSED);
                        continue;
                }
                c->ending_since_ms = since_ms;
                list_remove(&c->ending_node);
                list_push_back(&w->ending, &c->ending_node);
        }
}

/* Is the next move the handler's? Then the peer is waiting for us, not idle. */
static bool conn_owes_answer(const struct net_conn *c)
{
        return !list_empty(&c->requests) &&
               !list_entry(c->requests.next, struct net_request, node)->collected;
}

static void close_idle(struct net_worker *w, int64_t now_ms)
{
        while (!list_empty(&w->conns)) {
                struct net_conn *c = list_entry(w->conns.next, struct net_conn, worker_node);

                if (now_ms - c->active_ms < w->server->limits.idle_timeout_ms)
                        return;
                if (conn_owes_answer(c)) {
                        c->active_ms = now_ms;
                        list_remove(&c->worker_node);
                        list_push_back(&w->conns, &c->worker_node);
                        continue;
                }
                conn_close(c, c->n_requests > 0 ? CLOSE_STALLED : CLOSE_IDLE);
        }
}

static void sleep_until_idle(struct net_worker *w, int64_t now_ms)
{
        const struct net_conn *next;
        int64_t left_ms;

        if (list_empty(&w->conns))
                return;
        next = list_entry(w->conns.next, struct net_conn, worker_node);
        left_ms = next->active_ms + w->server->limits.idle_timeout_ms - now_ms;
        loop_timer_arm(w->tick, MAX(left_ms, tick_ms(&w->server->limits)), 0);
}

static int on_tick(struct loop *l, void *userdata)
{
        struct net_worker *w = userdata;
        int64_t now_ms = loop_now_ms(l);

        close_slow(w, now_ms);
        close_strangers(w, now_ms);
        close_idle(w, now_ms);
        close_ending(w, now_ms);
        worker_press(w, now_ms);
        w->ticking = false;
        if (!list_empty(&w->partials) || !list_empty(&w->keeping) || !list_empty(&w->ending) ||
            !list_empty(&w->strangers) || w->n_sending > 0)
                worker_tick_soon(w);
        else
                sleep_until_idle(w, now_ms);
        return 0;
}

/* --- new connections --- */

static void forget_conn(struct net_worker *w)
{
        (void)atomic_fetch_sub(&w->n_conns, 1);
        (void)atomic_fetch_sub(&w->server->n_conns, 1);
}

void arrival_drop(struct net_arrival *a)
{
        tls_stream_free(a->tls);
        closep(&a->fd);
}

static void lose_conn(struct net_worker *w, struct net_arrival *a)
{
        forget_conn(w);
        arrival_drop(a);
        net_metrics_closed(CLOSE_NO_MEMORY);
        slog_error("net-connection-failed", "no memory for a connection, closing it",
                   SL_STR("peer", a->peer));
}

static void begin_conn(struct net_worker *w, struct net_arrival *a)
{
        if (w->closed) {
                forget_conn(w);
                arrival_drop(a);
        } else if (!conn_new(w, a)) {
                lose_conn(w, a);
        } else if (!loop_timer_armed(w->tick)) {
                sleep_until_idle(w, loop_now_ms(w->loop));
        }
}

struct arrival {
        struct loop_task task;
        struct net_worker *worker; /* its server is referenced */
        struct net_arrival socket;
};

static void on_arrival(void *userdata)
{
        cleanup_with(freep) struct arrival *a = userdata;

        begin_conn(a->worker, &a->socket);
        (void)server_unref(a->worker->server);
}

void worker_adopt(struct net_worker *w, struct net_arrival *socket)
{
        struct arrival *a;

        (void)atomic_fetch_add(&w->n_conns, 1);
        (void)atomic_fetch_add(&w->server->n_conns, 1);
        if (w == w->server->workers[0] && !socket->tls) {
                begin_conn(w, socket);
                return;
        }
        a = malloc(sizeof(*a));
        if (!a) {
                lose_conn(w, socket);
                return;
        }
        *a = (struct arrival){.task = {.fn = on_arrival, .userdata = a}, .worker = w, .socket = *socket};
        (void)server_ref(w->server);
        loop_post_task(w->loop, &a->task);
}

/* --- life --- */

int worker_new(struct net_server *s, struct loop *l, struct net_worker **ret)
{
        struct net_worker *w = calloc(1, sizeof(*w));
        int r;

        if (!w)
                return -ENOMEM;
        w->server = s;
        w->loop = l;
        list_init(&w->strangers);
        list_init(&w->conns);
        list_init(&w->partials);
        list_init(&w->keeping);
        list_init(&w->ending);
        list_init(&w->parked);
        w->turn_task = (struct loop_task){.fn = worker_on_turn, .userdata = w};
        r = loop_add_timer(l, on_tick, w, &w->tick);
        if (r < 0) {
                free(w);
                return r;
        }
        *ret = w;
        return 0;
}

void worker_close(struct net_worker *w)
{
        w->closed = true;
        w->tick = loop_timer_remove(w->tick);
        while (!list_empty(&w->conns))
                conn_close(list_entry(w->conns.next, struct net_conn, worker_node), CLOSE_SERVER_STOPPED);
}

struct net_worker *worker_free(struct net_worker *w)
{
        assert(!w || w->closed);
        free(w);
        return NULL;
}
