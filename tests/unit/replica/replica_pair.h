/* Two brokers, 1 and 2, over loopback: each serves Fetch and ListOffsets, and follows the other when told to.
 */
#pragma once

#include "replica_testing.h"

#include "net/net.h"
#include "wire/codec.h"

extern const int32_t both[2];

struct peer {
        struct node node;
        struct loop *loop;
        struct net_server *server;
        uint16_t port;
        _Atomic int n_requests;
        atomic_bool is_kafka;          /* gives session ids as Apache Kafka does */
        _Atomic int32_t id_shift;      /* added to its session ids, to imitate an older Stepdown leader */
        _Atomic int n_unshardable_ids; /* fetches with a session id outside Kafka 3.9's cache shards */
        _Atomic int32_t longest_wait_ms;
        bool holds;               /* node.lock, with the next two: its answers to fetches */
        struct exchange *held[4]; /* more than a follower waits for */
        int n_held;
};

struct pair {
        struct peer peers[2];
};

struct exchange {
        struct peer *peer;
        struct node *node;
        struct net_request *net;
        struct wire_request_header header;
        struct arena arena;
        void *body;
        struct replica_response *response; /* held */
        struct fetch_response fetched;
};

/* cmocka's: *state is a struct pair. */
int pair_setup(void **state);
int pair_teardown(void **state);

void let_go(struct exchange *x);
/* Awaits a held response, in the order in which they were made. */
struct exchange *held_answer(struct peer *p, int index);
/* Of fetches. false: those that are held go, too. */
void hold_answers(struct peer *p, bool holds);
void open_server(struct peer *p);
void close_server(struct peer *p);
/* Clients of a broker before its replica manager: nothing may call it while it goes. */
void peer_stop(struct peer *p);
struct lai order(const struct pair *t, int32_t partition, int32_t leader, int32_t epoch);
/* The leader hears of it first, as the controller does it (D6). */
void assign(struct pair *t, int32_t partition, int32_t leader, int32_t epoch);
void await_end(struct node *n, int32_t partition, int64_t end, int64_t hw);
void write_one(struct node *n, int32_t partition, int16_t acks, int16_t error);
void assert_same_log(struct pair *t, int32_t partition, int64_t end);
