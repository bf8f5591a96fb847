/* Finds the admin listeners of a Stepdown cluster through its Kafka listeners. Blocking. */
#pragma once

#include "base/reason.h"
#include "driver/driver.h"

struct discovery {
        char endpoints[2 * ENDPOINT_SIZE]; /* the bootstrap server's if it has one, then the controller's */
        int32_t broker;                    /* the bootstrap server's ID */
};

/* Returns 1 if the controller is a Stepdown broker, which keeps the cluster's drain slot. Returns 0 if it is
 * not, or if no broker responds. -EINVAL with @why if its admin listener cannot be found; -ENOMEM. */
int discover_stepdown(const char *bootstrap, struct discovery *ret, struct reason *why) must_check;
