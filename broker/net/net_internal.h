/* Private to net/: one connection, the worker it lives on, and the server of both. A connection and a worker
 * are touched on their loop's thread alone, but for the fields under a lock and those that are atomic.
 *
 *            first bytes                 EOF, or a request aborted
 *   accept ------------> CONN_OPEN ------------------------------> CONN_DRAINING
 *                            |   error, refused length, time-out        |  nothing left to send, error
 *                            '--------------> CONN_CLOSED <-------------'
 */
#pragma once

#include <pthread.h>
#include <stdatomic.h>
#include <sys/uio.h>

#include "base/metrics.h"
#include "base/slog.h"
#include "net/net.h"
#include "net/pending_core.h"
#include "transport/stream.h"

#define NET_SCRATCH_BYTES     (64 * 1024) /* read at most this much of one connection a wake-up */
#define NET_SHORT_READ_BYTES  (4 * 1024)  /* where it may have to be put aside while memory is short */
#define NET_PROGRESS_BYTES    ((size_t)64 * 1024) /* of a frame, in each stall_timeout_ms */
#define NET_SMALL_FRAME_BYTES (16 * 1024)
#define NET_FRAMES_PER_PASS   32 /* and hand on at most this many requests */
#define NET_ACCEPTS_PER_PASS  64
#define NET_PEER_BYTES        64

enum conn_state { CONN_OPEN, CONN_DRAINING, CONN_CLOSED, N_CONN_STATES };

enum request_outcome { REQUEST_PENDING, REQUEST_ANSWERED, REQUEST_SILENT, REQUEST_ABORTED };

enum close_reason {
        CLOSE_EOF,
        CLOSE_TRUNCATED,
        CLOSE_BAD_LENGTH,
        CLOSE_SLOW_FRAME,
        CLOSE_IDLE,
        CLOSE_STALLED,
        CLOSE_HALF_CLOSED,
        CLOSE_ABORTED,
        CLOSE_ERROR,
        CLOSE_NO_MEMORY,
        CLOSE_OVER_LIMIT,
        CLOSE_SERVER_STOPPED,
        CLOSE_HANDSHAKE,
        CLOSE_UNAUTHENTICATED,
        N_CLOSE_REASONS,
};

/* Of all loops together. Memory that is given back wakes who waits for it, whatever thread gives it. */
struct net_budget {
        size_t max_requests, max_responses;
        _Atomic size_t requests, responses;
        _Atomic int n_waiting; /* connections on the two lists */
        pthread_mutex_t lock;  /* taken before a connection's and a loop's */
        struct list queued;    /* lock; those whose frame waits for memory, the shortest first */
        struct list paused;    /* lock; those not read because too much memory is used */
};

/* What one loop has: its connections, and the one coarse timer that finds the slow and idle among them. */
struct net_worker {
        struct net_server *server;
        struct loop *loop;
        _Atomic int n_conns; /* those on their way to it included */
        struct list
                conns; /* every open connection, by last activity: the head is the next to be idle too long */
        struct list partials;  /* those in the middle of a frame, by its start */
        struct list keeping;   /* those that keep request memory and are not read for it */
        struct list ending;    /* those whose peer has sent its last byte, by when that was seen */
        struct list strangers; /* those that have yet to authenticate, oldest first */
        struct list parked;    /* those that have used up their time slice, in the order of their turns */
        struct loop_task turn_task;
        bool turn_posted;
        int n_sending; /* those whose peer does not take its answers as fast as they come */
        struct loop_timer *tick;
        bool ticking; /* the timer is armed for a look at what is slow, not only at what is idle */
        bool closed;
        struct loop_task close_task;
        struct slog_gate gate_length, gate_pressure;
        uint8_t scratch[NET_SCRATCH_BYTES];
};

struct net_listener {
        struct net_server *server;
        struct net_listener_options options;
        int fd; /* -1 once accepting has stopped */
        uint16_t port;
        struct loop_fd *source;
};

/* An accepted socket on its way to a worker. */
struct net_arrival {
        int fd;
        struct tls_stream *tls;
        const struct net_listener *listener;
        uint64_t number;
        char peer[NET_PEER_BYTES];
};

struct net_server {
        _Atomic int refs; /* the owner's, one a connection, one a task posted to a worker */
        struct net_limits limits;
        struct net_ops ops;
        struct net_budget budget;
        _Atomic size_t pending_bytes;
        struct pending_rate pending_rate;
        _Atomic int n_conns;
        struct net_worker **workers;
        size_t n_workers;

        pthread_mutex_t bulk_lock; /* for starting and closing the bulk thread */
        struct loop *bulk;
        _Atomic bool bulk_closed;

        /* the listener, on the first worker's loop */
        struct net_listener listeners[NET_LISTENERS_MAX];
        size_t n_listeners;
        struct handshaker *handshaker;   /* NULL without TLS */
        struct loop_timer *accept_timer; /* armed while accepting is paused for want of descriptors */
        bool accept_failing;
        uint64_t n_accepted;
        struct slog_gate gate_limit;
};

struct net_conn {
        _Atomic int refs; /* the worker's, one a request, one while the task is posted */
        struct loop *loop;
        struct net_worker *worker;
        struct net_server *server; /* referenced */
        int fd;
        struct loop_fd *source;
        struct tls_stream *tls;
        const struct net_listener *listener;
        void *session;
        uint32_t events;
        enum conn_state state;
        char peer[NET_PEER_BYTES];
        uint64_t number;
        bool on_trial; /* beyond the limit: its first request decides, and has to come soon */

        /* input: prefix, then body; bytes read but not yet looked at wait in the stash */
        uint8_t prefix[4];
        size_t prefix_len;
        struct buf frame;
        size_t frame_len; /* 0: waiting for the prefix */
        struct buf stash;
        int frames_left; /* of this pass */
        size_t frame_charged, stash_charged;
        size_t turn_charged; /* of requests that wait for their turn */
        _Atomic bool queued; /* the frame waits for memory; frame_charged is the budget's to write then */
        _Atomic bool paused;
        _Atomic size_t pending_bytes;
        struct pending_history pending_history;
        _Atomic int64_t muted_until_ms; /* 0: not muted */
        struct loop_timer *unmute;      /* NULL until it is first muted */

        /* time slices */
        int64_t slice_end_us; /* of this pass; 0: no handler has run in it */
        struct list parked_node;
        _Atomic int n_yielded;  /* the length of the list, for reading without the lock */
        _Atomic bool offloaded; /* a request of it is with the bulk thread */
        _Atomic int n_suspended;

        /* output */
        struct list requests; /* net_request.node, in order of arrival, until the answer has left */
        int n_requests;
        bool output_ended;           /* see net_request_end_output() */
        _Atomic bool awaits_disk;    /* the next bytes to send are being loaded */
        _Atomic size_t unsent_bytes; /* memory of responses not yet handed to the kernel */
        _Atomic uint64_t urgent_id;  /* of its latest urgent request */
        _Atomic bool gone;           /* closed; for handlers */

        int64_t active_ms, frame_since_ms, frame_active_ms, sent_ms, ending_since_ms, born_ms;
        struct list worker_node, partial_node, keeping_node, ending_node, stranger_node;
        struct list queue_node, paused_node; /* the budget's lock */

        pthread_mutex_t
                lock;        /* guards what follows, and the done_node/outcome/response of pending requests */
        struct list done;    /* answered, not yet collected by the loop */
        struct list yielded; /* net_request.done_node */
        struct loop_task task;
        bool posted, in_pass, closed;
};

/* server.c */
struct net_server *server_ref(struct net_server *s);
struct net_server *server_unref(struct net_server *s);
void server_say_refused(struct net_server *s,
                        const char *peer);                      /* [any loop] over the limit of connections */
void server_admit(struct net_server *s, struct net_arrival *a); /* to a worker, if there is room */

/* handshake.c */
int handshaker_new(struct net_server *s, struct handshaker **ret) must_check;
struct handshaker *handshaker_free(struct handshaker *h);
void handshaker_take(struct handshaker *h, struct net_arrival *a);

/* worker.c */
int worker_new(struct net_server *s, struct loop *l, struct net_worker **ret) must_check;
struct net_worker *worker_free(struct net_worker *w); /* it is closed */
void worker_close(struct net_worker *w);              /* end all its connections */
void worker_adopt(struct net_worker *w,
                  struct net_arrival *a); /* takes @a over; plaintext: on the first loop */
void arrival_drop(struct net_arrival *a);
void worker_tick_soon(struct net_worker *w); /* something is slow: look at it before long */

/* conn.c */
/* NULL: @a stays the caller's. */
struct net_conn *conn_new(struct net_worker *w, const struct net_arrival *a);
void conn_close(struct net_conn *c, enum close_reason why);
void conn_set_state(struct net_conn *c, enum conn_state to);
void conn_work(struct net_conn *c, bool readable, bool from_task);
void conn_post(struct net_conn *c); /* conn_work() as a task */
/* The same under the lock of an open connection, unless its current pass will see what has changed. */
void conn_wake_locked(struct net_conn *c);
struct net_conn *conn_unref(struct net_conn *c);
static inline struct net_conn *conn_ref(struct net_conn *c)
{
        (void)atomic_fetch_add_explicit(&c->refs, 1, memory_order_relaxed);
        return c;
}
static inline void conn_unrefp(struct net_conn **c)
{
        (void)conn_unref(*c);
}
/* Back-pressure: may bytes of this connection be read and handed on, as far as it is its own doing, and by
 * what all use together? */
bool conn_has_turn(const struct net_conn *c);
bool conn_may_read(const struct net_conn *c);
/* The peer has sent its last byte. Answers may leave still, but not for ever. */
void conn_ending(struct net_conn *c);
static inline bool conn_mid_frame(const struct net_conn *c)
{
        return c->prefix_len > 0;
}

/* slice.c */
/* Has it a request that must be continued before the next one is handed on? */
static inline bool conn_has_unfinished(const struct net_conn *c)
{
        /* In this order, because each of these states is entered before the one before it ends. */
        return atomic_load(&c->offloaded) || atomic_load(&c->n_suspended) > 0 ||
               atomic_load(&c->n_yielded) > 0;
}
static inline bool conn_is_held(const struct net_conn *c)
{
        return list_linked(&c->parked_node) || conn_has_unfinished(c);
}
/* Call the handler of @r or its continuation, and park the connection if that uses up its slice. */
void conn_handle(struct net_conn *c, struct net_request *r, int64_t now_us);
void conn_park(struct net_conn *c);
void request_end_suspension(struct net_request *r); /* if it has one; the caller wakes the connection */
void conn_resume(struct net_conn *c);               /* one yielded request, unless the connection is parked */
void conn_end_yielded(struct net_conn *c);          /* it has closed */
void worker_on_turn(void *userdata);
void server_stop_bulk(struct net_server *s); /* waits for the request in progress and aborts the others */

/* conn_in.c: one bounded step of input. 0, or a close_reason as -(reason) - 1 (see CONN_FAIL). */
#define CONN_FAIL(reason) (-1 - (int)(reason))
int conn_input(struct net_conn *c, bool readable) must_check;

/* mute.c */
int conn_schedule_unmute(struct net_conn *c) must_check; /* 0 or CONN_FAIL() */

/* pending.c */
bool conn_has_too_much_pending(const struct net_conn *c);

/* conn_out.c */
void conn_collect(struct net_conn *c, bool end_of_pass, bool from_task);
int conn_flush(struct net_conn *c) must_check; /* 0 or CONN_FAIL() */
/* Is the first request one that waited for its turn? Then it has been handed on. */
bool conn_hand_on_waiting(struct net_conn *c);
struct net_request *request_free(struct net_request *r);

/* answer.c */
size_t answer_memory(const struct net_request *r); /* that it takes until it has left */
/* What of it leaves next, in one piece. False: all has. */
bool answer_next(const struct net_request *r, struct net_part *ret);
void answer_sent(struct net_request *r, size_t n); /* of that piece */
void answer_done(struct net_request *r);
/* As much of the answers from the head on as one call takes. *ret_file: or the piece of a file that is next.
 */
size_t conn_gather(struct net_conn *c, struct iovec *iov, size_t n, struct net_part *ret_file);

/* budget.c */
int budget_init(struct net_budget *b, const struct net_limits *limits) must_check;
void budget_done(struct net_budget *b);
void budget_charge_request(struct net_budget *b, size_t more, size_t less); /* [any thread] */
void budget_charge_response(struct net_budget *b, size_t more, size_t less);
bool budget_short_of_requests(const struct net_budget *b);
void conn_admit(struct net_conn *c); /* frame_len is known: set it aside, or queue the connection */
void conn_charge_stash(struct net_conn *c);
void conn_uncharge(struct net_conn *c);                  /* it closes */
void conn_update_paused(struct net_conn *c);             /* wait for others' memory, or no longer */
bool conn_keeps_memory(const struct net_conn *c);        /* for what does not go on by itself */
bool conn_blocked(const struct net_conn *c);             /* too much memory is used to read more of it */
void worker_press(struct net_worker *w, int64_t now_ms); /* cut off who holds up others */

/* addr.c */
int addr_listen(const char *host, uint16_t port, int *ret_fd, uint16_t *ret_port) must_check;
struct sockaddr_storage;
void addr_format(const struct sockaddr_storage *sa, char out[NET_PEER_BYTES]);

/* net_metrics.c */
enum net_metric {
        NET_BYTES_IN,
        NET_BYTES_OUT,
        NET_REQUESTS,
        NET_CONNECTIONS,
        NET_CONNECTION_LIMIT,
        NET_ACCEPTED,
        NET_QUEUED_REQUEST_BYTES,
        NET_UNSENT_RESPONSE_BYTES,
        NET_FRAMES_QUEUED,
        NET_SLICES_USED_UP,
        NET_OFFLOADED,
        N_NET_METRICS
};
extern struct metric net_metrics[N_NET_METRICS];
void net_metrics_register(void);
void net_metrics_closed(enum close_reason why);
const char *close_reason_name(enum close_reason why);
