/* What must hold after each step; the numbers are those of the invariants in docs/internals/replication.md
 * and of its sources: a message that is committed once stays, everywhere where it could be needed. */
#include "sim.h"

void check_that(struct sim *s, bool holds, const char *invariant)
{
        if (!holds && !s->violation && !s->unprotected)
                s->violation = invariant;
}

void check_begins_leading(struct sim *s, struct sim_broker *b)
{
        int i = 0;

        while (i < MIN(s->n_led, SIM_EPOCHS) && s->led[i].epoch != b->leader_epoch)
                i++;
        if (i == MIN(s->n_led, SIM_EPOCHS))
                i = s->n_led++ % SIM_EPOCHS;
        else
                check_that(s, s->led[i].by == b->id, "I5: two brokers lead in one leader epoch");
        s->led[i] = (struct sim_lead){b->leader_epoch, b->id};
        b->told_under = b->epoch;
}

void check_obeys(struct sim *s, struct sim_broker *b, const struct message *m)
{
        check_that(s, m->controller_epoch >= b->seen_controller,
                   "I9: a broker obeys a controller after it has heard the next one");
        b->seen_controller = m->controller_epoch;
}

/* Something is answered that does not wait for others: an append with acks=1, a read. */
void check_serves(struct sim *s, const struct sim_broker *b)
{
        check_that(s, s->closes_sessions || s->zk.registered[b->id] == b->epoch,
                   "a leader serves whose session has ended");
        check_that(s, b->told_under == b->epoch,
                   "a leader serves that nobody made one since its session was lost");
}

/* A leader serves without its lease. */
void check_confirmed(struct sim *s, const struct sim_broker *b)
{
        s->unleased++;
        for (int i = 0; i < s->n; i++)
                check_that(s,
                           i == b->id || !leader_find_replica(&b->leader, i)->in_isr ||
                                   s->now_ms - b->fetched_ms[i] < SIM_SESSION_MS,
                           "an isolated leader serves");
}

/* This one holds under any controller. */
void check_truncates(struct sim *s, const struct sim_broker *b, int64_t offset)
{
        if (MAX(offset, b->log.start) < b->hw && !s->violation)
                s->violation = "a follower deletes records below its high watermark";
}

/* A replica that lost data is held to the invariants again once the controller has admitted it to the ISR. */
static bool must_be_complete(struct sim *s, const struct sim_broker *b)
{
        const struct znode_eligible *e = eligible_find(&s->zk.eligibility, b->id);

        if ((e && e->broker_epoch > b->lost_in_epoch) ||
            (b->role == SIM_LEADS && b->leader_epoch == s->zk.leader_epoch))
                s->losers &= ~SIM_ID(b->id);
        return (e || s->zk.isr & SIM_ID(b->id)) && !(s->losers & SIM_ID(b->id));
}

/* The high watermark of a leader went up: consumers see what is below it. */
void check_commits(struct sim *s, const struct sim_broker *b)
{
        for (int64_t i = MAX(b->log.start, s->deleted); i < MIN(b->hw, s->committed); i++)
                check_that(s, b->log.values[i] == s->committed_values[i],
                           "I2, I15: a leader shows another message than was committed");
        for (int64_t i = s->committed; i < b->hw; i++) {
                check_that(s, i == 0 || s->committed_epochs[i - 1] <= b->leader_epoch,
                           "I6: a leader commits after a later one has");
                s->committed_epochs[i] = b->log.record_epochs[i];
                s->committed_values[i] = b->log.values[i];
        }
        s->committed = MAX(s->committed, b->hw);
}

/* I10 is here by its other half: sim_check() finds who was forgotten. */
void check_acked(struct sim *s, const struct sim_produce *p)
{
        int copies = 0;

        s->acked++;
        check_that(s, p->required <= s->committed && s->committed_values[p->required - 1] == p->value,
                   "I1: acknowledged is a message that is not committed");
        for (int i = 0; i < s->n; i++)
                copies += s->brokers[i].log.end >= p->required &&
                          (s->brokers[i].log.start >= p->required ||
                           s->brokers[i].log.values[p->required - 1] == p->value);
        check_that(s, copies >= s->min_isr || s->disks_lost,
                   "I11: acknowledged with fewer copies than min.insync.replicas");
}

static void check_leader(struct sim *s, struct sim_broker *b)
{
        bool same = b->seen_epoch == b->leader_epoch && b->seen_term == b->term;

        check_that(s, !same || b->hw >= b->seen_hw, "I7: the high watermark of a leader goes back");
        b->seen_epoch = b->leader_epoch;
        b->seen_term = b->term;
        b->seen_hw = b->hw;
        check_that(s, leader_isr_size(&b->leader) > 0 && leader_find_replica(&b->leader, b->id)->in_isr,
                   "I4: a leader is not in its ISR");
        for (int i = 0; i < SIM_WAITING; i++)
                check_that(s,
                           !b->waiting[i].open || b->waiting[i].term != b->term ||
                                   b->waiting[i].required > b->hw,
                           "I10: a producer waits for what is committed");
}

void sim_check(struct sim *s)
{
        const struct sim_zookeeper *zk = &s->zk;

        for (int i = 0; i < s->n; i++) {
                struct sim_broker *b = &s->brokers[i];
                int64_t end = MIN(b->log.end, s->committed);

                check_that(s, b->log.start <= s->deleted, "I1: a log begins later than anybody has deleted");
                /* Of what its leader has deleted a follower may have anything, until it is told to delete it,
                 * too. */
                b->agreed = MAX(MIN(b->agreed, end), MIN(s->deleted, end));
                while (b->agreed < end && b->log.values[b->agreed] == s->committed_values[b->agreed])
                        b->agreed++;
                check_that(s,
                           !must_be_complete(s, b) || b->agreed == s->committed || s->deleted == s->committed,
                           "I1: an eligible replica lacks a committed record");
                check_that(s, b->hw <= b->log.end, "I7: a high watermark above the log's end");
                if (b->role == SIM_LEADS)
                        check_leader(s, b);
        }
        check_that(s, !zk->exists || zk->isr != 0, "I4: an empty ISR");
        check_that(s, !zk->exists || zk->leader < 0 || zk->isr & SIM_ID(zk->leader),
                   "I4: the leader is not in the ISR");
}
