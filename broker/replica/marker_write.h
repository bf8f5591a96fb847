/* One partition's share of a WriteTxnMarkers request. */
#pragma once

#include "wire/txn_marker.h"

struct marker_write {
        struct txn_marker marker;
        struct wire_str topic;
        int32_t partition;
        /* Once, on any thread, when the marker is replicated or has failed. An abort is also synced. */
        void (*done)(struct marker_write *w, int16_t error);
        /* The marker is only for the open transaction that begins at this offset, and fails otherwise. */
        bool conditional;
        int64_t txn_first_offset;
};
