/* A request that changes the cluster or deletes data is authorized only by ACLs and credentials that
 * ZooKeeper has confirmed after its arrival, because this broker may have missed a revocation. */
#pragma once

#include "api/request.h"
#include "security/store.h"

/* Of a connection, which hands on no further request during a check. */
struct rights_check {
        enum { RIGHTS_UNCHECKED, RIGHTS_CURRENT, RIGHTS_UNKNOWN } state;
        struct security_confirmation confirmation;
        struct api *api;
};

/* [connection's loop] true: @net is taken over, and returns to api_on_request() after the check. */
bool rights_check_defers(struct api *a, struct net_request *net, int16_t key);
/* Ends the check of @r, if it had one. false: it has failed, and @r is answered. */
bool rights_check_passes(struct api_request *r);
