/* Remembers the size of Kafka's controller quorum.
 *
 * Replacing a voter's disk removes the voter from the quorum and then adds it again. A stop must not take the
 * moment in between for a quorum that is too small for good. Kafka reports only the present voters, so the
 * slot's record carries their earlier number to every client, and across restarts. Each client times the
 * absence by itself. */
#include "driver/kafka/step_internal.h"

/* After so long without a view, a client may have missed both a removal and a return. */
#define MEMORY_MS INT64_C(3600000)

#define VOTERS_TO_SPARE_ONE 3

static int32_t count_voters(const struct kafka_view *v)
{
        int32_t n = 0;

        for (int32_t i = 0; i < v->n_nodes; i++)
                n += v->nodes[i].voter;
        return n;
}

static int32_t count_expected(const struct step_voters *m, int64_t now_ms)
{
        return now_ms - m->fell_ms < STEP_REGROW_MS ? MAX(m->before, m->seen) : m->seen;
}

bool step_note_voters(struct step *s)
{
        struct step_voters *m = &s->client->voters;
        int32_t voters = count_voters(s->view), expected;

        if (voters == 0) {
                /* An outage says nothing about the quorum. With a controller, the cluster has none. */
                if (s->view->controller_available && s->slot->voters == 0)
                        s->slot->voters = SLOT_NO_VOTERS;
                return false;
        }
        if (s->now_ms - m->seen_ms >= MEMORY_MS)
                *m = (struct step_voters){0};
        /* Only once, because the record may keep the old number after this client has given up. */
        if (!m->knows_record && s->access == SLOT_READ) {
                m->knows_record = true;
                m->seen = MAX(m->seen, s->slot->voters);
        }
        if (voters < m->seen) {
                m->before = count_expected(m, s->now_ms);
                m->fell_ms = s->now_ms;
        }
        m->seen = voters;
        m->seen_ms = s->now_ms;
        expected = count_expected(m, s->now_ms);
        s->slot->voters = expected;
        /* Otherwise the voter's return would not make the stop safe. */
        return expected > voters && expected >= VOTERS_TO_SPARE_ONE;
}

bool step_voters_are_outdated(const struct step *s)
{
        int32_t seen = s->client->voters.seen;

        /* A new quorum often starts with one voter, and grows without any stop. */
        if (s->slot->voters != SLOT_NO_VOTERS && s->slot->voters < VOTERS_TO_SPARE_ONE)
                return true;
        return seen != 0 && seen != s->slot->voters;
}
