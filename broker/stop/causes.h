/* Why a stop waits or goes ahead, and what protection it then lacks. Constant data; any thread.
 *
 * Each cause has one row in causes.c. Its name is released: it appears in documents and stored records.
 * docs/reference/causes.md lists every row, and a test compares the two. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Of several causes with the same effect, a ruling names the first. */
enum stop_cause {
        CAUSE_NONE,
        CAUSE_CLUSTER_SHUTDOWN,
        CAUSE_OFFLINE,
        /* An exit of exits_core.h is open, so the stop goes ahead and reports its gap. */
        CAUSE_ISOLATED,
        CAUSE_NOT_SERVING,
        CAUSE_CYCLE,
        CAUSE_SLOTLESS_TURN,
        CAUSE_LAST_REPLICA,     /* only this broker has all records of a partition */
        CAUSE_SHUTDOWN_SPREADS, /* the other sidecars have yet to read of a cluster shutdown */
        CAUSE_VOTER_BEHIND,     /* the node looks offline, but may be a running controller */
        CAUSE_UNLISTED,         /* Metadata omits the broker, but it is in sync */
        CAUSE_SLOT_HELD,
        CAUSE_CONTROLLER_STOPPED, /* the only controller has stopped with the broker's host */
        CAUSE_ZOOKEEPER_STOPPED,  /* a server of ZooKeeper's quorum has stopped with the host */
        CAUSE_NO_CONTROLLER,
        CAUSE_SETTINGS_UNKNOWN,
        CAUSE_QUORUM,
        CAUSE_BROKER_SILENT,
        CAUSE_REPLICAS,       /* partitions would go offline or below min.insync.replicas, unless it waits */
        CAUSE_UNREPLICATED,   /* a follower that Kafka may elect is not caught up */
        CAUSE_SPARE_BEHIND,   /* a follower that min.insync.replicas needs is not caught up */
        CAUSE_CLUSTER_HEALTH, /* the cluster objects for a reason of its own */
        CAUSE_ZOOKEEPER_QUORUM, /* the ensemble needs the server that stops with the broker's host */
        CAUSE_SLOTLESS_PEER,    /* another node has taken its turn by the clock */
        CAUSE_SLOT_UNAVAILABLE,
        CAUSE_LEADERS_RETURNING, /* the slot's holder lacks nothing but its leaders */
        CAUSE_QUEUED,            /* the slot is free, but it is an earlier waiter's turn */
        CAUSE_HOST_UNKNOWN,      /* what else stops with the host, or whether ZooKeeper survives that */
        CAUSE_QUORUM_UNKNOWN,
        CAUSE_TOO_FEW_REPLICAS, /* replicated partitions that no stop of the broker leaves writable */
        CAUSE_SLOT_UNUSABLE,
        CAUSE_TOO_FEW_VOTERS,
        CAUSE_TOO_FEW_ZOOKEEPERS,
        CAUSE_SINGLE_REPLICA,
        CAUSE_BUDGET, /* the drain would take longer than the caller allows */
        CAUSE_OUTAGE, /* partitions that are as badly off while the broker runs */
        CAUSE_ONE_COPY,
        N_STOP_CAUSES
};

/* The protection that a stop lacks. Of several, a ruling names the last. */
enum stop_gap {
        GAP_NONE,
        GAP_NOT_DRAINED,
        GAP_SINGLE_REPLICA,
        GAP_TOO_FEW_VOTERS,
        GAP_TOO_FEW_REPLICAS,
        GAP_RECORDS_AT_RISK,
        GAP_NO_SLOT,
        GAP_UNCHECKED,
        GAP_QUORUM_UNKNOWN,
        GAP_UNSAFE,
        GAP_CONTROLLER_STOPPED,
        N_STOP_GAPS
};

/* What has to happen before a risk is gone, although a lesser risk may remain. Each value includes the ones
 * before it, and the likelier ones come first. */
enum stop_wait {
        STOP_WAIT_NOTHING,  /* there is no risk */
        STOP_WAIT_CATCH_UP, /* live replicas have to catch up */
        STOP_WAIT_DRAINED,  /* draining brokers have to return, or their drains be undone */
        STOP_WAIT_OFFLINE,  /* an operator has to repair an offline broker, a failed disk or an unhealthy
                               broker */
        STOP_WAIT_NEVER,    /* there are not enough replicas: RF <= min.insync.replicas, or RF = 1 */
        N_STOP_WAITS,
};

/* The names and texts are NULL for CAUSE_NONE and GAP_NONE. */
const char *stop_cause_name(enum stop_cause cause);
const char *stop_cause_text(enum stop_cause cause);
const char *stop_gap_name(enum stop_gap gap);
const char *stop_gap_text(enum stop_gap gap);
/* A name that is missing or unknown counts as CAUSE_CLUSTER_HEALTH, for which a stop waits. */
enum stop_cause stop_cause_parse(const char *name);
/* A name that is missing or unknown counts as GAP_UNSAFE. */
enum stop_gap stop_gap_parse(const char *name);

/* What a stop lacks if it goes ahead although @cause holds. */
enum stop_gap stop_cause_gap(enum stop_cause cause);
/* Whether only the log ends show @cause. A moment of load can produce it in a healthy cluster. */
static inline bool stop_cause_is_lag(enum stop_cause cause)
{
        return cause == CAUSE_UNREPLICATED || cause == CAUSE_SPARE_BEHIND;
}
/* Whether a stop that waits for @cause waits for the drain slot. Otherwise it waits until it is safe. */
bool stop_cause_is_slot(enum stop_cause cause);
/* Whether a stop with this gap may cause harm that a later stop would avoid. */
bool stop_gap_may_be_unsafe(enum stop_gap gap);
/* Whether the gap reaches beyond the broker's own leaders and single replicas. */
bool stop_gap_concerns_cluster(enum stop_gap gap);
/* Whether every stop of the node has this gap, because the cluster has too few replicas or voters. */
bool stop_gap_is_inherent(enum stop_gap gap);
