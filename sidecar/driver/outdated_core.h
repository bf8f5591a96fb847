/* Recognizes a Stepdown cluster that is too old to be rolled to this release. Pure; any thread.
 *
 * Only a roll and the doctor act on it. A stop hook does not, because stopping the brokers is a way out. */
#pragma once

#include "driver/documents.h"

#define OUTDATED_TEXT "the controller is older than Stepdown 0.8"
#define OUTDATED_FIX                                                                                         \
        "upgrade to 0.8 first, with the programs of 0.8, or stop every broker and sidecar and reinstall; "   \
        "the data needs no conversion"

/* @c: from a Stepdown controller. That of 0.8 does not name its release, but is the first to count the
 * partitions in transit. If this returns false, c->zookeeper_connect is set. */
static inline bool cluster_is_outdated(const struct cluster_doc *c)
{
        return c->in_transit == DOC_UNKNOWN || !c->zookeeper_connect;
}
