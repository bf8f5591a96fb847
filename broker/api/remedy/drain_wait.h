/* Holds requests back for a moment while a drain or a failover is moving leaders.
 *
 * A consumer requests metadata once, as soon as the first of its partitions has moved. Only the response
 * after the drain omits the broker, and so makes the consumer close its connections to it (lookups.c). No
 * request waits beyond DRAIN_WAIT_MS after the start of the drain, so a long drain delays nothing after that.
 * For a failover, see replica/failover_core.h.
 */
#pragma once

#include "api/request.h"

#define DRAIN_WAIT_MS 200

enum wait_cause { WAIT_FOR_DRAIN, WAIT_FOR_FAILOVER };

struct drain_wait;

/* NULL: out of memory */
struct drain_wait *drain_wait_new(struct loop *l, struct metadata_cache *metadata, enum wait_cause cause);
/* On the loop, when the connections are closed and nothing is posted to it any more. Aborts what it holds. */
struct drain_wait *drain_wait_free(struct drain_wait *w);
/* [any thread] true: the handler of @r is called again later, on its connection's loop. false: there is
 * nothing to wait for, or @r has already waited. */
bool drain_wait_hold(struct drain_wait *w, struct api_request *r);
