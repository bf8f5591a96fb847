/* Answers: taken from any thread, put back in the order of the requests, and written in batches. */
#include <assert.h>
#include <errno.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include "base/clock.h"
#include "net/net_internal.h"

#define FLUSH_IOVS   64
#define FLUSH_ROUNDS 16                   /* a peer that reads as fast as we write must not hold the loop */
#define FLUSH_BYTES  ((size_t)512 * 1024) /* nor may several that replay a log */
/* Encryption makes a round several times longer, and a produce with acks=all needs three turns. */
#define TLS_FLUSH_ROUNDS 3

static void request_drop_frame(struct net_request *r)
{
        budget_charge_request(&r->conn->server->budget, 0, r->charged);
        r->charged = 0;
        buf_done(&r->frame);
}

struct net_request *request_free(struct net_request *r)
{
        struct net_conn *c = r->conn;

        request_drop_frame(r);
        budget_charge_response(&c->server->budget, 0, answer_memory(r));
        (void)atomic_fetch_sub(&c->unsent_bytes, answer_memory(r));
        answer_done(r);
        free(r);
        (void)conn_unref(c);
        return NULL;
}

/* [any thread] The one way a request ends for its handler. The lock decides between the living connection,
 * whose loop collects the answer, and a closed one, whose loop may be gone already and must not be touched.
 */
static void request_settle(struct net_request *r, enum request_outcome outcome, struct buf *response,
                           const struct net_parts *parts)
{
        struct net_conn *c = r->conn;
        bool closed;

        request_drop_frame(r); /* the answer may wait long for its turn; the question need not */
        net_request_set_pending(r, 0);
        request_end_suspension(r);
        if (response)
                r->response = buf_take(response);
        if (parts)
                r->parts = *parts;
        budget_charge_response(&c->server->budget, answer_memory(r), 0);
        (void)atomic_fetch_add(&c->unsent_bytes, answer_memory(r));

        pthread_mutex_lock(&c->lock);
        closed = c->closed;
        if (!closed) {
                r->outcome = outcome;
                list_push_back(&c->done, &r->done_node);
                conn_wake_locked(c);
        }
        pthread_mutex_unlock(&c->lock);

        if (closed)
                (void)request_free(r);
}

/* Take over what was answered since the last time. At the end of a pass this is also where answers given
 * inside on_request() arrive: without a task of their own, so that one write carries them all. */
void conn_collect(struct net_conn *c, bool end_of_pass, bool from_task)
{
        struct list done = LIST_INIT(done);

        pthread_mutex_lock(&c->lock);
        list_splice_back(&done, &c->done);
        if (end_of_pass)
                c->in_pass = false;
        if (from_task)
                c->posted = false;
        pthread_mutex_unlock(&c->lock);

        list_for_each_safe (it, tmp, &done) {
                struct net_request *r = list_entry(it, struct net_request, done_node);

                list_remove(&r->done_node);
                r->collected = true;
                if (r->outcome != REQUEST_ABORTED || c->state != CONN_OPEN)
                        continue;
                conn_set_state(c, CONN_DRAINING);
                conn_ending(c);
        }
}

static void conn_retire(struct net_conn *c, struct net_request *r)
{
        if (r->ends_output && !c->output_ended) {
                (void)shutdown(c->fd, SHUT_WR); /* it fails only if the connection is broken already */
                c->output_ended = true;
        }
        list_remove(&r->node);
        c->n_requests--;
        (void)request_free(r);
}

static struct net_request *conn_head(struct net_conn *c)
{
        struct net_request *r;

        if (list_empty(&c->requests))
                return NULL;
        r = list_entry(c->requests.next, struct net_request, node);
        return r->collected ? r : NULL;
}

/* Drop answers without bytes at the head of the queue; an aborted one ends the connection there. */
static int conn_skip_silent(struct net_conn *c)
{
        struct net_request *r;

        while ((r = conn_head(c)) && (r->response.len == 0 || c->output_ended)) {
                if (r->outcome == REQUEST_ABORTED)
                        return CONN_FAIL(CLOSE_ABORTED);
                conn_retire(c, r);
        }
        return 0;
}

static void conn_sent(struct net_conn *c, size_t n)
{
        metric_add(&net_metrics[NET_BYTES_OUT], (int64_t)n);
        while (n > 0) {
                struct net_request *r = conn_head(c);
                struct net_part next;

                assert(r);
                if (answer_next(r, &next)) { /* else one without bytes, between two that have some */
                        size_t gone = MIN(n, next.len);

                        answer_sent(r, gone);
                        n -= gone;
                }
                if (!answer_next(r, &next))
                        conn_retire(c, r);
        }
}

static void resume_sending(void *userdata)
{
        cleanup_with(conn_unrefp) struct net_conn *c = userdata;

        atomic_store(&c->awaits_disk, false);
        conn_post(c);
}

/* Returns what load_if_cold() does. */
static int await_disk(struct net_conn *c, const struct net_part *file)
{
        int r;

        if (!file->load_if_cold)
                return 0;
        if (atomic_exchange(&c->awaits_disk, true))
                return 1;
        r = file->load_if_cold(file, resume_sending, conn_ref(c));
        if (r > 0)
                return r;
        atomic_store(&c->awaits_disk, false);
        (void)conn_unref(c); /* not the last: the pass has one */
        return r;
}

/* One call's worth of what is to be sent. 0: nothing is, or nothing can be now. */
static ssize_t conn_write(struct net_conn *c)
{
        struct iovec iov[FLUSH_IOVS];
        size_t n_iov;
        struct net_part file;
        ssize_t n;

        n_iov = conn_gather(c, iov, FLUSH_IOVS, &file);
        if (n_iov == 0 && file.len == 0)
                return 0;
        n = n_iov == 0 ? await_disk(c, &file) : 0;
        if (n != 0)
                return n > 0 ? 0 : CONN_FAIL(CLOSE_ERROR);
        if (n_iov > 0) /* what precedes a piece of a file goes with it */
                n = stream_write(c->fd, c->tls, iov, n_iov, file.len > 0 ? MSG_MORE : 0);
        else
                n = stream_write_file(c->fd, c->tls, file.fd, (off_t)file.position, file.len);
        if (n < 0)
                return n == -EAGAIN ? 0 : CONN_FAIL(CLOSE_ERROR);
        return n > 0 ? n : CONN_FAIL(CLOSE_ERROR); /* the file has been cut */
}

int conn_flush(struct net_conn *c)
{
        size_t sent = 0;

        for (int round = 0; round < (c->tls ? TLS_FLUSH_ROUNDS : FLUSH_ROUNDS) && sent < FLUSH_BYTES;
             round++) {
                ssize_t n = conn_skip_silent(c);

                if (n == 0)
                        n = conn_write(c);
                if (n <= 0)
                        return (int)n;
                conn_sent(c, (size_t)n);
                sent += (size_t)n;
                c->active_ms = loop_now_ms(c->loop);
                c->sent_ms = clock_mono_ms(); /* a handler may have taken long since the pass began */
        }
        return 0;
}

struct buf net_request_take_frame(struct net_request *r)
{
        budget_charge_request(&r->conn->server->budget, 0, r->charged);
        r->charged = 0;
        return buf_take(&r->frame);
}

void net_request_charge(struct net_request *r, size_t bytes)
{
        budget_charge_request(&r->conn->server->budget, bytes, 0);
        r->charged += bytes;
}

bool net_request_abandoned(const struct net_request *r)
{
        return atomic_load(&r->conn->gone);
}

void net_request_authenticated(struct net_request *r)
{
        list_remove(&r->conn->stranger_node);
}

void net_request_make_last(struct net_request *r)
{
        if (r->conn->state == CONN_OPEN)
                conn_set_state(r->conn, CONN_DRAINING);
        conn_ending(r->conn);
}

void net_request_end_output(struct net_request *r)
{
        r->ends_output = true;
}

void net_request_mark_urgent(struct net_request *r)
{
        atomic_store(&r->conn->urgent_id, r->id);
}

bool net_request_delays_urgent(const struct net_request *r)
{
        return r->id < atomic_load(&r->conn->urgent_id);
}

bool net_request_is_next(const struct net_request *r)
{
        return r->conn->requests.next == &r->node;
}

void net_request_wait_turn(struct net_request *r)
{
        r->waits = true;
        r->conn->turn_charged += r->charged;
}

bool conn_hand_on_waiting(struct net_conn *c)
{
        struct net_request *r;

        if (list_empty(&c->requests) || conn_is_held(c))
                return false;
        r = list_entry(c->requests.next, struct net_request, node);
        if (!r->waits)
                return false;
        r->waits = false;
        c->turn_charged -= r->charged;
        pthread_mutex_lock(&c->lock);
        c->in_pass = true;
        pthread_mutex_unlock(&c->lock);
        conn_handle(c, r, clock_mono_us());
        return true;
}

void net_request_reply(struct net_request *r, struct buf *response)
{
        request_settle(r, REQUEST_ANSWERED, response, NULL);
}

void net_request_reply_parts(struct net_request *r, struct buf *response, const struct net_parts *parts)
{
        request_settle(r, REQUEST_ANSWERED, response, parts);
}

void net_request_done(struct net_request *r)
{
        request_settle(r, REQUEST_SILENT, NULL, NULL);
}

void net_request_abort(struct net_request *r)
{
        request_settle(r, REQUEST_ABORTED, NULL, NULL);
}
