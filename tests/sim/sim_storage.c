/* Clean shutdowns and data loss: the rules of log/log_manager_inventory.c around integrity_core. */
#include "sim.h"

/* At most min.insync.replicas - 1 replicas are without data that they once had. */
static bool may_lose(const struct sim *s, const struct sim_broker *b)
{
        return __builtin_popcount(s->losers | SIM_ID(b->id)) < s->min_isr;
}

static void note_loss(struct sim *s, struct sim_broker *b, const char *how)
{
        s->losers |= SIM_ID(b->id);
        s->disks_lost = true;
        s->unprotected = s->old_controller;
        s->losses++;
        b->lost_in_epoch = b->epoch;
        b->hw = MIN(b->hw, b->log.end);
        b->agreed = 0;
        sim_say(s, "B%d loses data (%s); its log ends at %lld", b->id, how, (long long)b->log.end);
}

static void lose_tail(struct sim *s, struct sim_broker *b)
{
        sim_log_truncate(&b->log, b->log.start + sim_random(s, (uint32_t)(b->log.end - b->log.start) + 1));
}

static void restore_backup(struct sim *s, struct sim_broker *b)
{
        const struct sim_backup *from = &b->backup;

        sim_log_restart(&b->log, from->log.start);
        for (int64_t i = from->log.start; i < from->log.end; i++)
                sim_log_append(&b->log, from->log.record_epochs[i], from->log.values[i]);
        b->hw = from->hw;
        if (sim_guarded(s, GUARD_HISTORY)) {
                b->history = from->history;
                b->continuity = from->continuity;
        }
}

void process_stop(struct sim *s, struct sim_broker *b)
{
        const struct sim_backup now = {b->log, b->hw, b->history, b->continuity};

        process_kill(s, b);
        session_close(s, b);
        sim_say(s, "B%d has closed its log cleanly", b->id);
        b->hw = now.hw;
        b->continuity = now.continuity;
        if (sim_one_in(s, 2))
                b->backup = now;
}

void storage_lose_power(struct sim *s, struct sim_broker *b)
{
        if (!b->up || !may_lose(s, b))
                return;
        process_kill(s, b);
        lose_tail(s, b);
        b->continuity.damaged = b->hw > b->log.end;
        note_loss(s, b, "power failure");
}

void storage_damage(struct sim *s, struct sim_broker *b)
{
        uint32_t kind = sim_random(s, 3);
        int64_t end = b->log.end;

        if (b->up || !may_lose(s, b))
                return;
        if (kind == 0 && b->backup.history.n > 0) {
                restore_backup(s, b);
                note_loss(s, b, "older copy restored");
                return;
        }
        if (kind == 1)
                lose_tail(s, b);
        else
                sim_log_restart(&b->log, 0);
        if (sim_guarded(s, GUARD_INVENTORY) && b->log.end < end)
                b->continuity = (struct log_continuity){.damaged = kind != 1 || b->continuity.epochs > 0};
        note_loss(s, b, kind == 1 ? "segment truncated" : "empty disk");
}

void cluster_stop(struct sim *s)
{
        bool crash = sim_one_in(s, 2);

        for (int i = 0; i < s->n; i++) {
                struct sim_broker *b = &s->brokers[i];

                if (!b->up)
                        continue;
                if (crash) {
                        process_kill(s, b);
                        session_close(s, b);
                } else {
                        process_stop(s, b);
                }
                if (sim_one_in(s, 3))
                        storage_damage(s, b);
                /* The controller may shrink the ISR between two stops. */
                for (uint32_t n = sim_random(s, 6); n > 0; n--)
                        controller_step(s, &s->controllers[s->active]);
        }
        controller_replace(s);
}

void storage_report(struct sim *s, const struct sim_broker *b, const struct message *order)
{
        const struct message response = {
                .kind = MSG_REPORT,
                .from = b->id,
                .to = order->from,
                .broker_epoch = b->epoch,
                .leader_epoch = b->leader_epoch,
                .report = {.integrity = (int8_t)log_integrity_since(&b->history, &b->continuity,
                                                                    order->in_sync_epoch),
                           .last_epoch = sim_log_last_epoch(&b->log, b->log.end),
                           .end_offset = b->log.end,
                           .high_watermark = b->hw}};

        sim_send(s, &response);
}
