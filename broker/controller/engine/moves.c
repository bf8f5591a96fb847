/* Holds planned leader changes back until the successor has the old leader's records (model/move_core.h).
 *
 * The writer passes every election through moves_admit(). A partition whose move has to wait stays in
 * `writer.waiting`, and is decided again after each report and by a timer. */
#include "controller/engine/moves.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/slog.h"
#include "controller/engine/roll_call.h"
#include "wire/leader_and_isr.h"

static bool is_planned(const struct ctx_broker *leader, enum election_kind kind)
{
        /* A hung leader cannot take part, and an isolated one only while the controller reaches it. */
        bool takes_part = ctx_broker_is_isolated(leader) ? leader->voice != VOICE_SILENT
                                                         : !ctx_broker_is_unresponsive(leader);

        return (kind == ELECTION_DRAIN || kind == ELECTION_REASSIGN || kind == ELECTION_PREFERRED ||
                kind == ELECTION_DEMOTED || kind == ELECTION_SICK) &&
               leader->sender && takes_part;
}

bool moves_is_planned(const struct controller *c, const struct ctx_partition *p, enum election_kind kind)
{
        const struct ctx_broker *leader = ctx_broker(&c->ctx, p->leader);

        return leader && is_planned(leader, kind);
}

/* The successor counts as leader already, or the next partitions would all choose the same broker. */
static void count(struct controller *c, const struct move *m, int32_t by)
{
        struct ctx_broker *b = m->state == MOVE_NONE ? NULL : ctx_broker(&c->ctx, m->successor);

        if (b)
                b->planned += by;
}

static void end(struct controller *c, struct ctx_partition *p)
{
        count(c, &p->move, -1);
        p->move = (struct move){0};
        for (uint16_t i = 0; i < p->n_slots; i++)
                p->slots[i].slow = false;
}

static void tell_leader(struct controller *c, struct ctx_partition *p)
{
        const struct ctx_broker *leader = ctx_broker(&c->ctx, p->leader);

        if (leader)
                sender_push_lai(leader->sender, p);
        c->writer.polled++;
}

void moves_cancel(struct controller *c, struct ctx_partition *p)
{
        if (p->move.state == MOVE_NONE)
                return;
        end(c, p);
        tell_leader(c, p);
}

static bool is_unverified(struct ctx_partition *p, int32_t broker_id)
{
        const struct ctx_slot *slot = ctx_slot(p, broker_id);

        return slot && slot->unverified;
}

static void report_unverified(struct controller *c, const struct ctx_partition *p)
{
        int64_t suppressed;

        if (slog_gate_pass(&c->writer.slow_gate, loop_now_ms(c->loop), &suppressed))
                slog_notice("leader-transfer-unverified",
                            "a leader change is waiting for the successor to verify its log after a crash",
                            SL_STR("topic", p->topic->name), SL_INT("partition", p->number),
                            SL_INT("to", p->move.successor), SL_INT("suppressed", suppressed));
}

/* A forced move is written only once its count is stored, or the next controller would report a clean drain.
 */
static enum move_action force_once_counted(struct controller *c, struct ctx_partition *p)
{
        if (!p->move.counted)
                c->events->move_forced(c, p->leader, p->move.missing);
        p->move.counted = true;
        return c->events->forced_moves_stored(c) ? MOVE_FORCE : MOVE_POLL;
}

enum move_action moves_admit(struct controller *c, struct ctx_partition *p, const struct election_result *to)
{
        struct ctx_broker *leader = ctx_broker(&c->ctx, p->leader);
        struct ctx_broker *successor = ctx_broker(&c->ctx, to->leader);
        struct move_facts f = {
                .successor = to->leader, .leader_epoch = p->leader_epoch, .now_ms = loop_now_ms(c->loop)};
        bool was_held = p->move.state == MOVE_HELD;
        enum move_action action;

        if (!moves_is_planned(c, p, to->kind)) {
                if (p->leader >= 0 && to->leader != p->leader && p->n_slots > 1)
                        shutdown_note_failed_leader(&c->shutdown);
                /* The drain that wanted the move would otherwise report a clean transfer. */
                if (to->leader >= 0 && to->leader != p->leader &&
                    move_is_cut_short(&p->move, to->leader, leader && leader->drain))
                        return MOVE_FORCE;
                moves_cancel(c, p);
                return MOVE_WRITE;
        }
        f.supported = ctx_broker_reports(leader);
        f.sick = to->kind == ELECTION_SICK;
        f.unverified = is_unverified(p, to->leader) && !is_unverified(p, p->leader);
        f.cut_off = successor && broker_has_broken_link(successor, p->leader);
        f.unheard = successor && !voice_confirm(c, successor);
        if (leader->drain)
                c->events->drain_limits(c, leader, &f);
        count(c, &p->move, -1);
        action = move_decide(&p->move, &f);
        count(c, &p->move, +1);
        if (action == MOVE_FORCE && leader->drain && f.supported)
                action = force_once_counted(c, p);
        if (p->move.state == MOVE_HELD && !was_held && f.unverified)
                report_unverified(c, p);
        if (action == MOVE_POLL)
                tell_leader(c, p);
        writer_wake_when_due(c, p);
        return action;
}

static void note_slow(struct controller *c, struct ctx_partition *p)
{
        struct ctx_slot *slot = ctx_slot(p, p->move.successor);
        int64_t suppressed;

        if (!slot || slot->slow)
                return;
        slot->slow = true;
        /* It may have begun to lag after the last roll call, and another follower may be complete. */
        roll_call_soon(c);
        ctl_log_change(c, "Leadership of partition [%s,%d] waits for broker %d: records missing:%" PRId64,
                       p->topic->name, (int)p->number, (int)slot->broker_id, p->move.missing);
        if (slog_gate_pass(&c->writer.slow_gate, loop_now_ms(c->loop), &suppressed))
                slog_notice("leader-transfer-waiting",
                            "a leader change is waiting for the successor to catch up",
                            SL_STR("topic", p->topic->name), SL_INT("partition", p->number),
                            SL_INT("from", p->leader), SL_INT("to", slot->broker_id),
                            SL_INT("records", p->move.missing), SL_INT("suppressed", suppressed));
}

void moves_on_report(struct controller *c, struct ctx_partition *p, int32_t from,
                     const struct leader_and_isr_response_partition_error *e)
{
        int64_t now_ms = loop_now_ms(c->loop);

        if (from != p->leader ||
            !move_on_report(&p->move, e->transfer.successor, e->log_leader_epoch,
                            e->transfer.state == TRANSFER_REPORT_READY, e->transfer.missing, now_ms))
                return;
        if (p->move.state == MOVE_READY) { /* the leader rejects acks=1 from now on */
                writer_mark(c, p, WRITER_URGENT);
                return;
        }
        if (move_is_slow(&p->move, now_ms))
                note_slow(c, p);
        writer_wake_when_due(c, p);
}

static void report_forced(struct controller *c, const struct ctx_partition *p, int32_t old_leader)
{
        char records[24] = "unknown";
        int64_t suppressed;

        if (p->move.missing != MOVE_UNKNOWN) {
                (void)snprintf(records, sizeof(records), "%" PRId64, p->move.missing);
                metric_add(&controller_metric_records_at_risk, p->move.missing);
        }
        metric_add(&controller_metric_forced_moves, 1);
        ctl_log_change(c, "Forced leadership of partition [%s,%d] from broker %d to %d: records at risk:%s",
                       p->topic->name, (int)p->number, (int)old_leader, (int)p->leader, records);
        if (slog_gate_pass(&c->writer.forced_gate, loop_now_ms(c->loop), &suppressed))
                slog_warning("leader-transfer-forced",
                             "moved leadership without proof that the successor had caught up; records "
                             "written with acks=0 or acks=1 may be lost",
                             SL_STR("topic", p->topic->name), SL_INT("partition", p->number),
                             SL_INT("from", old_leader), SL_INT("to", p->leader),
                             SL_STR("records_at_risk", records), SL_INT("suppressed", suppressed));
        if (!p->move.counted)
                c->events->move_forced(c, old_leader, p->move.missing);
}

void moves_on_written(struct controller *c, struct ctx_partition *p, const struct writer_plan *pl)
{
        if (p->leader == pl->old_leader)
                return;
        if (pl->forced)
                report_forced(c, p, pl->old_leader);
        end(c, p);
}
