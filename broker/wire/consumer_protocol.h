/* The member metadata and assignment of classic groups with protocol type "consumer". Each is
 * preceded by a 16-bit version. Later versions only append fields, so an earlier version reads them too. */
#pragma once

#include "wire/codec.h"

struct consumer_protocol_topic {
        struct wire_str topic;
        WIRE_ARRAY(int32_t) partitions;
};

struct consumer_protocol_subscription {
        WIRE_ARRAY(struct wire_str) topics;
        struct wire_bytes user_data;                                 /* may be null */
        WIRE_ARRAY(struct consumer_protocol_topic) owned_partitions; /* v1+ */
        int32_t generation_id;                                       /* v2+ */
        struct wire_str rack_id;                                     /* v3+, may be null */
};

extern const struct wire_message consumer_protocol_subscription_wire;

struct consumer_protocol_assignment {
        WIRE_ARRAY(struct consumer_protocol_topic) assigned_partitions;
        struct wire_bytes user_data; /* may be null */
};

extern const struct wire_struct consumer_protocol_topic_wire;
extern const struct wire_message consumer_protocol_assignment_wire;

/* Decodes a subscription or an assignment of any version. -EBADMSG, -ENOMEM. */
int consumer_protocol_decode(const struct wire_message *m, struct wire_bytes data, struct arena *a, void *ret)
        must_check;
