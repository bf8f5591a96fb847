#include "wire/consumer_protocol.h"

#include <errno.h>

#include "wire/cursor.h"
#include "wire/table.h"

static const struct wire_field consumer_protocol_topic_fields[] = {
        FIELD(consumer_protocol_topic, topic, STRING, 0, LAST),
        ARRAY(consumer_protocol_topic, partitions, INT32, 0, LAST),
};
const struct wire_struct consumer_protocol_topic_wire = STRUCT_TABLE(consumer_protocol_topic);

static const struct wire_field consumer_protocol_subscription_fields[] = {
        ARRAY(consumer_protocol_subscription, topics, STRING, 0, LAST),
        FIELD(consumer_protocol_subscription, user_data, BYTES, 0, LAST, NULL_FROM(0), DEFAULT_NULL),
        ARRAY_OF(consumer_protocol_subscription, owned_partitions, consumer_protocol_topic, 1, LAST,
                 IGNORABLE),
        FIELD(consumer_protocol_subscription, generation_id, INT32, 2, LAST, DEFAULT(-1), IGNORABLE),
        FIELD(consumer_protocol_subscription, rack_id, STRING, 3, LAST, NULL_FROM(3), DEFAULT_NULL,
              IGNORABLE),
};
const struct wire_message consumer_protocol_subscription_wire =
        MESSAGE(consumer_protocol_subscription, "ConsumerProtocolSubscription", -1, 0, 3, NEVER);

static const struct wire_field consumer_protocol_assignment_fields[] = {
        ARRAY_OF(consumer_protocol_assignment, assigned_partitions, consumer_protocol_topic, 0, LAST),
        FIELD(consumer_protocol_assignment, user_data, BYTES, 0, LAST, NULL_FROM(0), DEFAULT_NULL),
};
const struct wire_message consumer_protocol_assignment_wire =
        MESSAGE(consumer_protocol_assignment, "ConsumerProtocolAssignment", -1, 0, 0, NEVER);

int consumer_protocol_decode(const struct wire_message *m, struct wire_bytes data, struct arena *a, void *ret)
{
        int r = -EBADMSG;

        if (data.len < 2)
                return r;
        /* A classic coordinator never parses these bytes, so a client can state a version whose fields it
         * omits, and still work. */
        for (int v = MIN(load_be16(data.data), wire_max_version(m)); r == -EBADMSG && v >= 0; v--)
                r = wire_decode(m, (int16_t)v, data.data + 2, (size_t)data.len - 2, a, ret);
        return r;
}
