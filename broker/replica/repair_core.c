/* See repair_core.h. Pure. */
#include "replica/repair_core.h"

#include <assert.h>

#include "base/util.h"
#include "wire/error.h"

void repair_survey_add(struct repair_survey *s, int64_t offset, int16_t error, int64_t log_start)
{
        /* Apache Kafka names no log start offset with this error, so it may have part of the range. */
        bool out_of_range = error == KAFKA_OFFSET_OUT_OF_RANGE && log_start >= 0;

        if (out_of_range && log_start > offset) {
                s->lowest_start = s->n_deleted > 0 ? MIN(s->lowest_start, log_start) : log_start;
                s->n_deleted++;
        } else if (error == KAFKA_CORRUPT_MESSAGE) {
                s->n_damaged++;
        } else if (!out_of_range) { /* only that proves that its log ends before the record */
                s->n_unknown++;
        }
}

enum repair_verdict repair_decide(const struct repair_case *c, const struct repair_survey *s,
                                  int64_t *ret_start)
{
        assert(c->log_start <= c->from && c->from < c->to);
        assert(!c->is_lost_start || c->from == c->log_start);
        /* An unreachable replica may hold the only copy. */
        if (s->n_unknown > 0)
                return REPAIR_WAIT;
        /* Followers delete everything below their leader's log start offset, so it may move only past offsets
         * that no replica has. One that is damaged at the first of them may still have the others. */
        if (c->from == c->log_start && s->n_damaged == 0 && (s->n_deleted > 0 || c->is_lost_start)) {
                *ret_start = s->n_deleted > 0 ? MIN(c->to, s->lowest_start) : c->to;
                return s->n_deleted > 0 ? REPAIR_DELETED : REPAIR_START_LATER;
        }
        /* Consumers pass a gap without an error, so making one needs the operator's consent. */
        return c->accepts_loss ? REPAIR_SKIP : REPAIR_KEEP;
}
