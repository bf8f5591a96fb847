/* An operator's request to whichever broker is the active controller. */
#pragma once

#include "hook.h"
#include "world.h"

struct request_to_controller {
        struct call call;
        /* Calls the controller, whose callback fills in the result and then calls call_respond(). */
        void (*ask)(struct controller *c, struct request_to_controller *q);
        /* Also after a timeout or without a controller, with an error. */
        void (*on_result)(struct request_to_controller *q);
        struct operation *operation;
        void (*done)(void);
        int64_t timeout_ms; /* 0: that of a command */
        int64_t epoch;      /* of the broker that has sent it */
        int16_t error;
        union {
                struct {
                        enum demotion_op op;
                        int32_t broker;
                        bool is_pending;
                } demotion;
                struct {
                        int32_t partition, replicas[BROKERS_MAX], n;
                } move;
                struct {
                        bool is_protected, is_ahead;
                        int32_t leaders;
                        int64_t ruled_ms; /* when the controller responded to a controlled shutdown */
                } stop;
                struct {
                        const struct stop_request *ask;
                        uint32_t ticket;
                        const struct drain_reply *reply;
                } drain;
        };
        struct event pause;
};

/* Sends a copy of @what from the host @from, or from outside if that is 0. */
void operator_ask(const struct request_to_controller *what, int32_t from, int64_t delay_ms);
void operation_end(struct operation *o);
