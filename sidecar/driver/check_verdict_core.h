/* Whether a broker can stop, according to a check document. `stepdown check` and `stepdown roll` both decide
 * here. Pure. */
#pragma once

#include "driver/documents.h"

struct check_policy {
        bool single_replica_counts, one_copy_counts;
        /* A roll takes the drain slot itself, and accepts what a stop does not make worse or what no waiting
         * can change. Everything else it waits for, since an operator can bring a broker back meanwhile. */
        bool rolling;
};

enum check_level { CHECK_SAFE, CHECK_WAIT, CHECK_HARM };
enum check_cause {
        CHECK_NO_CAUSE,
        CHECK_STALE,
        CHECK_SINGLE_REPLICA,
        CHECK_BUDGET,
        CHECK_CONDITION,
        CHECK_PARTITIONS,
        CHECK_OTHER_DRAIN,
};

struct check_verdict {
        enum check_level level;
        enum check_cause cause;                /* of those at that level, the first in the enum */
        const struct doc_condition *condition; /* for CHECK_CONDITION */
        int64_t single;                        /* partitions that no other replica can ever serve */
        int64_t never;                         /* partitions that reject acks=all, however long it waits */
        int64_t avoidable;                     /* partitions that stop serving only if it does not wait */
        const struct doc_partition *example;   /* one of these; NULL if none is listed */
};

struct check_verdict check_judge(const struct check_doc *c, struct check_policy policy);
