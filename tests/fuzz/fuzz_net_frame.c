/* Any bytes as what peers do to a listener: a program of small steps that sends pieces of frames over a few
 * connections, answers requests that were held, hangs up. Whatever arrives in whichever pieces, the handler
 * gets the very frames that were sent, in order; answers leave in the order of the requests; and in the end
 * no memory is charged any more. */
#include "fuzz.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "kit.h"
#include "net/net_internal.h"

#define N_PEERS         3
#define MAX_STEPS       200
#define MAX_FRAME_BYTES 60000

/* What a frame's first byte asks of the handler. */
enum wish { ECHO, HOLD, ABORT, SILENT, IN_TURN, TAKE_FRAME, CHARGE, N_WISHES };

struct peer {
        int fd; /* our end; -1: hung up */
        struct buf sent;
        size_t parsed; /* of @sent: frames the handler got */
        uint32_t n_requests;
        int64_t last_answer;
        struct buf got;
};

struct held {
        struct net_request *request;
        uint32_t peer, number;
};

static struct {
        struct loop *loop;
        struct net_server *server;
        struct peer peers[N_PEERS];
        struct held held[N_PEERS * 64];
        size_t n_held;
} f;

static uint32_t be32(const uint8_t *p)
{
        return (uint32_t)p[0] << 24 | (uint32_t)p[1] << 16 | (uint32_t)p[2] << 8 | p[3];
}

/* An answer of @extra more bytes than it needs to tell which request it belongs to. */
static void answer(const struct held *h, size_t extra)
{
        uint8_t head[8] = {0, 0, (uint8_t)((extra + 4) >> 8), (uint8_t)(extra + 4)};
        static const uint8_t padding[UINT8_MAX * 64];
        struct buf b;

        buf_init(&b, 0);
        for (int i = 0; i < 4; i++)
                head[4 + i] = (uint8_t)(h->number >> (24 - 8 * i));
        FUZZ_CHECK(buf_append(&b, head, sizeof(head)) == 0 && buf_append(&b, padding, extra) == 0);
        net_request_reply(h->request, &b);
}

/* The next frame in what was sent is the one that came. */
static void check_frame(struct peer *p, const struct buf *frame)
{
        size_t length;

        FUZZ_CHECK(p->sent.len >= p->parsed + 4);
        length = be32(p->sent.data + p->parsed);
        FUZZ_CHECK(length == frame->len && length > 0 && length <= MAX_FRAME_BYTES);
        FUZZ_CHECK(p->sent.len >= p->parsed + 4 + length);
        FUZZ_CHECK(memcmp(p->sent.data + p->parsed + 4, frame->data, length) == 0);
        p->parsed += 4 + length;
}

static void serve(const struct held *h)
{
        struct net_request *r = h->request;
        enum wish wish = r->frame.data[0] % N_WISHES;

        if (wish == IN_TURN && !net_request_is_next(r)) {
                net_request_wait_turn(r);
                return;
        }
        if (wish == TAKE_FRAME) {
                struct buf frame = net_request_take_frame(r);

                buf_done(&frame);
        }
        if (wish == CHARGE)
                net_request_charge(r, r->frame.len);
        if (wish == ABORT)
                net_request_abort(r);
        else if (wish == SILENT)
                net_request_done(r);
        else if (wish == ECHO || wish == IN_TURN || f.n_held == ARRAY_SIZE(f.held))
                answer(h, r->frame.len % 100);
        else
                f.held[f.n_held++] = *h;
}

static void on_request(struct net_request *r, void *userdata)
{
        uint32_t i = (uint32_t)(r->peer[0] - '0');
        struct peer *p = &f.peers[i];
        bool again = r->userdata; /* it has waited for its turn */

        (void)userdata;
        if (!again) {
                check_frame(p, &r->frame);
                r->userdata = (void *)(uintptr_t)++p->n_requests;
        }
        serve(&(struct held){.request = r, .peer = i, .number = (uint32_t)(uintptr_t)r->userdata});
}

/* --- a peer --- */

static void peer_connect(uint32_t i)
{
        const char name[] = {(char)('0' + i), '\0'};
        int fds[2];

        f.peers[i] = (struct peer){.fd = -1};
        buf_init(&f.peers[i].sent, 0);
        buf_init(&f.peers[i].got, 0);
        FUZZ_CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds) == 0);
        struct net_arrival arrival = {.fd = fds[1], .listener = f.server->listeners};

        (void)snprintf(arrival.peer, sizeof(arrival.peer), "%s", name);
        worker_adopt(f.server->workers[0], &arrival);
        f.peers[i].fd = fds[0];
}

/* Back-pressure and a closed connection take less of it, or nothing. */
static void peer_send(struct peer *p, const uint8_t *data, size_t n)
{
        ssize_t sent = p->fd < 0 ? 0 : send(p->fd, data, n, MSG_NOSIGNAL | MSG_DONTWAIT);

        if (sent > 0)
                FUZZ_CHECK(buf_append(&p->sent, data, (size_t)sent) == 0);
}

static void peer_receive(struct peer *p)
{
        uint8_t some[4096];
        ssize_t n;

        while (p->fd >= 0 && (n = recv(p->fd, some, sizeof(some), MSG_DONTWAIT)) > 0)
                FUZZ_CHECK(buf_append(&p->got, some, (size_t)n) == 0);
        while (p->got.len >= 8 && p->got.len >= 4 + be32(p->got.data)) {
                int64_t number = be32(p->got.data + 4);

                FUZZ_CHECK(number > p->last_answer && number <= p->n_requests);
                p->last_answer = number;
                buf_consume(&p->got, 4 + be32(p->got.data));
        }
}

static void peer_hang_up(struct peer *p)
{
        if (p->fd >= 0)
                (void)close(p->fd);
        p->fd = -1;
}

/* --- the program --- */

/* A whole frame, or its beginning, of which only the first byte matters. */
static void send_frame(struct peer *p, struct input *in, size_t unit)
{
        static uint8_t frame[4 + UINT8_MAX * UINT8_MAX];
        size_t length = 1 + take(in) * unit, cut = take(in);

        frame[2] = (uint8_t)(length >> 8);
        frame[3] = (uint8_t)length;
        frame[4] = take(in);
        peer_send(p, frame, cut > 0 && cut < length + 4 ? cut : length + 4);
}

static void send_raw(struct peer *p, struct input *in)
{
        size_t n = MIN((size_t)take(in), (size_t)(in->end - in->at));

        peer_send(p, in->at, n);
        in->at += n;
}

static void answer_held(struct input *in)
{
        size_t i = take(in), extra = (size_t)take(in) * 64;

        if (f.n_held == 0)
                return;
        i %= f.n_held;
        answer(&f.held[i], extra);
        f.held[i] = f.held[--f.n_held];
}

static void step(struct input *in)
{
        uint8_t what = take(in);
        struct peer *p = &f.peers[what % N_PEERS];

        switch (what / N_PEERS % 8) {
        case 0:
                send_raw(p, in);
                break;
        case 1:
                send_frame(p, in, 1);
                break;
        case 2:
                send_frame(p, in, 234);
                break;
        case 3:
                answer_held(in);
                return; /* the next step finds it collected or not */
        case 4:
                peer_receive(p);
                break;
        case 5:
                if (p->fd >= 0)
                        (void)shutdown(p->fd, SHUT_WR); /* fails when the other side was quicker */
                break;
        case 6:
                peer_hang_up(p);
                break;
        default:
                return; /* the next piece arrives together with this one */
        }
        turn(f.loop);
}

static void start(void)
{
        const struct net_ops ops = {.on_request = on_request};
        struct net_limits limits;

        net_limits_default(&limits);
        limits.max_frame_bytes = MAX_FRAME_BYTES;
        limits.max_unsent_bytes = 20000;
        limits.max_queued_request_bytes = 2 * MAX_FRAME_BYTES;
        limits.max_queued_response_bytes = 30000;
        limits.max_inflight = 5;
        slog_set_level(SLOG_ERROR);
        FUZZ_CHECK(loop_new("fuzz", &f.loop) == 0);
        FUZZ_CHECK(net_server_new(f.loop, "127.0.0.1", 0, &limits, &ops, &f.server) == 0);
}

static void end_input(void)
{
        for (uint32_t i = 0; i < N_PEERS; i++) {
                peer_receive(&f.peers[i]);
                peer_hang_up(&f.peers[i]);
        }
        for (int i = 0; i < 100 && net_server_connections(f.server) > 0; i++)
                turn(f.loop);
        FUZZ_CHECK(net_server_connections(f.server) == 0);
        while (f.n_held > 0)
                answer(&f.held[--f.n_held], 1); /* nobody is there any more */
        FUZZ_CHECK(atomic_load(&f.server->budget.requests) == 0);
        FUZZ_CHECK(atomic_load(&f.server->budget.responses) == 0);
        for (uint32_t i = 0; i < N_PEERS; i++) {
                buf_done(&f.peers[i].sent);
                buf_done(&f.peers[i].got);
        }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        struct input in = {.at = data, .end = data + size};

        if (!f.loop)
                start();
        for (uint32_t i = 0; i < N_PEERS; i++)
                peer_connect(i);
        for (int i = 0; i < MAX_STEPS && in.at < in.end; i++)
                step(&in);
        end_input();
        return 0;
}
