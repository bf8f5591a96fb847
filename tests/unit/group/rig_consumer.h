/* Classic requests as a real consumer of topic "a" sends them, with embedded subscriptions and assignments.
 */
#pragma once

#include "rig.h"

struct rig_consumer {
        struct wire_str id;
        const char *instance, *assignor; /* NULL: none, and "range" */
        const char *user_data;           /* of its subscription, and of the assignments that it computes */
        int32_t generation;
        unsigned owned;
};

/* Version 3 is the last that needs no invitation. */
struct group_call *rig_consumer_join(struct rig *r, const struct rig_consumer *c, int16_t version);
/* A leader deals the partitions out in turn, but withholds those that another member still reports. */
struct group_call *rig_consumer_sync(struct rig *r, const struct rig_consumer *c,
                                     const struct join_group_response *joined);
struct group_call *rig_consumer_heartbeat(struct rig *r, const struct rig_consumer *c);
struct group_call *rig_consumer_leave(struct rig *r, const struct rig_consumer *c);
unsigned rig_synced_mask(struct rig *r, const struct group_call *sync);
