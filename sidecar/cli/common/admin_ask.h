/* One query through the cluster's driver: one endpoint after the other until one answers, and all again while
 * there is only no controller (L3). Blocks; main thread. */
#pragma once

#include <jansson.h>

#include "cli/common/cli.h"
#include "cli/common/target.h"
#include "driver/documents.h"

/* What ends the sentence that nobody answers, where nobody said whom to ask. */
#define ADMIN_HINT                                                                                           \
        "; specify a broker's admin listener with --endpoints or $STEPDOWN_ENDPOINTS, or an Apache Kafka "   \
        "broker with --bootstrap-server, or start a local cluster with stepdown dev up"

#define CA_FILE_OPTION(offset)                                                                               \
        {                                                                                                    \
                "ca-file", CLI_STRING, (offset) + offsetof(struct admin_target, ca_file), "FILE",            \
                        "PEM CA certificates for HTTPS listeners (default: $STEPDOWN_CA_FILE or the "        \
                        "system's)",                                                                         \
                        0, 0                                                                                 \
        }
/* The rows for Apache Kafka of the struct admin_target at @offset. */
#define KAFKA_TARGET_OPTIONS(offset)                                                                         \
        BOOTSTRAP_OPTIONS((offset) + offsetof(struct admin_target, bootstrap), false),                       \
                COMMAND_CONFIG_OPTION((offset) + offsetof(struct admin_target, command_config))

struct admin_options {
        struct admin_target target;
        int64_t timeout_ms; /* for each of them, and for a new controller */
        bool json;
};
#define ADMIN_DEFAULTS                                                                                       \
        {                                                                                                    \
                .timeout_ms = 5000                                                                           \
        }
/* The rows of a verb's table for its member @m. */
#define ADMIN_OPTIONS(type, m)                                                                               \
        {"endpoints",                                                                                        \
         CLI_STRING,                                                                                         \
         offsetof(type, m.target.endpoints),                                                                 \
         "URL,…",                                                                                            \
         "admin listeners, tried in order (default: $STEPDOWN_ENDPOINTS, then the configuration's)",         \
         0,                                                                                                  \
         0},                                                                                                 \
                KAFKA_TARGET_OPTIONS(offsetof(type, m.target)),                                              \
                {"config",                                                                                   \
                 CLI_STRING,                                                                                 \
                 offsetof(type, m.target.config),                                                            \
                 "FILE",                                                                                     \
                 "the sidecar's configuration (default " SIDECAR_CONFIG_DEFAULT ")",                         \
                 0,                                                                                          \
                 0},                                                                                         \
                CA_FILE_OPTION(offsetof(type, m.target)),                                                    \
                {"timeout",                                                                                  \
                 CLI_DURATION_MS,                                                                            \
                 offsetof(type, m.timeout_ms),                                                               \
                 "TIME",                                                                                     \
                 "timeout per endpoint, and for a controller election (default 5s)",                         \
                 0,                                                                                          \
                 0},                                                                                         \
        {                                                                                                    \
                "json", CLI_FLAG, offsetof(type, m.json), NULL, "print the controller's JSON response", 0, 0 \
        }

/* CLI_OK and *ret (zeroed before; document_done() it); with @o->json its text is printed as it came, too.
 * Otherwise a line on stderr says why: CLI_USAGE (an endpoint is malformed), CLI_FAILED (the broker is not
 * known, or the answer was no), CLI_UNAVAILABLE (nobody answered, or no controller). */
int admin_ask_document(const char *verb, const struct admin_options *o, struct driver_request request,
                       struct document *ret) must_check;

/* "25 min", "1.2 s", "300 ms" */
void admin_format_ms(int64_t ms, char out[32]);
