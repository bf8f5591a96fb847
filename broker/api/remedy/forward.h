/* Forwards writes that reach the old leader or coordinator shortly after a leadership transfer
 * (forward_core.h). The request has been authorized here, and is sent on with this broker's credentials. Only
 * a success replaces the error that the client would otherwise get. [any thread] */
#pragma once

#include "api/request.h"

struct group_call;
struct replica_response;

/* Each takes note of the request. true: it is being forwarded, and @done is called later on another thread,
 * with the response updated. The request's body must still be there if a partition was rejected. */
bool forward_produce(struct api_request *r, struct replica_response *res,
                     void (*done)(struct api_request *r, struct replica_response *res));
bool forward_group_call(struct api_request *r, struct group_call *c); /* responds by itself */

/* Whether @r has acks=0 and arrived while the broker forwards. The rest of its connection must be read before
 * the forwarding ends, so no quota may pause it. */
bool forward_empties_connection(const struct api_request *r);

/* Whether this broker has transferred a leader within leader.forwarding.ms. */
bool forward_is_open(struct api *a);

void forward_metrics_register(void);
