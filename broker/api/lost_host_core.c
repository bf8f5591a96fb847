#include "api/lost_host_core.h"

#include <errno.h>
#include <string.h>

#include "wire/codec.h"
#include "wire/str_copy.h"

#define BUSY_MS 500

/* A binding reports its own version first, as in "1.4.0-librdkafka-2.10.1". */
static bool is_recent_rdkafka(struct wire_str version)
{
        static const char marker[] = "rdkafka-";
        char text[64];
        const char *own;

        wire_str_copy(text, sizeof(text), version);
        own = strstr(text, marker);
        own = own ? own + strlen(marker) : text;
        return own[0] <= '9' && strverscmp(own, "2.10") >= 0;
}

/* These abandon their requests to a broker that Metadata omits. Any other library is left alone: the Java
 * client keeps waiting, kafka-go reports the disconnection to its application, and librdkafka before 2.10
 * lets new records overtake those in flight. */
enum client_library lost_host_library_of(struct wire_str software, struct wire_str version)
{
        static const char binding[] = "confluent-kafka-";
        bool is_binding = software.len >= (int32_t)strlen(binding) &&
                          memcmp(software.data, binding, strlen(binding)) == 0;

        if ((is_binding || wire_str_equal(software, "librdkafka")) && is_recent_rdkafka(version))
                return LIBRARY_RDKAFKA;
        if (wire_str_equal(software, "kgo"))
                return LIBRARY_FRANZ_GO;
        return wire_str_equal(software, "sarama") ? LIBRARY_SARAMA : LIBRARY_OTHER;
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

bool lost_host_helps(const struct client_habits *c, int64_t departed_ms, int64_t now_ms)
{
        bool already_knows = c->metadata_ms > departed_ms;
        bool notices_only_by_failing = c->library != LIBRARY_RDKAFKA && c->produced_ms > 0;
        /* Otherwise sarama finds all connections closed when it needs metadata, and discards the survivors.
         */
        bool is_busy = now_ms - c->produced_ms < BUSY_MS;

        if (c->library == LIBRARY_OTHER || c->is_spared || already_knows)
                return false;
        /* A producer that keeps to one partition has not used the lost host, but might now ask it. */
        return !notices_only_by_failing || (is_busy && c->spreads);
}

bool lost_host_is_unreachable(int probe_result)
{
        /* A broker that responds, or a kernel that rejects the connection, informs the clients itself. */
        return probe_result == -ETIMEDOUT || probe_result == -EHOSTUNREACH || probe_result == -ENETUNREACH ||
               probe_result == -EHOSTDOWN;
}
