/* The controller's side of leader recovery; see the header. */
#include "controller/engine/recovery.h"

#include <stdio.h>
#include <string.h>

#include "base/slog.h"
#include "controller/engine/controller_internal.h"
#include "wire/leader_and_isr.h"

#define SERIES_MAX 100 /* bounds the metric's cardinality when a whole cluster waits */

struct recovery_metrics {
        struct metric waiting;
};

static void take_eligibility(struct ctx_partition *p, const struct znode_eligibility *e)
{
        p->unclean_epoch = e->unclean_epoch;
        p->has_uncopied = e->has_uncopied;
        for (uint16_t i = 0; i < p->n_slots; i++) {
                p->slots[i].eligible = false;
                p->slots[i].in_sync_epoch = 0;
        }
        for (size_t i = 0; i < e->n; i++) {
                struct ctx_slot *s = ctx_slot(p, e->replicas[i].id);

                if (!s)
                        continue;
                s->eligible = true;
                s->in_sync_epoch = e->replicas[i].broker_epoch;
        }
}

/* An ISR member that has restarted may have lost the end of its log. Other controllers record no broker
 * epochs, but they rewrite the state after each restart that they see, so a registration that is newer than
 * the state reveals one that they missed. */
void recovery_on_state_read(struct ctx_partition *p, const struct znode_state *state, int64_t mzxid)
{
        take_eligibility(p, &state->eligibility);
        for (uint16_t i = 0; i < p->n_slots; i++) {
                struct ctx_slot *s = &p->slots[i];

                if (!ctx_in_isr(p, s->broker_id))
                        continue;
                if (!s->broker->alive ||
                    (s->eligible ? s->broker->epoch != s->in_sync_epoch : s->broker->epoch > mzxid))
                        s->bounced = true;
                if (!s->bounced)
                        s->in_sync_epoch = s->broker->epoch;
        }
}

void recovery_on_state_written(struct ctx_partition *p, const struct election_result *result)
{
        take_eligibility(p, &result->eligibility);
        for (uint16_t i = 0; result->is_reset && i < p->n_slots; i++)
                p->slots[i].bounced = true;
        if (result->is_reset && p->leader_epoch >= p->reset_epoch)
                p->reset_epoch = 0;
        if (result->new_history && p->n_slots > 1)
                slog_warning("partition-recovered-unclean",
                             "elected the most complete replica; acknowledged records may be lost",
                             SL_STR("topic", p->topic->name), SL_INT("partition", p->number),
                             SL_INT("leader", p->leader), SL_STR("kind", election_kind_name(result->kind)));
}

bool recovery_needs_first_report(const struct ctx_partition *p, const struct ctx_slot *slot)
{
        return !p->has_state && p->may_have_logs && ctx_broker_reports(slot->broker) &&
               slot->report.integrity == LOG_UNREPORTED;
}

void recovery_on_state_missing(struct controller *c, struct ctx_partition *p)
{
        p->may_have_logs = true;
        sender_announce(c, p, -1);
}

void recovery_on_report(struct controller *c, struct ctx_partition *p, struct ctx_slot *slot,
                        const struct leader_and_isr_response_partition_error *response)
{
        const struct log_report *log = &response->log;

        /* Only written states are sent, so this replica has seen one that ZooKeeper no longer has. */
        if (response->next_leader_epoch > MAX(p->leader_epoch, 0) &&
            response->next_leader_epoch < ZNODE_MAX_EPOCH) {
                p->reset_epoch = MAX(p->reset_epoch, response->next_leader_epoch);
                writer_mark(c, p, WRITER_URGENT);
        }
        if (log->integrity <= LOG_UNREPORTED || log->integrity >= N_LOG_INTEGRITIES ||
            log->last_epoch >= ZNODE_MAX_EPOCH || !recovery_wants_reports(p) ||
            response->log_leader_epoch != recovery_request_epoch(p))
                return;
        if (log->is_missing && slot->eligible && slot->report.integrity == LOG_UNREPORTED)
                slog_warning("replica-log-missing",
                             "a broker has started without the log of an offline partition; if its volume is "
                             "not mounted, mount it and restart the broker",
                             SL_STR("topic", p->topic->name), SL_INT("partition", p->number),
                             SL_INT("broker", slot->broker_id));
        slot->report = *log;
        writer_mark(c, p, WRITER_URGENT);
}

void recovery_on_damage_report(struct controller *c, struct ctx_partition *p, struct ctx_slot *slot)
{
        if (slot->damaged == slot->damage_reported)
                return;
        slot->damaged = slot->damage_reported;
        if (slot->damaged)
                slog_warning("replica-damaged",
                             "a replica's log is damaged; it is not in sync until it is repaired",
                             SL_STR("topic", p->topic->name), SL_INT("partition", p->number),
                             SL_INT("broker", slot->broker_id));
        else
                slog_notice("replica-repaired", "a replica's log is no longer damaged",
                            SL_STR("topic", p->topic->name), SL_INT("partition", p->number),
                            SL_INT("broker", slot->broker_id));
        writer_mark(c, p, WRITER_URGENT);
}

static bool is_leaderless(const struct ctx_partition *p)
{
        return p->has_state && p->leader < 0 && !p->unreadable && !p->topic->deleting && !p->topic->forgotten;
}

int recovery_awaited(const struct controller *c, const struct ctx_partition *p,
                     int32_t ret[ZNODE_MAX_REPLICAS])
{
        struct election_replica replicas[ZNODE_MAX_REPLICAS];
        struct election_input in;
        struct recovery recovery;

        if (!is_leaderless(p))
                return 0;
        ctx_election_input(&c->ctx, p, p->topic->unclean, replicas, &in);
        recovery_decide(&in, &recovery);
        memcpy(ret, recovery.awaited, (size_t)recovery.n_awaited * sizeof(*ret));
        return recovery.n_awaited;
}

bool recovery_lacks_log(const struct ctx_partition *p, int32_t broker_id)
{
        for (const struct ctx_slot *s = p->slots; s < p->slots + p->n_slots; s++)
                if (s->broker_id == broker_id)
                        return s->report.integrity != LOG_UNREPORTED && s->report.is_missing;
        return false;
}

/* --- metrics --- */

static struct recovery_metrics *recovery_metrics_new(void)
{
        struct recovery_metrics *m = calloc(1, sizeof(*m));

        if (!m)
                return NULL;
        m->waiting = (struct metric){.type = METRIC_T_TABLE,
                                     .name = "stepdown_controller_partition_waiting",
                                     .help = "1 while an offline partition waits for a broker; "
                                             "stepdown unclean-election overrides the wait"};
        metrics_register(&m->waiting);
        return m;
}

static void print_wait(const struct metric *m, const struct ctx_partition *p, int32_t broker,
                       struct buf *rows, struct buf *summary)
{
        char row[128];

        (void)!buf_printf(rows, "%s{topic=\"%s\",partition=\"%d\",awaited_broker=\"%d\"} 1\n", m->name,
                          p->topic->name, (int)p->number, (int)broker);
        (void)snprintf(row, sizeof(row), "%s{awaited_broker=\"%d\"} 1\n", m->name, (int)broker);
        if (!strstr(buf_cstr(summary) ?: row, row))
                (void)!buf_append_str(summary, row);
}

void recovery_tick(struct controller *c)
{
        int32_t awaited[ZNODE_MAX_REPLICAS];
        struct buf rows = {0}, summary = {0};
        size_t n_series = 0;

        if (atomic_load(&c->offline_partitions) == 0) {
                recovery_forget(c);
                return;
        }
        if (!c->recovery)
                c->recovery = recovery_metrics_new();
        if (!c->recovery)
                return; /* retried at the next tick */
        for (size_t i = 0; i < c->ctx.n_indexes; i++) {
                struct ctx_partition *p = c->ctx.partitions[i];
                int n;

                if (!p || !is_leaderless(p))
                        continue;
                n = recovery_awaited(c, p, awaited);
                if (n == 0) /* the wait can end without an event for this partition: a cancelled drain */
                        writer_mark(c, p, WRITER_URGENT);
                for (int k = 0; k < n && n_series++ < SERIES_MAX; k++)
                        print_wait(&c->recovery->waiting, p, awaited[k], &rows, &summary);
        }
        metric_set_named_rows(&c->recovery->waiting, &rows, &summary);
}

void recovery_forget(struct controller *c)
{
        if (!c->recovery)
                return;
        metrics_unregister(&c->recovery->waiting);
        buf_done(&c->recovery->waiting.rows);
        buf_done(&c->recovery->waiting.summary);
        free(TAKE_PTR(c->recovery));
}
