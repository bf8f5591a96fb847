/* What elections and drains need of a topic's settings: min.insync.replicas (D4) and
 * unclean.leader.election.enable. The controller subscribes to all topics while it is in office. */
#include "base/properties.h"
#include "base/slog.h"
#include "controller/engine/controller_internal.h"
#include "zk/znode_roster.h"

static bool is_in_office(const struct controller *c)
{
        return c->state == CTL_LOADING || c->state == CTL_ACTIVE;
}

bool topic_settings_take(const struct controller *c, struct ctx_topic *t, const struct layer_view *own)
{
        const struct replication_settings s = replication_overlay(c->defaults, own);
        bool changed = t->min_isr != s.min_isr || t->own_min_isr != s.sets_min_isr ||
                       t->unclean != s.unclean || t->settings_unknown != s.min_isr_unknown;

        if (s.invalid)
                slog_warning("topic-config-malformed",
                             "invalid topic setting; correct it with stepdown configs alter",
                             SL_STR("topic", t->name), SL_STR("setting", s.invalid),
                             SL_STR("value", znode_config_get(&own->config, s.invalid)));
        if (own->error < 0 && !t->settings_unknown)
                slog_warning("topic-config-malformed",
                             "cannot read a topic's configuration, so stops of its brokers wait; repair its "
                             "znode in /config/topics, or its ACL",
                             SL_STR("topic", t->name), SL_ERR(own->error));
        t->throttle = MAX(throttled_list_scope(znode_config_get(&own->config, THROTTLED_LEADERS_KEY)),
                          throttled_list_scope(znode_config_get(&own->config, THROTTLED_FOLLOWERS_KEY)));
        t->min_isr = s.min_isr;
        t->own_min_isr = s.sets_min_isr;
        t->unclean = s.unclean;
        t->settings_unknown = s.min_isr_unknown;
        return changed;
}

/* Both settings change which replicas may be elected, and whether drains are safe. */
static void on_topic(const char *topic, const struct layer_view *own, void *userdata)
{
        struct controller *c = userdata;
        struct ctx_topic *t = is_in_office(c) ? ctx_topic(&c->ctx, topic) : NULL;

        if (!t || t->deleting || !topic_settings_take(c, t, own) || !ctl_is_active(c))
                return;
        for (int32_t i = 0; i < t->n_partitions; i++)
                if (t->partitions[i])
                        writer_mark(c, t->partitions[i], WRITER_URGENT);
        ctl_progress(c);
}

static struct replication_settings file_settings(const struct controller *c)
{
        return (struct replication_settings){.min_isr = c->o.default_min_insync_replicas,
                                             .unclean = c->o.unclean_leader_election};
}

static bool on_defaults(const struct settings_view *v, void *userdata)
{
        struct controller *c = userdata;
        const struct replication_settings before = c->defaults;
        const char *deletes = znode_config_get(&v->remembered.config, "delete.topic.enable");
        bool is_enabled;

        c->defaults = replication_defaults(file_settings(c), v);
        c->default_factor = znode_roster_factor(&v->remembered.config, c->o.default_replication_factor);
        if (c->o.delete_topic_unset && deletes && properties_bool(deletes, &is_enabled) == 0)
                c->o.delete_topic_disabled = !is_enabled;
        return !replication_settings_equal(before, c->defaults);
}

/* A broker announces a new min.insync.replicas in its registration this way. */
static void on_broker_named(void *userdata)
{
        if (is_in_office(userdata))
                brokers_refresh(userdata);
}

int topic_settings_init(struct controller *c)
{
        const struct subscription_ops ops = {on_defaults, on_topic, on_broker_named, c};

        c->defaults = file_settings(c);
        c->default_factor = c->o.default_replication_factor;
        return c->o.mirror ? subscription_new(c->o.mirror, c->loop, &ops, &c->settings) : 0;
}

void topic_settings_tick(struct controller *c)
{
        map_for_each (struct ctx_broker, b, c->ctx.brokers)
                if (sender_settings_unknown(b->sender))
                        sender_ping(b->sender); /* its response reports whether that is still so */
}

void topic_settings_forget(struct controller *c)
{
        if (c->settings)
                subscription_remove(c->settings, NULL);
}
