/* Authorization. Every row of the handler table names a guard, which runs on the connection's loop before the
 * handler. It may remove denied items from the request; api_encode() adds their errors to the response. A
 * guard that returns false has answered the request. */
#pragma once

#include "api/request.h"

struct group_call;
struct metadata_request;
struct metadata_response;

/* Any thread. */
int32_t api_allowed(struct api_request *r, enum acl_resource type, struct wire_str name); /* ACL_BITs */
bool api_may(struct api_request *r, enum acl_operation op, enum acl_resource type, struct wire_str name);
/* The same, but a denial is logged and counted. */
bool api_authorize(struct api_request *r, enum acl_operation op, enum acl_resource type,
                   struct wire_str name);
bool api_authorize_creation(struct api_request *r, struct wire_str topic);
int32_t api_topic_rights(struct api_request *r, struct wire_str topic); /* as authorized operations */
bool api_is_broker(struct api_request *r);                              /* by its listener and its rights */
bool api_is_relay(struct api_request *r); /* a former leader that forwards its clients' writes */
#define THE_CLUSTER ACL_CLUSTER, wire_str(ACL_CLUSTER_NAME)

/* These answer the request with @error and return false. */
bool api_deny(struct api_request *r, int16_t error);
bool api_deny_items(struct api_request *r, int16_t error);

/* The row's operation is what these require. */
bool guard_nothing(struct api_request *r);
bool guard_in_handler(
        struct api_request *r);           /* the response lists the resources, so the handler filters it */
bool guard_broker(struct api_request *r); /* also requires an inter-broker listener */
bool guard_cluster(struct api_request *r);
bool guard_cluster_items(struct api_request *r);
bool guard_topics(struct api_request *r);
bool guard_topics_or_broker(struct api_request *r);
bool guard_produce(struct api_request *r);
bool guard_fetch(struct api_request *r);
bool guard_configs(struct api_request *r);
bool guard_producer_id(struct api_request *r);
bool guard_add_partitions(struct api_request *r);
bool guard_txn_offsets(struct api_request *r);
bool guard_group_offsets(struct api_request *r);
bool guard_subscription(struct api_request *r);

void guard_note_fetch_session(struct api_request *r, int32_t id);
void guard_metrics_register(void);

/* Remove from a response what the client may not see, and add its authorized operations. */
void filter_metadata(struct api_request *r, const struct metadata_request *req,
                     struct metadata_response *res);
void filter_groups(struct api_request *r, struct group_call *c);
