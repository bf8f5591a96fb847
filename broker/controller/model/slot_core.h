/* Who holds the drain slot, who gets it, and when it is free again (D3, D8). Pure.
 *
 *                    granted              broker gone             back in a newer life
 *        (free) ---------------> DRAINING ------------> DOWN ------------------------------> RETURNING
 *          ^                        |                     ^------------ gone again -------------'  |
 *          |                        '---------------- undone (DELETE), bounced ------------------>  |
 *          '---- the lease ran out: from everywhere ----------- it serves again (return_core.h) ----'
 *
 * A drain belongs to a process: if the same one registers again, DOWN returns to DRAINING.
 *
 * One broker at a time, with two exceptions (docs/internals/controller.md). In a stop of the whole cluster,
 * asked for as such or recognised because every broker asks within SHUTDOWN_WINDOW_MS, nobody waits. And who
 * is stopped by a signal, and cannot wait for ever, gets it beside its holder, to hand over what it leads; it
 * is told who was first, and ends when that one is back, or when it must.
 *
 * Brokers of one rack, if that is enabled, and leaving brokers also share it: see ruling_may_join(). So do
 * the brokers of a host that goes down.
 *
 * Only requests with STOP_INTENT_STOP count toward recognising a cluster shutdown.
 *
 * Leases are counted with the clock in @now, which is the controller's own; see slot_adopt() for what a
 * controller makes of a slot that another one has written. */
#pragma once

#include "controller/model/shutdown_copy_core.h"
#include "stop/host_stop_core.h"
#include "stop/queue_core.h"
#include "stop/return_core.h"
#include "stop/ruling_core.h"
#include "zk/znode_slot.h"

#define SLOT_PATIENCE_MS 15000 /* who waits and has not asked for so long has given up */
#define SLOT_LEADERS_MS  120000

struct slot_now {
        int64_t mono_ms, wall_ms, lease_ms;
        struct return_policy back; /* leaders_ms -1: SLOT_LEADERS_MS after a restart, otherwise 0 */
};

struct slot_peer { /* a live broker */
        int32_t id;
        int64_t epoch;
        int32_t missing; /* partitions of its own whose ISR it is not in; -1: not counted */
        /* Only with `missing`. */
        int32_t leaders_owed;
        bool silent, stepped_down;

        int64_t first_epoch; /* of its process; 0: `epoch` */
};

/* What decides whether a broker may stop while others hold the slot. */
struct slot_sharing {
        const char *rack; /* NULL: none */
        int32_t max_holders;
        bool leaving;
        bool safe; /* its stop is safe with every holder gone, whatever the request would force */
};

struct slot_ask {
        int32_t broker;
        int64_t epoch;
        int64_t named_epoch;                          /* the one that the request names, -1: none */
        const char *drain_id, *reason, *requested_by; /* the id is not empty */
        struct stop_terms terms; /* a lease that is longer than the default counts as the default */
        int32_t leaders;
        bool replace;        /* take it from whoever holds it; a reason is given */
        bool cluster_stop;   /* all of the cluster is being stopped */
        bool beside;         /* it stops in any case: beside whoever holds it, rather than not at all */
        bool forced;         /* it does not wait until its stop is safe */
        bool skips_queue;    /* it may take a free slot ahead of the waiters */
        bool some_missing;   /* a broker that hosts replicas is down and does not hold the slot */
        const char *address; /* its advertised host; may be NULL */
        struct host_stop host;
        struct slot_sharing sharing;
        struct stop_facts facts; /* of its partitions */
};

enum slot_verdict {
        SLOT_GRANTED, /* in a shutdown: stop, nothing needs to be moved */
        SLOT_HELD,    /* *ret_holder has it, or NULL: another's turn; who asks is noted as waiting */
        SLOT_UNSAFE,  /* it is free, but D4 holds the broker up; who asks is noted as waiting */
        SLOT_OVER,    /* a drain with that id has ended: the request is late */
        SLOT_FULL,    /* no room to write it down */
};

bool slot_in_shutdown(const struct znode_slot *s);
/* True: @s has changed. */
bool slot_advance_shutdown(struct znode_slot *s, enum shutdown_event event);

/* Whether the broker of @a may stop beside the holders. */
bool slot_may_share(const struct znode_slot *s, const struct slot_ask *a, const struct slot_now *now);
/* a->facts, and those of the slot. slot_take() rules on them, so they also predict it. */
struct stop_facts slot_facts(const struct znode_slot *s, const struct slot_ask *a,
                             const struct slot_now *now);
/* The queue as @broker sees it, without past turns. @peers: all live brokers. */
struct queue_facts slot_queue(struct znode_slot *s, int32_t broker, const struct slot_peer *peers,
                              size_t n_peers, const struct slot_now *now);
/* The holder to report to a client of @broker, or NULL. */
const struct slot_holder *slot_shown_to(const struct znode_slot *s, int32_t broker);

/* Changes @s as the verdict says. @peers: all live brokers, the asking one among them. */
enum slot_verdict slot_take(struct znode_slot *s, const struct slot_ask *a, const struct slot_peer *peers,
                            size_t n_peers, const struct slot_now *now,
                            const struct slot_holder **ret_holder);
/* Raises the intent of @broker's current request, granted or waiting, to @intent. True: @s changed. */
bool slot_raise_intent(struct znode_slot *s, int32_t broker, enum stop_intent intent);
/* Whether @t has a deadline that may cost records although that of @h may not, or the reverse. */
bool slot_limit_differs(const struct slot_holder *h, const struct stop_terms *t);
/* Gives the draining holder @broker the deadline of @t in that case. True: @s has changed. */
bool slot_set_limit(struct znode_slot *s, int32_t broker, const struct stop_terms *t);
/* Follow what brokers and the clock did. True: @s has changed in a way that is to be written. */
bool slot_settle(struct znode_slot *s, const struct slot_peer *peers, size_t n_peers,
                 const struct slot_now *now);
/* Updates the progress of @h, whose broker @p is back. True: it serves again. */
bool slot_follow_return(struct slot_holder *h, const struct slot_peer *p, const struct slot_now *now);
/* @broker hosts no replicas. If it is down it releases the slot, because no partition waits for its return.
 * During a cluster shutdown it does not: releasing the last holder would end that mode. True: @s changed. */
bool slot_release_empty(struct znode_slot *s, int32_t broker, const struct slot_now *now);
/* Turns the draining holder @broker into a waiter. Its drain ID stays valid, so that its caller keeps
 * waiting. */
void slot_requeue(struct znode_slot *s, int32_t broker, const struct slot_now *now);
/* Does slot_settle() look at what peers are missing? */
bool slot_needs_missing(const struct znode_slot *s);
/* The drain of @broker is undone: its id is over, and if it had begun it holds the slot until it is in every
 * ISR again. False: it neither drains nor waits. */
bool slot_undo(struct znode_slot *s, int32_t broker, const char *note, const struct slot_now *now);
/* What was read from ZooKeeper is ours from now on. Every lease begins anew: the holder is promised at least
 * what it was promised before, whatever the two controllers' clocks say, and at most one lease more a
 * failover. @age_ms: how long ago it was written, by ZooKeeper's clock. */
void slot_adopt(struct znode_slot *s, int64_t age_ms, const struct slot_now *now);
/* Ages as they are to be written. */
void slot_set_ages(struct znode_slot *s, const struct slot_now *now);
void slot_renew(struct znode_slot *s, int32_t broker, const struct slot_now *now);
/* It still waits. */
void slot_touch_waiter(struct znode_slot *s, int32_t broker, const struct slot_now *now);

/* Who got the slot before @broker, which holds it too, and still has it; NULL: nobody, or @broker may stop
 * concurrently. */
const struct slot_holder *slot_ahead_of(const struct znode_slot *s, int32_t broker);
/* Whether @h, which may be NULL, is the drain of the process whose first broker epoch is @process. */
bool slot_drains_process(const struct slot_holder *h, int64_t process);
struct slot_holder *slot_holder_of(struct znode_slot *s, int32_t broker); /* NULL: none */
/* A leader change from @broker could not wait for a successor that lacked @missing records; -1: unknown. */
void slot_count_forced(struct znode_slot *s, int32_t broker, int64_t missing);
const struct slot_waiter *slot_waiter_of(const struct znode_slot *s, int32_t broker);
/* Has that drain of that broker ended? Whoever names a later epoch means another one: an id may serve a whole
 * roll, and the next one. */
bool slot_id_is_over(const struct znode_slot *s, int32_t broker, int64_t named_epoch, const char *drain_id);
