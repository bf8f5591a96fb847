/* A driver's whole response to a drain operation: the reply that decides, and what explains it to an
 * operator. It is a plain value of about 100 KiB. Pure; any thread. */
#pragma once

#include "base/reason.h"
#include "driver/affected_topics.h"
#include "stop/reply_core.h"

#define BLOCKED_MAX 100

struct blocked_partition {
        char topic[250];
        int32_t partition;
        char reason[64]; /* such as "no_other_in_sync_replica" */
};

struct drain_details {
        /* The leaders that stay, or the partitions that an unsafe stop waits for. */
        struct blocked_partition blocked[BLOCKED_MAX];
        size_t n_blocked;
        struct affected_topics affected;
};

struct drain_report {
        struct drain_reply reply;
        struct drain_details details;
        struct reason message; /* why the request has not succeeded */
        struct reason
                cause; /* why the stop waits, or the gap in its verdict, if the reply does not show it */
};

/* Empties @r, and gives it drain_reply_of(@kind). */
void drain_report_init(struct drain_report *r, enum response_kind kind);
/* Does nothing if the list is full. */
void drain_details_add(struct drain_details *d, const char *topic, int32_t partition, const char *reason);
/* Adds what follows from the other members for every kind of cluster: a ruling, and the text of its gap. */
void drain_report_complete(struct drain_report *r);
