/* What a replica reports about its log to another one that copies from it. It is a tagged field of the Fetch
 * response, which Apache Kafka skips and never sends. Consumers do not get it. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct source_report {
        bool present;
        bool sound;       /* the log has no known damage */
        bool replaceable; /* from the leader: the partition does not depend on the repairing replica's log */
        int64_t purge_offset, purge_id; /* see log/log_purge.h */
        int64_t shared_offset;          /* from the leader: see leader_shared_offset() */
};
