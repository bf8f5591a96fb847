/* What elections and drains need of a topic's settings: min.insync.replicas (D4) and
 * unclean.leader.election.enable.
 *
 * They come with the topic, and are read again when the composition root says that somebody has changed them:
 * a gate that judged by the value of last year would let brokers go that are needed now. */
#include <errno.h>
#include <string.h>

#include "base/no_memory.h"
#include "base/properties.h"
#include "base/slog.h"
#include "controller/engine/controller_internal.h"

#define MAX_READS 100

static void say_ignored(const struct ctx_topic *t, const struct znode_config_entry *e)
{
        slog_warning("topic-config-malformed",
                     "invalid topic setting; correct it with stepdown configs alter",
                     SL_STR("topic", t->name), SL_STR("setting", e->key), SL_STR("value", e->value));
}

static void take_one(struct ctx_topic *t, const struct znode_config_entry *e)
{
        int64_t min_isr;

        if (strcmp(e->key, "min.insync.replicas") == 0) {
                if (properties_int64(e->value, 1, INT32_MAX, &min_isr) < 0) {
                        say_ignored(t, e);
                        t->settings_unknown = true;
                        return;
                }
                t->min_isr = (int32_t)min_isr;
                t->own_min_isr = true;
                t->settings_unknown = false;
        } else if (strcmp(e->key, "unclean.leader.election.enable") == 0 &&
                   properties_bool(e->value, &t->unclean) < 0) {
                say_ignored(t, e);
                t->unclean = false;
        }
}

void topic_settings_take(const struct controller *c, struct ctx_topic *t, const struct znode_config *config)
{
        t->min_isr = c->o.default_min_insync_replicas;
        t->own_min_isr = false;
        t->settings_unknown = c->defaults_unknown;
        t->unclean = c->o.unclean_leader_election;
        for (size_t i = 0; i < config->n; i++)
                take_one(t, &config->entries[i]);
}

void topic_settings_on_read(const struct controller *c, struct ctx_topic *t, const struct zk_result *res)
{
        cleanup_with(znode_config_done) struct znode_config config = {0};
        int r = res->r == -ENOENT ? 0 : res->r;

        if (res->r == 0 && res->data)
                r = znode_config_decode(res->data, res->data_len, &config);
        if (r == 0) {
                topic_settings_take(c, t, &config);
                return;
        }
        if (!t->settings_unknown)
                slog_warning("topic-config-malformed",
                             "cannot read a topic's configuration, so stops of its brokers wait; repair its "
                             "znode in /config/topics, or its ACL",
                             SL_STR("topic", t->name), SL_ERR(r));
        /* The defaults could call a stop safe, or allow an election that loses records. */
        t->settings_unknown = true;
        t->unclean = false;
}

/* --- changes --- */

static void pump(struct controller *c);

/* Both settings change which replicas may be elected, and whether drains are safe. */
static void look_again(struct controller *c, struct ctx_topic *t)
{
        for (int32_t i = 0; i < t->n_partitions; i++)
                if (t->partitions[i])
                        writer_mark(c, t->partitions[i], WRITER_URGENT);
        ctl_progress(c);
}

static int read_settings(struct controller *c, const char *topic);

static void on_settings(struct controller *c, const struct zk_result *res, void *arg)
{
        cleanup_with(freep) char *topic = arg;
        struct ctx_topic *t = ctx_topic(&c->ctx, topic);

        c->settings.reading--;
        if (ctl_outcome_unknown(res->r)) {
                (void)!read_settings(c, topic); /* it says what happens without memory */
        } else if (t) {
                topic_settings_on_read(c, t, res);
                look_again(c, t);
        }
        pump(c);
}

static int read_settings(struct controller *c, const char *topic)
{
        char path[ZNODE_PATH_SIZE], *name = strdup(topic);

        znode_path_topic_config(topic, path);
        if (name && ctl_zk_get(c, path, on_settings, name, free) == 0) {
                c->settings.reading++;
                return 0;
        }
        free(name);
        ctl_resign_soon(c, "out of memory for a topic's settings");
        return -ENOMEM;
}

/* After a change that nobody can name: all of them, some at a time. */
static void pump(struct controller *c)
{
        while (c->settings.reading < MAX_READS && c->settings.left > 0) {
                const struct ctx_partition *p = ctx_partition(&c->ctx, (uint32_t)--c->settings.left);

                if (p && p->number == 0 && !p->topic->forgotten && !p->topic->deleting &&
                    read_settings(c, p->topic->name) < 0)
                        return;
        }
}

void topic_settings_tick(struct controller *c)
{
        map_for_each (struct ctx_broker, b, c->ctx.brokers)
                if (sender_settings_unknown(b->sender)) {
                        sender_brokers_changed(b->sender); /* a small request, whose response has the news */
                        sender_kick(b->sender);
                }
}

void topic_settings_forget(struct controller *c)
{
        c->settings = (struct topic_settings){0};
}

struct settings_call {
        struct loop_task task;
        struct controller *c;
        bool all;
        char topic[];
};

static void on_call(void *userdata)
{
        cleanup_with(freep) struct settings_call *call = userdata;
        struct controller *c = call->c;

        if (c->state != CTL_LOADING && c->state != CTL_ACTIVE)
                return; /* read when it is elected */
        if (call->all)
                c->settings.left = c->ctx.n_indexes;
        else if (ctx_topic(&c->ctx, call->topic))
                (void)!read_settings(c, call->topic); /* it says what happens without memory */
        pump(c);
}

void controller_on_topic_settings(struct controller *c, const char *topic)
{
        size_t len = topic ? strlen(topic) : 0;
        struct settings_call *call = calloc(1, sizeof(*call) + len + 1);

        if (!call)
                no_memory_exit("topic settings");
        *call = (struct settings_call){.c = c, .all = !topic};
        if (topic)
                memcpy(call->topic, topic, len);
        call->task = (struct loop_task){.fn = on_call, .userdata = call};
        loop_post_task(c->loop, &call->task);
}

struct defaults_call {
        struct loop_task task;
        struct controller *c;
        int32_t min_isr;
        bool unclean;
};

static void on_defaults(void *userdata)
{
        cleanup_with(freep) struct defaults_call *call = userdata;
        struct controller *c = call->c;
        bool changed = c->defaults_unknown || c->o.default_min_insync_replicas != call->min_isr ||
                       c->o.unclean_leader_election != call->unclean;

        c->defaults_unknown = call->min_isr == 0;
        if (!c->defaults_unknown)
                c->o.default_min_insync_replicas = call->min_isr;
        c->o.unclean_leader_election = call->unclean;
        if (c->state != CTL_LOADING && c->state != CTL_ACTIVE)
                return;
        if (changed)
                c->settings.left = c->ctx.n_indexes;
        pump(c);
        brokers_refresh(c);
}

void controller_on_broker_settings(struct controller *c, int32_t min_isr, bool unclean)
{
        struct defaults_call *call = malloc(sizeof(*call));

        if (!call)
                no_memory_exit("broker settings");
        *call = (struct defaults_call){{.fn = on_defaults, .userdata = call}, c, min_isr, unclean};
        loop_post_task(c->loop, &call->task);
}
