/* The state of drains and the drain slot, and the functions through which controller.c drives them.
 * Controller thread only. The engine and topics/ do not include this header. */
#pragma once

#include "controller/drain/shutdown_copy.h"
#include "controller/engine/controller_internal.h"
#include "controller/model/drain_core.h"
#include "controller/model/slot_core.h"

/* Changes of the drain slot are made one after another: the next one starts from what the last has written.
 */
struct slot_op {
        struct list node;
        /* Change @next, a copy of what holds now. False: nothing is to be written. */
        bool (*apply)(struct controller *c, struct slot_op *op, struct znode_slot *next);
        /* 0: it holds now. -EIO: ZooKeeper refuses. -ECANCELED: the term is over. Called exactly once. */
        void (*done)(struct controller *c, struct slot_op *op, int r);
};

struct slot {
        struct znode_slot *cur, *next; /* as in ZooKeeper; what is being written */
        struct list ops;               /* slot_op; the first one is being written while `writing` */
        bool writing, settling;
        bool exists;
        bool unwritten; /* `cur` has changed outside an operation, and no write has been submitted since */
        int32_t version;
        struct list parked; /* drain_call: ControlledShutdown requests that wait for the slot */
        struct slot_op settle;
        /* They have a znode of their own. An operation that changes next_demotions sets demotions_changed,
         * and both znodes are then written together. */
        struct demotions demotions, next_demotions;
        bool demotions_changed;
};

struct listener_check {
        int32_t broker;
        int64_t epoch, due_ms;
        struct listener_probe *probe;
        int result; /* of the last probe; -EINPROGRESS before the first has ended */
};

struct drains {
        struct slot slot;
        struct list held;      /* drain_call: stops that wait for a shutdown to copy the last records */
        int64_t drain_step_us; /* what the last step took, and when it ended */
        int64_t drain_step_at_us;
        struct loop_timer *drain_timer, *stall_timer;
        struct drain_history *history; /* drain_history.c */
        struct loop_timer *return_timer;
        struct listener_check listeners[ZNODE_SLOT_MAX_HOLDERS];
        size_t n_listeners;
};

/* --- drain.c --- */
void drain_schedule(struct controller *c); /* look at all drains soon */
enum drain_state drain_state_shown(const struct controller *c, const struct ctx_broker *b);
void drain_run(struct controller *c);                                          /* look at all drains now */
void drain_clear(struct controller *c, struct ctx_broker *b, const char *why); /* broker gone or restarted */
void drain_forget(struct controller *c);
void drain_on_stopped(struct controller *c, struct ctx_partition *p, struct ctx_slot *s, int16_t error);
void drain_on_moved(struct controller *c, int32_t old_leader);
void drain_fill_limits(struct controller *c, const struct ctx_broker *b, struct move_facts *f);
void drain_on_written(struct controller *c, struct ctx_partition *p);
void drain_feed(struct controller *c); /* cheap: go on with followers as far as there is room */
int drain_init(struct controller *c) must_check;

/* Restore the drains of the slot's holders, before anybody is elected (R28). */
void drain_resume_all(struct controller *c);
/* The same for a broker that has just registered, if it is still the process that was being drained. */
void drain_resume(struct controller *c, struct ctx_broker *b);
/* Drains follow the slot: one that does not hold it any more ends. */
void drain_follow_slot(struct controller *c);
void drain_serve_parked(struct controller *c); /* the slot has changed */
void drain_refuse_parked(struct controller *c);

/* --- client_listener.c --- */
void client_listener_tick(struct controller *c);
/* Whether @b holds the slot, and clients are not known to reach it at drain.slot.listener. */
bool client_listener_is_silent(const struct controller *c, const struct ctx_broker *b);
void client_listener_forget(struct controller *c);

/* --- demotion.c --- */
void demotion_load(struct controller *c, ctl_drop_fn loaded); /* read them; then @loaded(@c) */
void demotion_tick(struct controller *c);

/* --- slot.c --- */
int slot_init(struct controller *c) must_check;
void slot_load(struct controller *c, ctl_drop_fn loaded, void *arg); /* read it; then @loaded(@arg) */
void slot_submit(struct controller *c, struct slot_op *op); /* it will be made, and @op->done called */
void slot_tick(struct controller *c);                       /* leases, and what brokers did */
/* Copies the holders into @a, without those whose release is due but not yet written. -ENOMEM. */
int slot_describe(const struct controller *c, int32_t broker, struct arena *a, struct slot_view *ret)
        must_check;
/* The queue of @s as @broker sees it; -1: as a new waiter would. */
struct queue_report slot_report_queue(const struct controller *c, struct znode_slot *s, int32_t broker);
/* slot_settle(), then slot_release_empty() for holders without replicas. True: @s must be written. */
bool slot_follow_brokers(const struct controller *c, struct znode_slot *s, const struct slot_peer *peers,
                         size_t n_peers, const struct slot_now *now);
/* Whether @b may stop beside the slot's holder: it has stepped down and is in no ISR of a replicated
 * partition, so its stop takes nothing away. Or it is stuck, and the holder waits for replicas. */
bool slot_is_not_needed(const struct controller *c, const struct ctx_broker *b);
void slot_settle_soon(struct controller *c);
/* The holder counts the forced moves of its drain, so that the next controller knows them too. */
void slot_on_forced(struct controller *c, int32_t old_leader, int64_t missing);
bool slot_is_stored(const struct controller *c);
struct forced_moves slot_forced_moves(const struct controller *c, int32_t broker);
void slot_forget(struct controller *c);
void slot_free(struct controller *c);
struct slot_now slot_clock(const struct controller *c); /* slot_clock.c */
/* All live brokers; caller frees. NULL: no memory. */
struct slot_peer *slot_peers(const struct controller *c, bool count_missing, size_t *ret_n) must_check;
