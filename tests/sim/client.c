#include "client.h"

/* The simulated brokers report no counts of abandoned records, so their proof follows from the event. */
static void add_proof(struct drain_event *ev, bool is_kafka)
{
        if (ev->type == DRAIN_EV_BROKER_FAILED) {
                ev->proof.source =
                        !is_kafka && ev->probe.contact == CONTACT_HANGS ? PROOF_HANG : PROOF_SILENCE;
        } else if (ev->type == DRAIN_EV_BROKER_ANSWER) {
                ev->proof.source = PROOF_SIGHTING;
                ev->proof.seen = (struct proof_sighting){.process_ms = ev->broker.process_ms,
                                                         .epoch = ev->broker.epoch,
                                                         .count = is_kafka ? PROOF_UNKNOWN : 0,
                                                         .leads = ev->broker.leaders != 0};
        }
}

static struct drain_event call_driver(struct sim_client *c, int64_t now_ms)
{
        struct stop_attempt attempt;
        const struct stop_request ask = drain_next_request(&c->core, now_ms, &attempt);
        struct drain_event ev = c->cluster->respond(c, &ask, &attempt);

        ev.endpoint = -1;
        return ev;
}

static void send_to_driver(struct sim_client *c, int64_t now_ms)
{
        struct stop_attempt attempt;
        const struct stop_request ask = drain_next_request(&c->core, now_ms, &attempt);

        c->awaited = ++c->tickets;
        c->cluster->send(c, &ask, c->awaited);
}

static void feed(struct sim_client *c, struct drain_event ev, int64_t now_ms)
{
        const struct sim_cluster *cluster = c->cluster;
        const struct stop_machine *d = &c->core;
        struct drain_effects fx;

        for (;;) {
                ev.random = cluster->below ? (uint32_t)cluster->below(INT32_MAX) * 2 : 0;
                add_proof(&ev, c->is_kafka);
                drain_handle(&c->core, &ev, now_ms, &fx);
                if (fx.cancel_calls)
                        c->awaited = 0;
                if (cluster->send && fx.call != DRAIN_CALL_NONE)
                        send_to_driver(c, now_ms);
                /* Either response of a round may arrive first. */
                if (!cluster->send && d->call != DRAIN_CALL_NONE &&
                    (!d->broker_asked || (cluster->below && cluster->below(2) == 0)))
                        ev = call_driver(c, now_ms);
                else if (d->broker_asked)
                        ev = cluster->query_broker(c);
                else
                        break;
        }
        c->wake_ms = fx.wake_ms;
}

void client_request(struct sim_client *c, const struct stop_request *r, int64_t now_ms)
{
        if (drain_phase_is_active(c->core.state)) {
                drain_join(&c->core, &c->settings, r, now_ms);
                return;
        }
        stop_machine_init(&c->core, &c->settings.pace, 1);
        drain_prepare(&c->core, &c->settings, r, 0);
        feed(c, (struct drain_event){.type = DRAIN_EV_START}, now_ms);
}

void client_event(struct sim_client *c, enum drain_event_type type, int64_t now_ms)
{
        feed(c, (struct drain_event){.type = type}, now_ms);
}

void client_tick(struct sim_client *c, int64_t now_ms)
{
        client_event(c, DRAIN_EV_TICK, now_ms);
}

void client_reply(struct sim_client *c, const struct drain_reply *reply, int64_t now_ms)
{
        struct drain_event ev = {.type = DRAIN_EV_REPLY, .endpoint = -1, .reply = *reply};

        if (drain_reply_waits(reply))
                ev.ahead = drain_reply_progress(reply);
        c->awaited = 0;
        feed(c, ev, now_ms);
}
