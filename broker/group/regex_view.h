/* The topics of a KIP-848 regex subscription: those that match and that the member may describe. A Java
 * consumer that is assigned any other topic cannot resolve its ID, and then reads nothing at all.
 *
 * Only a member's own request carries its rights, so its heartbeats keep its view up to date. Members with
 * the same principal and pattern share one view, and a new topic costs them one rebalance. Views are not
 * stored: after a coordinator move, a member keeps the topics of its target until its first heartbeat.
 *
 * Each name is matched once. A pattern can take milliseconds per name, so a heartbeat does only a slice of
 * that work, and the group's timer does the rest while other groups are served in between. */
#pragma once

#include "group/consumer.h"

struct regex_view {
        struct wire_str key;     /* in consumer.views */
        struct wire_str pattern; /* in the key */
        size_t n_members;
        uint64_t serial;          /* of the last topic that was matched against the pattern */
        struct buf matched;       /* of struct uuid, whatever the principal may describe */
        bool is_behind;           /* the last slice did not reach the catalog's end */
        uint64_t catalog_version; /* 0: not evaluated yet */
        uint32_t rights_version;
        struct partition_set topics; /* partition 0 of each */
};

/* Updates m->view, which is NULL without a pattern. Returns whether the target assignment is outdated. */
bool regex_view_refresh(struct group *g, struct consumer_member *m, const struct topic_rights *rights);
/* Continues the views of @g that are behind. The members' next heartbeats take the result. */
void regex_views_continue(struct group *g);
void regex_view_release(struct group *g, struct consumer_member *m);
