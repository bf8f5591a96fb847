/* Finds the topics that another program has removed from ZooKeeper while no controller was watching.
 *
 * The next controller never knows such a topic, so it can neither stop nor move its replicas. Their leader
 * would keep accepting writes, and could not drain. Control loop. */
#pragma once

#include "server/server_internal.h"

/* After each UpdateMetadata. It lists the topics when the controller has changed. */
void vanished_topics_check(struct server *s);
/* Stops serving every topic that is missing from @listing, the children of ZNODE_TOPICS, and keeps its logs.
 * That read must follow a write, and no controller's request may have been applied since the write began. */
void vanished_topics_forget(struct server *s, const struct zk_result *listing);
