/* What the controller does with the brokers' health reports. The broker's health monitor reads them in
 * ZooKeeper whether or not this controller is active, so a new term knows them before its first election. */
#include "base/slog.h"
#include "controller/engine/controller_internal.h"
#include "controller/engine/roll_call.h"

#define REVISIT_MS 1000
#define TURN_MS    15000 /* long enough to serve one side of a broken link, and to finish a drain */

struct health_call {
        struct ctl_call call;
        enum candidacy candidacy;
        size_t n;
        struct reported_health {
                int32_t id;
                int64_t epoch;
                struct health_report report;
                struct health_peers unconfirmed; /* as in struct ctx_broker */
        } reports[];
};

static const struct reported_health *find_report(const struct health_call *all, int32_t id)
{
        for (size_t i = 0; all && i < all->n; i++)
                if (all->reports[i].id == id)
                        return &all->reports[i];
        return NULL;
}

/* Whether both ends had reported the broken link from @r's broker to @peer in the reading @before. */
static bool was_confirmed(const struct reported_health *r, int32_t peer, const struct health_call *before)
{
        const struct reported_health *old = find_report(before, r->id);

        return old && old->epoch == r->epoch && health_peers_contain(&old->report.unreachable, peer) &&
               !health_peers_contain(&old->unconfirmed, peer);
}

/* A link stays confirmed until it works again, even if the peer freezes or restarts. */
static void confirm_links(struct reported_health *r, const struct health_call *now,
                          const struct health_call *before)
{
        const struct health_peers *unreachable = &r->report.unreachable;

        r->unconfirmed.n = 0;
        for (int32_t i = 0; i < unreachable->n; i++) {
                int32_t id = unreachable->ids[i];
                const struct reported_health *peer = find_report(now, id);
                bool is_confirmed = peer && health_report_mentions(&peer->report, r->id);

                if (!is_confirmed && !was_confirmed(r, id, before))
                        r->unconfirmed.ids[r->unconfirmed.n++] = id;
        }
}

void health_fill(const struct controller *c, struct ctx_broker *b)
{
        static const struct reported_health none;
        const struct reported_health *r = find_report(c->health.last, b->id);

        /* A report from an earlier broker epoch says nothing about the current process. */
        if (!r || r->epoch != b->epoch)
                r = &none;
        b->health = r->report.status;
        b->unreachable = r->report.unreachable;
        b->unconfirmed = r->unconfirmed;
}

static void take_report(struct controller *c, struct ctx_broker *b)
{
        const struct health_status was = b->health;

        health_fill(c, b);
        if (b->health.stepped_down == was.stepped_down && (!was.stepped_down || b->health.state == was.state))
                return;
        if (!was.stepped_down) {
                slog_warning("broker-stepped-down", "a broker is unhealthy; moving its leadership to others",
                             SL_INT("broker", b->id), SL_STR("state", health_state_name(b->health.state)),
                             SL_STR("cause", b->health.cause));
                ctl_log_change(c, "Broker %d steps down: %s", (int)b->id, health_state_name(b->health.state));
                /* A dead broker is still registered, and must not take over. An isolated one may still
                 * respond. */
                if (ctl_is_active(c))
                        voice_ask_all(c, b->health.state == HEALTH_ISOLATED ? NULL : b);
        }
        for (size_t i = 0; i < b->n_hosted; i++)
                writer_mark(c, ctx_partition(&c->ctx, b->hosted[i].partition), WRITER_URGENT);
}

static bool sheds_leaders(const struct ctx_broker *b)
{
        return b->health.stepped_down || b->rank != RANK_NORMAL;
}

void health_revisit(struct controller *c)
{
        c->health.revisited_ms = loop_now_ms(c->loop);
        map_for_each (struct ctx_broker, b, c->ctx.brokers)
                for (size_t i = 0; sheds_leaders(b) && b->leaders_multi > 0 && i < b->n_hosted; i++) {
                        struct ctx_partition *p = ctx_partition(&c->ctx, b->hosted[i].partition);

                        if (p->leader == b->id && p->n_slots > 1)
                                writer_mark(c, p, WRITER_URGENT);
                }
}

static void take_turns(struct controller *c)
{
        struct reported *h = &c->health;
        int64_t now_ms = loop_now_ms(c->loop);

        h->turn_since_ms = h->candidacy == CANDIDACY_IN_TURNS ? h->turn_since_ms ?: now_ms : 0;
        if (h->turn_since_ms == 0 || now_ms - h->turn_since_ms < TURN_MS)
                return;
        h->has_had_turn = true;
        ctl_resign_soon(c, "no broker reaches all others, so the controller role alternates");
}

/* A successor can appear without an event for the partition: a follower catches up, a drain is undone, or
 * another candidate is found to be silent. */
void health_tick(struct controller *c)
{
        bool any = false;

        take_turns(c);
        map_for_each (struct ctx_broker, b, c->ctx.brokers) {
                any = any || sheds_leaders(b);
                /* Its replicas stay in the ISRs only while they copy. */
                if (ctx_broker_is_isolated(b))
                        roll_call_soon(c);
        }
        if (!any)
                return;
        voice_check(c);
        if (loop_now_ms(c->loop) - c->health.revisited_ms >= REVISIT_MS)
                health_revisit(c);
}

static void on_health(struct controller *c, struct ctl_call *call, bool active)
{
        struct health_call *q = container_of(call, struct health_call, call);

        (void)active;
        if (!loop_is_current(c->loop) || c->state == CTL_STOPPED) {
                free(q);
                return;
        }
        for (size_t i = 0; i < q->n; i++)
                confirm_links(&q->reports[i], q, c->health.last);
        free(c->health.last);
        c->health.last = q;
        c->health.candidacy = q->candidacy;
        /* Only on news: if no other broker takes the role, this one resumes it and keeps it (elector.c). */
        if (q->candidacy == CANDIDACY_YIELDS)
                ctl_resign(c, "this broker is unhealthy, or is cut off from another broker");
        map_for_each (struct ctx_broker, b, c->ctx.brokers)
                if (b->alive)
                        take_report(c, b);
        if (ctl_is_active(c))
                ctl_progress(c); /* a drain or a reassignment may have waited for a link */
}

void controller_on_health(struct controller *c, const struct health_member *members, size_t n,
                          enum candidacy candidacy)
{
        struct health_call *q = malloc(sizeof(*q) + n * sizeof(q->reports[0]));

        if (!q)
                return; /* the last reports stay in force until the next change */
        *q = (struct health_call){.candidacy = candidacy, .n = n};
        for (size_t i = 0; i < n; i++)
                q->reports[i] = (struct reported_health){
                        .id = members[i].id, .epoch = members[i].epoch, .report = members[i].report};
        ctl_post(c, &q->call, on_health);
}
