/* A Kafka client that costs next to nothing, so that on a small machine the brokers are what is measured:
 * requests are encoded once and sent again and again, answers are only looked at for errors and offsets. One
 * thread a connection, blocking calls; no thread shares anything but `struct options`, which nobody changes.
 */
#pragma once

#include <pthread.h>

#include "base/buf.h"

#define LEAN_MAX_CONNS 64

struct options {
        const char *mode, *topic;
        int32_t acks, record_bytes, batch_bytes, in_flight;
        int64_t total_bytes; /* of all connections: when to stop */
        int64_t producer_id; /* of an idempotent producer, which encodes every request; or -1 */
        int32_t rate;        /* requests a second of all connections; 0: as fast as they are answered */
};

struct lean_conn {
        const struct options *options;
        char host[256];
        uint16_t port;
        int32_t first_partition, n_partitions;
        int64_t goal_bytes; /* this connection's share */
        int n_conns;
        pthread_t thread;
        int fd;
        struct buf in; /* the answer read last, without its length */
        /* results */
        int64_t bytes, records, requests;
        uint32_t *latencies_us; /* one a request */
        int error;              /* -errno, or a Kafka error code */
};

/* lean_conn.c. All return 0 or -errno. */
int lean_connect(struct lean_conn *c) must_check;
int lean_send(struct lean_conn *c, const struct buf *frame) must_check;
int lean_receive(struct lean_conn *c) must_check; /* one answer, into c->in */

/* lean_produce.c: requests of one batch for each partition, as a client sends them whose buffers are full. */
int lean_produce(struct lean_conn *c) must_check;
/* lean_fetch.c: read each partition from its beginning to its high watermark, again and again. */
int lean_fetch(struct lean_conn *c) must_check;
