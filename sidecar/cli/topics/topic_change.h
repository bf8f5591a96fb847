/* Sends a request that creates, deletes or extends a topic. These requests are not idempotent: a controller
 * that loses its session may apply one and still respond NOT_CONTROLLER, and its successor then rejects the
 * retry. Blocks; main thread. */
#pragma once

#include "cli/kafka/cluster.h"

struct topic_change {
        const char *topic;
        const struct wire_api *api;
        int16_t max_version;
        const void *request;
        bool (*is_moved)(const void *response);

        /* The topic after the change. */
        bool deleted;
        int32_t partitions, replication_factor; /* 0: any */
        const struct znode_topic *assignment;   /* partitions without replicas match any; may be NULL */

        struct kafka_admin_attempts attempts;
};

/* Errors are those of kafka_admin_ask_controller(). */
int topic_change_send(struct cluster *c, struct topic_change *t, void **ret_response) must_check;
/* Call when the response reports that the change already exists. True if an earlier attempt made it: the
 * request was retried, the topic was not in the requested state before the first attempt, and it is now.
 * Waits up to the timeout for the brokers to receive the new controller's metadata. */
bool topic_change_was_applied(struct cluster *c, const struct topic_change *t);
