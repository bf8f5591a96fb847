/* The settings that are in effect for a topic, and which of them are unknown. Pure. The broker and the
 * controller both decide by it. */
#pragma once

#include "base/replication_settings.h"
#include "mirror/mirror_core.h"

enum settings_layer { LAYER_CLUSTER, LAYER_BROKER, LAYER_TOPIC, N_LAYERS }; /* the later one wins */

struct settings_view {
        struct layer_view {
                int error; /* why it is unknown: -ENOENT, -EPERM, -EBADMSG or -EAGAIN. Otherwise 0 */
                bool has_existed;
                struct znode_config config; /* if it is unknown, its last valid value */
                uint64_t version;
        } layers[N_LAYERS];
        /* It lies below the broker's file (config/remembered_core.h). While it has a last valid value, it has
         * no error. */
        struct layer_view remembered;
        int32_t remembered_znode_version; /* -1: it does not exist, or cannot be read */
        bool is_coherent;                 /* the layers are proven to have been in force together */
};

/* With a NULL @topic, that layer is empty. Release *@ret also after -ENOMEM. */
int settings_view_take(const struct mirror_core *c, const char *topic, struct settings_view *ret) must_check;
void settings_view_done(struct settings_view *v);
/* The `version` that the topic's layer would have. */
uint64_t settings_topic_version(const struct mirror_core *c, const char *topic);

struct replication_settings replication_overlay(struct replication_settings below,
                                                const struct layer_view *layer);
/* The defaults for topics: @file, or what is remembered in its place, overlaid with the cluster's and the
 * broker's layer. */
struct replication_settings replication_defaults(struct replication_settings file,
                                                 const struct settings_view *v);
bool replication_settings_equal(struct replication_settings a, struct replication_settings b);
