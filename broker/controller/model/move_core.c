#include "controller/model/move_core.h"

#include <assert.h>

#include "base/util.h"

/* For a leader that does not respond, or may be killed soon. Docker sends SIGKILL after ten seconds. */
#define PATIENCE_MS 4000
/* Before a drain's deadline, to write the move and report it. */
#define DEADLINE_MARGIN_MS 3000
#define SLOW_MS            300
/* Producers wait while the successor catches up, so polls begin quickly. */
#define POLL_MIN_MS INT64_C(2)
#define POLL_MAX_MS INT64_C(100)

static bool must_force(const struct move *m, const struct move_facts *f)
{
        /* A leader that does not respond serves no client either, and would keep its partitions forever. */
        if (f->silent_since_ms > 0 && f->now_ms - f->silent_since_ms >= PATIENCE_MS)
                return true;
        /* If the process ends first, the same records are lost and the partition goes offline too. */
        if (f->signalled && f->now_ms - m->since_ms >= PATIENCE_MS)
                return true;
        /* The records that the successor lacks may be the damaged ones, which it can never fetch. */
        if (f->sick && f->now_ms - m->since_ms >= PATIENCE_MS)
                return true;
        /* Even a late drain gives a healthy successor its chance, which takes milliseconds. */
        return f->deadline_ms > 0 && f->now_ms >= f->deadline_ms - DEADLINE_MARGIN_MS &&
               f->now_ms - m->since_ms >= SLOW_MS;
}

enum move_action move_decide(struct move *m, const struct move_facts *f)
{
        /* A report holds only for the successor and the leader epoch that it was made for. */
        bool announce =
                m->state == MOVE_NONE || m->successor != f->successor || m->leader_epoch != f->leader_epoch;
        bool poll = announce || (m->state == MOVE_LAGGING && f->now_ms >= m->due_ms);

        if (!f->supported) {
                *m = (struct move){0};
                return MOVE_WRITE;
        }
        if (announce)
                *m = (struct move){.successor = f->successor,
                                   .leader_epoch = f->leader_epoch,
                                   .since_ms = m->state == MOVE_NONE ? f->now_ms : m->since_ms,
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

bool move_on_report(struct move *m, int32_t successor, int32_t leader_epoch, bool ready, int64_t missing,
                    int64_t now_ms)
{
        /* The leader's promise lasts until we name another successor, so "ready" is never taken back. */
        if (m->state == MOVE_NONE || m->state == MOVE_READY || m->successor != successor ||
            m->leader_epoch != leader_epoch)
                return false;
        assert(now_ms >= m->since_ms);
        m->state = ready ? MOVE_READY : MOVE_LAGGING;
        m->missing = missing;
        m->due_ms = now_ms + MIN(MAX((now_ms - m->since_ms) / 8, POLL_MIN_MS), POLL_MAX_MS);
        return true;
}

bool move_is_slow(const struct move *m, int64_t now_ms)
{
        return m->state == MOVE_LAGGING && now_ms - m->since_ms >= SLOW_MS;
}
