/* Metadata requests that wait for a failover; see replica/failover_core.h. For the request's handler. */
#pragma once

#include "api/request.h"

/* true: the response would name a leader that has probably died, and the handler is called again later. */
bool held_metadata_begin(struct api_request *r);
/* librdkafka can lose a partition for a second if one response both moves it and omits its old leader. So for
 * that library, @res keeps the broker for whose failover @r has waited. Without memory, it does not. */
void held_metadata_keep_suspect(struct api_request *r, struct metadata_response *res);
