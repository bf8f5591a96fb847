/* Ends chosen connections between two requests, a few at a time. See net_server_dismiss(). */
#include "net/net_internal.h"

#define INTERVAL_MS     4 /* between two of the whole server, because each client repeats its handshake */
#define CHECKS_PER_TICK 256

/* Closing a socket with unread requests would reset it, which can destroy responses in transit. The client
 * would then repeat requests that have succeeded. So only the sending half is shut down. */
static void conn_dismiss(struct net_conn *c)
{
        c->dismissed = true;
        metric_add(&net_metrics[NET_DISMISSED], 1);
        if (list_empty(&c->requests))
                conn_end_output(c);
        else
                net_request_end_output(list_entry(c->requests.prev, struct net_request, node));
}

static bool is_chosen(const struct net_conn *c)
{
        const struct net_ops *ops = &c->server->ops;

        /* The bulk thread may be using the session of an offloaded request. */
        return c->state == CONN_OPEN && !c->dismissed && c->session && !atomic_load(&c->offloaded) &&
               ops->should_dismiss(c->session, ops->userdata);
}

static int on_timer(struct loop *l, void *userdata)
{
        struct net_worker *w = userdata;

        (void)l;
        for (int i = 0; i < CHECKS_PER_TICK && !list_empty(&w->candidates); i++) {
                struct net_conn *c = list_entry(w->candidates.next, struct net_conn, candidate_node);

                list_remove(&c->candidate_node);
                if (is_chosen(c)) {
                        conn_dismiss(c);
                        break;
                }
        }
        if (!list_empty(&w->candidates))
                loop_timer_arm(w->dismissal, INTERVAL_MS * (int64_t)w->server->n_workers, 0);
        return 0;
}

static void begin_round(struct net_worker *w, int64_t delay_ms)
{
        if (w->closed || (!w->dismissal && loop_add_timer(w->loop, on_timer, w, &w->dismissal) < 0))
                return;
        /* The most recently active connection comes first. */
        list_for_each (it, &w->conns) {
                struct net_conn *c = list_entry(it, struct net_conn, worker_node);

                list_remove(&c->candidate_node);
                list_push_front(&w->candidates, &c->candidate_node);
        }
        loop_timer_arm(w->dismissal, delay_ms, 0);
}

struct round {
        struct loop_task task;
        struct net_worker *worker; /* its server is referenced */
        int64_t delay_ms;
};

static void on_round(void *userdata)
{
        cleanup_with(freep) struct round *r = userdata;

        begin_round(r->worker, r->delay_ms);
        (void)server_unref(r->worker->server);
}

void net_server_dismiss(struct net_server *s, int64_t delay_ms)
{
        for (size_t i = 0; i < s->n_workers; i++) {
                struct round *r = malloc(sizeof(*r));

                if (!r)
                        return;
                *r = (struct round){.task = {.fn = on_round, .userdata = r},
                                    .worker = server_ref(s)->workers[i],
                                    .delay_ms = delay_ms};
                loop_post_task(r->worker->loop, &r->task);
        }
}
