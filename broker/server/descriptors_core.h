/* How a broker divides its limit of open files (RLIMIT_NOFILE), so that no kind of use can exhaust the
 * others. Pure. The shares add up to at most the limit, unless that is too small for a broker to run (below
 * 256). */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct descriptor_demand {
        int64_t limit;
        int32_t max_connections;
        int32_t network_threads;
        bool tls; /* on some Kafka listener */
};

struct descriptor_shares {
        int32_t internal;   /* event loops, ZooKeeper, connections to other brokers, temporary files */
        int32_t admin;      /* connections to the admin listener */
        int32_t brokers;    /* connections from other brokers, when clients have taken their share */
        int32_t handshakes; /* TLS handshakes in progress */
        int32_t clients;    /* max.connections, or as much of it as fits */
        int32_t logs_min, logs_max; /* open segments; see descriptors_for_logs() */
        int32_t shared;             /* by clients and logs */
};

struct descriptor_shares descriptors_divide(const struct descriptor_demand *d);
/* How many segments may be open beside @connections. Logs use what clients do not, down to a guaranteed
 * minimum: they can close a file and reopen it later, whereas a client would be rejected. */
int32_t descriptors_for_logs(const struct descriptor_shares *s, int32_t connections);
/* The smallest power of two, as a limit, at which max.connections fits. */
int64_t descriptors_needed(const struct descriptor_demand *d);
