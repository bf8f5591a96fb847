/* ControlledShutdown (key 7), broker to controller (D1). The request header of v0 has no client id.
 *
 * The tagged fields are our own: Apache Kafka skips them, as tagged fields that one does not know are. */
#pragma once

#include "wire/codec.h"

struct controlled_shutdown_request {
        int32_t broker_id;
        int64_t broker_epoch; /* v2+, default -1 */
        int32_t slot_wait_ms; /* ours, v3+, default 0: how long to wait for the drain slot (D3) */
        bool follows; /* ours, v3+, default false: it goes on fetching as long as it is named in an ISR (D4)
                       */
        bool leaving; /* ours, v3+, default false: it stops in any case, whoever holds the slot */
        bool restarting; /* ours, v3+, default false: systemd will start it again */
};

extern const struct wire_message controlled_shutdown_request_wire;

struct controlled_shutdown_response_remaining_partition {
        struct wire_str topic_name;
        int32_t partition_index;
};

struct controlled_shutdown_response {
        int16_t error_code;
        WIRE_ARRAY(struct controlled_shutdown_response_remaining_partition) remaining_partitions;
        struct wire_str slot_holder; /* ours, v3+, null: who else holds the drain slot, for people */
        int32_t isr_needed;   /* ours, v3+, default 0: partitions below min.insync.replicas when it ends */
        int32_t forced_moves; /* Stepdown's, v3+, default 0, as is the next: see struct forced_moves */
        int64_t records_at_risk;
        struct wire_str gap; /* Stepdown's, v3+, null: the ruling has none, or the controller is older */
};

extern const struct wire_struct controlled_shutdown_response_remaining_partition_wire;
extern const struct wire_message controlled_shutdown_response_wire;
