#include "config/kafka_keys.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "auth/security_settings.h"
#include "config/settings.h"

#define LISTENER_PREFIX "listener.name."

struct key_group {
        const char *keys; /* shell patterns, separated by spaces */
        /* NULL: ignored. Otherwise rejected, unless the value is empty or matches this pattern. */
        const char *harmless;
        const char *reason;
};

/* The first match decides. */
static const struct key_group groups[] = {
        {"process.roles", "", "Stepdown needs ZooKeeper and cannot join a KRaft cluster"},
        {"zookeeper.metadata.migration.enable", "false", "Stepdown cannot take part in a migration to KRaft"},
        {"inter.broker.protocol.version", "3.[4-9]*", "Stepdown needs 3.4 or later on all Kafka brokers"},
        {"control.plane.listener.name", "", "controller requests use the inter-broker listener; remove it"},
        {"zookeeper.ssl.client.enable", "false", "Stepdown has no TLS to ZooKeeper; use a TLS tunnel"},
        {"remote.log.storage.system.enable", "false", "Stepdown has no tiered storage"},
        {"log.cleaner.enable", "true", "Stepdown always compacts topics with cleanup.policy=compact"},
        {"offsets.commit.required.acks", "-1", "offset commits always wait for all in-sync replicas"},
        {"config.providers", "", "Stepdown does not expand ${...}; write the values into the file"},
        {"sasl.server.callback.handler.class", "org.apache.kafka.*.OAuthBearerValidatorCallbackHandler",
         "Stepdown cannot load Java plugins"},
        {"sasl.login.callback.handler.class", "org.apache.kafka.*.OAuthBearerLoginCallbackHandler",
         "Stepdown cannot load Java plugins"},
        {"alter.config.policy.class.name create.topic.policy.class.name client.quota.callback.class "
         "sasl.*.callback.handler.class sasl.login.class security.providers ssl.engine.factory.class "
         "ssl.provider",
         "", "Stepdown cannot load Java plugins"},
        {"principal.builder.class", "*.DefaultKafkaPrincipalBuilder", "Stepdown cannot load Java plugins"},
        {"ssl.cipher.suites", "",
         "the system's GnuTLS policy selects the cipher suites; restrict them there"},
        {"ssl.enabled.protocols", "*TLSv1.2*",
         "Stepdown accepts TLS 1.2 and 1.3; disable 1.2 in the system's GnuTLS policy"},
        {"delegation.token.master.key delegation.token.secret.key", "", "Stepdown has no delegation tokens"},
        {"max.connection.creation.rate max.connections.per.ip max.connections.per.ip.overrides "
         "listener.name.*.max.connections",
         "2147483647", "Stepdown limits only the total, with max.connections; use a firewall"},

        {"background.threads num.io.threads num.replica.alter.log.dirs.threads "
         "group.coordinator.threads log.cleaner.threads log.cleaner.io.buffer.* queued.max.requests "
         "*.purgatory.purge.interval.requests *.load.buffer.size socket.*.buffer.bytes "
         "replica.socket.receive.buffer.bytes socket.listen.backlog.size zookeeper.max.in.flight.requests "
         "group.coordinator.append.linger.ms fetch.max.bytes max.request.partition.size.limit "
         "sasl.server.max.receive.size listener.name.*.num.network.threads",
         NULL, "Stepdown sizes its own threads, queues and buffers"},
        {"controller.socket.timeout.ms replica.socket.timeout.ms request.timeout.ms "
         "socket.connection.setup.timeout.* connection.failed.authentication.delay.ms "
         "log.flush.start.offset.checkpoint.interval.ms log.initial.task.delay.ms "
         "log.segment.delete.delay.ms producer.id.expiration.check.interval.ms "
         "transaction.*.cleanup.interval.ms unclean.leader.election.interval.ms *quota.window.* "
         "zookeeper.sync.time.ms",
         NULL, "Stepdown uses its own intervals and timeouts"},
        {"log.preallocate log.message.downconversion.enable log.message.format.version compression.*.level "
         "offsets.topic.compression.codec",
         NULL, "Stepdown writes message format 2 at default compression levels, without preallocation"},
        {"transaction.partition.verification.enable", NULL,
         "Stepdown always verifies the partitions of a transaction"},
        {"metric.reporters metrics.* kafka.metrics.* auto.include.jmx.reporter telemetry.max.bytes", NULL,
         "Stepdown serves Prometheus metrics on its admin listener"},
        {"broker.heartbeat.interval.ms broker.session.timeout.ms controller.listener.names "
         "controller.quorum.* early.start.listeners eligible.leader.replicas.enable "
         "initial.broker.registration.timeout.ms log.dir.failure.timeout.ms metadata.* "
         "sasl.mechanism.controller.protocol server.max.startup.time.ms zookeeper.metadata.migration.* "
         "unstable.*",
         NULL, "it applies to KRaft"},
        {"broker.id.generation.enable reserved.broker.max.id", NULL,
         "Stepdown keeps the ID in meta.properties, but generates none"},
        {"group.consumer.assignors group.consumer.m??.heartbeat.interval.ms "
         "group.consumer.m??.session.timeout.ms "
         "group.coordinator.new.enable group.coordinator.rebalance.protocols",
         NULL, "both consumer group protocols are always enabled, with the built-in assignors"},
        {"ssl.allow.*.changes ssl.*manager.algorithm ssl.protocol ssl.secure.random.implementation "
         "zookeeper.clientCnxnSocket password.encoder.*",
         NULL, "it configures a Java library"},
        {"group.share.* remote.* log.local.retention.* "
         "delegation.token.* sasl.kerberos.* sasl.login.* zookeeper.ssl.*",
         NULL, "it tunes a feature that Stepdown lacks"},
        {"sasl.oauthbearer.*", NULL, "Stepdown uses only the OAuth keys that its manual lists"},
        {"port host.name advertised.port advertised.host.name", NULL, "Kafka 3.0 removed it; use listeners"},
};

static bool group_has(const struct key_group *g, const char *key)
{
        char pattern[80];

        for (const char *at = g->keys; *at; at += strspn(at, " ")) {
                int n = (int)strcspn(at, " ");

                (void)snprintf(pattern, sizeof(pattern), "%.*s", n, at);
                if (fnmatch(pattern, key, 0) == 0)
                        return true;
                at += n;
        }
        return false;
}

static const struct key_group *find_group(const char *key)
{
        for (size_t i = 0; i < ARRAY_SIZE(groups); i++)
                if (group_has(&groups[i], key))
                        return &groups[i];
        return NULL;
}

static const char *after_dot(const char *key)
{
        const char *dot = strchr(key, '.');

        return dot ? dot + 1 : "";
}

static enum config_key_class classify(const char *key, const char *value, const char **ret_reason)
{
        const struct key_group *g = find_group(key);

        if (!g && strncmp(key, LISTENER_PREFIX, strlen(LISTENER_PREFIX)) == 0) {
                key = after_dot(key + strlen(LISTENER_PREFIX));
                if (security_setting(&(struct security_settings){0}, key, false))
                        return CONFIG_KEY_UNKNOWN; /* an override, which listeners.c reads */
                /* A mechanism's name may precede a SASL key. */
                g = find_group(fnmatch("sasl.*", after_dot(key), 0) == 0 ? after_dot(key) : key);
        }
        if (!g)
                return CONFIG_KEY_UNKNOWN;
        *ret_reason = g->reason;
        if (!g->harmless)
                return CONFIG_KEY_IGNORED;
        return !*value || fnmatch(g->harmless, value, FNM_CASEFOLD) == 0 ? CONFIG_KEY_HARMLESS
                                                                         : CONFIG_KEY_REJECTED;
}

static const char *respell(const char *key, const char *value, char out[CONFIG_RESPELLED_SIZE])
{
        char *end;
        double number = strtod(value, &end);
        bool is_number = end > value && !*end;

        if (strcmp(key, "log.cleanup.policy") == 0 && settings_canonical(SETTINGS_BROKER, key, value, out))
                return strcmp(out, "delete,compact") == 0 ? "compact,delete" : out;
        if (strcmp(key, "queued.max.request.bytes") == 0 && is_number && number <= 0)
                return NULL;
        /* A double in Kafka. */
        if (strcmp(key, "log.cleaner.io.max.bytes.per.second") == 0 && is_number && number >= 1) {
                (void)snprintf(out, CONFIG_RESPELLED_SIZE, "%" PRId64,
                               number < (double)INT64_MAX ? (int64_t)number : INT64_MAX);
                return out;
        }
        return value;
}

const struct config_dialect kafka_dialect = {.classify = classify, .respell = respell};

void kafka_keys_print(void)
{
        for (const struct key_group *g = groups; g < groups + ARRAY_SIZE(groups); g++)
                printf("%s\n    %s%s%s: %s.\n", g->keys, g->harmless ? "Rejected" : "Ignored",
                       is_set(g->harmless) ? " unless " : "", g->harmless ? g->harmless : "", g->reason);
}
