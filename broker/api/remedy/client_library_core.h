/* Recognizes the client libraries that have a remedy (table_core.h). Pure.
 *
 * A client chooses what it reports, so the result must never authorize anything. */
#pragma once

#include "wire/types.h"

enum client_library {
        CLIENT_UNNAMED, /* it has reported no library */
        CLIENT_OTHER,
        CLIENT_RDKAFKA,      /* librdkafka and its bindings before 2.10, or of an unknown version */
        CLIENT_RDKAFKA_2_10, /* and later */
        CLIENT_SARAMA,
        CLIENT_FRANZ_GO,
        CLIENT_KAFKAJS,
};

/* From the software name and version in ApiVersions 3 and later (KIP-511). */
enum client_library client_library_named(struct wire_str software, struct wire_str version);

#define NO_HANDSHAKE ((int16_t)-1)

struct client_traits {
        const char *client_id;
        int16_t handshake_version; /* of its ApiVersions request, or NO_HANDSHAKE */
        int16_t metadata_version;  /* of the current request; 0 for any other API */
};

/* For a client that is CLIENT_UNNAMED, which is also the result if its traits show nothing. */
enum client_library client_library_inferred(const struct client_traits *t);
