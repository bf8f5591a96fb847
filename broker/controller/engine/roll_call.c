#include "controller/engine/roll_call.h"

#include <errno.h>

#define POLL_MS 2

/* Its pending delay owns it. */
struct call {
        struct list node; /* in roll_calls, until `done` or `drop` is called */
        int32_t except;
        int64_t began_ms;
        void (*done)(struct controller *c, void *arg);
        ctl_drop_fn drop;
        void *arg;
};

static bool is_called(const struct call *call, const struct ctx_broker *b)
{
        return b->id != call->except && b->alive && b->sender && b->voice != VOICE_SILENT;
}

/* A request that was sent later follows a response. */
static bool awaits_response(const struct controller *c, const struct call *call)
{
        map_for_each (struct ctx_broker, b, c->ctx.brokers) {
                int64_t since_ms = is_called(call, b) ? sender_waits_since_ms(b->sender) : 0;

                if (since_ms > 0 && since_ms <= call->began_ms)
                        return true;
        }
        return false;
}

static void drop_call(struct call *call)
{
        list_remove(&call->node);
        call->drop(call->arg);
}

static void on_dropped(void *arg)
{
        cleanup_with(freep) struct call *call = arg;

        if (list_linked(&call->node))
                drop_call(call);
}

static void on_poll(struct controller *c, const struct zk_result *res, void *arg)
{
        struct call *call = arg;
        bool is_pending = res->r == 0 && list_linked(&call->node);

        if (is_pending)
                voice_check(c);
        if (is_pending && !awaits_response(c, call)) {
                list_remove(&call->node);
                call->done(c, call->arg);
                free(call);
        } else if (!is_pending || ctl_zk_delay(c, POLL_MS, on_poll, call, on_dropped) < 0) {
                on_dropped(call); /* an unfinished roll call proves nothing */
        }
}

void roll_call_forget(struct controller *c)
{
        list_for_each_safe (node, next, &c->roll_calls)
                drop_call(list_entry(node, struct call, node));
}

int roll_call(struct controller *c, int32_t except, void (*done)(struct controller *c, void *arg),
              ctl_drop_fn drop, void *arg)
{
        struct call *call = malloc(sizeof(*call));

        if (!call)
                return -ENOMEM;
        *call = (struct call){
                .except = except, .began_ms = loop_now_ms(c->loop), .done = done, .drop = drop, .arg = arg};
        if (ctl_zk_delay(c, POLL_MS, on_poll, call, on_dropped) < 0) {
                free(call);
                return -ENOMEM;
        }
        list_push_back(&c->roll_calls, &call->node);
        map_for_each (struct ctx_broker, b, c->ctx.brokers) {
                if (!is_called(call, b) || sender_waits_since_ms(b->sender) > 0)
                        continue;
                sender_brokers_changed(b->sender); /* a small request that changes nothing */
                sender_kick(b->sender);
        }
        return 0;
}
