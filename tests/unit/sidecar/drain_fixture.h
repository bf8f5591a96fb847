/* A drain core with a clock that is a number, and short words for what it hears. For one test program each.
 */
#pragma once

#include "stop/run_core.h"

#define EPOCH       77
#define DEADLINE_MS 600000
#define PLATFORM_MS 900000

struct fixture {
        struct stop_machine d;
        struct drain_effects fx;
        int64_t now;
        uint32_t random;
};

static const struct drain_params standard = {
        .budgets = {.no_controller_ms = 60000, .silent_ms = 30000},
        .settle_ms = 10000,
        .undo_ms = 10000,
        .stall_ms = 30000,
        .poll_ms = 200,
        .backoff_min_ms = 100,
        .backoff_max_ms = 5000,

};

static inline void feed(struct fixture *f, struct drain_event ev)
{
        ev.random = f->random;
        drain_handle(&f->d, &ev, f->now, &f->fx);
}

static inline void feed_type(struct fixture *f, enum drain_event_type type)
{
        feed(f, (struct drain_event){.type = type, .endpoint = -1});
}

static inline void init(struct fixture *f, const struct drain_params *p, int n_endpoints)
{
        *f = (struct fixture){.now = 1000000};
        stop_machine_init(&f->d, p, n_endpoints);
        f->d.request.epoch = DRAIN_UNKNOWN;
        f->d.request.terms.deadline_ms = DEADLINE_MS;
        f->d.request.terms.platform_ms = PLATFORM_MS;
}

static inline void broker_says(struct fixture *f, int64_t epoch, int32_t leaders)
{
        feed(f, (struct drain_event){
                        .type = DRAIN_EV_BROKER_ANSWER,
                        .broker = {.epoch = epoch, .leaders = leaders},
                });
}

static inline void controller_says(struct fixture *f, enum controller_drain_state state, int32_t remaining,
                                   int32_t moved)
{
        feed(f, (struct drain_event){
                        .type = DRAIN_EV_REPLY,
                        .reply.kind = RESPONSE_OK,
                        .endpoint = -1,
                        .reply.state = state,
                        .reply.epoch = EPOCH,
                        .reply.generation = 3,
                        .reply.remaining = remaining,
                        .reply.moved = moved,
                });
}

static inline void controller_refuses(struct fixture *f, enum response_kind refusal)
{
        feed(f, (struct drain_event){.type = DRAIN_EV_REPLY, .reply.kind = refusal, .endpoint = -1});
}

/* The time the core asked for comes. */
static inline void wait_for_tick(struct fixture *f)
{
        assert_true(f->fx.wake_ms != DRAIN_NEVER);
        f->now = MAX(f->now, f->fx.wake_ms);
        feed_type(f, DRAIN_EV_TICK);
}

/* What is under way fails; when nothing is, time passes until something is due. */
static inline void nobody_answers(struct fixture *f)
{
        if (f->d.call != DRAIN_CALL_NONE)
                feed_type(f, DRAIN_EV_REPLY);
        else if (f->d.broker_asked)
                feed_type(f, DRAIN_EV_BROKER_FAILED);
        else
                wait_for_tick(f);
}

static inline void start_accepted(struct fixture *f, int32_t leaders)
{
        feed_type(f, DRAIN_EV_START);
        assert_true(f->fx.ask_broker);
        broker_says(f, EPOCH, leaders);
        assert_int_equal(f->fx.call, DRAIN_CALL_PUT);
        controller_says(f, CONTROLLER_DRAINING, leaders, 0);
        assert_int_equal(f->d.state, DRAIN_DRAINING);
        broker_says(f, EPOCH, leaders);
}
