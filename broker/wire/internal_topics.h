/* The topics that only coordinators write, and Kafka's mapping of keys to their partitions. Any thread. */
#pragma once

#include "wire/types.h"

#define OFFSETS_TOPIC      "__consumer_offsets"
#define TRANSACTIONS_TOPIC "__transaction_state"

enum internal_topic { INTERNAL_OFFSETS, INTERNAL_TRANSACTIONS, N_INTERNAL_TOPICS };
extern const char *const internal_topic_names[N_INTERNAL_TOPICS];

/* N_INTERNAL_TOPICS for any other topic. */
enum internal_topic internal_topic_find(struct wire_str name);
/* The partition that stores @key, a group or transactional ID. @n_partitions must be positive. */
int32_t internal_topic_partition_for(struct wire_str key, int32_t n_partitions);
