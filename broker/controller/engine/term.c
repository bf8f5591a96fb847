/* A controller's term: its states, its lease, resignation, and calls from other threads. */
#include <stdarg.h>
#include <stdio.h>

#include "base/slog.h"
#include "controller/engine/controller_internal.h"

/* --- states --- */

#define BIT(s) (1u << (s))
static const struct {
        const char *name;
        unsigned next;
} states[N_CTL_STATES] = {
        [CTL_UNREGISTERED] = {"unregistered", BIT(CTL_WATCHING) | BIT(CTL_STOPPED)},
        [CTL_WATCHING] = {"watching", BIT(CTL_ELECTING) | BIT(CTL_UNREGISTERED) | BIT(CTL_STOPPED)},
        [CTL_ELECTING] = {"electing",
                          BIT(CTL_WATCHING) | BIT(CTL_LOADING) | BIT(CTL_UNREGISTERED) | BIT(CTL_STOPPED)},
        [CTL_LOADING] = {"loading",
                         BIT(CTL_ACTIVE) | BIT(CTL_WATCHING) | BIT(CTL_UNREGISTERED) | BIT(CTL_STOPPED)},
        [CTL_ACTIVE] = {"active", BIT(CTL_WATCHING) | BIT(CTL_UNREGISTERED) | BIT(CTL_STOPPED)},
        [CTL_STOPPED] = {"stopped", 0},
};

void ctl_set_state(struct controller *c, enum ctl_state to)
{
        enum ctl_state from = c->state;

        if (from == to)
                return;
        assert(states[from].next & BIT(to));
        c->state = to;
        slog_debug("controller-state", "controller state changed", SL_STR("from", states[from].name),
                   SL_STR("to", states[to].name));
}

void ctl_resign_to(struct controller *c, enum ctl_state to, const char *why)
{
        bool in_office = c->state == CTL_LOADING || c->state == CTL_ACTIVE;

        if (in_office)
                slog_notice("controller-resigned", "this broker is no longer the controller",
                            SL_INT("epoch", c->epoch), SL_STR("reason", why));
        c->term++;
        atomic_store(&c->active, false);
        atomic_store(&c->public_epoch, 0);
        ctl_set_state(c, to); /* before anybody is answered, so that what they ask next is refused */
        c->events->resigned(c);
        client_calls_reject(c);
        brokers_forget(c);
        if (ctx_init(&c->ctx) < 0) {
                slog_error("controller-disabled",
                           "out of memory; this broker no longer takes part in controller elections");
                ctx_done(&c->ctx);
                if (c->state != CTL_STOPPED)
                        ctl_set_state(c, CTL_STOPPED);
        }
        elector_check(c);
}

void ctl_resign(struct controller *c, const char *why)
{
        if (c->state == CTL_LOADING || c->state == CTL_ACTIVE || c->state == CTL_ELECTING)
                ctl_resign_to(c, CTL_WATCHING, why);
}

static void on_resign_task(void *userdata)
{
        struct controller *c = userdata;

        c->resign_posted = false;
        ctl_resign(c, c->resign_why);
}

void ctl_resign_soon(struct controller *c, const char *why)
{
        if (c->resign_posted)
                return;
        c->resign_posted = true;
        c->resign_why = why;
        c->resign_task = (struct loop_task){.fn = on_resign_task, .userdata = c};
        loop_post_task(c->loop, &c->resign_task);
}

bool ctl_lease(struct controller *c)
{
        if (c->resign_posted)
                return false;
        if (zk_lease_valid(c->zk))
                return true;
        if (!c->lease_lost)
                slog_warning("controller-paused",
                             "the ZooKeeper session is unconfirmed; pausing controller writes and requests");
        c->lease_lost = true;
        return false;
}

static void on_progress(void *userdata)
{
        struct controller *c = userdata;

        c->progress_posted = false;
        if (!ctl_is_active(c))
                return;
        c->events->progress(c);
        client_calls_schedule(c);
}

void ctl_progress(struct controller *c)
{
        if (c->progress_posted)
                return;
        c->progress_posted = true;
        c->progress_task = (struct loop_task){.fn = on_progress, .userdata = c};
        loop_post_task(c->loop, &c->progress_task);
}

void ctl_log_change(struct controller *c, const char *fmt, ...)
{
        char line[1024];
        va_list ap;
        int n;

        if (!c->ops.on_state_change)
                return;
        n = snprintf(line, sizeof(line), "[Controller id=%d epoch=%d] ", (int)c->o.broker_id, (int)c->epoch);
        va_start(ap, fmt);
        (void)vsnprintf(line + n, sizeof(line) - (size_t)n, fmt, ap);
        va_end(ap);
        c->ops.on_state_change(line, c->ops.userdata);
}

/* --- requests of other threads --- */

static void on_call(void *userdata)
{
        struct ctl_call *call = userdata;
        struct controller *c = call->c;

        call->run(c, call, ctl_is_active(c));
}

void ctl_post(struct controller *c, struct ctl_call *call,
              void (*run)(struct controller *c, struct ctl_call *call, bool active))
{
        bool stopping;

        call->c = c;
        call->run = run;
        call->task = (struct loop_task){.fn = on_call, .userdata = call};
        (void)pthread_mutex_lock(&c->post_lock);
        stopping = c->stopping;
        if (!stopping)
                loop_post_task(c->loop, &call->task);
        (void)pthread_mutex_unlock(&c->post_lock);
        if (stopping)
                run(c, call, false);
}
