/* OffsetFetch (key 9): one group up to v7, a list of groups from v8. */
#pragma once

#include "wire/codec.h"

struct offset_fetch_request_topic {
        struct wire_str name;
        struct uuid topic_id; /* v10+, instead of the name */
        WIRE_ARRAY(int32_t) partition_indexes;
};

struct offset_fetch_request_group {
        struct wire_str group_id;                             /* v8+ */
        struct wire_str member_id;                            /* v9+, may be null */
        int32_t member_epoch;                                 /* v9+ */
        WIRE_ARRAY(struct offset_fetch_request_topic) topics; /* v8+, may be null */
};

struct offset_fetch_request {
        struct wire_str group_id;                             /* v1-7 */
        WIRE_ARRAY(struct offset_fetch_request_topic) topics; /* v1-7, may be null */
        WIRE_ARRAY(struct offset_fetch_request_group) groups; /* v8+ */
        bool require_stable;                                  /* v7+ */
};

extern const struct wire_struct offset_fetch_request_topic_wire;
extern const struct wire_struct offset_fetch_request_group_wire;
extern const struct wire_message offset_fetch_request_wire;

struct offset_fetch_response_partition {
        int32_t partition_index;
        int64_t committed_offset;
        int32_t committed_leader_epoch; /* v5+ */
        struct wire_str metadata;       /* may be null */
        int16_t error_code;
};

struct offset_fetch_response_topic {
        struct wire_str name;
        struct uuid topic_id; /* v10+, instead of the name */
        WIRE_ARRAY(struct offset_fetch_response_partition) partitions;
};

struct offset_fetch_response_group {
        struct wire_str group_id;                              /* v8+ */
        WIRE_ARRAY(struct offset_fetch_response_topic) topics; /* v8+ */
        int16_t error_code;                                    /* v8+ */
};

struct offset_fetch_response {
        int32_t throttle_time_ms;                              /* v3+ */
        WIRE_ARRAY(struct offset_fetch_response_topic) topics; /* v1-7 */
        int16_t error_code;                                    /* v2-7 */
        WIRE_ARRAY(struct offset_fetch_response_group) groups; /* v8+ */
};

extern const struct wire_struct offset_fetch_response_partition_wire;
extern const struct wire_struct offset_fetch_response_topic_wire;
extern const struct wire_struct offset_fetch_response_group_wire;
extern const struct wire_message offset_fetch_response_wire;
