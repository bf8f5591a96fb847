#include "server/dynamic_config.h"

#include <errno.h>
#include <string.h>

#include "base/no_memory.h"
#include "base/replication_core.h"
#include "config/layered.h"
#include "config/remembered_core.h"
#include "server/remembering.h"
#include "wire/internal_topics.h"

void server_log_defaults(const struct broker_config *c, struct log_config *ret)
{
        struct topic_config defaults;

        topic_config_defaults(c, NULL, &defaults);
        *ret = defaults.log;
}

struct replication_settings server_file_replication(const struct broker_config *c)
{
        bool is_given = broker_config_is_given(c, broker_config_row("min.insync.replicas"));

        return (struct replication_settings){.min_isr = is_given ? c->min_insync_replicas : REPLICATION_UNSET,
                                             .unclean = c->unclean_leader_election};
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

static void log_kept(const struct server *s, const struct znode_config *now)
{
        for (size_t i = 0; remembered_key(i); i++) {
                const char *key = remembered_key(i), *value = remembered_value(s->config, now, key);
                const char *old = remembered_value(s->config, &s->remembered, key);

                if (value && (!old || strcmp(old, value) != 0))
                        slog_notice("setting-kept",
                                    "this broker's file lacks a setting, so it keeps the cluster's value; "
                                    "set the key to change it",
                                    SL_STR("key", key), SL_STR("value", value));
        }
}

/* Returns whether the remembered settings are known. */
static bool take_remembered(struct server *s, const struct settings_view *v)
{
        cleanup_with(buf_donep) struct buf text = {0};
        bool is_known;

        log_kept(s, &v->remembered.config);
        znode_config_done(&s->remembered);
        if (znode_config_encode(&v->remembered.config, &text) < 0 ||
            znode_config_decode((const char *)text.data, text.len, &s->remembered) < 0)
                no_memory_exit("topic settings");
        /* Before the znode exists, another broker's file may have a longer retention than this one's. */
        s->has_remembered |= s->remembered.n > 0;
        is_known = s->has_remembered && v->remembered.error == 0;
        group_coordinator_set_retention(s->groups, is_known ? remembered_number(s->config, &s->remembered,
                                                                                "offsets.retention.minutes")
                                                            : INT32_MAX);
        return is_known;
}

static bool on_defaults(const struct settings_view *v, void *userdata)
{
        struct server *s = userdata;
        const struct replication_settings before = s->replication_defaults;
        struct broker_dynamic dynamic;
        bool changed;

        if (s->state >= SERVER_STOPPING)
                return false;
        /* Only when it first learns of the cluster: while ACLs are rolled out, the others must keep running.
         */
        if (!s->has_remembered && remembered_lacks_authorizer(s->config, &v->remembered.config)) {
                server_fail(s,
                            "the cluster enforces ACLs, but this broker's file lacks authorizer.class.name: "
                            "copy that key and super.users from another broker, or set it to none to allow "
                            "everything",
                            -EACCES);
                return false;
        }
        if (!s->has_remembered && remembered_joins_open_cluster(s->config, &v->remembered.config)) {
                server_fail(s,
                            "this new broker's file has authorizer.class.name, but the cluster's brokers "
                            "allow everything: add that key to their files, and restart them first",
                            -EACCES);
                return false;
        }
        layered_defaults(v, s->config->broker_id, &dynamic);
        layered_remembered(s->config, &v->remembered.config, &dynamic);
        dynamic.retention_unknown |= !take_remembered(s, v);
        changed = adopt(s, &dynamic);
        s->replication_defaults = replication_defaults(server_file_replication(s->config), v);
        server_update_registration(s);
        return changed || !replication_settings_equal(before, s->replication_defaults);
}

int server_start_configs(struct server *s)
{
        const struct subscription_ops ops = {.on_defaults = on_defaults, .on_topic = on_topic, .userdata = s};

        topic_config_defaults(s->config, NULL, &s->topic_defaults);
        s->replication_defaults = server_file_replication(s->config);
        return subscription_new(s->mirror, s->control_loop, &ops, &s->settings)
                       ?: remembering_new(s, &s->remembering);
}
