/* Drains (D1): what each still needs is judged from the state of the moment, by drain_core.c, as often as
 * something has changed, and no more than a fifth of the thread's time.
 *
 * Leaders first: every leadership that can move is marked for the writer, which hands them over in bounded
 * multis (D6, R18). Then what the broker follows: StopReplica in portions, and only when it is acknowledged
 * (R11, D7), or the broker has taken too long, its ISR membership is marked for removal; in portions, because
 * between the two an acks=all producer waits for a follower that no longer fetches. A partition still led is
 * left alone (R20). */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/slog.h"
#include "controller/drain/drains.h"
#include "controller/drain/drain_evidence.h"
#include "controller/drain/drain_history.h"
#include "controller/drain/drain_internal.h"
#include "wire/error.h"
#include "wire/internal_topics.h"

#define MAX_STOPPING 500  /* replicas stopped, or being stopped, that are still in an ISR */
#define STEP_SHARE   4    /* pause this many times as long as the last step took */
#define TELL_MS      5000 /* how long the end of a drain waits for brokers to acknowledge the last moves */

static void drain_step(struct controller *c, struct drain *d);

static void for_each_drain(struct controller *c, void (*fn)(struct controller *c, struct drain *d))
{
        size_t cursor = 0;
        void *v;

        while (map_next(c->ctx.brokers, &cursor, NULL, NULL, &v)) {
                struct ctx_broker *b = v;

                if (b->drain)
                        fn(c, b->drain);
        }
}

void drain_publish_gauges(struct controller *c)
{
        int64_t remaining = 0, n = 0;
        size_t cursor = 0;
        void *v;

        while (map_next(c->ctx.brokers, &cursor, NULL, NULL, &v)) {
                const struct ctx_broker *b = v;

                n += b->drain != NULL;
                remaining += b->drain ? b->leaders_multi : 0;
        }
        atomic_store(&c->n_drains, n);
        atomic_store(&c->drain_remaining, remaining);
}

void drain_run(struct controller *c)
{
        int64_t began = clock_mono_us();

        voice_check(c);
        for_each_drain(c, drain_step);
        drain_publish_gauges(c);
        sender_kick_all(c);
        c->drains->drain_step_at_us = clock_mono_us();
        c->drains->drain_step_us = c->drains->drain_step_at_us - began;
}

static int on_drain_timer(struct loop *l, void *userdata)
{
        struct controller *c = userdata;

        (void)l;
        if (ctl_is_active(c))
                drain_run(c);
        return 0;
}

int drain_init(struct controller *c)
{
        int r = loop_add_timer(c->loop, on_drain_timer, c, &c->drains->drain_timer);

        return r < 0 ? r : loop_add_timer(c->loop, on_drain_timer, c, &c->drains->stall_timer);
}

void drain_schedule(struct controller *c)
{
        int64_t wait_us =
                c->drains->drain_step_at_us + STEP_SHARE * c->drains->drain_step_us - clock_mono_us();

        if (loop_timer_armed(c->drains->drain_timer) || atomic_load(&c->n_drains) == 0)
                return;
        loop_timer_arm(c->drains->drain_timer, wait_us > 0 ? wait_us / 1000 + 1 : 0, 0);
}

/* --- one step --- */

bool drain_isr_suffices(const struct ctx_partition *p)
{
        for (const struct ctx_slot *s = p->slots; s < p->slots + p->n_slots; s++)
                if (s->behind || s->has_waited || s->broker->voice == VOICE_SILENT ||
                    health_is_sick(s->broker->health.state))
                        return false;
        return p->n_isr >= ctx_wanted_isr(p);
}

bool drain_quiet(const struct controller *c, const struct ctx_broker *b, size_t i)
{
        const struct ctx_partition *p = ctx_partition(&c->ctx, b->hosted[i].partition);

        return p->leader != b->id && p->slots[b->hosted[i].slot].stopped && !ctx_in_isr(p, b->id) &&
               !p->in_flight && !p->slots[b->hosted[i].slot].stopping && drain_isr_suffices(p);
}

void drain_view(const struct controller *c, const struct ctx_broker *b, size_t i, bool zk_available,
                struct election_replica *replicas, struct drain_partition *ret)
{
        const struct ctx_partition *p = ctx_partition(&c->ctx, b->hosted[i].partition);
        const struct ctx_slot *s = &p->slots[b->hosted[i].slot];

        *ret = (struct drain_partition){
                .broker_id = b->id,
                .factor = p->n_slots,
                .min_isr = ctx_wanted_isr(p),
                .busy = writer_busy_with(c, p) || p->move.state != MOVE_NONE,
                .successor_is_cut_off = p->move.cut_off,
                .successor_lags = p->move.state != MOVE_NONE &&
                                  (p->move.missing > 0 || move_is_slow(&p->move, loop_now_ms(c->loop))),
                .leader_silent = p->move.state == MOVE_POLLING && b->voice == VOICE_SILENT,
                .write_failed = p->write_failed,
                .zk_available = zk_available,
                .deleting = p->topic->deleting,
                .reassigning = p->reassigning,
                .stop_sent = s->stop_sent,
                .stopped = s->stopped,
        };
        ctx_election_input(&c->ctx, p, false, replicas, &ret->state);
}

/* The broker has answered nothing for too long: its replicas count as stopped, or its partitions would wait
 * for a dead follower as long as it does (R11, with the timeout that R19 demands). */
static void give_up_on_stop(struct controller *c, struct drain *d)
{
        size_t n = 0;

        for (size_t i = 0; i < d->b->n_hosted; i++) {
                struct ctx_partition *p = ctx_partition(&c->ctx, d->b->hosted[i].partition);
                struct ctx_slot *s = &p->slots[d->b->hosted[i].slot];

                if (!s->stop_sent || s->stopped)
                        continue;
                s->stopped = true;
                n++;
        }
        d->stop_gave_up = true;
        if (n)
                slog_warning("stop-replica-timeout",
                             "a draining broker has not acknowledged StopReplica; removing it from the ISRs "
                             "anyway",
                             SL_INT("broker", d->b->id), SL_INT("replicas", n));
}

static void set_stopping(struct drain *d, struct ctx_slot *s, bool on)
{
        d->stopping += (int)on - (int)s->stopping;
        s->stopping = on;
}

static void push_stop(struct controller *c, struct drain *d, struct ctx_partition *p, struct ctx_slot *s)
{
        if (d->stop_since_ms == 0)
                d->stop_since_ms = loop_now_ms(c->loop);
        s->stop_sent = true;
        s->stopped = d->stop_gave_up;
        set_stopping(d, s, true);
        sender_push_stop(d->b->sender, p);
}

/* D2, D4: its fetchers start again with a LeaderAndIsr of a new epoch. The one in which they were stopped
 * would not do: a StopReplica of that epoch may still be on its way over a connection given up meanwhile, and
 * would stop them again unseen; and Kafka ignores an epoch it knows. */
void drain_follow_again(struct controller *c, struct ctx_broker *b, size_t i)
{
        struct ctx_partition *p = ctx_partition(&c->ctx, b->hosted[i].partition);
        struct ctx_slot *s = &p->slots[b->hosted[i].slot];

        if (p->has_state && p->leader >= 0 && p->leader != b->id)
                p->renew = true;
        sender_cancel_stop(c, b->sender, p);
        if (b->drain)
                set_stopping(b->drain, s, false);
        s->stop_sent = s->stopped = false;
        writer_mark(c, p, WRITER_NORMAL);
}

/* D4, before it is asked to stop: it would have to begin again at once. */
static bool is_needed(const struct controller *c, const struct ctx_broker *b, size_t i)
{
        const struct ctx_partition *p = ctx_partition(&c->ctx, b->hosted[i].partition);
        struct election_replica replicas[ZNODE_MAX_REPLICAS];
        struct drain_partition view;
        struct drain_verdict v;

        if (ctx_wanted_isr(p) <= 1)
                return false;
        drain_view(c, b, i, true, replicas, &view);
        drain_partition_judge(&view, &v);
        return v.need != DRAIN_NEED_STOP;
}

/* Ask more followers to stop, as far as there is room for them; goes on where it left off. */
static void feed(struct controller *c, struct drain *d)
{
        struct ctx_broker *b = d->b;

        if (d->leaders_move || !ctl_lease(c))
                return;
        for (; d->stop_cursor < b->n_hosted && d->stopping < MAX_STOPPING; d->stop_cursor++) {
                struct ctx_partition *p = ctx_partition(&c->ctx, b->hosted[d->stop_cursor].partition);
                struct ctx_slot *s = &p->slots[b->hosted[d->stop_cursor].slot];

                if (p->has_state && !p->unreadable && !p->topic->deleting && p->leader != b->id &&
                    !s->stop_sent && /* R20 */
                    !is_needed(c, b, d->stop_cursor))
                        push_stop(c, d, p, s);
        }
        sender_kick(b->sender);
}

void drain_feed(struct controller *c)
{
        if (atomic_load(&c->n_drains) > 0)
                for_each_drain(c, feed);
}

/* R23: said once a partition and drain, when nothing else is going to change it. */
static void warn_not_removed(struct ctx_partition *p, struct drain_partition *view)
{
        const char *why = drain_not_removed_because(view);

        if (!why || p->warned)
                return;
        p->warned = true;
        slog_warning("replica-not-removed", "a draining replica stays in the ISR",
                     SL_STR("topic", p->topic->name), SL_INT("partition", p->number),
                     SL_INT("broker", view->broker_id), SL_STR("condition", why));
}

struct step {
        struct drain_totals totals;
        int32_t stopping, moving_leaders;
        bool stops_wanted, stop_pending, zk_available;
};

static void step_partition(struct controller *c, struct drain *d, size_t i, struct step *st)
{
        struct election_replica replicas[ZNODE_MAX_REPLICAS];
        struct ctx_partition *p = ctx_partition(&c->ctx, d->b->hosted[i].partition);
        struct ctx_slot *s = &p->slots[d->b->hosted[i].slot];
        struct drain_partition view;
        struct drain_verdict v;

        drain_view(c, d->b, i, st->zk_available, replicas, &view);
        drain_partition_judge(&view, &v);
        st->totals.leaders += v.leads;
        st->totals.single += v.single;
        st->totals.in_isr += v.in_isr;
        st->totals.needed += v.needed;
        st->moving_leaders += v.leads && !v.stuck;
        s->stopping = s->stopping && !p->topic->deleting;
        if (!p->topic->deleting) {
                st->stop_pending = st->stop_pending || (s->stop_sent && !s->stopped);
                s->stopping = s->stop_sent && !v.stuck && (!s->stopped || v.in_isr);
                st->stopping += s->stopping;
        }
        if (v.stuck) {
                warn_not_removed(p, &view);
                return;
        }
        if (v.need == DRAIN_NEED_NOTHING)
                return;
        st->totals.moving++;
        if (v.need == DRAIN_NEED_STOP)
                st->stops_wanted = true;
        else if (v.need == DRAIN_NEED_FOLLOW)
                drain_follow_again(c, d->b, i);
        else if (v.need != DRAIN_NEED_WAIT && !p->write_failed)
                writer_mark(c, p, WRITER_NORMAL);
}

/* Have all others been told of the last moves? */
static bool all_told(struct controller *c, struct drain *d)
{
        size_t cursor = 0;
        bool told = true;
        void *v;

        while (map_next(c->ctx.brokers, &cursor, NULL, NULL, &v)) {
                const struct ctx_broker *b = v;

                if (b != d->b && b->sender && !ctx_broker_is_unresponsive(b))
                        told = told && sender_told(b->sender);
        }
        if (told)
                return true;
        if (d->telling_since_ms == 0)
                d->telling_since_ms = loop_now_ms(c->loop);
        return loop_now_ms(c->loop) - d->telling_since_ms > TELL_MS;
}

/* Whether what the broker may have coordinated in @topic is served again. An empty UpdateMetadata asks a
 * loading broker for news. */
static bool topic_is_served(struct controller *c, struct drain *d, const char *topic)
{
        const struct ctx_topic *t = ctx_topic(&c->ctx, topic);
        bool serve = true;

        for (int32_t i = 0; t && d->state != DRAIN_DRAINED && i < t->n_partitions; i++) {
                struct ctx_partition *p = t->partitions[i];
                const struct ctx_broker *leader =
                        p && ctx_slot(p, d->b->id) ? ctx_broker(&c->ctx, p->leader) : NULL;

                if (!leader || leader == d->b || !leader->sender ||
                    !sender_coordinators_loading(leader->sender))
                        continue;
                serve = false;
                sender_ping(leader->sender);
        }
        return serve;
}

static bool coordinators_serve(struct controller *c, struct drain *d)
{
        return topic_is_served(c, d, OFFSETS_TOPIC) && topic_is_served(c, d, TRANSACTIONS_TOPIC);
}

static void set_state(struct controller *c, struct drain *d, enum drain_state to, const struct step *st)
{
        enum drain_state from = d->state;

        if (from == to)
                return;
        d->state = to;
        /* A follower that has just joined an ISR may be what completes the drain, and no roll call has seen
         * it. */
        if (to == DRAIN_DRAINED)
                d->roll_call = 0;
        d->updated_ms = clock_real_ms();
        drain_history_changed(c, d, (int)from);
        ctl_log_change(c, "Drain %s of broker %d is %s: leaders:%d isr:%d single:%d", d->id, (int)d->b->id,
                       drain_state_name(to), (int)st->totals.leaders, (int)st->totals.in_isr,
                       (int)st->totals.single);
        slog_notice(to == DRAIN_DRAINED      ? "drain-complete"
                    : to == DRAIN_INCOMPLETE ? "drain-incomplete"
                                             : "drain-resumed",
                    to == DRAIN_DRAINED      ? "a broker is drained"
                    : to == DRAIN_INCOMPLETE ? "a drain is blocked"
                                             : "a drain is progressing",
                    SL_INT("broker", d->b->id), SL_STR("drain_id", d->id), SL_INT("moved", d->moved),
                    SL_INT("leaders_remaining", st->totals.leaders),
                    SL_INT("isr_remaining", st->totals.in_isr), SL_INT("isr_needed", st->totals.needed),
                    SL_INT("single_replica", st->totals.single));
}

static void drain_step(struct controller *c, struct drain *d)
{
        struct step st = {.zk_available = zk_lease_valid(c->zk)};

        if (d->state == DRAIN_DRAINING && !drain_scan_is_due(&d->pace, loop_now_ms(c->loop))) {
                feed(c, d);
                drain_answer_shutdowns(c, d, false);
                loop_timer_arm(c->drains->stall_timer, DRAIN_STALL_MS, 0);
                return;
        }

        for (size_t i = 0; i < d->b->n_hosted; i++)
                if (!drain_quiet(c, d->b, i))
                        step_partition(c, d, i, &st);
        d->stopping = st.stopping; /* counted anew: topics may have been deleted meanwhile */
        if (!st.stop_pending)
                d->stop_since_ms = 0;
        else if (loop_now_ms(c->loop) - d->stop_since_ms > c->o.stop_replica_timeout_ms)
                give_up_on_stop(c, d);
        d->leaders_move = st.moving_leaders > 0;
        d->pace = (struct drain_pace){.pending = d->leaders_move ? st.moving_leaders : st.totals.moving,
                                      .written_ms = loop_now_ms(c->loop)};
        d->needed = st.totals.needed;
        if (st.stops_wanted && d->stop_cursor >= d->b->n_hosted)
                d->stop_cursor = 0; /* some were passed by, or have to be asked again */
        feed(c, d);
        st.totals.told = st.totals.moving > 0 || (all_told(c, d) && coordinators_serve(c, d));
        if (st.totals.moving > 0)
                d->telling_since_ms = 0;
        /* Drained is drained: writes of other things that its partitions are in do not undo it. */
        if (d->state != DRAIN_DRAINED || st.totals.leaders > 0 || st.totals.in_isr > 0 ||
            st.totals.needed > 0)
                set_state(c, d, drain_state_of(&st.totals), &st);
        drain_answer_shutdowns(c, d, drain_evidence_permits_exit(c, d));
}

/* --- what happens meanwhile --- */

void drain_on_moved(struct controller *c, int32_t old_leader)
{
        struct ctx_broker *b = ctx_broker(&c->ctx, old_leader);

        metric_add(&controller_metric_drain_moves, 1);
        if (!b || !b->drain)
                return;
        b->drain->moved++;
        b->drain->updated_ms = clock_real_ms();
}

void drain_fill_limits(struct controller *c, const struct ctx_broker *b, struct move_facts *f)
{
        const struct drain *d = b->drain;

        f->overruled = d->overruled;
        f->at_limit = d->terms.at_limit;
        f->signalled = !list_empty(&d->shutdowns);
        if (d->terms.deadline_ms > 0)
                f->deadline_ms =
                        MAX(loop_now_ms(c->loop) + d->terms.deadline_ms - clock_real_ms(), INT64_C(1));
}

static void note_progress(const struct controller *c, const struct ctx_slot *s)
{
        if (!s->broker || !s->broker->drain)
                return;
        s->broker->drain->pace.written++;
        s->broker->drain->pace.written_ms = loop_now_ms(c->loop);
}

void drain_on_stopped(struct controller *c, struct ctx_partition *p, struct ctx_slot *s, int16_t error)
{
        struct drain *d = s->broker->drain;

        note_progress(c, s);
        if (!d || !s->stop_sent)
                return;                          /* undone in the meantime */
        d->stop_since_ms = loop_now_ms(c->loop); /* it answers */
        if (error == KAFKA_FENCED_LEADER_EPOCH) {
                s->stop_sent =
                        false; /* it knows a later epoch than this request had; asked again with ours */
                return;
        }
        s->stopped = true;
        if (p->has_state && p->leader != s->broker_id && p->n_isr > 1 && ctx_in_isr(p, s->broker_id))
                writer_mark(c, p, WRITER_NORMAL);
        else
                set_stopping(d, s, false);
}

void drain_on_written(struct controller *c, struct ctx_partition *p)
{
        for (uint16_t i = 0; i < p->n_slots; i++) {
                struct ctx_slot *s = &p->slots[i];

                note_progress(c, s);
                /* No other replica could lead, and a queued StopReplica would stop this one too. */
                if (s->stop_sent && s->broker->drain && p->leader == s->broker_id)
                        drain_follow_again(c, s->broker, s->hosted_at);
                if (s->stopping && s->stopped && s->broker->drain && !ctx_in_isr(p, s->broker_id))
                        set_stopping(s->broker->drain, s, false);
        }
}
