#include "api/lost_host_core.h"

#include <errno.h>
#include <string.h>

#include "wire/codec.h"

/* These abandon their requests to a broker that Metadata omits. The Java client keeps waiting, and kafka-go
 * reports the disconnection to its application, so a library that is not listed is left alone. */
static const struct {
        const char *prefix;
        enum client_library library;
} libraries[] = {
        {"librdkafka", LIBRARY_RDKAFKA},
        {"confluent-kafka-", LIBRARY_RDKAFKA},
        {"kgo", LIBRARY_FRANZ_GO},
        {"sarama", LIBRARY_SARAMA},
};

enum client_library lost_host_library_of(struct wire_str software)
{
        for (size_t i = 0; i < ARRAY_SIZE(libraries); i++) {
                size_t n = strlen(libraries[i].prefix);

                if (software.len >= (int32_t)n && memcmp(software.data, libraries[i].prefix, n) == 0)
                        return libraries[i].library;
        }
        return LIBRARY_OTHER;
}

bool lost_host_tolerates(enum client_library library, int16_t key)
{
        switch (key) {
        case KEY_API_VERSIONS:
        case KEY_SASL_HANDSHAKE:
        case KEY_SASL_AUTHENTICATE:
        case KEY_METADATA:
        case KEY_FIND_COORDINATOR:
        case KEY_INIT_PRODUCER_ID:
        case KEY_PRODUCE:
                return library != LIBRARY_OTHER;
        case KEY_FETCH:
        case KEY_LIST_OFFSETS:
        case KEY_OFFSET_FOR_LEADER_EPOCH:
                /* sarama's consumer keeps waiting for the lost host. */
                return library == LIBRARY_RDKAFKA || library == LIBRARY_FRANZ_GO;
        default:
                /* Any other failed request could cause a rebalance, an abort or an application error. */
                return false;
        }
}

bool lost_host_tolerates_produce(int16_t acks, bool is_transactional)
{
        /* No client repeats a request with acks=0, and a failed one can abort its transaction. */
        return acks != 0 && !is_transactional;
}

bool lost_host_begins_round(int probe_result, int64_t previous_ms, int64_t now_ms)
{
        /* A broker that responds, or a kernel that rejects the connection, informs the clients itself. */
        bool is_unreachable = probe_result == -ETIMEDOUT || probe_result == -EHOSTUNREACH ||
                              probe_result == -ENETUNREACH || probe_result == -EHOSTDOWN;
        bool has_paused = previous_ms == 0 || now_ms >= previous_ms + LOST_HOST_PAUSE_MS;

        return is_unreachable && has_paused;
}
