#include "controller/engine/roll_call.h"

#include <errno.h>

#include "stop/copying_core.h"
#include "wire/update_metadata.h"

#define POLL_MIN_MS INT64_C(2)
#define POLL_MAX_MS INT64_C(50)
#define REFRESH_MS  500
/* A follower may have to reach an earlier mark first, and a leader may have to receive its roles. */
#define LIMITS_PER_CALL 3

struct call {
        struct list node; /* in roll_calls.open, which owns it */
        int64_t number, began_ms;
        void (*done)(struct controller *c, void *arg);
        ctl_drop_fn drop;
        void *arg;
};

/* --- reports --- */

static void note_behind(struct controller *c, struct ctx_partition *p, struct ctx_slot *s, bool has_time)
{
        s->behind = true;
        s->has_time = has_time;
        roll_call_soon(c);
        /* An isolated broker stays in an ISR only while it copies. */
        if (ctx_slot_is_only_isolated(s) && ctx_in_isr(p, s->broker_id))
                writer_mark(c, p, WRITER_URGENT);
}

enum presumption { NONE_BEHIND, ISOLATED_BEHIND, ALL_BEHIND };

/* Replaces all that is known of the followers of @leader. */
static void presume(struct controller *c, const struct ctx_broker *leader, enum presumption what)
{
        for (size_t i = 0; i < leader->n_hosted; i++) {
                struct ctx_partition *p = ctx_partition(&c->ctx, leader->hosted[i].partition);

                for (struct ctx_slot *s = p->slots; p->leader == leader->id && s < p->slots + p->n_slots;
                     s++) {
                        s->behind = false;
                        if (what == ALL_BEHIND || (what == ISOLATED_BEHIND && ctx_slot_is_only_isolated(s)))
                                note_behind(c, p, s, false);
                }
        }
}

void roll_call_on_report(struct controller *c, struct ctx_broker *leader, int64_t number,
                         const struct follower_report *report)
{
        bool reports_followers = ctx_broker_reports(leader);
        int64_t complete = reports_followers ? MIN(report->complete, number) : number;

        leader->copying_limit_ms = report->limit_ms;
        /* An incomplete report omits the followers that still have time, so it clears none. */
        if (complete > leader->roll_call) {
                leader->roll_call = complete;
                presume(c, leader, reports_followers ? NONE_BEHIND : ISOLATED_BEHIND);
        }
        for (int32_t i = 0; i < report->behind.n; i++) {
                const struct lagging_follower *f = &report->behind.items[i];
                const struct ctx_topic *t = ctx_topic_by_id(&c->ctx, &f->topic_id);
                struct ctx_partition *p = t ? ctx_topic_partition(t, f->partition) : NULL;
                struct ctx_slot *s = p && p->leader == leader->id ? ctx_slot(p, f->follower) : NULL;

                if (s)
                        note_behind(c, p, s, f->has_time);
        }
}

/* --- polling --- */

/* Returns whether a report is still awaited. */
static bool poll_brokers(struct controller *c, const struct call *call)
{
        int64_t waited_ms = loop_now_ms(c->loop) - call->began_ms;
        bool awaits = false;

        /* No request can be sent, and every ruling reports the missing lease. */
        if (!zk_lease_valid(c->zk))
                return false;
        map_for_each (struct ctx_broker, b, c->ctx.brokers) {
                int64_t limit_ms = MAX(b->copying_limit_ms, copying_limit_ms(0));

                if (!b->alive || !b->sender || b->voice == VOICE_SILENT || b->roll_call >= call->number)
                        continue;
                /* The caller needs a response, and a follower that was not seen is no spare. */
                if (waited_ms > LIMITS_PER_CALL * limit_ms) {
                        presume(c, b, ALL_BEHIND);
                        continue;
                }
                sender_poll_followers(b->sender, call->number);
                awaits = true;
        }
        return awaits;
}

/* Polls for each open call, and takes the first one that is over off the list. NULL: there is none. */
static struct call *take_finished(struct controller *c)
{
        list_for_each (node, &c->roll_calls.open) {
                struct call *call = list_entry(node, struct call, node);

                if (!poll_brokers(c, call)) {
                        list_remove(node);
                        return call;
                }
        }
        return NULL;
}

static int on_timer(struct loop *l, void *userdata)
{
        struct controller *c = userdata;
        struct roll_calls *all = &c->roll_calls;
        struct call *call;

        if (list_empty(&all->open))
                return 0;
        voice_check(c);
        /* `done` may begin another call, or end the term. */
        while ((call = take_finished(c))) {
                ctl_progress(c);
                if (call->done)
                        call->done(c, call->arg);
                free(call);
        }
        if (!list_empty(&all->open))
                loop_timer_arm(all->timer,
                               MIN(MAX((loop_now_ms(l) - all->began_ms) / 4, POLL_MIN_MS), POLL_MAX_MS), 0);
        return 0;
}

int roll_call_init(struct controller *c)
{
        return loop_add_timer(c->loop, on_timer, c, &c->roll_calls.timer);
}

int64_t roll_call(struct controller *c, void (*done)(struct controller *c, void *arg), ctl_drop_fn drop,
                  void *arg)
{
        struct roll_calls *all = &c->roll_calls;
        struct call *call = malloc(sizeof(*call));

        if (!call)
                return -ENOMEM;
        /* Leaders remember the numbers of earlier controllers. */
        all->number = MAX(all->number, (int64_t)c->epoch << 32) + 1;
        all->began_ms = loop_now_ms(c->loop);
        *call = (struct call){
                .number = all->number, .began_ms = all->began_ms, .done = done, .drop = drop, .arg = arg};
        if (!loop_timer_armed(all->timer))
                loop_timer_arm(all->timer, POLL_MIN_MS, 0);
        list_push_back(&all->open, &call->node);
        all->is_due = false;
        (void)poll_brokers(c, call); /* @done must not run before this returns */
        return call->number;
}

bool roll_call_is_open(const struct controller *c, int64_t number)
{
        list_for_each (node, &c->roll_calls.open)
                if (list_entry(node, struct call, node)->number == number)
                        return true;
        return false;
}

void roll_call_soon(struct controller *c)
{
        c->roll_calls.is_due = true;
}

void roll_call_tick(struct controller *c)
{
        const struct roll_calls *all = &c->roll_calls;

        if (all->is_due && list_empty(&all->open) && loop_now_ms(c->loop) - all->began_ms >= REFRESH_MS &&
            zk_lease_valid(c->zk))
                (void)!roll_call(c, NULL, NULL, NULL); /* if it fails, it stays due */
}

void roll_call_forget(struct controller *c)
{
        c->roll_calls.number = 0;
        list_for_each_safe (node, next, &c->roll_calls.open) {
                struct call *call = list_entry(node, struct call, node);

                list_remove(node);
                if (call->drop)
                        call->drop(call->arg);
                free(call);
        }
}
