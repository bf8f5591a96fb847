/* Which cluster a subcommand works on. The first of these that names an address decides: the flags,
 * $STEPDOWN_ENDPOINTS, the file given with --config, $STEPDOWN_BOOTSTRAP, the host's sidecar configuration,
 * and the local broker's default port.
 *
 * The host's broker ID and its sidecar apply to a cluster that the user names only if that is provably the
 * host's own. Root becomes Kafka's user where cli/common/kafka_user.h requires it. The functions block, and
 * report errors on stderr. Main thread. */
#pragma once

#include "base/buf.h"
#include "drain/sidecar_config.h"

/* The flags. Each may be NULL. */
struct admin_target {
        const char *config; /* the sidecar's */
        const char *endpoints, *ca_file;
        const char *bootstrap, *command_config; /* select the Kafka protocol */
};

/* Rows of a subcommand's option table, for the string at @offset. */
#define BOOTSTRAP_OPTIONS(offset, lists_alias)                                                               \
        {"bootstrap",                                                                                        \
         CLI_STRING,                                                                                         \
         (offset),                                                                                           \
         "HOST:PORT,…",                                                                                      \
         (lists_alias) ? "the same as --bootstrap-server" : NULL,                                            \
         0,                                                                                                  \
         0},                                                                                                 \
                {"bootstrap-server",                                                                         \
                 CLI_STRING,                                                                                 \
                 (offset),                                                                                   \
                 "HOST:PORT,…",                                                                              \
                 "brokers, tried in order (default: $STEPDOWN_BOOTSTRAP, or this host's cluster)",           \
                 0,                                                                                          \
                 0}
#define COMMAND_CONFIG_OPTION(offset)                                                                        \
        {"command-config",                                                                                   \
         CLI_STRING,                                                                                         \
         (offset),                                                                                           \
         "FILE",                                                                                             \
         "client.properties with TLS and SASL settings (default: $STEPDOWN_COMMAND_CONFIG)",                 \
         0,                                                                                                  \
         0}

enum target_use {
        TARGET_QUERY, /* works without the host's file or its secrets */
        TARGET_CHANGE,
        TARGET_HOOK, /* for the broker beside this process: the environment cannot redirect it */
};

enum cluster_match { CLUSTER_SAME, CLUSTER_UNPROVEN, CLUSTER_OTHER };

struct target {
        struct sidecar_config config;
        const char *endpoints, *bootstrap; /* from a flag or the environment; at most one is set */
        enum cluster_match match;          /* with the cluster of the configuration */
        bool named;                        /* by the user, so it may be another cluster than this host's */
        bool guessed;                      /* nothing names a cluster */
        bool first_is_broker;              /* only the first of those addresses can identify the broker */
        bool needs_broker;                 /* the first address does not identify the broker that is meant */
};

/* Fills the zeroed *@ret and applies the Kafka login to the process. Call target_done() after an error too.
 */
int target_load(const char *verb, const struct admin_target *flags, enum target_use use, struct target *ret)
        must_check;
/* The same, and switches to the admin listeners if the bootstrap servers are a Stepdown cluster's. */
int target_open(const char *verb, const struct admin_target *flags, enum target_use use, struct target *ret)
        must_check;
/* After target_open() has failed for *@t: loads what is valid of the configuration, as
 * sidecar_config_salvage() does, and applies the login if it can. -ENOMEM. */
int target_salvage(const struct admin_target *flags, enum target_use use, struct target *t) must_check;
void target_done(struct target *t);
/* Applies the client.properties @path to the process. NULL or empty: $STEPDOWN_COMMAND_CONFIG. -EINVAL. */
int target_log_in(const char *verb, const char *path) must_check;
/* After the login, for work that no deputy can do: -EPERM if the command has changed its user. */
int target_check_operator(const char *verb) must_check;
/* The configuration file, or NULL if there is none. */
const char *target_file(const struct admin_target *flags, enum target_use use);

/* Whether the sidecar at @socket serves the cluster of @config. Returns an enum cluster_match, or -errno if
 * it cannot connect. */
int target_match_sidecar(const struct sidecar_config *config, const char *socket);

/* For clients of the Kafka protocol: appends the bootstrap servers of the cluster in @config to @ret.
 * -EHOSTUNREACH, -ENOMEM. */
int target_brokers(const char *verb, const struct sidecar_config *config, struct buf *ret) must_check;
/* The same for a subcommand that has only the Kafka flags; it also applies the login. @ret stays empty if
 * nothing names a cluster. -EINVAL for invalid settings. */
int target_load_brokers(const char *verb, const struct admin_target *flags, struct buf *ret) must_check;
