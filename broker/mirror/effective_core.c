#include "mirror/effective_core.h"

#include <errno.h>
#include <string.h>

#include "base/properties.h"
#include "base/replication_core.h"

#define MIN_ISR "min.insync.replicas"
#define UNCLEAN "unclean.leader.election.enable"

static int take_layer(const struct mirror_core *c, const struct mirror_node *n, struct layer_view *ret)
{
        /* Without its assignment, the topic is being erased, and its settings may have gone first. */
        bool is_being_erased = n->parent == c->settings && n->value.r == -ENOENT &&
                               !mirror_core_has_topic(c, mirror_node_name(n));
        bool never_had_settings = n->value.r == -ENOENT && !n->last_valid && !is_being_erased;
        int r = never_had_settings ? 0 : n->value.r;

        if (n->value.has_data)
                r = znode_config_decode(n->value.data, n->value.len, &ret->config);
        ret->error = r;
        ret->has_existed = n->last_valid;
        ret->version = n->since;
        if (r < 0 && r != -ENOMEM && n->last_valid)
                r = znode_config_decode(n->last_valid, strlen(n->last_valid), &ret->config);
        return r == -ENOMEM ? r : 0;
}

int settings_view_take(const struct mirror_core *c, const char *topic, struct settings_view *ret)
{
        const struct mirror_node *nodes[N_LAYERS] = {c->defaults[0], c->defaults[1],
                                                     topic ? mirror_core_find(c, c->settings, topic) : NULL};
        const struct mirror_node *remembered = c->defaults[2];
        uint64_t since = MAX(remembered->since, UINT64_C(1)), seen = remembered->seen;

        *ret = (struct settings_view){.layers[LAYER_TOPIC].error = topic ? -ENOENT : 0,
                                      .remembered_znode_version =
                                              remembered->value.r == 0 ? remembered->value.version : -1};
        if (take_layer(c, remembered, &ret->remembered) < 0)
                return -ENOMEM;
        if (ret->remembered.config.n > 0)
                ret->remembered.error = 0;
        for (int i = 0; i < N_LAYERS && nodes[i]; i++) {
                if (take_layer(c, nodes[i], &ret->layers[i]) < 0)
                        return -ENOMEM;
                since = MAX(since, nodes[i]->since);
                seen = MIN(seen, nodes[i]->seen);
        }
        ret->is_coherent = since <= seen;
        return 0;
}

void settings_view_done(struct settings_view *v)
{
        for (int i = 0; i < N_LAYERS; i++)
                znode_config_done(&v->layers[i].config);
        znode_config_done(&v->remembered.config);
}

uint64_t settings_topic_version(const struct mirror_core *c, const char *topic)
{
        const struct mirror_node *n = mirror_core_find(c, c->settings, topic);

        return n ? n->since : 0;
}

struct replication_settings replication_overlay(struct replication_settings below,
                                                const struct layer_view *layer)
{
        const char *min_isr = znode_config_get(&layer->config, MIN_ISR),
                   *unclean = znode_config_get(&layer->config, UNCLEAN);
        struct replication_settings s = below;
        int64_t value = below.min_isr;

        s.sets_min_isr = min_isr && properties_int64(min_isr, 1, INT32_MAX, &value) == 0;
        s.min_isr = (int32_t)value;
        s.invalid = min_isr && !s.sets_min_isr ? MIN_ISR : NULL;
        if (min_isr)
                s.min_isr_unknown = !s.sets_min_isr;
        if (unclean && properties_bool(unclean, &s.unclean) < 0) {
                s.invalid = UNCLEAN;
                s.unclean = false;
        }
        /* A guess could call a stop safe, or allow an election that loses records. */
        if (layer->error < 0) {
                s.min_isr_unknown = true;
                s.unclean = false;
        }
        return s;
}

struct replication_settings replication_defaults(struct replication_settings file,
                                                 const struct settings_view *v)
{
        if (file.min_isr == REPLICATION_UNSET)
                file = replication_overlay(file, &v->remembered);
        return replication_overlay(replication_overlay(file, &v->layers[LAYER_CLUSTER]),
                                   &v->layers[LAYER_BROKER]);
}

bool replication_settings_equal(struct replication_settings a, struct replication_settings b)
{
        return a.min_isr == b.min_isr && a.min_isr_unknown == b.min_isr_unknown && a.unclean == b.unclean;
}
