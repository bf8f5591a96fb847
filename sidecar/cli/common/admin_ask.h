/* One GET of the admin interface: one endpoint after the other until one answers, and all again while there
 * is only no controller (L3). Blocks; main thread. */
#pragma once

#include <jansson.h>

#include "cli/common/cli.h"

/* What ends the sentence that nobody answers, where nobody said whom to ask. */
#define ADMIN_HINT "; specify a broker's admin listener with --endpoints or $STEPDOWN_ENDPOINTS"

struct admin_options {
        const char *endpoints; /* NULL: $STEPDOWN_ENDPOINTS, or http://127.0.0.1:9644 */
        const char *ca_file;   /* NULL: $STEPDOWN_CA_FILE, or the system's CAs */
        int64_t timeout_ms;    /* for each of them, and for a new controller */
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
         offsetof(type, m.endpoints),                                                                        \
         "URL,…",                                                                                            \
         "admin listeners, tried in order (default: $STEPDOWN_ENDPOINTS or http://127.0.0.1:9644)",          \
         0,                                                                                                  \
         0},                                                                                                 \
                {"ca-file",                                                                                  \
                 CLI_STRING,                                                                                 \
                 offsetof(type, m.ca_file),                                                                  \
                 "FILE",                                                                                     \
                 "PEM CA certificates for HTTPS listeners (default: $STEPDOWN_CA_FILE or the system's)",     \
                 0,                                                                                          \
                 0},                                                                                         \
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

/* What an answer has to be to be believed. */
typedef bool (*admin_accept_fn)(const json_t *body);

/* CLI_OK and *ret (json_decref() it); with @o->json its text is printed as it came, too. Otherwise a line on
 * stderr says why: CLI_USAGE (an endpoint is malformed), CLI_FAILED (the broker is not known, or the answer
 * was no), CLI_UNAVAILABLE (nobody answered, or no controller). */
int admin_ask(const char *verb, const struct admin_options *o, const char *path, admin_accept_fn accept,
              json_t **ret) must_check;

/* The sidecar's configuration, for verbs that drain: @file, or the default one where it is there. What
 * @endpoints or $STEPDOWN_ENDPOINTS, and $STEPDOWN_CA_FILE say counts more. -errno after a line on stderr. */
struct sidecar_config;
int admin_load_config(const char *verb, const char *file, const char *endpoints, struct sidecar_config *ret)
        must_check;

/* Members of an answer; 0, "" or false when they are missing. */
int64_t admin_int(const json_t *o, const char *key);
const char *admin_text(const json_t *o, const char *key);
bool admin_flag(const json_t *o, const char *key);
/* "25 min", "1.2 s", "300 ms" */
void admin_format_ms(int64_t ms, char out[32]);
/* Prints a line for each drain slot holder in a cluster or check response. */
void admin_print_slot(const json_t *response);
