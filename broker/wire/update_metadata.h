/* UpdateMetadata (key 6), controller to broker. Partitions stand alone in v0-4, by topic from v5. */
#pragma once

#include "wire/codec.h"

/* Our controller puts no more into one request: one with fewer is the last for now. */
#define UPDATE_METADATA_MAX_PARTITIONS 2000

/* Whether the controller has partitions for this broker besides those that it has sent. */
enum metadata_backlog { BACKLOG_UNREPORTED, BACKLOG_SOME, BACKLOG_NONE };

struct update_metadata_request_partition_state {
        struct wire_str topic_name; /* v0-4 */
        int32_t partition_index;
        int32_t controller_epoch;
        int32_t leader;
        int32_t leader_epoch;
        WIRE_ARRAY(int32_t) isr;
        int32_t zk_version;
        WIRE_ARRAY(int32_t) replicas;
        WIRE_ARRAY(int32_t) offline_replicas; /* v4+ */
        /* Stepdown's tagged field, v6+: a reassignment has removed the recipient, which may still have a log.
         */
        bool was_removed;
};

struct update_metadata_request_topic_state {
        struct wire_str topic_name;                                                  /* v5+ */
        struct uuid topic_id;                                                        /* v7+ */
        WIRE_ARRAY(struct update_metadata_request_partition_state) partition_states; /* v5+ */
};

struct update_metadata_request_endpoint {
        int32_t port;              /* v1+ */
        struct wire_str host;      /* v1+ */
        struct wire_str listener;  /* v3+ */
        int16_t security_protocol; /* v1+ */
};

struct update_metadata_request_live_broker {
        int32_t id;
        struct wire_str v0_host;                                       /* v0 */
        int32_t v0_port;                                               /* v0 */
        WIRE_ARRAY(struct update_metadata_request_endpoint) endpoints; /* v1+ */
        struct wire_str rack;                                          /* v2+, may be null */
        bool draining;                                                 /* Stepdown's tagged field, v6+ */
        bool drained;      /* likewise: it is draining and leads no partition */
        bool is_stepdown;  /* likewise */
        bool is_after_0_8; /* likewise: it runs Stepdown 0.9 or later */
};

struct update_metadata_request {
        int32_t controller_id;
        bool is_kraft_controller; /* v8+ */
        int8_t type;              /* v8+ */
        int32_t controller_epoch;
        int64_t broker_epoch; /* v5+, default -1 */
        WIRE_ARRAY(struct update_metadata_request_partition_state) ungrouped_partition_states; /* v0-4 */
        WIRE_ARRAY(struct update_metadata_request_topic_state) topic_states;                   /* v5+ */
        WIRE_ARRAY(struct update_metadata_request_live_broker) live_brokers;
        bool cluster_stops; /* Stepdown's tagged field, v6+ */
        int8_t backlog;     /* Stepdown's tagged field, v6+: enum metadata_backlog */
        int64_t roll_call;  /* likewise: its number, if the response is to have a follower report; or 0 */
};

extern const struct wire_struct update_metadata_request_partition_state_wire;
extern const struct wire_struct update_metadata_request_topic_state_wire;
extern const struct wire_struct update_metadata_request_endpoint_wire;
extern const struct wire_struct update_metadata_request_live_broker_wire;
extern const struct wire_message update_metadata_request_wire;

struct lagging_follower {
        struct uuid topic_id;
        int32_t partition, follower;
        bool has_time; /* tagged: it has missed no limit, but its leader no longer waits for it */
};

/* What a leader has seen of the members of its ISRs. */
struct follower_report {
        int32_t limit_ms; /* see copying_limit_ms(); 0: there is no report */
        int64_t complete; /* the last roll call that all have passed, except for those that are listed */
        WIRE_ARRAY(struct lagging_follower) behind;
};

struct update_metadata_response {
        int16_t error_code;
        bool coordinators_loading; /* Stepdown's tagged field, v6+ */
        int64_t uncopied_records;  /* likewise, in response to cluster_stops; default -1: not counted */
        bool settings_unknown;     /* likewise: a replica here does not know its min.insync.replicas */
        bool followers_stuck;      /* likewise: see replica_followers_are_stuck() */
        struct follower_report followers; /* likewise, in response to roll_call */
};

extern const struct wire_struct lagging_follower_wire;
extern const struct wire_struct follower_report_wire;
extern const struct wire_message update_metadata_response_wire;
