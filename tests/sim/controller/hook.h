/* The real client of a drain (../client.h) on virtual time. The sidecar and the controller give the states of
 * a drain the same names, so this header keeps the client's own types out of stops.c. */
#pragma once

#include "base/contact.h"
#include "stop/plan_core.h"
#include "stop/reply_core.h"

struct hook;

enum hook_call { HOOK_START, HOOK_POLL, HOOK_UNDO };

/* What the broker says of itself. */
struct own_view {
        enum contact contact; /* the rest is set only with CONTACT_RESPONDS */
        int64_t epoch, process_ms;
        int32_t leaders, single;
};

struct hook_ops {
        /* Sends a request to the controller. Its result comes later, through hook_reply() with @ticket. */
        void (*send)(enum hook_call call, const struct stop_request *ask, uint32_t ticket, void *userdata);
        struct own_view (*query_broker)(void *userdata);
        /* The drain has ended. @has_succeeded: a caller that may withdraw would stop the broker now. */
        void (*done)(bool has_succeeded, bool is_protected, void *userdata);
};

/* It lasts until events_reset(). */
struct hook *hook_new(const struct hook_ops *ops, const struct wait_limits *limits, void *userdata);
/* Begins a drain, or joins the one in progress. */
void hook_request(struct hook *h, const struct stop_request *r);
void hook_reply(struct hook *h, uint32_t ticket, const struct drain_reply *reply);
/* The broker's process has exited. It does nothing once the drain has ended. */
void hook_broker_gone(struct hook *h);
