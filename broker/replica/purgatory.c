/* The purgatory: watch, then try again; complete exactly once.
 *
 * An operation's references: one of its caller, one for being in the purgatory (dropped by whoever completes
 * it), and a short one for each checker that looks at it.
 *
 * Expiry is a timing wheel with a single timer on the loop. Nearly every operation is completed before its
 * time is over, so the timer is not set back for that: it finds nothing due and sleeps on. Only who is due
 * before it posts a task, so that the loop's thread is woken once a timeout and not once a request; and not
 * at all while nothing waits. */
#include "replica/purgatory.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>

#include "base/clock.h"

#define CHECK_BATCH     32 /* operations that one pass over a key holds references to */
#define SWEEP_PERIOD_MS 1000

enum outcome { SATISFIED, EXPIRED, ABANDONED, REFUSED, N_OUTCOMES };

static const char *const outcome_names[N_OUTCOMES] = {
        [SATISFIED] = "satisfied",
        [EXPIRED] = "expired",
        [ABANDONED] = "abandoned",
        [REFUSED] = "refused",
};

struct purgatory {
        struct loop *loop;
        struct loop_timer *timer; /* loop thread */
        _Atomic size_t n_waits;
        struct metric waiting, hold, completed[N_OUTCOMES]; /* R75 */
        char labels[1 + N_OUTCOMES][64];

        pthread_mutex_t lock; /* the timers' */
        struct timer_wheel wheel;
        struct list patient; /* operations that may wait for long: to be asked whether they are abandoned */
        int64_t sweep_ms;    /* when; INT64_MAX: there are none */
        int64_t armed_ms;    /* when the loop looks at all this again; INT64_MAX: when it is told to */
        bool closed;
        bool task_posted;
        struct loop_task task;
};

int purgatory_key_init(struct purgatory_key *k)
{
        list_init(&k->waits);
        list_init(&k->watches);
        k->n_waits = 0;
        return -pthread_mutex_init(&k->lock, NULL);
}

void purgatory_key_done(struct purgatory_key *k)
{
        assert(list_empty(&k->waits) && list_empty(&k->watches));
        pthread_mutex_destroy(&k->lock);
}

/* --- operations --- */

int delayed_op_init(struct delayed_op *o, const struct delayed_op_ops *ops)
{
        o->ops = ops;
        atomic_init(&o->completed, false);
        atomic_init(&o->refs, 1);
        list_init(&o->patient_node);
        o->born_us = clock_mono_us();
        return -pthread_mutex_init(&o->lock, NULL);
}

void delayed_op_ref(struct delayed_op *o)
{
        atomic_fetch_add_explicit(&o->refs, 1, memory_order_relaxed);
}

void delayed_op_unref(struct delayed_op *o)
{
        if (atomic_fetch_sub_explicit(&o->refs, 1, memory_order_acq_rel) != 1)
                return;
        pthread_mutex_destroy(&o->lock);
        o->ops->free(o);
}

static void unhook(struct delayed_op *o)
{
        for (size_t i = 0; i < o->n_waits; i++) {
                struct delayed_wait *w = &o->waits[i];

                pthread_mutex_lock(&w->key->lock);
                list_remove(&w->node);
                w->key->n_waits--;
                pthread_mutex_unlock(&w->key->lock);
        }
        (void)atomic_fetch_sub(&o->purgatory->n_waits, o->n_waits);
        pthread_mutex_lock(&o->purgatory->lock);
        timer_wheel_cancel(&o->purgatory->wheel, &o->timer);
        list_remove(&o->patient_node);
        pthread_mutex_unlock(&o->purgatory->lock);
}

/* The one place that decides who completes: false for all but the first. */
static bool win(struct delayed_op *o, const struct purgatory_key *hint, bool force)
{
        bool won = false;

        if (atomic_load_explicit(&o->completed, memory_order_acquire))
                return false;
        pthread_mutex_lock(&o->lock);
        if (!atomic_load_explicit(&o->completed, memory_order_relaxed) &&
            (force || o->ops->is_satisfied(o, hint))) {
                atomic_store_explicit(&o->completed, true, memory_order_release);
                won = true;
        }
        pthread_mutex_unlock(&o->lock);
        return won;
}

/* @o waits (is in the purgatory) and this thread has won it. */
static void finish(struct delayed_op *o, enum outcome how)
{
        struct purgatory *p = o->purgatory;

        unhook(o);
        metric_add(&p->waiting, -1);
        metric_add(&p->completed[how], 1);
        metric_observe_us(&p->hold, clock_mono_us() - o->born_us);
        o->ops->complete(o, how != SATISFIED);
        delayed_op_unref(o); /* the purgatory's */
}

static bool complete_if_satisfied(struct delayed_op *o, const struct purgatory_key *hint)
{
        if (!win(o, hint, false))
                return false;
        finish(o, SATISFIED);
        return true;
}

static void give_up(struct delayed_op *o, enum outcome how)
{
        if (win(o, NULL, true)) /* else it was satisfied at this very moment */
                finish(o, how == EXPIRED && o->ripens ? SATISFIED : how);
}

/* --- expiry --- */

static struct delayed_op *take_due(struct purgatory *p, int64_t now_ms)
{
        struct wheel_timer *t;
        struct delayed_op *o = NULL;

        pthread_mutex_lock(&p->lock);
        t = timer_wheel_take_due(&p->wheel, now_ms);
        if (t) {
                o = container_of(t, struct delayed_op, timer);
                delayed_op_ref(o);
        }
        pthread_mutex_unlock(&p->lock);
        return o;
}

static void expire_due(struct purgatory *p, int64_t now_ms)
{
        struct delayed_op *o;

        while ((o = take_due(p, now_ms))) {
                give_up(o, EXPIRED);
                delayed_op_unref(o);
        }
}

/* References to the next operations behind @cursor, which is left there when there may be more. Nobody else
 * walks along this list. */
static size_t look_at(struct purgatory *p, struct list *cursor, struct delayed_op **ops)
{
        struct list *at;
        size_t n = 0;

        pthread_mutex_lock(&p->lock);
        at = list_linked(cursor) ? cursor->next : p->patient.next;
        for (; at != &p->patient && n < CHECK_BATCH; at = at->next) {
                ops[n] = list_entry(at, struct delayed_op, patient_node);
                delayed_op_ref(ops[n++]);
        }
        list_remove(cursor);
        if (n == CHECK_BATCH)
                list_insert_after_(at->prev, cursor);
        pthread_mutex_unlock(&p->lock);
        return n;
}

/* Until it is completed the request is there to be asked about; the lock keeps it so. */
static bool abandon(struct delayed_op *o)
{
        bool won;

        pthread_mutex_lock(&o->lock);
        won = !atomic_load_explicit(&o->completed, memory_order_relaxed) && o->ops->is_abandoned(o);
        if (won)
                atomic_store_explicit(&o->completed, true, memory_order_release);
        pthread_mutex_unlock(&o->lock);
        return won;
}

static void sweep(struct purgatory *p)
{
        struct delayed_op *ops[CHECK_BATCH];
        struct list cursor;
        size_t n;

        list_init(&cursor);
        do {
                n = look_at(p, &cursor, ops);
                for (size_t i = 0; i < n; i++) {
                        if (abandon(ops[i]))
                                finish(ops[i], ABANDONED);
                        delayed_op_unref(ops[i]);
                }
        } while (n == CHECK_BATCH);
}

static bool must_sweep(struct purgatory *p, int64_t now_ms)
{
        bool must;

        pthread_mutex_lock(&p->lock);
        must = p->sweep_ms <= now_ms;
        if (must)
                p->sweep_ms = list_empty(&p->patient) ? INT64_MAX : now_ms + SWEEP_PERIOD_MS;
        pthread_mutex_unlock(&p->lock);
        return must;
}

static void arm(struct purgatory *p, int64_t due_ms)
{
        if (due_ms != INT64_MAX)
                loop_timer_arm(p->timer, due_ms - loop_now_ms(p->loop), 0);
        else
                loop_timer_disarm(p->timer);
}

static int on_timer(struct loop *l, void *userdata)
{
        struct purgatory *p = userdata;
        int64_t due_ms;

        expire_due(p, loop_now_ms(l));
        if (must_sweep(p, loop_now_ms(l)))
                sweep(p);
        pthread_mutex_lock(&p->lock);
        due_ms = p->armed_ms = MIN(timer_wheel_next_ms(&p->wheel), p->sweep_ms);
        pthread_mutex_unlock(&p->lock);
        arm(p, due_ms);
        return 0;
}

static void on_task(void *userdata)
{
        struct purgatory *p = userdata;
        int64_t due_ms;

        pthread_mutex_lock(&p->lock);
        p->task_posted = false;
        due_ms = p->armed_ms;
        pthread_mutex_unlock(&p->lock);
        arm(p, due_ms);
}

/* Under the timers' lock: there is something to do at @due_ms. true: the loop is to be told of it. */
static bool must_wake(struct purgatory *p, int64_t due_ms)
{
        if (due_ms >= p->armed_ms)
                return false;
        p->armed_ms = due_ms;
        if (p->task_posted)
                return false;
        p->task_posted = true;
        return true;
}

static void schedule_locked(struct purgatory *p, struct delayed_op *o, int64_t now_ms)
{
        timer_wheel_arm(&p->wheel, &o->timer, o->deadline_ms);
        if (!o->ops->is_abandoned || o->deadline_ms - now_ms <= SWEEP_PERIOD_MS)
                return;
        list_push_back(&p->patient, &o->patient_node);
        p->sweep_ms = MIN(p->sweep_ms, now_ms + SWEEP_PERIOD_MS);
}

/* -ESHUTDOWN: it is not there, and nobody but the caller will complete it. */
static int schedule(struct purgatory *p, struct delayed_op *o, int64_t now_ms)
{
        bool wake = false;
        int r = 0;

        pthread_mutex_lock(&p->lock);
        if (p->closed)
                r = -ESHUTDOWN;
        else if (!atomic_load_explicit(&o->completed, memory_order_acquire)) {
                schedule_locked(p, o, now_ms);
                wake = must_wake(p, MIN(o->deadline_ms, p->sweep_ms));
        }
        pthread_mutex_unlock(&p->lock);
        if (wake)
                loop_post_task(p->loop, &p->task);
        return r;
}

void delayed_op_ripens(struct delayed_op *o, int64_t at_ms)
{
        struct purgatory *p = o->purgatory;
        bool wake = false;

        pthread_mutex_lock(&p->lock);
        if (at_ms < o->deadline_ms) {
                o->ripens = true;
                o->deadline_ms = at_ms;
                if (o->timer.armed) {
                        timer_wheel_arm(&p->wheel, &o->timer, at_ms);
                        wake = must_wake(p, at_ms);
                }
        }
        pthread_mutex_unlock(&p->lock);
        if (wake)
                loop_post_task(p->loop, &p->task);
}

/* --- what callers do --- */

/* Nobody else knows @o yet. */
static bool answer_now(struct delayed_op *o, int64_t timeout_ms)
{
        if (win(o, NULL, false))
                o->ops->complete(o, false);
        else if (timeout_ms <= 0 && win(o, NULL, true))
                o->ops->complete(o, true);
        else
                return false;
        return true;
}

/* false: it is too crowded there. */
static bool hook_in(struct delayed_op *o)
{
        size_t before = atomic_fetch_add(&o->purgatory->n_waits, o->n_waits);
        bool room = o->ops->max_waits == 0 || before + o->n_waits <= o->ops->max_waits;

        for (size_t i = 0; i < o->n_waits; i++) {
                struct delayed_wait *w = &o->waits[i];

                w->op = o;
                pthread_mutex_lock(&w->key->lock);
                list_push_back(&w->key->waits, &w->node);
                w->key->n_waits++;
                room &= o->ops->max_key_waits == 0 || w->key->n_waits <= o->ops->max_key_waits;
                pthread_mutex_unlock(&w->key->lock);
        }
        return room;
}

void purgatory_wait(struct purgatory *p, struct delayed_op *o, struct delayed_wait *waits, size_t n_waits,
                    int64_t timeout_ms)
{
        int64_t now_ms = clock_mono_ms();
        bool room;

        o->purgatory = p;
        for (size_t i = 0; i < n_waits; i++)
                list_init(&waits[i].node);
        o->waits = waits;
        o->n_waits = n_waits;
        o->deadline_ms = now_ms + timeout_ms;
        delayed_op_ref(o); /* the purgatory's */
        metric_add(&p->waiting, 1);
        /* Winners read o->waits and unhook each; they must find all of them hooked in. The lock keeps them
         * out meanwhile: purgatory_check() takes it before it can win. */
        pthread_mutex_lock(&o->lock);
        room = hook_in(o);
        pthread_mutex_unlock(&o->lock);
        if (!complete_if_satisfied(o, NULL) && (!room || schedule(p, o, now_ms) < 0))
                give_up(o, REFUSED);
        delayed_op_unref(o); /* the caller's */
}

void purgatory_try_or_wait(struct purgatory *p, struct delayed_op *o, struct delayed_wait *waits,
                           size_t n_waits, int64_t timeout_ms)
{
        o->purgatory = p;
        if (answer_now(o, timeout_ms))
                delayed_op_unref(o);
        else
                purgatory_wait(p, o, waits, n_waits, timeout_ms);
}

/* A referenced copy of the next operations behind @cursor, so that no key lock is held while they are tried.
 * The cursor is an entry of the list itself: whatever others unhook meanwhile, none that stays is skipped. */
static size_t collect(struct purgatory_key *k, struct delayed_wait *cursor, struct delayed_op **ops)
{
        struct list *at;
        size_t n = 0;

        pthread_mutex_lock(&k->lock);
        for (at = cursor->node.next; at != &k->waits && n < CHECK_BATCH; at = at->next) {
                struct delayed_op *o = list_entry(at, struct delayed_wait, node)->op;

                if (!o) /* another checker's cursor */
                        continue;
                delayed_op_ref(o);
                ops[n++] = o;
        }
        list_remove(&cursor->node);
        if (n == CHECK_BATCH)
                list_insert_after_(at->prev, &cursor->node);
        pthread_mutex_unlock(&k->lock);
        return n;
}

static void note_change(struct purgatory_key *k, struct purgatory_wakeups *later)
{
        list_for_each (it, &k->watches) {
                struct key_watch *w = list_entry(it, struct key_watch, node);

                if (!w->watcher->note(w->watcher, w))
                        continue;
                w->watcher->next = later->first;
                later->first = w->watcher;
        }
}

static bool key_is_empty(struct purgatory_key *k, struct delayed_wait *cursor,
                         struct purgatory_wakeups *later)
{
        bool empty;

        pthread_mutex_lock(&k->lock);
        note_change(k, later);
        empty = list_empty(&k->waits);
        if (!empty)
                list_push_front(&k->waits, &cursor->node);
        pthread_mutex_unlock(&k->lock);
        return empty;
}

static int32_t check_waits(struct purgatory_key *k, struct delayed_wait *cursor)
{
        struct delayed_op *ops[CHECK_BATCH];
        int32_t completed = 0;
        size_t n;

        do {
                n = collect(k, cursor, ops);
                for (size_t i = 0; i < n; i++) {
                        completed += complete_if_satisfied(ops[i], k);
                        delayed_op_unref(ops[i]);
                }
        } while (n == CHECK_BATCH);
        return completed;
}

int32_t purgatory_check_later(struct purgatory_key *k, struct purgatory_wakeups *later)
{
        struct delayed_wait cursor = {.op = NULL, .key = k};

        list_init(&cursor.node);
        return key_is_empty(k, &cursor, later) ? 0 : check_waits(k, &cursor);
}

void purgatory_wake(struct purgatory_wakeups *later)
{
        while (later->first) {
                struct key_watcher *w = later->first;

                later->first = w->next; /* before another change may use it */
                w->wake(w);
        }
}

int32_t purgatory_check(struct purgatory_key *k)
{
        struct purgatory_wakeups later = {0};
        int32_t completed = purgatory_check_later(k, &later);

        purgatory_wake(&later);
        return completed;
}

void key_watch_begin(struct key_watch *w, struct purgatory_key *k, struct key_watcher *watcher)
{
        w->key = k;
        w->watcher = watcher;
        pthread_mutex_lock(&k->lock);
        list_push_back(&k->watches, &w->node);
        pthread_mutex_unlock(&k->lock);
}

void key_watch_end(struct key_watch *w)
{
        pthread_mutex_lock(&w->key->lock);
        list_remove(&w->node);
        pthread_mutex_unlock(&w->key->lock);
}

int32_t purgatory_waiting(const struct purgatory *p)
{
        return (int32_t)atomic_load_explicit(&p->waiting.value, memory_order_relaxed);
}

/* --- life --- */

static void init_metrics(struct purgatory *p, const char *name)
{
        (void)snprintf(p->labels[N_OUTCOMES], sizeof(p->labels[0]), "purgatory=\"%s\"", name);
        p->waiting = (struct metric){.type = METRIC_T_GAUGE,
                                     .name = "stepdown_purgatory_waiting",
                                     .help = "Requests waiting in the purgatory",
                                     .labels = p->labels[N_OUTCOMES]};
        p->hold = (struct metric){.type = METRIC_T_HISTOGRAM,
                                  .name = "stepdown_purgatory_hold_seconds",
                                  .help = "How long requests waited in the purgatory",
                                  .labels = p->labels[N_OUTCOMES]};
        metrics_register(&p->waiting);
        metrics_register(&p->hold);
        for (int i = 0; i < N_OUTCOMES; i++) {
                (void)snprintf(p->labels[i], sizeof(p->labels[i]), "purgatory=\"%s\",outcome=\"%s\"", name,
                               outcome_names[i]);
                p->completed[i] = (struct metric){.type = METRIC_T_COUNTER,
                                                  .name = "stepdown_purgatory_completed_total",
                                                  .help = "Requests that have left the purgatory, by reason",
                                                  .labels = p->labels[i]};
                metrics_register(&p->completed[i]);
        }
}

int purgatory_new(struct loop *loop, const char *name, struct purgatory **ret)
{
        cleanup_with(freep) struct purgatory *p = calloc(1, sizeof(*p));
        int r;

        if (!p)
                return -ENOMEM;
        p->loop = loop;
        p->task = (struct loop_task){.fn = on_task, .userdata = p};
        timer_wheel_init(&p->wheel, clock_mono_ms());
        list_init(&p->patient);
        p->sweep_ms = p->armed_ms = INT64_MAX;
        r = -pthread_mutex_init(&p->lock, NULL);
        if (r < 0)
                return r;
        r = loop_add_timer(loop, on_timer, p, &p->timer);
        if (r < 0) {
                pthread_mutex_destroy(&p->lock);
                return r;
        }
        init_metrics(p, name);
        *ret = TAKE_PTR(p);
        return 0;
}

void purgatory_close(struct purgatory *p)
{
        pthread_mutex_lock(&p->lock);
        p->closed = true;
        pthread_mutex_unlock(&p->lock);
        expire_due(p, INT64_MAX);
}

struct purgatory *purgatory_free(struct purgatory *p)
{
        if (!p)
                return NULL;
        assert(timer_wheel_next_ms(&p->wheel) == TIMER_WHEEL_NEVER && list_empty(&p->patient));
        p->timer = loop_timer_remove(p->timer);
        metrics_unregister(&p->waiting);
        metrics_unregister(&p->hold);
        for (int i = 0; i < N_OUTCOMES; i++)
                metrics_unregister(&p->completed[i]);
        pthread_mutex_destroy(&p->lock);
        free(p);
        return NULL;
}
