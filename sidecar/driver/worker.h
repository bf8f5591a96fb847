/* Runs a driver whose operations take several requests as blocking code on a thread of its own.
 *
 * Operations run one at a time, in order. A cancelled operation that has started runs to its end. */
#pragma once

#include <jansson.h>
#include <stdatomic.h>

#include "base/reason.h"
#include "driver/driver.h"

struct worker_reply {
        struct drain_report *drain; /* of a drain operation; NULL for any other, which has the next two */
        int status;
        json_t *body; /* owned by the worker afterwards */
        struct reason why;
        /* Of a failure. A driver that sets more than `contact` also sets `is_examined`. */
        struct node_probe probe;
        bool is_examined;
};

struct worker_driver {
        struct driver_ops ops;
        /* @loop is the worker's. Waiting code runs it, and gives up when *@closing is set. */
        int (*create)(struct loop *loop, const atomic_bool *closing, const struct driver_config *config,
                      void **ret);
        void (*destroy)(void *state);
        /* These two run on the worker's thread. `identify` may be NULL. */
        int (*identify)(void *state, const struct http_identity *who);
        /* Returns 0 with a response in *ret, or -errno with ret->why. */
        int (*serve)(void *state, const struct driver_request *request, struct worker_reply *ret);
};

/* The functions of a worker_driver's `ops`. */
#define WORKER_OPS                                                                                           \
        .open = worker_open, .close = worker_close, .identify = worker_identify, .call = worker_call,        \
        .cancel = worker_cancel

int worker_open(const struct driver_ops *ops, struct loop *loop, const struct driver_config *config,
                struct driver **ret);
void worker_close(struct driver *d);
int worker_identify(struct driver *d, const struct http_identity *who);
int worker_call(struct driver *d, const struct driver_request *request, driver_reply_fn fn, void *userdata,
                struct driver_call **ret);
void worker_cancel(struct driver_call *call);

/* Takes @body. Returns 0, or -ENOMEM if it is NULL. */
int worker_respond(struct worker_reply *reply, int status, json_t *body);
/* Responds with {"error": @code, "message": …}. */
int worker_reject(struct worker_reply *reply, int status, const char *code, const char *format, ...)
        printf_like(4, 5);
/* Rejects any operation as busy or denied, or for its unknown node; a drain operation for any other @kind. */
int worker_refuse(struct worker_reply *reply, enum response_kind kind, const char *format, ...)
        printf_like(3, 4);
