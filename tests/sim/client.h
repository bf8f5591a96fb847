/* The one simulated client of a drain. It runs the sidecar's real cores, from the plan to each request that a
 * driver would receive, against a simulated cluster. */
#pragma once

#include "stop/drain_evidence_core.h"
#include "stop/run_core.h"

struct sim_client;

struct sim_cluster {
        /* The response to the call in `core.call`. */
        struct drain_event (*respond)(struct sim_client *c, const struct stop_request *ask,
                                      const struct stop_attempt *attempt);
        struct drain_event (*query_broker)(struct sim_client *c);
        /* A random number below @n. NULL: there is no jitter, and the broker responds first. */
        int32_t (*below)(int32_t n);
        /* Replaces `respond` in a cluster that takes time. Call client_reply() if @ticket is still `awaited`.
         */
        void (*send)(struct sim_client *c, const struct stop_request *ask, uint32_t ticket);
};

/* Set the first four members, and zero the rest. */
struct sim_client {
        const struct sim_cluster *cluster;
        struct stop_settings settings;
        int32_t id;
        bool is_kafka;
        struct stop_machine core;
        int64_t wake_ms;           /* when client_tick() is due */
        uint32_t tickets, awaited; /* `awaited` is 0 while no request is in flight */
};

/* Begins a drain and runs it until it must wait, or joins the one in progress. */
void client_request(struct sim_client *c, const struct stop_request *r, int64_t now_ms);
void client_tick(struct sim_client *c, int64_t now_ms);
void client_event(struct sim_client *c, enum drain_event_type type, int64_t now_ms);
void client_reply(struct sim_client *c, const struct drain_reply *reply, int64_t now_ms);

/* The outcome that a hook would record. */
static inline struct stop_outcome hook_outcome(const struct stop_machine *d)
{
        const struct stop_evidence e = drain_evidence(d->state, d->why, d->ruling, &d->proof, d->remaining);

        return stop_outcome_of(&e);
}
