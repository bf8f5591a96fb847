#include "hook.h"

#include "../client.h"
#include "events.h"

struct hook {
        struct sim_client client;
        const struct hook_ops *ops;
        void *userdata;
        struct event tick;
        struct forced_report forced;
};

static struct hook *hook_of(struct sim_client *c)
{
        return container_of(c, struct hook, client);
}

static void send_request(struct sim_client *c, const struct stop_request *ask, uint32_t ticket)
{
        static const enum hook_call calls[] = {[DRAIN_CALL_PUT] = HOOK_START,
                                               [DRAIN_CALL_GET] = HOOK_POLL,
                                               [DRAIN_CALL_LOOK] = HOOK_POLL,
                                               [DRAIN_CALL_DELETE] = HOOK_UNDO};

        hook_of(c)->ops->send(calls[c->core.call], ask, ticket, hook_of(c)->userdata);
}

static struct drain_event query_broker(struct sim_client *c)
{
        const struct own_view v = hook_of(c)->ops->query_broker(hook_of(c)->userdata);

        if (v.contact != CONTACT_RESPONDS)
                return (struct drain_event){.type = DRAIN_EV_BROKER_FAILED, .probe.contact = v.contact};
        return (struct drain_event){.type = DRAIN_EV_BROKER_ANSWER,
                                    .broker = {.epoch = v.epoch,
                                               .process_ms = v.process_ms,
                                               .leaders = v.leaders,
                                               .single = v.single}};
}

static void on_tick(struct event *e);

static void settle(struct hook *h)
{
        const struct stop_machine *d = &h->client.core;
        struct stop_evidence e;

        if (drain_phase_is_active(d->state)) {
                event_schedule(&h->tick, NULL, MAX(h->client.wake_ms - time_ms, INT64_C(0)), on_tick);
                return;
        }
        event_cancel(&h->tick);
        trace("the drain has ended as %s (%s)", drain_phase_name(d->state), drain_why_name(d->why));
        e = drain_evidence(d->state, d->why, d->ruling, &d->proof, d->remaining);
        e.forced_moves = h->forced.count;
        e.records_at_risk = h->forced.records_at_risk;
        h->ops->done(d->state == DRAIN_DRAINED || d->state == DRAIN_CLUSTER_STOP,
                     stop_outcome_of(&e).gap == GAP_NONE, h->userdata);
}

static void on_tick(struct event *e)
{
        struct hook *h = container_of(e, struct hook, tick);

        client_tick(&h->client, time_ms);
        settle(h);
}

struct hook *hook_new(const struct hook_ops *ops, const struct wait_limits *limits, void *userdata)
{
        static const struct sim_cluster cluster = {
                .send = send_request, .query_broker = query_broker, .below = draw};
        static const struct drain_params pace = {
                .settle_ms = 10000, .poll_ms = 200, .backoff_min_ms = 100, .backoff_max_ms = 2000};
        struct hook *h = scratch(sizeof(*h));

        *h = (struct hook){.client = {.cluster = &cluster, .settings = {*limits, pace}},
                           .ops = ops,
                           .userdata = userdata};
        return h;
}

void hook_request(struct hook *h, const struct stop_request *r)
{
        client_request(&h->client, r, time_ms);
        settle(h);
}

void hook_reply(struct hook *h, uint32_t ticket, const struct drain_reply *reply)
{
        if (ticket != h->client.awaited)
                return;
        if (reply->forced.reported && reply->forced.count >= h->forced.count)
                h->forced = reply->forced;
        client_reply(&h->client, reply, time_ms);
        settle(h);
}

void hook_broker_gone(struct hook *h)
{
        if (!drain_phase_is_active(h->client.core.state))
                return;
        client_event(&h->client, DRAIN_EV_BROKER_GONE, time_ms);
        settle(h);
}
