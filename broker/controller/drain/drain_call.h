/* One request about a drain, on its way through drain_api.c (who may ask for what), drain_start.c (the slot)
 * and drain_answer.c. Controller thread. */
#pragma once

#include "controller/drain/drains.h"
#include "controller/drain/drain_internal.h"

enum ask { ASK_START, ASK_GET, ASK_UNDO, ASK_SHUTDOWN };

struct drain_call {
        struct ctl_call call;
        enum ask ask;
        int32_t broker_id;
        int64_t broker_epoch, wait_ms, abandoned;
        bool replace, refreshed, cluster_stop;
        bool follows, leaving; /* ControlledShutdown */
        struct stop_terms terms;
        struct host_stop host;
        char *id, *reason, *requested_by;
        controller_drain_fn fn;
        controller_shutdown_fn shutdown_fn;
        void *userdata;
        /* a ControlledShutdown that waits: for the slot, or for the pass to end */
        struct list node;
        int64_t until_ms;
        /* waiting for a roll call */
        bool had_roll_call, led_at_roll_call;
        uint32_t undos; /* of the broker, when it began */
        /* asking for the slot */
        struct slot_op slot;
        int64_t asked_epoch;
        enum slot_verdict verdict;
};

void drain_call_free(struct drain_call *q);

/* --- drain_api.c --- */
void drain_serve(struct controller *c,
                 struct drain_call *q); /* from the beginning, by the state of the moment */

/* --- drain_start.c --- */
void drain_ask_start(struct controller *c, struct ctx_broker *b, struct drain_call *q);

/* --- drain_answer.c: each ends @q --- */
void drain_refuse(struct drain_call *q, int16_t error);
void drain_answer(struct controller *c, struct drain_call *q, int16_t error, bool stale);
void drain_answer_held(struct controller *c,
                       struct drain_call *q); /* not its turn (D3), or not safe yet (D4) */
void drain_answer_stop(struct controller *c, struct drain_call *q); /* all of the cluster stops (D8) */
