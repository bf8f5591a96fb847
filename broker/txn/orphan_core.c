#include "txn/orphan_core.h"

#include "base/util.h"
#include "wire/error.h"

#define CONFIRM_MS INT64_C(3000)

enum orphan_finding orphan_finding_of(int16_t verdict)
{
        /* A coordinator keeps a partition in the transaction until its marker is replicated. */
        bool lacks_partition = verdict == KAFKA_TRANSACTION_ABORTABLE;
        /* It changes the epoch or the ID of a producer with an open transaction only to abort that. */
        bool has_other_producer =
                verdict == KAFKA_PRODUCER_FENCED || verdict == KAFKA_INVALID_PRODUCER_ID_MAPPING;

        return lacks_partition || has_other_producer ? ORPHAN_DISOWNED : ORPHAN_NO_EVIDENCE;
}

bool orphan_on_finding(struct orphan_evidence *e, enum orphan_finding finding, int64_t max_timeout_ms,
                       int64_t now_ms)
{
        if (e->finding != finding)
                *e = (struct orphan_evidence){finding, now_ms};
        /* One response could come from a coordinator that has just been replaced. */
        if (finding == ORPHAN_DISOWNED)
                return now_ms - e->since_ms >= CONFIRM_MS;
        /* The listing of Apache Kafka silently omits IDs that are moving between coordinators, so it
         * counts only when the transaction has exceeded any timeout that it can have. */
        if (finding == ORPHAN_UNLISTED)
                return now_ms - e->since_ms >= MAX(max_timeout_ms, CONFIRM_MS);
        return false;
}
