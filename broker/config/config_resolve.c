#include "config/config_resolve.h"

#include <errno.h>
#include <limits.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "log/meta_properties.h"

static bool given(const struct broker_config *c, const char *key)
{
        return broker_config_is_given(c, broker_config_row(key));
}

/* Whether @synonym decides @key, which then counts as given. */
static bool decides(struct broker_config *c, const char *synonym, const char *key)
{
        size_t n;

        if (given(c, key) || !given(c, synonym))
                return false;
        c->given[broker_config_row(key) - broker_config_rows(&n)] = true;
        return true;
}

static int replace(char **member, const char *text)
{
        char *copy = strdup(text);

        if (!copy)
                return -ENOMEM;
        free(*member);
        *member = copy;
        return 0;
}

static int take_synonyms(struct broker_config *c)
{
        const int64_t minute_ms = 60000, hour_ms = 60 * minute_ms;

        if (decides(c, "log.retention.minutes", "log.retention.ms")) {
                c->log_retention_ms = c->log_retention_minutes * minute_ms;
                c->retention_synonym = "log.retention.minutes";
        }
        if (decides(c, "log.retention.hours", "log.retention.ms")) {
                c->log_retention_ms = c->log_retention_hours * hour_ms;
                c->retention_synonym = "log.retention.hours";
        }
        if (decides(c, "log.roll.hours", "log.roll.ms"))
                c->log_roll_ms = c->log_roll_hours * hour_ms;
        if (decides(c, "log.roll.jitter.hours", "log.roll.jitter.ms"))
                c->log_roll_jitter_ms = c->log_roll_jitter_hours * hour_ms;
        if (decides(c, "log.flush.scheduler.interval.ms", "log.flush.interval.ms"))
                c->log_flush_interval_ms = c->log_flush_scheduler_interval_ms;
        if (c->broker_id < 0)
                c->broker_id = c->node_id;
        /* A password alone would protect nothing. */
        if (!given(c, "zookeeper.set.acl"))
                c->zookeeper_set_acl = c->zookeeper_digest_file[0] != '\0';
        /* A negative synonym means no limit, for which retention.ms accepts only -1. */
        c->log_retention_ms = MAX(c->log_retention_ms, INT64_C(-1));
        return decides(c, "log.dir", "log.dirs") ? replace(&c->log_dirs, c->log_dir) : 0;
}

/* Kafka stores an ID that it generated only here. */
static void take_stored_id(struct broker_config *c)
{
        const char *list = c->log_dirs;

        for (struct wire_str dir; c->broker_id < 0 && list_next_item(&list, ',', &dir);) {
                char path[PATH_MAX];

                (void)snprintf(path, sizeof(path), "%.*s", dir.len, dir.data);
                c->broker_id = meta_properties_broker_id(path);
        }
}

/* Java's canonical host name: the name of the address of the host name. */
static void take_host_name(struct broker_config *c)
{
        const struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM};
        char name[sizeof(c->default_host)];
        struct addrinfo *found;

        if (gethostname(c->default_host, sizeof(c->default_host)) < 0 ||
            getaddrinfo(c->default_host, NULL, &hints, &found) != 0)
                return;
        if (getnameinfo(found->ai_addr, found->ai_addrlen, name, sizeof(name), NULL, 0, 0) == 0)
                memcpy(c->default_host, name, sizeof(name));
        freeaddrinfo(found);
}

/* A file that Kafka ran with must give the same directories, ID and addresses here. */
static int take_kafka_defaults(struct broker_config *c)
{
        if ((!given(c, "listeners") && replace(&c->listeners, "PLAINTEXT://:9092") < 0) ||
            (!given(c, "log.dirs") && replace(&c->log_dirs, "/tmp/kafka-logs") < 0))
                return -ENOMEM;
        c->auto_leader_rebalance |= !given(c, "auto.leader.rebalance.enable");
        if (!is_set(c->broker_name))
                take_stored_id(c);
        if (strstr(is_set(c->advertised_listeners) ? c->advertised_listeners : c->listeners, "://:"))
                take_host_name(c);
        return 0;
}

static int64_t budget(const struct broker_config *c, const char *key, int64_t value, int64_t divisor)
{
        return given(c, key) ? value : MIN(value, c->memory_limit_bytes / divisor);
}

/* Together they take thirteen sixteenths. The rest is for partitions, connections and the program. */
static void fit_budgets(struct broker_config *c)
{
        const int64_t id_bytes = 512;

        c->queued_max_request_bytes = budget(c, "queued.max.request.bytes", c->queued_max_request_bytes, 4);
        c->socket_request_max_bytes =
                (int32_t)budget(c, "socket.request.max.bytes", c->socket_request_max_bytes, 8);
        c->queued_max_response_bytes =
                budget(c, "queued.max.response.bytes", c->queued_max_response_bytes, 4);
        c->groups.max_bytes = budget(c, "group.coordinator.max.bytes", c->groups.max_bytes, 8);
        c->log_cleaner_dedupe_buffer_size =
                budget(c, "log.cleaner.dedupe.buffer.size", c->log_cleaner_dedupe_buffer_size, 8);
        c->transactions.max_ids =
                (int32_t)budget(c, "transaction.coordinator.max.ids", c->transactions.max_ids, 16 * id_bytes);
}

int broker_config_resolve(struct broker_config *c, bool properties)
{
        int r = take_synonyms(c);

        if (c->memory_limit_bytes >= MEMORY_LIMIT_MIN_BYTES)
                fit_budgets(c);
        return r == 0 && properties ? take_kafka_defaults(c) : r;
}
