#include "config/layered.h"

#include <stdio.h>

#include "base/slog.h"
#include "config/remembered_core.h"

static void overlay_defaults(const struct layer_view *layer, enum setting_source source, const char *entity,
                             struct broker_dynamic *d)
{
        const char *why;
        char error[256];

        /* The unread value may be a longer retention, so the last one is no reason to delete. */
        if (layer->error < 0) {
                slog_warning("broker-config-unread",
                             "cannot read the dynamic broker configuration; keeping the previous values and "
                             "deleting no records",
                             SL_STR("entity", entity), SL_ERR(layer->error));
                d->retention_unknown = true;
        }
        for (size_t i = 0; i < layer->config.n; i++) {
                const struct znode_config_entry *e = &layer->config.entries[i];

                if (broker_dynamic_set(d, source, e->key, e->value, error) < 0)
                        slog_warning("broker-config-ignored",
                                     "ignoring a broker setting in ZooKeeper; if it is a retention or "
                                     "cleanup setting, no records are deleted",
                                     SL_STR("entity", entity), SL_STR("why", error));
                else if (settings_find_ignored(e->key, &why))
                        slog_notice("config-key-ignored", "a dynamic setting has no effect on this broker",
                                    SL_STR("key", e->key), SL_STR("origin", "ZooKeeper"), SL_STR("why", why));
        }
}

void layered_defaults(const struct settings_view *v, int32_t broker, struct broker_dynamic *ret)
{
        char name[12];

        (void)snprintf(name, sizeof(name), "%d", broker);
        *ret = (struct broker_dynamic)BROKER_DYNAMIC_DEFAULTS;
        overlay_defaults(&v->layers[LAYER_CLUSTER], SOURCE_ALL_BROKERS, ZNODE_DEFAULT_ENTITY, ret);
        overlay_defaults(&v->layers[LAYER_BROKER], SOURCE_BROKER, name, ret);
}

void layered_remembered(const struct broker_config *file, const struct znode_config *stored,
                        struct broker_dynamic *d)
{
        for (size_t i = 0; i < settings_count(SETTINGS_TOPIC); i++) {
                const char *key = settings_at(SETTINGS_TOPIC, i)->broker_key;
                const char *value = key && !d->sources[i] ? remembered_value(file, stored, key) : NULL;
                char error[256];

                if (value && broker_dynamic_set(d, SOURCE_FILE, key, value, error) < 0)
                        slog_warning("broker-config-ignored",
                                     "ignoring a broker setting in ZooKeeper; if it is a retention or "
                                     "cleanup setting, no records are deleted",
                                     SL_STR("entity", ZNODE_REMEMBERED_ENTITY), SL_STR("why", error));
        }
}

bool layered_topic(const char *topic, const struct layer_view *own, struct topic_config *c)
{
        bool retention_unknown = own->error < 0;
        char error[256];

        if (own->error < 0)
                slog_warning("topic-config-unread",
                             "cannot read a topic's configuration; deleting and compacting nothing until it "
                             "is read",
                             SL_STR("topic", topic), SL_ERR(own->error));
        for (size_t i = 0; i < own->config.n; i++) {
                const struct znode_config_entry *e = &own->config.entries[i];

                if (topic_config_set(c, e->key, e->value, error) == 0)
                        continue;
                retention_unknown |= settings_decides_retention(settings_find(SETTINGS_TOPIC, e->key));
                slog_warning("topic-config-ignored",
                             "invalid topic setting in ZooKeeper; using the default, or the safest value for "
                             "retention, cleanup and min.insync.replicas",
                             SL_STR("topic", topic), SL_STR("why", error));
        }
        return retention_unknown;
}
