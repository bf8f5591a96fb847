/* TCP listener and length-prefixed request connections on one loop or several. Knows bytes, not API keys.
 *
 * A connection lives on one loop for its whole life: of the server's loops the one with the fewest when it
 * was accepted. Each complete frame becomes a net_request, handed to on_request on that loop's thread, so
 * with several loops on_request is called on several threads at once; it is answered exactly once, from any
 * thread, and responses leave in request order however they were completed. Limits: a frame longer than
 * max_frame_bytes closes the connection before any byte of it is allocated; a frame that does not complete
 * within frame_timeout_ms (slow loris) closes it; reading stops while more than max_inflight requests of the
 * connection are unanswered or max_unsent_bytes wait to be sent (back-pressure); idle connections are closed
 * after idle_timeout_ms; buffers grow as bytes arrive, never by what the prefix promises. A connection that
 * neither takes its responses nor sends for idle_timeout_ms is closed too; one whose requests the handler
 * still holds is not idle. A peer that shuts down its sending half still gets the answers to what it sent,
 * until none has left for frame_timeout_ms: whether it is there at all, nobody can tell.
 *
 * All connections together, on whatever loops, hold at most max_queued_request_bytes of requests (frames
 * begun, and frames that handlers have and have not answered or taken) plus 32 KiB a connection, and
 * max_queued_response_bytes of answers plus what handlers answer at once with; beyond that they are not read
 * (budget.c). A peer that stands still for stall_timeout_ms while others wait for that memory is closed.
 *
 * Connections share their loop in time slices (slice.c). A handler with much to do yields or offloads. */
#pragma once

#include "base/buf.h"
#include "base/loop.h"
#include "transport/tls.h"

struct net_server;
struct net_conn;
struct tls_subject;

/* A part of an answer that is sent from where it is, in place of being copied into the buffer. */
struct net_part {
        size_t at;        /* it goes behind so many bytes of the buffer; ascending */
        size_t len;       /* > 0 */
        const void *data; /* NULL: in a file */
        int fd;
        int64_t position;
        /* Optional, for a file. 1: sending @rest would wait for the disk, and any thread will call
         * @resume(@conn) once. 0: send it. -errno: it must not be sent, so the connection is closed. */
        int (*load_if_cold)(const struct net_part *rest, void (*resume)(void *), void *conn);
        void *userdata;
};
struct net_parts {
        struct net_part *items; /* with what they point to, valid until release() */
        size_t n;
        size_t held_bytes;               /* memory that they keep */
        void (*release)(void *userdata); /* [any thread] once, when they have been sent or never will be */
        void *userdata;
};

struct net_request {
        struct net_conn *conn; /* valid as a token until answered; do not dereference */
        struct buf frame;      /* without the prefix; owned by the request until it is answered */
        int64_t received_us;   /* clock_mono_us() */
        uint64_t id;           /* process-wide, for traces (R72) */
        const char *peer;      /* "127.0.0.1:40312", valid until answered */
        uint64_t connection;   /* those accepted later have a higher number */
        void *userdata;        /* the handler's own */
        const void *listener;  /* the userdata of its listener */
        void **session;        /* the handler's state for the connection; see net_ops.free_session */
        /* Of the client's verified certificate, or NULL; valid inside on_request(). */
        const struct tls_subject *subject;
        /* private */
        struct list node, done_node;
        struct buf response;
        struct net_parts parts;
        size_t buffer_sent, part, part_sent; /* of the answer; @part: the first that has not left */
        size_t charged;                      /* of the budget, for the frame */
        size_t pending_bytes;
        int64_t slice_end_us;
        void (*resume)(void *userdata); /* while it is yielded */
        void *resume_userdata;
        int outcome;
        bool collected, waits, ends_output, suspended;
};

struct net_limits {
        size_t max_frame_bytes, max_unsent_bytes; /* of one connection */
        size_t max_queued_request_bytes;          /* of all; at least twice max_frame_bytes is granted */
        size_t max_queued_response_bytes;
        size_t max_pending_bytes;          /* of all, see net_request_set_pending(); 0: no limit */
        int max_inflight, max_connections; /* at least two in flight are granted */
        int reserved_connections;          /* beyond max_connections, for who may exceed it */
        int max_handshakes; /* TLS, in progress; from half of it on, a new one replaces the oldest */
        int64_t frame_timeout_ms, idle_timeout_ms, stall_timeout_ms;
        int64_t authentication_timeout_ms; /* for the TLS handshake, and again for SASL */
};

#define NET_LISTENERS_MAX               8
#define NET_UNAUTHENTICATED_FRAME_BYTES 16384

struct net_listener_options {
        struct tls_context *tls; /* NULL: plaintext */
        bool authenticates;      /* limit frame size and time until net_request_authenticated() */
        const void *userdata;
};

struct net_ops {
        /* [any thread] When the connection and its requests are gone, if it has a session. */
        void (*free_session)(void *session);
        /* [connection's loop] Beyond max_connections: may the connection stay whose first request @frame is?
         * NULL: nobody is accepted then. */
        bool (*may_exceed_limit)(const struct buf *frame);
        /* [connection's loop] Polled while a connection is muted: must it be read now? May be NULL. */
        bool (*ends_mute)(void *session, void *userdata);
        /* [any thread] A connection is admitted; @connections includes it. May be NULL. */
        void (*on_admission)(int connections);
        /* [connection's loop] The handler owns answering @r: one of the three calls below, now or later; or
         * it lets it wait its turn and gets it again. */
        void (*on_request)(struct net_request *r, void *userdata);
        void *userdata;
};

/* 100 MiB frames, 16 MiB unsent, 512 MiB of requests and of responses, 64 in flight, 10000 connections, 256
 * beyond them, 2048 handshakes, 30 s a frame, 10 min idle, 3 s standing still. */
void net_limits_default(struct net_limits *ret);
/* Bind and listen. @port 0: the kernel's choice, see net_server_port(). -errno of socket/bind/listen. */
int net_server_new(struct loop *l, const char *host, uint16_t port, const struct net_limits *limits,
                   const struct net_ops *ops, struct net_server **ret) must_check;
/* With @host NULL, net_server_new() opens no listener. This adds one, before the loops run, and returns its
 * port or -errno. All listeners share the limits. */
int net_server_listen(struct net_server *s, const char *host, uint16_t port,
                      const struct net_listener_options *o) must_check;
/* Connections may live on @l as well. Before any of the loops runs. -ENOMEM. */
int net_server_add_loop(struct net_server *s, struct loop *l) must_check;
uint16_t net_server_port(const struct net_server *s);
/* Thread of the first loop: close the listener, keep connections. */
void net_server_stop_accepting(struct net_server *s);
/* Thread of the first loop, or while none runs. Closes everything: the first loop's connections at once,
 * those of each other loop as a task that has run when a later loop_call() to that loop returns, or the loop
 * was freed. Requests still unanswered may be answered later without effect. */
struct net_server *net_server_free(struct net_server *s);
DEFINE_FREEP(struct net_server, net_server_free)
int net_server_connections(const struct net_server *s); /* [any thread] */

/* Inside on_request(): lift the limits of an unauthenticated connection. */
void net_request_authenticated(struct net_request *r);
/* Inside on_request(): read nothing more, and close the connection when its answers have left. */
void net_request_make_last(struct net_request *r);
/* [any thread] Before @r is answered: once its answer has left, shut down the sending half of the connection.
 * Requests are still read and handled until the peer closes it, however abruptly; their responses are
 * discarded. */
void net_request_end_output(struct net_request *r);
/* [any thread] Before @r is answered: read no further request of its connection until clock_mono_ms() reaches
 * @until_ms. */
void net_request_mute(struct net_request *r, int64_t until_ms);
/* Inside on_request(): is the answer to @r the next to leave? */
bool net_request_is_next(const struct net_request *r);
/* Instead of answering, inside on_request(): hand @r on once more when it is the next. For
 * answers that would be out of date when those before them have left. */
void net_request_wait_turn(struct net_request *r);
/* [any thread] Has the handler of @r used up its connection's time slice? */
bool net_request_should_yield(const struct net_request *r);
/* [any thread] Continue @r with @fn on its connection's loop, after other connections have had a turn. No
 * later request of the connection is handed on before. If the connection closes, @fn is called at that moment
 * or immediately; it must check net_request_abandoned() and not yield again then. */
void net_request_yield(struct net_request *r, void (*fn)(void *userdata), void *userdata);
/* [the thread that handles @r] Hand on no later request of its connection until @r is yielded or answered.
 * false: memory for requests is too short to keep one waiting. */
bool net_request_suspend(struct net_request *r) must_check;
void net_request_hold(struct net_request *r); /* the same, also when memory is short */
/* [the thread that handles @r] Until it is answered, @r stands for @bytes of work that all connections share.
 * Beyond a limit of at most max_pending_bytes, a connection with much of that work is not read (pending.c).
 */
void net_request_set_pending(struct net_request *r, size_t bytes);
/* [the thread that handles @r] Whether its frame would reach that limit. */
bool net_request_meets_congestion(const struct net_request *r);
/* [likewise] Whether its connection waits for pending work nearly all the time. */
bool net_request_waits_constantly(const struct net_request *r);
/* Inside on_request(), instead of answering: call @fn with net_ops.userdata on the server's bulk thread,
 * which serves one request at a time. No later request of the connection is handed on until @fn returns. If
 * that is impossible, or the connection has closed, @r is aborted instead. */
void net_request_offload(struct net_request *r, void (*fn)(struct net_request *r, void *userdata));
/* Inside on_request(): the requests ahead of @r on its connection should end soon. */
void net_request_mark_urgent(struct net_request *r);
/* [any thread] Until @r is answered: is an urgent request waiting behind it? */
bool net_request_delays_urgent(const struct net_request *r);
/* [the thread that handles @r] The frame becomes the caller's, who frees it before it returns
 * although @r goes on waiting. It is no longer counted. */
struct buf net_request_take_frame(struct net_request *r);
/* [the thread that handles @r] Count @bytes that the handler holds for @r until it is answered, or its
 * frame taken. */
void net_request_charge(struct net_request *r, size_t bytes);
/* The same, but only if they fit into the budget. */
bool net_request_reserve(struct net_request *r, size_t bytes) must_check;
/* [any thread] Until @r is answered: is its connection gone, so that no answer can leave any more? */
bool net_request_abandoned(const struct net_request *r);
/* [any thread] Until @r is answered: how many bytes of a large answer there is memory for now. */
size_t net_response_room(const struct net_request *r);
/* [any thread] @response (prefix included) is taken over. @r is freed. */
void net_request_reply(struct net_request *r, struct buf *response);
/* [any thread] The same with more than a buffer. A file that turns out to be shorter ends the connection. */
void net_request_reply_parts(struct net_request *r, struct buf *response, const struct net_parts *parts);
/* [any thread] Answer with nothing (acks=0). */
void net_request_done(struct net_request *r);
/* [any thread] Close the connection (malformed request, acks=0 failure); answers before this one still leave.
 */
void net_request_abort(struct net_request *r);
