/* See fresh_copy_core.h. Pure. */
#include "replica/fresh_copy_core.h"

enum copy_verdict copy_decide_fetch(const struct copied_log *log, const struct source_report *leader)
{
        /* A Stepdown leader omits the report only if it has purged nothing and does not compact. This log's
         * own cleanup.policy cannot contradict that, because the brokers' defaults may differ. Apache Kafka
         * never reports, and replication must work with it. */
        if (!leader->present)
                return COPY_APPEND;
        /* This log had every marker and tombstone before the leader purged it. */
        if (log->end_offset >= leader->purge_offset)
                return COPY_APPEND;
        /* All of this log was copied after the leader's latest purge. */
        if (log->purge_id == leader->purge_id)
                return COPY_APPEND;
        if (log->is_empty)
                return COPY_ADOPT;
        /* This log lacks committed records, so no election counts on it. But it may hold the only copy of
         * what a damaged leader has lost. */
        return leader->sound ? COPY_AFRESH : COPY_WAIT;
}

bool copy_may_replace(const struct source_report *source)
{
        return source->sound && source->replaceable;
}

enum copy_verdict copy_decide_repair(const struct copied_log *log, const struct source_report *source,
                                     int64_t offset, int64_t waited_ms)
{
        /* Both logs have all their markers and tombstones from here on. */
        if (offset >= log->purge_offset && offset >= source->purge_offset)
                return COPY_APPEND;
        if (copy_may_replace(source))
                return COPY_AFRESH;
        /* The controller normally takes a damaged replica out of the ISR within a second. If it does not, the
         * partition needs this log. Patching it can bring back a deleted key or an aborted record on this
         * replica alone, so that needs the operator's consent. */
        return log->accepts_loss && waited_ms >= FRESH_COPY_PATIENCE_MS ? COPY_APPEND : COPY_WAIT;
}
