/* Sharing a loop between connections whose requests take long.
 *
 * A connection's handlers run for one time slice. If they overrun it or yield a request, the connection is
 * parked: it is not read, and waits in its worker's queue. The worker gives one parked connection a slice
 * per iteration of its loop. So however many are parked, the others wait for at most one of their slices.
 *
 * Work that cannot be divided is offloaded to the server's bulk thread, which starts on first use. */
#include <assert.h>

#include "base/clock.h"
#include "net/net_internal.h"

#define SLICE_US 20000

/* --- parking --- */

static void post_turn(struct net_worker *w)
{
        if (w->turn_posted || list_empty(&w->parked))
                return;
        w->turn_posted = true;
        (void)server_ref(w->server);
        loop_post_task(w->loop, &w->turn_task);
}

void worker_on_turn(void *userdata)
{
        struct net_worker *w = userdata;

        w->turn_posted = false;
        if (!list_empty(&w->parked)) {
                struct net_conn *c = list_entry(w->parked.next, struct net_conn, parked_node);

                list_remove(&c->parked_node);
                conn_work(c, true, false);
        }
        post_turn(w);
        (void)server_unref(w->server);
}

void conn_park(struct net_conn *c)
{
        if (c->state == CONN_CLOSED || list_linked(&c->parked_node))
                return;
        metric_add(&net_metrics[NET_SLICES_USED_UP], 1);
        list_push_back(&c->worker->parked, &c->parked_node);
        post_turn(c->worker);
}

bool net_request_should_yield(const struct net_request *r)
{
        return clock_mono_us() >= r->slice_end_us;
}

void conn_handle(struct net_conn *c, struct net_request *r, int64_t now_us)
{
        void (*resume)(void *userdata) = TAKE_PTR(r->resume);

        if (c->slice_end_us == 0)
                c->slice_end_us = now_us + SLICE_US;
        r->slice_end_us = c->slice_end_us;
        if (resume)
                resume(r->resume_userdata);
        else
                c->server->ops.on_request(r, c->server->ops.userdata);
        if (clock_mono_us() >= c->slice_end_us)
                conn_park(c);
}

/* --- yielded requests --- */

void net_request_hold(struct net_request *r)
{
        assert(!r->suspended);
        r->suspended = true;
        (void)atomic_fetch_add(&r->conn->n_suspended, 1);
}

bool net_request_suspend(struct net_request *r)
{
        /* Its frame could otherwise keep the requests of other connections waiting for memory. */
        if (budget_short_of_requests(&r->conn->server->budget))
                return false;
        net_request_hold(r);
        return true;
}

void request_end_suspension(struct net_request *r)
{
        if (r->suspended)
                (void)atomic_fetch_sub(&r->conn->n_suspended, 1);
        r->suspended = false;
}

void net_request_yield(struct net_request *r, void (*fn)(void *userdata), void *userdata)
{
        struct net_conn *c = r->conn;
        bool closed;

        pthread_mutex_lock(&c->lock);
        closed = c->closed;
        if (!closed) {
                r->resume = fn;
                r->resume_userdata = userdata;
                list_push_back(&c->yielded, &r->done_node);
                (void)atomic_fetch_add(&c->n_yielded, 1);
                conn_wake_locked(c);
        }
        request_end_suspension(r);
        pthread_mutex_unlock(&c->lock);
        if (closed)
                fn(userdata);
}

static struct net_request *take_yielded(struct net_conn *c)
{
        struct net_request *r = NULL;

        pthread_mutex_lock(&c->lock);
        if (!list_empty(&c->yielded)) {
                r = list_entry(c->yielded.next, struct net_request, done_node);
                list_remove(&r->done_node);
                (void)atomic_fetch_sub(&c->n_yielded, 1);
        }
        pthread_mutex_unlock(&c->lock);
        return r;
}

void conn_resume(struct net_conn *c)
{
        if (atomic_load(&c->n_yielded) == 0 || list_linked(&c->parked_node))
                return;
        c->active_ms = loop_now_ms(c->loop);
        conn_handle(c, take_yielded(c), clock_mono_us());
}

void conn_end_yielded(struct net_conn *c)
{
        struct net_request *r;

        assert(atomic_load(&c->gone));
        while ((r = take_yielded(c)))
                r->resume(r->resume_userdata);
}

/* --- the bulk thread --- */

struct offloaded {
        struct loop_task task;
        struct net_request *request;
        void (*fn)(struct net_request *r, void *userdata);
};

static void run_offloaded(void *userdata)
{
        cleanup_with(freep) struct offloaded *o = userdata;
        cleanup_with(conn_unrefp) struct net_conn *c = conn_ref(o->request->conn);

        o->request->slice_end_us = clock_mono_us() + SLICE_US;
        if (atomic_load(&c->server->bulk_closed) || net_request_abandoned(o->request))
                net_request_abort(o->request);
        else
                o->fn(o->request, c->server->ops.userdata);
        atomic_store(&c->offloaded, false);
        conn_post(c); /* also during a pass, which may have seen it held already */
}

static bool bulk_is_running(struct net_server *s)
{
        if (atomic_load(&s->bulk_closed))
                return false;
        if (!s->bulk && loop_new("bulk-requests", &s->bulk) == 0 && loop_thread_start(s->bulk) != 0)
                s->bulk = loop_free(s->bulk);
        return s->bulk;
}

void net_request_offload(struct net_request *r, void (*fn)(struct net_request *r, void *userdata))
{
        struct net_server *s = r->conn->server;
        struct offloaded *o = malloc(sizeof(*o));
        bool posted;

        pthread_mutex_lock(&s->bulk_lock);
        posted = o && bulk_is_running(s);
        if (posted) {
                *o = (struct offloaded){.task = {.fn = run_offloaded, .userdata = o}, .request = r, .fn = fn};
                atomic_store(&r->conn->offloaded, true);
                metric_add(&net_metrics[NET_OFFLOADED], 1);
                loop_post_task(s->bulk, &o->task);
        }
        pthread_mutex_unlock(&s->bulk_lock);
        if (posted)
                return;
        free(o);
        net_request_abort(r);
}

void server_stop_bulk(struct net_server *s)
{
        pthread_mutex_lock(&s->bulk_lock);
        atomic_store(&s->bulk_closed, true);
        pthread_mutex_unlock(&s->bulk_lock);
        if (!s->bulk)
                return;
        loop_stop(s->bulk);
        loop_thread_join(s->bulk);
        s->bulk = loop_free(s->bulk);
}
