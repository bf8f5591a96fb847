/* What becomes of a local replica when the broker hears that it may no longer be wanted. Pure.
 *
 * A log with records is deleted only on an explicit record of its removal: a request, a deletion order, or
 * the entry that a reassignment has left in the topic's znode. An absence only stops the replica, because
 * its log may be the last copy. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/uuid.h"

enum fate {
        FATE_UNCHANGED,
        FATE_STOP,      /* and keep the log */
        FATE_SET_ASIDE, /* and copy the partition afresh */
        FATE_DELETE,
};

struct local_replica {
        struct uuid topic_id; /* zero: none. A log stores it with its first record, and a power cut can lose
                                 it. */
        int32_t leader_epoch; /* of the latest request that named it; -1: none since the broker started */
        bool leads, follows;
        bool is_offline;
        bool is_blank; /* its log has never had a record */
};

enum fate_news {
        NEWS_STOP_ORDERED,     /* StopReplica */
        NEWS_DELETION_ORDERED, /* StopReplica with deletion */
        NEWS_TOPIC_DELETED,    /* a deletion order, left while the broker was offline */
        NEWS_TOPIC_ERASED,     /* the topic's znode has vanished, or has another ID */
        NEWS_NAME_UNLISTED,    /* ZooKeeper has no topic of that name */
        NEWS_UNASSIGNED,       /* the partition has a leader, and its assignment lacks this broker */
        NEWS_OUT_OF_SYNC,      /* another broker leads, and this one is a replica outside the ISR */
};

/* About the topic that has the replica's name. */
struct fate_evidence {
        enum fate_news news;
        struct uuid topic_id; /* zero: the news has none */
        int32_t leader_epoch; /* NEWS_UNASSIGNED */
        bool was_removed;     /* NEWS_UNASSIGNED: the znode records that a reassignment has removed it */
};

enum fate replica_fate(const struct local_replica *r, const struct fate_evidence *e);
