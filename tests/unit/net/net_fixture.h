/* A server on a loop of its own thread, a handler that answers at once or holds, and plain blocking clients.
 */
#pragma once

#include <pthread.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <setjmp.h>
#include <cmocka.h>

#include "net/net.h"

#define DEADLINE_MS 60000 /* of every wait: long enough for a loaded machine */
#define MAX_HELD    4096
#define MAX_LOOPS   8

enum handler {
        HANDLER_ECHO,
        HANDLER_HOLD,
        HANDLER_BIG,
        HANDLER_IN_TURN, /* "w…" waits its turn, the rest is held */
        HANDLER_TAKE,    /* takes the frame, and holds */
};

struct fixture {
        struct loop *loop; /* the first; the listener's */
        struct loop *more_loops[MAX_LOOPS - 1];
        int n_loops; /* 1; or what $NET_TEST_LOOPS says, or the test */
        struct net_server *server;
        struct net_limits limits;
        bool (*may_exceed_limit)(const struct buf *frame);
        _Atomic int handler;
        void (*on_request)(struct net_request *r, void *userdata); /* not NULL: instead of @handler */
        size_t big_bytes;                                          /* HANDLER_BIG answers with so many */
        pthread_mutex_t lock;
        pthread_cond_t changed;
        struct net_request *held[MAX_HELD];
        int held_on[MAX_HELD]; /* which loop's thread it came on; 0: the first */
        int n_held;            /* ever; answered ones are NULL */
        _Atomic int n_waiting; /* HANDLER_IN_TURN: how often a request was told to wait */
};

void fixture_init(
        struct fixture *f); /* default limits, HANDLER_ECHO; change what the test needs, then start */
void fixture_start(struct fixture *f, const char *host);
/* The clock of servers in tests that are linked with --wrap (meson.build) stands still but for this. All
 * loops have done what was due when this returns, and what came in before. */
void fixture_pass_time(struct fixture *f, int64_t ms);
void fixture_spend_time(int64_t ms); /* the same inside a handler, without waiting for the loops */
/* Time passes until it is so. Returns how much, in ms. */
#define PASS_TIME_UNTIL(f, condition)                                                                        \
        ({                                                                                                   \
                int64_t _ms = 0;                                                                             \
                fixture_pass_time(f, 0);                                                                     \
                for (; !(condition); _ms += 10) {                                                            \
                        assert_true(_ms < DEADLINE_MS);                                                      \
                        fixture_pass_time(f, 10);                                                            \
                }                                                                                            \
                _ms;                                                                                         \
        })
void fixture_stop_server(struct fixture *f); /* net_server_free() on the loop; all connections are closed */
void fixture_stop_loop(struct fixture *f);
void fixture_done(struct fixture *f);
void fixture_wait_held(struct fixture *f, int n);
void fixture_wait_waiting(struct fixture *f, int n);
int fixture_held(struct fixture *f);
void fixture_wait_connections(struct fixture *f, int n);
struct net_request *fixture_take(struct fixture *f, int i);
void answer(struct net_request *r, const char *body); /* with a frame that holds @body */

int client_connect(const struct fixture *f);
void client_send(int fd, const void *p, size_t n);
void client_send_frame(int fd, const char *body);
void client_send_prefix(int fd, int32_t length);
void client_expect_frame(int fd, const char *body);
void client_expect_closed(int fd); /* end of stream or reset, within the deadline */
bool client_may_read(int fd);      /* something has come, or the end */
void client_reset(int fd);         /* close with RST */
int64_t closed_because(const char *reason);
