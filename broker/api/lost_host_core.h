/* When a broker ends client connections after a lost host, and which ones. Pure; see lost_host.h. */
#pragma once

#include "wire/types.h"

#define LOST_HOST_PAUSE_MS 30000 /* between two rounds, however often sessions expire */

enum client_library { LIBRARY_OTHER, LIBRARY_RDKAFKA, LIBRARY_FRANZ_GO, LIBRARY_SARAMA };

/* @software: the name in ApiVersions (KIP-511). */
enum client_library lost_host_library_of(struct wire_str software);
/* Whether a connection may still be ended after it has carried a request of @key. */
bool lost_host_tolerates(enum client_library library, int16_t key);
bool lost_host_tolerates_produce(int16_t acks, bool is_transactional);
/* Whether a round begins. @probe_result: 0 or the -errno of a request to the departed broker. @previous_ms:
 * when the previous round began, or 0. */
bool lost_host_begins_round(int probe_result, int64_t previous_ms, int64_t now_ms);
