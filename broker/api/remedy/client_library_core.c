#include "api/remedy/client_library_core.h"

#include <string.h>

#include "wire/str_copy.h"

#define RDKAFKA "rdkafka-"
#define BINDING "confluent-kafka-"

enum client_library client_library_named(struct wire_str software, struct wire_str version)
{
        char name[64], text[64];
        const char *own;

        if (software.len <= 0)
                return CLIENT_UNNAMED;
        if (wire_str_equal(software, "sarama"))
                return CLIENT_SARAMA;
        if (wire_str_equal(software, "kgo"))
                return CLIENT_FRANZ_GO;
        wire_str_copy(name, sizeof(name), software);
        wire_str_copy(text, sizeof(text), version);
        /* A binding reports its own version first, as in "1.4.0-librdkafka-2.10.1". */
        own = strstr(text, RDKAFKA);
        if (!own && !strstr(name, "rdkafka") && strncmp(name, BINDING, strlen(BINDING)) != 0)
                return CLIENT_OTHER;
        own = own ? own + strlen(RDKAFKA) : text;
        return own[0] <= '9' && strverscmp(own, "2.10") >= 0 ? CLIENT_RDKAFKA_2_10 : CLIENT_RDKAFKA;
}

enum client_library client_library_inferred(const struct client_traits *t)
{
        /* The default client IDs. sarama 1.43 can send its first request before ApiVersions. */
        if (strcmp(t->client_id, "sarama") == 0)
                return CLIENT_SARAMA;
        if (strcmp(t->client_id, "rdkafka") == 0)
                return CLIENT_RDKAFKA;
        /* Applications of kafkajs usually set a client ID, but these are the latest versions that it has.
         * It sends ApiVersions only to its first broker. */
        return (t->handshake_version == 2 || t->handshake_version == NO_HANDSHAKE) && t->metadata_version == 6
                       ? CLIENT_KAFKAJS
                       : CLIENT_UNNAMED;
}
