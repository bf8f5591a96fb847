#include "server/dynamic_config.h"

#include <errno.h>
#include <string.h>

#include "base/no_memory.h"
#include "config/layered.h"
#include "wire/internal_topics.h"

void server_log_defaults(const struct broker_config *c, struct log_config *ret)
{
        struct topic_config defaults;

        topic_config_defaults(c, NULL, &defaults);
        *ret = defaults.log;
}

static int apply(struct server *s, const char *topic, const struct layer_view *own)
{
        enum internal_topic internal = internal_topic_find(wire_str(topic));
        struct topic_config c = s->topic_defaults;
        bool own_unknown = layered_topic(topic, own, &c);
        struct log_config log = c.log;
        const struct replica_topic_config config = {
                .replication = replication_overlay(s->replication_defaults, own),
                .log = &log,
                .leader_throttled = c.leader_throttled,
                .follower_throttled = c.follower_throttled,
        };

        if (internal < N_INTERNAL_TOPICS)
                coordinator_topic_adjust_config(s->coordinator_topics[internal], &log);
        /* Settings that can cost no record keep their last value, such as max.message.bytes. */
        if (own_unknown || s->dynamic.retention_unknown)
                log_config_keep_everything(&log);
        /* Records that survive a power cut need the outcome of their transaction to survive it too. */
        if (internal != INTERNAL_TRANSACTIONS && log.flush_messages <= 1)
                coordinator_topic_want_synced(s->coordinator_topics[INTERNAL_TRANSACTIONS]);
        /* The offsets that a transaction commits are part of its outcome. */
        if (internal == INTERNAL_TRANSACTIONS && log.flush_messages <= 1)
                coordinator_topic_want_synced(s->coordinator_topics[INTERNAL_OFFSETS]);
        return replica_manager_set_topic_config(s->replicas, topic, &config);
}

static void on_topic(const char *topic, const struct layer_view *own, void *userdata)
{
        struct server *s = userdata;

        if (s->state < SERVER_STOPPING && apply(s, topic, own) < 0)
                no_memory_exit("topic settings");
}

/* Returns whether the topic defaults changed. */
static bool adopt(struct server *s, const struct broker_dynamic *c)
{
        bool defaults_changed = c->retention_unknown != s->dynamic.retention_unknown ||
                                memcmp(c->values, s->dynamic.values, sizeof(c->values)) != 0;
        bool throttles_changed = c->leader_throttle != s->dynamic.leader_throttle ||
                                 c->follower_throttle != s->dynamic.follower_throttle;

        pthread_mutex_lock(&s->dynamic_lock);
        s->dynamic = *c;
        pthread_mutex_unlock(&s->dynamic_lock);
        topic_config_defaults(s->config, c, &s->topic_defaults);
        if (defaults_changed || throttles_changed)
                slog_notice("broker-config-changed", "this broker's dynamic settings changed",
                            SL_INT("leader_throttle", c->leader_throttle),
                            SL_INT("follower_throttle", c->follower_throttle),
                            SL_INT("retention_ms", s->topic_defaults.log.retention_ms),
                            SL_INT("min_isr", s->topic_defaults.min_insync_replicas));
        if (throttles_changed)
                replica_manager_set_throttles(s->replicas, c->leader_throttle, c->follower_throttle);
        return defaults_changed;
}

static bool on_defaults(const struct settings_view *v, void *userdata)
{
        struct server *s = userdata;
        const struct replication_settings before = s->replication_defaults;
        const struct replication_settings file = {.min_isr = s->config->min_insync_replicas,
                                                  .unclean = s->config->unclean_leader_election};
        struct broker_dynamic dynamic;
        bool changed;

        if (s->state >= SERVER_STOPPING)
                return false;
        layered_defaults(v, s->config->broker_id, &dynamic);
        changed = adopt(s, &dynamic);
        s->replication_defaults = replication_defaults(file, v);
        server_update_registration(s);
        return changed || !replication_settings_equal(before, s->replication_defaults);
}

int server_start_configs(struct server *s)
{
        const struct subscription_ops ops = {.on_defaults = on_defaults, .on_topic = on_topic, .userdata = s};

        topic_config_defaults(s->config, NULL, &s->topic_defaults);
        return subscription_new(s->mirror, s->control_loop, &ops, &s->settings);
}
