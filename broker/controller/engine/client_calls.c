#include "controller/engine/client_calls.h"

#include <assert.h>

#include "controller/engine/controller_internal.h"

/* ZooKeeper operations, and partitions of which a broker has yet to hear. It is enough for ZooKeeper to sync
 * the writes of several clients together. */
#define BACKLOG 8
/* One request begins this often in any case, so that a stalled ZooKeeper or broker blocks none for good. */
#define PATIENCE_MS 50

static bool has_room(struct controller *c)
{
        /* Without the lease nothing is written, so every request ends quickly. */
        if (!zk_lease_valid(c->zk))
                return true;
        /* A change of leaders takes several round trips, and each would wait behind the clients' work. */
        if (c->writer.urgent.count > 0 || c->writer.waiting.count > 0)
                return false;
        return c->clients.in_zookeeper + c->writer.normal.count + writer_pace_ahead(c) < BACKLOG;
}

static void run_first(struct controller *c)
{
        struct ctl_call *call = list_entry(c->clients.waiting.next, struct ctl_call, node);

        assert(!list_empty(&c->clients.waiting));
        list_remove(&call->node);
        c->clients.began_ms = loop_now_ms(c->loop);
        call->admitted(c, call, ctl_is_active(c));
}

void client_calls_schedule(struct controller *c)
{
        const int64_t patience_ms = c->clients.began_ms + PATIENCE_MS - loop_now_ms(c->loop);

        if (!list_empty(&c->clients.waiting))
                loop_timer_arm(c->clients.timer, has_room(c) ? 0 : MAX(patience_ms, INT64_C(0)), 0);
}

static int on_turn(struct loop *, void *userdata)
{
        struct controller *c = userdata;

        if (!list_empty(&c->clients.waiting))
                run_first(c);
        client_calls_schedule(c);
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
                client_calls_schedule(c);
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

void client_calls_reject(struct controller *c)
{
        assert(!ctl_is_active(c));
        while (!list_empty(&c->clients.waiting))
                run_first(c);
}
