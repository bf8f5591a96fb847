/* Where requests wait that cannot be answered yet: produce with acks=all, fetch with min.bytes.
 *
 * An operation waits under a number of keys (one a partition, embedded in it). Whoever changes a partition
 * calls purgatory_check() on its key *with no lock held* (KAFKA-3994, 5970, 6042), which asks every operation
 * waiting there whether it is satisfied. An operation is completed exactly once, by whoever finds it
 * satisfied first or by its expiry (KAFKA-385); the winner unhooks it from all its keys at once, so nothing
 * satisfied is kept (KAFKA-664).
 *
 * Locks, outermost first: operation -> (whatever is_satisfied takes); key -> (whatever note takes); timers.
 * complete() runs with none held. [any thread], except purgatory_new/_free. */
#pragma once

#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>

#include "base/list.h"
#include "base/loop.h"
#include "base/metrics.h"
#include "base/timer_wheel.h"

struct purgatory;

struct purgatory_key {
        pthread_mutex_t lock;
        struct list waits;   /* lock */
        struct list watches; /* lock */
        size_t n_waits;      /* lock */
};
int purgatory_key_init(struct purgatory_key *k) must_check;
void purgatory_key_done(struct purgatory_key *k); /* nothing may wait under it */

/* Who wants to hear of every change of many keys for as long as he watches them, and is woken once for any
 * number of them. */
struct key_watch;
struct key_watcher {
        /* The key of @w has changed. Under the key's lock: only to take it down. true: wake him, and he is to
         * be there until then. Not true again before wake() has begun. */
        bool (*note)(struct key_watcher *k, struct key_watch *w);
        void (*wake)(struct key_watcher *k); /* no lock held */
        struct key_watcher *next;            /* the purgatory's, from note() to wake() */
};
struct key_watch {
        struct list node;
        struct purgatory_key *key;
        struct key_watcher *watcher;
};
void key_watch_begin(struct key_watch *w, struct purgatory_key *k, struct key_watcher *watcher);
void key_watch_end(struct key_watch *w); /* once it has returned, no note() runs or comes for @w */

struct delayed_op;

struct delayed_op_ops {
        /* Could it be answered now? Called under the operation's lock, never again once it returned true.
         * @hint: the key whose change asks (NULL: none). May lock partitions, must not call the purgatory,
         * except delayed_op_ripens(). */
        bool (*is_satisfied)(struct delayed_op *o, const struct purgatory_key *hint);
        /* Exactly once, no lock held. @expired: its time was over (or the purgatory closes) before it was
         * satisfied. */
        void (*complete)(struct delayed_op *o, bool expired);
        void (*free)(struct delayed_op *o); /* the last reference went */
        /* Has who asked for it gone? Under the operation's lock, about once a second if it may wait for
         * longer than that; then it is completed as expired, so that clients who ask and leave fill nothing.
         * NULL: nobody can go. */
        bool (*is_abandoned)(struct delayed_op *o);
        /* How many waits there may be in the whole purgatory, and under one key, whose change is told to each
         * of them. Operations past that are completed as expired at once. 0: any number. */
        size_t max_waits, max_key_waits;
};

struct delayed_wait { /* one of an operation's places in a key's list */
        struct list node;
        struct delayed_op *op;
        struct purgatory_key *key;
};

struct delayed_op { /* embedded in the caller's operation */
        const struct delayed_op_ops *ops;
        struct purgatory *purgatory;
        pthread_mutex_t lock;
        _Atomic bool completed; /* written under lock */
        _Atomic int refs;
        int64_t born_us;
        struct wheel_timer timer; /* timers' lock, with the next three */
        struct list patient_node;
        int64_t deadline_ms;
        bool ripens; /* it is satisfied at its deadline, not given up */
        struct delayed_wait *waits;
        size_t n_waits;
};

/* @name: of its metrics ("produce", "fetch"); a string literal. Expiries run on @loop's thread. */
int purgatory_new(struct loop *loop, const char *name, struct purgatory **ret) must_check;
/* Complete as expired all that wait; what comes later is completed as expired at once. The loop may still
 * run. */
void purgatory_close(struct purgatory *p);
struct purgatory *
purgatory_free(struct purgatory *p); /* closed, the loop's thread ended, no operation left */
DEFINE_FREEP(struct purgatory, purgatory_free)
int32_t purgatory_waiting(const struct purgatory *p);

/* Fills in @o and takes one reference for the caller. -errno of the mutex. */
int delayed_op_init(struct delayed_op *o, const struct delayed_op_ops *ops) must_check;
void delayed_op_ref(struct delayed_op *o);
void delayed_op_unref(struct delayed_op *o);

/* Answer @o now if it is satisfied; else make it wait under @waits (their .key is set; memory of the
 * operation's own) for at most @timeout_ms. It tries again after it has been hooked in, so that a change
 * between the two is not missed (KAFKA-6653, 8334). The caller's reference is given up. */
void purgatory_try_or_wait(struct purgatory *p, struct delayed_op *o, struct delayed_wait *waits,
                           size_t n_waits, int64_t timeout_ms);
/* The same for who has just found that it is not satisfied, and @timeout_ms > 0: not tried before it is
 * hooked in. */
void purgatory_wait(struct purgatory *p, struct delayed_op *o, struct delayed_wait *waits, size_t n_waits,
                    int64_t timeout_ms);
/* Inside is_satisfied(), which returns false: there is a reason to answer, but no hurry. By @at_ms
 * (clock_mono_ms()) it is completed as satisfied; what comes until then leaves with it. Whoever is asked
 * again says so again. */
void delayed_op_ripens(struct delayed_op *o, int64_t at_ms);
/* Complete what waits under @k and is satisfied now; no lock may be held. Returns how many. */
int32_t purgatory_check(struct purgatory_key *k);

/* For a request that changes several keys. A watcher that was woken by the first would respond without the
 * others, and need a second round trip for them. Begins as {0}, and must end with purgatory_wake(). */
struct purgatory_wakeups {
        struct key_watcher *first;
};
/* Like purgatory_check(), but watchers only take note. Until they are woken, no other thread wakes them. */
int32_t purgatory_check_later(struct purgatory_key *k, struct purgatory_wakeups *later);
void purgatory_wake(struct purgatory_wakeups *later);
