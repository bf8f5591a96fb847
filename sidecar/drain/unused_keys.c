#include "drain/unused_keys.h"

#include <fnmatch.h>
#include <stdio.h>

#include "base/slog.h"

#define KAFKA_ONLY        "it needs broker.kind: kafka"
#define ON_BROKERS(key)   KAFKA_ONLY "; on Stepdown brokers, set " key " in broker.yaml"
#define NO_ADMIN_API(key) "with broker.kind: kafka, the sidecar uses " key
#define GATE_ONLY         "only the stand-alone gate (gate.selector) uses it"

static bool is_kafka(const struct sidecar_config *c)
{
        return c->broker_kind == BROKER_KAFKA;
}

static bool has_admin_api(const struct sidecar_config *c)
{
        return !is_kafka(c);
}

/* A key that matches no pattern applies to every sidecar. */
static const struct scope {
        const char *pattern;
        bool (*applies)(const struct sidecar_config *c);
        const char *why;
} scopes[] = {
        {"bootstrap.servers", is_kafka, KAFKA_ONLY},
        {"client.properties", is_kafka, KAFKA_ONLY},
        {"stop.mode", is_kafka, KAFKA_ONLY},
        {"monitor.interval", is_kafka, KAFKA_ONLY},
        {"drain.slot.topic", is_kafka, KAFKA_ONLY},
        {"drain.slot.lease", is_kafka, ON_BROKERS("drain.slot.lease.ms")},
        {"drain.slot.settle", is_kafka, ON_BROKERS("drain.slot.settle.ms")},
        {"drain.slot.leaders.wait", is_kafka, ON_BROKERS("drain.slot.leaders.wait.ms")},
        {"drain.slot.max.unavailable", is_kafka, ON_BROKERS("drain.slot.max.unavailable")},
        {"admin.endpoints", has_admin_api, NO_ADMIN_API("bootstrap.servers")},
        {"admin.tls.*", has_admin_api, NO_ADMIN_API("client.properties")},
        {"gate.namespace", sidecar_is_gate, GATE_ONLY},
        {"gate.id.*", sidecar_is_gate, GATE_ONLY},
        {"gate.mode", sidecar_is_gate, GATE_ONLY},
        {"gate.deletions", sidecar_is_gate, GATE_ONLY},
        {"gate.probe.pod", sidecar_is_gate, GATE_ONLY},
        {"gate.pod.pattern", sidecar_is_gate, GATE_ONLY},
};

static const struct scope *find_scope(const char *key)
{
        for (size_t i = 0; i < ARRAY_SIZE(scopes); i++)
                if (fnmatch(scopes[i].pattern, key, 0) == 0)
                        return &scopes[i];
        return NULL;
}

void unused_keys_warn(const struct sidecar_config *config)
{
        for (size_t i = 0; i < sidecar_config_n_rows; i++) {
                const char *key = sidecar_config_rows[i].key;
                const struct scope *scope = find_scope(key);
                char message[256];

                if (!config->given[i] || !scope || scope->applies(config))
                        continue;
                (void)snprintf(message, sizeof(message), "%s has no effect on this sidecar: %s", key,
                               scope->why);
                slog_warning("config-key-unused", message, SL_STR("key", key));
        }
}
