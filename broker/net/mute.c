/* Not reading a connection for a while, which is how a client is held to its quota. Responses are still sent.
 */
#include "net/net_internal.h"

#define POLL_MS INT64_C(200)

void net_request_mute(struct net_request *r, int64_t until_ms)
{
        int64_t old_ms = atomic_load(&r->conn->muted_until_ms);

        while (old_ms < until_ms &&
               !atomic_compare_exchange_weak(&r->conn->muted_until_ms, &old_ms, until_ms))
                continue;
}

/* If the pause continues, conn_work() arms the timer again. */
static int on_unmute(struct loop *l, void *userdata)
{
        struct net_conn *c = userdata;
        const struct net_ops *ops = &c->server->ops;
        int64_t until_ms = atomic_load(&c->muted_until_ms);

        if (until_ms <= loop_now_ms(l) || (ops->ends_mute && ops->ends_mute(c->session, ops->userdata)))
                (void)atomic_compare_exchange_strong(&c->muted_until_ms, &until_ms, 0);
        conn_work(c, true, false);
        return 0;
}

int conn_schedule_unmute(struct net_conn *c)
{
        int64_t until_ms = atomic_load(&c->muted_until_ms);

        if (until_ms == 0)
                return 0;
        if (!c->unmute && loop_add_timer(c->loop, on_unmute, c, &c->unmute) < 0)
                return CONN_FAIL(CLOSE_NO_MEMORY);
        if (!loop_timer_armed(c->unmute))
                loop_timer_arm(c->unmute, MIN(until_ms - loop_now_ms(c->loop), POLL_MS), 0);
        return 0;
}
