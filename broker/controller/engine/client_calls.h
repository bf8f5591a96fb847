/* Admits the administrative requests of clients, so that no number of them delays an election.
 *
 * They wait in the order of their arrival. One begins per iteration of the controller's loop, and only while
 * little is in flight and no leader is changing. So the controller's own work waits for at most one request
 * on the loop, and for a short queue in ZooKeeper. Controller thread, unless noted. */
#pragma once

#include "base/list.h"
#include "base/loop.h"

struct controller;
struct ctl_call;

struct client_calls {
        struct list waiting; /* of struct ctl_call */
        struct loop_timer *timer;
        int64_t began_ms;    /* of the latest request; the loop's clock */
        size_t in_zookeeper; /* operations of any kind and term; zkcalls.c counts them */
};

int client_calls_init(struct controller *c) must_check;
/* [any thread] As ctl_post(). */
void client_calls_post(struct controller *c, struct ctl_call *call,
                       void (*run)(struct controller *c, struct ctl_call *call, bool active));
/* Call it when a ZooKeeper operation has completed, or a broker has responded. */
void client_calls_schedule(struct controller *c);
/* The term has ended: every waiting request is rejected. */
void client_calls_reject(struct controller *c);
