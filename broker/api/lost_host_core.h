/* When a broker ends client connections after a lost host, and which ones. Pure; see lost_host.h. */
#pragma once

#include "wire/types.h"

enum client_library { LIBRARY_OTHER, LIBRARY_RDKAFKA, LIBRARY_FRANZ_GO, LIBRARY_SARAMA };

/* How a client has used a connection. Starts zeroed. */
struct client_habits {
        enum client_library library;
        bool is_spared;                   /* it has carried a request that is not tolerated */
        bool spreads;                     /* it has written to several partitions of one topic */
        int64_t metadata_ms, produced_ms; /* of its latest such requests; 0: none */
};

/* Takes the fields of ApiVersions (KIP-511). */
enum client_library lost_host_library_of(struct wire_str software, struct wire_str version);
/* Whether a connection may still be ended after it has carried a request of @key. */
bool lost_host_tolerates(enum client_library library, int16_t key);
bool lost_host_tolerates_produce(int16_t acks, bool is_transactional);
/* Whether ending the connection now helps its client, if its topic has lost a leader at @departed_ms. */
bool lost_host_helps(const struct client_habits *c, int64_t departed_ms, int64_t now_ms);
/* @probe_result: 0 or the -errno of a request to the departed broker. */
bool lost_host_is_unreachable(int probe_result);
