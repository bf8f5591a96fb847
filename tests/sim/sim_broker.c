/* A replica, above all as leader: the rules of replica/partition.c, partition_isr.c and replica_control.c
 * around leader_core. */
#include <assert.h>

#include "sim.h"
#include "wire/error.h"

static const int32_t everybody[SIM_BROKERS] = {0, 1, 2, 3, 4};

void broker_idle(struct sim_broker *b)
{
        b->role = SIM_IDLE;
        b->alter_wanted = false;
        leader_done(&b->leader);
}

/* --- acknowledgements --- */

/* partition_ack_state(); who is not answered here waits for its time-out. */
static void complete(struct sim *s, struct sim_broker *b)
{
        for (int i = 0; i < SIM_WAITING; i++) {
                struct sim_produce *p = &b->waiting[i];

                if (!p->open || !broker_serves(s, b))
                        continue;
                if (b->term != p->term && sim_guarded(s, GUARD_TERM)) {
                        p->open = false; /* R73: an error */
                        continue;
                }
                if (b->hw < p->required)
                        continue;
                p->open = false;
                if (leader_maximal_isr_size(&b->leader) >= leader_effective_min_isr(&b->leader))
                        check_acked(s, p);
        }
}

static void note_proposal(struct sim *s, struct sim_broker *b)
{
        struct leader *l = &b->leader;

        b->alter_wanted = true;
        b->proposed_isr = 0;
        for (int32_t i = 0; i < l->n_replicas; i++) {
                struct leader_replica *r = &l->replicas[i];

                if (r->in_proposal)
                        b->proposed_isr |= SIM_ID(r->id);
                if (!sim_guarded(s, GUARD_ISR_FIRST))
                        r->in_isr = r->in_isr && r->in_proposal;
                if (!sim_guarded(s, GUARD_PROPOSED_COUNT))
                        r->in_proposal = false;
        }
}

void broker_take_effects(struct sim *s, struct sim_broker *b, const struct leader_effects *e)
{
        b->hw = b->leader.hw;
        b->alter_wanted = b->alter_wanted || e->retry;
        if (e->propose)
                note_proposal(s, b);
        if (e->hw_moved) {
                check_commits(s, b);
                complete(s, b);
        }
}

/* --- orders of the controller --- */

static bool epochs_fit(struct sim *s, struct sim_broker *b, const struct message *m)
{
        if (m->broker_epoch < b->epoch && sim_guarded(s, GUARD_BROKER_EPOCH))
                return false;
        if (m->controller_epoch < b->controller_epoch && sim_guarded(s, GUARD_CONTROLLER_EPOCH))
                return false;
        b->controller_epoch = m->controller_epoch;
        check_obeys(s, b, m);
        return true;
}

static void begin_leading(struct sim *s, struct sim_broker *b, const struct message *m)
{
        int32_t isr[SIM_BROKERS], n_isr = 0;
        struct leader_effects e;
        struct leader_start start = {
                .self = b->id,
                .epoch = m->leader_epoch,
                .partition_epoch = m->partition_epoch,
                .min_isr = sim_guarded(s, GUARD_MIN_ISR) ? s->min_isr : 1,
                .replicas = everybody,
                .isr = isr,
                .n_replicas = s->n,
                .lag_max_ms = SIM_LAG_MS,
                .confirmation_ms = s->serves_unleased ? SIM_SESSION_MS * 2 / 3 : 0,
                .leo = b->log.end,
                .hw = b->hw,
                .now_ms = broker_now(s, b),
                .was_leader = b->role == SIM_LEADS,
                .may_commit = broker_lease(s, b),
        };
        int r;

        for (int i = 0; i < s->n; i++)
                if (m->isr & SIM_ID(i))
                        isr[n_isr++] = i;
        start.n_isr = n_isr;
        if (m->leader_epoch > epoch_cache_latest(&b->log.epochs)) {
                r = epoch_cache_assign(&b->log.epochs, m->leader_epoch, b->log.end);
                assert(r >= 0);
        }
        r = leader_begin(&b->leader, &start, &e);
        assert(r == 0);
        (void)r;
        if (!sim_guarded(s, GUARD_EPOCH_START))
                b->leader.epoch_start_offset = 0;
        b->term += b->role != SIM_LEADS;
        b->role = SIM_LEADS;
        b->alter_wanted = false;
        check_begins_leading(s, b);
        broker_take_effects(s, b, &e);
}

/* partition.c accept(): is it news? */
static bool accept(const struct sim *s, const struct sim_broker *b, const struct message *m)
{
        if (m->leader_epoch != b->leader_epoch)
                return m->leader_epoch > b->leader_epoch;
        if (m->partition_epoch < b->partition_epoch && sim_guarded(s, GUARD_PARTITION_EPOCH))
                return false;
        return b->role == SIM_IDLE || (m->leader == b->leader_id && m->partition_epoch != b->partition_epoch);
}

static void take_role(struct sim *s, struct sim_broker *b, const struct message *m)
{
        sim_say(s, "B%d hears of epoch %d: leader B%d, ISR %x, version %d", b->id, m->leader_epoch, m->leader,
                m->isr, m->partition_epoch);
        b->leader_id = m->leader;
        b->leader_epoch = m->leader_epoch;
        b->partition_epoch = m->partition_epoch;
        if (m->leader == b->id) {
                begin_leading(s, b, m);
                return;
        }
        broker_idle(b);
        b->role = SIM_FOLLOWS;
        if (!sim_guarded(s, GUARD_EPOCH_CUT))
                sim_log_truncate(&b->log, b->hw);
}

void broker_on_order(struct sim *s, struct sim_broker *b, const struct message *m)
{
        if (!epochs_fit(s, b, m))
                return;
        if (accept(s, b, m))
                take_role(s, b, m);
        if (m->leader < 0 && m->leader_epoch == b->leader_epoch && !s->old_controller)
                storage_report(s, b, m);
}

void broker_on_stop(struct sim *s, struct sim_broker *b, const struct message *m)
{
        struct message answer = {.kind = MSG_STOPPED, .from = b->id, .to = m->from, .broker_epoch = b->epoch};

        if (!epochs_fit(s, b, m) || m->leader_epoch < b->leader_epoch)
                return;
        broker_idle(b);
        if (b->leader_epoch >= 0 && m->leader_epoch > b->leader_epoch) {
                b->leader_epoch = m->leader_epoch;
                b->leader_id = b->partition_epoch = -1;
        }
        sim_send(s, &answer);
}

/* --- what a leader does --- */

static struct sim_produce *free_place(struct sim_broker *b)
{
        for (int i = 0; i < SIM_WAITING; i++)
                if (!b->waiting[i].open)
                        return &b->waiting[i];
        return NULL;
}

void broker_produce(struct sim *s, struct sim_broker *b)
{
        bool lease = broker_lease(s, b), replicates = !lease && sim_guarded(s, GUARD_REPLICATED_ACK);
        struct sim_produce *p = sim_one_in(s, 4) && !replicates ? NULL : free_place(b); /* NULL: acks=1 */
        struct leader_effects e;

        if (b->role != SIM_LEADS || !broker_serves(s, b) || b->log.end == SIM_RECORDS || (replicates && !p))
                return;
        if (p && leader_isr_size(&b->leader) < leader_effective_min_isr(&b->leader))
                return; /* I11: nothing is appended */
        if (replicates)
                check_confirmed(s, b);
        else
                check_serves(s, b);
        sim_log_append(&b->log, b->leader_epoch, ++s->produced);
        sim_say(s, "B%d appends %u at %lld, epoch %d", b->id, s->produced, (long long)b->log.end - 1,
                b->leader_epoch);
        if (p)
                *p = (struct sim_produce){
                        .open = true, .term = b->term, .value = s->produced, .required = b->log.end};
        b->leader.may_commit = lease;
        leader_on_append(&b->leader, b->log.end, broker_now(s, b), &e);
        broker_take_effects(s, b, &e);
}

/* DeleteRecords, or retention: what is committed may go. */
void broker_delete(struct sim *s, struct sim_broker *b)
{
        if (b->role != SIM_LEADS || !broker_lease(s, b) || !s->deletes)
                return;
        sim_log_advance_start(&b->log, sim_random(s, (uint32_t)b->hw + 1));
        s->deleted = MAX(s->deleted, b->log.start);
        sim_say(s, "B%d deletes up to %lld", b->id, (long long)b->log.start);
}

void broker_tick(struct sim *s, struct sim_broker *b)
{
        struct leader_effects e;

        if (b->role != SIM_LEADS)
                return;
        b->leader.may_commit = broker_lease(s, b);
        leader_on_tick(&b->leader, broker_now(s, b), &e);
        broker_take_effects(s, b, &e);
}

/* --- the ISR --- */

/* As ZooKeeper names it: perhaps not yet the newest, but never again one before. */
static int find_controller(struct sim *s, struct sim_broker *b)
{
        if (s->controllers[!s->active].epoch != b->asks || !sim_one_in(s, 4))
                b->asks = s->controllers[s->active].epoch;
        return SIM_BROKERS + (s->controllers[s->active].epoch == b->asks ? s->active : !s->active);
}

/* Sent, or sent again when there was no answer: what comes to the earlier call then is not heard. */
void broker_propose(struct sim *s, struct sim_broker *b)
{
        struct leader *l = &b->leader;
        struct message m = {.kind = MSG_ALTER,
                            .from = b->id,
                            .to = find_controller(s, b),
                            .call = ++s->calls,
                            .broker_epoch = b->epoch,
                            .leader_epoch = l->epoch,
                            .partition_epoch = l->partition_epoch,
                            .isr = b->proposed_isr,
                            .proposal = l->proposal};

        if (b->role != SIM_LEADS || l->isr_state != ISR_PROPOSED || !b->registered)
                return;
        for (int i = 0; i < s->n; i++) {
                const struct leader_replica *r = leader_find_replica(l, i);

                m.isr_epochs[i] = i == b->id                            ? b->epoch
                                  : sim_guarded(s, GUARD_SAME_PROPOSAL) ? r->proposed_epoch
                                                                        : r->broker_epoch;
        }
        b->alter_call = m.call;
        sim_say(s, "B%d proposes ISR %x over version %d, call %u", b->id, m.isr, m.partition_epoch, m.call);
        b->alter_wanted = false;
        sim_send(s, &m);
}

void broker_on_altered(struct sim *s, struct sim_broker *b, const struct message *m)
{
        int32_t isr[SIM_BROKERS], n = 0;
        struct leader_isr_result a = {.proposal = m->proposal,
                                      .error = m->error,
                                      .leader_epoch = m->leader_epoch,
                                      .partition_epoch = m->partition_epoch,
                                      .isr = isr,
                                      .now_ms = broker_now(s, b)};
        struct leader_effects e;

        if (b->role != SIM_LEADS || m->call != b->alter_call)
                return;
        sim_say(s, "B%d is answered %s to call %u: ISR %x, version %d", b->id, kafka_error_name(m->error),
                m->call, m->isr, m->partition_epoch);
        for (int i = 0; i < s->n; i++)
                if (m->isr & SIM_ID(i))
                        isr[n++] = i;
        a.n_isr = n;
        b->leader.may_commit = broker_lease(s, b);
        leader_on_isr_result(&b->leader, &a, &e);
        b->partition_epoch = b->leader.partition_epoch;
        broker_take_effects(s, b, &e);
}
