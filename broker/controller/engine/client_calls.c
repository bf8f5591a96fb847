#include "controller/engine/client_calls.h"

#include <assert.h>

#include "controller/engine/controller_internal.h"

/* Enough for ZooKeeper to sync the writes of several clients together. */
#define ZOOKEEPER_QUEUE 16
/* One request begins this often in any case, so that a stalled ZooKeeper blocks none that does not need it.
 */
#define PATIENCE_MS 50

static bool has_room(struct controller *c)
{
        /* Without the lease nothing is written, so every request ends quickly. */
        return c->clients.in_zookeeper < ZOOKEEPER_QUEUE || !zk_lease_valid(c->zk);
}

static void run_first(struct controller *c)
{
        struct ctl_call *call = list_entry(c->clients.waiting.next, struct ctl_call, node);

        assert(!list_empty(&c->clients.waiting));
        list_remove(&call->node);
        call->admitted(c, call, ctl_is_active(c));
}

static void schedule(struct controller *c)
{
        if (!list_empty(&c->clients.waiting))
                loop_timer_arm(c->clients.timer, has_room(c) ? 0 : PATIENCE_MS, 0);
}

static int on_turn(struct loop *, void *userdata)
{
        struct controller *c = userdata;

        if (!list_empty(&c->clients.waiting))
                run_first(c);
        schedule(c);
        return 0;
}

static void on_arrival(struct controller *c, struct ctl_call *call, bool active)
{
        /* This may be another thread, and the loop may be about to end. */
        if (!active) {
                call->admitted(c, call, false);
                return;
        }
        list_push_back(&c->clients.waiting, &call->node);
        if (!loop_timer_armed(c->clients.timer))
                schedule(c);
}

int client_calls_init(struct controller *c)
{
        return loop_add_timer(c->loop, on_turn, c, &c->clients.timer);
}

void client_calls_post(struct controller *c, struct ctl_call *call,
                       void (*run)(struct controller *c, struct ctl_call *call, bool active))
{
        call->admitted = run;
        ctl_post(c, call, on_arrival);
}

void client_calls_resume(struct controller *c)
{
        if (!list_empty(&c->clients.waiting) && has_room(c))
                schedule(c);
}

void client_calls_reject(struct controller *c)
{
        assert(!ctl_is_active(c));
        while (!list_empty(&c->clients.waiting))
                run_first(c);
}
