#include "server/dynamic_config.h"

#include <errno.h>
#include <string.h>

#include "base/no_memory.h"
#include "wire/internal_topics.h"

void server_log_defaults(const struct broker_config *c, struct log_config *ret)
{
        struct topic_config defaults;

        topic_config_defaults(c, NULL, &defaults);
        *ret = defaults.log;
}

static bool allows_unclean(const struct topic_config *c)
{
        return strcmp(c->unclean_leader_election, "true") == 0;
}

static int apply(struct server *s, const char *topic, const struct topic_config *c)
{
        enum internal_topic internal = internal_topic_find(wire_str(topic));
        struct log_config log = c->log;
        const struct replica_topic_config config = {
                .unclean_leader_election = allows_unclean(c),
                .min_isr = c->min_insync_replicas,
                .log = &log,
                .leader_throttled = c->leader_throttled,
                .follower_throttled = c->follower_throttled,
        };

        if (internal < N_INTERNAL_TOPICS)
                coordinator_topic_adjust_config(s->coordinator_topics[internal], &log);
        /* Records that survive a power cut need the outcome of their transaction to survive it too. */
        if (internal != INTERNAL_TRANSACTIONS && log.flush_messages <= 1)
                coordinator_topic_want_synced(s->coordinator_topics[INTERNAL_TRANSACTIONS]);
        /* The offsets that a transaction commits are part of its outcome. */
        if (internal == INTERNAL_TRANSACTIONS && log.flush_messages <= 1)
                coordinator_topic_want_synced(s->coordinator_topics[INTERNAL_OFFSETS]);
        return replica_manager_set_topic_config(s->replicas, topic, &config);
}

static void on_topic_config(const char *topic, const struct topic_config *c, void *userdata)
{
        struct server *s = userdata;

        if (s->state >= SERVER_STOPPING)
                return;
        if ((c ? apply(s, topic, c) : replica_manager_set_topic_config(s->replicas, topic, NULL)) < 0)
                no_memory_exit("topic settings");
}

static void tell_controller(struct server *s)
{
        if (s->dynamic.unread)
                controller_on_broker_settings(s->controller, 0, false);
        else
                controller_on_broker_settings(s->controller, s->topic_defaults.min_insync_replicas,
                                              allows_unclean(&s->topic_defaults));
}

static void on_broker_change(const char *name, void *userdata)
{
        struct server *s = userdata;

        broker_configs_changed(s->broker_configs, name);
        tell_controller(s);
}

static void on_topic_change(const char *topic, void *userdata)
{
        struct server *s = userdata;

        controller_on_topic_settings(s->controller, topic);
}

static void on_reading(void *userdata)
{
        struct server *s = userdata;

        topic_configs_pause(s->topic_configs);
}

/* Returns whether the topic defaults changed. */
static bool adopt(struct server *s, const struct broker_dynamic *c)
{
        bool defaults_changed = c->unread != s->dynamic.unread ||
                                c->retention_unknown != s->dynamic.retention_unknown ||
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
        if (defaults_changed)
                tell_controller(s);
        return defaults_changed;
}

static void on_broker_config(int r, const struct broker_dynamic *c, void *userdata)
{
        struct server *s = userdata;
        struct broker_dynamic previous = s->dynamic;
        struct topic_config defaults;
        bool session_ended = zk_session_has_ended(r);
        bool changed;

        previous.retention_unknown = previous.unread = true;
        changed = !session_ended && s->state < SERVER_STOPPING && adopt(s, c ? c : &previous);
        defaults = s->topic_defaults;
        if (s->dynamic.unread)
                defaults.min_insync_replicas = INT32_MAX; /* all replicas satisfy any value */
        topic_configs_resume(s->topic_configs, changed ? &defaults : NULL, s->dynamic.retention_unknown);
        server_on_settings_read(s, session_ended);
}

int server_start_configs(struct server *s)
{
        struct topic_configs_options o = {
                .zk = s->zk,
                .loop = s->control_loop,
                .on_config = on_topic_config,
                .on_broker_change = on_broker_change,
                .on_topic_change = on_topic_change,
                .userdata = s,
        };
        const struct broker_configs_options b = {
                .zk = s->zk,
                .loop = s->control_loop,
                .broker_id = s->config->broker_id,
                .on_reading = on_reading,
                .on_config = on_broker_config,
                .userdata = s,
        };
        int r;

        topic_config_defaults(s->config, NULL, &s->topic_defaults);
        o.defaults = s->topic_defaults;
        r = topic_configs_new(&o, &s->topic_configs);
        return r < 0 ? r : broker_configs_new(&b, &s->broker_configs);
}
