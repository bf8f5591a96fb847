#include "controller/model/move_core.h"

#include <assert.h>

#include "base/util.h"

/* For a leader that is sick, or may be killed soon. Docker sends SIGKILL after ten seconds. */
#define PATIENCE_MS 4000
/* Before a drain's deadline, to write the move and report it. */
#define DEADLINE_MARGIN_MS 3000
#define SLOW_MS            300
/* Producers wait while the successor catches up, so polls begin quickly. */
#define POLL_MIN_MS INT64_C(2)
#define POLL_MAX_MS INT64_C(100)
/* Verifying a large broker takes hours, so a move without a deadline needs a limit of its own. */
#define VERIFY_MS           30000
#define VERIFY_SIGNALLED_MS 1000

static int64_t poll_delay_ms(int64_t waited_ms)
{
        return MIN(MAX(waited_ms / 8, POLL_MIN_MS), POLL_MAX_MS);
}

bool move_is_announced(const struct move *m)
{
        return m->state != MOVE_NONE && m->state != MOVE_HELD;
}

static bool awaits_verification(const struct move *m, const struct move_facts *f)
{
        int64_t waited_ms = m->state == MOVE_NONE ? 0 : f->now_ms - m->since_ms;

        if (!f->unverified || (move_is_announced(m) && m->successor == f->successor))
                return false;
        /* The leader's fault is certain, and the successor's is only possible. */
        if (f->sick)
                return false;
        if (f->signalled && waited_ms >= VERIFY_SIGNALLED_MS)
                return false;
        /* Half of a drain's time remains for the transfer, which loses records if it is forced. */
        return waited_ms < (f->deadline_ms > 0 ? f->deadline_ms - DEADLINE_MARGIN_MS - f->now_ms : VERIFY_MS);
}

static bool successor_lacks_records(const struct move *m, const struct move_facts *f)
{
        return m->successor == f->successor && (m->missing > 0 || m->lacked_records);
}

/* An announcement would hold up the writes with acks=1 for a successor that cannot fetch them. That helps
 * only if the leader must go anyway, because those writes would then be lost. A deadline does not prove
 * that: its caller may decline the stop, and otherwise sends SIGTERM. */
static bool awaits_link(const struct move *m, const struct move_facts *f)
{
        /* An operator's force may take a successor that lacks nothing, which only a report can show. */
        bool is_worth_asking = f->overruled && !successor_lacks_records(m, f);

        return f->cut_off && !f->sick && !f->signalled && !is_worth_asking;
}

/* A frozen broker lacks no record of an idle partition, so the leader's report would not keep it out. */
static bool awaits_response(const struct move *m, const struct move_facts *f)
{
        return f->unheard && !move_is_announced(m);
}

static enum move_action hold(struct move *m, const struct move_facts *f)
{
        /* A leader that still expects an earlier successor may be rejecting writes. */
        bool withdraws = move_is_announced(m);
        int64_t since_ms = m->state == MOVE_NONE ? f->now_ms : m->since_ms;

        *m = (struct move){.state = MOVE_HELD,
                           .successor = f->successor,
                           .since_ms = since_ms,
                           .due_ms = f->now_ms +
                                     (f->unheard ? poll_delay_ms(f->now_ms - since_ms) : POLL_MAX_MS),
                           .missing = MOVE_UNKNOWN,
                           .cut_off = f->cut_off,
                           .lacked_records = f->cut_off && successor_lacks_records(m, f)};
        return withdraws ? MOVE_POLL : MOVE_WAIT;
}

static bool must_force(const struct move *m, const struct move_facts *f)
{
        /* Only a report proves that the leader acknowledges nothing more without this successor. A leader
         * whose control requests stall keeps serving clients, and would not learn of its replacement. */
        if (m->missing == MOVE_UNKNOWN)
                return false;
        /* The successor may lag because it has frozen, and the old leader at least still serves. */
        if (f->unheard)
                return false;
        /* A successor that lacks nothing never leaves the ISR, so nothing else would end this wait. */
        if (f->overruled && f->cut_off && m->missing == 0)
                return true;
        /* If the process ends first, the same records are lost and the partition goes offline too. */
        if (f->signalled && f->now_ms - m->since_ms >= PATIENCE_MS)
                return true;
        /* The records that the successor lacks may be the damaged ones, which it can never fetch. */
        if (f->sick && f->now_ms - m->since_ms >= PATIENCE_MS)
                return true;
        /* No stop follows such a deadline, so nothing justifies a loss. */
        if (!stop_deadline_forces(f->at_limit))
                return false;
        /* Even a late drain gives a healthy successor its chance, which takes milliseconds. */
        return f->deadline_ms > 0 && f->now_ms >= f->deadline_ms - DEADLINE_MARGIN_MS &&
               f->now_ms - m->since_ms >= SLOW_MS;
}

enum move_action move_decide(struct move *m, const struct move_facts *f)
{
        /* A report holds only for the successor and the leader epoch that it was made for. */
        bool announce =
                !move_is_announced(m) || m->successor != f->successor || m->leader_epoch != f->leader_epoch;
        bool poll = announce || (m->state == MOVE_LAGGING && f->now_ms >= m->due_ms);

        if (awaits_verification(m, f) || awaits_link(m, f) || awaits_response(m, f))
                return hold(m, f);
        /* Apache Kafka never reports, so no wait would protect its last records or count them. */
        if (!f->supported) {
                *m = (struct move){.missing = MOVE_UNKNOWN};
                return MOVE_FORCE;
        }
        if (announce)
                *m = (struct move){.successor = f->successor,
                                   .leader_epoch = f->leader_epoch,
                                   .since_ms = move_is_announced(m) ? m->since_ms : f->now_ms,
                                   .missing = MOVE_UNKNOWN};
        if (poll)
                m->state = MOVE_POLLING;
        if (m->state != MOVE_LAGGING)
                m->due_ms = f->now_ms + POLL_MAX_MS;
        if (m->state == MOVE_READY) /* without a count if the leader has stopped leading on its own */
                return m->missing == MOVE_UNKNOWN ? MOVE_FORCE : MOVE_WRITE;
        if (must_force(m, f))
                return MOVE_FORCE;
        return poll ? MOVE_POLL : MOVE_WAIT;
}

bool move_is_cut_short(struct move *m, int32_t new_leader, bool drains)
{
        bool is_complete = m->state == MOVE_READY && m->successor == new_leader && m->missing != MOVE_UNKNOWN;

        /* A drain promises a transfer even for the partitions that it has not reached yet. */
        if ((m->state == MOVE_NONE && !drains) || is_complete)
                return false;
        if (m->state == MOVE_NONE || m->successor != new_leader)
                m->missing = MOVE_UNKNOWN; /* no report was about this replica */
        return true;
}

bool move_on_report(struct move *m, int32_t successor, int32_t leader_epoch, bool ready, int64_t missing,
                    int64_t now_ms)
{
        /* The leader's promise lasts until we name another successor, so "ready" is never taken back. */
        if (!move_is_announced(m) || m->state == MOVE_READY || m->successor != successor ||
            m->leader_epoch != leader_epoch)
                return false;
        assert(now_ms >= m->since_ms);
        m->state = ready ? MOVE_READY : MOVE_LAGGING;
        m->missing = missing;
        m->due_ms = now_ms + poll_delay_ms(now_ms - m->since_ms);
        return true;
}

bool move_is_slow(const struct move *m, int64_t now_ms)
{
        return m->state == MOVE_LAGGING && now_ms - m->since_ms >= SLOW_MS;
}
