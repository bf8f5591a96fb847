/* Stores the explicit values of this broker's file among the settings that the cluster remembers
 * (config/remembered_core.h). On the control loop.
 *
 * Apache Kafka and release 0.8 store nothing there. So the broker that creates the znode in a cluster with
 * topics first asks every online broker for the values in its file. */
#pragma once

#include "base/util.h"

struct remembering;
struct server;

int remembering_new(struct server *s, struct remembering **ret) must_check;
/* After the ZooKeeper session and the mirror are closed and their tasks have run. Accepts NULL. */
struct remembering *remembering_free(struct remembering *m);
/* It retries until the values are stored. Only the first success of a process replaces existing values. */
void remembering_on_registered(struct remembering *m);
