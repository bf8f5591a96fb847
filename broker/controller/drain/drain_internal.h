/* One drain, shared by drain.c (what it does), drain_life.c (how it begins and ends), drain_status.c (what is
 * told of it) and drain_api.c (what is asked). */
#pragma once

#include "controller/drain/drains.h"
#include "controller/drain/drain_history.h"

struct drain {
        struct ctx_broker *b;
        enum drain_state state;
        int64_t epoch; /* of the broker that drains */
        char id[DRAIN_TEXT_SIZE], reason[DRAIN_TEXT_SIZE], requested_by[DRAIN_TEXT_SIZE];
        int64_t since_ms, updated_ms; /* wall clock */
        struct stop_terms terms; /* those of its holder, whose deadline is not rewritten at every request */
        int32_t leaders_initial, moved;
        int32_t needed;           /* ISRs that it stays in for min.insync.replicas, as of the last step */
        int64_t asked_ms;         /* loop's clock: when its broker first asked to stop */
        int64_t stop_since_ms;    /* loop's clock: the oldest StopReplica without any answer since; 0: none */
        int64_t telling_since_ms; /* nothing moves any more, but not all brokers have been told; 0: not so */
        enum stop_gap host_gap;   /* of the last ruling on its whole host */
        int64_t roll_call;        /* for which `shutdowns` wait; 0: none has begun */
        bool stop_gave_up;
        bool is_operators;  /* see struct drain_status */
        bool overruled;     /* an operator has forced it */
        bool leaders_move;  /* followers wait: the last step found leaderships that can move */
        int32_t stopping;   /* replicas with slot.stopping */
        size_t stop_cursor; /* hosted[] before it has been asked to stop */
        struct drain_pace pace;
        struct list shutdowns; /* ControlledShutdown requests that wait for the pass to end */
};

/* Whether the ISR of @p is large enough, and nothing speaks against any replica. */
bool drain_isr_suffices(const struct ctx_partition *p);
/* Nothing to do and nothing to tell: the quick way past most partitions of a broker. */
bool drain_quiet(const struct controller *c, const struct ctx_broker *b, size_t i);
/* The partition behind hosted[@i] of @b as drain_core.c wants it; @replicas must outlive @ret. */
void drain_view(const struct controller *c, const struct ctx_broker *b, size_t i, bool zk_available,
                struct election_replica *replicas, struct drain_partition *ret);
/* It stopped following, and is to follow again. */
void drain_follow_again(struct controller *c, struct ctx_broker *b, size_t i);
void drain_publish_gauges(struct controller *c);

/* --- drain_life.c --- */
struct drain_call;
int drain_begin(struct controller *c, struct ctx_broker *b, const struct slot_holder *h) must_check;
void drain_end(struct controller *c, struct ctx_broker *b, bool rejoin, enum drain_verdict_kind how);
void drain_set_texts(struct drain *d, const struct drain_call *q);

/* --- drain_status.c --- */
void drain_status_fill(struct controller *c, int32_t broker_id, bool stale, struct arena *a,
                       struct drain_status *ret);

/* --- drain_answer.c --- */
/* @ended: a pass has ended. Those whose time is over are answered in any case (R19). */
void drain_answer_shutdowns(struct controller *c, struct drain *d, bool ended);
void drain_refuse_shutdowns(struct drain *d); /* NOT_CONTROLLER */
