/* What all connections of a server together may hold in memory, and what happens when that is little.
 *
 * Requests: a frame of more than NET_SMALL_FRAME_BYTES is read only once its whole length has been set aside,
 * so that what has begun can also end: were memory given out byte by byte, any number of half-sent frames
 * could fill it and none could be completed. Those that wait are served by length, the shortest first. Small
 * frames are counted and never wait, one a connection: what keeps a cluster alive is small. While others
 * wait, a peer is cut off that sends almost nothing of its frame, or keeps memory for what stands behind an
 * answer that does not leave.
 *
 * Responses: past half of the limit a connection that has not taken its answers is not read, past the limit
 * none is; a peer that takes nothing meanwhile is cut off. Handlers with large answers ask
 * net_response_room() first.
 *
 * Connections are back-pressured, not closed; only who stands still and so holds up others is. */
#include "base/slog.h"
#include "net/net_internal.h"

int budget_init(struct net_budget *b, const struct net_limits *limits)
{
        /* A frame that is allowed must fit, also beside many small ones. */
        b->max_requests = MAX(limits->max_queued_request_bytes, 2 * limits->max_frame_bytes);
        b->max_responses = MAX(limits->max_queued_response_bytes, (size_t)1);
        list_init(&b->queued);
        list_init(&b->paused);
        return -pthread_mutex_init(&b->lock, NULL);
}

void budget_done(struct net_budget *b)
{
        (void)pthread_mutex_destroy(&b->lock);
}

/* --- who waits --- */

/* Set @len aside if it fits. Two loops may ask at once. */
static bool reserve(struct net_budget *b, size_t len)
{
        size_t used = atomic_load(&b->requests);

        do {
                if (used >= b->max_requests || len > b->max_requests - used)
                        return false;
        } while (!atomic_compare_exchange_weak(&b->requests, &used, used + len));
        metric_add(&net_metrics[NET_QUEUED_REQUEST_BYTES], (int64_t)len);
        return true;
}

bool net_request_reserve(struct net_request *r, size_t bytes)
{
        if (!reserve(&r->conn->server->budget, bytes))
                return false;
        r->charged += bytes;
        return true;
}

static void admit_queued(struct net_budget *b)
{
        while (!list_empty(&b->queued)) {
                struct net_conn *c = list_entry(b->queued.next, struct net_conn, queue_node);

                if (!reserve(b, c->frame_len))
                        return;
                c->frame_charged = c->frame_len;
                list_remove(&c->queue_node);
                (void)atomic_fetch_sub(&b->n_waiting, 1);
                atomic_store(&c->queued, false);
                conn_post(c);
        }
}

static void resume(struct net_budget *b, struct net_conn *c)
{
        list_remove(&c->paused_node);
        (void)atomic_fetch_sub(&b->n_waiting, 1);
        atomic_store(&c->paused, false);
        conn_post(c);
}

/* Let go on who can. A connection is unlinked before it is closed, so those on the lists are alive. */
static void relieve(struct net_budget *b)
{
        pthread_mutex_lock(&b->lock);
        admit_queued(b);
        /* Well below the line, so that a crowd is not woken for every answer that leaves. */
        while (!list_empty(&b->paused) &&
               atomic_load(&b->responses) < b->max_responses / 2 - b->max_responses / 8 &&
               atomic_load(&b->requests) < b->max_requests - b->max_requests / 8)
                resume(b, list_entry(b->paused.next, struct net_conn, paused_node));
        pthread_mutex_unlock(&b->lock);
}

/* Those that relieve() would leave waiting although they are no longer blocked: what keeps memory above its
 * line may be too little to be cut off, and stay for long. */
static void relieve_unblocked(struct net_budget *b)
{
        if (atomic_load(&b->n_waiting) == 0)
                return;
        pthread_mutex_lock(&b->lock);
        list_for_each_safe (it, tmp, &b->paused) {
                struct net_conn *c = list_entry(it, struct net_conn, paused_node);
                size_t max = atomic_load(&c->unsent_bytes) > 0 ? b->max_responses / 2 : b->max_responses;

                if (atomic_load(&b->responses) < max && atomic_load(&b->requests) < b->max_requests)
                        resume(b, c);
        }
        pthread_mutex_unlock(&b->lock);
}

/* The shortest first; from the back, so that a crowd of equals is joined at once. */
static void queue_insert(struct net_budget *b, struct net_conn *c)
{
        struct list *at = b->queued.prev;

        while (at != &b->queued && list_entry(at, struct net_conn, queue_node)->frame_len > c->frame_len)
                at = at->prev;
        list_insert_after_(at, &c->queue_node);
}

void conn_admit(struct net_conn *c)
{
        struct net_budget *b = &c->server->budget;

        if (c->frame_len <= NET_SMALL_FRAME_BYTES) {
                c->frame_charged = c->frame_len;
                budget_charge_request(b, c->frame_charged, 0);
                return;
        }
        if (reserve(b, c->frame_len)) {
                c->frame_charged = c->frame_len;
                return;
        }
        pthread_mutex_lock(&b->lock);
        queue_insert(b, c);
        atomic_store(&c->queued, true);
        (void)atomic_fetch_add(&b->n_waiting, 1);
        pthread_mutex_unlock(&b->lock);
        metric_add(&net_metrics[NET_FRAMES_QUEUED], 1);
        relieve(b); /* what was given back before it was on the list has woken nobody */
}

void conn_update_paused(struct net_conn *c)
{
        struct net_budget *b = &c->server->budget;
        bool wants = c->state == CONN_OPEN && conn_blocked(c);

        if (wants == atomic_load(&c->paused))
                return;
        pthread_mutex_lock(&b->lock);
        if (wants != list_linked(&c->paused_node)) {
                if (wants)
                        list_push_back(&b->paused, &c->paused_node);
                else
                        list_remove(&c->paused_node);
                (void)atomic_fetch_add(&b->n_waiting, wants ? 1 : -1);
        }
        atomic_store(&c->paused, wants);
        pthread_mutex_unlock(&b->lock);
        if (wants)
                relieve(b);
}

/* --- what is used --- */

static void charge(struct net_budget *b, _Atomic size_t *total, enum net_metric which, size_t more,
                   size_t less)
{
        if (more == less)
                return;
        (void)atomic_fetch_add(total, more - less); /* unsigned: wraps to a subtraction */
        metric_add(&net_metrics[which], (int64_t)more - (int64_t)less);
        if (more < less && atomic_load(&b->n_waiting) > 0)
                relieve(b);
}

void budget_charge_request(struct net_budget *b, size_t more, size_t less)
{
        charge(b, &b->requests, NET_QUEUED_REQUEST_BYTES, more, less);
}

void budget_charge_response(struct net_budget *b, size_t more, size_t less)
{
        charge(b, &b->responses, NET_UNSENT_RESPONSE_BYTES, more, less);
}

size_t net_response_room(const struct net_request *r)
{
        const struct net_budget *b = &r->conn->server->budget;
        size_t used = atomic_load(&b->responses), soft = b->max_responses / 2;

        return used < soft ? soft - used : 0;
}

bool budget_short_of_requests(const struct net_budget *b)
{
        return atomic_load(&b->requests) > b->max_requests / 2;
}

void conn_charge_stash(struct net_conn *c)
{
        budget_charge_request(&c->server->budget, c->stash.cap, c->stash_charged);
        c->stash_charged = c->stash.cap;
}

void conn_uncharge(struct net_conn *c)
{
        struct net_budget *b = &c->server->budget;

        pthread_mutex_lock(&b->lock); /* always: relieve() may be about to post it */
        (void)atomic_fetch_sub(&b->n_waiting, list_linked(&c->queue_node) + list_linked(&c->paused_node));
        list_remove(&c->queue_node);
        list_remove(&c->paused_node);
        pthread_mutex_unlock(&b->lock);
        budget_charge_request(b, 0, c->frame_charged + c->stash_charged);
        c->frame_charged = c->stash_charged = 0;
}

bool conn_blocked(const struct net_conn *c)
{
        const struct net_budget *b = &c->server->budget;
        size_t used = atomic_load(&b->responses), max = b->max_responses;

        if (used >= max || (used >= max / 2 && atomic_load(&c->unsent_bytes) > 0))
                return true;
        /* Small frames do not wait, so whoever has a request with a handler must. */
        return c->n_requests > 0 && atomic_load(&b->requests) >= b->max_requests;
}

/* --- who holds up others --- */

/* Requests behind one that has no answer yet, or a frame begun by a peer that takes no answers: neither goes
 * on before something else does. A yielded or offloaded request may keep its frame for minutes. */
bool conn_keeps_memory(const struct net_conn *c)
{
        size_t begun = conn_has_turn(c) || atomic_load(&c->queued) ? 0 : c->frame_charged;

        return c->turn_charged + begun > NET_SMALL_FRAME_BYTES || conn_has_unfinished(c);
}

/* Since when no answer has left, or the first one is waited for. */
static int64_t stands_since_ms(const struct net_conn *c)
{
        const struct net_request *first = list_entry(c->requests.next, struct net_request, node);

        return list_empty(&c->requests) ? c->sent_ms : MAX(c->sent_ms, first->received_us / 1000);
}

static void cut_off(struct net_conn *c, enum close_reason why, const char *what)
{
        struct net_budget *b = &c->server->budget;
        int64_t suppressed;

        if (slog_gate_pass(&c->worker->gate_pressure, loop_now_ms(c->loop), &suppressed))
                slog_warning("net-memory-short", what, SL_STR("peer", c->peer),
                             SL_INT("frame_bytes", c->frame_len), SL_INT("received_bytes", c->frame.len),
                             SL_INT("unsent_bytes", atomic_load(&c->unsent_bytes)),
                             SL_INT("request_bytes", atomic_load(&b->requests)),
                             SL_INT("response_bytes", atomic_load(&b->responses)),
                             SL_INT("suppressed", suppressed));
        conn_close(c, why);
}

static bool frames_wait(struct net_budget *b)
{
        bool any;

        pthread_mutex_lock(&b->lock);
        any = !list_empty(&b->queued);
        pthread_mutex_unlock(&b->lock);
        return any;
}

void worker_press(struct net_worker *w, int64_t now_ms)
{
        struct net_budget *b = &w->server->budget;
        int64_t timeout_ms = w->server->limits.stall_timeout_ms;

        list_for_each_safe (it, tmp, &w->partials) {
                struct net_conn *c = list_entry(it, struct net_conn, partial_node);

                if (!frames_wait(b)) /* any more: closing one has made room */
                        break;
                if (now_ms - c->frame_active_ms >= timeout_ms)
                        cut_off(c, CLOSE_SLOW_FRAME,
                                "request memory exhausted; closing a connection stalled mid-request");
        }
        list_for_each_safe (it, tmp, &w->keeping) {
                struct net_conn *c = list_entry(it, struct net_conn, keeping_node);

                if (!frames_wait(b))
                        break;
                if (now_ms - stands_since_ms(c) >= timeout_ms)
                        cut_off(c, CLOSE_STALLED,
                                "request memory exhausted; closing a connection with a slow request, or with "
                                "requests queued behind an unsent response");
        }
        if (w->n_sending > 0 && atomic_load(&b->responses) >= b->max_responses / 2) {
                list_for_each_safe (it, tmp, &w->conns) {
                        struct net_conn *c = list_entry(it, struct net_conn, worker_node);

                        if (c->events & EPOLLOUT && now_ms - c->sent_ms >= timeout_ms)
                                cut_off(c, CLOSE_STALLED,
                                        "response memory exhausted; closing a connection that is not reading "
                                        "its responses");
                }
        }
        relieve_unblocked(b);
}
