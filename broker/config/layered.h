/* Turns the layers of settings in ZooKeeper into what a broker applies, and logs what it cannot use. */
#pragma once

#include "config/settings.h"
#include "mirror/effective_core.h"

/* The cluster's and the broker's layer of @v. */
void layered_defaults(const struct settings_view *v, int32_t broker, struct broker_dynamic *ret);
/* Fills in the remembered defaults of topics, where neither @d nor the file has a value. */
void layered_remembered(const struct broker_config *file, const struct znode_config *stored,
                        struct broker_dynamic *d);
/* Overlays @c, which then borrows from @own. Returns whether @own leaves it unknown which records may be
 * deleted or compacted. */
bool layered_topic(const char *topic, const struct layer_view *own, struct topic_config *c);
