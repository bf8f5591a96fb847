/* Decides whether a transaction that is open in a partition is an *orphan*, which no coordinator will ever
 * end. Pure. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum orphan_finding {
        ORPHAN_NO_EVIDENCE, /* its coordinator knows it, is ending it, or has not responded */
        ORPHAN_DISOWNED, /* the coordinator of its producer has no such transaction, or provably none exists
                          */
        ORPHAN_UNLISTED, /* every coordinator has responded, and none has listed its producer */
};

struct orphan_evidence { /* zeroed at first */
        enum orphan_finding finding;
        int64_t since_ms; /* every check since then has had this finding */
};

/* @verdict: a result of txn/verification.h. */
enum orphan_finding orphan_finding_of(int16_t verdict);
/* Records the result of a check, and returns whether to abort. @max_timeout_ms: transaction.max.timeout.ms.
 */
bool orphan_on_finding(struct orphan_evidence *e, enum orphan_finding finding, int64_t max_timeout_ms,
                       int64_t now_ms);
