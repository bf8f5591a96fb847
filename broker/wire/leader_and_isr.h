/* LeaderAndIsr (key 4), controller to broker. Partitions stand alone in v0-1, by topic from v2. */
#pragma once

#include "wire/codec.h"
#include "wire/log_report.h"

struct leader_and_isr_request_partition_state {
        struct wire_str topic_name; /* v0-1 */
        int32_t partition_index;
        int32_t controller_epoch;
        int32_t leader;
        int32_t leader_epoch;
        WIRE_ARRAY(int32_t) isr;
        int32_t partition_epoch;
        WIRE_ARRAY(int32_t) replicas;
        WIRE_ARRAY(int32_t) adding_replicas;   /* v3+ */
        WIRE_ARRAY(int32_t) removing_replicas; /* v3+ */
        bool is_new;                           /* v1+ */
        int8_t leader_recovery_state;          /* v6+ */
        /* Stepdown's tagged fields, v4+. */
        bool report_log;
        int64_t in_sync_epoch; /* without a leader: the broker epoch that the log report refers to; 0: unknown
                                */
        int32_t unclean_epoch; /* leader epoch of the latest unclean election; 0: none */
        bool transfers;        /* to the leader: `successor` is to take over. false cancels a transfer */
        int32_t successor;
};

struct leader_and_isr_request_topic_state {
        struct wire_str topic_name;                                                 /* v2+ */
        struct uuid topic_id;                                                       /* v5+ */
        WIRE_ARRAY(struct leader_and_isr_request_partition_state) partition_states; /* v2+ */
};

struct leader_and_isr_request_live_leader {
        int32_t broker_id;
        struct wire_str host_name;
        int32_t port;
};

struct leader_and_isr_request {
        int32_t controller_id;
        bool is_kraft_controller; /* v7+ */
        int32_t controller_epoch;
        int64_t broker_epoch; /* v2+, default -1 */
        int8_t type;          /* v5+ */
        WIRE_ARRAY(struct leader_and_isr_request_partition_state) ungrouped_partition_states; /* v0-1 */
        WIRE_ARRAY(struct leader_and_isr_request_topic_state) topic_states;                   /* v2+ */
        WIRE_ARRAY(struct leader_and_isr_request_live_leader) live_leaders;
        bool transfers; /* Stepdown's tagged field, v4+: this controller announces planned leader changes */
};

extern const struct wire_struct leader_and_isr_request_partition_state_wire;
extern const struct wire_struct leader_and_isr_request_topic_state_wire;
extern const struct wire_struct leader_and_isr_request_live_leader_wire;
extern const struct wire_message leader_and_isr_request_wire;

enum { TRANSFER_REPORT_NONE, TRANSFER_REPORT_LAGGING, TRANSFER_REPORT_READY };

struct transfer_report {
        int8_t state;
        int32_t successor;
        int64_t missing; /* records written with acks=0 or acks=1 that it may lack; -1: unknown */
};

struct leader_and_isr_response_partition_error {
        struct wire_str topic_name; /* v0-4 */
        int32_t partition_index;
        int16_t error_code;
        /* Stepdown's tagged fields, v4+: the requested report, and the leader epoch in which it was taken. */
        struct log_report log;
        int32_t log_leader_epoch;
        bool damaged; /* the replica's log lacks records or has corrupt ones, and is being repaired */
        struct transfer_report transfer; /* also of log_leader_epoch */
        bool unverified;                 /* its old segments have not been read since its broker crashed */
        int32_t next_leader_epoch;       /* the lowest that it accepts, if the state has gone back; or 0 */
};

struct leader_and_isr_response_topic {
        struct uuid topic_id;                                                        /* v5+ */
        WIRE_ARRAY(struct leader_and_isr_response_partition_error) partition_errors; /* v5+ */
};

struct leader_and_isr_response {
        int16_t error_code;
        WIRE_ARRAY(struct leader_and_isr_response_partition_error) partition_errors; /* v0-4 */
        WIRE_ARRAY(struct leader_and_isr_response_topic) topics;                     /* v5+ */
        bool coordinators_loading; /* Stepdown's tagged field, v4+ */
        bool transfers; /* likewise: without it, a controller of release 0.8 takes the broker for Kafka */
};

extern const struct wire_struct log_report_wire;
extern const struct wire_struct transfer_report_wire;
extern const struct wire_struct leader_and_isr_response_partition_error_wire;
extern const struct wire_struct leader_and_isr_response_topic_wire;
extern const struct wire_message leader_and_isr_response_wire;
