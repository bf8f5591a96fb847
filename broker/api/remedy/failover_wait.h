/* Holds requests back for a moment while a failover is moving leaders; see replica/failover_core.h. */
#pragma once

#include "api/request.h"

struct failover_wait;

/* NULL: out of memory */
struct failover_wait *failover_wait_new(struct loop *l, struct metadata_cache *metadata);
/* On the loop, when the connections are closed and nothing is posted to it any more. Aborts what it holds. */
struct failover_wait *failover_wait_free(struct failover_wait *w);
/* [any thread] true: the handler of @r is called again later, on its connection's loop. false: there is
 * nothing to wait for, or @r has already waited. */
bool failover_wait_hold(struct failover_wait *w, struct api_request *r);
